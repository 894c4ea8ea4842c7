// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/spec.h"

#include <stdlib.h>
#include <string.h>

#include "control/base/clean_path.h"
#include "control/base/json_auto.h"
#include "agent/cli/fields.h"

/* What docker puts around a single field that is set. */
static const struct {
	const char *place, *json;
} defaults[] = {
    {"TaskTemplate.RestartPolicy",
     "{\"Condition\":\"any\",\"Delay\":5000000000,\"MaxAttempts\":0}"},
    {"TaskTemplate.Resources", "{\"Limits\":{},\"Reservations\":{}}"},
    {"UpdateConfig",
     "{\"Parallelism\":1,\"FailureAction\":\"pause\",\"Monitor\":5000000000,\"MaxFailureRatio\":0,"
     "\"Order\":\"stop-first\"}"},
    {"RollbackConfig",
     "{\"Parallelism\":1,\"FailureAction\":\"pause\",\"Monitor\":5000000000,\"MaxFailureRatio\":0,"
     "\"Order\":\"stop-first\"}"},
};

static json_t *make_part(const char *place, size_t length)
{
	for (size_t i = 0; i < sizeof(defaults) / sizeof(defaults[0]); i++)
		if (strlen(defaults[i].place) == length &&
		    !memcmp(defaults[i].place, place, length))
			return json_loads(defaults[i].json, 0, NULL);
	return json_object();
}

/* The object that holds a place, made if need be; *name is the last part. */
static json_t *holder(json_t *spec, const char *place, const char **name)
{
	const char *at = place;

	for (const char *dot; (dot = strchr(at, '.')); at = dot + 1) {
		json_t *part = json_object_getn(spec, at, (size_t)(dot - at));

		if (!json_is_object(part)) {
			part = make_part(place, (size_t)(dot - place));
			json_object_setn_new(spec, at, (size_t)(dot - at), part);
		}
		spec = part;
	}
	*name = at;
	return spec;
}

json_t *spec_get(const json_t *spec, const char *place)
{
	const char *at = place, *dot;

	for (; spec && (dot = strchr(at, '.')); at = dot + 1)
		spec = json_object_getn(spec, at, (size_t)(dot - at));
	return json_object_get(spec, at);
}

void spec_set_new(json_t *spec, const char *place, json_t *value)
{
	const char *name;
	json_t *object = holder(spec, place, &name);

	json_object_set_new(object, name, value);
}

void spec_apply(json_t *spec, const struct flag *flags, const json_t *values)
{
	for (const struct flag *flag = flag_first(flags); flag; flag = flag_next(flag)) {
		const json_t *value = json_object_get(values, flag->name);

		if (value && flag->put)
			flag->put(spec, flag->place, value);
	}
}

void spec_prune(json_t *spec)
{
	static const char *const places[] = {
	    "TaskTemplate.ContainerSpec.Labels",
	    "TaskTemplate.ContainerSpec.Command",
	    "TaskTemplate.ContainerSpec.Args",
	    "TaskTemplate.ContainerSpec.Env",
	    "TaskTemplate.ContainerSpec.Groups",
	    "TaskTemplate.ContainerSpec.Mounts",
	    "TaskTemplate.ContainerSpec.Hosts",
	    "TaskTemplate.ContainerSpec.DNSConfig.Nameservers",
	    "TaskTemplate.ContainerSpec.DNSConfig.Search",
	    "TaskTemplate.ContainerSpec.DNSConfig.Options",
	    "TaskTemplate.ContainerSpec.Secrets",
	    "TaskTemplate.ContainerSpec.Configs",
	    "TaskTemplate.ContainerSpec.Sysctls",
	    "TaskTemplate.ContainerSpec.CapabilityAdd",
	    "TaskTemplate.ContainerSpec.CapabilityDrop",
	    "TaskTemplate.ContainerSpec.Ulimits",
	    "TaskTemplate.Resources.Reservations.GenericResources",
	    "TaskTemplate.Placement.Constraints",
	    "TaskTemplate.Placement.Preferences",
	    "TaskTemplate.Networks",
	    "EndpointSpec.Ports",
	};

	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
		const json_t *value = spec_get(spec, places[i]);
		const char *name;

		if (value && !json_array_size(value) && !json_object_size(value)) {
			json_t *object = holder(spec, places[i], &name);

			json_object_del(object, name);
		}
	}
}

void spec_keep(json_t *spec, const char *place, const json_t *value)
{
	spec_set_new(spec, place, json_incref((json_t *)value));
}

void spec_put(json_t *spec, const char *place, const json_t *value)
{
	const char *name, *text = json_string_value(value);
	json_t *object;

	if (json_is_true(value) || json_is_array(value) || json_is_object(value) ||
	    (text && *text) || json_number_value(value) != 0) {
		spec_keep(spec, place, value);
		return;
	}
	object = holder(spec, place, &name);
	json_object_del(object, name);
}

