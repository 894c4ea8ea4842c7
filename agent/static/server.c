/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/static/server.h"

#include <errno.h>
#include <string.h>

#include "agent/resolver/lookup.h"
#include "agent/static/field.h"
#include "agent/static/health.h"
#include "control/base/duration.h"
#include "control/base/nanoseconds.h"
#include "dataplane/library/rules.h"
#include "lbtables/director/director.h"

void mesh_servers_keys(const char **keys)
{
	while (*keys)
		keys++;
	SERVER_OPTIONS_FOR_EACH (option)
		*keys++ = option->key;
	*keys = NULL;
}

static const char *first_given(const struct json_place *object, const char *const *keys)
{
	for (; *keys; keys++)
		if (json_object_get(object->value, *keys))
			return *keys;
	return NULL;
}

/* Refuses the first of these keys that the object has. */
static int refuse_keys(const struct json_place *object, const char *const *keys, const char *why)
{
	const char *key = first_given(object, keys);
	struct json_place place;

	if (!key)
		return 0;
	place = json_place_member(object, key);
	return json_place_error(&place, -EINVAL, "%s", why);
}

int mesh_servers_recognize(const struct json_place *place, bool has_nodes, struct static_service *service)
{
	static const char *const namespace_keys[] = {"interface", "mac", "gateway", NULL};
	static const char *const server_keys[] = {"port", "forward", "check", "backup", NULL};
	static const char only_servers[] = "applies only to servers, which are backends without \"node\"; remove one of the two";
	const struct json_place backends = json_place_member(place, "backends");
	const char *service_keys[SERVER_OPTIONS_MAX] = {NULL};

	mesh_servers_keys(service_keys);
	service->has_servers = !has_nodes || first_given(place, service_keys);
	for (size_t i = 0; i < json_array_size(backends.value); i++) {
		const struct json_place item = json_place_item(&backends, i);
		const struct json_place node = json_place_member(&item, "node");
		const bool is_server = !json_place_given(&node);
		int rc;

		if (!json_is_object(item.value))
			return json_place_object(&item, server_keys);
		if (!is_server && !has_nodes)
			return json_place_error(&node, -EINVAL,
						"the file has no \"nodes\"; for an ordinary server, give only its \"address\"");
		if (i && is_server != service->has_servers)
			return json_place_error(&node, -EINVAL,
						"%s, unlike in backends[0]; a service has either servers (without "
						"\"node\") or network namespaces (with it), so make two services",
						is_server ? "missing" : "given");
		service->has_servers = is_server;
		rc = is_server ? refuse_keys(&item, namespace_keys,
					     "applies only to a network namespace on a node; add \"node\", or remove "
					     "this key for an ordinary server")
			       : refuse_keys(&item, server_keys, only_servers);
		if (rc < 0)
			return rc;
	}
	return service->has_servers ? 0 : refuse_keys(place, service_keys, only_servers);
}

static int read_forward(const struct json_place *object, uint8_t *forward)
{
	static const char *const words[] = {"fullnat", "nat", "dr", "ipip", "gue", NULL};
	static const uint8_t values[] = {LB_FORWARD_FULLNAT, LB_FORWARD_NAT, LB_FORWARD_DR, LB_FORWARD_IPIP, LB_FORWARD_GUE};
	const struct json_place place = json_place_member(object, "forward");
	unsigned int choice;
	int rc;

	if (!json_place_given(&place))
		return 0;
	rc = json_place_choice(&place, words, &choice);
	if (rc == 0)
		*forward = values[choice];
	return rc;
}

static int check_boolean(const struct json_place *place)
{
	if (json_place_given(place) && !json_is_boolean(place->value))
		return json_place_error(place, -EINVAL, "must be true or false, without quotes");
	return 0;
}

