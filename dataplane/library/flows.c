// SPDX-License-Identifier: BSD-2-Clause
/* Export and import of flows, for a caller that carries them between nodes itself. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>

#include "dataplane/library/handle.h"
#include "lbtables/copies/copies.h"

_Static_assert(sizeof(struct fairlead_flow) == sizeof(struct copy) && (int)FAIRLEAD_FLOW_VERSION == COPY_VERSION, "");

int library_open_flows(struct fairlead *lb, size_t imports)
{
	struct error error = {0};
	int err = library_check_attached(lb);

	if (err)
		return err;
	if (!lb->copies)
		lb->copies = calloc(1, sizeof(*lb->copies));
	if (!lb->copies)
		return library_out_of_memory();
	library_drop_view(lb);
	library_enter(lb);
	do /* 1: the tables have grown, and need the mesh again */
		err = lb->ops->open_flows(lb->dp, imports, lb->copies);
	while (err > 0 && !library_write(lb, lb->committed, &error));
	library_leave(lb);
	lb->copies->now_ns = dp_clock_ns(CLOCK_MONOTONIC);
	if (err == -ENODATA)
		return library_refuse(err, "no service has servers, so there are no flows; commit the services first");
	if (err > 0)
		return library_fail(&error);
	if (err)
		return library_refuse(err, "cannot reach the flow table: %s", strerror(-err));
	return 0;
}

int library_close_flows(struct fairlead *lb, int result)
{
	if (lb->ops->close_flows)
		lb->ops->close_flows(lb->dp);
	return result;
}

/* The cursor has the table's size above the index. After a change of size the export begins anew. */
int fairlead_flows_export(struct fairlead *lb, uint64_t *cursor, struct fairlead_flow *flows, size_t count)
{
	LIBRARY_CALL(lb);
	int made = 0, err;
	uint32_t entries, index;
	struct copy copy;

	if (!cursor || !flows || !count)
		return library_refuse(-EINVAL, "give a cursor, and room for a flow at least");
	err = library_open_flows(lb, 0);
	if (err)
		return err;
	entries = (lb->copies->tables->director.director->group_mask + 1) * LB_CONN_WAYS;
	index = *cursor >> 32 == entries ? (uint32_t)*cursor : 0;
	for (; index < entries && (size_t)made < count; index++)
		if (copies_export(lb->copies, index, 0, &copy))
			memcpy(&flows[made++], &copy, sizeof(copy));
	*cursor = (uint64_t)entries << 32 | index;
	return library_close_flows(lb, made);
}

int fairlead_flows_import(struct fairlead *lb, const struct fairlead_flow *flows, size_t count, uint32_t age_ms)
{
	LIBRARY_CALL(lb);
	struct copy copy;
	int taken = 0, err;

	if (count > INT_MAX || (count && !flows))
		return library_refuse(-EINVAL, "flows: is NULL, or has more than %d elements", INT_MAX);
	for (size_t i = 0; i < count; i++) {
		if (flows[i].version != COPY_VERSION)
			return library_refuse(-EPROTONOSUPPORT, "flows[%zu]: has version %u, and this release reads %d; upgrade it",
					      i, flows[i].version, COPY_VERSION);
		memcpy(&copy, &flows[i], sizeof(copy));
		if (!copy_is_valid(&copy))
			return library_refuse(-EINVAL,
					      "flows[%zu]: is damaged; pass the bytes of fairlead_flows_export() unchanged", i);
	}
	err = library_open_flows(lb, count);
	if (err)
		return err;
	for (size_t i = 0; i < count; i++) {
		memcpy(&copy, &flows[i], sizeof(copy));
		if (copies_import(lb->copies, &copy, 0, age_ms) == COPY_TAKEN)
			taken++;
	}
	return library_close_flows(lb, taken);
}
