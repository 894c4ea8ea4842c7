// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/earlier.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char *numbered(char out[PATH_MAX], const char *path, uint32_t number)
{
	snprintf(out, PATH_MAX, "%s-%u", path, number);
	return out;
}

int earlier_open(struct earlier *e, const char *path)
{
	char name[PATH_MAX];

	for (e->count = 0; e->count < EARLIER_MAX; e->count++) {
		e->fd[e->count] = bpf_obj_get(numbered(name, path, e->count + 1));
		if (e->fd[e->count] < 0)
			return errno == ENOENT ? 0 : -errno;
	}
	return 0;
}

void earlier_close(struct earlier *e)
{
	while (e->count)
		close(e->fd[--e->count]);
}

int earlier_pin(int fd, const char *path)
{
	char name[PATH_MAX];

	for (uint32_t number = 1; number <= EARLIER_MAX; number++)
		if (access(numbered(name, path, number), F_OK))
			return bpf_obj_pin(fd, name) ? -errno : 0;
	return -EMLINK;
}

int earlier_add(const struct earlier *e, uint32_t first, uint32_t count, void *sums, size_t size)
{
	const size_t cpus = (size_t)libbpf_num_possible_cpus(), words = size / sizeof(uint64_t);
	uint64_t *values = e->count ? calloc(cpus, size) : NULL;

	if (e->count && !values)
		return -ENOMEM;
	for (uint32_t m = 0; m < e->count; m++)
		for (uint32_t i = 0; i < count && !bpf_map_lookup_elem(e->fd[m], &(uint32_t){first + i}, values); i++)
			for (size_t w = 0; w < cpus * words; w++)
				((uint64_t *)sums)[i * words + w % words] += values[w];
	free(values);
	return 0;
}

void earlier_clear(const struct earlier *e, uint32_t index, size_t size)
{
	void *zeros = e->count ? calloc((size_t)libbpf_num_possible_cpus(), size) : NULL;

	for (uint32_t m = 0; zeros && m < e->count; m++)
		(void)bpf_map_update_elem(e->fd[m], &index, zeros, BPF_ANY); /* it may be too small */
	free(zeros);
}
