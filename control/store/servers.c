// SPDX-License-Identifier: BSD-2-Clause
#include "control/store/servers.h"

#include <errno.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/host_port.h"
#include "control/base/json_auto.h"
#include "lbtables/rules/access.h"
#include "lbtables/rules/server_options.h"

#define LABEL(name)  BALANCING_LABEL_PREFIX name
#define CHECKS_LABEL LABEL("check.")

enum { RANGE_MIN = 3 }; /* ports in a row that are written as a range */

/* WORD: "30s", 5 or true. LIST: "a,b" for ["a", "b"]. PAIRS: "a=1,b" for {"a": 1, "b": true}. */
enum form { WORD, LIST, PAIRS, JSON };

struct row {
	const char *label, *key;
	enum form form;
};

/* These two apply to tasks too. */
static const struct row allow_row = {ACCESS_LABEL, "allow", LIST};
static const struct row deny_row = {ACCESS_DENY_LABEL, "deny", LIST};
static const struct row ring_size_row = {LABEL("ring-size"), "ring_size", WORD};
/* The first applies to tasks too. */
static const struct row cluster_rows[] = {
    {BALANCING_FAMILIES_LABEL, "families", LIST},
    {LABEL("timeouts"), "timeouts", PAIRS},
    {LABEL("vips"), "vips", LIST},
    {LABEL("floating"), "floating", LIST},
    {LABEL("sync"), "sync", WORD},
    {LABEL("sync-port"), "sync_port", WORD},
    {SERVERS_LIMITS_LABEL, "limits", PAIRS},
    {0},
};

static struct row row_of(const struct balancing_option *option)
{
	return (struct row){option->label, option->key, option->is_list ? LIST : WORD};
}

static struct row row_of_server_option(const struct server_option *option)
{
	static const enum form forms[] = {[SERVER_OPTION_LIST] = LIST, [SERVER_OPTION_PAIRS] = PAIRS, [SERVER_OPTION_JSON] = JSON};

	return (struct row){option->label, option->key, forms[option->kind]};
}

static bool has_row(const struct row *rows, const char *key)
{
	while (rows->label && strcmp(rows->label, key) != 0)
		rows++;
	return rows->label;
}

/* What follows the prefix, or NULL. */
static const char *after(const char *prefix, const char *key)
{
	return strncmp(key, prefix, strlen(prefix)) ? NULL : key + strlen(prefix);
}

uint32_t servers_label_level(const char *key)
{
	if (after(SERVERS_LABEL, key) || after(CHECKS_LABEL, key))
		return BALANCING_SERVERS_LEVEL;
	if (!strcmp(key, SERVERS_ORDER_LABEL)) /* an older node can direct such a service */
		return BALANCING_SERVERS_LEVEL;
	if (!strcmp(key, SERVERS_APPLIED_LABEL) || !strcmp(key, ring_size_row.label))
		return BALANCING_SERVERS_LEVEL;
	SERVER_OPTIONS_FOR_EACH (option)
		if (!strcmp(key, option->label))
			return option->level ?: BALANCING_SERVERS_LEVEL;
	return 0;
}

bool servers_is_label(const char *key)
{
	return servers_label_level(key);
}

bool servers_is_cluster_label(const char *key)
{
	return has_row(cluster_rows + 1, key);
}

bool service_has_pool(const Fl__ServiceSpec *spec)
{
	for (size_t i = 0; spec && i < spec->n_labels; i++)
		if (servers_is_label(spec->labels[i]->key))
			return true;
	return false;
}

static json_t *read_word(const char *text)
{
	if (!strcmp(text, "true") || !strcmp(text, "false"))
		return json_boolean(*text == 't');
	if (*text && !text[strspn(text, "0123456789")])
		return json_integer(strtoll(text, NULL, 10));
	return json_string(text);
}

/* These two cut the text into its words. */
static json_t *read_list(char *text)
{
	json_t *list = json_array();

	while (text) {
		const char *word = strsep(&text, ", ");

		if (*word)
			json_array_append_new(list, json_string(word));
	}
	return list;
}

