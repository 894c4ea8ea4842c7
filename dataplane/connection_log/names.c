// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/connection_log/names.h"

#include <errno.h>
#include <stdlib.h>

#include "lbtables/rules/ring.h"

static int compare(const void *a, const void *b)
{
	const struct log_name *first = a, *second = b;

	return (first->hash > second->hash) - (first->hash < second->hash);
}

const char *log_names_find(const struct log_names *names, uint64_t hash)
{
	const struct log_name key = {.hash = hash};
	const struct log_name *found = names->count ? bsearch(&key, names->at, names->count, sizeof(key), compare) : NULL;

	return found ? found->text : "";
}

static void drop_unused(struct log_names *names, const struct lb_director_tables *tables)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < names->count; i++) {
		if (director_find(tables, names->at[i].hash))
			names->at[kept++] = names->at[i];
		else
			free(names->at[i].text);
	}
	names->count = kept;
}

int log_names_follow(struct log_names *names, const struct dp_mesh *mesh, const struct lb_director_tables *tables)
{
	struct log_name *at = reallocarray(names->at, names->count + mesh->service_count + 1, sizeof(*at));
	uint32_t count;
	int err = 0;

	if (!at)
		return -ENOMEM;
	names->at = at;
	drop_unused(names, tables);
	count = names->count;
	for (const struct dp_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		const uint64_t hash = ring_name(s->name, strlen(s->name));

		if (!director_log(&s->server_options) || *log_names_find(names, hash))
			continue;
		at[count] = (struct log_name){hash, strdup(s->name)};
		if (at[count].text)
			count++;
		else
			err = -ENOMEM;
	}
	names->count = count;
	qsort(at, count, sizeof(*at), compare);
	return err;
}

void log_names_free(struct log_names *names)
{
	for (uint32_t i = 0; i < names->count; i++)
		free(names->at[i].text);
	free(names->at);
	*names = (struct log_names){0};
}
