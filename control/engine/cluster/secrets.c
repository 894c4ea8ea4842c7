/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Secrets and configs. They are made alike, down to their messages (asserted below), so that one
 * code does for both: a config is a secret that may be seen.
 */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/engine/cluster/endpoints.h"
#include "control/engine/cluster/lookup.h"

enum {
	SECRET_SIZE_MAX = 500 << 10,
	CONFIG_SIZE_MAX = 1000 << 10,
	FILE_NAME_LENGTH_MAX = 64,
};

#define SAME_PLACE(secret, config, field)                                                          \
	_Static_assert(offsetof(secret, field) == offsetof(config, field), #field)
SAME_PLACE(Fl__Secret, Fl__Config, spec);
SAME_PLACE(Fl__SecretSpec, Fl__ConfigSpec, name);
SAME_PLACE(Fl__SecretSpec, Fl__ConfigSpec, labels);
SAME_PLACE(Fl__SecretSpec, Fl__ConfigSpec, data);
_Static_assert(sizeof(Fl__Secret) == sizeof(Fl__Config), "a copy of one is one of the other");

struct kind {
	const char *name;
	enum store_table table;
	enum store_index services; /* that use it */
	const ProtobufCMessageDescriptor *object, *spec;
	size_t size_max;
	bool is_secret;
};
static const struct kind secret_kind = {"secret",
					STORE_SECRET,
					STORE_SERVICES_BY_SECRET,
					&fl__secret__descriptor,
					&fl__secret_spec__descriptor,
					SECRET_SIZE_MAX,
					true};
static const struct kind config_kind = {"config",
					STORE_CONFIG,
					STORE_SERVICES_BY_CONFIG,
					&fl__config__descriptor,
					&fl__config_spec__descriptor,
					CONFIG_SIZE_MAX,
					false};

/* A spec of either kind, to be changed. */
union spec {
	Fl__SecretSpec common;
	Fl__ConfigSpec config;
};

static json_t *show(const struct engine *engine, const struct kind *kind, const Fl__Secret *object)
{
	Fl__Secret shown = *object;
	Fl__SecretSpec spec;

	if (kind->is_secret && object->spec) {
		spec = *object->spec;
		spec.has_data = false;
		shown.spec = &spec;
	}
	return json_map_encode(engine->json, &shown.base);
}

static void list(struct engine *engine, struct api_request *request, const struct store_view *view,
		 const struct kind *kind)
{
	static const char *const accepted[] = {"id", "label", "name", "names", NULL};
	struct api_filters *filters;
	struct store_iterator objects;
	const Fl__Secret *object;
	json_t *found;

	if (!lookup_filters(request, accepted, &filters))
		return;
	found = json_array();
	store_iterate(view, kind->table, &objects);
	while ((object = store_next(&objects))) {
		const Fl__SecretSpec *spec = object->spec;
		const struct lookup_labels labels = {spec->n_labels, spec->labels};

		if (lookup_fits(filters, object->id, spec->name, labels) &&
		    api_filters_equal(filters, "names", spec->name))
			found = lookup_append(found, show(engine, kind, object));
	}
	api_filters_free(filters);
	api_reply_json(request, 200, found);
}

static void inspect(struct engine *engine, struct api_request *request,
		    const struct store_view *view, const struct kind *kind)
{
	const Fl__Secret *object = lookup_object(request, view, kind->table);

	if (object)
		api_reply_json(request, 200, show(engine, kind, object));
}

static bool is_name(const char *name)
{
	const size_t length = name ? strlen(name) : 0;

	if (!length || length > FILE_NAME_LENGTH_MAX || !isalnum((unsigned char)name[0]) ||
	    !isalnum((unsigned char)name[length - 1]))
		return false;
	for (const char *at = name; *at; at++)
		if (!isalnum((unsigned char)*at) && !strchr("-_.", *at))
			return false;
	return true;
}

/* Nodes would refuse it again and again. */
static int check_template(const struct engine *engine, const struct kind *kind,
			  const Fl__SecretSpec *spec, struct error *error)
{
	const Fl__Driver *templating =
	    kind->is_secret ? spec->templating : ((const Fl__ConfigSpec *)spec)->templating;
	AUTO_FREE char *text = NULL;

	if (!templating || !engine->ops->check_template)
		return 0;
	text = strndup((const char *)spec->data.data, spec->data.len);
	return text ? engine->ops->check_template(text, error)
		    : error_set(error, -ENOMEM, "out of memory");
}

static int check(const struct engine *engine, const struct kind *kind, const Fl__SecretSpec *spec,
		 struct error *error)
{
	if (!is_name(spec->name))
		return error_set(error, -EINVAL,
				   "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and "
				   "the start and end character must be [a-zA-Z0-9]");
	if (kind->is_secret && spec->driver)
		return error_set(error, -EINVAL, "secret drivers are not supported");
	if (!spec->has_data || !spec->data.len || spec->data.len >= kind->size_max)
		return error_set(error, -EINVAL,
				   "%s data must be larger than 0 and less than %zu bytes",
				   kind->name, kind->size_max);
	return check_template(engine, kind, spec, error);
}

static void create(struct engine *engine, struct api_request *request, const struct kind *kind)
{
	Fl__SecretSpec *spec = call_body(engine, request, kind->spec);
	struct error error;
	Fl__Secret object;
	char id[ID_SIZE];
	json_t *body = NULL;

	if (!spec)
		return;
	if (check(engine, kind, spec, &error))
		api_reply_rpc(request, API_RPC_INVALID_ARGUMENT, "%s", error.message);
	else
		body = call_new_id(request, "ID", id);
	if (body) {
		protobuf_c_message_init(kind->object, &object);
		object.id = id;
		object.spec = spec;
		call_create(engine, request, &object.base, spec->name, (struct call_answer){.status = 201, .body = body});
	}
	protobuf_c_message_free_unpacked(&spec->base, NULL);
}

static bool is_same_data(const Fl__SecretSpec *stored, const Fl__SecretSpec *wanted)
{
	return !wanted->has_data ||
	       (stored->data.len == wanted->data.len &&
		memcmp(stored->data.data, wanted->data.data, wanted->data.len) == 0);
}

/* Labels are all that may change. */
static void update(struct engine *engine, struct api_request *request,
		   const struct store_view *view, const struct kind *kind)
{
	const Fl__Secret *object;
	Fl__SecretSpec *wanted;
	uint64_t version;

	if (!call_version(request, kind->name, &version))
		return;
	object = lookup_object(request, view, kind->table);
	wanted = object ? call_body(engine, request, kind->spec) : NULL;
	if (!wanted)
		return;
	if (!wanted->name || strcmp(wanted->name, object->spec->name) != 0 ||
	    !is_same_data(object->spec, wanted)) {
		api_reply_rpc(request, API_RPC_INVALID_ARGUMENT,
			      "only updates to Labels are allowed");
	} else {
		Fl__Secret changed = *object;
		union spec spec;

		memcpy(&spec, object->spec, kind->spec->sizeof_message);
		spec.common.n_labels = wanted->n_labels;
		spec.common.labels = wanted->labels;
		changed.spec = &spec.common;
		changed.version = version;
		call_update(engine, request, &changed.base, (struct call_answer){.status = 200, .body = NULL});
	}
	protobuf_c_message_free_unpacked(&wanted->base, NULL);
}

static void remove_one(struct engine *engine, struct api_request *request,
		       const struct store_view *view, const struct kind *kind)
{
	const Fl__Secret *object = lookup_object(request, view, kind->table);
	struct store_iterator services;
	const Fl__Service *service;
	char names[512] = "";
	size_t count = 0;

	if (!object)
		return;
	store_iterate_index(view, kind->services, object->id, &services);
	while ((service = store_next(&services))) {
		const size_t used = strlen(names);

		snprintf(names + used, sizeof(names) - used, "%s%s", count++ ? ", " : "",
			 service->spec->name);
	}
	if (count)
		api_reply_rpc(request, API_RPC_INVALID_ARGUMENT,
			      "%s '%s' is in use by the following service%s: %s", kind->name,
			      object->spec->name, count > 1 ? "s" : "", names);
	else
		call_delete(engine, request, kind->table, object->id, (struct call_answer){.status = 204, .body = NULL});
}

void secrets_list(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	list(engine, request, view, &secret_kind);
}

void secrets_inspect(struct engine *engine, struct api_request *request,
		     const struct store_view *view)
{
	inspect(engine, request, view, &secret_kind);
}

void secrets_create(struct engine *engine, struct api_request *request,
		    const struct store_view *view)
{
	(void)view;
	create(engine, request, &secret_kind);
}

void secrets_update(struct engine *engine, struct api_request *request,
		    const struct store_view *view)
{
	update(engine, request, view, &secret_kind);
}

void secrets_remove(struct engine *engine, struct api_request *request,
		    const struct store_view *view)
{
	remove_one(engine, request, view, &secret_kind);
}

void configs_list(struct engine *engine, struct api_request *request, const struct store_view *view)
{
	list(engine, request, view, &config_kind);
}

void configs_inspect(struct engine *engine, struct api_request *request,
		     const struct store_view *view)
{
	inspect(engine, request, view, &config_kind);
}

void configs_create(struct engine *engine, struct api_request *request,
		    const struct store_view *view)
{
	(void)view;
	create(engine, request, &config_kind);
}

void configs_update(struct engine *engine, struct api_request *request,
		    const struct store_view *view)
{
	update(engine, request, view, &config_kind);
}

void configs_remove(struct engine *engine, struct api_request *request,
		    const struct store_view *view)
{
	remove_one(engine, request, view, &config_kind);
}
