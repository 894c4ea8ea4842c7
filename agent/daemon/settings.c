/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/settings.h"

#include <errno.h>
#include <getopt.h>
#include <libgen.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/image/registry/insecure.h"
#include "agent/metrics/server.h"
#include "agent/network/access_file.h"
#include "control/base/json_file.h"
#include "agent/page/guard.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "dataplane/connection_log.h"
#include "dataplane/dataplane.h"

enum kind { TEXT, LIST, FLAG, LEVEL };

/* Each is a flag and, unless it says how to read settings, a key of the file. */
struct setting {
	const char *name, *argument, *help;
	size_t offset;
	char letter;
	enum kind kind;
	bool flag_only;
};

#define AT(member) offsetof(struct settings, member)

static const struct setting table[] = {
    {"host", "URL", "Engine API listen address (default: unix:///run/fairlead/fairlead.sock)", AT(hosts), 'H', LIST, false},
    {"docker-socket", "PATH", "also listen here unless dockerd does; none: off (default: /var/run/docker.sock)", AT(docker_socket),
     0, TEXT, false},
    {"tlsverify", NULL, "require client certificates signed by --tlscacert on tcp://", AT(tls_verify), 0, FLAG, false},
    {"tlscacert", "FILE", "CA certificate for verifying clients", AT(tls_ca), 0, TEXT, false},
    {"tlscert", "FILE", "TLS certificate of the daemon", AT(tls_certificate), 0, TEXT, false},
    {"tlskey", "FILE", "TLS key of the daemon", AT(tls_key), 0, TEXT, false},
    {"page-addr", "HOST:PORT", "listen address of the live page, e.g. 127.0.0.1:9324 (default: off)", AT(page_address), 0, TEXT,
     false},
    {"page-token-file", "FILE", "file with the access token of the live page", AT(page_token_file), 0, TEXT, false},
    {"state-dir", "DIR", "persistent state: images, volumes, certificates, Raft log (default: /var/lib/fairlead)", AT(state_dir), 0,
     TEXT, false},
    {"run-dir", "DIR", "runtime state, which a reboot may delete (default: /run/fairlead)", AT(run_dir), 0, TEXT, false},
    {"uplink", "NAME", "interface towards clients and nodes (default: the one with the node's address)", AT(uplink), 0, TEXT,
     false},
    {"uplink-mode", "MODE", "hook on the uplink: xdp, tc, or auto to choose by the NIC (default: auto)", AT(uplink_mode), 0, TEXT,
     false},
    {"dataplane", "NAME", "xdp, or dpdk: fairlead-dpdk also forwards packets to other nodes (default: xdp)", AT(dataplane), 0, TEXT,
     false},
    {"dpdk", "ARGS", "arguments for fairlead-dpdk, e.g. \"--cores 2,3 --huge\"", AT(dpdk), 0, TEXT, false},
    {"pin-dir", "DIR", "directory of the pinned BPF objects (default: /sys/fs/bpf/fairlead)", AT(pin_dir), 0, TEXT, false},
    {"socket-cgroup", "DIR", "cgroup v2 in which processes reach published ports at localhost (default: the root)",
     AT(socket_cgroup), 0, TEXT, false},
    {"access-rules", "FILE", "access rules for published ports; reloaded on SIGHUP (default: " ACCESS_FILE ")", AT(access_rules), 0,
     TEXT, false},
    {"connection-log", "FILE", "for the services with \"log\": a full path, or journal (default: journal)", AT(connection_log), 0,
     TEXT, false},
    {"member-address", "HOST:PORT", "Raft listen address (default: 0.0.0.0:7946)", AT(member_address), 0, TEXT, false},
    {"metrics-addr", "HOST:PORT", "listen address of /metrics for Prometheus, e.g. 127.0.0.1:9323 (default: off)",
     AT(metrics_address), 0, TEXT, false},
    {"label", "KEY=VALUE", "engine label, for constraints on engine.labels.KEY", AT(labels), 0, LIST, false},
    {"node-generic-resource", "KIND=VALUE", "resource that tasks can reserve, e.g. ssd=4, or gpu=ID1 and gpu=ID2",
     AT(generic_resources), 0, LIST, false},
    {"insecure-registry", "HOST", "allow plain HTTP or an untrusted certificate for this registry or CIDR range",
     AT(insecure_registries), 0, LIST, false},
    {"registry-ca", "FILE", "CA certificates for verifying registries", AT(registry_ca), 0, TEXT, false},
    {"no-containers", NULL, "only balance: run no tasks, and need no crun, images or nftables", AT(no_containers), 0, FLAG, false},
    {"no-probes", NULL, "do not probe the ways to the servers; health checks and doctor still do", AT(no_probes), 0, FLAG, false},
    {"check-commands", "DIR", "directory of the programs that health checks of servers may run (default: none)", AT(check_commands),
     0, TEXT, false},
    {"crun", "PROGRAM", "OCI runtime (default: crun)", AT(crun), 0, TEXT, false},
    {"cgroup-parent", "PATH", "parent cgroup of containers (default: that of fairlead-containers.service)", AT(cgroup_parent), 0,
     TEXT, false},
    {"log-level", "LEVEL", "debug, info, warn or error (default: info)", AT(log_level), 'l', LEVEL, false},
    {"config-file", "FILE", "JSON configuration file (default: " SETTINGS_FILE ")", AT(file), 0, TEXT, true},
    {"last-good-config", "FILE", "keep a copy of the configuration file here, and start with it if that is invalid", AT(last_good),
     0, TEXT, true},
    {"validate", NULL, "validate the configuration and exit", AT(check), 0, FLAG, true},
    {"cleanup", NULL, "stop all containers, remove their mounts and the data plane, and exit", AT(cleanup), 0, FLAG, true},
    {"version", NULL, "print the version and exit", AT(version), 'v', FLAG, true},
    {"help", NULL, "print this help and exit", AT(help), 'h', FLAG, true},
};
enum { SETTINGS = sizeof(table) / sizeof(table[0]) };

