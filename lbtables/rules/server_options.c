// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/server_options.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define NAMED(name, of_label)     .key = (name), .label = BALANCING_LABEL_PREFIX of_label
#define SWITCH(if_false, if_true) .kind = SERVER_OPTION_SWITCH, .words = {"false", "true"}, .flags = {if_false, if_true}
#define NUMBER(field, least, most, what)                                                                                 \
	.kind = SERVER_OPTION_NUMBER, .offset = offsetof(struct director_options, field), .min = (least), .max = (most), \
	.noun = (what)
#define ONLY_WITH(way) .needs_forward = true, .forward = (way)

enum { RETRIES_MAX = 8 };

const struct server_option server_options[] = {
    {NAMED("forward", "forward"), .kind = SERVER_OPTION_WORD},
    {NAMED("sources", "sources"), .kind = SERVER_OPTION_LIST},
    {NAMED("gue_port", "gue-port"), NUMBER(gue_port, 1, UINT16_MAX, "a port"), .has_field = true, ONLY_WITH(LB_FORWARD_GUE)},
    {NAMED("timeouts", "timeouts"), .kind = SERVER_OPTION_PAIRS},
    {NAMED("port_reuse", "port-reuse"), SWITCH(LB_POOL_RESTS_PORTS, 0), ONLY_WITH(LB_FORWARD_FULLNAT)},
    {NAMED("proxy_protocol", "proxy-protocol"), SWITCH(0, LB_POOL_PROXY), .protocol = IPPROTO_TCP},
    {NAMED("retries", "retries"), NUMBER(tries, 0, RETRIES_MAX, "a number of retries"), .protocol = IPPROTO_TCP,
     .level = BALANCING_RETRIES_LEVEL},
    {NAMED("udp_one_reply", "udp-one-reply"), SWITCH(LB_POOL_MANY_REPLIES, LB_POOL_ONE_REPLY), .protocol = IPPROTO_UDP,
     ONLY_WITH(LB_FORWARD_FULLNAT)},
    {NAMED("udp_no_reply", "udp-no-reply"), SWITCH(0, SERVER_OPTION_NO_REPLY), .protocol = IPPROTO_UDP,
     .level = BALANCING_NO_REPLY_LEVEL},
    {NAMED("udp_per_datagram", "udp-per-datagram"), SWITCH(0, LB_POOL_PER_DATAGRAM), .protocol = IPPROTO_UDP},
    {NAMED("on_down", "on-down"), .kind = SERVER_OPTION_CHOICE, .words = {"keep", "reset"}, .flags = {0, LB_POOL_RESETS}},
    {NAMED("hairpin", "hairpin"), SWITCH(LB_POOL_NO_HAIRPIN, 0), ONLY_WITH(LB_FORWARD_NAT)},
    {NAMED("log", "log"), .kind = SERVER_OPTION_CHOICE, .words = {"off", "errors", "all"},
     .flags = {0, DIRECTOR_LOGS_ERRORS, DIRECTOR_LOGS_ALL}, .level = BALANCING_LOG_LEVEL},
    {NAMED("check", "check"), .kind = SERVER_OPTION_JSON},
    {0},
};
_Static_assert(sizeof(server_options) / sizeof(server_options[0]) <= SERVER_OPTIONS_MAX, "raise it");

static uint32_t flags_of(const struct server_option *option)
{
	uint32_t flags = 0;

	for (size_t i = 0; option->words[i]; i++)
		flags |= option->flags[i];
	return flags;
}

/* 0: it is not set. */
static uint32_t stored_number(const struct server_option *option, const struct director_options *from)
{
	uint32_t number;

	memcpy(&number, (const char *)from + option->offset, sizeof(number));
	return number;
}

void server_option_set(const struct server_option *option, uint32_t value, struct director_options *to)
{
	const uint32_t stored = value + 1 - option->min;

	if (option->kind == SERVER_OPTION_NUMBER)
		memcpy((char *)to + option->offset, &stored, sizeof(stored));
	else
		to->flags = (to->flags & ~flags_of(option)) | option->flags[value];
}

bool server_option_is_set(const struct server_option *option, const struct director_options *from)
{
	if (option->kind == SERVER_OPTION_NUMBER)
		return stored_number(option, from);
	return from->flags & flags_of(option);
}

static int parse_number(const struct server_option *option, const char *text, struct director_options *to, struct error *error)
{
	const bool has_only_digits = !text[strspn(text, "0123456789")];
	const unsigned long long number = strtoull(text, NULL, 10);

	if (!*text || !has_only_digits || number < option->min || number > option->max)
		return error_set(error, -EINVAL, "\"%.40s\" is not %s; use %u to %u", text, option->noun, option->min, option->max);
	server_option_set(option, (uint32_t)number, to);
	return 0;
}

int server_option_parse(const struct server_option *option, const char *text, struct director_options *to, struct error *error)
{
	char known[128] = "";

	if (option->kind == SERVER_OPTION_NUMBER)
		return parse_number(option, text, to, error);
	for (uint32_t i = 0; option->words[i]; i++) {
		const size_t used = strlen(known);

		if (!strcmp(text, option->words[i])) {
			server_option_set(option, i, to);
			return 0;
		}
		snprintf(known + used, sizeof(known) - used, "%s%s", i ? " or " : "", option->words[i]);
	}
	return error_set(error, -EINVAL, "\"%.40s\" is not known; use %s", text, known);
}

void server_option_append(const struct server_option *option, const struct director_options *from, char *line, size_t size)
{
	const size_t used = strlen(line);

	if (option->kind != SERVER_OPTION_NUMBER || option->has_field)
		return;
	if (stored_number(option, from))
		snprintf(line + used, size - used, "%s%s=%u", used ? " " : "", option->key,
			 stored_number(option, from) - 1 + option->min);
}

uint32_t server_options_flags(void)
{
	uint32_t flags = 0;

	SERVER_OPTIONS_FOR_EACH (option)
		flags |= flags_of(option);
	return flags;
}
