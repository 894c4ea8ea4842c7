/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_MESH_APPLY_H
#define FL_AGENT_MESH_APPLY_H
/*
 * A node's part in the routing mesh: keeps the mesh as the leader tells it (MeshUpdate), joins in
 * what this node knows first (its tasks' interfaces, which of them it is about to stop, its own
 * addresses), and
 * brings the data plane to it.
 *
 *   leader: nodes, services, backends, rings ---.
 *   this node: task -> interface, gateway -------+--> struct dp_mesh --> data plane
 *   this node: "I am stopping it" --------------'
 *
 * The mesh lies in the state folder, so that an agent that restarts while nobody leads has it. The
 * data plane is attached as soon as there is a mesh, and stays; it outlives this process.
 *
 * The loop's thread alone, which waits for nothing: applying is another thread's (thread.h).
 * What cannot be applied is said once, and tried again after a pause that grows (control/base/retry.h).
 */
#include <netinet/in.h>
#include <uv.h>

#include "agent/mesh/plan.h"
#include "agent/network/network.h"
#include "dataplane/dataplane.h"
#include "lbtables/error.h"

#include "control/proto/cluster.pb-c.h"

enum { MESH_ENDED_MS = 60000 }; /* so long other nodes may take to hear that a task has ended */

struct mesh_apply;

struct mesh_apply_options {
	uv_loop_t *loop;
	const char *state;               /* an existing folder: the mesh is the file `mesh` in it */
	const char *run;                 /* `names` for the CLI goes here (NULL: DP_RUN_DIR) */
	const struct dataplane_ops *ops; /* NULL: no data plane; the rest works all the same */
	struct dp_options dataplane;     /* what it points to must outlive mesh_apply */
	void (*said)(void *context, const char *line);
	/* May be NULL. From the loop: what mesh_apply_drain_task asked for is in force, or cannot
	 * be. */
	void (*drained)(void *context, const char *task_id);
	/* May be NULL. The data plane has this version of the leader's mesh in force, or cannot
	 * (failed; it is tried again). */
	void (*in_force)(void *context, uint64_t version, bool failed);
	/* May be NULL. What tasks of this node reach by overlay networks is in force; NULL: none is on any. Good during
	 * the call. */
	void (*overlay)(void *context, const struct dp_overlay *overlay);
	/* May be NULL. mesh_apply_encryption has other keys or another problem, or mesh_apply_failing_tasks has changed. */
	void (*keys)(void *context);
	/* May be NULL. The data plane has carried out a change, or has failed to. */
	void (*applied)(void *context);
	void *context;
};
/* Reads what was kept. A damaged file is as none. Nothing is applied before mesh_apply_set_node. */
int mesh_apply_open(const struct mesh_apply_options *options, struct mesh_apply **out,
		    struct error *error);
/* The data plane goes on forwarding. closed (may be NULL): from the loop, when all is free. */
void mesh_apply_close(struct mesh_apply *mesh, void (*closed)(void *context), void *context);

/* How far the node has come. */
struct mesh_mark {
	uint64_t version; /* of the leader's mesh */
	uint64_t changes; /* as mesh_apply_changes counts them */
};
uint64_t mesh_apply_changes(const struct mesh_apply *mesh); /* the calls of mesh_apply_changed so far */

/* The part for ordinary servers, which lies above this folder (agent/director/). */
struct mesh_director {
	/* Before each plan, and when the node leaves. Both pointers to state and uplink last. -EAGAIN: the apply must wait. */
	int (*follow)(void *context, const struct mesh_state *state, const struct mesh_self *self, const char *uplink);
	void (*plan)(void *context, struct dp_plan *plan);
	void (*print_names)(void *context, FILE *file);
	void (*applied)(void *context); /* or mesh_apply_problem says why not */
	/* After that, on another thread: brings its own files to the disk. 0 or a negative errno. */
	int (*save)(void *context);
	/* All up to the mark is applied, and on disk unless the error has a code. */
	void (*saved)(void *context, const struct mesh_mark *mark, const struct error *error);
	void (*close)(void *context);
	void *context; /* NULL: there is none */
};
void mesh_apply_set_director(struct mesh_apply *mesh, const struct mesh_director *director);
void mesh_apply_changed(struct mesh_apply *mesh);     /* the data plane follows after this turn of the loop */
void mesh_apply_write_names(struct mesh_apply *mesh); /* now, if the file is stale */

/* Who we are, and where our tunnels end. node_id NULL: no longer in a cluster; the mesh is
 * forgotten and the data plane taken off. */
int mesh_apply_set_node(struct mesh_apply *mesh, const char *node_id, struct in_addr vtep);
/* Before mesh_apply_set_node: the machine's own address to which the VTEP leads, where the network
 * translates that. 0: it is the same. */
void mesh_apply_set_tunnel(struct mesh_apply *mesh, struct in_addr tunnel);
/* Addresses on which this node answers besides, in order of importance; copied. NULL, and until
 * they are said: it goes by what the leader knows. -ENOMEM. */
