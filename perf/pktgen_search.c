// SPDX-License-Identifier: BSD-2-Clause
#include "perf/pktgen_search.h"

/* A trial that sent less than this share of its rate has not tested that rate. */
static const double KEPT_UP = 0.98;
/* A trial with fewer packets says nothing about loss. */
enum { PACKETS_MIN = 10 };

static bool finish(struct pktgen_search *s, enum pktgen_limit limit)
{
	s->limit = s->good > 0 ? limit : PKTGEN_LIMIT_NONE;
	return false;
}

bool pktgen_search_step(struct pktgen_search *s, const struct pktgen_trial *trial)
{
	const double reached = pktgen_sent_rate(trial), lost = (double)(trial->sent - trial->returned);
	const double allowed = (double)trial->sent * s->loss_percent / 100;
	const bool passed = trial->sent >= PACKETS_MIN && lost <= allowed,
		   kept_up = trial->rate > 0 && reached >= trial->rate * KEPT_UP;

	s->trials++;
	if (passed && reached > s->good) {
		s->good = reached;
		s->best = *trial;
	}
	if (passed && s->trials == 1)
		return finish(s, kept_up ? PKTGEN_LIMIT_RATE : PKTGEN_LIMIT_GENERATOR);
	if (!passed || !kept_up) {
		s->bad = kept_up || passed ? trial->rate : reached;
		s->bad_by_generator = lost - (double)trial->missed <= allowed;
	}
	s->rate = (s->good + s->bad) / 2;
	if (s->bad - s->good > s->bad * s->resolution_percent / 100 && s->rate * trial->seconds >= PACKETS_MIN &&
	    s->trials < PKTGEN_TRIALS_MAX)
		return true;
	return finish(s, s->bad_by_generator ? PKTGEN_LIMIT_GENERATOR : PKTGEN_LIMIT_LOSS);
}