static const char *const levels[] = {"debug", "info", "warn", "error", NULL};

static int set_level(enum log_level *level, const char *text, struct error *error)
{
	for (int i = 0; levels[i]; i++) {
		if (strcmp(levels[i], text))
			continue;
		*level = (enum log_level)i;
		return 0;
	}
	return error_set(error, -EINVAL, "invalid logging level: %.40s (debug, info, warn, error)",
			 text);
}

static int add(const char **list, const char *text, const char *name, struct error *error)
{
	for (int i = 0; i < SETTINGS_LIST_MAX; i++) {
		if (list[i])
			continue;
		list[i] = text;
		return 0;
	}
	return error_set(error, -E2BIG, "more than %d times \"%s\"", SETTINGS_LIST_MAX, name);
}

static int set(struct settings *settings, const struct setting *setting, const char *text,
	       struct error *error)
{
	void *at = (char *)settings + setting->offset;

	switch (setting->kind) {
	case TEXT:
		*(const char **)at = text;
		return 0;
	case FLAG:
		*(bool *)at = true;
		return 0;
	case LIST:
		return add(at, text, setting->name, error);
	case LEVEL:
		return set_level(at, text, error);
	}
	return 0;
}

static int read_flags(int argc, char **argv, struct settings *settings, bool *given,
		      struct error *error)
{
	struct option options[SETTINGS + 1] = {0};
	char letters[2 * SETTINGS + 1] = "";
	size_t length = 0;
	int option, rc = 0;

