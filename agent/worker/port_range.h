/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_WORKER_PORT_RANGE_H
#define FL_AGENT_WORKER_PORT_RANGE_H
/*
 * `docker run -p 8000-8010:80` publishes the first free port of a range. In such a container's
 * task, the port's `name` is the range and `published_port` its first port, which is the one that
 * an older release then uses. Pure.
 */
#include <ctype.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

struct port_range {
	uint32_t first, last;
};

/* "8000", "8000-8010". "0" is any free port. */
static inline bool port_range_parse(const char *text, struct port_range *out)
{
	char *end;
	const unsigned long first = strtoul(text, &end, 10);
	const unsigned long last = *end == '-' && isdigit((unsigned char)end[1]) ? strtoul(end + 1, &end, 10) : first;

	if (!isdigit((unsigned char)*text) || *end || last < first || last > UINT16_MAX || (!first && last))
		return false;
	*out = (struct port_range){(uint32_t)first, (uint32_t)last};
	return true;
}
#endif
