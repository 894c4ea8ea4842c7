// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/file.h"

#include <errno.h>

#include "agent/engine/balancer/balancer.h"
#include "agent/static/field.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "dataplane/library/convert.h"
#include "dataplane/mesh_parts.h"

#define SERVICES "services["
#define BACKENDS "backends["

static int compare_names(const void *a, const void *b)
{
	return strverscmp((*(const Fl__Service *const *)a)->spec->name, (*(const Fl__Service *const *)b)->spec->name);
}

json_t *file_export(const struct store_view *view, const json_t *names, struct overrides *overrides)
{
	AUTO_FREE const Fl__Service **all =
	    (const Fl__Service **)calloc(store_count(view, STORE_SERVICE) + 1, sizeof(Fl__Service *));
	AUTO_JSON json_t *file = servers_file(store_cluster(view)->spec);
	AUTO_OVERRIDES struct overrides written = {0};
	struct store_iterator services;
	size_t count = 0;

	if (!all)
		return NULL;
	store_iterate(view, STORE_SERVICE, &services);
	while ((all[count] = store_next(&services)))
		count += service_has_pool(all[count]->spec) && (!names || json_object_get(names, all[count]->spec->name));
	qsort((void *)all, count, sizeof(Fl__Service *), compare_names);
	for (size_t i = 0; i < count; i++)
		if (json_array_append_new(json_object_get(file, "services"), servers_entry(all[i]->spec, NULL)) ||
		    overrides_parse(all[i]->server_overrides, overrides ?: &written))
			return NULL;
	overrides_export(&written, file);
	return steal_ptr(&file);
}

bool file_may_prune(const Fl__Service *service)
{
	const Fl__ServiceSpec *spec = service->spec;

	for (size_t i = 0; i < spec->n_labels; i++)
		if (!strcmp(spec->labels[i]->key, SERVERS_APPLIED_LABEL))
			return !strcmp(spec->task_template->container_spec->image, SERVERS_IMAGE);
	return false;
}

/* The item of a list whose position *at begins with. It advances *at. */
static const json_t *take_item(const char **at, const char *prefix, const json_t *list, size_t first)
{
	char *end;
	const size_t index = strncmp(*at, prefix, strlen(prefix)) ? SIZE_MAX : strtoul(*at + strlen(prefix), &end, 10);

	if (index == SIZE_MAX || *end != ']' || index < first || !json_array_get(list, index))
		return NULL;
	*at = end + 1;
	return json_array_get(list, index);
}

void file_name_positions(const json_t *file, size_t first, struct error *error)
{
	const struct error was = *error;
	AUTO_FILE FILE *out = fmemopen(error->message, sizeof(error->message) - 1, "w");
	const json_t *service = NULL, *item;

	for (const char *at = was.message + strspn(was.message, ": "); out && *at;) {
		if ((item = take_item(&at, SERVICES, json_object_get(file, "services"), first)))
			fprintf(out, "service %s", json_text(service = item, "name"));
		else if ((item = take_item(&at, BACKENDS, json_object_get(service, "backends"), 0)))
			fprintf(out, "server %s", mesh_field_backend(item).text);
		else
			fputc(*at++, out);
		if (item && *at == '.' && fputs(": ", out) >= 0)
			at++;
	}
}

/* A cluster's tables have their default sizes. */
static int check_capacity(const struct mesh *mesh, const char *name, struct error *error)
{
	struct dp_plan plan;
	uint64_t cells = 0;
	uint32_t i = 0;

	if (static_mesh_make(mesh, &(struct host){.unknown = true}, &plan))
		return error_set(error, -ENOMEM, "out of memory");
	mesh_parts_size_rings(plan.services, mesh->service_count, 0);
	for (i = mesh->service_count; i && cells < LB_CELLS_DEFAULT; i--)
		cells += director_cells((const struct director_service[]){mesh_parts_pool(&plan.services[i - 1])});
	dp_plan_free(&plan);
	return cells < LB_CELLS_DEFAULT
		   ? 0
		   : error_set(error, -EINVAL,
			       "%s: " SERVICES "%u]: the rings of all services need more than %d slots; lower \"ring_size\"", name,
			       i, LB_CELLS_DEFAULT);
}

int file_check(const struct store_view *view, json_t *file, const char *name, bool prunes, struct mesh **mesh, struct error *error)
{
	json_t *own = json_object_get(file, "services"), *entry;
	AUTO_JSON json_t *whole = json_copy(file), *all = json_copy(own), *names = json_object();
	struct store_iterator services;
	const Fl__Service *service;
	size_t i;

	json_array_foreach (own, i, entry)
		json_object_set(names, json_text(entry, "name"), entry);
	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services)))
		if (service_has_pool(service->spec) && !json_object_get(names, service->spec->name) &&
		    !(prunes && file_may_prune(service)))
			json_array_append_new(all, servers_entry(service->spec, NULL));
	json_object_set(whole, "services", all);
	if (!mesh_read_for_cluster(whole, name ?: "", mesh, error) && !check_capacity(*mesh, name ?: "", error))
		return 0;
	file_name_positions(whole, name ? json_array_size(own) : 0, error);
	return error->code;
}

int file_keep_overrides(const Fl__Service *service, const struct mesh *mesh, char **overrides)
{
	AUTO_OVERRIDES struct overrides kept = {0};
	const int err = overrides_parse(service->server_overrides, &kept);

	if (kept.count)
		overrides_apply(&kept, mesh);
	return err || (kept.count && !(*overrides = overrides_text(&kept, NULL))) ? -ENOMEM : 0;
}

int balancer_check_servers(const struct store_view *view, const Fl__ClusterSpec *cluster, const Fl__Service *service,
			   char **overrides, struct error *error)
{
	AUTO_JSON json_t *stored = servers_file(store_cluster(view)->spec),
			 *file = cluster ? servers_file(cluster) : json_incref(stored);
	AUTO_MESH struct mesh *mesh = NULL;

	if (service ? !service_has_pool(service->spec) : json_equal(stored, file))
		return 0;
	error_set(error, -ENOMEM, "out of memory");
	if ((service && json_array_append_new(json_object_get(file, "services"), servers_entry(service->spec, error))) ||
	    file_check(view, file, NULL, false, &mesh, error))
		return error->code;
	return service && overrides ? file_keep_overrides(service, mesh, overrides) : 0;
}
