/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/container/create_order.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/engine/container/create_mounts.h"
#include "agent/engine/container/create_support.h"
#include "agent/worker/port_range.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"
#include "lbtables/rules/balancing.h"

enum { CPU_PERIOD_US = 100000, YEAR_S = 365 * 24 * 3600 };

static json_t *member(const json_t *object, const char *key)
{
	return json_object_get(object, key);
}

static const char *text_of(const json_t *object, const char *key)
{
	const char *text = json_text(object, key);

	return text ? text : "";
}

/* A new reference, for what moves as it is. */
static json_t *moved(const json_t *object, const char *key)
{
	json_t *value = member(object, key);

	return value ? json_incref(value) : json_null();
}

/* -- networks --------------------------------------------------------------------------------- */
static const char *mode_of(const json_t *body)
{
	const char *mode = text_of(member(body, "HostConfig"), "NetworkMode");

	return *mode && strcmp(mode, "default") != 0 ? mode : "bridge";
}

const char *create_order_network(const json_t *body)
{
	static const char *const own[] = {"bridge", "host", "none"};
	const char *mode = mode_of(body);

	for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++) {
		if (!strcmp(mode, own[i]))
			return NULL;
	}
	return mode;
}

/* The worker knows these by their driver; the bridge is what a task has that is on none. */
static json_t *attachments_of(const char *mode)
{
	const char *driver = !strcmp(mode, "none") ? "null" : mode;

	if (strcmp(driver, "null") != 0 && strcmp(driver, "host") != 0)
		return json_array();
	return json_pack("[{s:{s:s, s:{s:s}, s:{s:s}}}]", "Network", "ID", driver, "Spec", "Name",
			 mode, "DriverState", "Name", driver);
}

/* -- ports ------------------------------------------------------------------------------------ */
/* "80", "80/udp" */
static bool read_target(const char *key, long *number, const char **protocol)
{
	char *end;

	*number = strtol(key, &end, 10);
	*protocol = *end == '/' && end[1] ? end + 1 : "tcp";
	return (!*end || *end == '/') && *number >= 1 && *number <= UINT16_MAX;
}

/* An IPv4 address in its mapped form. The node's sockets reach a port of 127.0.0.1 at ::1 too, so that stands for it. */
static bool read_address(const char *text, struct in6_addr *out)
{
	*out = (struct in6_addr){.s6_addr = {[10] = 0xff, 0xff}};
	if (inet_pton(AF_INET, text, &out->s6_addr32[3]) == 1)
		return true;
	if (inet_pton(AF_INET6, text, out) != 1)
		return false;
	if (IN6_IS_ADDR_LOOPBACK(out))
		*out = (struct in6_addr){.s6_addr = {[10] = 0xff, 0xff, 127, 0, 0, 1}};
	return true;
}

static int check_address(const char *text, struct error *error)
{
	struct in6_addr at;

	if (!*text)
		return 0;
	if (!read_address(text, &at))
		return error_set(error, -EINVAL, "invalid IP address: %.60s", text);
	if (!IN6_IS_ADDR_V4MAPPED(&at) && !IN6_IS_ADDR_UNSPECIFIED(&at) && !balancing_is_unicast6(&at))
		return error_set(error, -EINVAL, "-p [%.50s]:...: use [::], or a global or unique local address of this node", text);
	return 0;
}

static bool has_binding(const json_t *list, const char *address, const char *published)
{
	const json_t *binding;
	size_t i;

	json_array_foreach (list, i, binding)
		if (!strcmp(text_of(binding, "HostIp"), address) && !strcmp(text_of(binding, "HostPort"), published))
			return true;
	return false;
}

/* at: an address of the node, or "". */
static int add_port(json_t *ports, const char *key, const char *published, const char *at,
		    struct error *error)
{
	struct port_range range = {0};
	const char *protocol;
	long target;

	if (!read_target(key, &target, &protocol))
		return error_set(error, -EINVAL, "Invalid port specification: \"%.40s\"", key);
	if (*published && !port_range_parse(published, &range))
		return error_set(
		    error, -EINVAL,
		    "invalid host port \"%.40s\" for %.40s: use a port such as 8000, a "
		    "range such as 8000-8010, or none",
		    published, key);
	json_array_append_new(ports, json_pack("{s:s*, s:s, s:i, s:i, s:s, s:s}", "Name",
					       range.last > range.first ? published : NULL,
					       "Protocol", protocol, "TargetPort", (int)target,
					       "PublishedPort", (int)range.first, "PublishMode",
					       "host", "Address", at));
	return 0;
}