	for (int i = 0; i < SETTINGS; i++) {
		const struct setting *s = &table[i];

		options[i] = (struct option){s->name, s->argument ? required_argument : no_argument,
					     NULL, s->letter ? s->letter : 256 + i};
		if (s->letter)
			letters[length++] = s->letter;
		if (s->letter && s->argument)
			letters[length++] = ':';
	}
	while (!rc && (option = getopt_long(argc, argv, letters, options, NULL)) != -1) {
		int i = 0;

		if (option == '?')
			return error_set(error, -EINVAL, "see fairleadd --help");
		while (options[i].val != option)
			i++;
		given[i] = true;
		rc = set(settings, &table[i], optarg, error);
	}
	if (!rc && optind < argc)
		return error_set(error, -EINVAL,
				 "unexpected argument \"%.100s\"; see fairleadd --help",
				 argv[optind]);
	return rc;
}

static int read_list(struct settings *settings, const struct setting *setting, const json_t *value,
		     const char *file, struct error *error)
{
	const json_t *item;
	size_t i;
	int rc = 0;

	json_array_foreach (value, i, item) {
		if (!json_is_string(item))
			break;
		rc = rc ? rc : set(settings, setting, json_string_value(item), error);
	}
	if (!json_is_array(value) || i < json_array_size(value))
		return error_set(error, -EINVAL, "%s: \"%s\" is to be a list of texts", file,
				 setting->name);
	return rc;
}

/* What dockerd calls a list in its file is known here too. */
static const char *own_name(const char *key)
{
	static const char *const names[][2] = {{"hosts", "host"},
					       {"labels", "label"},
					       {"insecure-registries", "insecure-registry"},
					       {"node-generic-resources", "node-generic-resource"}};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (!strcmp(names[i][0], key))
			return names[i][1];
	}
	return key;
}

static int read_key(struct settings *settings, const char *key, const json_t *value,
		    const bool *given, const char *file, struct error *error)
{
	int i = 0;

	while (i < SETTINGS && (table[i].flag_only || strcmp(table[i].name, own_name(key))))
		i++;
	if (i == SETTINGS)
		return error_set(
		    error, -EINVAL,
		    "%s: the following directives don't match any configuration option: "
		    "%.60s",
		    file, key);
	if (table[i].kind == LIST)
		return read_list(settings, &table[i], value, file, error);
	if (given[i])
		return error_set(
		    error, -EINVAL,
		    "%s: the following directives are specified both as a flag and in the "
		    "configuration file: %s",
		    file, key);
	if (table[i].kind == FLAG) {
		if (!json_is_boolean(value))
			return error_set(error, -EINVAL, "%s: \"%s\" is to be true or false", file,
					 key);
		*(bool *)((char *)settings + table[i].offset) = json_is_true(value);
		return 0;
	}
	if (!json_is_string(value))
		return error_set(error, -EINVAL, "%s: \"%s\" is to be a text", file, key);
	return set(settings, &table[i], json_string_value(value), error);
}

static int read_file(struct settings *settings, const bool *given, struct error *error)
{
	const struct json_file_name name = json_file_name(settings->file);
	json_t *document = NULL;
	json_t *value;
	const char *key;
	char *bytes = NULL;
	size_t length;
	int rc = json_file_read(settings->file, 1 << 20, &bytes, &length, error);

	if (!rc)
		rc = json_file_parse(bytes, length, name.text, &document, error);
	free(bytes);
	if (!rc && !json_is_object(document))
		rc = error_set(error, -EINVAL, "%s: it is to be an object", name.text);
	if (rc) {
		json_decref(document);
		return rc;
	}
	settings->document = document;
	json_object_foreach (document, key, value)
		rc = rc ? rc : read_key(settings, key, value, given, name.text, error);
	return rc;
}

