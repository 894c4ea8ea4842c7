// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/watch.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/dataplane.h"
#include "dataplane/kernel/load/buffers.h"
#include "dataplane/kernel/load/pins.h"

enum { BUFFER_BYTES = 16 << 20, RENEW_MS = 100, LEASE_MS = 2000, NS_PER_MS = 1000 * 1000 };

struct watching {
	const char *pin_dir;
	struct dp_watcher *watcher;
	struct lb_watches *all;
	uint32_t map_id; /* of that table, which a growth keeps */
	uint32_t slot;
	uint64_t claim_ns, renewed_ns;
	struct buffer buffer;
	bool has_ended, is_detached;
};

/* NULL: errno says why not. */
static void *map_pinned(const char *pin_dir, enum xdp_map map, size_t size)
{
	const int fd = pins_open_map(pin_dir, map, NULL);
	void *table;
	int err;

	if (fd < 0) {
		errno = -fd;
		return NULL;
	}
	table = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	err = errno;
	close(fd);
	errno = err;
	return table == MAP_FAILED ? NULL : table;
}

/* 0: there is none. */
static uint32_t find_map_id(const char *pin_dir)
{
	struct bpf_map_info info = {0};
	const int fd = pins_open_map(pin_dir, XDP_MAP_WATCHES, &info);

	if (fd >= 0)
		close(fd);
	return info.id;
}

/* By the pin, because a growth renews the config. */
static void tell_programs(const char *pin_dir, const struct lb_watches *all)
{
	struct lb_config *config = map_pinned(pin_dir, XDP_MAP_CONFIG, sizeof(*config));
	const uint64_t now_ns = dp_clock_ns(CLOCK_MONOTONIC);
	bool is_watched = false;

	if (!config)
		return;
	for (int i = 0; i < LB_WATCHES; i++)
		is_watched |= LB_ONCE(all->at[i].until_ns) > now_ns;
	LB_SET(config->is_watched, is_watched);
	munmap(config, sizeof(*config));
}

static uint64_t lease_from(uint64_t now_ns)
{
	return now_ns + (uint64_t)LEASE_MS * NS_PER_MS;
}

static bool claim(struct lb_watch *watch, uint64_t now_ns)
{
	const uint64_t claim_ns = LB_ONCE(watch->claimed_until_ns);

	return claim_ns < now_ns && __sync_bool_compare_and_swap(&watch->claimed_until_ns, claim_ns, lease_from(now_ns));
}

/* For a watch that the caller has claimed. */
static void vacate(const char *pin_dir, struct lb_watches *all, uint32_t slot)
{
	LB_SET(all->at[slot].until_ns, 0);
	tell_programs(pin_dir, all);
	buffer_free_slot(pin_dir, slot);
	LB_SET(all->at[slot].claimed_until_ns, 0);
}

/* False: the lease has run out, and the watch may be another's. */
static bool renew(struct watching *w)
{
	struct lb_watch *watch = &w->all->at[w->slot];
	const uint64_t now_ns = dp_clock_ns(CLOCK_MONOTONIC);

	if (!__sync_bool_compare_and_swap(&watch->claimed_until_ns, w->claim_ns, lease_from(now_ns)))
		return false;
	w->watcher->lapses += now_ns > w->claim_ns;
	w->watcher->lost += __atomic_exchange_n(&watch->lost, 0, __ATOMIC_RELAXED);
	w->claim_ns = lease_from(now_ns);
	w->renewed_ns = now_ns;
	LB_SET(watch->until_ns, w->claim_ns);
	tell_programs(w->pin_dir, w->all);
	return true;
}

static bool is_due(const struct watching *w)
{
	return dp_clock_ns(CLOCK_MONOTONIC) - w->renewed_ns >= (uint64_t)RENEW_MS * NS_PER_MS;
}

/* A busy node never lets the buffer run empty, so this leaves it for each renewal. */
static int take_record(void *context, void *record, size_t size)
{
	struct watching *w = context;
	const struct lb_sample *sample = record;

	if (size < sizeof(*sample))
		return 0;
	size = MIN(size - sizeof(*sample), sample->length);
	w->has_ended = !w->watcher->each(w->watcher->context, sample, (const uint8_t *)(sample + 1), size);
	return w->has_ended || is_due(w) ? -ECANCELED : 0;
}

