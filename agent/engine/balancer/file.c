// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/file.h"

#include <errno.h>

#include "agent/engine/balancer/balancer.h"
#include "agent/static/field.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "dataplane/kernel/load/sizes.h"
#include "dataplane/library/capacity.h"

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
	const Fl__Service *service;
	size_t count = 0;

	if (!all)
		return NULL;
	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		const bool is_chosen = !names || json_object_get(names, service->spec->name);

		if (is_chosen && service_has_pool(service->spec))
			all[count++] = service;
	}
	qsort((void *)all, count, sizeof(Fl__Service *), compare_names);
	for (size_t i = 0; i < count; i++) {
		if (json_array_append_new(json_object_get(file, "services"), servers_entry(all[i]->spec, NULL)))
			return NULL;
		if (overrides_parse(all[i]->server_overrides, overrides ?: &written))
			return NULL;
	}
	overrides_export(&written, file);
	return steal_ptr(&file);
}

bool file_has_tasks(const Fl__ServiceSpec *spec)
{
	const Fl__ContainerSpec *container = spec->task_template ? spec->task_template->container_spec : NULL;

	return !container || !servers_is_image(container->image ?: "");
}

bool file_may_prune(const Fl__Service *service)
{
	const Fl__ServiceSpec *spec = service->spec;

	for (size_t i = 0; i < spec->n_labels; i++)
		if (!strcmp(spec->labels[i]->key, SERVERS_APPLIED_LABEL))
			return !file_has_tasks(spec);
	return false;
}

/* The item of a list whose position *at begins with. It advances *at. */
static const json_t *take_item(const char **at, const char *prefix, const json_t *list, size_t first)
{
	char *end;
	size_t index;

	if (strncmp(*at, prefix, strlen(prefix)) != 0)
		return NULL;
	index = strtoul(*at + strlen(prefix), &end, 10);
	if (*end != ']' || index < first || !json_array_get(list, index))
		return NULL;
	*at = end + 1;
	return json_array_get(list, index);
}

/* False: *at begins with no position. *service: the one that the message has named last. */
static bool print_position(const char **at, const json_t *file, size_t first, const json_t **service, FILE *out)
{
	const json_t *item = take_item(at, SERVICES, json_object_get(file, "services"), first);

	if (item) {
		*service = item;
		fprintf(out, "service %s", json_text(item, "name"));
		return true;
	}
	item = take_item(at, BACKENDS, json_object_get(*service, "backends"), 0);
	if (item)
		fprintf(out, "server %s", mesh_field_backend(item).text);
	return item;
}

/* It works on text, because the nodes' answers have their positions in that form. */
void file_name_positions(const json_t *file, size_t first, struct error *error)
{
	const struct error was = *error;
	AUTO_FILE FILE *out = fmemopen(error->message, sizeof(error->message) - 1, "w");
	const char *at = was.message + strspn(was.message, ": ");
	const json_t *service = NULL;

	while (out && *at) {
		if (!print_position(&at, file, first, &service, out)) {
			fputc(*at, out);
			at++;
		} else if (*at == '.') {
			fputs(": ", out);
			at++;
		}
	}
}

/* In new tables of the file's limits. A node whose tables are smaller says so itself. */
static int check_capacity(const struct mesh *mesh, struct error *error)
{
	const struct dp_options limits = {.slots = mesh->slots_max, .backends = mesh->backends_max};
	const struct lb_tables capacity = sizes_capacity_of_new(&limits);
	struct error why;

	if (capacity_check(mesh, &capacity, &why))
		return error_set(error, why.code, "%s", why.message);
	return 0;
}

/* The stored services follow the file's, from `first` on. So a conflict is reported of the one that the user has not written. */
static void suggest_pruning(const struct store_view *view, const json_t *whole, size_t first, struct error *error)
{
	const struct error was = *error;
	const char *at = strstr(was.message, SERVICES);
	const json_t *blamed = at ? take_item(&at, SERVICES, json_object_get(whole, "services"), first) : NULL;
	const char *name = json_text(blamed, "name");

	if (name && file_may_prune(service_named(view, name)))
		error_set(error, was.code, "%s. The cluster keeps service %s, which the file does not list; --prune removes it",
			  was.message, name);
}

int file_check(const struct store_view *view, json_t *file, const char *name, const json_t *removed, struct mesh **mesh,
	       struct error *error)
{
	json_t *own = json_object_get(file, "services"), *entry;
	AUTO_JSON json_t *whole = json_copy(file), *all = json_copy(own), *names = json_object();
	struct store_iterator services;
	const Fl__Service *service;
	size_t i;

	json_array_foreach (own, i, entry)
		json_object_set(names, json_text(entry, "name"), entry);
	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		if (!service_has_pool(service->spec) || json_object_get(names, service->spec->name))
			continue;
		if (json_object_get(removed, service->spec->name))
			continue;
		json_array_append_new(all, servers_entry(service->spec, NULL));
	}
	json_object_set(whole, "services", all);
	if (!mesh_read_for_cluster(whole, name ?: "", mesh, error))
		return check_capacity(*mesh, error);
	if (name)
		suggest_pruning(view, whole, json_array_size(own), error);
	file_name_positions(whole, name ? json_array_size(own) : 0, error);
	return error->code;
}

int file_keep_overrides(const char *text, const struct mesh *mesh, char **overrides)
{
	AUTO_OVERRIDES struct overrides kept = {0};
	const int err = overrides_parse(text, &kept);

	if (err || !kept.count)
		return err;
	overrides_apply(&kept, mesh);
	if (!kept.count)
		return 0;
	*overrides = overrides_text(&kept, NULL);
	return *overrides ? 0 : -ENOMEM;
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
	if (service && json_array_append_new(json_object_get(file, "services"), servers_entry(service->spec, error)))
		return error->code;
	if (file_check(view, file, NULL, NULL, &mesh, error))
		return error->code;
	return service && overrides ? file_keep_overrides(service->server_overrides, mesh, overrides) : 0;
}
