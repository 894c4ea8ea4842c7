// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/service/kinds.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/fields.h"

enum { FILE_MODE = 0444, FILE_MODE_MAX = 07777 };

/* An object under construction, given up with its error. */
static json_t *finish(json_t *object, const struct error *error)
{
	if (!error->code)
		return object;
	json_decref(object);
	return NULL;
}

static bool parse_octal(const char *text, json_int_t *mode)
{
	char *end;
	const unsigned long value = strtoul(text, &end, 8);

	*mode = (json_int_t)value;
	return end != text && !*end && value <= FILE_MODE_MAX;
}

/* source=a,target=/b,uid=0,gid=0,mode=0444, or a name alone. */
static json_t *parse_file(const char *text, const char *name_field, const char *what,
			  struct error *error)
{
	const bool alone = !strpbrk(text, "=,");
	AUTO_JSON json_t *fields =
	    alone ? json_pack("{ss}", "source", text) : fields_parse(text, error);
	const char *source = "", *target = "", *uid = "0", *gid = "0", *name;
	json_int_t mode = FILE_MODE;
	json_t *value;

	json_object_foreach (fields, name, value) {
		const char *own = json_string_value(value) ?: "";

		if (!strcmp(name, "source") || !strcmp(name, "src"))
			source = own;
		else if (!strcmp(name, "target"))
			target = own;
		else if (!strcmp(name, "uid"))
			uid = own;
		else if (!strcmp(name, "gid"))
			gid = own;
		else if (strcmp(name, "mode"))
			error_set(error, -EINVAL, "invalid field in %s request: %s", what, name);
		else if (!parse_octal(own, &mode))
			error_set(error, -EINVAL,
				  "invalid mode specified: strconv.ParseUint: parsing \"%.200s\": "
				  "invalid syntax",
				  own);
	}
	if (!error->code && !*source)
		error_set(error, -EINVAL, "source is required");
	if (error->code)
		return NULL;
	return json_pack("{s{ss ss ss sI} ss}", "File", "Name", *target ? target : source, "UID",
			 uid, "GID", gid, "Mode", mode, name_field, source);
}

static json_t *parse_secret(const char *text, struct error *error)
{
	return parse_file(text, "SecretName", "secret", error);
}

static json_t *parse_config(const char *text, struct error *error)
{
	return parse_file(text, "ConfigName", "config", error);
}

/* Where a mount's field goes; the first part says for which type it is. */
static const struct mount_field {
	const char *name, *part, *field;
	char kind; /* 's'tring, 'b'ool, 'p'air, 'd'river, 'z' size, 'm'ode */
} mount_fields[] = {
    {"type", NULL, "Type", 's'},
    {"source", NULL, "Source", 's'},
    {"src", NULL, "Source", 's'},
    {"target", NULL, "Target", 's'},
    {"dst", NULL, "Target", 's'},
    {"destination", NULL, "Target", 's'},
    {"readonly", NULL, "ReadOnly", 'b'},
    {"ro", NULL, "ReadOnly", 'b'},
    {"consistency", NULL, "Consistency", 's'},
    {"bind-propagation", "BindOptions", "Propagation", 's'},
    {"bind-nonrecursive", "BindOptions", "NonRecursive", 'b'},
    {"volume-nocopy", "VolumeOptions", "NoCopy", 'b'},
    {"volume-subpath", "VolumeOptions", "Subpath", 's'},
    {"volume-label", "VolumeOptions", "Labels", 'p'},
    {"volume-driver", "VolumeOptions", "Name", 'd'},
    {"volume-opt", "VolumeOptions", "Options", 'd'},
    {"tmpfs-size", "TmpfsOptions", "SizeBytes", 'z'},
    {"tmpfs-mode", "TmpfsOptions", "Mode", 'm'},
};

static const struct mount_field *find_mount_field(const char *name)
{
	for (size_t i = 0; i < sizeof(mount_fields) / sizeof(mount_fields[0]); i++)
		if (!strcmp(mount_fields[i].name, name))
			return &mount_fields[i];
	return NULL;
}

static json_t *pairs_of(const json_t *value)
{
	AUTO_JSON json_t *list =
	    json_is_array(value) ? json_incref((json_t *)value) : json_pack("[O]", value);
	json_t *object = json_object();

	fields_add_pairs(object, list);
	return object;
}

