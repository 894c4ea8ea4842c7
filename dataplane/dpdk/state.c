// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/state.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static const uint64_t MAGIC = 0x666c64706b303032; /* changes with the layout */

static uint64_t counters_size(uint32_t backend_count)
{
	uint64_t size = sizeof(struct dpdk_counters) +
			(uint64_t)backend_count * sizeof(struct lb_backend_counters);

	return (size + 127) / 128 * 128; /* lcores share no line, nor the neighbour that is fetched with it */
}

static int map(struct dpdk_state *s, uint64_t bytes)
{
	s->shared = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, s->fd, 0);
	if (s->shared == MAP_FAILED) {
		s->shared = NULL;
		return -errno;
	}
	s->bytes = bytes;
	return 0;
}

static uint64_t file_size(uint32_t lcores, uint32_t backend_count, bool directs)
{
	return sizeof(struct dpdk_shared) +
	       lcores * (counters_size(backend_count) + (directs ? sizeof(struct dpdk_director_counters) : 0));
}

static uint64_t reasons6_size(uint32_t lcores)
{
	return lcores * sizeof(struct dpdk_mesh_reasons);
}

static uint64_t outcomes_size(uint32_t lcores)
{
	return sizeof(struct lb_syn_times) + (uint64_t)lcores * LB_SERVERS_MAX * sizeof(struct lb_outcome_counters);
}

static uint64_t size_before_others(uint32_t lcores, uint32_t backend_count, bool directs)
{
	return file_size(lcores, backend_count, directs) + reasons6_size(lcores) + (directs ? outcomes_size(lcores) : 0);
}

/* Of the servers that an lcore has had flows to, so that the other pages of the file stay holes. */
static void inherit_outcomes(const struct dpdk_state *from, uint32_t lcore, const struct dpdk_state *to)
{
	const struct lb_outcome_counters *old = dpdk_state_outcomes(from, lcore);
	struct lb_outcome_counters *new = dpdk_state_outcomes(to, 0);

	for (uint32_t id = 0; old && new && id < LB_SERVERS_MAX; id++) {
		const struct lb_task_counters *traffic = &dpdk_state_director(from, lcore)->servers[id];

		if (traffic->flows || traffic->rx_packets || traffic->tx_packets)
			lb_outcome_counters_merge(&new[id], &old[id]);
	}
}

/* from may be NULL, or an lcore's that runs. */
static void add_words(void *to, const void *from, uint64_t bytes)
{
	for (uint64_t w = 0; from && w < bytes / sizeof(uint64_t); w++)
		((uint64_t *)to)[w] += __atomic_load_n((const uint64_t *)from + w, __ATOMIC_RELAXED);
}

/* Sums of a dead one's lcores become the first one's beginning. */
static void inherit(const struct dpdk_state *from, const struct dpdk_state *to)
{
	if (!from->shared || from->shared->backend_count != to->shared->backend_count)
		return;
	for (uint32_t i = 0; i < from->shared->lcores; i++) {
		add_words(dpdk_state_counters(to, 0), dpdk_state_counters(from, i), counters_size(to->shared->backend_count));
		add_words(dpdk_state_reasons6(to, 0), dpdk_state_reasons6(from, i), sizeof(struct dpdk_mesh_reasons));
		add_words(dpdk_state_other_reasons(to, 0), dpdk_state_other_reasons(from, i), sizeof(struct lb_reason_counters));
		if (from->shared->directs && to->shared->directs)
			add_words(dpdk_state_director(to, 0), dpdk_state_director(from, i), sizeof(struct dpdk_director_counters));
		inherit_outcomes(from, i, to);
	}
}

int dpdk_state_create(const char *path, uint32_t lcores, uint32_t backend_count, bool directs,
		      struct dpdk_state *out, struct error *error)
{
	uint64_t bytes = size_before_others(lcores, backend_count, directs) + lcores * sizeof(struct lb_reason_counters);
	struct dpdk_state s, old;
	char new_path[PATH_MAX];
	int err = dpdk_state_open(path, &old);

