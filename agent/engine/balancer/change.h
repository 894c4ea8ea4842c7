/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_CHANGE_H
#define FL_AGENT_ENGINE_BALANCER_CHANGE_H
/* From a request and a view of the store to one atomic transaction. Pure but for new IDs, so it runs beside the loop. */
#include "agent/engine/balancer/file.h"
#include "agent/engine/balancer/trials.h"
#include "control/json/map.h"
#include "control/store/history.h"

#include "control/proto/cluster.pb-c.h"

struct change {
	/* The request. */
	const struct store_view *view;
	const struct json_map *json;
	json_t *body;
	const char *caller;
	const char *file_name;        /* NULL: the request has no file */
	const char *service, *server; /* service NULL: all that have the server */
	bool prunes, verifies;
	uint64_t target; /* the change to return to, or to take back */
	json_t *servers; /* as GET /fairlead/servers has them; NULL: the nodes have not been asked */

	/* The result, until change_clear. */
	struct transaction *transaction;
	struct history_draft draft;
	char command[HISTORY_LINE_BYTES_MAX]; /* for the history */
	bool is_of_servers;                   /* a registration, a drain, a weight or a deny */
	uint64_t follows;                     /* the last change in its view */
	uint64_t undoes;                      /* the change that it takes back; else 0 */
	json_t *removed;                      /* an object, whose keys are the services to remove */
	json_t *restored;                     /* by a rollback: {SERVICE: {"labels": for a new one, "overrides": TEXT}} */
	json_t *judged;                       /* the services whose verdicts the answer has: {SERVICE: whether it changes} */
	struct trials trials;
	json_t *file;      /* with the services that the request is about */
	json_t *touched;   /* the position there of each that changes, by its name; -1: it is removed */
	bool concerns_all; /* a setting changes, or where a service is published: the file does not tell who serves the old one */
	char *decided;     /* the keys that an override's command sets, for Survey.decided; else NULL */
	json_t *lines, *warnings;
	Fl__MeshPool **proposal; /* for the nodes to try */
	size_t proposal_count;
	const char **gone; /* and the services that they are to leave out meanwhile: keys of `removed` */
	size_t gone_count;
	struct error error;
};

/* Each returns 0 or error.code. */
typedef int change_planner(struct change *change);
change_planner change_apply, change_put_server, change_remove_server;
/* -EAGAIN: it needs change.servers, because only the nodes know the addresses of names, and the servers that have left. */
change_planner change_override;
change_planner change_deny; /* deny.c */
/* rollback.c: undoes the last apply in force; returns to `target`; undoes `target` alone, unless others build on it. */
change_planner change_undo_last, change_return, change_take_back;
/* -EBUSY if a later apply or rollback has set the services of the stored change `number`, or with 0 those of `judged`. */
int change_check_in_force(const struct change *change, uint64_t number, struct error *error);

int change_plan(struct change *change, change_planner *planner);
void change_clear(struct change *change);

__attribute__((format(printf, 2, 3))) void change_name(struct change *change, const char *format, ...); /* sets command */

/* write.c: stores change.file. */
int change_write(struct change *change);
/* Begins a message with the position of one of the file's services. rest: continues that, as ": why" or ".key: why". */
int change_refuse(const struct change *change, size_t index, const char *rest, struct error *error);
#endif
