// SPDX-License-Identifier: BSD-2-Clause
/* Adds clients to the deny lists of services, or removes them. The body is {"add": [CLIENT, ...], "remove": [CLIENT, ...]}. */
#include <errno.h>

#include "agent/engine/balancer/change.h"
#include "agent/engine/balancer/facts.h"
#include "agent/engine/balancer/intents.h"
#include "agent/engine/balancer/record.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"
#include "control/store/older_nodes.h"

/* A list of clients is an object here. Its keys are by access_range_text, and its values are the texts that were written. */
struct denial {
	struct change *change;
	json_t *added, *removed;
	json_t *found; /* those of `removed` that some service had */
	json_t *lists; /* the new one of each service that changes, by its name */
	json_t *lines;
};

static struct access_range range_of(const char *client)
{
	struct access_range range = ACCESS_NOBODY;

	(void)access_range_parse(client, &range, NULL);
	return range;
}

static int read_clients(struct change *c, const char *key, json_t *clients)
{
	const json_t *list = json_object_get(c->body, key), *item;
	size_t i;

	if (list && !json_is_array(list))
		return error_set(&c->error, -EINVAL, "\"%s\" must be a list such as [\"192.0.2.7\", \"2001:db8::/32\"]", key);
	if (json_array_size(list) > ACCESS_RANGES_MAX)
		return error_set(&c->error, -EINVAL, "%zu clients are more than the %d of a deny list; join them into prefixes",
				 json_array_size(list), ACCESS_RANGES_MAX);
	json_array_foreach (list, i, item) {
		struct access_range range;
		struct error why;

		if (access_range_parse(json_string_value(item) ?: "", &range, &why))
			return error_set(&c->error, -EINVAL, "%s; a client is ADDRESS, ADDRESS/LENGTH or FIRST-LAST", why.message);
		if (json_object_set_new(clients, access_range_text(range).text, json_string(access_range_text(range).text)))
			return -ENOMEM;
	}
	return 0;
}

static int read_body(const struct denial *d)
{
	struct change *c = d->change;
	const size_t known = (size_t)!!json_object_get(c->body, "add") + !!json_object_get(c->body, "remove");
	const char *client;
	json_t *text;

	if (read_clients(c, "add", d->added) || read_clients(c, "remove", d->removed))
		return c->error.code;
	if (json_object_size(c->body) != known || !(json_object_size(d->added) + json_object_size(d->removed)))
		return error_set(&c->error, -EINVAL, "the body must have clients under \"add\" or \"remove\", and no other key");
	json_object_foreach (d->added, client, text)
		if (json_object_get(d->removed, client))
			return error_set(&c->error, -EINVAL, "%s is under both \"add\" and \"remove\"; leave one out", client);
	return 0;
}

/* A new reference, or NULL. */
static json_t *list_of(const Fl__ServiceSpec *spec)
{
	AUTO_JSON json_t *texts = servers_denied(spec);
	json_t *list = json_object(), *text;
	size_t i;

	json_array_foreach (texts, i, text)
		json_object_set(list, access_range_text(range_of(json_string_value(text))).text, text);
	return list;
}

static json_t *texts_of(json_t *list)
{
	json_t *texts = json_array(), *text;
	const char *client;

	json_object_foreach (list, client, text)
		json_array_append(texts, text);
	return texts;
}

/* NULL: no entry has all of the client's addresses. */
static const char *find_cover(json_t *list, const char *client)
{
	const struct access_range inner = range_of(client);
	const char *entry;
	json_t *text;

	json_object_foreach (list, entry, text) {
		const struct access_range outer = range_of(entry);

		if (outer.first <= inner.first && inner.last <= outer.last)
			return entry;
	}
	return NULL;
}

/* A rollback leaves the client as the command has set it, even if it was so before. */
static int note(const struct denial *d, const char *service, const json_t *text, const char *sign)
{
	if (record_mark(&d->change->draft, facts_mark(service, "deny", json_string_value(text))))
		return -ENOMEM;
	if (sign && json_array_append_new(d->lines, json_sprintf("%s %s: deny %s", sign, service, json_string_value(text))))
		return -ENOMEM;
	return 0;
}

static int remove_clients(const struct denial *d, const char *service, json_t *list)
{
	const char *client;
	json_t *text;

	json_object_foreach (d->removed, client, text) {
		if (!json_object_get(list, client))
			continue;
		if (note(d, service, json_object_get(list, client), "-") || json_object_set(d->found, client, text))
			return -ENOMEM;
		json_object_del(list, client);
	}
	return 0;
}

