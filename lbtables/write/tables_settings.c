// SPDX-License-Identifier: BSD-2-Clause
/* From a service's balancing options to its settings entry and its list of local backends. */
#include "lbtables/rules/ring.h"
#include "lbtables/write/tables_internal.h"

enum {
	STRIDE_MIN = 256, /* where strides must be rounded: they are then off by less than 0.4 % */
	LAG_STRIDES = 16, /* two candidates keep nodes far closer than that */
};

static const uint8_t measures[] = {
    [BALANCING_RR] = LB_MEASURE_TURN,  [BALANCING_WRR] = LB_MEASURE_TURN,  [BALANCING_LC] = LB_MEASURE_OPEN,
    [BALANCING_WLC] = LB_MEASURE_OPEN, [BALANCING_SED] = LB_MEASURE_DELAY, [BALANCING_NQ] = LB_MEASURE_IDLE,
    [BALANCING_TWOS] = LB_MEASURE_TWO, [BALANCING_FO] = LB_MEASURE_NONE,
};

static uint8_t source_prefix(const struct balancing *options)
{
	if (options->affinity_s)
		return options->affinity_prefix;
	return options->scheduler == BALANCING_SH ? 32 : 0;
}

static uint8_t source_prefix6(const struct balancing *options)
{
	return options->affinity_s && options->affinity_prefix6 ? options->affinity_prefix6 : BALANCING_AFFINITY_PREFIX6;
}

uint8_t tables_settings_port_flags(const struct balancing *options)
{
	return source_prefix(options) || options->rate ? LB_PORT_SETTINGS : 0;
}

bool tables_needs_census(const struct balancing *options)
{
	return options->affinity_s || options->max_connections || measures[options->scheduler] > LB_MEASURE_TURN;
}

static struct lb_settings settings_of(const struct balancing *options)
{
	struct lb_settings s = {.rate = options->rate,
				.rate_prefix = options->rate_prefix,
				.syn_cookies = options->syn_cookies,
				.max_connections = options->max_connections,
				.affinity_s = options->affinity_s,
				.measure = measures[options->scheduler],
				.source_prefix = source_prefix(options)};

	if (s.measure || s.max_connections || s.affinity_s)
		s.flags |= LB_SETTINGS_PLACES | LB_SETTINGS_HINT_LOCAL;
	if (s.measure)
		s.flags |= LB_SETTINGS_HINT_SECOND;
	if (s.measure > LB_MEASURE_TURN || s.max_connections)
		s.flags |= LB_SETTINGS_COUNTS;
	return s;
}

/* Open connections stay where former options put them. Their hints last as long as an older ring does. */
static void inherit_hints(struct lb_settings *s, const struct lb_settings *old, bool new_generation)
{
	const bool lasts = old->hints_left > new_generation;
	const bool rehashed = s->source_prefix != old->source_prefix;
	const bool stopped = (old->measure && !s->measure) || (old->flags & ~s->flags & LB_SETTINGS_PLACES);

	if (rehashed || stopped)
		s->hints_left = LB_GENERATIONS_MAX;
	else if (lasts)
		s->hints_left = (uint8_t)(old->hints_left - new_generation);
	else
		return;
	s->flags |= (uint8_t)((old->flags & LB_SETTINGS_HINTS) | (rehashed ? LB_SETTINGS_HINT_FORMER : 0));
	s->former_prefix = rehashed ? old->source_prefix : old->former_prefix;
	s->former_depth = (uint8_t)((rehashed ? 0 : old->former_depth) + new_generation);
}

/* A family keeps the form of its bindings' keys for as long as it keeps its prefix length (lb_affinity.h). */
static uint8_t key_flags(const struct lb_tables *l, const struct balancing *options, uint32_t old_ring)
{
	const struct lb_settings *old = &l->settings[old_ring];
	uint8_t flags = old->flags & (LB_SETTINGS_KEYED | LB_SETTINGS_KEYED6);

	if (!old_ring || !old->affinity_s)
		return LB_SETTINGS_KEYED | LB_SETTINGS_KEYED6;
	if (old->source_prefix != source_prefix(options))
		flags |= LB_SETTINGS_KEYED;
	if (!l->ipv6.settings || l->ipv6.settings[old_ring].source_prefix != source_prefix6(options))
		flags |= LB_SETTINGS_KEYED6;
	return flags;
}