int mesh_apply_set_addresses(struct mesh_apply *mesh, const struct in_addr *addresses,
			     size_t count);
/* Its IPv6 addresses. The data plane follows them only while it has a port in IPv6, or has failed. */
void mesh_apply_set_addresses6(struct mesh_apply *mesh, const struct in6_addr *addresses, size_t count);
/* BALANCING_IPV* of ports that name none: the cluster's setting. */
uint8_t mesh_apply_families(const struct mesh_apply *mesh);
bool mesh_apply_publishes_ipv6(const struct mesh_apply *mesh);

/* Who may reach published ports through this node, besides what their services say. They are taken over. */
void mesh_apply_set_rules(struct mesh_apply *mesh, struct access_rules *rules);

/* What the leader says. -ESTALE: a change of another version than the one that is here, -EBADMSG:
 * it contradicts itself, -ENOMEM: the data plane goes on with what is good, and the whole mesh is
 * to be asked for (session_forget). */
int mesh_apply_update(struct mesh_apply *mesh, const Fl__MeshUpdate *update);
/* The mesh, complete; good until the next update. NULL: nothing is known yet, or no memory. */
const Fl__MeshUpdate *mesh_apply_current(struct mesh_apply *mesh);
uint64_t mesh_apply_version(const struct mesh_apply *mesh); /* 0: none */
/* Was all applied, or tried, that this node was told and knows? */
bool mesh_apply_has_followed(const struct mesh_apply *mesh);
/* For people. What runs, in the driver's words; "": no data plane is attached. */
const char *mesh_apply_description(const struct mesh_apply *mesh);
/* Why it is not what it should be; "": it is, or nothing has been published yet. */
const char *mesh_apply_problem(const struct mesh_apply *mesh);
/* The public keys that this node has to publish, and whether the leader's mesh has the newest. */
const struct dp_encryption_status *mesh_apply_encryption(const struct mesh_apply *mesh);
bool mesh_apply_key_is_published(const struct mesh_apply *mesh);
/* As mesh_failing_tasks (failing.h). */
Fl__FailingTask **mesh_apply_failing_tasks(const struct mesh_apply *mesh, size_t *count);

/*
 * A task of this node with an address on the ingress network is about to run, or has been adopted.
 * interface: the host's side of its veth, which is there. The data plane answers ARP for its
 * gateway. It takes connections as soon as both this and the leader say so, whoever speaks first.
 */
int mesh_apply_set_task(struct mesh_apply *mesh, const char *task_id, const char *interface,
			const struct network_link *link);
/* After mesh_apply_set_task or mesh_apply_join, for the metrics and the commands. instance: its slot, or its node's ID.
 * NULL: a container of no service, whose name is in service. */
void mesh_apply_name_task(struct mesh_apply *mesh, const char *task_id, const char *service, const char *instance);
/* Right after mesh_apply_set_task: its sysctls will switch IPv6 off, so it gets IPv6 clients by translation. */
void mesh_apply_disable_ipv6(struct mesh_apply *mesh, const char *task_id);
/* It is on overlay networks, by these of its links that have a VNI, which are there. Its programs reach others by name
 * and address once mesh_apply_way is more than MESH_WAY_NONE. */
int mesh_apply_join(struct mesh_apply *mesh, const struct network_plan *plan);
/* Is it a service's, by the routing mesh? port: with one address at most. */
bool mesh_apply_publishes(const struct mesh_apply *mesh, const struct dp_port *port);
/* Ports of this node that lead to the task, and to no other (host mode). After mesh_apply_set_task.
 * -ENOENT: it is not known. */
int mesh_apply_publish_here(struct mesh_apply *mesh, const char *task_id,
			    const struct dp_port *ports, size_t count);
/* Sets the bit of each port that a service publishes, in 65,536 bits. */
void mesh_apply_mark_ports(const struct mesh_apply *mesh, uint64_t *ports);
/* How far connections through this node get to it. Where there is no data plane to wait for, or the
 * leader waits for the task to run before it leads anybody there, that is MESH_WAY_LED. */
enum mesh_way mesh_apply_way(const struct mesh_apply *mesh, const char *task_id);
/* Whether the data plane and the name server have a mesh that lists the task; its assignment comes earlier. True also for a task
 * on no overlay network. */
bool mesh_apply_has_names(const struct mesh_apply *mesh, const char *task_id);
/* For a task that cannot wait for the data plane: calls options.overlay now, with all that this node knows. */
void mesh_apply_hurry_names(struct mesh_apply *mesh);
/* Before the signal that ends it: no new connections through this node from now on, whatever the
 * leader still says. It keeps those that it has. 0, and drained is called once that is in force;
 * -ENOENT: it has none. */
int mesh_apply_drain_task(struct mesh_apply *mesh, const char *task_id);
/* It has ended; before its interface goes. */
void mesh_apply_remove_task(struct mesh_apply *mesh, const char *task_id);
#endif
