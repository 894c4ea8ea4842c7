/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_TABLE_MEMORY_H
#define FL_DATAPLANE_TABLE_MEMORY_H
/* A whole set of tables in one anonymous mapping, of which only the written pages take memory. */
#include <stddef.h>

#include "lbtables/lb_tables.h"

struct table_memory {
	char *memory; /* NULL: it only measures */
	size_t used;
};

/* Zeros, or NULL. */
void *table_memory_map(size_t size);
void *table_memory_take(struct table_memory *m, size_t count, size_t size);
#define TABLE_MEMORY_TAKE(m, pointer, count) ((pointer) = table_memory_take(m, count, sizeof(*(pointer))))
/* Sets all pointers by the counts that the tables have. Flows to tasks get no room to speak of. */
void table_memory_lay_out(struct table_memory *m, struct lb_tables *tables);
#endif
