/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/keepalived/group.h"

#include <string.h>

#include "agent/import/import_limits.h"

/* A, A-LASTBYTE, A-B or A/LENGTH. */
static bool read_range(struct job *job, const struct statement *line, uint32_t *first,
		       uint32_t *last)
{
	char *text = job_copy(job, line->words[0], strlen(line->words[0]));
	char *end = text + strcspn(text, "-/");
	const char separator = *end;
	uint32_t number;

	*end++ = 0;
	if (!rules_address(job, line->place, text, first))
		return false;
	*last = *first;
	if (separator == '/') {
		if (!rules_number(job, line->place, "prefix length", end, 1, 32, &number))
			return false;
		*last = *first | (uint32_t)(0xffffffffULL >> number);
	} else if (separator && strchr(end, '.')) {
		if (!rules_address(job, line->place, end, last))
			return false;
	} else if (separator) {
		if (!rules_number(job, line->place, "end of the range", end, 0, 255, &number))
			return false;
		*last = (*first & ~0xffU) | number;
	}
	return *first <= *last ||
	       job_error(job, line->place, "the range ends before it starts; swap its ends");
}

void keepalived_group_read(struct job *job, json_t *groups, const struct statement *block)
{
	size_t count = 0;
	json_t *ports; /* {"80": [address, ...]} */

	if (!statement_opens(job, block, 1, 1))
		return;
	if (json_object_get(groups, block->words[1]) || !block->children)
		job_error(job, block->place, "the group %.60s %s", block->words[1],
			  block->children ? "is defined twice; rename one"
					  : "is empty; add an address");
	ports = job_keep(job, json_object());
	json_object_set_nocheck(groups, block->words[1], ports);
	STATEMENTS_FOR_EACH (line, block) {
		uint32_t first, last;
		uint16_t port = 0;
		char key[8];

		if (statement_is(line, "fwmark")) {
			rules_refuse(job, line->place, RULE_FWMARK);
			continue;
		}
		if (!statement_takes(job, line, 0, 1) || !read_range(job, line, &first, &last) ||
		    (line->words[1] && !rules_port(job, line->place, line->words[1], &port)) ||
		    !rules_published_port(job, line->place, port))
			continue;
		count += (size_t)(last - first) + 1;
		if (count > IMPORT_GROUP_FRONTENDS_MAX) {
			job_error(job, line->place,
				  "a group has at most %d addresses; narrow the range",
				  IMPORT_GROUP_FRONTENDS_MAX);
			return;
		}
		snprintf(key, sizeof(key), "%u", port);
		if (!json_object_get(ports, key))
			json_object_set_new(ports, key, json_array());
		for (json_int_t address = first;
		     address <= last && job_spend(job, line->place, 4 * IMPORT_STEP_BYTES);
		     address++)
			json_array_append_new(json_object_get(ports, key), json_integer(address));
	}
}

void keepalived_group_add(struct rules *rules, const json_t *groups, const char *name,
			  const struct rule_service *service)
{
	json_t *ports = json_object_get(groups, name), *addresses, *address;
	struct rule_service part = *service;
	const char *port;
	size_t i;

	if (!ports)
		job_error(rules->job, service->place,
			  "there is no virtual_server_group \"%.60s\"; define or include it", name);
	json_object_foreach (ports, port, addresses) {
		part.port = (uint16_t)strtoul(port, NULL, 10);
		part.address_count = 0;
		json_array_foreach (addresses, i, address) {
			part.addresses[part.address_count++] =
			    (uint32_t)json_integer_value(address);
			if (part.address_count == BALANCING_ADDRESSES_MAX ||
			    i + 1 == json_array_size(addresses)) {
				rules_add(rules, &part);
				part.address_count = 0;
			}
		}
	}
}
