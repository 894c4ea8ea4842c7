/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_JOB_H
#define FL_AGENT_ENGINE_BALANCER_JOB_H
/* One request on its way through the steps that README.md lists. It belongs to the loop, and ends with its answer. */
#include "agent/engine/balancer/balancer.h"
#include "agent/engine/balancer/change.h"

typedef void job_step(struct job *job, const struct store_view *view);

struct job {
	struct balancer_api *api;
	struct job *next;
	struct api_request *request;
	const char *text; /* its body, which the planner's thread parses */
	size_t text_size;
	change_planner *planner; /* NULL: it only reads, or has committed */
	struct change change;
	bool is_dry_run, has_begun, is_client_gone;
	bool is_in_doubt; /* the last proposal may or may not be stored */
	int conflicts;
	uint64_t number; /* of the stored change in the history; 0: none */
	uv_work_t work;

	uv_timer_t timer;
	Fl__Survey question;
	json_t *answers, *objections; /* to the last survey, and to the proposal */
	job_step *surveyed;           /* NULL: no survey runs */
	uint64_t began_ms, ends_ms, repeats_ms;
	uint64_t gives_up_ms; /* on a node that serves without the change; 0: none was seen */
	char service[MESH_NAME_MAX];

	/* verify.c */
	json_t *result; /* the answer so far */
	json_t *latest; /* each node's last answer */
	uint64_t in_force_ms;
	struct error replaced; /* by a later change; code 0: it is not */
	bool is_undoing;       /* change is no longer the request's, but its undo */
};

/* NULL: no memory. */
struct job *job_new(struct balancer_api *api, struct api_request *request);
/* Takes the job through all steps of a change, after this manager's earlier ones. */
void job_plan(struct job *job, change_planner *planner);
/* Asks all nodes that are not down. The step comes when they have answered, or at ends_ms. */
void job_survey(struct job *job, Fl__Survey question, job_step *surveyed);
void job_survey_servers(struct job *job, const struct store_view *view);

/* These end it. The body is taken. */
void job_reply(struct job *job, unsigned int status, json_t *body);
void job_fail(struct job *job); /* with change.error */
/* err: of the manager. True: the job has failed. */
bool job_lacks_leader(struct job *job, int err);

/* verify.c: the nodes have the change in force, and job.answers has their first word on it. */
void verify_begin(struct job *job, const struct store_view *view);
/* The undo has ended. obstacle: NULL, or why it has not succeeded. */
void verify_end(struct job *job, const char *obstacle);
#endif