/* bind-recursive is one word for three switches. */
static void set_recursive(json_t *mount, const char *how, struct error *error)
{
	if (!strcmp(how, "disabled"))
		fields_set_new(mount, "BindOptions", "NonRecursive", json_true());
	else if (!strcmp(how, "writable"))
		fields_set_new(mount, "BindOptions", "ReadOnlyNonRecursive", json_true());
	else if (!strcmp(how, "readonly"))
		fields_set_new(mount, "BindOptions", "ReadOnlyForceRecursive", json_true());
	else if (strcmp(how, "enabled"))
		error_set(error, -EINVAL,
			  "invalid value for bind-recursive: %s (must be \"enabled\", "
			  "\"disabled\", \"writable\", or "
			  "\"readonly\")",
			  how);
}

static json_t *mount_value(const struct mount_field *field, const json_t *value,
			   struct error *error)
{
	const char *text = json_string_value(value) ?: "true";
	struct error ignored = {0};
	json_int_t mode;
	json_t *parsed;

	if (field->kind == 's')
		return json_string(text);
	if (field->kind == 'p')
		return pairs_of(value);
	if (field->kind == 'm' && parse_octal(text, &mode))
		return json_integer(mode);
	parsed = field->kind == 'b'   ? flag_parse_bool(text, &ignored)
		 : field->kind == 'z' ? flag_parse_bytes(text, &ignored)
				      : NULL;
	if (!parsed)
		error_set(error, -EINVAL, "invalid value for %s: %s", field->name, text);
	return parsed;
}

static void set_mount_field(json_t *mount, const char *name, const json_t *value,
			    struct error *error)
{
	const struct mount_field *field = find_mount_field(name);
	json_t *own;

	if (!strcmp(name, "bind-recursive")) {
		set_recursive(mount, json_string_value(value) ?: "", error);
		return;
	}
	if (!field) {
		error_set(error, -EINVAL, "unexpected key '%s' in '%s=%s'", name, name,
			  json_string_value(value) ?: "");
		return;
	}
	if (field->kind == 'd') {
		if (!json_object_get(mount, "VolumeOptions"))
			json_object_set_new(mount, "VolumeOptions", json_object());
		fields_set_new(
		    json_object_get(mount, "VolumeOptions"), "DriverConfig", field->field,
		    *field->field == 'N' ? json_incref((json_t *)value) : pairs_of(value));
		return;
	}
	own = mount_value(field, value, error);
	if (!own || json_is_false(own))
		json_decref(own);
	else if (field->part)
		fields_set_new(mount, field->part, field->field, own);
	else
		json_object_set_new(mount, field->field, own);
}

/* Options of one type do not go with another. */
static void check_mount(const json_t *mount, struct error *error)
{
	static const char *const parts[][3] = {{"BindOptions", "bind", "bind"},
					       {"VolumeOptions", "volume", "volume"},
					       {"TmpfsOptions", "tmpfs", "tmpfs"}};
	const char *type = json_text(mount, "Type");

	if (!json_text(mount, "Target") || !*json_text(mount, "Target"))
		error_set(error, -EINVAL, "target is required");
	for (size_t i = 0; i < 3 && !error->code; i++)
		if (json_object_get(mount, parts[i][0]) && strcmp(type, parts[i][1]))
			error_set(error, -EINVAL, "cannot mix '%s-*' options with mount type '%s'",
				  parts[i][2], type);
}

static json_t *parse_mount(const char *text, struct error *error)
{
	static const char *const alone[] = {"readonly", "ro", "volume-nocopy", "bind-nonrecursive",
					    NULL};
	AUTO_JSON json_t *fields = fields_parse_alone(text, alone, error);
	json_t *mount = json_pack("{ss}", "Type", "volume"), *value;
	const char *name, *source;
	AUTO_FREE char *folder = NULL;

	json_object_foreach (fields, name, value)
		if (!error->code)
			set_mount_field(mount, name, value, error);
	if (!error->code)
		check_mount(mount, error);
	if (error->code)
		return finish(mount, error);
	source = json_text(mount, "Source");
	if (source && *source == '.' && !strcmp(json_text(mount, "Type"), "bind")) {
		folder = realpath(".", NULL);
		source += strspn(source, "./");
		json_object_set_new(
		    mount, "Source",
		    json_sprintf("%s%s%s", folder ?: "", *source ? "/" : "", source));
	}
	if (json_object_get(json_object_get(mount, "VolumeOptions"), "Subpath") &&
	    !json_object_get(json_object_get(mount, "VolumeOptions"), "DriverConfig"))
		fields_set_new(mount, "VolumeOptions", "DriverConfig", json_object());
	return mount;
}

static bool parse_port_number(const char *text, size_t length, long *first, long *last)
{
	char *end;

	*first = *last = strtol(text, &end, 10);
	if (end == text || !isdigit((unsigned char)*text))
		return false;
	if (*end == '-' && end < text + length && isdigit((unsigned char)end[1]))
		*last = strtol(end + 1, &end, 10);
	return end == text + length && *first <= *last && *last <= 65535;
}

