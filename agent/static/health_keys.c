/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/static/health_keys.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "agent/checks/pattern.h"
#include "agent/static/field.h"
#include "control/base/duration.h"
#include "control/base/nanoseconds.h"

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

static int read_duration(const struct json_place *place, uint32_t min_ms, uint32_t *ms)
{
	const char *text = json_string_value(place->value);
	struct error error;
	int64_t ns;

	if (!text || duration_parse(text, &ns, &error) || ns < min_ms * NS_PER_MS || ns > CHECK_INTERVAL_MS_MAX * NS_PER_MS)
		return json_place_error(place, -EINVAL,
					"must be a duration from %ums to 1h, with its unit, such as "
					"\"2s\" or \"500ms\"",
					min_ms);
	*ms = (uint32_t)(ns / NS_PER_MS);
	return 0;
}

static int read_streak(const struct json_place *place, uint16_t *streak)
{
	static const struct json_range range = {1, CHECK_STREAK_MAX, "a number of checks", NULL};
	int64_t number;
	int rc = json_place_integer(place, &range, &number);

	if (rc == 0)
		*streak = (uint16_t)number;
	return rc;
}

static int read_flag(const struct json_place *place, bool *flag)
{
	if (!json_is_boolean(place->value))
		return json_place_error(place, -EINVAL, "must be true or false, without quotes");
	*flag = json_is_true(place->value);
	return 0;
}

enum { PROXY_YES = 1, PROXY_NO }; /* until mesh_health_follow_proxy */

static int read_proxy_protocol(const struct json_place *place, struct check_spec *spec)
{
	bool flag = false;
	const int rc = read_flag(place, &flag);

	spec->request.proxy_protocol = flag ? PROXY_YES : PROXY_NO;
	return rc;
}

/* Pads with zeros. */
static int read_text(const struct json_place *place, char *to, size_t size)
{
	const char *text;
	int rc = json_place_string(place, &text);

	if (rc < 0)
		return rc;
	if (!text[0] || strlen(text) >= size)
		return json_place_error(place, -EINVAL, "has %zu bytes; must have 1 to %zu", strlen(text), size - 1);
	memset(to, 0, size);
	strcpy(to, text);
	return 0;
}

static int refuse(const struct json_place *place, const char *cure)
{
	return json_place_error(place, -EINVAL, "\"%s\" %s", json_shown(json_string_value(place->value)).text, cure);
}

static bool consists_of(const char *text, const char *characters)
{
	return !text[strspn(text, characters)];
}

static int read_interval(const struct json_place *place, struct check_spec *spec)
{
	struct check_timing *timing = &spec->timing;
	const bool follows = check_timeout_follows_interval(timing);
	int rc = read_duration(place, CHECK_INTERVAL_MS_MIN, &timing->interval_ms);

	if (follows)
		timing->timeout_ms = check_default_timeout_ms(timing->interval_ms);
	return rc;
}

static int read_timeout(const struct json_place *place, struct check_spec *spec)
{
	return read_duration(place, CHECK_TIMEOUT_MS_MIN, &spec->timing.timeout_ms);
}

static int read_retry_interval(const struct json_place *place, struct check_spec *spec)
{
	return read_duration(place, CHECK_INTERVAL_MS_MIN, &spec->timing.retry_ms);
}

static int read_rise(const struct json_place *place, struct check_spec *spec)
{
	return read_streak(place, &spec->timing.rise);
}

static int read_fall(const struct json_place *place, struct check_spec *spec)
{
	return read_streak(place, &spec->timing.fall);
}

/* The node itself connects, so loopback is as good as any address. */
static int read_address(const struct json_place *place, struct check_spec *spec)
{
	return mesh_field_server_address(place, &spec->address);
}

static int read_source(const struct json_place *place, struct check_spec *spec)
{
	return mesh_field_any_address(place, &spec->source);
}

static int read_port(const struct json_place *place, struct check_spec *spec)
{
	return mesh_field_port(place, &spec->request.port);
}

static int read_path(const struct json_place *place, struct check_spec *spec)
{
	char *path = spec->request.path;
	int rc = read_text(place, path, sizeof(spec->request.path));

	if (rc == 0 && (path[0] != '/' || !consists_of(path, ALPHANUMERIC "/?%-._~!$&'()*+,;=:@[]|")))
		return refuse(place, "is not a URL's path; begin with \"/\", and write blanks and "
				     "special characters as %20 and the like");
	return rc;
}

/* A name, an IPv4 address, or an IPv6 address in brackets (RFC 3986, section 3.2.2). */
static const char *skip_host(const char *host)
{
	const char *end = *host == '[' ? strchr(host, ']') : NULL;
	char inside[CHECK_TEXT_SIZE];
	struct in6_addr address;

	if (!end)
		return host + strspn(host, ALPHANUMERIC "-._");
	snprintf(inside, sizeof(inside), "%.*s", (int)(end - host - 1), host + 1);
	return inet_pton(AF_INET6, inside, &address) == 1 ? end + 1 : host;
}

