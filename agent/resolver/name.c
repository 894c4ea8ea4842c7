// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/name.h"

#include "lbtables/array.h"

void name_clear_records(struct name *name)
{
	records_clear(&name->records);
	records_clear(&name->targets);
}

struct name *name_list_find(const struct name_list *names, const char *text, bool prefers_ipv6)
{
	for (size_t i = 0; i < names->count; i++)
		if (names->all[i].prefers_ipv6 == prefers_ipv6 && !strcmp(names->all[i].text, text))
			return &names->all[i];
	return NULL;
}

struct name *name_list_add(struct name_list *names, const char *text, bool prefers_ipv6)
{
	struct name *name;

	if (!ARRAY_ROOM(names->all, names->count))
		return NULL;
	name = &names->all[names->count++];
	*name = (struct name){.prefers_ipv6 = prefers_ipv6, .fault = NAME_UNTRIED};
	snprintf(name->text, sizeof(name->text), "%s", text);
	return name;
}

void name_list_clear(struct name_list *names)
{
	for (size_t i = 0; i < names->count; i++)
		name_clear_records(&names->all[i]);
	free(names->all);
	*names = (struct name_list){0};
}

static void print_name(FILE *file, const struct name *name)
{
	const char *family = name->prefers_ipv6 ? "ipv6" : "ipv4";
	const char *state = name->fault == NAME_RESOLVES ? "resolves" : "fails";

	fprintf(file, "name %s %s %s\n", name->text, family, state);
	if (*name->full)
		fprintf(file, "full %s - -\n", name->full);
	for (size_t i = 0; i < name->targets.count; i++) {
		const struct name_record *srv = &name->targets.all[i];

		fprintf(file, "@%s %u %u %u\n", srv->target, srv->port, srv->weight, srv->priority);
	}
	for (size_t i = 0; i < name->records.count; i++) {
		const struct name_record *record = &name->records.all[i];

		fprintf(file, "%s %u %u %u\n", ip_address_text(record->address).text, record->port, record->weight,
			record->priority);
		if (record->target)
			fprintf(file, "target %s - -\n", record->target);
		if (record->is_former)
			fputs("former - - -\n", file);
	}
}

void name_list_print(FILE *file, const void *names)
{
	const struct name_list *list = names;

	for (size_t i = 0; i < list->count; i++)
		print_name(file, &list->all[i]);
}

static void read_detail(struct name *name, char words[4][HOST_SIZE])
{
	struct records *records = &name->records;
	struct name_record record = {.port = (uint16_t)strtoul(words[1], NULL, 10),
				     .weight = (uint16_t)strtoul(words[2], NULL, 10),
				     .priority = (uint16_t)strtoul(words[3], NULL, 10)};

	if (*words[0] == '@') {
		record.target = words[0] + 1;
		records_add(&name->targets, record);
		return;
	}
	if (ip_address_parse(words[0], &record.address))
		records_add(records, record);
	else if (!strcmp(words[0], "full"))
		memcpy(name->full, words[1], HOST_SIZE);
	else if (!strcmp(words[0], "target") && records->count)
		records->all[records->count - 1].target = text_pool_print(&records->texts, "%s", words[1]);
	else if (!strcmp(words[0], "former") && records->count)
		records->all[records->count - 1].is_former = true;
}

void name_list_read(FILE *file, struct name_list *names)
{
	char words[4][HOST_SIZE];
	struct name *name = NULL;

	while (fscanf(file, "%254s %254s %254s %254s", words[0], words[1], words[2], words[3]) == 4) {
		if (!strcmp(words[0], "name")) {
			name = name_list_add(names, words[1], !strcmp(words[2], "ipv6"));
			if (name && !strcmp(words[3], "resolves"))
				name->fault = NAME_RESOLVES;
		} else if (name) {
			read_detail(name, words);
		}
	}
}
