/* SPDX-License-Identifier: BSD-2-Clause */
/* Which containers `docker ps --filter` wants: dockerd's daemon/list.go. */
#include <stdio.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/engine/container/internal.h"
#include "agent/engine/container/status.h"

struct container_filter {
	struct local *local;
	struct api_filters *terms;
	int64_t before_ns, since_ns; /* created; 0: no bound */
	bool tasks;                  /* is-task */
};

struct ports {
	unsigned int first, last;
	char type[8];
};

static bool is_one_of(const char *word, const char *const *words)
{
	for (; *words; words++) {
		if (!strcmp(word, *words))
			return true;
	}
	return false;
}

static bool is_state(const char *term)
{
	static const char *const states[] = {"created",  "running", "paused", "restarting",
					     "removing", "exited",  "dead",   NULL};

	return is_one_of(term, states);
}

static bool is_health(const char *term)
{
	static const char *const healths[] = {"none", "starting", "healthy", "unhealthy", NULL};

	return is_one_of(term, healths);
}

static bool is_exit_code(const char *term)
{
	char *end;

	strtol(term, &end, 10);
	return end > term && !*end;
}

/* "80", "80/tcp" and "8000-8080/tcp". */
static bool read_ports(const char *term, struct ports *ports)
{
	int length = 0;

	*ports = (struct ports){.type = "tcp"};
	if (sscanf(term, "%u%n", &ports->first, &length) != 1)
		return false;
	term += length;
	ports->last = ports->first;
	if (*term == '-' && sscanf(term, "-%u%n", &ports->last, &length) == 1)
		term += length;
	return !*term || (sscanf(term, "/%7[a-z]%n", ports->type, &length) == 1 && !term[length]);
}

static bool is_ports(const char *term)
{
	struct ports ports;

	return read_ports(term, &ports);
}

static bool check_terms(struct api_request *request, const struct api_filters *terms)
{
	static const struct {
		const char *field;
		bool (*is_good)(const char *term);
	} checks[] = {{"status", is_state},
		      {"health", is_health},
		      {"exited", is_exit_code},
		      {"publish", is_ports},
		      {"expose", is_ports}};
	const char *term;

	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
		for (size_t j = 0; (term = api_filters_term(terms, checks[i].field, j)); j++) {
			if (checks[i].is_good(term))
				continue;
			api_reply_error(request, 400, "invalid filter '%s=%s'", checks[i].field,
					term);
			return false;
		}
	}
	return true;
}

/* When the container was created that a term names. */
static bool find_bound(struct container_filter *filter, struct api_request *request,
		       const char *field, int64_t *bound_ns)
{
	const char *term = api_filters_term(filter->terms, field, 0);
	const struct container *container =
	    term ? runtime_find(filter->local->options.runtime, term) : NULL;

	if (container)
		*bound_ns = container_view(container).record->created_ns;
	if (!term || container)
		return true;
	api_reply_not_found(request, "container", term);
	return false;
}

struct container_filter *container_filter_new(struct local *local, struct api_request *request)
{
	static const char *const accepted[] = {
	    "ancestor", "before", "exited",  "expose",  "health", "id",     "is-task", "isolation",
	    "label",    "name",   "network", "publish", "since",  "status", "volume",  NULL};
	struct container_filter *filter = calloc(1, sizeof(*filter));
	struct error error;

	if (!filter) {
		api_reply_error(request, 500, "out of memory");
		return NULL;
	}
	filter->local = local;
	if (!local_filters(request, accepted, &filter->terms)) {
		free(filter);
		return NULL;
	}
	if (api_filters_bool(filter->terms, "is-task", false, &filter->tasks, &error) < 0)
		api_reply_problem(request, &error);
	else if (check_terms(request, filter->terms) &&
		 find_bound(filter, request, "before", &filter->before_ns) &&
		 find_bound(filter, request, "since", &filter->since_ns))
		return filter;
	container_filter_free(filter);
	return NULL;
}

void container_filter_free(struct container_filter *filter)
{
	api_filters_free(filter->terms);
	free(filter);
}

bool container_filter_wants_all(const struct container_filter *filter)
{
	return api_filters_count(filter->terms, "status") ||
	       api_filters_count(filter->terms, "exited") || filter->before_ns || filter->since_ns;
}

/* With its slash or without. */
static bool fits_name(const struct api_filters *terms, const char *name)
{
	AUTO_FREE char *with_slash = NULL;

	if (asprintf(&with_slash, "/%s", name) < 0) {
		with_slash = NULL;
		return false;
	}
	return api_filters_match(terms, "name", name) ||
	       api_filters_match(terms, "name", with_slash);
}