static int read_limits(const struct json_place *object, struct static_backend *server)
{
	static const struct json_range range = {1, MESH_CONNECTIONS_MAX, "a number of connections", NULL};
	const struct json_place limit = json_place_member(object, "max_connections");
	const struct json_place backup = json_place_member(object, "backup");
	int64_t number = 0;
	int rc = 0;

	if (json_place_given(&limit))
		rc = json_place_integer(&limit, &range, &number);
	if (rc == 0)
		rc = check_boolean(&backup);
	server->max_connections = (uint32_t)number;
	server->backup = json_is_true(backup.value);
	return rc;
}

static int read_host(const struct json_place *address, const struct json_place *port, struct static_backend *server)
{
	const char *text = json_string_value(address->value) ?: "";
	struct host_port at;

	if (!host_is_name(text) || !host_port_parse(text, &at))
		return mesh_field_server_address(address, &server->address);
	if (name_is_srv(text) && json_place_given(port))
		return json_place_error(port, -EINVAL, "the SRV records of %s have the ports; remove it", json_shown(text).text);
	server->name = strdup(at.host);
	return server->name ? 0 : json_place_error(address, -ENOMEM, "not enough memory to read it");
}

int mesh_servers_read_name(struct static_backend *server, struct error *error)
{
	const struct json_shown shown = json_shown(server->name);
	struct host_port at;

	if (!host_is_name(server->name) || !host_port_parse(server->name, &at))
		return error_set(error, -EINVAL,
				 "backends[%u].name: \"%s\" is no name in DNS; use the fields address and port for those",
				 server->position, shown.text);
	if (name_is_srv(at.host) && server->port)
		return error_set(error, -EINVAL, "backends[%u].port: the SRV records of %s have the ports; leave it 0",
				 server->position, shown.text);
	memcpy(server->name, at.host, strlen(at.host) + 1);
	return 0;
}

/* The library takes a check as text. */
static int read_check(const struct json_place *place, const struct check_spec *of_service, struct check_spec **spec, char **text)
{
	const int rc = mesh_health_read(place, of_service, spec);

	if (rc < 0 || !json_place_given(place))
		return rc;
	*text = json_dumps(place->value, JSON_COMPACT);
	if (!*text)
		return json_place_error(place, -ENOMEM, "not enough memory to read it");
	return 0;
}

static int read_server(const struct json_place *place, const struct static_service *service, struct static_backend *server)
{
	static const char *const keys[] = {"address", "port",   "weight",          "state", "forward",
					   "check",   "backup", "max_connections", "node",  NULL};
	const struct json_place address = json_place_member(place, "address");
	const struct json_place port = json_place_member(place, "port");
	const struct json_place check = json_place_member(place, "check");
	int rc = json_place_object(place, keys);

	if (rc == 0)
		rc = read_host(&address, &port, server);
	if (rc == 0 && json_place_given(&port))
		rc = mesh_field_port(&port, &server->port);
	if (rc == 0)
		rc = mesh_field_setting(place, 0, server);
	if (rc == 0)
		rc = read_forward(place, &server->forward);
	if (rc == 0)
		rc = read_limits(place, server);
	if (rc == 0)
		rc = read_check(&check, service->check, &server->check, &server->check_text);
	return rc;
}

static int read_servers(const struct json_place *place, struct static_service *service)
{
	int rc =
	    json_place_list(place, 0, LB_POOL_SERVERS_MAX, sizeof(*service->backends), &service->backends, &service->backend_count);

	for (size_t i = 0; i < service->backend_count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);
		struct static_backend *server = &service->backends[i];

		server->node = MESH_NO_NODE;
		server->position = (uint32_t)i;
		server->forward = service->forward;
		rc = read_server(&item, service, server);
	}
	return rc;
}

static int read_sources(const struct json_place *place, struct static_service *service)
{
	int rc =
	    json_place_list(place, 1, LB_POOL_SOURCES_MAX, sizeof(*service->sources), &service->sources, &service->source_count);

	for (uint32_t i = 0; rc == 0 && i < service->source_count; i++) {
		const struct json_place item = json_place_item(place, i);

		rc = mesh_field_any_address(&item, &service->sources[i]);
	}
	return rc;
}

