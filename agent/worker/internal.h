/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_WORKER_INTERNAL_H
#define FL_AGENT_WORKER_INTERNAL_H
/* What the worker's files share. */
#include "agent/container/command.h"
#include "agent/image/registry/auth.h"
#include "agent/log/turns.h"
#include "agent/mesh/apply.h"
#include "agent/network/firewall.h"
#include "agent/network/network.h"
#include "agent/network/source_ports.h"
#include "agent/worker/message_files.h"
#include "agent/worker/options/options.h"
#include "agent/worker/standalone.h"
#include "agent/worker/task.h"
#include "agent/worker/worker.h"
#include "control/base/retry.h"

/* An image that is being pulled, for all the tasks that want it. */
struct fetch {
	struct fetch *next;
	struct worker *worker;
	struct image_job *job;
	struct registry_auth auth; /* of the first of them */
	char *image;
	unsigned int waiting;
	bool refresh; /* there was one by this name */
	bool canceled;
	bool answered; /* by the registry, and something new comes */
	bool slow;     /* a refresh that goes on, though no task with an image waits for it */
};

/* What a task is made ready with, until it is. */
struct preparation {
	uv_work_t work;
	struct text_pool texts;
	struct container_options options;
	struct network_plan plan;
	int rc; /* the first that went wrong */
	struct error error;
	bool awaits_rules;
	int network_rc; /* of the pool's thread */
	struct error network_error;
};

struct task {
	struct loop_item item; /* its next step is due */
	struct task *next;
	struct worker *worker;
	Fl__Task *order; /* as it was assigned */
	Fl__TaskState desired;
	struct task_status status;
	struct container *container;
	char image[REFERENCE_TEXT]; /* as the store knows it; "": not looked for */
	struct fetch *fetch;
	struct preparation *preparation;
	uv_work_t work;               /* of one of the things that it is busy with */
	struct firewall_sets allowed; /* by the node's firewall, while it has a network */
	struct in_addr node_addresses[NETWORK_LINKS_MAX]; /* of its links (network.h) */
	bool untranslated; /* an older release made its links: older_links.c */
	uv_timer_t timer;
	unsigned int busy;    /* what is under way */
	uint64_t ticket;      /* worker_events.await_mesh's; 0: it waits for no node's data plane */
	uint64_t drain_by;    /* by the loop's clock */
	uint64_t unlisted_at; /* the same: since then no node lists it in tasks.NAME; 0: not yet */
	uint64_t stop_delay_ms; /* from then to its stop signal, by the last complete mesh */
	uint64_t waits_since; /* by the loop's clock: to be fit, then to be reachable */
	uint64_t joins_since; /* the same: to reach others on overlay networks; 0: it is on none */
	uint64_t joins_ticket; /* as `ticket`: until the others know where to answer it */
	bool announced;        /* the leader knew of it when that was asked for */
	bool stays; /* through its next end, --rm or not */
	bool removed, belongings, published, draining, drained, stopping, unhealthy, told;
	bool sends;       /* finish.c */
	uint64_t stop_by; /* by the loop's clock: the end of its grace period */

	/* standalone.c: of a container of this node alone. */
	bool made;      /* its container is there, and stays until its user removes it */
	standalone_done *done; /* who waits for it to be made or started; NULL: nobody */
	void *done_context;
	int refusal; /* what kind of error follows (task_reject); 0: any */
	unsigned int backoff_ms;
};

/* outside6.c: the way out by IPv6. */
struct outside6 {
	bool wanted, stands;
	bool awaited; /* the rules have yet to be tried */
	struct outside6_rules {
		bool guard;
		uint16_t tunnel_port;
		unsigned int ports_version;
	} planned, standing;
	struct retry retry;
};

/* outside.c: who reaches tasks, and whom they reach. */
struct outside {
	struct worker *worker;
	bool wanted, busy;
	bool stands; /* the rules for tasks are there */
	bool guards; /* the node is no router */
	bool nodes_changed; /* since the rules' sets were filled */
	uint64_t ports[SOURCE_PORTS_WORDS]; /* that are published */
	unsigned int ports_version, ports_planned, ports_standing; /* of those; in the plan; in the masquerade's rule */
	unsigned int entry_device; /* for which the chain "entry" was last tried; 0: none */
	int fds[2];  /* say that firewall rules have changed, and forwarding; -1: nobody does */
	uv_poll_t polls[2];
	uv_timer_t timer;
	struct retry retry;
	struct command command;
	struct firewall_plan plan;
	struct outside6 ipv6;
	char problem[256]; /* that was said last; "": all is well */
};

