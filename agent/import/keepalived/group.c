/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/keepalived/group.h"

#include <stdlib.h>
#include <string.h>

#include "agent/import/import_limits.h"
#include "lbtables/director/director.h"

typedef unsigned __int128 number128;

static number128 number_of(struct ip_address address)
{
	number128 number = 0;

	for (size_t i = 0; i < sizeof(address); i++)
		number = number << 8 | address.in6.s6_addr[i];
	return number;
}

static struct ip_address address_of(number128 number)
{
	struct ip_address address;

	for (size_t i = sizeof(address); i-- > 0; number >>= 8)
		address.in6.s6_addr[i] = (uint8_t)number;
	return address;
}

/* What follows the dash: a whole address, or the last part of one, which is hex in IPv6. */
static bool read_range_end(struct job *job, struct place place, struct ip_address first, const char *text, number128 *last)
{
	const size_t digits = strspn(text, "0123456789abcdefABCDEF");
	struct ip_address end;
	uint32_t byte;

	if (strpbrk(text, ".:")) {
		if (!rules_address(job, place, text, &end))
			return false;
		*last = number_of(end);
		return ip_address_is6(first) == ip_address_is6(end) ||
		       job_error(job, place, "the range mixes IPv4 and IPv6; write one range for each");
	}
	if (ip_address_is6(first)) {
		*last = number_of(first) >> 16 << 16 | strtoul(text, NULL, 16);
		return (digits && digits <= 4 && !text[digits]) ||
		       job_error(job, place, "end of the range: \"%.60s\" is not valid; use up to four hex digits", text);
	}
	if (!rules_number(job, place, "end of the range", text, 0, 255, &byte))
		return false;
	*last = number_of(first) >> 8 << 8 | byte;
	return true;
}

/* A, A-END or A/LENGTH. */
static bool read_range(struct job *job, const struct statement *line, number128 *first, number128 *last)
{
	char *text = job_copy(job, line->words[0], strlen(line->words[0]));
	char *end = text + strcspn(text, "-/");
	const char separator = *end;
	struct ip_address address;
	uint32_t bits, length;

	*end++ = 0;
	if (!rules_address(job, line->place, text, &address))
		return false;
	*last = *first = number_of(address);
	bits = ip_address_is6(address) ? 128 : 32;
	if (separator == '/') {
		if (!rules_number(job, line->place, "prefix length", end, 1, bits, &length))
			return false;
		*last |= ((number128)1 << (bits - length)) - 1;
	} else if (separator && !read_range_end(job, line->place, address, end, last)) {
		return false;
	}
	return *first <= *last || job_error(job, line->place, "the range ends before it starts; swap its ends");
}

void keepalived_group_read(struct job *job, json_t *groups, const struct statement *block)
{
	size_t count = 0;
	json_t *ports; /* by port and IP version: {"80 4": ["192.0.2.10", ...]} */

	if (!statement_opens(job, block, 1, 1))
		return;
	if (json_object_get(groups, block->words[1]) || !block->children)
		job_error(job, block->place, "the group %.60s %s", block->words[1],
			  block->children ? "is defined twice; rename one" : "is empty; add an address");
	ports = job_keep(job, json_object());
	json_object_set_nocheck(groups, block->words[1], ports);
	STATEMENTS_FOR_EACH (line, block) {
		number128 first, last;
		uint16_t port = 0;
		char key[8];

		if (statement_is(line, "fwmark")) {
			rules_refuse(job, line->place, RULE_FWMARK);
			continue;
		}
		if (!statement_takes(job, line, 0, 1) || !read_range(job, line, &first, &last) ||
		    (line->words[1] && !rules_port(job, line->place, line->words[1], &port)))
			continue;
		if (last - first >= IMPORT_GROUP_FRONTENDS_MAX - count) {
			job_error(job, line->place, "a group has at most %d addresses; narrow the range",
				  IMPORT_GROUP_FRONTENDS_MAX);
			return;
		}
		count += (size_t)(last - first) + 1;
		snprintf(key, sizeof(key), "%u %d", port, ip_address_is6(address_of(first)) ? 6 : 4);
		if (!json_object_get(ports, key))
			json_object_set_new(ports, key, json_array());
		for (size_t i = 0; i <= last - first && job_spend(job, line->place, 4 * IMPORT_STEP_BYTES); i++)
			json_array_append_new(json_object_get(ports, key),
					      json_string(ip_address_text(address_of(first + i)).text));
	}
}

json_t *keepalived_group_sources(struct job *job, const struct statement *root, const struct statement *name)
{
	json_t *sources = job_keep(job, json_array());
	number128 first, last;

	if (!statement_takes(job, name, 1, 1))
		return NULL;
	STATEMENTS_FOR_EACH (block, root) {
		if (!job_spend(job, name->place, 1) || !statement_is(block, "local_address_group") ||
		    strcmp(block->words[1] ?: "", name->words[1]) != 0)
			continue;
		STATEMENTS_FOR_EACH (line, block) /* the mesh file's reader refuses one too many */
			if (json_array_size(sources) <= LB_POOL_SOURCES_MAX && read_range(job, line, &first, &last))
				for (size_t i = 0; i <= last - first && i <= LB_POOL_SOURCES_MAX; i++)
					json_array_append_new(sources, json_string(ip_address_text(address_of(first + i)).text));
		job_note(job, block->place, "these become \"sources\"; give the node the addresses, or list them in \"floating\"");
		return sources;
	}
	job_error(job, name->place, "there is no local_address_group \"%.60s\"; define or include it", name->words[1]);
	return NULL;
}

uint8_t keepalived_group_families(const json_t *groups, const char *name)
{
	json_t *ports = json_object_get(groups, name), *addresses;
	uint8_t families = 0;
	const char *key;

	json_object_foreach (ports, key, addresses)
		families |= strstr(key, " 6") ? BALANCING_IPV6 : BALANCING_IPV4;
	return families;
}

void keepalived_group_add(struct rules *rules, const json_t *groups, const char *name, const struct rule_service *service)
{
	json_t *ports = json_object_get(groups, name), *addresses, *address;
	struct rule_service part = *service;
	const char *port;
	size_t i;

	if (!ports)
		job_error(rules->job, service->place, "there is no virtual_server_group \"%.60s\"; define or include it", name);
	json_object_foreach (ports, port, addresses) {
		part.port = (uint16_t)strtoul(port, NULL, 10);
		part.address_count = 0;
		json_array_foreach (addresses, i, address) {
			ip_address_parse(json_string_value(address), &part.addresses[part.address_count++]);
			if (part.address_count == BALANCING_ADDRESSES_MAX || i + 1 == json_array_size(addresses)) {
				rules_add(rules, &part);
				part.address_count = 0;
			}
		}
	}
}