static int read_timeout(const struct json_place *timeouts, const char *key, uint32_t *seconds)
{
	const struct json_place place = json_place_member(timeouts, key);
	const char *text = json_string_value(place.value);
	struct error error;
	int64_t ns;

	if (!json_place_given(&place))
		return 0;
	if (!text || duration_parse(text, &ns, &error) || ns < NS_PER_S || ns > MESH_TIMEOUT_S_MAX * NS_PER_S)
		return json_place_error(&place, -EINVAL,
					"must be a duration from 1s to 720h, with its unit, such as \"90s\" or \"3h\"");
	*seconds = (uint32_t)((ns + NS_PER_S - 1) / NS_PER_S);
	return 0;
}

int mesh_servers_read_timeouts(const struct json_place *place, uint32_t *tcp_s, uint32_t *udp_s)
{
	static const char *const keys[] = {"tcp", "udp", NULL};

	return json_place_object(place, keys) ?: read_timeout(place, "tcp", tcp_s) ?: read_timeout(place, "udp", udp_s);
}

static int read_option(const struct json_place *place, const struct server_option *option, struct director_options *to)
{
	unsigned int value = 0;
	int64_t number = 0;
	int rc;

	if (option->kind == SERVER_OPTION_SWITCH) {
		rc = check_boolean(place);
		value = json_is_true(place->value);
	} else if (option->kind == SERVER_OPTION_CHOICE) {
		rc = json_place_choice(place, option->words, &value);
	} else {
		rc = json_place_integer(place, &(struct json_range){option->min, option->max, option->noun, NULL}, &number);
		value = (unsigned int)number;
	}
	if (rc == 0)
		server_option_set(option, value, to);
	return rc;
}

static int read_options(const struct json_place *service, struct director_options *to)
{
	const struct json_place timeouts = json_place_member(service, "timeouts");
	int rc = 0;

	SERVER_OPTIONS_FOR_EACH (option) {
		const struct json_place place = json_place_member(service, option->key);

		if (rc == 0 && server_option_is_simple(option) && json_place_given(&place))
			rc = read_option(&place, option, to);
	}
	if (rc == 0 && json_place_given(&timeouts))
		rc = mesh_servers_read_timeouts(&timeouts, &to->tcp_timeout_s, &to->udp_timeout_s);
	return rc;
}

/* The rules cannot see a key that has its default value. */
static int refuse_mesh_options(const struct json_place *place, const struct static_service *service)
{
	static const char *const returns[] = {"return", NULL}, *const cookies[] = {"syn_cookies", NULL};

	if (!service->backend_count) /* then they do no harm, and older files have them */
		return 0;
	return first_given(place, returns) ? refuse_keys(place, returns, MESH_SERVERS_NO_RETURN)
					   : refuse_keys(place, cookies, MESH_SERVERS_NO_COOKIES);
}

int mesh_servers_read(const struct json_place *place, struct static_service *service)
{
	const struct json_place check = json_place_member(place, "check");
	const struct json_place backends = json_place_member(place, "backends");
	const struct json_place sources = json_place_member(place, "sources");
	struct error error;
	int rc;

	service->forward = LB_FORWARD_FULLNAT;
	rc = read_forward(place, &service->forward) ?: read_options(place, &service->server_options);
	if (rc == 0)
		rc = read_check(&check, NULL, &service->check, &service->check_text);
	if (rc == 0)
		rc = read_servers(&backends, service);
	if (rc == 0 && json_place_given(&sources))
		rc = read_sources(&sources, service);
	if (rc == 0 && mesh_health_finish(service, &error))
		rc = json_place_error(place, error.code, "%s", error.message);
	return rc < 0 ? rc : refuse_mesh_options(place, service);
}
