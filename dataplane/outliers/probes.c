// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/probes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	PROBES_MAX = LB_PROBE_PORTS,
	RETRIALS_MAX = 24, /* of these, so that a suspect need not wait for dead or overloaded backends */
	DOUBTED_MAX = 16,  /* other servers that one failure puts in doubt; each of those that fails does so again */
	ANSWERS_MAX = 256, /* that one call reads from the taps */
	STAND_IN_MS = 2 * (OUTLIER_DEFAULT_PAUSE_MS + OUTLIER_DEFAULT_RETRIAL_MS),
};

void probes_end(struct probes *p, struct watched *w)
{
	if (!w->probe)
		return;
	outlier_probe_cancel(w->probe, p->events);
	free(w->probe);
	w->probe = NULL;
	p->count--;
}

static int probe_inside(const struct probes *p, const struct watched *w)
{
	return w->inside ? p->inside->probe(w->inside, w->ports, w->port_count) : -ENOENT;
}

/* Each port has its own accept queue. */
static bool needs_all_ports(const struct watched *w)
{
	return w->rule.may_be_overloaded && w->port_count > 1;
}

/* Only a socket can reach the program. */
static void begin_probe(struct probes *p, const struct dp_view *view, struct watched *w)
{
	const size_t most = w->rule.state == OUTLIER_SUSPECT && !w->rule.may_be_overloaded ? PROBES_MAX : RETRIALS_MAX;

	if (p->count >= most || !ip_address_is_set(w->dialled))
		return;
	w->probe = calloc(1, sizeof(*w->probe) + w->port_count * sizeof(bool));
	if (!w->probe)
		return;
	*w->probe =
	    (struct outlier_probe){.address = w->dialled,
				   .source = w->source,
				   .needs_program = w->rule.may_hang,
				   .needs_all_ports = needs_all_ports(w),
				   .timeout_ms = w->is_closed ? OUTLIER_DEFAULT_RETRIAL_MS : outlier_probe_ms(&w->rule, w->policy),
				   .raw = {.source = w->source.announced, .server = w->dialled, .sequence = p->sequence},
				   .taps = &p->taps};
	w->probe->raw.has_answered = w->probe->has_answered;
	if (view && !w->rule.may_hang)
		w->probe->raw.source_port = watched_raw_port(w, view, p->turn);
	if (ip_address_is_set(w->source.announced)) /* without that port it leaves from the node's address */
		w->policy.doubts_probes = !w->probe->raw.source_port;
	if (view && w->source.is_for_fullnat)
		w->probe->source_port = watched_free_port(view, w->source.address, p->turn);
	p->turn++;
	p->count++;
	p->has_probed = true;
}

bool probes_take_answers(struct probes *p)
{
	struct raw_answer answer;
	int count = 0;

	for (; count < ANSWERS_MAX && raw_taps_read(&p->taps, &answer); count++)
		for (struct watched *w = p->watched->at; w < p->watched->at + p->watched->count; w++)
			if (w->probe && w->probe->raw.source_port)
				raw_probe_take(&w->probe->raw, w->ports, w->port_count, &answer);
	return count;
}

static int probe_ports(struct probes *p, const struct dp_view *view, struct watched *w, int64_t now_ms)
{
	int result;

	if (w->probe && (w->probe->needs_program != w->rule.may_hang || w->probe->needs_all_ports != needs_all_ports(w)))
		probes_end(p, w);
	if (!w->probe)
		begin_probe(p, view, w);
	if (!w->probe)
		return -EAGAIN;
	result = outlier_probe_work(w->probe, w->ports, w->port_count, p->events, now_ms);
	if (result == OUTLIER_ACCEPTS && now_ms - (w->probe->ends_ms - w->probe->timeout_ms) <= OVERLOAD_PATIENCE_MS)
		w->rule.overload.is_near = true;
	if (result != -EINPROGRESS)
		probes_end(p, w);
	return result == OUTLIER_REFUSES && w->has_ipv6 ? probe_inside(p, w) : result;
}

