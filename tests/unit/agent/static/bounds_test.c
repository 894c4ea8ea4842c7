// SPDX-License-Identifier: BSD-2-Clause
/* A text past a limit is refused with the limit's figure, and before jansson has allocated anything. */
#include "agent/static/bounds.h"

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "tests/unit/agent/static/documents.h"

/* head, then `outer` times (open, `inner` times item, close), then tail. */
struct flood {
	enum mesh_use use;
	const char *head, *open, *item, *close, *tail;
	size_t outer, inner;
	const char *message; /* NULL: it is within the bounds */
};

static size_t allocations;

static void *counting_malloc(size_t size)
{
	allocations++;
	return malloc(size);
}

static char *text_of(const struct flood *flood)
{
	AUTO_FREE char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	fputs(flood->head, out);
	for (size_t o = 0; o < flood->outer; o++) {
		fputs(flood->open, out);
		for (size_t i = 0; i < flood->inner; i++)
			fputs(flood->item, out);
		fputs(flood->close, out);
	}
	fputs(flood->tail, out);
	fclose(out);
	return quoted(text);
}

static void floods_cost_nothing(void **state)
{
	static const struct flood floods[] = {
	    {MESH_OF_CLUSTER, "{'services':[", "", "{},", "", "]}", 1, 1000000, "has 1000000 services; the most is 2047"},
	    {MESH_OF_CLUSTER, "{'services':[", "", "{'check':{}},", "", "]}", 1, 5000, "services; the most is 2047"},
	    {MESH_OF_NODE, "{'services':[", "{'backends':[", "{'check':{}},", "]},", "]}", 16, 1024, "servers; the most is 16383"},
	    {MESH_OF_NODE, "{'services' /* ] */ :[", "", "{}, # ]\n", "", "]}", 1, 1000000, "services; the most is 65535"},
	    {MESH_OF_NODE, "{'services':[", "{'backends':[", "{'address':'a'},", "]},", "]}", 1000, 1000,
	     "servers; the most is 16383"},
	    {MESH_OF_NODE, "{'services':[", "{'backends':[", "{'node':'a'},", "]},", "]}", 100, 1000, "the most is 65536; raise"},
	    {MESH_OF_NODE, "{'services':[", "{'backends':[", "{'node':'a'},", "]},", "],'limits':{'backends':200000}}", 150, 1000,
	     NULL},
	    {MESH_OF_NODE, "{'services':[", "{'ports':[", "{},", "]},", "]}", 1000, 1000, "ports; the most is 524288"},
	    {MESH_OF_NODE, "{'nodes':[", "", "{},", "", "]}", 1, 1000000, "in one list or object; the most is 131072"},
	    {MESH_OF_NODE, "{'x':[", "[", "{},", "],", "]}", 1000, 1000, "objects and arrays; the most is 131072"},
	    {MESH_OF_CLUSTER, "{'x':[", "[", "1,", "],", "]}", 1000, 1000, "or 400000 values"},
	    {MESH_OF_NODE, "", "", "[", "", "", 1, 1000000, "levels of nesting; the most is 2048"},
	    {MESH_OF_NODE, "{'node':'", "", "\\\\a", "", "'}", 1, 1000000, "in one string or number; the most is 1048576"},
	    {MESH_OF_CLUSTER, "[", "'", "a", "',", "]", 5, 1000000, "the most is 4194304"},
	    {MESH_OF_CLUSTER, "{'services':[", "/*", "{},", "*/", "]}", 2, 1000000, NULL},
	    {MESH_OF_CLUSTER, "{'services':[", "'\\'", "{},", "',", "]}", 2, 100000, NULL},
	};

	(void)state;
	json_set_alloc_funcs(counting_malloc, free);
	for (size_t i = 0; i < COUNT(floods); i++) {
		AUTO_FREE char *text = text_of(&floods[i]);
		AUTO_JSON json_t *document = NULL;
		struct error error = {0};
		int err;

		allocations = 0;
		err = mesh_bounds_parse(text, strlen(text), "f", floods[i].use, &document, &error);
		if (!strstr(error.message, floods[i].message ?: "") || err != (floods[i].message ? -EFBIG : 0))
			fail_msg("flood %zu: %s", i, error.message);
		assert_int_equal(allocations == 0, err != 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(floods_cost_nothing)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