static bool is_optional_port(const char *text)
{
	if (*text != ':')
		return !*text;
	return text[1] && consists_of(text + 1, "0123456789");
}

static int read_host(const struct json_place *place, struct check_spec *spec)
{
	char *host = spec->request.host;
	int rc = read_text(place, host, sizeof(spec->request.host));
	const char *rest = skip_host(host);

	if (rc == 0 && (rest == host || !is_optional_port(rest)))
		return refuse(place, "is not a host; write a name such as \"www.example.com\", or an IPv6 address in brackets");
	return rc;
}

static int read_method(const struct json_place *place, struct check_spec *spec)
{
	int rc = read_text(place, spec->request.method, sizeof(spec->request.method));

	if (rc == 0 && !consists_of(spec->request.method, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
		return refuse(place, "is not a method; use capitals, such as \"HEAD\"");
	return rc;
}

/* Values can be secrets, so no message repeats them. */
static int read_header(const struct json_place *place, struct check_bytes *headers)
{
	char line[CHECK_LONG_SIZE + 1];
	const char *value;
	int rc = json_place_string(place, &value);

	if (rc < 0)
		return rc;
	if (!place->key[0] || !consists_of(place->key, ALPHANUMERIC "-_"))
		return json_place_error(place, -EINVAL, "is not a header's name; use letters, digits and \"-\"");
	if (!strcasecmp(place->key, "host"))
		return json_place_error(place, -EINVAL, "use the check's key \"host\" instead");
	if (consists_of(value, " \t") || strpbrk(value, "\r\n"))
		return json_place_error(place, -EINVAL, "must be one line of text");
	snprintf(line, sizeof(line), "%s: %s", place->key, value);
	if (!check_bytes_add_string(headers, line))
		return json_place_error(place, -EINVAL, "the headers have more than %d bytes in all", CHECK_LONG_SIZE);
	return 0;
}

static int read_headers(const struct json_place *place, struct check_spec *spec)
{
	const char *name;
	json_t *value;

	if (!json_is_object(place->value))
		return json_place_error(place, -EINVAL, "must be an object, such as {\"Accept\": \"text/plain\"}");
	memset(&spec->request.headers, 0, sizeof(spec->request.headers));
	json_object_foreach (place->value, name, value) {
		const struct json_place header = json_place_member(place, name);
		int rc = read_header(&header, &spec->request.headers);

		if (rc < 0)
			return rc;
	}
	return 0;
}

static int read_status_range(const struct json_place *place, struct check_request *request)
{
	const char *text = json_string_value(place->value);
	long long first = json_integer_value(place->value), last = first;

	if (text && consists_of(text, "0123456789-")) {
		char *end;

		first = last = strtoll(text, &end, 10);
		if (*end == '-')
			last = strtoll(end + 1, &end, 10);
		if (*end)
			first = 0;
	}
	if (first < CHECK_STATUS_MIN || first > last || last > CHECK_STATUS_MAX)
		return json_place_error(place, -EINVAL,
					"must be a status from 100 to 599, a range, or a list such "
					"as [\"200-299\", 401]");
	check_statuses_add(request, (unsigned int)first, (unsigned int)last);
	return 0;
}

static int read_status(const struct json_place *place, struct check_spec *spec)
{
	const size_t count = json_array_size(place->value);
	int rc = 0;

	memset(spec->request.statuses, 0, sizeof(spec->request.statuses));
	if (!count)
		return read_status_range(place, &spec->request);
	for (size_t i = 0; i < count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);

		rc = read_status_range(&item, &spec->request);
	}
	return rc;
}

/* Text, or hex digits if the key ends in _hex. */
static int read_bytes(const struct json_place *place, struct check_bytes *to)
{
	char text[2 * CHECK_LONG_SIZE + 1];
	const bool hex = strstr(place->key, "_hex");
	int rc = read_text(place, text, hex ? sizeof(text) : CHECK_LONG_SIZE + 1);

	if (rc < 0)
		return rc;
	if (hex && (strlen(text) % 2 || !consists_of(text, "0123456789abcdefABCDEF")))
		return refuse(place, "is not pairs of hex digits, such as \"00ff\"");
	memset(to, 0, sizeof(*to));
	for (const char *at = text; *at; at += hex ? 2 : 1)
		to->bytes[to->size++] = hex ? (uint8_t)strtoul((char[]){at[0], at[1], 0}, NULL, 16) : (uint8_t)*at;
	return 0;
}

static int read_send(const struct json_place *place, struct check_spec *spec)
{
	spec->request.require_reply = spec->request.type == CHECK_UDP;
	return read_bytes(place, &spec->request.send);
}

static int read_expect(const struct json_place *place, struct check_spec *spec)
{
	spec->request.require_reply = spec->request.type == CHECK_UDP;
	return read_bytes(place, &spec->request.expect);
}

static int read_regex(const struct json_place *place, struct check_spec *spec)
{
	int rc = read_text(place, spec->request.regex, sizeof(spec->request.regex));
	struct check_pattern *pattern;
	struct error error;

	if (rc < 0)
		return rc;
	rc = check_pattern_compile(spec->request.regex, &pattern, &error);
	if (rc < 0)
		return json_place_error(place, rc, "%s", error.message);
	check_pattern_free(pattern);
	spec->request.require_reply = spec->request.type == CHECK_UDP;
	return 0;
}

static int read_digest(const struct json_place *place, struct check_spec *spec)
{
	const char *text = json_string_value(place->value);

	if (text && (strlen(text) != sizeof(spec->request.md5) - 1 || !consists_of(text, "0123456789abcdefABCDEF")))
		return refuse(place, "is not an MD5 sum; give the 32 digits that md5sum prints for the body");
	return read_text(place, spec->request.md5, sizeof(spec->request.md5));
}

static int read_require_reply(const struct json_place *place, struct check_spec *spec)
{
	return read_flag(place, &spec->request.require_reply);
}

static int read_ca(const struct json_place *place, struct check_spec *spec)
{
	int rc = read_text(place, spec->request.ca, sizeof(spec->request.ca));

	spec->request.verify = true;
	if (rc == 0 && spec->request.ca[0] != '/')
		return refuse(place, "is not an absolute path; begin with \"/\"");
	return rc;
}

static int read_verify(const struct json_place *place, struct check_spec *spec)
{
	const struct json_place ca = json_place_member(place->parent, "ca");
	int rc = read_flag(place, &spec->request.verify);

	if (rc < 0 || spec->request.verify)
		return rc;
	if (json_place_given(&ca))
		return json_place_error(&ca, -EINVAL, "is unused with \"verify\": false; remove one");
	memset(spec->request.ca, 0, sizeof(spec->request.ca));
	return 0;
}

/* RFC 1035, section 2.3.4. */
static int read_name(const struct json_place *place, struct check_spec *spec)
{
	const char *label = spec->request.name;
	int rc = read_text(place, spec->request.name, sizeof(spec->request.name));

	while (rc == 0 && *label && strcmp(spec->request.name, ".")) {
		const size_t length = strspn(label, ALPHANUMERIC "-_");

		label += length;
		if (!length || length > 63 || label - spec->request.name > 253)
			return refuse(place, "is not a domain name, such as \"example.com\"");
		label += *label == '.';
	}
	return rc;
}

static int read_record(const struct json_place *place, struct check_spec *spec)
{
	static const char *const names[] = {"A", "NS", "CNAME", "SOA", "PTR", "MX", "TXT", "AAAA", "SRV", NULL};
	static const uint16_t types[] = {1, 2, 5, 6, 12, 15, 16, 28, 33};
	unsigned int choice;
	int rc = json_place_choice(place, names, &choice);

	if (rc == 0)
		spec->request.record = types[choice];
	return rc;
}

int mesh_health_read_command(const struct json_place *place, struct check_spec *spec)
{
	size_t count = 0;
	int rc;

	if (json_is_string(place->value))
		return json_place_error(place, -EINVAL,
					"must be a list, because no shell splits it: "
					"[\"/usr/local/bin/check\", \"argument\"]");
	rc = json_place_array(place, 1, CHECK_ARGUMENTS_MAX, &count);
	memset(&spec->request.command, 0, sizeof(spec->request.command));
	for (size_t i = 0; i < count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);
		const char *text;

		rc = json_place_string(&item, &text);
		if (rc == 0 && i == 0 && text[0] != '/')
			return refuse(&item, "is not an absolute path; begin with \"/\"");
		if (rc == 0 && !check_bytes_add_string(&spec->request.command, text))
			return json_place_error(place, -EINVAL, "has more than %d bytes; move it into a script", CHECK_LONG_SIZE);
	}
	return rc;
}

