/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/spec.h"

#include <arpa/nameser.h>
#include <string.h>
#include <sys/param.h>

/* The kernel repeats a SYN after a second (RFC 6298), and its timer may be 0.1 s late. A check should outlive one lost frame. */
enum { SYN_REPEATED_MS = 1000, REPEATED_SYN_ANSWERED_MS = 1200 };

const char *const check_type_names[CHECK_TYPES + 1] = {
    [CHECK_NONE] = "none", [CHECK_TCP] = "tcp", [CHECK_HTTP] = "http",       [CHECK_HTTPS] = "https",
    [CHECK_DNS] = "dns",   [CHECK_UDP] = "udp", [CHECK_COMMAND] = "command", [CHECK_PING] = "ping",
};

void check_statuses_add(struct check_request *request, unsigned int first, unsigned int last)
{
	for (unsigned int status = first; status <= last; status++)
		request->statuses[status / 8] |= (uint8_t)(1 << status % 8);
}

static uint32_t half_of(uint32_t interval_ms)
{
	return MIN(interval_ms / 2, CHECK_TIMEOUT_MS_DEFAULT_MAX);
}

uint32_t check_default_timeout_ms(uint32_t interval_ms)
{
	const uint32_t half_ms = half_of(interval_ms);

	return half_ms >= SYN_REPEATED_MS ? MAX(half_ms, REPEATED_SYN_ANSWERED_MS) : half_ms;
}

bool check_timeout_follows_interval(const struct check_timing *timing)
{
	return timing->timeout_ms == check_default_timeout_ms(timing->interval_ms) ||
	       timing->timeout_ms == half_of(timing->interval_ms);
}

void check_spec_init(struct check_spec *spec, enum check_type type)
{
	struct check_request *request = &spec->request;

	memset(spec, 0, sizeof(*spec));
	spec->timing.interval_ms = CHECK_INTERVAL_MS_DEFAULT;
	spec->timing.timeout_ms = check_default_timeout_ms(CHECK_INTERVAL_MS_DEFAULT);
	spec->timing.rise = CHECK_RISE_DEFAULT;
	spec->timing.fall = CHECK_FALL_DEFAULT;
	request->type = type;
	if (type == CHECK_HTTP || type == CHECK_HTTPS) {
		strcpy(request->method, "GET");
		strcpy(request->path, "/");
		check_statuses_add(request, 200, 399);
	} else if (type == CHECK_DNS) {
		strcpy(request->name, ".");
		request->record = ns_t_soa;
	} else if (type == CHECK_COMMAND) {
		strcpy(request->user, CHECK_USER);
	}
}

bool check_bytes_add_string(struct check_bytes *list, const char *text)
{
	const size_t size = strlen(text) + 1;

	if (size > sizeof(list->bytes) - list->size)
		return false;
	memcpy(list->bytes + list->size, text, size);
	list->size = (uint16_t)(list->size + size);
	return true;
}