/* Who reaches the Engine API is root on this machine. */
static int check_host(const struct settings *s, const char *host, struct error *error)
{
	if (!strncmp(host, SETTINGS_UNIX, strlen(SETTINGS_UNIX)))
		return 0;
	if (strncmp(host, SETTINGS_TCP, strlen(SETTINGS_TCP)) != 0)
		return error_set(error, -EINVAL,
				 "--host %.100s: the Engine API answers at unix://PATH and, with "
				 "--tlsverify, at tcp://HOST:PORT",
				 host);
	if (s->tls_verify && s->tls_ca && s->tls_certificate && s->tls_key)
		return 0;
	return error_set(error, -EINVAL,
			 "--host %.100s: whoever reached it would be root on this machine. Let in "
			 "only clients that have a certificate: --tlsverify --tlscacert FILE "
			 "--tlscert FILE --tlskey FILE (%s is missing)",
			 host,
			 !s->tls_verify        ? "--tlsverify"
			 : !s->tls_ca          ? "--tlscacert"
			 : !s->tls_certificate ? "--tlscert"
					       : "--tlskey");
}

static int check_registries(const char **list, struct error *error)
{
	int rc = 0;

	for (; !rc && *list; list++)
		rc = insecure_registry_check(*list, list, error);
	return rc;
}

static bool is_number(const char *text, int64_t *number)
{
	char *end;

	*number = strtoll(text, &end, 10);
	return end != text && !*end;
}

int64_t settings_resource_amount(const char *resource)
{
	int64_t amount;

	return is_number(strchr(resource, '=') + 1, &amount) ? amount : -1;
}

/* An amount is of the kind alone: there are no names beside it. */
static int check_resources(const char *const *list, struct error *error)
{
	for (size_t i = 0; list[i]; i++) {
		const char *equals = strchr(list[i], '=');
		const size_t kind = equals ? (size_t)(equals - list[i]) + 1 : 0;
		int64_t amount;

		if (kind < 2 || !equals[1] || strchr(equals + 1, '='))
			return error_set(error, -EINVAL,
					 "could not parse GenericResource: incorrect term %.100s, "
					 "missing '=' or malformed expression",
					 list[i]);
		if (is_number(equals + 1, &amount) && amount == INT64_MAX)
			return error_set(
			    error, -EINVAL,
			    "could not parse GenericResource: %.100s is too large an amount",
			    list[i]);
		if (is_number(equals + 1, &amount) && amount < 0)
			return error_set(error, -EINVAL,
					 "could not parse GenericResource: cannot ask for negative "
					 "resource %.*s",
					 (int)kind - 1, list[i]);
		for (size_t j = 0; j < i; j++)
			if (!strncmp(list[i], list[j], kind) &&
			    (settings_resource_amount(list[i]) >= 0 ||
			     settings_resource_amount(list[j]) >= 0))
				return error_set(error, -EINVAL,
						 "could not parse GenericResource: mixed discrete "
						 "and named resources in expression '%.100s'",
						 list[i]);
	}
	return 0;
}

/* Names of nodes and services, images and traffic are nobody else's business. */
static int check_page(const struct settings *s, struct error *error)
{
	const bool has_certificates =
	    s->tls_verify && s->tls_ca && s->tls_certificate && s->tls_key;
	bool is_loopback;

	if (!s->page_address)
		return s->page_token_file
			   ? error_set(error, -EINVAL,
				       "--page-token-file is for --page-addr, which is not "
				       "set")
			   : 0;
	if (guard_read_address(s->page_address, &is_loopback, error))
		return error->code;
	if (is_loopback || s->page_token_file || has_certificates)
		return 0;
	return error_set(
	    error, -EINVAL,
	    "--page-addr %.100s: whoever reached it would see all nodes and services. Ask "
	    "readers for a token, --page-token-file FILE, or for a certificate, --tlsverify "
	    "--tlscacert FILE --tlscert FILE --tlskey FILE; or keep the page on this machine, "
	    "--page-addr 127.0.0.1:9324",
	    s->page_address);
}

static int check_docker_socket(const char *path, struct error *error)
{
	if (!path || *path == '/' || !strcmp(path, SETTINGS_NONE))
		return 0;
	return error_set(error, -EINVAL,
			 "--docker-socket %.100s: the full path of a socket, or \"none\"", path);
}