/* The list at a place, made if need be. */
static json_t *list_at(json_t *spec, const char *place)
{
	const char *name;
	json_t *object = holder(spec, place, &name), *list = json_object_get(object, name);

	if (!json_is_array(list)) {
		list = json_array();
		json_object_set_new(object, name, list);
	}
	return list;
}

static bool has(const json_t *list, const json_t *value)
{
	const json_t *item;
	size_t i;

	json_array_foreach (list, i, item)
		if (json_equal(item, value))
			return true;
	return false;
}

typedef int (*compare_fn)(const json_t *a, const json_t *b);

/* Short lists: insertion, which keeps the order of those that are alike. */
static void sort(json_t *list, compare_fn compare)
{
	for (size_t i = 1; i < json_array_size(list); i++) {
		json_t *item = json_incref(json_array_get(list, i));
		size_t at = i;

		while (at && compare(json_array_get(list, at - 1), item) > 0)
			at--;
		json_array_remove(list, i);
		json_array_insert_new(list, at, item);
	}
}

static int compare_texts(const json_t *a, const json_t *b)
{
	return strcmp(json_string_value(a) ?: "", json_string_value(b) ?: "");
}

void spec_append(json_t *spec, const char *place, const json_t *value)
{
	json_array_extend(list_at(spec, place), (json_t *)value);
}

void spec_add_sorted(json_t *spec, const char *place, const json_t *value)
{
	json_t *list = list_at(spec, place), *item;
	size_t i;

	json_array_foreach (value, i, item)
		if (!has(list, item))
			json_array_append(list, item);
	sort(list, compare_texts);
}

/* Takes out what `drop` says of any of the values. */
static void remove_if(json_t *spec, const char *place, const json_t *values,
		      bool (*drop)(const json_t *item, const json_t *value))
{
	json_t *list = list_at(spec, place), *value;
	size_t i;

	json_array_foreach (values, i, value)
		for (size_t at = json_array_size(list); at; at--)
			if (drop(json_array_get(list, at - 1), value))
				json_array_remove(list, at - 1);
}

static bool is_equal(const json_t *item, const json_t *value)
{
	return json_equal(item, value);
}

void spec_remove(json_t *spec, const char *place, const json_t *value)
{
	remove_if(spec, place, value, is_equal);
	sort(list_at(spec, place), compare_texts);
}

void spec_remove_objects(json_t *spec, const char *place, const json_t *value)
{
	remove_if(spec, place, value, is_equal);
}

static bool same_variable(const json_t *item, const json_t *value)
{
	const char *own = json_string_value(item) ?: "", *other = json_string_value(value) ?: "";
	const size_t length = strcspn(other, "=");

	return strcspn(own, "=") == length && !memcmp(own, other, length);
}

void spec_set_env(json_t *spec, const char *place, const json_t *value)
{
	json_t *list = list_at(spec, place), *item;
	size_t i, at;

	json_array_foreach (value, i, item) {
		for (at = 0;
		     at < json_array_size(list) && !same_variable(json_array_get(list, at), item);
		     at++)
			;
		if (at < json_array_size(list))
			json_array_set(list, at, item);
		else
			json_array_append(list, item);
	}
}

void spec_remove_env(json_t *spec, const char *place, const json_t *value)
{
	remove_if(spec, place, value, same_variable);
}

/* "1.2.3.4 name" by its name. */
static bool is_host(const json_t *item, const json_t *value)
{
	const char *own = json_string_value(item) ?: "", *name = json_string_value(value) ?: "";
	const size_t length = strcspn(name, ":=");

	own += strcspn(own, " ");
	own += strspn(own, " ");
	return strcspn(own, " ") == length && !memcmp(own, name, length);
}

void spec_remove_hosts(json_t *spec, const char *place, const json_t *value)
{
	remove_if(spec, place, value, is_host);
}

static json_t *map_at(json_t *spec, const char *place)
{
	const char *name;
	json_t *object = holder(spec, place, &name), *map = json_object_get(object, name);

	if (!json_is_object(map)) {
		map = json_object();
		json_object_set_new(object, name, map);
	}
	return map;
}

void spec_set_pairs(json_t *spec, const char *place, const json_t *value)
{
	fields_add_pairs(map_at(spec, place), value);
}

void spec_remove_names(json_t *spec, const char *place, const json_t *value)
{
	json_t *map = map_at(spec, place), *name;
	size_t i;

	json_array_foreach (value, i, name)
		json_object_del(map, json_string_value(name));
}

static bool is_target(const json_t *item, const json_t *value)
{
	const char *target = json_string_value(json_object_get(item, "Target"));

	return same_path("", target ?: "", json_string_value(value) ?: "");
}

static bool same_target(const json_t *a, const json_t *b)
{
	return is_target(a, json_object_get(b, "Target"));
}

static bool same_name(const json_t *a, const json_t *b)
{
	return json_equal(json_object_get(a, "Name"), json_object_get(b, "Name"));
}