static int begin(struct watching *w, struct error *error)
{
	const uint64_t now_ns = dp_clock_ns(CLOCK_MONOTONIC);
	struct lb_watch *watch;
	int err;

	for (w->slot = 0; !claim(&w->all->at[w->slot], now_ns); w->slot++)
		if (w->slot == LB_WATCHES - 1)
			return error_set(error, -EBUSY, "%d watches run on this node, which is the most; end one", LB_WATCHES);
	watch = &w->all->at[w->slot];
	w->claim_ns = lease_from(now_ns);
	err = buffer_open(&w->buffer, w->pin_dir, w->slot, BUFFER_BYTES, take_record, w);
	if (err) {
		vacate(w->pin_dir, w->all, w->slot);
		return error_set(error, err, "cannot make a buffer of %d MiB for the packets: %s", BUFFER_BYTES >> 20,
				 strerror(-err));
	}
	watch->filter = w->watcher->filter;
	watch->lost = 0;
	renew(w);
	return 0;
}

/* The packets that have come up to now are still the caller's. */
static void end(struct watching *w)
{
	if (!w->is_detached && renew(w))
		vacate(w->pin_dir, w->all, w->slot);
	while (!w->has_ended && poll(&(struct pollfd){w->buffer.fd, POLLIN, 0}, 1, 0) > 0) {
		w->renewed_ns = dp_clock_ns(CLOCK_MONOTONIC);
		buffer_consume(&w->buffer);
	}
	buffer_close(&w->buffer);
}

/* False: the lease has run out. */
static bool follow(struct watching *w)
{
	while (!w->has_ended && w->watcher->pause(w->watcher->context)) {
		poll(&(struct pollfd){w->buffer.fd, POLLIN, 0}, 1, RENEW_MS);
		buffer_consume(&w->buffer);
		if (w->has_ended || !is_due(w))
			continue;
		w->is_detached = find_map_id(w->pin_dir) != w->map_id;
		if (w->is_detached)
			break;
		if (!renew(w))
			return false;
	}
	return true;
}

int dp_watch(const char *pin_dir, struct dp_watcher *watcher, struct error *error)
{
	struct watching w = {.pin_dir = pin_dir ?: DP_PIN_DIR, .watcher = watcher};
	bool is_over = false;
	int err = 0;

	w.map_id = find_map_id(w.pin_dir);
	w.all = map_pinned(w.pin_dir, XDP_MAP_WATCHES, sizeof(*w.all));
	if (!w.all && errno == ENOENT)
		return error_set(error, -ENOENT, "the data plane is of an earlier release; restart its daemon");
	if (!w.all)
		return error_set(error, -errno, "cannot watch the data plane: %s", strerror(errno));
	while (!is_over && !w.has_ended) {
		err = begin(&w, error);
		if (err)
			break;
		is_over = follow(&w);
		watcher->lapses += !is_over;
		end(&w);
	}
	munmap(w.all, sizeof(*w.all));
	if (w.is_detached)
		return error_set(error, -ENODEV, "the data plane was detached; watch again once its daemon runs");
	return err;
}

void dp_watches_collect(const char *pin_dir, int watches)
{
	const uint64_t now_ns = dp_clock_ns(CLOCK_MONOTONIC);
	struct lb_watches seen;

	if (watches < 0 || bpf_map_lookup_elem(watches, &(uint32_t){0}, &seen))
		return;
	for (uint32_t slot = 0; slot < LB_WATCHES; slot++) {
		struct lb_watches *all;

		if (!seen.at[slot].claimed_until_ns || seen.at[slot].claimed_until_ns >= now_ns)
			continue;
		all = map_pinned(pin_dir, XDP_MAP_WATCHES, sizeof(*all));
		if (!all)
			return;
		if (claim(&all->at[slot], now_ns))
			vacate(pin_dir, all, slot);
		munmap(all, sizeof(*all));
	}
}

void dp_watches_unpin_samples(const char *pin_dir)
{
	char path[PATH_MAX];

	unlink(pins_map_path(path, pin_dir, "fl_samples"));
}