static int check_data_plane(const struct settings *s, struct error *error)
{
	enum dp_uplink_mode mode;
	struct error why;

	if (s->connection_log && dp_log_check_destination(s->connection_log, &why))
		return error_set(error, -EINVAL, "--connection-log: %.200s", why.message);
	if (s->uplink_mode && !dp_uplink_mode_parse(s->uplink_mode, &mode))
		return error_set(error, -EINVAL, "--uplink-mode %.40s: auto, xdp and tc are known", s->uplink_mode);
	if (s->dataplane && strcmp(s->dataplane, "xdp") != 0 && strcmp(s->dataplane, "dpdk") != 0)
		return error_set(error, -EINVAL, "--dataplane %.40s: xdp and dpdk are known", s->dataplane);
	return 0;
}

static void set_default(const char **at, const char *text)
{
	if (!*at)
		*at = text;
}

/* Adds the file and the defaults to the flags, and checks the whole. */
static int complete(struct settings *settings, const bool *given, struct error *error)
{
	struct metrics_address metrics;
	int rc = 0;

	if (settings->file && !settings->help && !settings->version)
		rc = read_file(settings, given, error);
	for (size_t i = 0; !rc && settings->hosts[i]; i++)
		rc = check_host(settings, settings->hosts[i], error);
	if (!rc)
		rc = check_docker_socket(settings->docker_socket, error);
	if (!rc && settings->check_commands && (*settings->check_commands != '/' || access(settings->check_commands, X_OK)))
		rc = error_set(error, -EINVAL, "--check-commands %.100s: give the full path of a directory that exists",
			       settings->check_commands);
	if (!rc && settings->metrics_address)
		rc = metrics_address_parse(settings->metrics_address, &metrics, error);
	if (!rc)
		rc = check_page(settings, error);
	if (!rc)
		rc = check_resources(settings->generic_resources, error);
	if (!rc)
		rc = check_registries(settings->insecure_registries, error);
	if (!rc)
		rc = check_data_plane(settings, error);
	set_default(&settings->state_dir, "/var/lib/fairlead");
	set_default(&settings->run_dir, "/run/fairlead");
	set_default(&settings->member_address, "0.0.0.0:7946");
	set_default(&settings->crun, "crun");
	set_default(&settings->docker_socket, SETTINGS_DOCKER_SOCKET);
	set_default(&settings->dataplane, "xdp");
	set_default(&settings->uplink_mode, "auto");
	return rc;
}

/* False: the copy is missing or no better, and settings stay as they are. */
static bool take_last_good(struct settings *settings, const struct settings *flags, const bool *given, const struct error *why)
{
	struct settings former = *flags;

	former.file = flags->last_good;
	if (complete(&former, given, &(struct error){0})) {
		settings_release(&former);
		return false;
	}
	error_set(&former.refusal, why->code, "%s; the last good version of %s is in force: correct the file, and restart",
		  why->message, flags->file);
	settings_release(settings);
	*settings = former;
	return true;
}

int settings_read(int argc, char **argv, struct settings *settings, struct error *error)
{
	bool given[SETTINGS] = {0};
	struct settings flags;
	bool may_fall_back;
	int rc;

	*settings = (struct settings){.log_level = LOG_INFO};
	rc = read_flags(argc, argv, settings, given, error);
	if (rc)
		return rc;
	if (!settings->file && !access(SETTINGS_FILE, F_OK))
		settings->file = SETTINGS_FILE;
	flags = *settings;
	may_fall_back = flags.last_good && !flags.check && flags.file && !access(flags.file, F_OK);
	rc = complete(settings, given, error);
	if (rc && may_fall_back && take_last_good(settings, &flags, given, error))
		return 0;
	return rc;
}

static bool serves_tcp(const struct settings *s)
{
	for (size_t i = 0; s->hosts[i]; i++)
		if (!strncmp(s->hosts[i], SETTINGS_TCP, strlen(SETTINGS_TCP)))
			return true;
	return false;
}

