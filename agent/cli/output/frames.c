// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/output/frames.h"

#include <endian.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/array.h"

enum { HEADER = 8, FRAME_MAX = 64 << 20 };

int frames_feed(void *user, const char *data, size_t size)
{
	struct frames *frames = user;
	size_t at = 0;
	char *all;
	int code = 0;

	if (!size)
		return 0;
	if (frames->raw)
		return frames->take(frames->user, 1, data, size);
	if (!array_add_bytes(&frames->pending, &frames->size, data, size))
		return -ENOMEM;
	all = frames->pending;
	while (!code && frames->size - at >= HEADER) {
		uint32_t length;

		memcpy(&length, all + at + 4, sizeof(length));
		length = be32toh(length);
		if (length > FRAME_MAX)
			return -EMSGSIZE;
		if (frames->size - at - HEADER < length)
			break;
		code = frames->take(frames->user, all[at], all + at + HEADER, length);
		at += HEADER + length;
	}
	memmove(all, all + at, frames->size - at);
	frames->size -= at;
	return code;
}

void frames_close(struct frames *frames)
{
	free(frames->pending);
	frames->pending = NULL;
	frames->size = 0;
}
