/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/log/remote.h"

#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <syslog.h>

#include "agent/log/attributes.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

enum { SHORT_ID = 12 };

static const struct receiver {
	const char *driver, *network, *address; /* where nothing is said */
	int port;                               /* 0: has to be said */
} receivers[] = {{"journald", "unixgram", "/run/systemd/journal/socket", 0},
		 {"syslog", "unixgram", "/dev/log", 514},
		 {"gelf", NULL, NULL, 0},
		 {"fluentd", "tcp", "127.0.0.1", 24224}};

static const struct receiver *find(const char *driver)
{
	for (size_t i = 0; driver && i < sizeof(receivers) / sizeof(receivers[0]); i++) {
		if (!strcmp(receivers[i].driver, driver))
			return &receivers[i];
	}
	return NULL;
}

bool log_remote_is(const char *driver)
{
	return find(driver);
}

/* -- where to --------------------------------------------------------------------------------- */
struct place {
	char network[16], address[256];
	int port;
};

static int refuse(const struct receiver *receiver, const char *text, struct error *error)
{
	return error_set(error, -EINVAL,
			 "%s-address: '%.200s' is none: it is like udp://192.0.2.1:%d%s",
			 receiver->driver, text, receiver->port ? receiver->port : 12201,
			 strcmp(receiver->driver, "gelf") ? " or unix:///path" : "");
}

/* "udp://host:514", "tcp://[::1]", "unixgram:///dev/log"; fluentd's may be without "tcp://". */
static int parse_place(const struct receiver *receiver, const char *text, struct place *out,
		       struct error *error)
{
	const bool gelf = !strcmp(receiver->driver, "gelf");
	const char *address = strstr(text, "://"), *end;
	bool bracket;
	int length = 0;

	*out = (struct place){.port = receiver->port};
	if (!strncmp(text, "tcp+tls:", 8))
		return error_set(error, -EINVAL,
				 "%s-address: tcp+tls:// is not supported: use tcp://, or a "
				 "receiver on each node that passes lines on",
				 receiver->driver);
	snprintf(out->network, sizeof(out->network), "%.*s", address ? (int)(address - text) : 3,
		 address ? text : "tcp");
	address = address ? address + 3 : text;
	if (!gelf && (!strcmp(out->network, "unix") || !strcmp(out->network, "unixgram"))) {
		if (*address != '/' ||
		    strlen(address) >= sizeof(((struct sockaddr_un *)0)->sun_path))
			return refuse(receiver, text, error);
		strcpy(out->address, address);
		return 0;
	}
	bracket = *address == '[';
	address += bracket;
	end = bracket ? strchr(address, ']') : address + strcspn(address, ":");
	if ((strcmp(out->network, "udp") != 0 && strcmp(out->network, "tcp") != 0) || !end ||
	    end == address || (size_t)(end - address) >= sizeof(out->address))
		return refuse(receiver, text, error);
	memcpy(out->address, address, (size_t)(end - address));
	end += *end == ']';
	if (*end && (sscanf(end, ":%d%n", &out->port, &length) != 1 || end[length]))
		return refuse(receiver, text, error);
	return out->port > 0 && out->port < 65536 ? 0 : refuse(receiver, text, error);
}

static int find_place(const struct receiver *receiver, const struct container_log *log,
		      struct place *out, struct error *error)
{
	if (log->address && *log->address)
		return parse_place(receiver, log->address, out, error);
	if (!receiver->network)
		return error_set(error, -EINVAL, "%s-address is a required parameter",
				 receiver->driver);
	*out = (struct place){.port = receiver->port};
	strcpy(out->network, receiver->network);
	strcpy(out->address, receiver->address);
	return 0;
}

/* The monitor knows numbers alone. */
static int look_up(struct place *place, struct error *error)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *found, *best;
	int rc;

	if (*place->address == '/')
		return 0;
	rc = getaddrinfo(place->address, NULL, &hints, &found);
	if (rc)
		return error_set(error, -EIO, "failed to initialize logging driver: lookup %s: %s",
				 place->address, gai_strerror(rc));
	/* As Go, which prefers IPv4: localhost is both, and receivers often listen there alone. */
	for (best = found; best && best->ai_family != AF_INET;)
		best = best->ai_next;
	best = best ? best : found;
	getnameinfo(best->ai_addr, best->ai_addrlen, place->address, sizeof(place->address), NULL,
		    0, NI_NUMERICHOST);
	freeaddrinfo(found);
	return 0;
}

/* -- syslog's words --------------------------------------------------------------------------- */
static int find_facility(const char *text, int *out, struct error *error)
{
	static const char *const names[] = {
	    "kern",   "user",   "mail",     "daemon", "auth",   "syslog", "lpr",    "news",
	    "uucp",   "cron",   "authpriv", "ftp",    NULL,     NULL,     NULL,     NULL,
	    "local0", "local1", "local2",   "local3", "local4", "local5", "local6", "local7"};
	enum { COUNT = sizeof(names) / sizeof(names[0]) };
	char *end;
	long number;

	*out = LOG_DAEMON >> 3;
	if (!text || !*text)
		return 0;
	for (*out = 0; *out < COUNT; ++*out) {
		if (names[*out] && !strcmp(names[*out], text))
			return 0;
	}
	number = strtol(text, &end, 10);
	*out = (int)number;
	return *end || number < 0 || number >= COUNT
		   ? error_set(error, -EINVAL, "invalid syslog facility: '%.100s'", text)
		   : 0;
}

