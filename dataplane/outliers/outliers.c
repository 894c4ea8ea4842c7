// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/outliers.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/outliers/log.h"
#include "dataplane/outliers/probes.h"
#include "dataplane/outliers/rounds.h"
#include "dataplane/outliers/spares.h"
#include "dataplane/outliers/states.h"
#include "dataplane/outliers/watched.h"
#include "lbtables/array.h"

enum {
	LOOK_MS = 101,      /* at backends with the option; a prime, so that probes keep step with no timer of a server */
	SURVEY_MS = 2000,   /* at all backends, through a new view */
	SURVEYED_MAX = 512, /* backends without the option, in one survey */
	LOOKED_MAX = 16,    /* servers with the default policy in one look, besides those that have just failed */
	NS_PER_MS = 1000000,
};

struct outliers {
	struct outliers_options options;
	int events, timer;
	int64_t period_ms; /* of the timer; 0: it is off */
	struct watched_list now, next;
	bool next_failed;
	struct rounds rounds;
	struct dp_view *view; /* kept between looks only while a backend has the option */
	int64_t surveys_ms;
	size_t surveys_from, looks_from;
	struct probes probes;
	bool report_is_stale;
	bool awaits_apply;     /* the tables lag behind the rows, so the report does too */
	bool has_new_backends; /* the tables may lack them until the apply */
	bool is_aside;         /* in outliers_work_aside */
	bool has_changed_aside;
	bool has_throttled;
	struct outlier_log log;
};

/* -- counters --------------------------------------------------------------------------------- */

static void close_view(struct outliers *o)
{
	dp_view_close(o->view);
	o->view = NULL;
}

/* Both sources see a connection to a published port, so the greater count is the better one. */
static struct outlier_counts count(const struct outliers *o, struct watched *w)
{
	struct outlier_counts counts = o->view ? watched_count(w, o->view) : (struct outlier_counts){0};
	const struct outlier_counts inside = w->inside && w->is_counted_inside ? o->options.inside->count(w->inside) : counts;

	counts.attempts = MAX(inside.attempts, counts.attempts);
	counts.answered = MAX(inside.answered, counts.answered);
	counts.refused = MAX(inside.refused, counts.refused);
	return counts;
}

/* Reading a backend's counters takes system calls. Those with the default policy take turns. */
static bool is_due(const struct outliers *o, const struct watched *w, bool is_surveyed)
{
	const size_t place = ((size_t)(w - o->now.at) + o->now.count - o->looks_from % o->now.count) % o->now.count;

	if (!w->policy.is_default)
		return w->policy.after || is_surveyed;
	if (place < LOOKED_MAX || (w->id && !w->has_totals) || w->rule.state != OUTLIER_WELL || w->rule.is_in_doubt)
		return true;
	if (w->rule.attempts >= w->policy.after || overload_has_debt(&w->rule.overload) || w->lost_steps)
		return true;
	return o->view && watched_has_just_failed(w, o->view);
}

static void look(struct outliers *o, int64_t now_ms)
{
	const bool surveys = now_ms >= o->surveys_ms;
	const size_t total = o->now.count;

	if (surveys) {
		o->surveys_ms = now_ms + SURVEY_MS - LOOK_MS;
		close_view(o);
		if (dp_view_open_backends(o->options.pin_dir, o->options.run_dir, &o->view, NULL))
			o->view = NULL;
		probes_close_idle_taps(&o->probes);
	}
	if (o->view)
		watched_locate(o->now.at, total, o->view, surveys);
	for (size_t i = 0; i < total; i++) {
		struct watched *w = &o->now.at[(o->surveys_from + i) % total];
		struct outlier_counts counts;

		if (!is_due(o, w, surveys && i < SURVEYED_MAX))
			continue;
		if (surveys && w->policy.after && !w->inside && o->options.inside && (w->is_counted_inside || w->has_ipv6))
			w->inside = o->options.inside->open(o->options.context, w->row.task_id);
		counts = count(o, w);
		if (w->serves)
			outlier_observe(&w->rule, w->policy, counts, now_ms);
	}
	o->surveys_from += surveys ? SURVEYED_MAX : 0;
	o->looks_from += LOOKED_MAX;
	if (o->period_ms != LOOK_MS)
		close_view(o);
}

