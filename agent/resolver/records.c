// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/records.h"

#include "lbtables/array.h"
#include "lbtables/director/lb_director_types.h"

void records_add(struct records *records, struct name_record record)
{
	if (records->count >= LB_SERVERS_MAX)
		return;
	if (record.target)
		record.target = text_pool_print(&records->texts, "%s", record.target);
	if (!ARRAY_ADD(records->all, records->count, record))
		records->texts.failed = true;
}

static int compare(const void *a, const void *b)
{
	const struct name_record *x = a, *y = b;

	if (!ip_address_equals(x->address, y->address))
		return ip_address_compare(x->address, y->address);
	if (x->port != y->port)
		return x->port - y->port;
	if (x->priority != y->priority)
		return x->priority - y->priority;
	if (x->weight != y->weight)
		return y->weight - x->weight;
	if (x->is_former != y->is_former)
		return x->is_former - y->is_former;
	if (!x->target || !y->target)
		return !y->target - !x->target;
	return strcmp(x->target, y->target);
}

void records_sort(struct records *records)
{
	size_t kept = 1;

	if (!records->count)
		return;
	qsort(records->all, records->count, sizeof(*records->all), compare);
	for (size_t i = 1; i < records->count; i++)
		if (compare(&records->all[kept - 1], &records->all[i]))
			records->all[kept++] = records->all[i];
	records->count = kept;
}

bool records_equal(const struct records *a, const struct records *b)
{
	if (a->count != b->count)
		return false;
	for (size_t i = 0; i < a->count; i++)
		if (compare(&a->all[i], &b->all[i]))
			return false;
	return true;
}

bool records_have_family(const struct records *records, bool ipv6)
{
	for (size_t i = 0; i < records->count; i++)
		if (ip_address_is6(records->all[i].address) == ipv6)
			return true;
	return false;
}

void records_clear(struct records *records)
{
	free(records->all);
	text_pool_release(&records->texts);
	*records = (struct records){0};
}

/* Not by tolower, because the library's caller may have any locale. */
void name_to_lower(char *name)
{
	for (; *name; name++)
		if (*name >= 'A' && *name <= 'Z')
			*name += 'a' - 'A';
}

static bool next_answer(struct dns_cursor *cursor, const char *name, uint16_t type, struct dns_record *out)
{
	while (dns_cursor_next(cursor, out) && out->section == ns_s_an) {
		name_to_lower(out->name);
		if (out->type == type && out->class == ns_c_in && !strcmp(out->name, name))
			return true;
	}
	return false;
}

/* From the start each time, because a chain may come in any order. */
static bool follow_alias(struct dns_cursor cursor, char name[NS_MAXDNAME])
{
	struct dns_record record;

	if (!next_answer(&cursor, name, ns_t_cname, &record))
		return false;
	if (!dns_record_target(&cursor, &record, name))
		return false;
	name_to_lower(name);
	return true;
}

static void add_answer(struct records *records, const struct dns_cursor *cursor, const struct dns_record *from)
{
	struct name_record record = {0};
	char target[NS_MAXDNAME];
	uint16_t numbers_be[3];
	struct in_addr address;

	if (from->type == ns_t_a) {
		memcpy(&address, from->data, sizeof(address));
		record.address = ip_address_of4(address);
	} else if (from->type == ns_t_aaaa) {
		memcpy(&record.address.in6, from->data, sizeof(record.address.in6));
	} else if (dns_record_target(cursor, from, target)) {
		memcpy(numbers_be, from->data, sizeof(numbers_be));
		name_to_lower(target);
		record.priority = ntohs(numbers_be[0]);
		record.weight = ntohs(numbers_be[1]);
		record.port = ntohs(numbers_be[2]);
		record.target = target;
	}
	records_add(records, record);
}

bool records_read(struct records *records, const uint8_t *answer, size_t size, uint16_t type, char name[NS_MAXDNAME])
{
	struct dns_cursor cursor;
	unsigned int aliases = 0;

	if (!dns_cursor_open(&cursor, answer, size))
		return false;
	if (!cursor.left[ns_s_an])
		return true;
	while (follow_alias(cursor, name))
		if (++aliases > ALIASES_MAX)
			return false;
	for (struct dns_record record; next_answer(&cursor, name, type, &record);)
		add_answer(records, &cursor, &record);
	records_sort(records);
	return records->count || aliases;
}
