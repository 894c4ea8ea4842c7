// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/status/reporter.h"

#include <stdlib.h>
#include <string.h>

#include "agent/status/rates.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

static void begin(struct reporter *r);

static void report(uv_work_t *work)
{
	struct reporter *r = work->data;
	struct error error = {0};
	json_t *made = status_report(r->pin_dir, r->run_dir, r->detail, &error);
	AUTO_JSON json_t *answer = made ? json_pack("{so}", "report", made) : json_pack("{ss}", "error", error.message);

	r->text = json_dumps(answer, JSON_COMPACT | RATES_PRECISION);
}

static void on_reported(uv_work_t *work, int status)
{
	struct reporter *r = work->data;
	AUTO_FREE char *text = steal_ptr(&r->text);

	for (size_t i = 0; text && !status && i < r->served_count; i++) {
		Fl__Survey reply = FL__SURVEY__INIT;
		char *to = r->askers[i].node;

		reply.has_number = true;
		reply.number = r->askers[i].number;
		reply.to = &to;
		reply.n_to = 1;
		reply.answer = text;
		r->answer(r->context, &reply);
	}
	r->asker_count -= r->served_count;
	memmove(r->askers, r->askers + r->served_count, r->asker_count * sizeof(*r->askers));
	r->served_count = 0;
	begin(r);
}

static void begin(struct reporter *r)
{
	if (r->served_count || !r->asker_count)
		return;
	r->served_count = r->asker_count;
	r->work.data = r;
	uv_queue_work(r->loop, &r->work, report, on_reported);
}

void reporter_ask(struct reporter *r, const char *node, uint64_t number)
{
	struct reporter_asker *asker = &r->askers[r->asker_count];

	for (size_t i = 0; i < r->asker_count; i++)
		if (r->askers[i].number == number && !strcmp(r->askers[i].node, node))
			return;
	if (r->asker_count == REPORTER_ASKERS_MAX)
		return;
	snprintf(asker->node, sizeof(asker->node), "%s", node);
	asker->number = number;
	r->asker_count++;
	begin(r);
}