static bool fits_exit(const struct api_filters *terms, const struct container_view *view)
{
	const char *term;
	size_t i;

	for (i = 0; (term = api_filters_term(terms, "exited", i)); i++) {
		if (view->state == CONTAINER_EXITED && atoi(term) == view->exit_code)
			return true;
	}
	return i == 0;
}

static bool fits_image(const struct container_filter *filter, const struct container_view *view)
{
	const char *term;
	size_t i;

	for (i = 0; (term = api_filters_term(filter->terms, "ancestor", i)); i++) {
		AUTO_JSON json_t *image = NULL;
		if (!image_store_inspect(filter->local->options.images, term, &image, NULL) &&
		    !strcmp(json_text(image, "Id"), view->record->image.text))
			return true;
	}
	return i == 0;
}

static bool fits_volume(const struct api_filters *terms, const json_t *mounts)
{
	const json_t *mount;
	size_t i;

	if (!api_filters_count(terms, "volume"))
		return true;
	json_array_foreach (mounts, i, mount) {
		const char *name = json_text(mount, "Name");
		if (api_filters_equal(terms, "volume", json_text(mount, "Destination")) ||
		    (name && api_filters_equal(terms, "volume", name)))
			return true;
	}
	return false;
}

static bool fits_network(const struct container_filter *filter, const struct container_view *view)
{
	const struct local_options *options = &filter->local->options;
	AUTO_JSON json_t *networks = NULL;
	json_t *network;
	const char *name;

	if (!api_filters_count(filter->terms, "network"))
		return true;
	networks = options->networks ? options->networks(options->context, view) : NULL;
	json_object_foreach (networks, name, network) {
		const char *id = json_text(network, "NetworkID");
		if (api_filters_equal(filter->terms, "network", name) ||
		    (id && api_filters_prefix(filter->terms, "network", id)))
			return true;
	}
	return false;
}

/* Whether one of the terms has the port in it. */
static bool has_port(const struct api_filters *terms, const char *field, unsigned int port,
		     const char *type)
{
	const char *term;
	struct ports ports;

	for (size_t i = 0; (term = api_filters_term(terms, field, i)); i++) {
		if (read_ports(term, &ports) && port >= ports.first && port <= ports.last &&
		    !strcmp(ports.type, type))
			return true;
	}
	return api_filters_count(terms, field) == 0;
}

static bool fits_published(const struct container_filter *filter, const struct container_view *view)
{
	AUTO_JSON json_t *ports = NULL;
	const json_t *port;
	size_t i;

	if (!api_filters_count(filter->terms, "publish"))
		return true;
	ports = container_json_published(filter->local, view);
	json_array_foreach (ports, i, port) {
		if (has_port(filter->terms, "publish",
			     (unsigned int)json_number_or(port, "PublicPort", 0),
			     json_text(port, "Type")))
			return true;
	}
	return false;
}

static bool fits_exposed(const struct container_filter *filter, const struct container_view *view)
{
	AUTO_JSON json_t *image = NULL;
	json_t *ignored;
	const char *key;

	if (!api_filters_count(filter->terms, "expose"))
		return true;
	image_store_inspect(filter->local->options.images, view->record->image.text, &image, NULL);
	json_object_foreach (json_object_get(json_object_get(image, "Config"), "ExposedPorts"), key,
			     ignored) {
		struct ports port;

		if (read_ports(key, &port) &&
		    has_port(filter->terms, "expose", port.first, port.type))
			return true;
	}
	return false;
}

bool container_filter_fits(const struct container_filter *filter, const struct container_view *view)
{
	const struct api_filters *terms = filter->terms;
	const struct container_record *record = view->record;
	const char *health =
	    view->health->state == HEALTH_NONE ? "none" : health_state_text(view->health->state);

	return (!api_filters_count(terms, "is-task") || filter->tasks == local_is_task(view)) &&
	       api_filters_match(terms, "id", record->id) &&
	       api_filters_equal(terms, "status", container_status_word(view)) &&
	       api_filters_equal(terms, "health", health) &&
	       local_filter_labels(terms, "label", record->labels) &&
	       fits_name(terms, record->name) && fits_exit(terms, view) &&
	       fits_image(filter, view) && fits_volume(terms, record->mounts) &&
	       fits_network(filter, view) && fits_published(filter, view) &&
	       fits_exposed(filter, view) &&
	       (!filter->before_ns || record->created_ns < filter->before_ns) &&
	       (!filter->since_ns || record->created_ns > filter->since_ns);
}