static int add_clients(const struct denial *d, const char *service, json_t *list)
{
	const char *client;
	json_t *text;

	json_object_foreach (d->added, client, text) {
		json_t *present = json_object_get(list, client);

		if (note(d, service, present ?: text, present ? NULL : "+"))
			return -ENOMEM;
		if (!present && json_object_set(list, client, text))
			return -ENOMEM;
	}
	if (json_object_size(list) > ACCESS_RANGES_MAX)
		return error_set(&d->change->error, -EINVAL,
				 "service %s would deny %zu entries, and the limit is %d; remove some, or join them into prefixes",
				 service, json_object_size(list), ACCESS_RANGES_MAX);
	return 0;
}

/* Only for a single client, because the search is linear. */
static void warn_of_cover(const struct denial *d, const char *service, json_t *list)
{
	const char *client = json_object_size(d->removed) == 1 ? json_object_iter_key(json_object_iter(d->removed)) : NULL;
	const char *cover = client ? find_cover(list, client) : NULL;

	if (cover)
		json_array_append_new(d->change->warnings,
				      json_sprintf("service %s still denies %s, as a part of %s", service, client, cover));
}

static int edit_list(const struct denial *d, const Fl__ServiceSpec *spec)
{
	const size_t lines_before = json_array_size(d->lines);
	AUTO_JSON json_t *list = list_of(spec);
	int err = list ? remove_clients(d, spec->name, list) : -ENOMEM;

	if (!err)
		err = add_clients(d, spec->name, list);
	if (err)
		return err;
	warn_of_cover(d, spec->name, list);
	if (json_array_size(d->lines) == lines_before)
		return 0;
	return json_object_set_new(d->lists, spec->name, texts_of(list)) ? -ENOMEM : 0;
}

static bool has_ports(const Fl__ServiceSpec *spec)
{
	return spec->endpoint_spec && spec->endpoint_spec->n_ports;
}

/* NULL: a deny list holds for all of the service's ports. */
static const char *find_obstacle(const Fl__ServiceSpec *spec)
{
	if (!has_ports(spec))
		return "it publishes no port";
	for (size_t i = 0; i < spec->endpoint_spec->n_ports; i++)
		if (spec->endpoint_spec->ports[i]->publish_mode == FL__PORT_CONFIG__PUBLISH_MODE__HOST)
			return "it has a port with mode=host; publish that with mode=ingress, or use each node's access rules";
	return NULL;
}

static int edit_named(const struct denial *d)
{
	struct change *c = d->change;
	const Fl__Service *service = service_named(c->view, c->service) ?: store_get(c->view, STORE_SERVICE, c->service);
	const char *obstacle;

	if (!service)
		return error_set(&c->error, -ENOENT, "no service is called \"%s\"; see: fairlead service ls",
				 json_shown(c->service).text);
	obstacle = find_obstacle(service->spec);
	if (obstacle && json_object_size(d->added))
		return error_set(&c->error, -EINVAL, "service %s cannot deny clients, because %s", service->spec->name, obstacle);
	return edit_list(d, service->spec);
}

static int edit_all(const struct denial *d)
{
	struct change *c = d->change;
	struct store_iterator services;
	const Fl__Service *service;
	bool has_any = false;
	int err = 0;

	store_iterate(c->view, STORE_SERVICE, &services);
	while (!err && (service = store_next(&services))) {
		const char *obstacle = json_object_size(d->added) ? find_obstacle(service->spec) : NULL;

		if (!obstacle)
			err = edit_list(d, service->spec);
		else if (has_ports(service->spec))
			json_array_append_new(c->warnings,
					      json_sprintf("service %s stays open, because %s", service->spec->name, obstacle));
		has_any |= !obstacle;
	}
	if (!err && !has_any)
		return error_set(&c->error, -ENOENT,
				 "no service publishes a port that a deny list holds for; see: fairlead service ls");
	return err;
}

static int refuse_unknown(const struct denial *d)
{
	struct change *c = d->change;
	const char *hint = json_string_value(json_array_get(c->warnings, 0)) ?: "see: fairlead services";
	const char *client;
	json_t *text;

	json_object_foreach (d->removed, client, text)
		if (!json_object_get(d->found, client))
			return error_set(&c->error, -ENOENT, "%s is no entry of %s deny list; %s", client,
					 c->service ? "the service's" : "any", hint);
	return 0;
}

static void warn_of_nodes(const struct denial *d)
{
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(d->change->view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		if (!node->status || !node->status->addr || !find_cover(d->added, node->status->addr))
			continue;
		json_array_append_new(d->change->warnings,
				      json_sprintf("%s is node %s, and nodes always pass", node->status->addr, node_name_of(node)));
		return;
	}
}