static int add_bindings(const json_t *host, json_t *ports, struct error *error)
{
	const char *key;
	json_t *list;
	int rc = 0;

	json_object_foreach (member(host, "PortBindings"), key, list) {
		const json_t *binding;
		size_t i;

		json_array_foreach (list, i, binding) {
			const char *at = text_of(binding, "HostIp"), *published = text_of(binding, "HostPort");

			if (!strcmp(at, "::1") && has_binding(list, "127.0.0.1", published))
				continue;
			rc = rc < 0 ? rc : check_address(at, error);
			rc = rc < 0 ? rc : add_port(ports, key, published, at, error);
		}
		if (!json_array_size(list))
			rc = rc < 0 ? rc : add_port(ports, key, "", "", error);
	}
	return rc;
}

/* ExposedPorts or Volumes, of the image and of the request. */
static json_t *with_image(const struct create_input *input, const char *key)
{
	json_t *all = json_copy(member(input->image, key));

	all = json_is_object(all) ? all : (json_decref(all), json_object());
	json_object_update(all, member(input->body, key));
	return all;
}

static int make_ports(const struct create_input *input, json_t *ports, json_t *warnings,
		      struct error *error)
{
	const json_t *host = member(input->body, "HostConfig");
	AUTO_JSON json_t *exposed = with_image(input, "ExposedPorts");
	const char *key, *mode = mode_of(input->body);
	int rc = add_bindings(host, ports, error);
	json_t *value;

	if (json_is_true(member(host, "PublishAllPorts"))) {
		json_object_foreach (exposed, key, value) {
			if (!member(member(host, "PortBindings"), key))
				rc = rc < 0 ? rc : add_port(ports, key, "", "", error);
		}
	}
	if (rc < 0 || !json_array_size(ports))
		return rc;
	if (!strcmp(mode, "none"))
		return error_set(error, -EINVAL,
				 "-p: a container without a network publishes no port");
	if (!strcmp(mode, "host")) {
		json_array_clear(ports);
		json_array_append_new(warnings,
				      json_string("Published ports are discarded when using "
						  "host network mode"));
	}
	return 0;
}

/* -- the spec --------------------------------------------------------------------------------- */
/* "db:10.0.0.1" as hosts(5) has it. An IPv6 address has colons of its own. */
static int make_hosts(const json_t *host, json_t *hosts, struct error *error)
{
	const json_t *entry;
	size_t i;

	json_array_foreach (member(host, "ExtraHosts"), i, entry) {
		const char *text = json_string_value(entry) ? json_string_value(entry) : "";
		const size_t length = strcspn(text, ":=");

		if (!length || !text[length] || !text[length + 1])
			return error_set(error, -EINVAL, "bad format for add-host: \"%.100s\"",
					 text);
		json_array_append_new(
		    hosts, json_sprintf("%s %.*s", text + length + 1, (int)length, text));
	}
	return 0;
}

static json_int_t nano_cpus(const json_t *host)
{
	const json_int_t nano = json_number_or(host, "NanoCpus", 0);
	const json_int_t quota = json_number_or(host, "CpuQuota", 0);
	const json_int_t period = json_number_or(host, "CpuPeriod", 0);

	if (nano || quota <= 0)
		return nano;
	return (quota < INT64_MAX / NS_PER_S ? quota : INT64_MAX / NS_PER_S) * NS_PER_S /
	       (period > 0 ? period : CPU_PERIOD_US);
}

static int make_resources(const json_t *host, json_t **out, struct error *error)
{
	const json_int_t memory = json_number_or(host, "Memory", 0);
	const json_int_t both = json_number_or(host, "MemorySwap", 0);
	const json_int_t pids = json_number_or(host, "PidsLimit", 0);
	const json_int_t swappiness = json_number_or(host, "MemorySwappiness", -1);

	if (both > 0 && !memory)
		return error_set(
		    error, -EINVAL,
		    "You should always set the Memory limit when using Memoryswap limit, "
		    "see usage");
	if (both > 0 && both < memory)
		return error_set(
		    error, -EINVAL,
		    "Minimum memoryswap limit should be larger than memory limit, see usage");
	*out = json_pack("{s:{s:I, s:I, s:I}}", "Limits", "NanoCPUs", nano_cpus(host),
			 "MemoryBytes", memory, "Pids", pids > 0 ? pids : 0);
	if (both)
		json_object_set_new(*out, "SwapBytes", json_integer(both < 0 ? -1 : both - memory));
	if (swappiness >= 0)
		json_object_set_new(*out, "MemorySwappiness", json_integer(swappiness));
	return 0;
}

