// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/overlay/spaces.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/kernel/apply/sockets.h"
#include "lbtables/overlay/lb_overlay_types.h"

static void free_list(struct space *at, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		free(at[i].task);
	free(at);
}

void spaces_free(struct spaces *spaces)
{
	free_list(spaces->at, spaces->count);
	mirror_free(&spaces->subnets);
	mirror_free(&spaces->near);
	spaces->at = NULL;
	spaces->count = 0;
}

static int compare(const void *a, const void *b)
{
	return strcmp(((const struct space *)a)->task, ((const struct space *)b)->task);
}

static int compare_task(const void *task, const void *space)
{
	return strcmp(task, ((const struct space *)space)->task);
}

uint64_t spaces_cookie(const struct spaces *spaces, const char *task)
{
	const struct space *found =
	    task && spaces->count ? bsearch(task, spaces->at, spaces->count, sizeof(*found), compare_task) : NULL;

	return found ? found->cookie : 0;
}

/* Namespaces whose cookies are not known yet. */
struct looking {
	const char *folder;
	struct space *at;
	uint32_t count;
};

/* On a thread that ends with it, and never comes back from where it was last. */
static void *look(void *context)
{
	const struct looking *looking = context;

	for (uint32_t i = 0; i < looking->count; i++) {
		struct space *space = &looking->at[i];
		char path[PATH_MAX];
		int fd;

		if (space->cookie || !space->file)
			continue;
		snprintf(path, sizeof(path), "%s/%s", looking->folder, space->task);
		fd = open(path, O_RDONLY | O_CLOEXEC);
		if (fd < 0 || setns(fd, CLONE_NEWNET) || sockets_namespace(&space->cookie))
			space->cookie = 0;
		if (fd >= 0)
			close(fd);
	}
	return NULL;
}

/* Which it is. The kernel gives a number to another one as soon as it is free. */
static uint64_t file_of(const char *folder, const char *task)
{
	char path[PATH_MAX];
	struct stat file;

	snprintf(path, sizeof(path), "%s/%s", folder, task);
	if (stat(path, &file))
		return 0;
	return (uint64_t)file.st_ino << 40 ^
	       (uint64_t)(file.st_ctim.tv_sec * 1000000000 + file.st_ctim.tv_nsec);
}

/* Tasks' namespaces: those that are known, and new ones, which are looked up here and now, because
 * their programs may start as soon as this is done. */
static int find_spaces(struct spaces *spaces, const struct dp_overlay *overlay, uint32_t *missing)
{
	struct looking all = {.folder = spaces->folder, .count = overlay->space_count};
	bool unknown = false;
	pthread_t thread;
	int err = 0;

	all.at = calloc((size_t)all.count + 1, sizeof(*all.at));
	if (!all.at)
		return -ENOMEM;
	for (uint32_t i = 0; i < all.count; i++) {
		struct space *new = &all.at[i];
		const struct space *old;

		new->task = strdup(overlay->spaces[i].task);
		if (!new->task) {
			free_list(all.at, i);
			return -ENOMEM;
		}
		new->file = file_of(spaces->folder, new->task);
		old = spaces->count ? bsearch(new, spaces->at, spaces->count, sizeof(*old), compare)
				    : NULL;
		if (old && old->file == new->file)
			new->cookie = old->cookie;
		unknown |= !new->cookie;
	}
	if (unknown)
		err = -pthread_create(&thread, NULL, look, &all);
	if (unknown && !err)
		pthread_join(thread, NULL);
	for (uint32_t i = 0; i < all.count; i++)
		*missing += !all.at[i].cookie;
	free_list(spaces->at, spaces->count);
	spaces->at = all.at;
	spaces->count = all.count;
	return err;
}

static int add_subnet(const struct space *space, const struct dp_subnet *subnet,
		      struct mirror *subnets, uint64_t near[LB_NEAR_WORDS])
{
	const uint32_t rest = subnet->prefix ? UINT32_MAX >> (subnet->prefix - 1) >> 1 : UINT32_MAX;
	const uint32_t first = ntohl(subnet->first.s_addr) & ~rest, vni_be = LB_VNI_BE(subnet->vni);
	const struct lb_subnet_key key = {
	    .bits = LB_SUBNET_BITS + subnet->prefix,
	    .namespace = {(uint32_t)space->cookie, (uint32_t)(space->cookie >> 32)},
	    .addr_be = htonl(first),
	};

	for (uint32_t high = first >> 16; high <= (first | rest) >> 16; high++)
		near[lb_near_word(htonl(high << 16))] |= lb_near_bit(htonl(high << 16));
	return mirror_add(subnets, &key, &vni_be);
}

static int collect(const struct spaces *spaces, const struct dp_overlay *overlay,
		   struct mirror *subnets, struct mirror *near)
{
	uint64_t words[LB_NEAR_WORDS] = {0};
	int err = 0;

	for (uint32_t i = 0; i < spaces->count; i++)
		for (uint32_t s = 0; s < overlay->spaces[i].subnet_count && !err; s++)
			if (spaces->at[i].cookie)
				err = add_subnet(&spaces->at[i], &overlay->spaces[i].subnets[s],
						 subnets, words);
	for (uint32_t i = 0; i < LB_NEAR_WORDS && !err; i++)
		err = mirror_add(near, &i, &words[i]);
	return err;
}

int spaces_apply(struct spaces *spaces, int subnets, int near, const struct dp_overlay *overlay,
		 uint32_t *missing)
{
	static const struct dp_overlay none;
	struct mirror new_subnets, new_near;
	int err;

	spaces->subnets.key_size = sizeof(struct lb_subnet_key);
	spaces->near.key_size = spaces->subnets.value_size = sizeof(uint32_t);
	spaces->near.value_size = sizeof(uint64_t);
	new_subnets = mirror_like(&spaces->subnets);
	new_near = mirror_like(&spaces->near);
	if (!spaces->folder)
		overlay = &none;
	err = find_spaces(spaces, overlay, missing);
	if (!err)
		err = collect(spaces, overlay, &new_subnets, &new_near);
	if (!err)
		err = mirror_apply(&spaces->near, near, LB_NEAR_WORDS * 2, &new_near);
	if (!err)
		err = mirror_apply(&spaces->subnets, subnets, LB_SUBNETS_MAX, &new_subnets);
	mirror_free(&new_subnets);
	mirror_free(&new_near);
	return err;
}