int mesh_health_read_user(const struct json_place *place, struct check_spec *spec)
{
	int rc = read_text(place, spec->request.user, sizeof(spec->request.user));

	if (rc == 0 && !consists_of(spec->request.user, ALPHANUMERIC "-_.@$"))
		return refuse(place, "is not a user's name");
	return rc;
}

enum {
	WEB = 1 << CHECK_HTTP | 1 << CHECK_HTTPS,
	RAW = 1 << CHECK_TCP | 1 << CHECK_UDP,
	ALL = WEB | RAW | 1 << CHECK_DNS | 1 << CHECK_COMMAND | 1 << CHECK_PING,
};

/* Read in this order: a key that changes another's default stands before it. */
static const struct key {
	const char *name;
	unsigned int types;
	int (*read)(const struct json_place *place, struct check_spec *spec);
} keys[] = {
    {"interval", ALL, read_interval},
    {"timeout", ALL, read_timeout},
    {"retry_interval", ALL, read_retry_interval},
    {"rise", ALL, read_rise},
    {"fall", ALL, read_fall},
    {"address", ALL, read_address},
    {"port", ALL & ~(1 << CHECK_PING), read_port},
    {"source", ALL & ~(1 << CHECK_COMMAND), read_source},
    {"proxy_protocol", WEB | 1 << CHECK_TCP, read_proxy_protocol},
    {"path", WEB, read_path},
    {"host", WEB, read_host},
    {"method", WEB, read_method},
    {"headers", WEB, read_headers},
    {"status", WEB, read_status},
    {"ca", 1 << CHECK_HTTPS, read_ca},
    {"verify", 1 << CHECK_HTTPS, read_verify},
    {"send", RAW, read_send},
    {"send_hex", RAW, read_send},
    {"expect", WEB | RAW, read_expect},
    {"expect_hex", RAW, read_expect},
    {"regex", WEB | RAW, read_regex},
    {"digest", WEB, read_digest},
    {"require_reply", 1 << CHECK_UDP, read_require_reply},
    {"name", 1 << CHECK_DNS, read_name},
    {"record", 1 << CHECK_DNS, read_record},
    {"command", 1 << CHECK_COMMAND, mesh_health_read_command},
    {"user", 1 << CHECK_COMMAND, mesh_health_read_user},
};
enum { KEYS = sizeof(keys) / sizeof(keys[0]) };

