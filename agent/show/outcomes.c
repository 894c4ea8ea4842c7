// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/outcomes.h"

#include <inttypes.h>
#include <jansson.h>

#include "dataplane/outcomes.h"
#include "lbtables/mesh/lb_backend.h"

struct shown_outcomes outcomes_of_backend(const struct show *s, const union lb_backend *backend)
{
	struct shown_outcomes o = {0};

	if (lb_backend_kind(backend) == LB_BACKEND_LOCAL)
		o.sees_clients = o.sees_replies = !dp_view_task_outcomes(s->view, backend->local.task, &o.sum);
	return o;
}

struct shown_outcomes outcomes_of_row(const struct show *s, const struct server_row *row)
{
	struct shown_outcomes o = {0};

	o.sees_clients = !dp_view_server_outcomes(s->view, row->id, &o.sum);
	o.sees_replies = o.sees_clients && row->entry.forward < LB_FORWARD_DR;
	return o;
}

static void add(struct shown_outcomes *to, struct shown_outcomes o)
{
	to->sees_clients |= o.sees_clients;
	to->sees_replies |= o.sees_replies;
	to->sum.answered += o.sum.answered;
	to->sum.refused += o.sum.refused;
	to->sum.unanswered += o.sum.unanswered;
	to->sum.completed += o.sum.completed;
	to->sum.resets += o.sum.resets;
}

struct shown_outcomes outcomes_of_frontend(const struct show *s, const struct frontend *f)
{
	const struct lb_ring *r = &s->tables->rings[f->port.ring];
	const uint32_t pool = server_list_pool_of(s->tables, f);
	struct shown_outcomes all = {0};

	if (lb_port_is_udp(f->index))
		return all;
	for (uint32_t i = 0; pool && i < s->servers.pools[pool].count; i++)
		add(&all, outcomes_of_row(s, &s->servers.rows[s->servers.pools[pool].first + i]));
	for (uint32_t i = 0; i < r->backend_count && (uint64_t)r->backends + i < s->tables->backend_count; i++)
		add(&all, outcomes_of_backend(s, &s->tables->backends[r->backends + i]));
	return all;
}

void show_outcomes(struct shown_outcomes o)
{
	if (o.sum.refused || o.sum.unanswered || o.sum.resets)
		printf("  (%" PRIu64 " answered, %" PRIu64 " refused, %" PRIu64 " unanswered, %" PRIu64 " reset)", o.sum.answered,
		       o.sum.refused, o.sum.unanswered, o.sum.resets);
}

static json_t *known(bool is_known, uint64_t count)
{
	return is_known ? json_integer((json_int_t)count) : json_null();
}

json_t *with_outcomes(json_t *object, struct shown_outcomes o)
{
	json_object_set_new(object, "handshakes",
			    json_pack("{s:o,s:o,s:o,s:o,s:o}", "answered", known(o.sees_replies, o.sum.answered), "refused",
				      known(o.sees_replies, o.sum.refused), "unanswered", known(o.sees_replies, o.sum.unanswered),
				      "completed", known(o.sees_clients, o.sum.completed), "resets",
				      known(o.sees_replies, o.sum.resets)));
	return object;
}