/* -- results ---------------------------------------------------------------------------------- */

static int compare_services(const void *a, const void *b)
{
	const struct outlier_claim *left = a, *right = b;

	return strcmp(left->name, right->name);
}

/* Has the closed servers of this service probed. Returns whether one can stand in. */
static bool seek_stand_in(struct outliers *o, const char *service)
{
	const int64_t now_ms = (int64_t)dp_now_ms();
	bool is_found = false;

	for (struct watched *w = o->now.at; w < o->now.at + o->now.count; w++) {
		if (!w->is_closed || strcmp(w->row.service, service) != 0)
			continue;
		probes_ask_closed(&o->probes, o->view, w, now_ms);
		is_found |= w->stand_in.is_able;
	}
	return is_found;
}

/* A stand-in keeps its role when the server that it replaces fails its check too. Returns whether any has come or gone. */
static bool follow_stand_ins(struct outliers *o)
{
	const int64_t now_ms = (int64_t)dp_now_ms();
	bool changed = false;

	for (struct watched *w = o->now.at; w < o->now.at + o->now.count; w++) {
		const bool is_able = now_ms < w->stand_in.until_ms;

		if (is_able && !w->stand_in.is_able)
			outlier_log_stand_in(&o->log, w);
		changed |= is_able != w->stand_in.is_able;
		w->stand_in.is_able = is_able;
		if (is_able && !w->serving)
			probes_ask_closed(&o->probes, o->view, w, now_ms);
	}
	return changed;
}

/* May w be ejected after so many others, beyond the limit of half? failing: the service's count, with w. */
static bool is_dispensable(struct outliers *o, const struct watched *w, size_t held, size_t failing)
{
	if (w->policy.is_default && failing < w->serving) /* retries would bring its clients to the healthy ones anyway */
		return true;
	if (!outlier_bears_no_load(&w->rule, w->policy))
		return false;
	return held + 1 < w->serving || seek_stand_in(o, w->row.service);
}

/* claims: one service's. quotas: room for as many. Returns as rounds_work. */
static bool grant_service(struct outliers *o, struct outlier_claim *claims, size_t count, struct outlier_quota **quotas)
{
	const struct watched *one = claims->backend;
	struct rounds_service *shared = rounds_find(&o->rounds, one->row.service);
	const size_t room = outlier_grant(claims, count, one->serving);
	size_t held = 0;
	bool changed = false;

	for (size_t i = 0; i < count; i++)
		quotas[i] = &((struct watched *)claims[i].backend)->quota;
	if (shared && !o->is_aside)
		changed = rounds_work(&o->rounds, shared, quotas, count, !o->awaits_apply, (int64_t)dp_now_ms());
	for (size_t i = 0; i < count; i++) {
		struct watched *w = claims[i].backend;
		const bool fits = held < room || is_dispensable(o, w, held, count);

		if (!shared || quotas[i]->stage == OUTLIER_HELD)
			quotas[i]->stage = fits ? OUTLIER_HELD : OUTLIER_DENIED;
		if (quotas[i]->stage == OUTLIER_HELD) {
			w->rule.ejected = true;
			held++;
		}
	}
	return changed;
}

/* Without memory nothing is ejected. Returns as rounds_work. */
static bool grant(struct outliers *o)
{
	struct outlier_claim *claims = NULL;
	struct outlier_quota **quotas;
	bool changed = follow_stand_ins(o);
	size_t count = 0;

	for (struct watched *w = o->now.at; w < o->now.at + o->now.count; w++) {
		w->rule.ejected = false;
		if (!w->policy.after || !outlier_fails(&w->rule) ||
		    (!claims && !(claims = calloc(o->now.count, sizeof(*claims))))) {
			w->quota = (struct outlier_quota){0};
			continue;
		}
		/* The position breaks ties, as all claims of a service have one name. */
		claims[count++] = (struct outlier_claim){w->rule.since_ms * LB_TASKS_MAX + (w - o->now.at), w->row.service, w};
	}
	quotas = count ? calloc(count, sizeof(struct outlier_quota *)) : NULL;
	if (quotas)
		qsort(claims, count, sizeof(*claims), compare_services);
	for (size_t first = 0, end = 0; quotas && first < count; first = end) {
		while (end < count && !compare_services(&claims[first], &claims[end]))
			end++;
		changed |= grant_service(o, &claims[first], end - first, quotas);
	}
	free(quotas);
	free(claims);
	return changed;
}