static json_t *read_pairs(char *text)
{
	json_t *pairs = json_object();

	while (text) {
		char *value = strsep(&text, ", ");
		const char *name = strsep(&value, "=");

		if (*name)
			json_object_set_new(pairs, name, value ? read_word(value) : json_true());
	}
	return pairs;
}

/* Text that is no JSON stays a string, which the parser refuses. */
static json_t *read_value(const char *text, enum form form)
{
	AUTO_FREE char *copy = NULL;

	if (form == WORD)
		return read_word(text);
	if (form == JSON)
		return json_loads(text, JSON_REJECT_DUPLICATES, NULL) ?: json_string(text);
	copy = strdup(text);
	return form == LIST ? read_list(copy) : read_pairs(copy);
}

static void read_row(struct row row, Fl__KeyValue *const *labels, size_t count, json_t *to)
{
	for (size_t i = 0; row.key && i < count; i++)
		if (!strcmp(labels[i]->key, row.label))
			json_object_set_new(to, row.key, read_value(labels[i]->value ?: "", row.form));
}

/* How many ports in a row have one protocol, ascending numbers, and themselves as their targets. */
static size_t run_length(Fl__PortConfig *const *ports, size_t count)
{
	for (size_t run = 0; run < count; run++) {
		const Fl__PortConfig *port = ports[run];

		if (port->protocol != ports[0]->protocol || port->published_port != ports[0]->published_port + run)
			return run;
		if (port->target_port != port->published_port)
			return run;
	}
	return count;
}

static json_t *read_port(const Fl__PortConfig *first, size_t count)
{
	json_t *port = json_pack("{sI}", "published", (json_int_t)first->published_port);

	if (count > 1)
		json_object_set_new(port, "published",
				    json_sprintf("%u-%zu", first->published_port, first->published_port + count - 1));
	if (first->target_port != first->published_port)
		json_object_set_new(port, "target", json_integer(first->target_port));
	if (first->protocol == FL__PORT_CONFIG__PROTOCOL__UDP)
		json_object_set_new(port, "protocol", json_string("udp"));
	else if (first->protocol != FL__PORT_CONFIG__PROTOCOL__TCP)
		json_object_set_new(port, "protocol", json_string("sctp"));
	return port;
}

static json_t *read_ports(const Fl__EndpointSpec *endpoint)
{
	json_t *ports = json_array();
	size_t i = 0;

	while (endpoint && i < endpoint->n_ports) {
		size_t count = run_length(endpoint->ports + i, endpoint->n_ports - i);

		if (count < RANGE_MIN)
			count = 1;
		json_array_append_new(ports, read_port(endpoint->ports[i], count));
		i += count;
	}
	return ports;
}

static int compare_labels(const void *a, const void *b)
{
	return strverscmp((*(Fl__KeyValue *const *)a)->key, (*(Fl__KeyValue *const *)b)->key);
}

/* by_name: the servers so far, by what follows SERVERS_LABEL. Both ignore other labels. */
static int read_server(const Fl__KeyValue *label, json_t *by_name, struct error *error)
{
	const char *name = after(SERVERS_LABEL, label->key);
	AUTO_JSON json_t *keys = NULL, *server = NULL;
	struct host_port at;

	if (!name)
		return 0;
	keys = read_value(label->value ?: "", PAIRS);
	if (!host_port_parse(name, &at) || json_object_get(keys, "address") || json_object_get(keys, "port"))
		return error_set(error, -EINVAL,
				 "label %.128s: name the server in the label's key, as in " SERVERS_LABEL "10.0.0.11:80=weight=2",
				 label->key);
	server = json_pack("{ss so*}", "address", at.host, "port", at.port ? json_integer(at.port) : NULL);
	if (json_object_update(server, keys) || json_object_set(by_name, name, server))
		return error_set(error, -ENOMEM, "out of memory");
	return 0;
}

static int read_own_check(const Fl__KeyValue *label, const json_t *by_name, struct error *error)
{
	const char *name = after(CHECKS_LABEL, label->key);

	if (!name)
		return 0;
	if (!json_object_get(by_name, name))
		return error_set(error, -EINVAL,
				 "label %.128s: there is no label " SERVERS_LABEL "%.128s; add that, or remove this", label->key,
				 name);
	if (json_object_set_new(json_object_get(by_name, name), "check", read_value(label->value ?: "", JSON)))
		return error_set(error, -ENOMEM, "out of memory");
	return 0;
}