static int check_format(const char *text, struct error *error)
{
	if (!text || !*text || !strcmp(text, "rfc3164") || !strcmp(text, "rfc5424") ||
	    !strcmp(text, "rfc5424micro"))
		return 0;
	return error_set(error, -EINVAL, "Invalid syslog format: '%.100s'", text);
}

int log_remote_check(const struct container_log *log, struct error *error)
{
	const struct receiver *receiver = find(log->driver);
	struct place place;
	int facility, rc;

	if (!receiver)
		return 0;
	rc = find_place(receiver, log, &place, error);
	rc = rc < 0 ? rc : find_facility(log->facility, &facility, error);
	return rc < 0 ? rc : check_format(log->format, error);
}

/* -- what each message says ------------------------------------------------------------------- */
/* A field's name in the journal: A-Z, 0-9 and _, which does not come first. */
static void name_for_journal(const char *name, char *out)
{
	char *const start = out;

	for (; *name; name++) {
		const char c =
		    isalnum((unsigned char)*name) ? (char)toupper((unsigned char)*name) : '_';

		if (out > start || c != '_')
			*out++ = c;
	}
	*out = '\0';
}

static json_t *journal_fields(const struct container_options *options, const char *tag)
{
	return json_pack("{s:s#, s:s, s:s, s:s, s:s, s:s}", "CONTAINER_ID", options->id,
			 (int)strnlen(options->id, SHORT_ID), "CONTAINER_ID_FULL", options->id,
			 "CONTAINER_NAME", options->name, "CONTAINER_TAG", tag, "IMAGE_NAME",
			 options->image, "SYSLOG_IDENTIFIER", tag);
}

static char *join(const json_t *words)
{
	const json_t *word;
	char *text = NULL;
	size_t i, length;
	FILE *out = open_memstream(&text, &length);

	json_array_foreach (words, i, word)
		fprintf(out, "%s%s", i ? " " : "", json_string_value(word));
	fclose(out);
	return text;
}

static json_t *gelf_fields(const struct container_options *options,
			   const struct log_subject *subject, const char *tag)
{
	AUTO_FREE char *command = join(subject->args);
	char created[LOG_TIME];

	log_time_format(subject->created_ns, created);
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "_container_id", options->id,
			 "_container_name", options->name, "_image_id", subject->image_id,
			 "_image_name", options->image, "_command", command ? command : "", "_tag",
			 tag, "_created", created);
}

/* Labels and variables that the options name; the tag has a field of its own. */
static void add_attributes(const char *driver, const char *attributes, json_t *fields)
{
	AUTO_JSON json_t *all = attributes ? json_loads(attributes, 0, NULL) : NULL;
	const char *key;
	json_t *value;

	json_object_foreach (all, key, value) {
		AUTO_FREE char *name = malloc(strlen(key) + 2);

		if (!name || !strcmp(key, "tag"))
			continue;
		if (!strcmp(driver, "journald"))
			name_for_journal(key, name);
		else
			sprintf(name, "%s%s", strcmp(driver, "gelf") || *key == '_' ? "" : "_",
				key);
		if (*name)
			json_object_set(fields, name, value);
	}
}

static json_t *fields_of(const struct container_options *options, const struct log_subject *subject,
			 const char *tag)
{
	const char *driver = options->log.driver;
	json_t *fields;

	if (!strcmp(driver, "syslog"))
		return json_object();
	if (!strcmp(driver, "journald"))
		fields = journal_fields(options, tag);
	else if (!strcmp(driver, "gelf"))
		fields = gelf_fields(options, subject, tag);
	else
		fields = json_pack("{s:s, s:o}", "container_id", options->id, "container_name",
				   json_sprintf("/%s", options->name));
	add_attributes(driver, subject->attributes, fields);
	return fields;
}

int log_remote_make(const struct container_options *options, const struct log_subject *subject,
		    char **out, struct error *error)
{
	const struct container_log *log = &options->log;
	const struct receiver *receiver = find(log->driver);
	char tag[LOG_TAG_MAX];
	AUTO_JSON json_t *remote = NULL;
	struct place place;
	int facility, rc;

	if (!receiver)
		return 0;
	rc = log_remote_check(log, error);
	rc = rc < 0 ? rc : find_place(receiver, log, &place, error);
	rc = rc < 0 ? rc : look_up(&place, error);
	rc = rc < 0 ? rc : find_facility(log->facility, &facility, error);
	rc = rc < 0 ? rc
		    : log_tag_make(options, subject->image_id, log->tag ? log->tag : "{{.ID}}", tag,
				   error);
	if (rc < 0)
		return rc;
	remote =
	    json_pack("{s:s, s:s, s:s, s:i, s:s, s:i, s:s, s:o}", "driver", log->driver, "network",
		      place.network, "address", place.address, "port", place.port, "tag", tag,
		      "facility", facility, "format", log->format ? log->format : "", "fields",
		      fields_of(options, subject, tag));
	if (log->sub_second)
		json_object_set_new(remote, "sub_second", json_true());
	if (log->wants_ack)
		json_object_set_new(remote, "ack", json_true());
	if (log->reconnect_ms)
		json_object_set_new(remote, "pause_ms", json_integer(log->reconnect_ms));
	*out = remote ? json_dumps(remote, JSON_COMPACT) : NULL;
	return *out ? 0 : error_set(error, -ENOMEM, "out of memory");
}