static uint32_t weight_of(const struct tables_service *service, const struct tables_backend *b)
{
	if (b->down || !b->weight)
		return 0;
	return ring_ignores_weights(service->balancing.scheduler) ? 1 : b->weight;
}

static uint64_t common_multiple(uint64_t a, uint64_t b)
{
	uint64_t x = a, y = b;

	while (y) {
		const uint64_t rest = x % y;

		x = y;
		y = rest;
	}
	return a / x * b;
}

/* A stride is this number divided by a weight; without a remainder if that keeps strides below 2^24. */
static uint32_t stride_unit(const struct tables_service *service, uint32_t *lightest)
{
	uint64_t multiple = 1, heaviest = 1;

	*lightest = LB_WEIGHT_MAX;
	for (uint32_t i = 0; i < service->backend_count; i++) {
		const uint32_t weight = weight_of(service, &service->backends[i]);

		if (!weight)
			continue;
		if (multiple <= UINT32_MAX)
			multiple = common_multiple(multiple, weight);
		heaviest = weight > heaviest ? weight : heaviest;
		*lightest = weight < *lightest ? weight : *lightest;
	}
	return (uint32_t)(multiple < heaviest * STRIDE_MIN ? multiple : heaviest * STRIDE_MIN);
}

/* A reader that meets the list half linked misses a task once, which costs a worse choice or a walk. */
static void link_locals(union lb_backend *region, const struct tables_service *service, const uint16_t *ordinals,
			struct lb_settings *s)
{
	uint32_t lightest;
	const uint32_t unit = stride_unit(service, &lightest);
	union lb_backend *last = NULL;

	s->flags |= LB_SETTINGS_ALONE;
	for (uint32_t i = 0; i < service->backend_count; i++) {
		const struct tables_backend *b = &service->backends[i];
		const uint32_t weight = weight_of(service, b);

		if (weight && !b->task)
			s->flags &= (uint8_t)~LB_SETTINGS_ALONE;
		if (!b->task || b->down || ordinals[i] == RING_NO_OWNER)
			continue;
		if (last)
			store32(&last->turn.next, ordinals[i]);
		else
			s->first_local = ordinals[i];
		last = &region[ordinals[i]];
		store32(&last->turn.stride, weight ? unit / weight : 0);
		s->local_count++;
	}
	if (last)
		store32(&last->turn.next, s->first_local);
	while (1U << s->lag_bits < unit / lightest * LAG_STRIDES)
		s->lag_bits++;
}

static void write_prefixes6(struct lb_settings6 *entry, const struct balancing *options)
{
	lb_write_once8(&entry->source_prefix, source_prefix6(options));
	lb_write_once8(&entry->rate_prefix, options->rate_prefix6 ? options->rate_prefix6 : BALANCING_RATE_PREFIX6);
}

void tables_settings_write(struct tables *t, const struct tables_service *service, uint32_t old_ring, uint32_t ring,
			   const uint16_t *ordinals)
{
	union {
		struct lb_settings settings;
		uint32_t words[sizeof(struct lb_settings) / 4];
	} next = {settings_of(&service->balancing)};
	uint32_t *entry = (uint32_t *)&t->l->settings[ring];

	if (old_ring)
		inherit_hints(&next.settings, &t->l->settings[old_ring], ring != old_ring);
	if (next.settings.affinity_s)
		next.settings.flags |= key_flags(t->l, &service->balancing, old_ring);
	if (service->pool) {
		next.settings.flags &= (uint8_t)~LB_SETTINGS_HINT_LOCAL;
		next.settings.pool = service->pool;
		next.settings.task_share = service->backend_count ? 1 + service->task_share : 0;
	}
	if (next.settings.flags & LB_SETTINGS_HINT_LOCAL)
		link_locals(&t->l->backends[t->l->rings[ring].backends], service, ordinals, &next.settings);
	for (size_t i = 0; i < offsetof(struct lb_settings, clock) / 4; i++)
		if (entry[i] != next.words[i])
			store32(&entry[i], next.words[i]);
	if (t->l->ipv6.settings)
		write_prefixes6(&t->l->ipv6.settings[ring], &service->balancing);
	if (ring != old_ring)
		t->l->settings[ring].clock = old_ring ? t->l->settings[old_ring].clock : 0;
}