/* `docker service update` adds and removes servers without touching the order. Those that it lacks come last. */
static int put_in_order(const Fl__ServiceSpec *spec, json_t *by_name, json_t *servers)
{
	AUTO_JSON json_t *read = json_object();
	json_t *listed, *server;
	const char *name;
	size_t i;

	read_row((struct row){SERVERS_ORDER_LABEL, "order", LIST}, spec->labels, spec->n_labels, read);
	json_array_foreach (json_object_get(read, "order"), i, listed) {
		server = json_object_get(by_name, json_string_value(listed));
		if (server && json_array_append(servers, server))
			return -ENOMEM;
		json_object_del(by_name, json_string_value(listed));
	}
	json_object_foreach (by_name, name, server)
		if (json_array_append(servers, server))
			return -ENOMEM;
	return 0;
}

static int read_servers(const Fl__ServiceSpec *spec, json_t *servers, struct error *error)
{
	AUTO_FREE Fl__KeyValue **labels = (Fl__KeyValue **)calloc(spec->n_labels + 1, sizeof(Fl__KeyValue *));
	AUTO_JSON json_t *by_name = json_object();
	int err = 0;

	if (!labels || !by_name || !servers)
		return error_set(error, -ENOMEM, "out of memory");
	for (size_t i = 0; i < spec->n_labels; i++)
		labels[i] = spec->labels[i];
	qsort((void *)labels, spec->n_labels, sizeof(Fl__KeyValue *), compare_labels);
	for (size_t i = 0; !err && i < spec->n_labels; i++)
		err = read_server(labels[i], by_name, error);
	for (size_t i = 0; !err && i < spec->n_labels; i++)
		err = read_own_check(labels[i], by_name, error);
	if (!err && put_in_order(spec, by_name, servers))
		return error_set(error, -ENOMEM, "out of memory");
	return err;
}

json_t *servers_entry(const Fl__ServiceSpec *spec, struct error *error)
{
	const Fl__Placement *placement = spec->task_template ? spec->task_template->placement : NULL;
	AUTO_JSON json_t *entry = json_pack("{ss so}", "name", spec->name, "ports", read_ports(spec->endpoint_spec)),
			 *constraints = json_array();

	for (size_t i = 0; placement && i < placement->n_constraints; i++)
		json_array_append_new(constraints, json_string(placement->constraints[i]));
	if (json_array_size(constraints))
		json_object_set(entry, "constraints", constraints);
	BALANCING_FOR_EACH (option)
		read_row(row_of(option), spec->labels, spec->n_labels, entry);
	read_row(allow_row, spec->labels, spec->n_labels, entry);
	read_row(deny_row, spec->labels, spec->n_labels, entry);
	read_row(ring_size_row, spec->labels, spec->n_labels, entry);
	SERVER_OPTIONS_FOR_EACH (option)
		read_row(row_of_server_option(option), spec->labels, spec->n_labels, entry);
	json_object_set_new(entry, "backends", json_array());
	if (read_servers(spec, json_object_get(entry, "backends"), error))
		return NULL;
	return steal_ptr(&entry);
}

json_t *servers_denied(const Fl__ServiceSpec *spec)
{
	AUTO_JSON json_t *entry = json_object();

	read_row(deny_row, spec->labels, spec->n_labels, entry);
	return json_incref(json_object_get(entry, deny_row.key));
}

json_t *servers_file(const Fl__ClusterSpec *spec)
{
	json_t *file = json_object();

	for (const struct row *row = cluster_rows; spec && row->label; row++)
		read_row(*row, spec->labels, spec->n_labels, file);
	json_object_set_new(file, "services", json_array());
	return file;
}

static void print_value(json_t *value, enum form form, FILE *out)
{
	const char *key;
	size_t count = 0;
	json_t *item;

	if (json_is_string(value)) {
		fputs(json_string_value(value), out);
	} else if (form == LIST) {
		json_array_foreach (value, count, item)
			fprintf(out, "%s%s", count ? "," : "", json_string_value(item));
	} else if (form == PAIRS) {
		json_object_foreach (value, key, item) {
			fprintf(out, "%s%s", count ? "," : "", key);
			count++;
			if (json_is_true(item))
				continue;
			fputc('=', out);
			print_value(item, WORD, out);
		}
	} else {
		json_dumpf(value, out, JSON_ENCODE_ANY | JSON_COMPACT);
	}
}

