/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_INTERNAL_H
#define FL_AGENT_SUPERVISOR_INTERNAL_H
#include "agent/checks/checks.h"
#include "agent/resolver/resolver.h"
#include "agent/supervisor/refusals.h"
#include "agent/supervisor/routers.h"
#include "agent/supervisor/supervisor.h"
#include "agent/supervisor/ways/watch.h"
#include "dataplane/plan.h"

/* What the supervisor keeps beside a service in force. That owns only its arrays `backends` and `named`, and borrows the rest. */
struct supervised {
	struct static_service configured; /* one of the owners of its arrays */
	bool is_due;                      /* for supervised_derive */
	struct static_backend *previous;  /* the last result of that, while is_due. Its pointers may dangle */
	uint32_t previous_count;
	uint32_t server_count; /* of its last derivation */
	bool cannot_check;     /* so its servers count as failed */
	bool retries;          /* a program or a route may yet come */
	json_t *problems;      /* the reasons for which it lacks servers */
	json_t *reported;      /* those, and the conflicts of its addresses; NULL: it has no conflict */
	uint64_t *warnings;    /* digests of those that are logged and still hold */
	size_t warning_count;
	uint64_t updated; /* a digest of its weights and states at the last supervisor_update */
};

/* Each json_t is an array of faults.h's rows, or NULL. */
struct review {
	struct way_watch *watch; /* from the first server on */
	json_t *flaws, *doubts, *ways, *routers, *written;
	struct router_memory router_memories[2];
	uint64_t due_ms, flaws_due_ms;
	bool lacks_itinerary; /* its last write has failed */
};

struct supervisor {
	struct supervisor_options options;
	struct mesh *mesh;
	struct supervised *services; /* beside mesh->services */
	bool is_unfinished;          /* a service is due */
	bool has_new_servers;        /* that the checks do not know */
	bool lacks_checks;           /* the last attempt to set them has failed */
	uint64_t generation;
	uint64_t retry_ms;
	uint64_t names_due_ms; /* when a cluster's node stops waiting for new names; 0: it has not waited since it settled */
	unsigned int news;     /* for the next supervisor_work */
	struct error logged;

	int events;            /* an epoll set */
	struct checks *checks; /* NULL: SUPERVISOR_TRIAL */
	struct resolver *resolver;
	struct dp_plan sources; /* only its substitutes, for the checks */
	struct dp_view *view;   /* until the end of supervisor_work; may be NULL */
	struct refusals refusals;
	struct review review;
	struct overrides overrides;
	char *undone_overrides; /* their text before the last command */
};

static inline void supervisor_log(const struct supervisor *s, const char *line)
{
	s->options.log(s->options.context, line);
}

static inline void supervisor_warn(const struct supervisor *s, const struct error *warning)
{
	char line[sizeof("warning: ") + sizeof(warning->message)];

	snprintf(line, sizeof(line), "warning: %s", warning->message);
	supervisor_log(s, line);
}

/* Is that the configuration which the service has taken? Its nodes may differ. */
bool supervised_has(const struct supervised *service, const struct static_service *configured);
/* service.c. index: in s->mesh. Both return 0 or -ENOMEM, and the service then stays due. */
int supervised_take(struct supervisor *s, uint32_t index, const struct static_service *configured);
int supervised_derive(struct supervisor *s, uint32_t index);
void supervised_free(struct supervised *service, struct static_service *in_force);

/* room.c. How many of the service's backends fit beside the other services. The check of a configuration has counted one for each
 * entry. */
uint32_t supervised_room(const struct supervisor *s, uint32_t index);

/* follow.c */
/* Derives the services that are due, and gives their servers to the checks. -EAGAIN: it needs another call. */
int supervisor_advance(struct supervisor *s, struct error *error);
void supervisor_take_answers(struct supervisor *s);
void supervisor_free_mesh(struct mesh *mesh, struct supervised *services);

/* supervisor.c. The descriptor makes supervisor_fd readable. */
int supervisor_watch(const struct supervisor *s, int fd, struct error *error);

/* review.c */
/* The mesh in force has new services or servers. */
void review_follow(struct supervisor *s);
void review_work(struct supervisor *s);
void review_close(struct supervisor *s);

/* commands.c */
void supervisor_store_overrides(const struct supervisor *s);
#endif
