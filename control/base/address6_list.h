/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_ADDRESS6_LIST_H
#define FL_CONTROL_BASE_ADDRESS6_LIST_H
/* A node's IPv6 addresses. Messages carry them as bytes, 16 for each. All zeros: an empty list. */
#include <netinet/in.h>
#include <stdbool.h>
#include <string.h>

enum { ADDRESS6_LIST_MAX = 64 };

struct address6_list {
	size_t count;
	struct in6_addr at[ADDRESS6_LIST_MAX];
};

static inline size_t address6_list_size(const struct address6_list *list)
{
	return list->count * sizeof(*list->at);
}

/* Takes as many whole addresses as fit. True: the list has changed. */
static inline bool address6_list_set(struct address6_list *list, const void *bytes, size_t size)
{
	const size_t count = (size < sizeof(list->at) ? size : sizeof(list->at)) / sizeof(*list->at);

	if (count == list->count && (!count || memcmp(list->at, bytes, address6_list_size(list)) == 0))
		return false;
	list->count = count;
	if (count)
		memcpy(list->at, bytes, address6_list_size(list));
	return true;
}
#endif