void probes_ask_closed(struct probes *p, const struct dp_view *view, struct watched *w, int64_t now_ms)
{
	int result;

	if (now_ms < w->stand_in.probes_ms)
		return;
	result = probe_ports(p, view, w, now_ms);
	if (result < 0)
		return;
	w->stand_in.until_ms = result == OUTLIER_ACCEPTS ? now_ms + STAND_IN_MS : 0;
	w->stand_in.probes_ms = now_ms + OUTLIER_DEFAULT_PAUSE_MS;
}

/* A probe without a result is repeated at the next look. */
static void probe(struct probes *p, const struct dp_view *view, struct watched *w, int64_t now_ms)
{
	int result;

	if (!outlier_probe_ms(&w->rule, w->policy)) {
		probes_end(p, w);
		return;
	}
	result = w->port_count ? probe_ports(p, view, w, now_ms) : probe_inside(p, w);
	if (result >= 0)
		outlier_probed(&w->rule, w->policy, (enum outlier_result)result, now_ms);
}

/* In a rolling restart, the server before this one is probably back, and takes up the room for an ejection. */
static void retry_others(struct probes *p, const struct dp_view *view, const struct watched *failed, int64_t now_ms)
{
	for (struct watched *w = p->watched->at; w < p->watched->at + p->watched->count; w++) {
		if (!w->row.ejected || !outlier_fails(&w->rule) || strcmp(w->row.service, failed->row.service) != 0)
			continue;
		probes_end(p, w);
		w->rule.state = OUTLIER_RETRIAL;
		probe(p, view, w, now_ms);
	}
}

/* Do more of this server's service fail than the option eject may take out? */
static bool lacks_room(const struct probes *p, const struct watched *failed)
{
	size_t failing = 0;

	for (const struct watched *w = p->watched->at; w < p->watched->at + p->watched->count; w++)
		failing += outlier_fails(&w->rule) && !strcmp(w->row.service, failed->row.service);
	return failing > outlier_room(failed->serving);
}

/* A server may admit only the announced source, so a probe from the node's address would tell nothing. */
static bool can_be_doubted(const struct dp_view *view, const struct watched *w)
{
	if (!w->serves || !w->policy.is_default || w->rule.state != OUTLIER_WELL)
		return false;
	return !ip_address_is_set(w->source.announced) || (view && watched_raw_port(w, view, 0));
}

static void doubt_others(struct probes *p, const struct dp_view *view, const struct watched *failed)
{
	const size_t first = (size_t)(failed - p->watched->at);
	size_t doubted = 0;

	for (size_t i = 1; i < p->watched->count && doubted < DOUBTED_MAX; i++) {
		struct watched *w = &p->watched->at[(first + i) % p->watched->count];

		if (w->rule.is_in_doubt || strcmp(w->row.service, failed->row.service) != 0 || !can_be_doubted(view, w))
			continue;
		w->rule.is_in_doubt = true;
		doubted++;
	}
}

void probes_work(struct probes *p, const struct dp_view *view, bool begins, int64_t now_ms)
{
	for (struct watched *w = p->watched->at; w < p->watched->at + p->watched->count; w++) {
		const bool has_failed = outlier_fails(&w->rule);

		if (w->is_closed && w->probe)
			probes_ask_closed(p, view, w, now_ms);
		else if (begins || w->probe)
			probe(p, view, w, now_ms);
		if (has_failed || !outlier_fails(&w->rule))
			continue;
		if (w->policy.is_default || (w->is_server && lacks_room(p, w)))
			retry_others(p, view, w, now_ms);
		if (w->policy.is_default)
			doubt_others(p, view, w);
	}
}

void probes_close_idle_taps(struct probes *p)
{
	if (!p->has_probed && !p->count)
		raw_taps_close(&p->taps, p->events);
	p->has_probed = false;
}