/* older_links.c */
struct older_links {
	uv_timer_t timer;
	bool open;
};

struct worker {
	struct worker_options options;
	struct loop_queue queue;
	struct image_store *images;
	struct image_jobs *jobs;
	struct runtime *runtime;
	struct runtime_watcher watcher;
	struct mesh_apply *mesh;
	struct dns *dns; /* NULL: no task has asked it yet */
	struct message_files secrets, configs, networks;
	/* Folders. */
	char *images_folder, *tasks_folder, *volumes_folder, *orders, *memory, *files, *namespaces;
	char hostname[256], architecture[65];
	uint32_t mtu;
	struct in_addr address;   /* the node's own, in a cluster */
	char uplink[IF_NAMESIZE]; /* where options name none: the interface with the node's address
				   */
	struct task *first;
	struct fetch *fetches;
	struct worker_logs *logs;
	struct log_turns log_turns;
	struct outside outside;
	struct older_links older_links;
	bool in_cluster, told_of_names;
	uint32_t resolver_reported; /* names.c */
	bool lacks_uplink;   /* no interface had the node's address when it was looked for */
	bool alone;          /* alone.c: its data plane runs without a cluster */
	unsigned int timers; /* tasks whose memory waits for the loop */
	uv_timer_t closing_timer;
	bool closing;
	bool ends; /* with its containers: end.c */
	void (*closed)(void *context);
	void *closed_context;
};

__attribute__((format(printf, 2, 3))) void worker_say(const struct worker *worker,
						      const char *format, ...);

/* assign.c: unless the options name the uplink, it is the interface with this address. */
void worker_find_uplink(struct worker *worker, struct in_addr address);

/* steps.c */
int task_add(struct worker *worker, Fl__Task *order, struct task **out); /* takes the order over */
struct task *task_find(const struct worker *worker, const char *id);
void task_push(struct task *task);
void task_drop(struct task *task); /* out of the list; its memory goes when the loop has turned */
int task_keep(struct task *task);  /* on disk */
void task_report(struct task *task);
void task_reject(struct task *task, const char *error);
void task_heard(struct task *task, enum container_event event);
void task_settle(struct task *task); /* its status becomes what its container shows */

/* ready.c: its process has begun to run, or is healthy by its check: it is running at once,
 * or as soon as its service's users reach it. The caller reports what it is now. */
void task_await_ready(struct task *task);

/* Somebody has connected to one of those ports, and it has not accepted yet. */
bool task_has_waiting(const struct task *task);

/* drain.c: no new connections, before the signal that ends it; then task->drained. */
void task_drain(struct task *task);
void worker_task_drained(void *worker,
			 const char *task_id); /* this node sends none (agent/mesh/apply.h) */

/* finish.c: it was told to stop, and its container has: reports it once its clients have
 * what it said last, or its grace period is over. */
void task_finish(struct task *task);

/* prepare.c */
/* Its links; the number of that on the ingress network, -1: it has none. */
int task_plan(const struct task *task, struct network_plan *plan);
bool task_is_local(const struct task *task); /* it is on LOCAL_NETWORK, and so on no other */
void task_prepare(struct task *task);
void task_renew(
    struct task *task); /* its container is to run again, by a network like the one that it had */
void task_part_done(struct task *task); /* one of those that its preparation waits for */

/* publish.c */
/* Where the mesh finds it, and the ports of host mode, which are chosen now unless its status has
 * them. -EADDRINUSE: one is taken. */
int task_publish(struct task *task, struct error *error);
/* It is on overlay networks, and the data planes do not lead it to others there, or their answers back, yet: its programs
 * may ask at once. Only for a while, where there is none to wait for. Or its user will ask for its ports as soon as it is
 * said to run (standalone.h). */
bool task_awaits_networks(struct task *task);
/* If that was in vain, the name server learns at least what this node knows. */
void task_hurry_names(const struct task *task);
/* That was in vain: nobody reaches its ports. */
bool task_lacks_ports(const struct task *task, struct error *error);

