/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_WORKER_OPTIONS_TEMPLATE_H
#define FL_AGENT_WORKER_OPTIONS_TEMPLATE_H
/*
 * Templates of services: Swarm's fields and functions for control/base/template/.
 *
 *	{{.Service.ID}} {{.Service.Name}} {{.Service.Labels.KEY}} {{index .Service.Labels "KEY"}}
 *	{{.Node.ID}} {{.Node.Hostname}} {{.Node.Platform.OS}} {{.Node.Platform.Architecture}}
 *	{{.Task.ID}} {{.Task.Name}} {{.Task.Slot}}
 *	{{.Service}} {{.Service.Labels}} {{.Node}} {{.Node.Platform}} {{.Task}}	as Go prints them
 *	{{env "NAME"}} {{secret "TARGET"}} {{config "TARGET"}}	in secrets and configs alone
 *	{{join SEPARATOR A B ...}}	Swarm's join, which differs from that of --format
 *
 * Pure.
 */
#include "agent/worker/message_files.h"
#include "control/base/text_pool.h"
#include "lbtables/error.h"

#include "control/proto/objects.pb-c.h"

/* What a template may take from others of its task. */
struct template_files {
	const struct message_files *secrets, *configs;
};

struct template_context {
	const Fl__Task *task;
	const char *node_id, *node_hostname, *architecture;
	const struct template_files *files; /* of a secret's or config's own text; else NULL */
	bool strict; /* what means nothing is refused also where it is not reached, as Go does */
};

/* web.1.ID; of a global service its node's ID in place of the slot. */
const char *template_task_name(const struct template_context *context, struct text_pool *texts);

/* -EINVAL: what is between the braces means nothing here. *out is text itself if it has none. */
int template_expand(const struct template_context *context, const char *text,
		    struct text_pool *texts, const char **out, struct error *error);
/* Whether text may be a secret's or config's, whatever task has it. -EINVAL. */
int template_check(const char *text, struct error *error);
#endif
