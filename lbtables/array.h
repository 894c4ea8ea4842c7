/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_ARRAY_H
#define FL_LBTABLES_ARRAY_H
/*
 * Arrays that grow. One starts as NULL, gets its memory only here, and goes back by free(). It needs no capacity,
 * because it doubles whenever its count is a power of two. False: no memory, and the array is as it was.
 */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

/* array: the address of a pointer to any type. */
static inline bool array_resize(void *array, size_t count, size_t size)
{
	void *items;

	memcpy((void *)&items, array, sizeof(items));
	items = reallocarray(items, count, size);
	if (items)
		memcpy(array, (const void *)&items, sizeof(items));
	return items;
}

/* Makes room for items[count]. */
#define ARRAY_ROOM(items, count) \
	(((count) & ((count) - 1)) || array_resize((void *)&(items), (count) ? 2 * (size_t)(count) : 1, sizeof(*(items))))
#define ARRAY_ADD(items, count, ...) (ARRAY_ROOM(items, count) && ((items)[(count)++] = (__VA_ARGS__), true))

/* For bytes that arrive in pieces. A 0 follows them, which *length does not count. */
static inline bool array_add_bytes(char **bytes, size_t *length, const void *more, size_t size)
{
	if (!array_resize((void *)bytes, *length + size + 1, 1))
		return false;
	memcpy(*bytes + *length, more, size);
	*length += size;
	(*bytes)[*length] = 0;
	return true;
}
#endif