static bool serves_page_to_others(const struct settings *s)
{
	bool is_loopback;

	return s->page_address && !guard_read_address(s->page_address, &is_loopback, &(struct error){0}) && !is_loopback;
}

void settings_each_unused(const struct settings *s, void (*warn)(const char *text))
{
	static const char no_tls[] = "without a tcp:// --host, or a --page-addr beyond loopback";
	static const char no_containers[] = "with --no-containers";
	static const char token[] = "without a tcp:// --host, because the page asks for its token";
	const bool lacks_tls = !serves_tcp(s) && !serves_page_to_others(s);
	const bool asks_only_for_token = !lacks_tls && !serves_tcp(s) && s->page_token_file;
	const struct {
		const char *name, *condition;
		bool is_unused;
	} rules[] = {
	    {"dpdk", "without --dataplane dpdk", s->dpdk && strcmp(s->dataplane, "dpdk") != 0},
	    {"tlsverify", no_tls, lacks_tls && s->tls_verify},
	    {"tlscacert", no_tls, lacks_tls && s->tls_ca},
	    {"tlscert", no_tls, lacks_tls && s->tls_certificate},
	    {"tlskey", no_tls, lacks_tls && s->tls_key},
	    {"tlsverify", token, asks_only_for_token && s->tls_verify},
	    {"tlscacert", token, asks_only_for_token && s->tls_ca},
	    {"crun", no_containers, s->no_containers && strcmp(s->crun, "crun") != 0},
	    {"cgroup-parent", no_containers, s->no_containers && s->cgroup_parent},
	    {"node-generic-resource", no_containers, s->no_containers && s->generic_resources[0]},
	};

	for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++) {
		char text[160];

		if (!rules[i].is_unused)
			continue;
		snprintf(text, sizeof(text), "--%s has no effect %s", rules[i].name, rules[i].condition);
		warn(text);
	}
}

static bool file_holds(const char *path, const char *text)
{
	AUTO_FREE char *bytes = NULL;
	size_t length;

	return !durable_read(path, strlen(text), &bytes, &length) && !strcmp(bytes, text);
}

static int write_copy(const char *path, const char *text)
{
	AUTO_FREE char *folder = strdup(path), *name = strdup(path);

	if (!folder || !name || !text)
		return -ENOMEM;
	if (file_holds(path, text))
		return 0;
	return durable_write(dirname(folder), basename(name), text, strlen(text), 0600);
}

int settings_keep(const struct settings *settings, struct error *error)
{
	AUTO_FREE char *text = NULL;
	int rc;

	if (!settings->last_good || settings->refusal.code)
		return 0;
	text = settings->document ? json_dumps(settings->document, JSON_INDENT(2)) : strdup("{}");
	rc = write_copy(settings->last_good, text);
	if (!rc)
		return 0;
	unlink(settings->last_good); /* it has settings that were given up */
	return error_set(error, rc,
			 "cannot write %s: %s; repair that and restart, or a boot with an invalid configuration file fails",
			 settings->last_good, strerror(-rc));
}

void settings_release(struct settings *settings)
{
	json_decref(settings->document);
	settings->document = NULL;
}

void settings_usage(void)
{
	printf("Usage: fairleadd [OPTIONS]\n"
	       "       fairleadd --static FILE ...   run a load balancer from a file, without a cluster\n"
	       "\n"
	       "Runs a node. `fairlead swarm init` or `fairlead swarm join` adds it to a cluster.\n"
	       "If dockerd runs on this host too: export "
	       "DOCKER_HOST=unix:///run/fairlead/fairlead.sock\n\n");
	for (int i = 0; i < SETTINGS; i++) {
		const struct setting *s = &table[i];
		char left[64];

		snprintf(left, sizeof(left), "%c%c%c --%s%s%s", s->letter ? '-' : ' ',
			 s->letter ? s->letter : ' ', s->letter ? ',' : ' ', s->name,
			 s->argument ? " " : "", s->argument ? s->argument : "");
		printf("  %-33s %s\n", left, s->help);
	}
}
