/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_WORKER_WORKER_H
#define FL_AGENT_WORKER_WORKER_H
/*
 * What one node does of what the cluster wants: runs the tasks that it is assigned, and keeps its
 * data plane at the mesh's version. Orders and reports are messages of control/proto/cluster.proto;
 * who carries them is the caller's business (the daemon's session, or a test).
 *
 *   worker.h             assignments in, reports out
 *   task.h               one task, from accepted to over
 *   ../mesh/apply.h      MeshUpdate -> data plane
 *   ../network/network.h namespaces, veths, addresses
 *
 * It goes on with what it was told last while nobody leads, and after its own restart: assignments
 * and mesh lie in the state folder, containers are adopted, and what was to stop is stopped.
 *
 * Threads: the loop's alone; nothing blocks it but small files.
 */
#include <uv.h>

#include "agent/container/runtime.h"
#include "agent/dns/dns.h"
#include "agent/image/jobs.h"
#include "dataplane/dataplane.h"

#include "control/proto/cluster.pb-c.h"

struct worker;
struct image_store; /* image/store.h */

struct worker_events {
	/* A task's state has changed; status is good during the call. */
	void (*report)(void *context, const char *task_id, const Fl__TaskStatus *status);
	/* Of the node's containers and images, for `docker events`: type "container", "image",
	 * "volume", "network"; action "start"; attributes: pairs, ending with NULL. */
	void (*happened)(void *context, const char *type, const char *action, const char *id,
			 const char *const *attributes);
	void (*said)(void *context, const char *line); /* also from the name server's thread */
	/* All of these may be NULL. The data plane has this version of the mesh in force, or
	 * cannot. */
	void (*mesh_in_force)(void *context, uint64_t version, bool failed);
	void (*keys_changed)(void *context); /* worker_describe has other WireGuard keys, trouble with them, or other failing tasks */
	/* A task is to be started or stopped: when have the other nodes heard of that?
	 * Returns a ticket for worker_mesh_everywhere, or 0: nobody can tell. */
	uint64_t (*await_mesh)(void *context);
	void *context;
};

struct worker_options {
	uv_loop_t *loop;
	const char *state; /* folder: images/, tasks/, volumes/, worker/ */
	const char *run;   /* folder that a reboot empties: "/run/fairlead" */
	const char *crun, *shim, *init_program, *cgroup_parent;
	bool no_containers;                    /* then it has no runtime, images, jobs or firewall rules, and rejects tasks */
	const struct dataplane_ops *dataplane; /* NULL: none (simulated agents, tests) */
	/* uplink NULL: the interface that has the node's address (worker_set_node). */
	struct dp_options dataplane_options;
	const struct registry_options *registry;
	struct worker_events events;
};
/* Adopts what runs. All that options point to must outlive the worker. */
int worker_open(const struct worker_options *options, struct worker **out, struct error *error);
/* Containers go on and the data plane goes on forwarding. Logs are closed, and nothing that the
 * Engine API began is under way. closed: from the loop, when all is free.
 */
void worker_close(struct worker *worker, void (*closed)(void *context), void *context);

/* The machine goes down: containers end as `docker stop` ends them, once they are sent no new
 * connections, and none is started any more. Whether one still lives: worker_has_living. */
void worker_end_containers(struct worker *worker);
bool worker_has_living(const struct worker *worker);

/* Who we are in the cluster: without it tasks of a former one are stopped and removed (`swarm
 * leave`, NULL). vtep: this node's address in the mesh; tunnel: the machine's own to which that
 * leads, the same unless the network translates it. */
int worker_set_node(struct worker *worker, const char *node_id, const char *hostname,
		    struct in_addr vtep, struct in_addr tunnel);
/* All IPv4 addresses that the node has now, the one that it is known by first: it answers published
 * ports on each, at once. NULL: on those that the leader knows. -ENOMEM. */
int worker_set_addresses(struct worker *worker, const struct in_addr *addresses, size_t count);
void worker_set_addresses6(struct worker *worker, const struct in6_addr *addresses, size_t count);
/* The node's rules on who may reach published ports. They are taken over. Before worker_set_node,
 * or ports are open until then. */
void worker_set_rules(struct worker *worker, struct access_rules *rules);
/* -ENOMEM, or an error of the disk: tell the session to forget, so that it comes again. */
int worker_assign(struct worker *worker, const Fl__Assignments *assignments);
int worker_set_mesh(struct worker *worker, const Fl__MeshUpdate *update);
/* What was awaited with this ticket, or one before it, is so. */
void worker_mesh_everywhere(struct worker *worker, uint64_t ticket);
/* What the mesh is, whole, for a manager that becomes leader (control/mesh/table.h). NULL: nothing yet. */
const Fl__MeshUpdate *worker_mesh(const struct worker *worker);

/* For people, as `docker info` shows it: what this node's data plane is ("": none is attached), and
 * what is wrong with the node's part in the cluster's networks, one sentence for each thing. */
const char *worker_data_plane(const struct worker *worker);
void worker_each_problem(const struct worker *worker,
			 void (*visit)(void *context, const char *text), void *context);

/* Lines of tasks for `service logs`: as log_reader has them, until end. send: -ENOBUFS: it is
 * called again after worker_logs_resume. It may not close them. */
struct worker_logs;
int worker_logs_open(struct worker *worker, const Fl__AgentLogsRequest *request,
		     int (*send)(void *context, const Fl__LogsMessage *message), void *context,
		     struct worker_logs **out);
void worker_logs_resume(struct worker_logs *logs);
void worker_logs_close(struct worker_logs *logs);

struct dns_counters worker_dns_counters(const struct worker *worker);

struct mesh_apply *worker_mesh_apply(struct worker *worker);
/* For the Engine API of this node. */
struct runtime *worker_runtime(struct worker *worker);
struct image_store *worker_images(struct worker *worker);
struct image_jobs *worker_jobs(struct worker *worker);
const char *worker_volumes(const struct worker *worker); /* folder */
/* Tasks of its assignments, each with the status that it has here. task: good during the call. */
void worker_each_task(const struct worker *worker,
		      void (*visit)(void *context, const Fl__Task *task), void *context);
/* Networks of its assignments, the ingress network among them. */
void worker_each_network(const struct worker *worker,
			 void (*visit)(void *context, const Fl__Network *network), void *context);
/* Where a task of its assignments is connected, as its container sees it. network: NULL for the
 * node's own, which the cluster does not know. */
struct network_link; /* agent/network/network.h */
void worker_each_link(const struct worker *worker, const char *task_id,
		      void (*visit)(void *context, const Fl__Network *network,
				    const struct network_link *link),
		      void *context);
/* Ports of the node that are the task's (--publish mode=host), while it runs. at: the node's address;
 * INADDR_ANY for all. */
void worker_each_port(const struct worker *worker, const char *task_id,
		      void (*visit)(void *context, const Fl__PortConfig *port, const char *address),
		      void *context);
/* Amounts and engine of this machine, for the node's description; hostname and platform too. */
int worker_describe(const struct worker *worker, Fl__NodeDescription **out);
#endif
