/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_HANDLE_H
#define FL_DATAPLANE_LIBRARY_HANDLE_H
/* struct fairlead, for the library's own files. */
#include "dataplane/library/abi.h"
#include "dataplane/library/agent.h"
#include "dataplane/library/daemon.h"
#include "dataplane/library/driver.h"
#include "dataplane/library/pace.h"
#include "dataplane/log.h"
#include "dataplane/outliers/background.h"
#include "dataplane/outliers/filter.h"
#include "dataplane/slow_start.h"
#include "dataplane/status.h"
#include "lbtables/events/reader.h"

enum { LIBRARY_CHANGES_MAX = 64 };
enum library_result { LIBRARY_SETTINGS, LIBRARY_NODES, LIBRARY_SERVICES, LIBRARY_RESULTS };

/* How the staged mesh differs from the committed one. */
struct library_changes {
	bool all;     /* else only in the backends of these services */
	bool members; /* else only in their weights and states */
	uint32_t count, services[LIBRARY_CHANGES_MAX];
};

struct fit;

struct fairlead {
	const struct dataplane_ops *ops;
	const struct library_view_ops *view_ops;
	int (*check_driver)(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error); /* its refusals; may be NULL */
	struct dp_options dp_options;                                                               /* it owns the strings */
	uint64_t max_flows, max_slots, max_backends; /* of its options, for a mesh file without limits */
	struct dataplane *dp;                        /* NULL: not attached */
	void *view;                                  /* for counters, until the tables may change */
	struct library_server *servers;              /* an index of the view's; NULL: not built */
	uint32_t server_count;
	int32_t *corrections;            /* by server; NULL: not counted */
	struct outliers *outliers;       /* NULL: FAIRLEAD_MODE_IN_PROCESS */
	struct copies *copies;           /* NULL: no flow has been exported or imported */
	struct event_reader flow_events; /* ring NULL: the caller takes none */
	struct outliers_background background;
	struct dp_log log;
	const char *file; /* as library_daemon.file; NULL: the caller is not fairleadd */
	const char *state_dir;
	bool no_probes;
	bool await_network;
	bool has_key; /* for a mesh without one */
	uint8_t key[FAIRLEAD_KEY_SIZE];
	struct host host;

	struct mesh *committed; /* empty before the first commit */
	struct mesh *staged;    /* NULL: nothing is staged */
	uint32_t service_room;  /* in staged */
	void *names;            /* tsearch(3): the index of each service of the newer mesh; NULL: not built */
	bool unchecked;         /* staged has changes that the rules have not seen */
	bool makes_room;        /* as in struct dp_mesh, by the last check */
	bool has_committed;     /* since the handle was opened or detached */
	struct dp_applied applied;
	struct library_changes changes;
	struct mesh *spare; /* a copy of committed, for the next change; may be NULL */
	bool has_small_rings, outliers_are_stale;
	struct pace outliers_pace; /* at which they follow partial writes */
	size_t saved_room;         /* bytes that saved.c may still append */

	struct error error;
	struct dp_plan results[LIBRARY_RESULTS]; /* what the last fairlead_*_get has lent */
	char hook_reason[sizeof(((struct dp_status *)NULL)->reason)];
	struct agent *agent; /* may be NULL */

	int events, timer, addresses; /* the epoll set, and two of its members; -1: not open */
	int tick_ms, unworked_ms;     /* the timer's period; the ticks since the driver's last work() */
	int run_lock, pin_lock;
	int pending; /* enum fairlead_events, for the next fairlead_work */
	bool addresses_unread;
	bool stale;              /* the tables do not hold the last commit with the present addresses */
	unsigned int agent_news; /* enum library_agent_news, since the last write */
	bool write_failed;
	struct pace pace;
	struct ramps ramps;
};

/* Begins each public function that takes a handle and can fail. It returns from that function if there is no handle. */
#define LIBRARY_CALL(lb)                          \
	if (!(lb))                                \
		return library_refuse_null("lb"); \
	__attribute__((cleanup(library_call_end), unused)) const struct library_call call = library_call_begin(&(lb)->error)

static inline const struct mesh *library_newest(const struct fairlead *lb)
{
	return lb->staged ? lb->staged : lb->committed;
}

/* What the tables get of a configuration: the committed one, or during a commit the newest. */
static inline const struct mesh *library_in_force(const struct fairlead *lb, const struct mesh *configured)
{
	return lb->agent ? library_agent->mesh(lb) : configured;
}

/* handle.c. Opens the driver if it is not open, or not for the servers that this mesh has. */
int library_attach(struct fairlead *lb, const struct mesh *mesh, struct error *error);
void library_drop_view(struct fairlead *lb);

/* stage.c */
void library_note_change(struct library_changes *changes, uint32_t index);
void library_forget_names(struct fairlead *lb);
/* NULL: no such service is committed, and the last error says so. */
const struct static_service *library_committed_service(struct fairlead *lb, const char *name);
const struct static_service *library_newest_service(struct fairlead *lb, const char *name);
/* Makes the staged mesh the committed one. */
void library_promote(struct fairlead *lb);

/* partial.c. If one of them is false, a whole commit follows, which also explains a failure. */
bool library_is_partial(const struct fairlead *lb);
bool library_check_partial(const struct fairlead *lb, const struct fit *fit);
bool library_write_partial(struct fairlead *lb);
/* The same for the committed services in which the agent has changed weights or states. */
bool library_write_updates(struct fairlead *lb);

/* saved.c */
void library_save(struct fairlead *lb);
void library_unsave(struct fairlead *lb);

/* commit.c. Writes all that is in force into the tables. */
int library_write(struct fairlead *lb, const struct mesh *configured, struct error *error);
/* Tells the watcher of outliers what partial commits have changed. */
void library_follow_outliers(struct fairlead *lb);

/* flows.c. Between these two, lb->copies has the flow table. The second returns its argument. */
int library_open_flows(struct fairlead *lb, size_t imports);
int library_close_flows(struct fairlead *lb, int result);

/* counters.c */
int library_check_attached(const struct fairlead *lb);

/* work.c */
int library_open_events(struct fairlead *lb, struct error *error);
int library_read_addresses(struct fairlead *lb, struct error *error);

/* quiet.c. Between these two, whatever this thread's driver, libbpf or libxdp would print goes to the handle's log. */
void library_enter(const struct fairlead *lb);
void library_leave(const struct fairlead *lb);
#endif