/* A new failure shows once the other nodes have answered, so that the log has one line for it. */
static enum outlier_result cause_of(const struct outliers *o, const struct watched *w)
{
	const bool decided =
	    o->options.leader_ejects || !w->policy.after || w->quota.stage == OUTLIER_HELD || w->quota.stage == OUTLIER_DENIED;

	if (!outlier_fails(&w->rule))
		return w->rule.overload.lost_steps ? OUTLIER_DROPS : OUTLIER_ACCEPTS;
	return decided || w->row.cause ? w->rule.cause : OUTLIER_ACCEPTS;
}

static const struct outlier_row *row_at(const void *outliers, size_t i)
{
	return outliers_row(outliers, i);
}

static void publish(struct outliers *o)
{
	if (o->report_is_stale && !o->awaits_apply)
		o->report_is_stale = outlier_report_write(o->options.report_dir ?: o->options.run_dir, row_at, o) != 0;
}

void outliers_applied(struct outliers *o)
{
	if (o->has_new_backends)
		o->surveys_ms = 0;
	o->has_new_backends = false;
	o->awaits_apply = o->has_changed_aside;
	publish(o);
}

/* Brings the rows and the report up to the rule's state. Returns as outliers_work. */
static bool conclude(struct outliers *o)
{
	bool changed = !o->options.leader_ejects && grant(o);

	o->has_throttled = false;
	for (struct watched *w = o->now.at; w < o->now.at + o->now.count; w++) {
		const enum outlier_result cause = cause_of(o, w);

		outlier_log_change(&o->log, w, cause);
		changed |= w->claimed != outlier_quota_claims(&w->quota);
		w->claimed = outlier_quota_claims(&w->quota);
		changed |= w->lost_steps != w->rule.overload.lost_steps;
		w->lost_steps = w->rule.overload.lost_steps;
		o->has_throttled |= w->lost_steps != 0;
		if (cause == w->row.cause && w->rule.ejected == w->row.ejected)
			continue;
		changed |= o->options.leader_ejects || w->rule.ejected != w->row.ejected;
		o->report_is_stale = true;
		w->row.since_ms = !cause ? 0 : w->row.cause ? w->row.since_ms : (int64_t)(dp_clock_ns(CLOCK_REALTIME) / NS_PER_MS);
		w->row.ejections += w->rule.ejected && !w->row.ejected;
		w->row.ejected = w->rule.ejected;
		w->row.cause = cause;
	}
	if (o->view && !o->options.leader_ejects)
		states_write(&o->now, o->view, o->options.pin_dir ?: DP_PIN_DIR);
	o->awaits_apply |= changed && !o->options.leader_ejects;
	publish(o);
	return changed;
}

static bool work(struct outliers *o)
{
	const int64_t now_ms = (int64_t)dp_now_ms();
	uint64_t ticks;
	const bool looks = read(o->timer, &ticks, sizeof(ticks)) > 0;

	if (!probes_take_answers(&o->probes) && !looks && !o->probes.count)
		return false;
	if (looks) {
		spares_mark(&o->now, now_ms);
		look(o, now_ms);
	}
	probes_work(&o->probes, o->view, looks, now_ms);
	return conclude(o);
}

bool outliers_work(struct outliers *o)
{
	const bool changed = work(o) || o->has_changed_aside;

	o->has_changed_aside = false;
	return changed;
}

void outliers_work_aside(struct outliers *o)
{
	o->is_aside = o->log.defers = true;
	o->has_changed_aside |= work(o);
	o->is_aside = o->log.defers = false;
}

void outliers_log_deferred(struct outliers *o)
{
	outlier_log_flush(&o->log);
}

bool outliers_has_default_policy(const struct outliers *o)
{
	for (size_t i = 0; i < o->now.count; i++)
		if (o->now.at[i].policy.is_default)
			return true;
	return false;
}