	if (!err && dpdk_state_alive(&old))
		err = error_set(error, -EBUSY, "another fairlead-dpdk runs, pid %d", old.shared->pid);
	else if (err == -ENOENT || err == -EPROTO)
		err = 0;
	else if (err)
		error_set(error, err, "cannot open %s: %s", path, strerror(-err));
	if (err)
		goto close_old;
	/* A new file, never the old one cut short: somebody may have that mapped. */
	snprintf(new_path, sizeof(new_path), "%s.new", path);
	unlink(new_path);
	s = (struct dpdk_state){.fd = open(new_path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
	if (s.fd < 0 || flock(s.fd, LOCK_EX | LOCK_NB) || ftruncate(s.fd, (off_t)bytes) ||
	    map(&s, bytes)) {
		err = error_set(error, -errno, "cannot make %s: %s", new_path, strerror(errno));
		dpdk_state_close(&s);
		goto close_old;
	}
	s.shared->pid = getpid();
	s.shared->ends_gently = 1;
	s.shared->directs = directs;
	s.shared->counts_ipv6 = 1;
	s.shared->lcores = lcores;
	s.shared->backend_count = backend_count;
	s.shared->started_s = (uint64_t)time(NULL);
	for (uint32_t i = 0; i < DPDK_LCORES_MAX; i++)
		s.shared->quiet[i].seen = UINT64_MAX;
	inherit(&old, &s);
	s.shared->magic = MAGIC;
	if (rename(new_path, path)) {
		err = error_set(error, -errno, "cannot make %s: %s", path, strerror(errno));
		dpdk_state_close(&s);
		goto close_old;
	}
	*out = s;
close_old:
	dpdk_state_close(&old);
	return err;
}

int dpdk_state_open(const char *path, struct dpdk_state *out)
{
	struct dpdk_state s = {.fd = open(path, O_RDWR | O_CLOEXEC)};
	struct stat info;
	int err;

	*out = s;
	if (s.fd < 0)
		return -errno;
	err = fstat(s.fd, &info) ? -errno : 0;
	if (!err && (uint64_t)info.st_size < sizeof(*s.shared))
		err = -EPROTO;
	if (!err)
		err = map(&s, (uint64_t)info.st_size);
	if (!err && s.shared->magic != MAGIC)
		err = -EPROTO;
	if (!err && (s.shared->lcores > DPDK_LCORES_MAX ||
		     file_size(s.shared->lcores, s.shared->backend_count, s.shared->directs) +
			     (s.shared->counts_ipv6 ? reasons6_size(s.shared->lcores) : 0) > s.bytes))
		err = -EPROTO;
	if (!err && s.bytes > size_before_others(s.shared->lcores, s.shared->backend_count, s.shared->directs) &&
	    !dpdk_state_other_reasons(&s, 0))
		err = -EPROTO;
	if (err)
		dpdk_state_close(&s);
	*out = s;
	return err;
}

void dpdk_state_close(struct dpdk_state *s)
{
	if (s->shared)
		munmap(s->shared, s->bytes);
	if (s->fd >= 0)
		close(s->fd);
	s->shared = NULL;
	s->fd = -1;
}

bool dpdk_state_alive(const struct dpdk_state *s)
{
	if (!s->shared)
		return false;
	if (flock(s->fd, LOCK_SH | LOCK_NB))
		return true; /* or not known: then its lcores may still read */
	flock(s->fd, LOCK_UN);
	return false;
}

bool dpdk_state_runs(const struct dpdk_state *s)
{
	return dpdk_state_alive(s) && __atomic_load_n(&s->shared->running, __ATOMIC_ACQUIRE);
}

struct dpdk_counters *dpdk_state_counters(const struct dpdk_state *s, uint32_t lcore)
{
	return (struct dpdk_counters *)((uint8_t *)(s->shared + 1) +
					lcore * counters_size(s->shared->backend_count));
}

struct dpdk_director_counters *dpdk_state_director(const struct dpdk_state *s, uint32_t lcore)
{
	if (!dpdk_state_directors(s))
		return NULL;
	return (struct dpdk_director_counters *)dpdk_state_counters(s, s->shared->lcores) + lcore;
}

struct dpdk_mesh_reasons *dpdk_state_reasons6(const struct dpdk_state *s, uint32_t lcore)
{
	const struct dpdk_shared *shared = s->shared;
	const uint64_t at = file_size(shared->lcores, shared->backend_count, shared->directs) + reasons6_size(lcore);

	return shared->counts_ipv6 ? (struct dpdk_mesh_reasons *)((uint8_t *)s->shared + at) : NULL;
}

struct lb_reason_counters *dpdk_state_other_reasons(const struct dpdk_state *s, uint32_t lcore)
{
	const uint64_t at = size_before_others(s->shared->lcores, s->shared->backend_count, s->shared->directs);

	return at + s->shared->lcores * sizeof(struct lb_reason_counters) <= s->bytes
		   ? (struct lb_reason_counters *)((uint8_t *)s->shared + at) + lcore
		   : NULL;
}

void dpdk_state_add_reasons(const struct dpdk_state *s, struct lb_reason_counters *all, struct lb_reason_counters *ipv6)
{
	for (uint32_t i = 0; s->shared && i < s->shared->lcores; i++) {
		const struct dpdk_director_counters *director = dpdk_state_director(s, i);

		add_words(ipv6, dpdk_state_reasons6(s, i), sizeof(struct dpdk_mesh_reasons)); /* first: it is part of all */
		add_words(all, &dpdk_state_counters(s, i)->reasons, sizeof(struct dpdk_mesh_reasons));
		add_words(all, dpdk_state_other_reasons(s, i), sizeof(*all));
		if (director)
			add_words(&all->packets[LB_REASON_DIRECTOR_FIRST], director->reasons, sizeof(director->reasons));
	}
}

struct lb_syn_times *dpdk_state_syn_times(const struct dpdk_state *s)
{
	const uint32_t lcores = dpdk_state_directors(s);
	const uint64_t at = lcores ? file_size(lcores, s->shared->backend_count, true) + reasons6_size(lcores) : 0;

	return lcores && at + outcomes_size(lcores) <= s->bytes ? (struct lb_syn_times *)((uint8_t *)s->shared + at) : NULL;
}

struct lb_outcome_counters *dpdk_state_outcomes(const struct dpdk_state *s, uint32_t lcore)
{
	struct lb_syn_times *times = dpdk_state_syn_times(s);

	return times && lcore < s->shared->lcores ? (struct lb_outcome_counters *)(times + 1) + (size_t)lcore * LB_SERVERS_MAX : NULL;
}

void dpdk_state_clear_server(const struct dpdk_state *s, uint32_t id)
{
	for (uint32_t i = 0; dpdk_state_outcomes(s, i); i++)
		dpdk_state_outcomes(s, i)[id] = (struct lb_outcome_counters){0};
	for (uint32_t i = 0; i < dpdk_state_directors(s); i++)
		dpdk_state_director(s, i)->servers[id] = (struct lb_task_counters){0};
}

void dpdk_state_move(const struct dpdk_state *s, uint32_t from, uint32_t to)
{
	if (!s->shared || to >= s->shared->backend_count)
		return;
	for (uint32_t i = 0; i < s->shared->lcores; i++) {
		struct lb_backend_counters *c = dpdk_state_counters(s, i)->backends;

		c[to] = from < s->shared->backend_count ? c[from] : (struct lb_backend_counters){0};
	}
}

uint64_t dpdk_state_raise(const struct dpdk_state *s)
{
	return __atomic_add_fetch(&s->shared->token, 1, __ATOMIC_SEQ_CST);
}

bool dpdk_state_seen(const struct dpdk_state *s, uint64_t token)
{
	for (uint32_t i = 0; i < s->shared->lcores; i++)
		if (__atomic_load_n(&s->shared->quiet[i].seen, __ATOMIC_ACQUIRE) < token)
			return false;
	return true;
}

bool dpdk_state_grace(const struct dpdk_state *s, uint32_t timeout_ms)
{
	const struct timespec pause = {.tv_nsec = 20 * 1000};
	struct timespec start, now;
	uint64_t token;

	if (!s->shared)
		return true;
	token = dpdk_state_raise(s);
	clock_gettime(CLOCK_MONOTONIC, &start);
	for (int n = 1; !dpdk_state_seen(s, token); n++) {
		nanosleep(&pause, NULL);
		if (n & 127)
			continue;
		if (!dpdk_state_alive(s))
			return true;
		clock_gettime(CLOCK_MONOTONIC, &now);
		if ((now.tv_sec - start.tv_sec) * 1000 + (now.tv_nsec - start.tv_nsec) / 1000000 >
		    (long)timeout_ms)
			return false;
	}
	return true;
}