static bool is_name(const json_t *item, const json_t *value)
{
	return json_equal(json_object_get(item, "Name"), value);
}

static const json_t *kind_of(const json_t *resource)
{
	return json_object_get(json_object_get(resource, "DiscreteResourceSpec"), "Kind");
}

static bool same_kind(const json_t *a, const json_t *b)
{
	return json_equal(kind_of(a), kind_of(b));
}

static bool is_kind(const json_t *item, const json_t *value)
{
	return json_equal(kind_of(item), value);
}

static void replace(json_t *spec, const char *place, const json_t *values,
		    bool (*same)(const json_t *item, const json_t *value))
{
	remove_if(spec, place, values, same);
	json_array_extend(list_at(spec, place), (json_t *)values);
}

static int compare_mounts(const json_t *a, const json_t *b)
{
	return compare_texts(json_object_get(a, "Source"), json_object_get(b, "Source"))
		   ?: compare_texts(json_object_get(a, "Target"), json_object_get(b, "Target"));
}

void spec_set_mounts(json_t *spec, const char *place, const json_t *value)
{
	replace(spec, place, value, same_target);
	sort(list_at(spec, place), compare_mounts);
}

void spec_remove_mounts(json_t *spec, const char *place, const json_t *value)
{
	remove_if(spec, place, value, is_target);
}

static int compare_names(const json_t *a, const json_t *b)
{
	return compare_texts(json_object_get(a, "Name"), json_object_get(b, "Name"));
}

void spec_set_ulimits(json_t *spec, const char *place, const json_t *value)
{
	replace(spec, place, value, same_name);
	sort(list_at(spec, place), compare_names);
}

void spec_remove_ulimits(json_t *spec, const char *place, const json_t *value)
{
	remove_if(spec, place, value, is_name);
}

void spec_set_resources(json_t *spec, const char *place, const json_t *value)
{
	replace(spec, place, value, same_kind);
}

void spec_remove_resources(json_t *spec, const char *place, const json_t *value)
{
	remove_if(spec, place, value, is_kind);
}

/* Docker's order of ports: that of "8000:80/tcp/ingress" as a text. */
static int compare_ports(const json_t *a, const json_t *b)
{
	const json_t *ports[] = {a, b};
	char text[2][64];

	for (size_t i = 0; i < 2; i++)
		snprintf(text[i], sizeof(text[i]), "%lld:%lld/%s/%s",
			 (long long)json_number_or(ports[i], "PublishedPort", 0),
			 (long long)json_number_or(ports[i], "TargetPort", 0),
			 json_text(ports[i], "Protocol") ?: "",
			 json_text(ports[i], "PublishMode") ?: "");
	return strcmp(text[0], text[1]);
}

void spec_set_ports(json_t *spec, const char *place, const json_t *value)
{
	json_t *list = list_at(spec, place), *port;
	size_t i;

	json_array_foreach (value, i, port)
		if (!has(list, port))
			json_array_append(list, port);
	sort(list, compare_ports);
}

static bool is_port(const json_t *item, const json_t *value)
{
	return json_number_or(item, "TargetPort", 0) == json_number_or(value, "TargetPort", 0) &&
	       !strcmp(json_text(item, "Protocol") ?: "tcp",
		       json_text(value, "Protocol") ?: "tcp") &&
	       !strcmp(json_text(item, "PublishMode") ?: "ingress",
		       json_text(value, "PublishMode") ?: "ingress");
}

void spec_remove_ports(json_t *spec, const char *place, const json_t *value)
{
	remove_if(spec, place, value, is_port);
	sort(list_at(spec, place), compare_ports);
}

static void move_capabilities(json_t *spec, const char *from, const char *to, const json_t *values)
{
	json_t *old = list_at(spec, from), *list = list_at(spec, to), *value;
	AUTO_JSON json_t *all = json_string("ALL");
	size_t i;

	json_array_foreach (values, i, value) {
		if (!has(old, value) && !has(list, value))
			json_array_append(list, value);
		remove_if(spec, from, values, is_equal);
	}
	if (has(list, all)) {
		json_array_clear(list);
		json_array_append(list, all);
	}
	sort(list, compare_texts);
}

void spec_add_capabilities(json_t *spec, const char *place, const json_t *value)
{
	(void)place;
	move_capabilities(spec, "TaskTemplate.ContainerSpec.CapabilityDrop",
			  "TaskTemplate.ContainerSpec.CapabilityAdd", value);
}

void spec_drop_capabilities(json_t *spec, const char *place, const json_t *value)
{
	(void)place;
	move_capabilities(spec, "TaskTemplate.ContainerSpec.CapabilityAdd",
			  "TaskTemplate.ContainerSpec.CapabilityDrop", value);
}

void spec_set_health(json_t *spec, const char *place, const json_t *value)
{
	if (*json_string_value(value))
		spec_set_new(spec, place, json_pack("[sO]", "CMD-SHELL", value));
	else
		spec_put(spec, place, value);
}