const struct outlier_row *outliers_row(const struct outliers *o, size_t i)
{
	return i < o->now.count ? &o->now.at[i].row : NULL;
}

static struct watched *find(const struct watched_list *list, const struct outlier_row *key)
{
	return list->count ? bsearch(key, list->at, list->count, sizeof(*list->at), outlier_row_compare) : NULL;
}

bool outliers_is_ejected(const struct outliers *o, const char *service, struct ip_address address, uint16_t port)
{
	const struct outlier_row key = outlier_row_key(service, address, port);
	const struct watched *w = find(&o->now, &key);

	return w && w->row.ejected;
}

bool outliers_can_stand_in(const struct outliers *o, const char *service, struct ip_address address, uint16_t port)
{
	const struct outlier_row key = outlier_row_key(service, address, port);
	const struct watched *w = find(&o->now, &key);

	return w && w->stand_in.is_able;
}

bool outliers_overrule(const struct outliers *o, const char *service)
{
	for (size_t i = 0; o && i < o->now.count; i++) {
		const struct watched *w = &o->now.at[i];

		if ((w->row.ejected || w->stand_in.is_able || w->lost_steps) && !strcmp(w->row.service, service))
			return true;
	}
	return false;
}

bool outliers_has_throttled(const struct outliers *o)
{
	return o && o->has_throttled;
}

uint32_t outliers_step(const struct outliers *o, const char *service, struct ip_address address, uint16_t port)
{
	const struct outlier_row key = outlier_row_key(service, address, port);
	const struct watched *w = find(&o->now, &key);

	return w ? RAMP_STEPS - w->lost_steps : RAMP_STEPS;
}

bool outliers_is_claimed(const struct outliers *o, const char *service, struct ip_address address)
{
	const struct outlier_row key = outlier_row_key(service, address, 0);
	const struct watched *w = find(&o->now, &key);

	return w && w->claimed;
}

bool outliers_remote_is_out(const struct outliers *o, const char *service, struct dp_remote backend)
{
	const struct rounds_service *shared = rounds_find(&o->rounds, service);

	return shared && rounds_is_out(shared, backend);
}

/* -- the list --------------------------------------------------------------------------------- */

static void clear_list(struct outliers *o, struct watched_list *list)
{
	for (size_t i = 0; i < list->count; i++) {
		probes_end(&o->probes, &list->at[i]);
		if (list->at[i].inside)
			o->options.inside->close(list->at[i].inside);
		free(list->at[i].ports);
	}
	free(list->at);
	*list = (struct watched_list){0};
}

int outliers_add(struct outliers *o, const struct outlier_target *t)
{
	struct watched_list *list = &o->next;
	struct watched w = {
	    .row = outlier_row_key(t->service, t->address, t->port),
	    .policy = t->policy,
	    .is_server = t->is_server,
	    .tier = t->tier,
	    .source = t->source,
	    .is_counted_inside = t->is_counted_inside,
	    .has_ipv6 = t->has_ipv6,
	    .serves = t->serves,
	    .is_closed = t->is_closed && t->policy.is_default,
	    .serving = t->serving,
	    .serving_in_tier = t->serving_in_tier,
	    .ports = calloc(t->port_count + 1, sizeof(*w.ports)),
	    .port_count = t->port_count,
	    .rule.ejected = t->ejected,
	};

	if (!w.ports || !ARRAY_ROOM(list->at, list->count)) {
		free(w.ports);
		o->next_failed = true;
		return -ENOMEM;
	}
	for (size_t i = 0; i < t->port_count; i++)
		w.ports[i] = t->ports[i];
	snprintf(w.row.task_id, sizeof(w.row.task_id), "%s", t->task_id ? t->task_id : "");
	w.row.has_option = w.policy.after;
	w.row.is_default = w.policy.is_default;
	list->at[list->count++] = w;
	return 0;
}

