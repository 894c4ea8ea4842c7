// SPDX-License-Identifier: BSD-2-Clause
/*
 * Rows that say who may reach ports. They never change once a port refers to them: other rules are
 * other rows, and the port's one store leads from these to those.
 */
#include <errno.h>
#include <string.h>

#include "lbtables/write/frontends.h"
#include "lbtables/write/tables_internal.h"

enum { UNITS = LB_ACCESS_ROWS / LB_ACCESS_UNIT };

static uint32_t inside_of(const struct tables *t)
{
	return t->l->access[0].value;
}

/* How many rows there are from here to the end of the last list, heads too. -EUCLEAN: they
 * contradict themselves. */
static int measure(const struct tables *t, uint32_t first, uint32_t *count)
{
	uint32_t at = first;

	for (int i = 0; i < LB_ACCESS_LISTS_MAX && at < LB_ACCESS_ROWS; i++) {
		const struct lb_access *head = &t->l->access[at];
		const int err = tables_reach(t, LB_PART_ACCESS, at + 1);

		if (err)
			return err;
		if (!head->value || head->value >= LB_ACCESS_ROWS - at)
			break;
		at += 1 + head->value;
		if (!head->key) {
			*count = at - first;
			return tables_reach(t, LB_PART_ACCESS, at);
		}
	}
	return -EUCLEAN;
}

static int adopt(struct tables *t, uint32_t unit)
{
	uint32_t count = 0;
	int err;

	if (!unit || (unit < UNITS && t->access_rows[unit]))
		return 0;
	err = unit < UNITS ? measure(t, unit * LB_ACCESS_UNIT, &count) : -EUCLEAN;
	if (err)
		return err;
	if (extent_mark(&t->access, unit * LB_ACCESS_UNIT, count))
		return -EUCLEAN;
	t->access_rows[unit] = count;
	return 0;
}

int tables_access_adopt(struct tables *t)
{
	int err = adopt(t, inside_of(t));

	for (struct frontend f = {0}; !err && frontends_next(t->l, &f);)
		err = adopt(t, f.port.access);
	return err;
}

int tables_take_access(struct tables *t, const struct lb_access *rows, uint32_t count,
		       uint16_t *name)
{
	uint32_t first;

	for (uint32_t unit = 1; unit < t->access.top; unit++)
		if (t->access_rows[unit] == count &&
		    !memcmp(&t->l->access[unit * LB_ACCESS_UNIT], rows, count * sizeof(*rows))) {
			*name = (uint16_t)unit;
			return 0;
		}
	first = count < LB_ACCESS_ROWS ? tables_take(t, LB_PART_ACCESS, count) : EXTENT_NONE;
	if (first == EXTENT_NONE)
		return -ENOSPC;
	memcpy(&t->l->access[first], rows, count * sizeof(*rows));
	t->access_rows[first / LB_ACCESS_UNIT] = count;
	*name = (uint16_t)(first / LB_ACCESS_UNIT);
	return 0;
}

void tables_set_inside(struct tables *t, uint16_t name)
{
	if (inside_of(t) != name)
		store32(&t->l->access[0].value, name);
}

void tables_forget_access(struct tables *t)
{
	uint8_t used[UNITS] = {0};

	if (t->access.used_units == 1) /* entry 0's */
		return;
	used[inside_of(t)] = 1;
	FRONTENDS_FOR_EACH (t->l, f)
		used[f.port.access] = 1;
	for (uint32_t unit = 1; unit < t->access.top; unit++) {
		if (!t->access_rows[unit] || used[unit])
			continue;
		tables_retire(t, &t->access, unit * LB_ACCESS_UNIT, t->access_rows[unit]);
		t->access_rows[unit] = 0;
	}
}

bool tables_has_access(const struct tables *t, uint16_t name)
{
	return !name || (name < UNITS && t->access_rows[name]);
}
