// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/namespaces.h"

#include <bpf/bpf.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bpf/gateway_key.h"
#include "dataplane/kernel/apply/sockets.h"

struct cookies {
	uint64_t *of;
	uint32_t count, size;
};

/* -EINVAL: it is none, or not yet. The thread is in that namespace afterwards. */
static int cookie_of(int folder, const char *name, uint64_t *cookie)
{
	const int fd = openat(folder, name, O_RDONLY | O_CLOEXEC);
	int err;

	if (fd < 0)
		return -errno;
	err = setns(fd, CLONE_NEWNET) ? -errno : sockets_namespace(cookie);
	close(fd);
	return err;
}

/* Of the thread's namespace; 0: it has none. */
static uint32_t default_gateway(void)
{
	FILE *routes = fopen("/proc/thread-self/net/route", "re");
	unsigned int to, via, gateway_be = 0;
	char line[256];

	while (routes && !gateway_be && fgets(line, sizeof(line), routes))
		if (sscanf(line, "eth0 %x %x", &to, &via) == 2 && !to)
			gateway_be = via;
	if (routes)
		fclose(routes);
	return gateway_be;
}

static int add(struct cookies *all, uint64_t cookie)
{
	if (all->count == all->size) {
		const uint32_t size = all->size ? all->size * 2 : 64;
		uint64_t *larger = reallocarray(all->of, size, sizeof(*larger));

		if (!larger)
			return -ENOMEM;
		all->of = larger;
		all->size = size;
	}
	all->of[all->count++] = cookie;
	return 0;
}

static bool has(const struct cookies *all, uint64_t cookie)
{
	for (uint32_t i = 0; i < all->count; i++)
		if (all->of[i] == cookie)
			return true;
	return false;
}

/* One that is missed goes next time: the kernel gives no cookie twice. */
static void remove_others(int map, const struct cookies *all)
{
	struct cookies gone = {0};
	uint64_t key;

	for (int err = bpf_map_get_next_key(map, NULL, &key); !err;
	     err = bpf_map_get_next_key(map, &key, &key))
		if (!has(all, key))
			add(&gone, key);
	for (uint32_t i = 0; i < gone.count; i++)
		bpf_map_delete_elem(map, &gone.of[i]);
	free(gone.of);
}

/* Those that are gone go last, and only if all could be read: who stays is never missing. Returns
 * whether each file of the folder is in the map. */
static bool write_cookies(int map, DIR *folder)
{
	const uint8_t here = 1;
	struct cookies all = {0};
	const struct dirent *entry;
	bool all_read = true, all_written = true;

	for (errno = 0; (entry = readdir(folder)); errno = 0) {
		uint64_t cookie = 0;
		uint32_t gateway_be;
		int err;

		if (entry->d_name[0] == '.')
			continue;
		err = cookie_of(dirfd(folder), entry->d_name, &cookie) ?: add(&all, cookie);
		all_read &= !err || err == -EINVAL || err == -ENOENT;
		all_written &= !err && !bpf_map_update_elem(map, &cookie, &here, BPF_ANY);
		gateway_be = err ? 0 : default_gateway();
		cookie = fl_gateway_key(cookie, gateway_be);
		if (gateway_be)
			all_written &= !add(&all, cookie) && !bpf_map_update_elem(map, &cookie, &here, BPF_ANY);
	}
	all_read &= !errno;
	if (all_read)
		remove_others(map, &all);
	free(all.of);
	return all_read && all_written;
}

/* On a thread that ends with it, so that it need not come back from where it was last. */
static void look(void *context)
{
	struct namespaces *namespaces = context;
	const int map = sockets_namespaces_map(namespaces->pin_dir);
	DIR *folder;

	if (map < 0) {
		namespaces->unfinished = map != -ENOENT; /* else this node has no hooks */
		return;
	}
	folder = opendir(namespaces->folder);
	namespaces->unfinished = !folder || !write_cookies(map, folder);
	if (folder)
		closedir(folder);
	close(map);
}

static bool is_same(const struct timespec *a, const struct timespec *b)
{
	return a->tv_sec == b->tv_sec && a->tv_nsec == b->tv_nsec;
}

void namespaces_follow(struct namespaces *namespaces)
{
	struct timespec tick;
	struct stat now;

	if (!namespaces->folder || stat(namespaces->folder, &now) ||
	    !aside_is_free(&namespaces->aside) ||
	    (!namespaces->unfinished && is_same(&now.st_mtim, &namespaces->seen)))
		return;
	/* Files have their times by ticks: another change in this one would leave no trace. */
	clock_gettime(CLOCK_REALTIME_COARSE, &tick);
	if (aside_begin(&namespaces->aside, look, namespaces) && !is_same(&now.st_mtim, &tick))
		namespaces->seen = now.st_mtim;
}

void namespaces_close(struct namespaces *namespaces)
{
	aside_end(&namespaces->aside);
}