/* A probe goes on only at the same ports. False: w starts anew. */
static bool carry_over(struct watched *w, struct watched *old)
{
	const bool ejected = w->rule.ejected;

	if (!old || strcmp(old->row.task_id, w->row.task_id) != 0)
		return false;
	if (old->row.has_option != w->row.has_option || old->row.is_default != w->row.is_default) {
		w->row.ejections = w->is_server ? old->row.ejections : 0;
		return false;
	}
	w->row = old->row;
	w->logged_level = old->logged_level;
	w->id = old->id;
	w->dialled = old->dialled;
	w->has_totals = old->has_totals;
	w->totals = old->totals;
	w->traffic = old->traffic;
	w->inside = old->inside;
	old->inside = NULL;
	if (w->is_closed)
		w->stand_in = old->stand_in;
	if (w->serves) {
		w->rule = old->rule;
		w->quota = old->quota;
		w->claimed = old->claimed;
		w->lost_steps = old->lost_steps;
		w->rule.ejected = ejected;
	}
	if (!w->policy.finds_overload)
		w->rule.overload = (struct overload){0};
	if (w->serves != old->serves || w->is_closed != old->is_closed)
		return true;
	if (w->port_count == old->port_count && !memcmp(w->ports, old->ports, w->port_count * sizeof(*w->ports))) {
		w->probe = old->probe;
		old->probe = NULL;
	}
	return true;
}

int outliers_set_remotes(struct outliers *o, const struct dp_mesh *mesh)
{
	return rounds_set(&o->rounds, mesh);
}

static void set_period(struct outliers *o, int64_t period_ms)
{
	const struct timespec period = {.tv_sec = period_ms / 1000, .tv_nsec = period_ms % 1000 * NS_PER_MS};

	if (period_ms != o->period_ms)
		timerfd_settime(o->timer, 0, &(struct itimerspec){period, period}, NULL);
	o->period_ms = period_ms;
	if (period_ms != LOOK_MS)
		close_view(o);
	if (!period_ms)
		raw_taps_close(&o->probes.taps, o->events);
}

int outliers_commit(struct outliers *o)
{
	bool any_option = false;
	size_t kept = 0;

	if (o->next_failed) {
		clear_list(o, &o->next);
		o->next_failed = false;
		return -ENOMEM;
	}
	if (o->next.count)
		qsort(o->next.at, o->next.count, sizeof(*o->next.at), outlier_row_compare);
	for (size_t i = 0; i < o->next.count; i++) {
		any_option |= o->next.at[i].row.has_option;
		kept += carry_over(&o->next.at[i], find(&o->now, &o->next.at[i].row));
	}
	if (kept != o->now.count || kept != o->next.count) {
		o->report_is_stale = true;
		o->has_new_backends = true;
		o->surveys_ms = 0;
	}
	clear_list(o, &o->now);
	o->now = o->next;
	o->next = (struct watched_list){0};
	set_period(o, any_option ? LOOK_MS : o->now.count ? SURVEY_MS : 0);
	conclude(o);
	return 0;
}

/* -- life ------------------------------------------------------------------------------------- */

int outliers_open(const struct outliers_options *options, struct outliers **out)
{
	struct outliers *o = malloc(sizeof(*o));
	int err;

	if (!o)
		return -ENOMEM;
	*o = (struct outliers){.options = *options, .report_is_stale = true, .events = epoll_create1(EPOLL_CLOEXEC), .timer = -1};
	o->probes = (struct probes){.watched = &o->now, .inside = options->inside, .events = o->events, .taps = {{-1, -1}}};
	o->probes.sequence = arc4random();
	o->log.options = &o->options;
	o->rounds = (struct rounds){.ops = options->ops, .dp = options->dp};
	if (o->events >= 0)
		o->timer = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
	if (o->timer >= 0 && !epoll_ctl(o->events, EPOLL_CTL_ADD, o->timer, &(struct epoll_event){.events = EPOLLIN})) {
		*out = o;
		return 0;
	}
	err = -errno;
	outliers_close(o);
	return err;
}

int outliers_fd(const struct outliers *o)
{
	return o->events;
}

void outliers_close(struct outliers *o)
{
	if (!o)
		return;
	clear_list(o, &o->now);
	clear_list(o, &o->next);
	rounds_free(&o->rounds);
	raw_taps_close(&o->probes.taps, o->events);
	close_view(o);
	if (o->timer >= 0)
		close(o->timer);
	if (o->events >= 0)
		close(o->events);
	free(o);
}