/* value NULL removes the label. */
static void write_label(const char *label, json_t *value, enum form form, json_t *labels)
{
	AUTO_FREE char *text = NULL;
	size_t size;
	FILE *out = value ? open_memstream(&text, &size) : NULL;

	json_object_del(labels, label);
	if (!out)
		return;
	print_value(value, form, out);
	if (!fclose(out))
		json_object_set_new(labels, label, json_string(text));
}

static void write_row(struct row row, const json_t *from, json_t *labels)
{
	if (row.key)
		write_label(row.label, json_object_get(from, row.key), row.form, labels);
}

static void write_server(json_t *server, const char *name, json_t *labels)
{
	AUTO_JSON json_t *keys = json_copy(server);
	char label[sizeof(SERVERS_LABEL) + sizeof(struct host_port_text)];

	json_object_del(keys, "address");
	json_object_del(keys, "port");
	json_object_del(keys, "check");
	snprintf(label, sizeof(label), SERVERS_LABEL "%s", name);
	write_label(label, keys, PAIRS, labels);
	snprintf(label, sizeof(label), CHECKS_LABEL "%s", name);
	write_label(label, json_object_get(server, "check"), JSON, labels);
}

static void write_servers(const json_t *servers, json_t *labels)
{
	AUTO_JSON json_t *order = json_array();
	struct host_port_text previous = {""};
	bool is_sorted = true;
	json_t *server;
	size_t i;

	json_array_foreach (servers, i, server) {
		struct host_port_text name;
		struct host_port at;

		if (!host_port_parse(json_text(server, "address"), &at))
			continue;
		at.port = (uint16_t)json_number_or(server, "port", 0);
		name = host_port_text(&at);
		write_server(server, name.text, labels);
		json_array_append_new(order, json_string(name.text));
		if (strverscmp(previous.text, name.text) > 0)
			is_sorted = false;
		previous = name;
	}
	write_label(SERVERS_ORDER_LABEL, is_sorted ? NULL : order, LIST, labels);
}

void servers_write_denied(json_t *denied, json_t *labels)
{
	write_label(deny_row.label, json_array_size(denied) ? denied : NULL, deny_row.form, labels);
}

void servers_write_labels(const json_t *entry, json_t *labels)
{
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe (labels, next, key, value)
		if (after(SERVERS_LABEL, key) || after(CHECKS_LABEL, key))
			json_object_del(labels, key);
	BALANCING_FOR_EACH (option)
		write_row(row_of(option), entry, labels);
	write_row(allow_row, entry, labels);
	servers_write_denied(json_object_get(entry, deny_row.key), labels);
	write_row(ring_size_row, entry, labels);
	SERVER_OPTIONS_FOR_EACH (option)
		write_row(row_of_server_option(option), entry, labels);
	write_servers(json_object_get(entry, "backends"), labels);
	json_object_foreach (labels, key, value)
		if (servers_is_label(key))
			return;
	json_object_set_new(labels, LABEL("forward"), json_string("fullnat")); /* it keeps its pool */
}

void servers_write_cluster_labels(const json_t *file, json_t *labels)
{
	for (const struct row *row = cluster_rows; row->label; row++)
		write_row(*row, file, labels);
}

bool servers_copy_flows(const Fl__ClusterSpec *spec)
{
	AUTO_JSON json_t *settings = servers_file(spec);

	return !json_is_false(json_object_get(settings, "sync"));
}

struct servers_limits servers_limits(const Fl__ClusterSpec *spec)
{
	AUTO_JSON json_t *settings = servers_file(spec);
	const json_t *limits = json_object_get(settings, "limits");

	return (struct servers_limits){.flows = (uint32_t)json_number_or(limits, "flows", 0),
				       .slots = (uint32_t)json_number_or(limits, "slots", 0),
				       .backends = (uint32_t)json_number_or(limits, "backends", 0)};
}
