/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/kernel/load/loader.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/kernel/load/program_pins.h"
#include "dataplane/kernel/load/sizes.h"
#include "dataplane/kernel/load/verifier.h"
#include "dataplane/kernel/xdp.h"
#include "dataplane/log.h"
#include "dataplane/machine/capabilities.h"

/* One load, which saves the kernel a copy of the BTF for each program. */
struct load {
	const char *pin_dir;
	struct object_constants constants;
	uint64_t programs;        /* 1 << enum program_id */
	int fd[FL_PROGRAM_COUNT]; /* 0: not loaded */
};

struct loader_job {
	struct load load;
	struct xdp_maps maps; /* borrowed */
	pthread_t thread;
	bool is_quiet; /* the thread must not print, nor call the log of a library's user */
	int err;
};

static uint64_t missing(const struct loader *loader, uint32_t features)
{
	uint64_t programs = 0;

	for (enum program_id i = 0; i < FL_PROGRAM_COUNT; i++)
		if (!loader->fd[i] && !(program_rows[i].features & ~features))
			programs |= 1ULL << i;
	return programs;
}

static uint64_t programs_of(enum object_id object, uint64_t programs)
{
	for (enum program_id i = 0; i < FL_PROGRAM_COUNT; i++)
		if (program_rows[i].object != object)
			programs &= ~(1ULL << i);
	return programs;
}

/* The duplicates outlive the object. */
static int keep_programs(struct load *load, const struct object *object, uint64_t programs)
{
	for (enum program_id i = 0; i < FL_PROGRAM_COUNT; i++) {
		int fd;

		if (!(programs >> i & 1))
			continue;
		fd = fcntl(object_program(object, i), F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
		if (fd < 0)
			return -errno;
		load->fd[i] = fd;
	}
	return 0;
}

/* Also makes the maps of these features, unless it shares them. dp is used only for those, and may be NULL without any. */
static int load_object(struct load *load, enum object_id id, struct xdp_maps *maps, const struct dataplane *dp, uint32_t features)
{
	const uint64_t programs = programs_of(id, load->programs);
	struct object object;
	int err = object_open(&object, id, &load->constants, programs);

	if (!err)
		err = xdp_maps_share(maps, object.bpf);
	if (!err && features)
		err = sizes_prepare(object.bpf, dp->pin_dir, &dp->growth.options, features & FOR_PINNED);
	if (!err)
		err = verifier_load(object.bpf, load->pin_dir);
	if (!err && features) /* the caller of loader_open maps the pinned tables itself, with their earlier counters */
		err = xdp_maps_adopt(maps, object.bpf, features & FOR_THIS_START ?: features);
	if (!err)
		err = keep_programs(load, &object, programs);
	object_close(&object);
	return err;
}

/* The programs learn that the slot is filled only once it is. */
static int fill_slot(const struct xdp_maps *maps, const struct program_row *row, int fd)
{
	const uint32_t key = 0;
	uint32_t filled = 0;
	int err = bpf_map_update_elem(maps->fd[row->array], &row->slot, &fd, BPF_ANY);

	if (err || row->array != XDP_MAP_IPV6_TC)
		return err;
	err = bpf_map_lookup_elem(maps->fd[XDP_MAP_FILLED], &key, &filled);
	if (err)
		return err;
	filled |= 1U << row->slot;
	return bpf_map_update_elem(maps->fd[XDP_MAP_FILLED], &key, &filled, BPF_ANY);
}

/* Takes the programs of a load, or closes them after its error. */
static int finish(struct dataplane *dp, const struct load *load, int err)
{
	for (enum program_id i = 0; i < FL_PROGRAM_COUNT; i++) {
		if (!load->fd[i])
			continue;
		if (!err && program_rows[i].hook == HOOK_SLOT)
			err = fill_slot(&dp->maps, &program_rows[i], load->fd[i]);
		if (!err && program_rows[i].hook == HOOK_INGRESS && !capabilities_have(CAPABILITY(SYS_ADMIN)))
			err = program_pins_add(dp->pin_dir, load->fd[i]); /* for stages_prune */
		if (err)
			close(load->fd[i]);
		else
			dp->loader.fd[i] = load->fd[i];
	}
	return err;
}

/* After a failure the next load tries again, and reports it. */
static void join(struct dataplane *dp)
{
	struct loader_job *job = dp->loader.job;

	if (!job)
		return;
	pthread_join(job->thread, NULL);
	(void)finish(dp, &job->load, job->err);
	free(job);
	dp->loader.job = NULL;
}

/* Loads what these features lack, and the programs in `more`. */
static int load_missing(struct dataplane *dp, uint32_t features, uint64_t more)
{
	struct load load = {
	    .pin_dir = dp->pin_dir, .constants = dp->loader.constants, .programs = missing(&dp->loader, features) | more};
	int err = 0;

	for (enum object_id id = 0; id < OBJECT_COUNT; id++) {
		if (!programs_of(id, load.programs))
			continue;
		err = load_object(&load, id, &dp->maps, dp, features & (FOR_IPV6 | FOR_SERVERS6));
		if (err)
			break;
	}
	return finish(dp, &load, err);
}

int loader_open(struct dataplane *dp, uint32_t features)
{
	struct load load = {.pin_dir = dp->pin_dir, .constants = dp->loader.constants};

	return load_object(&load, OBJECT_maps, &dp->maps, dp, features | FOR_THIS_START);
}

void loader_close(struct dataplane *dp)
{
	loader_remove(dp, UINT32_MAX);
}

int loader_add(struct dataplane *dp, uint32_t features)
{
	int err;

	join(dp);
	err = load_missing(dp, dp->loader.features | features, 0);
	if (!err)
		dp->loader.features |= features;
	return err;
}

static void *run_thread(void *context)
{
	static const struct dp_log discard;
	struct loader_job *job = context;

	dp_log_redirect(job->is_quiet ? &discard : NULL);
	job->err = load_object(&job->load, OBJECT_tc, &job->maps, NULL, 0);
	return NULL;
}

void loader_begin(struct dataplane *dp, uint32_t features)
{
	struct loader_job *job = malloc(sizeof(*job));
	sigset_t all, before;

	join(dp);
	dp->loader.features |= features;
	if (!job) /* here and below: the next load does the work */
		return;
	*job = (struct loader_job){.load = {dp->pin_dir, dp->loader.constants, missing(&dp->loader, dp->loader.features), {0}},
				   .maps = dp->maps,
				   .is_quiet = dp_log_is_redirected()};
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (pthread_create(&job->thread, NULL, run_thread, job))
		free(job);
	else
		dp->loader.job = job;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void loader_remove(struct dataplane *dp, uint32_t features)
{
	join(dp);
	dp->loader.features &= ~features;
	for (enum program_id i = 0; i < FL_PROGRAM_COUNT; i++) {
		if (!dp->loader.fd[i] || !(program_rows[i].features & features))
			continue;
		close(dp->loader.fd[i]);
		dp->loader.fd[i] = 0;
	}
}

int loader_program(struct dataplane *dp, enum program_id program)
{
	int err;

	join(dp);
	err = load_missing(dp, dp->loader.features, dp->loader.fd[program] ? 0 : 1ULL << program);
	if (err)
		return err;
	return dp->loader.fd[program];
}

int loader_filter_named(struct dataplane *dp, const char *name)
{
	const enum program_id program = program_named(name);

	if (program == FL_PROGRAM_COUNT || program_rows[program].hook < HOOK_INGRESS)
		return -ENOENT;
	return loader_program(dp, program);
}