static json_t *make_port(const char *protocol, long target, long published, const char *mode)
{
	json_t *port = json_pack("{ss sI}", "Protocol", protocol, "TargetPort", (json_int_t)target);

	if (published)
		json_object_set_new(port, "PublishedPort", json_integer(published));
	json_object_set_new(port, "PublishMode", json_string(mode));
	return port;
}

/* published=8000,target=80,protocol=tcp,mode=ingress */
static json_t *parse_port_fields(const char *text, struct error *error)
{
	AUTO_JSON json_t *fields = fields_parse(text, error);
	const char *protocol = "tcp", *mode = "ingress", *name;
	long target = 0, published = 0, last;
	json_t *value;

	json_object_foreach (fields, name, value) {
		const char *own = json_string_value(value) ?: "";
		const bool is_target = !strcmp(name, "target");

		if (error->code)
			break;
		if (!strcmp(name, "protocol")) {
			protocol = own;
			if (strcmp(own, "tcp") && strcmp(own, "udp") && strcmp(own, "sctp"))
				error_set(error, -EINVAL, "invalid protocol value '%s'", own);
		} else if (!strcmp(name, "mode")) {
			mode = own;
			if (strcmp(own, "ingress") && strcmp(own, "host"))
				error_set(error, -EINVAL,
					  "invalid publish mode value (%s): must be either "
					  "'ingress' or 'host'",
					  own);
		} else if (!is_target && strcmp(name, "published")) {
			error_set(error, -EINVAL, "invalid field key: %s", name);
		} else if (!parse_port_number(own, strlen(own), is_target ? &target : &published,
					      &last) ||
			   last != (is_target ? target : published)) {
			error_set(error, -EINVAL,
				  "invalid %s port (%s): value must be an integer: invalid syntax",
				  name, own);
		}
	}
	if (!error->code && !target)
		error_set(error, -EINVAL, "missing mandatory field 'target'");
	return error->code ? NULL : json_pack("[o]", make_port(protocol, target, published, mode));
}

/* [PUBLISHED:]TARGET[/PROTOCOL], each of them perhaps a range: a port for each number. */
static json_t *parse_port(const char *text, struct error *error)
{
	const size_t length = strcspn(text, "/");
	const char *colon = memrchr(text, ':', length), *target = colon ? colon + 1 : text;
	const char *protocol = text[length] ? text + length + 1 : "tcp";
	long first, last, host = 0, host_last = 0;
	json_t *ports;

	if (strchr(text, '='))
		return parse_port_fields(text, error);
	if (colon && memchr(text, ':', (size_t)(colon - text)))
		error_set(error, -EINVAL, "hostip is not supported");
	else if (!parse_port_number(target, length - (size_t)(target - text), &first, &last))
		error_set(error, -EINVAL, "invalid containerPort: %.*s",
			  (int)(length - (size_t)(target - text)), target);
	else if (colon > text &&
		 !parse_port_number(text, (size_t)(colon - text), &host, &host_last))
		error_set(error, -EINVAL, "invalid hostPort: %.*s", (int)(colon - text), text);
	else if (strcmp(protocol, "tcp") && strcmp(protocol, "udp") && strcmp(protocol, "sctp"))
		error_set(error, -EINVAL, "invalid proto: %s", protocol);
	else if (host && last != first && last - first != host_last - host)
		error_set(error, -EINVAL,
			  "invalid ranges specified for container and host Ports: %s and %.*s",
			  target, (int)(colon - text), text);
	if (error->code)
		return NULL;
	ports = json_array();
	for (long i = 0; i <= (host && last == first ? host_last - host : last - first); i++)
		json_array_append_new(ports, make_port(protocol, last == first ? first : first + i,
						       host ? host + i : 0, "ingress"));
	return ports;
}

/* name=a,alias=b,driver-opt=c=d, or a name alone. */
static json_t *parse_network(const char *text, struct error *error)
{
	AUTO_JSON json_t *fields =
	    strchr(text, '=') ? fields_parse(text, error) : json_pack("{ss}", "name", text);
	json_t *network = json_object(), *value;
	const char *name;

	json_object_foreach (fields, name, value) {
		if (!strcmp(name, "name"))
			json_object_set(network, "Target", value);
		else if (!strcmp(name, "alias"))
			json_object_set_new(network, "Aliases",
					    json_is_array(value) ? json_incref(value)
								 : json_pack("[O]", value));
		else if (!strcmp(name, "driver-opt"))
			json_object_set_new(network, "DriverOpts", pairs_of(value));
		else
			error_set(error, -EINVAL, "invalid field key %s", name);
	}
	if (!error->code && !json_text(network, "Target"))
		error_set(error, -EINVAL, "network name/id is not specified");
	return finish(network, error);
}

