// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/xdp/tc_programs.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/log.h"
#include <zlib.h>

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/tc.skel.h"
#pragma GCC diagnostic pop

static const char *const names[TC_PROGRAMS] = {
    [TC_UPLINK] = "fl_uplink_skb", [TC_UPLINK_RAW] = "fl_uplink_raw", [TC_TASK] = "fl_task",
    [TC_OVERLAY] = "fl_overlay",   [TC_LOOPBACK] = "fl_loopback",     [TC_LOCAL] = "fl_local",
    [TC_LOCAL_RAW] = "fl_local_raw", [TC_SWEEP] = "fl_sweep",         [TC_DROP] = "fl_drop",
    [TC_UNWRAP] = "fl_unwrap",     [TC_DECRYPTED] = "fl_decrypted",
};

struct tc_job {
	struct loaded maps; /* borrowed */
	struct tc_constants constants;
	uint32_t set;
	int fd[TC_PROGRAMS]; /* all of the set, or none */
	pthread_t thread;
	bool is_quiet; /* the thread must not print, nor call the log of a library's user */
};

static struct fl_tc *open_object(struct tc_constants constants)
{
	struct fl_tc *bpf = fl_tc__open();

	if (!bpf)
		return NULL;
	bpf->rodata->fl_icmp_per_s = PROGRAMS_ICMP_PER_S;
	bpf->rodata->fl_reorders = true;
	bpf->rodata->fl_knows_tasks = constants.knows_tasks;
	bpf->rodata->fl_directs = constants.directs;
	bpf->rodata->fl_servers_only = constants.servers_only;
	loaded_choose(bpf->obj, NULL, 0);
	return bpf;
}

static void close_programs(int fd[TC_PROGRAMS])
{
	for (int i = 0; i < TC_PROGRAMS; i++) {
		if (fd[i] > 0)
			close(fd[i]);
		fd[i] = 0;
	}
}

static int run(struct tc_job *job)
{
	struct fl_tc *bpf = open_object(job->constants);
	int err = bpf ? loaded_share(&job->maps, bpf->obj) : -errno;

	if (!bpf)
		return err;
	for (int i = 0; i < TC_PROGRAMS && !err; i++)
		if (job->set & 1U << i)
			err = bpf_program__set_autoload(bpf_object__find_program_by_name(bpf->obj, names[i]), true);
	if (!err)
		err = fl_tc__load(bpf);
	for (int i = 0; i < TC_PROGRAMS && !err; i++) {
		if (job->set & 1U << i)
			job->fd[i] = loaded_take_program(bpf_object__find_program_by_name(bpf->obj, names[i]));
		err = job->fd[i] < 0 ? job->fd[i] : 0;
	}
	if (err)
		close_programs(job->fd);
	fl_tc__destroy(bpf);
	return err;
}

static void adopt(struct tc_programs *tc, const struct tc_job *job)
{
	for (int i = 0; i < TC_PROGRAMS; i++) {
		if (job->fd[i] && tc->fd[i])
			close(tc->fd[i]);
		if (job->fd[i])
			tc->fd[i] = job->fd[i];
	}
}

static void join(struct tc_programs *tc)
{
	if (!tc->job)
		return;
	pthread_join(tc->job->thread, NULL);
	adopt(tc, tc->job);
	free(tc->job);
	tc->job = NULL;
}

int tc_programs_open(struct tc_programs *tc, struct tc_constants constants,
		     int (*prepare)(const void *context, struct bpf_object *object), const void *context)
{
	struct fl_tc *bpf = open_object(constants);
	int err;

	if (!bpf)
		return -errno;
	tc_programs_close(tc);
	tc->constants = constants;
	err = prepare(context, bpf->obj) ?: fl_tc__load(bpf) ?: loaded_keep(&tc->maps, bpf->obj);
	fl_tc__destroy(bpf);
	return err;
}

void tc_programs_close(struct tc_programs *tc)
{
	join(tc);
	close_programs(tc->fd);
	loaded_close(&tc->maps);
}

uint32_t tc_programs_checksum(void)
{
	enum { ADLER_BYTES = 4 }; /* a zlib stream ends with the checksum of its contents */
	size_t size;
	const Bytef *object = fl_tc__elf_bytes(&size);

	return (uint32_t)crc32_z(crc32_z(0, (const Bytef *)FL_VERSION, strlen(FL_VERSION)), object + size - ADLER_BYTES,
				 ADLER_BYTES);
}

int tc_programs_load(struct tc_programs *tc, uint32_t set, struct tc_constants constants)
{
	struct tc_job job = {.maps = tc->maps, .constants = constants, .set = set};
	int err;

	join(tc);
	err = run(&job);
	if (err)
		return err;
	if (constants.servers_only != tc->constants.servers_only)
		close_programs(tc->fd);
	tc->constants = constants;
	adopt(tc, &job);
	return 0;
}

/* After a failure tc_program tries again, and reports it. */
static void *run_thread(void *context)
{
	static const struct dp_log discard;
	struct tc_job *job = context;

	dp_log_redirect(job->is_quiet ? &discard : NULL);
	(void)run(job);
	return NULL;
}

void tc_programs_begin(struct tc_programs *tc, uint32_t set)
{
	struct tc_job *job = malloc(sizeof(*job));
	sigset_t all, before;

	join(tc);
	if (!job)
		return;
	*job = (struct tc_job){.maps = tc->maps, .constants = tc->constants, .set = set, .is_quiet = dp_log_is_redirected()};
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (pthread_create(&job->thread, NULL, run_thread, job))
		free(job);
	else
		tc->job = job;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

int tc_program(struct tc_programs *tc, enum tc_program program)
{
	join(tc);
	return tc->fd[program] ?: tc_programs_load(tc, 1U << program, tc->constants) ?: tc->fd[program];
}

int tc_program_named(struct tc_programs *tc, const char *name)
{
	for (int i = 0; i < TC_PROGRAMS; i++)
		if (!strcmp(names[i], name))
			return tc_program(tc, (enum tc_program)i);
	return -ENOENT;
}