static json_t *log_driver(const json_t *host)
{
	const json_t *log = member(host, "LogConfig");

	if (!*text_of(log, "Type") && !json_object_size(member(log, "Config")))
		return json_null();
	return json_pack("{s:s, s:o}", "Name",
			 *text_of(log, "Type") ? text_of(log, "Type") : "json-file", "Options",
			 moved(log, "Config"));
}

static void add_rest(const json_t *body, const json_t *host, json_t *spec)
{
	static const struct {
		const char *from, *to;
	} of_config[] = {{"Image", "Image"},
			 {"Labels", "Labels"},
			 {"Entrypoint", "Command"},
			 {"Cmd", "Args"},
			 {"Hostname", "Hostname"},
			 {"Env", "Env"},
			 {"WorkingDir", "Dir"},
			 {"User", "User"},
			 {"Tty", "TTY"},
			 {"OpenStdin", "OpenStdin"},
			 {"StopSignal", "StopSignal"},
			 {"Healthcheck", "Healthcheck"}},
	  of_host[] = {
	      {"GroupAdd", "Groups"}, {"ReadonlyRootfs", "ReadOnly"}, {"Init", "Init"},
	      {"Sysctls", "Sysctls"}, {"CapAdd", "CapabilityAdd"},    {"CapDrop", "CapabilityDrop"},
	      {"Ulimits", "Ulimits"}, {"OomScoreAdj", "OomScoreAdj"}};

	for (size_t i = 0; i < sizeof(of_config) / sizeof(of_config[0]); i++)
		json_object_set_new(spec, of_config[i].to, moved(body, of_config[i].from));
	for (size_t i = 0; i < sizeof(of_host) / sizeof(of_host[0]); i++)
		json_object_set_new(spec, of_host[i].to, moved(host, of_host[i].from));
	json_object_set_new(spec, "DNSConfig",
			    json_pack("{s:o, s:o, s:o}", "Nameservers", moved(host, "Dns"),
				      "Search", moved(host, "DnsSearch"), "Options",
				      moved(host, "DnsOptions")));
	if (json_is_integer(member(body, "StopTimeout"))) {
		const json_int_t seconds = json_number_or(body, "StopTimeout", 0);

		/* Below 0 means for ever. */
		json_object_set_new(
		    spec, "StopGracePeriod",
		    json_integer((seconds < 0 || seconds > YEAR_S ? YEAR_S : seconds) * NS_PER_S));
	}
}

static int make_spec(const json_t *body, json_t *task, struct error *error)
{
	const json_t *host = member(body, "HostConfig");
	json_t *spec = json_object(), *hosts = json_array(), *mounts = json_array();
	json_t *privileges = json_object(), *resources = NULL;
	int rc;

	json_object_set_new(task, "ContainerSpec", spec);
	json_object_set_new(task, "LogDriver", log_driver(host));
	add_rest(body, host, spec);
	json_object_set_new(spec, "Hosts", hosts);
	json_object_set_new(spec, "Mounts", mounts);
	json_object_set_new(spec, "Privileges", privileges);
	rc = make_hosts(host, hosts, error);
	rc = rc < 0 ? rc : create_mounts(body, mounts, error);
	rc = rc < 0 ? rc : create_privileges(host, privileges, error);
	rc = rc < 0 ? rc : make_resources(host, &resources, error);
	if (resources)
		json_object_set_new(task, "Resources", resources);
	return rc;
}

/* -- what only such containers have ----------------------------------------------------------- */
/* Inspect takes these from the container, because they may differ from the request. */
static bool is_shown_as_it_is(const char *key)
{
	return !strcmp(key, "LogConfig") || !strcmp(key, "MemorySwappiness") ||
	       !strcmp(key, "MaskedPaths") || !strcmp(key, "ReadonlyPaths");
}