static json_t *parse_ulimit(const char *text, struct error *error)
{
	static const char *const names[] = {"core",    "cpu",      "data",   "fsize",      "locks",
					    "memlock", "msgqueue", "nice",   "nofile",     "nproc",
					    "rss",     "rtprio",   "rttime", "sigpending", "stack"};
	const size_t length = strcspn(text, "=");
	char *end, *hard_end;
	long long soft, hard;
	bool known = false;

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		known |= strlen(names[i]) == length && !memcmp(names[i], text, length);
	if (!text[length]) {
		error_set(error, -EINVAL, "invalid ulimit argument: %.200s", text);
		return NULL;
	}
	if (!known) {
		error_set(error, -EINVAL, "invalid ulimit type: %.*s", (int)length, text);
		return NULL;
	}
	soft = hard = strtoll(text + length + 1, &end, 10);
	hard_end = end;
	if (*end == ':')
		hard = strtoll(end + 1, &hard_end, 10);
	if (end == text + length + 1 || *hard_end) {
		error_set(error, -EINVAL, "strconv.ParseInt: parsing \"%.200s\": invalid syntax",
			  text + length + 1);
		return NULL;
	}
	if (hard != -1 && soft > hard) {
		error_set(error, -EINVAL,
			  "ulimit soft limit must be less than or equal to hard limit: %lld > %lld",
			  soft, hard);
		return NULL;
	}
	return json_pack("{ss% sI sI}", "Name", text, length, "Hard", (json_int_t)hard, "Soft",
			 (json_int_t)soft);
}

static json_t *parse_preference(const char *text, struct error *error)
{
	const char *equals = strchr(text, '=');

	if (!equals || strchr(equals + 1, '='))
		error_set(error, -EINVAL,
			  "placement preference must be of the format \"<strategy>=<arg>\"");
	else if (strncmp(text, "spread=", 7))
		error_set(error, -EINVAL,
			  "unsupported placement preference %.*s (only spread is supported)",
			  (int)(equals - text), text);
	return error->code ? NULL : json_pack("{s{ss}}", "Spread", "SpreadDescriptor", equals + 1);
}

static json_t *parse_resource(const char *text, struct error *error)
{
	const size_t length = strcspn(text, "=");
	char *end = NULL;
	const long long value = text[length] ? strtoll(text + length + 1, &end, 10) : 0;

	if (!text[length])
		error_set(error, -EINVAL,
			  "invalid generic-resource format `%.200s` expected `name=value`", text);
	else if (end == text + length + 1 || *end)
		error_set(error, -EINVAL,
			  "invalid generic-resource request `%.200s`, Named Generic Resources is "
			  "not supported for "
			  "service create or update",
			  text);
	return error->code ? NULL
			   : json_pack("{s{ss% sI}}", "DiscreteResourceSpec", "Kind", text, length,
				       "Value", (json_int_t)value);
}

/* net_admin is CAP_NET_ADMIN. */
static json_t *parse_capability(const char *text, struct error *error)
{
	char upper[64];

	snprintf(upper, sizeof(upper), "%s%s",
		 strncasecmp(text, "CAP_", 4) && strcasecmp(text, "ALL") ? "CAP_" : "", text);
	for (char *at = upper; *at; at++)
		*at = (char)toupper((unsigned char)*at);
	return flag_parse_string(upper, error);
}

static json_t *parse_credential(const char *text, struct error *error)
{
	const bool file = !strncmp(text, "file://", 7),
		   registry = !strncmp(text, "registry://", 11);

	if (!file && !registry) {
		error_set(error, -EINVAL,
			  "invalid credential spec: value must be prefixed with \"file://\", or "
			  "\"registry://\"");
		return NULL;
	}
	return json_pack("{s{ss ss ss} sn sb}", "CredentialSpec", "Config", "", "File",
			 file ? text + 7 : "", "Registry", registry ? text + 11 : "",
			 "SELinuxContext", "NoNewPrivileges", 0);
}

const struct flag_kind flag_port = {"port", parse_port, true};
const struct flag_kind flag_mount = {"mount", parse_mount, true};
const struct flag_kind flag_secret = {"secret", parse_secret, true};
const struct flag_kind flag_config = {"config", parse_config, true};
const struct flag_kind flag_network = {"network", parse_network, true};
const struct flag_kind flag_ulimit = {"ulimit", parse_ulimit, true};
const struct flag_kind flag_preference = {"pref", parse_preference, true};
const struct flag_kind flag_resource = {"list", parse_resource, true};
const struct flag_kind flag_capability = {"list", parse_capability, true};
const struct flag_kind flag_credential = {"credential-spec", parse_credential, false};
