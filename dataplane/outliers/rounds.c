// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/rounds.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { FREE, CLAIMED, EJECTED };

static int compare_names(const void *a, const void *b)
{
	return strcmp(((const struct rounds_service *)a)->name, ((const struct rounds_service *)b)->name);
}

static int compare_remotes(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct dp_remote));
}

struct rounds_service *rounds_find(const struct rounds *rounds, const char *service)
{
	const struct rounds_service key = {.name = (char *)service};

	return rounds->count ? bsearch(&key, rounds->services, rounds->count, sizeof(key), compare_names) : NULL;
}

static uint8_t answer_of(const struct rounds_service *s, struct dp_remote backend)
{
	const struct dp_remote *found = bsearch(&backend, s->remotes, s->remote_count, sizeof(backend), compare_remotes);

	return found ? s->answers[found - s->remotes] : FREE;
}

bool rounds_is_out(const struct rounds_service *s, struct dp_remote backend)
{
	return answer_of(s, backend) >= (s->claims_fit ? CLAIMED : EJECTED);
}

static void carry_over(struct rounds_service *s, const struct rounds_service *old)
{
	for (uint32_t i = 0; i < s->remote_count; i++)
		s->answers[i] = answer_of(old, s->remotes[i]);
	s->claims_fit = old->claims_fit;
	if (s->remote_count != old->remote_count || memcmp(s->remotes, old->remotes, s->remote_count * sizeof(*s->remotes)) != 0)
		return;
	s->runs = old->runs;
	s->tally = old->tally;
	s->first = old->first;
	s->batch = old->batch;
	s->asked = old->asked;
	s->ends_ms = old->ends_ms;
}

static int add_service(struct rounds *next, const struct rounds *before, const struct dp_service *from)
{
	const struct dp_backend *end = from->backends + from->backend_count;
	const struct rounds_service *old = rounds_find(before, from->name);
	struct rounds_service s = {0};
	uint32_t at = 0;

	for (const struct dp_backend *b = from->backends; b < end; b++)
		*(b->local ? &s.local_count : &s.remote_count) += dp_backend_serves(b);
	if (!s.local_count || !s.remote_count)
		return 0;
	s.name = strdup(from->name);
	s.remotes = calloc(s.remote_count, sizeof(*s.remotes));
	s.answers = calloc(s.remote_count, sizeof(*s.answers));
	next->services[next->count++] = s;
	if (!s.name || !s.remotes || !s.answers)
		return -ENOMEM;
	for (const struct dp_backend *b = from->backends; b < end; b++)
		if (!b->local && dp_backend_serves(b))
			s.remotes[at++] = (struct dp_remote){b->address, b->vtep};
	qsort(s.remotes, s.remote_count, sizeof(*s.remotes), compare_remotes);
	if (old)
		carry_over(&next->services[next->count - 1], old);
	return 0;
}

int rounds_set(struct rounds *rounds, const struct dp_mesh *mesh)
{
	struct rounds next = *rounds;
	int err = 0;

	next.count = 0;
	next.services = calloc(mesh->service_count + 1, sizeof(*next.services));
	if (!next.services)
		return -ENOMEM;
	for (uint32_t i = 0; i < mesh->service_count && !err; i++)
		if (mesh->services[i].balancing.eject_after && mesh->services[i].backend_count)
			err = add_service(&next, rounds, &mesh->services[i]);
	rounds_free(err ? &next : rounds);
	if (err)
		return err;
	qsort(next.services, next.count, sizeof(*next.services), compare_names);
	*rounds = next;
	return 0;
}

static uint32_t batch_size(const struct rounds_service *s)
{
	return MIN(s->remote_count - s->first, (uint32_t)LB_BATCH_MAX);
}

/* Does nothing while other services have all the places for answers. */
static void send_batch(struct rounds *rounds, struct rounds_service *s, int64_t now_ms)
{
	for (int i = 0; i <= LB_BATCHES && !s->batch; i++)
		if (now_ms >= rounds->taken_until_ms[++rounds->last_batch % LB_BATCHES])
			s->batch = rounds->last_batch;
	if (!s->batch)
		return;
	s->ends_ms = rounds->taken_until_ms[s->batch % LB_BATCHES] = now_ms + OUTLIER_ROUND_MS;
	s->asked = rounds->ops->ask_claims(*rounds->dp, s->batch, s->remotes + s->first, batch_size(s));
}

/* Does nothing while answers may still come. Returns as rounds_work. */
static bool read_batch(struct rounds *rounds, struct rounds_service *s, int64_t now_ms)
{
	const union lb_answers answers = rounds->ops->answers(*rounds->dp, s->batch);
	int64_t *taken_until_ms = &rounds->taken_until_ms[s->batch % LB_BATCHES];
	bool changed = false;

	if (s->asked & ~answers.answered && now_ms < s->ends_ms)
		return false;
	for (uint32_t i = 0; i < batch_size(s); i++) {
		const uint32_t bit = 1U << i;
		const uint8_t answer = (uint8_t)(answers.ejected & bit ? EJECTED : answers.claimed & bit ? CLAIMED : FREE);

		s->tally.asked += (s->asked & bit) != 0;
		s->tally.answered += (answers.answered & bit) != 0;
		s->tally.claimed += answer >= CLAIMED;
		s->tally.ejected += answer == EJECTED;
		changed |= s->answers[s->first + i] != answer;
		s->answers[s->first + i] = answer;
	}
	if (*taken_until_ms == s->ends_ms)
		*taken_until_ms = 0;
	s->first += batch_size(s);
	s->batch = 0;
	return changed;
}

bool rounds_work(struct rounds *rounds, struct rounds_service *s, struct outlier_quota *const *failing, size_t count, bool applied,
		 int64_t now_ms)
{
	bool changed;

	if (!*rounds->dp)
		return false;
	/* No work is done while no backend fails, so a round may be left over from an earlier failure. */
	if (s->batch && now_ms >= s->ends_ms + OUTLIER_ROUND_MS) {
		s->runs = false;
		s->batch = 0;
	}
	if (!s->runs && applied && outlier_round_is_due(failing, count, now_ms)) {
		outlier_round_begin(failing, count);
		s->runs = true;
		s->tally = (struct outlier_tally){0};
		s->first = 0;
	}
	changed = s->batch && read_batch(rounds, s, now_ms);
	if (s->runs && s->first == s->remote_count) {
		const bool fit = outlier_round_end(failing, count, s->local_count, s->tally, arc4random(), now_ms);

		changed |= fit != s->claims_fit;
		s->claims_fit = fit;
		s->runs = false;
	}
	if (s->runs && !s->batch)
		send_batch(rounds, s, now_ms);
	return changed;
}

void rounds_free(struct rounds *rounds)
{
	for (size_t i = 0; i < rounds->count; i++) {
		free(rounds->services[i].name);
		free(rounds->services[i].remotes);
		free(rounds->services[i].answers);
	}
	free(rounds->services);
	rounds->services = NULL;
	rounds->count = 0;
}
