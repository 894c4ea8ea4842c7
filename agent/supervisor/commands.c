// SPDX-License-Identifier: BSD-2-Clause
/* `fairlead drain`, `enable` and `weight` on one node. */
#include <errno.h>

#include "agent/supervisor/internal.h"

void supervisor_store_overrides(const struct supervisor *s)
{
	struct error error;

	if (overrides_store(s->options.overrides_dir, &s->overrides, &error))
		supervisor_warn(s, &error);
}

/* Why the backend may get no clients all the same. */
static const char *obstacle_of(const struct supervisor *s, const struct override_result *last)
{
	const struct static_backend *b = last->backend;

	if (b->node == MESH_NO_NODE && !checks_usable(s->checks, last->service->name, b->address, b->port))
		return "; its health check fails";
	if (mesh_backend_state(s->mesh, b) != b->state)
		return "; its node is not up";
	return "";
}

int supervisor_command(struct supervisor *s, const char *const *words, size_t count, struct error *reply)
{
	struct override_result last;
	struct error said;

	free(s->undone_overrides);
	s->undone_overrides = overrides_text(&s->overrides, NULL);
	if (!s->undone_overrides)
		return error_set(reply, -ENOMEM, "out of memory");
	if (overrides_command(&s->overrides, s->mesh, s->options.overrides_dir, words, count, &last, reply))
		return reply->code;
	said = *reply;
	return error_set(reply, 0, "%s%s", said.message, obstacle_of(s, &last));
}

void supervisor_undo_command(struct supervisor *s)
{
	overrides_free(&s->overrides);
	(void)overrides_parse(s->undone_overrides, &s->overrides);
	overrides_apply(&s->overrides, s->mesh);
	supervisor_store_overrides(s);
}

bool supervisor_end_overrides(struct supervisor *s, const struct overrides *decided)
{
	if (!overrides_end(&s->overrides, s->mesh, decided))
		return false;
	supervisor_store_overrides(s);
	return true;
}