/* The services with servers get the checks of an applied file, also by the nodes. */
static int write_pools(const struct denial *d)
{
	struct change *c = d->change;
	AUTO_OVERRIDES struct overrides overrides = {0};
	json_t *entry;
	size_t i;

	c->file = file_export(c->view, d->lists, &overrides);
	if (!c->file)
		return -ENOMEM;
	json_array_foreach (json_object_get(c->file, "services"), i, entry)
		if (json_object_set(entry, "deny", json_object_get(d->lists, json_text(entry, "name"))))
			return -ENOMEM;
	return i ? change_write(c) : 0;
}

/* Gives a shallow copy of a spec other labels, in an array for free(). A label without a value is left out. */
static Fl__KeyValue **relabel(Fl__ServiceSpec *spec, Fl__KeyValue *label)
{
	Fl__KeyValue **labels = (Fl__KeyValue **)calloc(spec->n_labels + 1, sizeof(Fl__KeyValue *));
	size_t count = 0;

	if (!labels)
		return NULL;
	for (size_t i = 0; i < spec->n_labels; i++)
		if (strcmp(spec->labels[i]->key, label->key) != 0)
			labels[count++] = spec->labels[i];
	if (label->value)
		labels[count++] = label;
	spec->labels = labels;
	spec->n_labels = count;
	return labels;
}

/* An update in progress goes on. The previous spec gets the label too, so that no rollback of the containers unblocks a client. */
static int write_tasks_service(struct change *c, const Fl__Service *old, json_t *texts)
{
	AUTO_JSON json_t *written = json_object();
	AUTO_FREE Fl__KeyValue **labels = NULL, **previous_labels = NULL;
	Fl__ServiceSpec spec = *old->spec, previous = *(old->previous_spec ?: old->spec);
	Fl__KeyValue label = FL__KEY_VALUE__INIT;
	Fl__Service service = *old;
	int err;

	servers_write_denied(texts, written);
	label.key = (char *)ACCESS_DENY_LABEL;
	label.value = (char *)json_text(written, ACCESS_DENY_LABEL);
	labels = relabel(&spec, &label);
	previous_labels = relabel(&previous, &label);
	if (!labels || !previous_labels || (json_array_size(texts) && !label.value))
		return -ENOMEM;
	service.spec = &spec;
	service.previous_spec = old->previous_spec ? &previous : NULL;
	err = transaction_update(c->transaction, &service.base);
	if (!err || err == -ENOMEM)
		return err;
	return error_set(&c->error, -EINVAL, "the change is larger than one transaction of %d MiB; name one service at a time",
			 STORE_TRANSACTION_SIZE_MAX >> 20);
}

static int write_lists(const struct denial *d)
{
	struct change *c = d->change;
	int err = write_pools(d);
	const char *name;
	json_t *texts;

	json_object_foreach (d->lists, name, texts) {
		const Fl__Service *service = service_named(c->view, name);

		if (!err && !service_has_pool(service->spec))
			err = write_tasks_service(c, service, texts);
	}
	if (err)
		return err;
	json_array_clear(c->lines);
	return json_array_extend(c->lines, d->lines) ? -ENOMEM : 0;
}

static void name_command(const struct denial *d)
{
	struct change *c = d->change;
	const bool adds = json_object_size(d->added);
	const size_t count = json_object_size(d->added) + json_object_size(d->removed);
	const char *command = adds ? "deny" : "deny --remove";
	const char *first = json_object_iter_key(json_object_iter(adds ? d->added : d->removed));
	const char *more = count > 1 ? ",..." : "";

	if (c->service)
		change_name(c, "%s %s %s%s", command, c->service, first, more);
	else
		change_name(c, "%s %s%s", command, first, more);
}

static int note_intents(struct change *c, json_t *clients, const char *value)
{
	const Fl__Service *service = NULL;
	const char *client;
	json_t *text;

	if (c->service)
		service = service_named(c->view, c->service) ?: store_get(c->view, STORE_SERVICE, c->service);
	json_object_foreach (clients, client, text)
		if (intents_add(&c->draft, "deny", service ? service->spec->name : NULL, client, value))
			return -ENOMEM;
	return 0;
}

int change_deny(struct change *c)
{
	AUTO_JSON json_t *added = json_object(), *removed = json_object(), *found = json_object(), *lists = json_object();
	AUTO_JSON json_t *lines = json_array();
	const struct denial d = {c, added, removed, found, lists, lines};
	int err = added && removed && found && lists && lines ? read_body(&d) : -ENOMEM;

	if (!err && json_object_size(added))
		err = balancing_check_level(c->view, BALANCING_DENY_LEVEL, ACCESS_DENY_LABEL, &c->error);
	if (!err)
		err = c->service ? edit_named(&d) : edit_all(&d);
	if (!err)
		err = refuse_unknown(&d);
	if (err)
		return err;
	if (note_intents(c, added, "true") || note_intents(c, removed, "false"))
		return -ENOMEM;
	warn_of_nodes(&d);
	c->is_of_servers = true;
	name_command(&d);
	return write_lists(&d);
}