static int read_keys(const struct json_place *place, const char *const *others, struct check_spec *spec)
{
	const enum check_type type = spec->request.type;
	const char *names[KEYS + MESH_HEALTH_OTHER_KEYS_MAX + 2] = {"type"};
	size_t count = 1;
	int rc;

	for (const struct key *key = keys; key < keys + KEYS; key++) {
		const struct json_place member = json_place_member(place, key->name);

		if (key->types & 1U << type)
			names[count++] = key->name;
		else if (json_place_given(&member))
			return json_place_error(&member, -EINVAL,
						"does not apply to a check of type \"%s\"; remove "
						"it, or change \"type\"",
						check_type_names[type]);
	}
	while (*others)
		names[count++] = *others++;
	rc = json_place_object(place, names);
	for (const struct key *key = keys; key < keys + KEYS && rc == 0; key++) {
		const struct json_place member = json_place_member(place, key->name);

		if (json_place_given(&member))
			rc = key->read(&member, spec);
	}
	return rc;
}

static const char *conflict_of(const json_t *object, const struct check_spec *spec)
{
	const struct check_request *request = &spec->request;
	const bool reads = request->expect.size || request->regex[0] || request->md5[0];

	if (spec->timing.timeout_ms > spec->timing.interval_ms)
		return "\"timeout\" is longer than \"interval\"; shorten it, or check less often";
	if (json_object_get(object, "send") && json_object_get(object, "send_hex"))
		return "has both \"send\" and \"send_hex\"; remove one";
	if (json_object_get(object, "expect") && json_object_get(object, "expect_hex"))
		return "has both \"expect\" and \"expect_hex\"; remove one";
	if (reads && !strcmp(request->method, "HEAD"))
		return "a response to HEAD has no body for \"expect\" or \"regex\"; use GET";
	if (reads && request->type == CHECK_UDP && !request->require_reply)
		return "\"expect\" and \"regex\" need a reply; remove \"require_reply\"";
	if (request->type == CHECK_COMMAND && !request->command.size)
		return "\"command\" is missing; give the program and its arguments as a list";
	return NULL;
}

int mesh_health_read_keys(const struct json_place *place, const char *const *others, struct check_spec *spec)
{
	const int rc = read_keys(place, others, spec);
	const char *conflict = rc ? NULL : conflict_of(place->value, spec);

	return conflict ? json_place_error(place, -EINVAL, "%s", conflict) : rc;
}

void mesh_health_follow_proxy(bool has_proxy, struct check_spec *spec)
{
	if (spec->request.proxy_protocol)
		spec->request.proxy_protocol = spec->request.proxy_protocol == PROXY_YES;
	else if ((WEB | 1 << CHECK_TCP) >> spec->request.type & 1 && !spec->request.port && !ip_address_is_set(spec->address))
		spec->request.proxy_protocol = has_proxy;
}