/* What `docker inspect` shows as it was given; the rest it finds in the container. */
static char *show(const struct create_input *input)
{
	static const char *const of_config[] = {"AttachStdin", "AttachStdout", "AttachStderr",
						"StdinOnce"};
	static const char *const sets[] = {"ExposedPorts", "Volumes"};
	AUTO_JSON json_t *host = json_object(), *config = json_object(), *shown = NULL;
	const char *key;
	json_t *value;

	json_object_foreach (member(input->body, "HostConfig"), key, value) {
		/* The keys of these say something by themselves: -p 80, --tmpfs /run. */
		const bool has_keys = json_object_size(value) &&
				      (!strcmp(key, "PortBindings") || !strcmp(key, "Tmpfs"));

		if (has_keys || (!create_is_empty(value) && !is_shown_as_it_is(key)))
			json_object_set(host, key, value);
	}
	/* Else those of Binds and Tmpfs would be there again. */
	if (!member(host, "Mounts"))
		json_object_set_new(host, "Mounts", json_null());
	/* These say something even with 0 or [""]. */
	if (json_is_integer(member(input->body, "StopTimeout")))
		json_object_set(config, "StopTimeout", member(input->body, "StopTimeout"));
	if (json_array_size(member(input->body, "Entrypoint")))
		json_object_set(config, "Entrypoint", member(input->body, "Entrypoint"));
	for (size_t i = 0; i < sizeof(of_config) / sizeof(of_config[0]); i++) {
		value = member(input->body, of_config[i]);
		if (!create_is_empty(value))
			json_object_set(config, of_config[i], value);
	}
	for (size_t i = 0; i < sizeof(sets) / sizeof(sets[0]); i++) {
		AUTO_JSON json_t *all = with_image(input, sets[i]);

		if (json_object_size(all))
			json_object_set(config, sets[i], all);
	}
	shown = json_pack("{s:O, s:O}", "Config", config, "HostConfig", host);
	return shown ? json_dumps(shown, JSON_COMPACT) : NULL;
}

static int set_policy(const json_t *host, Fl__OwnContainer *own, struct error *error)
{
	static const char *const known[] = {"", "no", "always", "unless-stopped", "on-failure"};
	const json_t *policy = member(host, "RestartPolicy");
	const char *name = text_of(policy, "Name");
	const json_int_t most = json_number_or(policy, "MaximumRetryCount", 0);
	size_t i = 0;

	while (i < sizeof(known) / sizeof(known[0]) && strcmp(known[i], name) != 0)
		i++;
	if (i == sizeof(known) / sizeof(known[0]))
		return error_set(error, -EINVAL, "invalid restart policy '%.40s'", name);
	if (most && strcmp(name, "on-failure") != 0)
		return error_set(error, -EINVAL,
				 "maximum retry count cannot be used with restart policy '%.40s'",
				 name);
	if (most < 0 || most > UINT32_MAX)
		return error_set(error, -EINVAL, "maximum retry count cannot be negative");
	own->has_remove = true;
	own->remove = json_is_true(member(host, "AutoRemove"));
	if (own->remove && i > 1)
		return error_set(error, -EINVAL,
				 "can't create 'AutoRemove' container with restart policy");
	own->restart = strdup(name);
	own->has_restarts_max = true;
	own->restarts_max = (uint32_t)most;
	return own->restart ? 0 : error_set(error, -ENOMEM, "out of memory");
}

static const json_t *endpoint_of(const json_t *body, const char *network)
{
	const char *name;
	json_t *endpoint;

	json_object_foreach (member(member(body, "NetworkingConfig"), "EndpointsConfig"), name,
			     endpoint) {
		if (create_is_endpoint_of(network, name, endpoint))
			return endpoint;
	}
	return NULL;
}

/* --network-alias, --ip: of a network of the cluster. */
static int set_network(const json_t *body, Fl__OwnContainer *own, struct error *error)
{
	const char *network = create_order_network(body);
	const json_t *endpoint = endpoint_of(body, network);
	const json_t *aliases = member(endpoint, "Aliases"), *alias;
	const char *address = text_of(member(endpoint, "IPAMConfig"), "IPv4Address");
	size_t i;

	if (!network)
		return 0;
	own->network = strdup(network);
	own->address = *address ? strdup(address) : NULL;
	own->aliases = calloc(json_array_size(aliases) + 1, sizeof(*own->aliases));
	if (!own->network || (*address && !own->address) || !own->aliases)
		return error_set(error, -ENOMEM, "out of memory");
	json_array_foreach (aliases, i, alias) {
		const char *text = json_string_value(alias);

		if (!text || !(own->aliases[own->n_aliases] = strdup(text)))
			return error_set(error, -EINVAL, "--network-alias: must be a string");
		own->n_aliases++;
	}
	return 0;
}

