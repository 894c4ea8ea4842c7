/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_STATUS_STATUS_H
#define FL_AGENT_ENGINE_STATUS_STATUS_H
/* A cluster's status, for GET /fairlead/status and the live page. README.md has the steps. Loop thread. */
#include "agent/engine/status/reporter.h"
#include "control/engine/cluster/engine.h"

/* text: the status as JSON, borrowed; NULL: no memory. */
typedef void status_done(void *context, const char *text);

struct status_api_setup {
	const struct engine *engine;
	const char *pin_dir, *run_dir;
	void (*send)(void *context, const Fl__Survey *survey); /* a question or an answer, to the leader */
	void *context;
};

struct status_api {
	struct status_api_setup setup;
	struct reporter reporters[STATUS_DETAILS];
	struct round *rounds; /* oldest first */
	bool is_stopped;
};

void status_api_init(struct status_api *api, const struct status_api_setup *setup);
/* It sends nothing from now on. Those who wait still get their status. */
void status_api_stop(struct status_api *api);
struct api_routes status_api_routes(struct status_api *api);
/* Any survey that the node receives. False: it is no question about the status. */
bool status_api_take(struct status_api *api, const Fl__Survey *survey);

/* done is called once, from the loop. -ENOMEM, or -EBUSY if too many wait: it is not called. */
int status_api_gather(struct status_api *api, enum status_detail detail, status_done *done, void *context);
#endif
