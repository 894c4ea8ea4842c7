/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/bench_load.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "perf/load_report.h"
#include "perf/load_run.h"

static int allow_descriptors(const struct load_plan *plan)
{
	const rlim_t needed = plan->connections + 2 * plan->threads + 16;
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_cur >= needed)
		return 0;
	limit.rlim_cur = limit.rlim_max;
	if (limit.rlim_max >= needed && !setrlimit(RLIMIT_NOFILE, &limit))
		return 0;
	return load_complain("--connections", "exceeds the limit of open files; raise ulimit -Hn");
}

static void on_signal(int number)
{
	(void)number;
	load_run_stop();
}

/* The first signal ends the run with a report, a second one at once. */
static void catch_signals(void)
{
	const struct sigaction action = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};

	signal(SIGPIPE, SIG_IGN);
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
}

static int measure(const struct load_plan *plan, struct load_row *row)
{
	const int rc =
	    load_run(plan, row->target, row->mode, &row->result, &row->rates[row->rounds]);

	if (rc == -EADDRNOTAVAIL)
		return load_complain(row->target->name,
				     "this host has no source address or no free port for it; "
				     "lower --seconds or set a --rate");
	if (rc)
		return load_complain(row->target->name, strerror(-rc));
	row->rounds++;
	row->interrupted = load_run_is_stopped();
	return 0;
}

/* Each round begins with another target, so that none always runs first. */
static int measure_all(const struct load_plan *plan, struct load_row *rows, unsigned int count)
{
	const unsigned int targets = plan->target_count;
	int rc = 0;

	for (unsigned int round = 0; round < plan->rounds; round++)
		for (unsigned int i = 0; i < count && !rc && !load_run_is_stopped(); i++)
			rc = measure(plan, &rows[i - i % targets + (i + round) % targets]);
	return rc;
}

static int run(const struct load_plan *plan, FILE *json)
{
	struct load_row *rows = calloc((size_t)LOAD_MODES * plan->target_count, sizeof(*rows));
	unsigned int count = 0;
	int rc;

	if (!rows)
		return load_complain("load", strerror(errno));
	for (enum load_mode mode = 0; mode < LOAD_MODES; mode++)
		for (unsigned int t = 0; t < plan->target_count && plan->modes[mode]; t++) {
			rows[count].target = &plan->targets[t];
			rows[count++].mode = mode;
		}
	catch_signals();
	rc = measure_all(plan, rows, count);
	if (!rc)
		load_report_print(plan, rows, count);
	fflush(stdout);
	if (!rc && json && load_report_json(plan, rows, count, json))
		rc = load_complain(plan->json, "cannot be written");
	for (unsigned int i = 0; i < count && !rc; i++)
		rc = rows[i].rounds && !rows[i].result.count[LOAD_ANSWERED];
	free(rows);
	return rc;
}

int bench_load(int argc, char **argv)
{
	struct load_plan *plan = malloc(sizeof(*plan));
	FILE *json = NULL;
	int rc;

	if (!plan)
		return load_complain("load", strerror(errno));
	rc = load_plan_read(plan, argc, argv);
	if (!rc)
		rc = allow_descriptors(plan);
	if (!rc && plan->json && !(json = fopen(plan->json, "we")))
		rc = load_complain(plan->json, strerror(errno));
	if (!rc)
		rc = run(plan, json);
	if (json)
		fclose(json);
	load_plan_free(plan);
	free(plan);
	return rc < 0 ? 0 : rc;
}