static int set_addresses(const json_t *ports, Fl__OwnContainer *own, struct error *error)
{
	json_t *port;
	size_t i;

	own->port_addresses = calloc(json_array_size(ports) + 1, sizeof(*own->port_addresses));
	own->port_addresses6 = calloc(json_array_size(ports) + 1, sizeof(*own->port_addresses6));
	if (!own->port_addresses || !own->port_addresses6)
		return error_set(error, -ENOMEM, "out of memory");
	own->n_port_addresses = own->n_port_addresses6 = json_array_size(ports);
	json_array_foreach (ports, i, port) {
		struct in6_addr at;
		uint8_t *bytes;

		if (!read_address(text_of(port, "Address"), &at))
			continue;
		bytes = malloc(sizeof(at));
		if (!bytes)
			return error_set(error, -ENOMEM, "out of memory");
		own->port_addresses6[i] = (ProtobufCBinaryData){sizeof(at), memcpy(bytes, &at, sizeof(at))};
		/* After a downgrade an IPv6 port must not open in IPv4. */
		own->port_addresses[i] = IN6_IS_ADDR_V4MAPPED(&at) ? at.s6_addr32[3] : htonl(INADDR_LOOPBACK);
	}
	return 0;
}

static int set_own(const struct create_input *input, const json_t *ports, Fl__Task *task,
		   struct error *error)
{
	const json_t *host = member(input->body, "HostConfig");
	const json_int_t shm = json_number_or(host, "ShmSize", 0);
	Fl__OwnContainer *own = malloc(sizeof(*own));

	if (!own)
		return error_set(error, -ENOMEM, "out of memory");
	fl__own_container__init(own);
	task->own = own;
	if (shm < 0)
		return error_set(error, -EINVAL, "SHM size can not be less than 0");
	own->has_privileged = own->has_shm_size = true;
	own->privileged = json_is_true(member(host, "Privileged"));
	own->shm_size = shm;
	own->shown = show(input);
	task->id = strdup(input->id);
	task->name = strdup(input->name);
	if (!own->shown || !task->id || !task->name)
		return error_set(error, -ENOMEM, "out of memory");
	if (set_network(input->body, own, error) < 0 || set_addresses(ports, own, error) < 0)
		return error->code;
	return set_policy(host, own, error);
}

/* -- all of it -------------------------------------------------------------------------------- */
static int decode(const struct json_map *map, const ProtobufCMessageDescriptor *type,
		  const json_t *json, void *out, struct error *error)
{
	ProtobufCMessage *message;
	const int rc = json_map_decode(map, type, json, &message, error);

	if (!rc)
		*(ProtobufCMessage **)out = message;
	return rc;
}

int create_order(const struct json_map *map, const struct create_input *input, Fl__Task **out,
		 json_t **warnings, struct error *error)
{
	AUTO_JSON json_t *ports = json_array(), *said = json_array(), *spec = json_object();
	AUTO_JSON json_t *json = json_pack("{s:O, s:o}", "Spec", spec, "NetworksAttachments",
					   attachments_of(mode_of(input->body)));
	AUTO_JSON json_t *endpoint = json_pack("{s:O}", "Ports", ports);
	Fl__Task *task = NULL;
	int rc = create_check_support(input->body, error);

	rc = rc < 0 ? rc : make_ports(input, ports, said, error);
	rc = rc < 0 ? rc : make_spec(input->body, spec, error);
	rc = rc < 0 ? rc : decode(map, &fl__task__descriptor, json, &task, error);
	rc = rc < 0 ? rc : decode(map, &fl__endpoint__descriptor, endpoint, &task->endpoint, error);
	rc = rc < 0 ? rc : set_own(input, ports, task, error);
	if (rc < 0) {
		if (task)
			fl__task__free_unpacked(task, NULL);
		return rc;
	}
	task->log_driver = task->spec->log_driver;
	task->spec->log_driver = NULL;
	*out = task;
	*warnings = json_incref(said);
	return 0;
}