/* names.c: it asks 127.0.0.11 for names, being on overlay networks. */
bool task_has_names(const struct network_plan *plan);
int worker_names_open(struct worker *worker, struct error *error); /* before the first of them */
/* After its network is made, and before its first program starts; any thread. */
int task_name(const struct task *task, const struct network_plan *plan, struct error *error);
/* Leaves out and logs the name servers, search domains, resolver options and hosts that cannot work. */
void task_keep_usable_names(const struct task *task, const struct resolver *node,
			    struct text_pool *texts, struct container_options *made);
void worker_names_tell(void *worker, const struct dp_overlay *overlay);

/* allow.c: sets task->allowed. */
void task_allow(struct task *task);

/* outside.c */
#define LOCAL_NETWORK "bridge" /* the ID of what is no network of the cluster */
#define LOCAL_GATEWAY "172.17.0.1"
void outside_open(struct outside *outside, struct worker *worker);
/* The daemon ends. A node that has just left its cluster may have no other time to stop forwarding. */
void outside_end(struct outside *outside);
void outside_close(struct outside *outside); /* its memory may go when the loop has turned */
void outside_want(struct outside *outside, bool wanted);
void outside_in_cluster(struct outside *outside, bool in_cluster);
/* Others have joined or left, by the leader's mesh. */
void outside_want_ipv6(struct outside *outside);
/* After the IPv4 rules. True: outside->plan has a script to run, and outside6_ran takes its result. */
bool outside6_plan(struct outside *outside);
void outside6_ran(struct outside *outside, const struct command *command);
void outside6_end(struct outside *outside);
void outside_follow_nodes(struct outside *outside);
/* Ports may have been published or withdrawn. */
void outside_follow_ports(struct outside *outside);
/* The data plane may have made its devices. */
void outside_follow_data_plane(struct outside *outside);
/* No task may start yet: task_part_done comes for those whose preparation says that it waits. */
bool outside_is_awaited(const struct outside *outside);
/* Whether it is the tunnel address of one of the cluster's nodes. */
bool worker_knows_node(const struct worker *worker, struct in_addr address);
/* For a task with no address of the cluster's: one that is this node's alone. */
int task_attach_here(struct task *task);

/* fetch.c: sets task->image, or rejects it; pushes the task. */
void task_fetch(struct task *task);
void task_leave_fetch(struct task *task);

/* alone.c: to be called when a task's ports come or go. -ENOMEM. */
int worker_follow_alone(struct worker *worker);
struct in_addr
worker_own_address(const struct worker *worker); /* by which others reach it; 0: it has none */

/* standalone.c */
void standalone_tell(struct task *task, int rc,
		     const struct error *error); /* who waits, if anybody does */
void standalone_refused(struct task *task, const char *message);
void standalone_ended(struct task *task, bool after_restart);
void standalone_removed(struct task *task); /* its container is gone */
void standalone_adopt(struct task *task);
void standalone_sync(const struct task *task);

/* logs.c */
void worker_logs_task_starts(struct worker *worker, const struct task *task);

/* assign.c: says what is not as its user thinks. */
void worker_warn_of_network(const struct worker *worker, const Fl__Network *network);

/* older_links.c */
void task_adopt_links(struct task *task); /* sets node_addresses, or untranslated */
void older_links_open(struct worker *worker); /* after all tasks are adopted */
void older_links_close(struct worker *worker);

/* encryption.c. Whether the kernel can encrypt, if a link needs that; it blocks, on any thread. */
int task_probe_encryption(const struct network_plan *plan, struct error *error);
/* Other nodes drop the task's packets until they have this node's key. */
bool task_awaits_key(const struct task *task);
/* True, with the reason: the task needs a key, and the node could not make one. */
bool task_lacks_key(const struct task *task, struct error *error);

/* adopt.c */
int worker_adopt(struct worker *worker, struct error *error);
const char *worker_task_of(const struct worker *worker,
			   const struct container *container); /* the ID; NULL: none */

/* events.c */
void worker_event(void *arg, struct container *container, enum container_event event);
/* Users delete containers too (docker rm): a task that has ended goes on without its own. */
void worker_container_changed(struct runtime_watcher *watcher, struct container *container,
			      bool gone);
void worker_happened(struct worker *worker, const struct container *container, const char *action,
		     const char *const *more);
#endif
