/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/log/wire.h"

#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"

enum {
	MSGPACK_MAP_1 = 0x81,
	MSGPACK_ARRAY_3 = 0x93,
	MSGPACK_ARRAY_4 = 0x94,
	MSGPACK_UINT_32 = 0xce,
	MSGPACK_EXT_8_BYTES = 0xd7,
	MSGPACK_MAP_16 = 0xde,
};

static size_t put(char *out, const void *bytes, size_t length)
{
	memcpy(out, bytes, length);
	return length;
}

/* -- fields, as each receiver has them -------------------------------------------------------- */
/* With its length, for a value may have several lines. */
static size_t journal_field(char *out, const char *name, const char *value, size_t length)
{
	const uint64_t size = htole64(length);
	size_t used = put(out, name, strlen(name));

	out[used++] = '\n';
	used += put(out + used, &size, sizeof(size));
	used += put(out + used, value, length);
	out[used++] = '\n';
	return used;
}

static size_t gelf_field(char *out, const char *name, const char *value, size_t length)
{
	size_t used = put(out, ",\"", 2);

	used += log_text_encode(name, strlen(name), out + used);
	used += put(out + used, "\":\"", 3);
	used += log_text_encode(value, length, out + used);
	out[used++] = '"';
	return used;
}

/* MessagePack's str 32. */
static size_t msgpack_text(char *out, const char *text, size_t length)
{
	const uint32_t size = htobe32((uint32_t)length);

	out[0] = (char)0xdb;
	memcpy(out + 1, &size, sizeof(size));
	memcpy(out + 1 + sizeof(size), text, length);
	return 1 + sizeof(size) + length;
}

static size_t fluentd_field(char *out, const char *name, const char *value, size_t length)
{
	const size_t used = msgpack_text(out, name, strlen(name));

	return used + msgpack_text(out + used, value, length);
}

static size_t (*const put_field[])(char *out, const char *name, const char *value,
				   size_t length) = {
    [WIRE_JOURNALD] = journal_field, [WIRE_GELF] = gelf_field, [WIRE_FLUENTD] = fluentd_field};

static int add_fields(struct log_wire *wire, json_t *fields)
{
	const char *name, *text;
	json_t *value;

	json_object_foreach (fields, name, value) {
		const size_t length = json_string_length(value);

		text = json_string_value(value);
		if (!text || !put_field[wire->kind])
			return -EINVAL;
		/* Six bytes at most for each, and what is around. */
		if (wire->fields_length + 6 * (strlen(name) + length) + 16 > sizeof(wire->fields))
			return -E2BIG;
		wire->fields_length +=
		    put_field[wire->kind](wire->fields + wire->fields_length, name, text, length);
		wire->field_count++;
	}
	return 0;
}

/* -- opening ---------------------------------------------------------------------------------- */
static int find(const char *const *names, size_t count, const char *name)
{
	for (size_t i = 0; name && i < count; i++) {
		if (!strcmp(names[i], name))
			return (int)i;
	}
	return -EINVAL;
}

int log_wire_open(struct log_wire *wire, const json_t *remote)
{
	static const char *const kinds[] = {"journald", "syslog", "gelf", "fluentd"};
	static const char *const formats[] = {"", "rfc3164", "rfc5424", "rfc5424micro"};
	const char *tag = json_text(remote, "tag"), *format = json_text(remote, "format");
	const int kind = find(kinds, 4, json_text(remote, "driver"));
	const int which = find(formats, 4, format ? format : "");

	if (kind < 0 || which < 0)
		return -EINVAL;
	wire->kind = (enum log_wire_kind)kind;
	wire->format = (enum log_wire_format)which;
	wire->facility = (unsigned int)json_number_or(remote, "facility", 0);
	wire->sub_second = json_is_true(json_object_get(remote, "sub_second"));
	wire->pid = getpid();
	wire->field_count = 0;
	wire->fields_length = 0;
	snprintf(wire->tag, sizeof(wire->tag), "%s", tag ? tag : "");
	if (gethostname(wire->hostname, sizeof(wire->hostname) - 1) < 0)
		return -errno;
	return add_fields(wire, json_object_get(remote, "fields"));
}

/* -- messages --------------------------------------------------------------------------------- */
static int priority_of(const struct log_message *message)
{
	return message->stream == LOG_STDERR ? LOG_ERR : LOG_INFO;
}

static size_t encode_journal(const struct log_wire *wire, const struct log_message *message,
			     const struct log_envelope *envelope, char *out)
{
	char time[LOG_TIME];
	size_t used;

	log_time_format(message->time_ns, time);
	used = (size_t)sprintf(out, "PRIORITY=%d\nSYSLOG_TIMESTAMP=%s\n%s", priority_of(message),
			       time, message->partial ? "CONTAINER_PARTIAL_MESSAGE=true\n" : "");
	if (envelope->ordinal)
		used += (size_t)sprintf(out + used,
					"CONTAINER_PARTIAL_ID=%s\nCONTAINER_PARTIAL_ORDINAL=%u\n"
					"CONTAINER_PARTIAL_LAST=%s\n",
					envelope->line_id, envelope->ordinal,
					message->partial ? "false" : "true");
	used += put(out + used, wire->fields, wire->fields_length);
	return used + journal_field(out + used, "MESSAGE", message->bytes, message->length);
}

static size_t encode_syslog(const struct log_wire *wire, const struct log_message *message,
			    char *out)
{
	const int priority = (int)wire->facility << 3 | priority_of(message);
	const time_t seconds = (time_t)(message->time_ns / NS_PER_S);
	const int micro = (int)(message->time_ns % NS_PER_S / 1000);
	char day[64] = "", zone[16] = "", fraction[16] = "";
	struct tm local = {0};
	size_t used;

	localtime_r(&seconds, &local);
	if (wire->format == WIRE_RFC3164_LOCAL || wire->format == WIRE_RFC3164) {
		strftime(day, sizeof(day), "%b %e %H:%M:%S", &local);
		used =
		    (size_t)sprintf(out, "<%d>%s %s%s%s[%d]: ", priority, day,
				    wire->format == WIRE_RFC3164 ? wire->hostname : "",
				    wire->format == WIRE_RFC3164 ? " " : "", wire->tag, wire->pid);
	} else {
		strftime(day, sizeof(day), "%Y-%m-%dT%H:%M:%S", &local);
		strftime(zone, sizeof(zone), "%z", &local); /* +0100, for +01:00 */
		if (wire->format == WIRE_RFC5424_MICRO)
			snprintf(fraction, sizeof(fraction), ".%06d", micro);
		used = (size_t)sprintf(out, "<%d>1 %s%s%.3s:%s %s %s %d %s - ", priority, day,
				       fraction, zone, zone + 3, wire->hostname, wire->tag,
				       wire->pid, wire->tag);
	}
	used += put(out + used, message->bytes, message->length);
	out[used++] = '\n';
	return used;
}

static size_t encode_gelf(const struct log_wire *wire, const struct log_message *message, char *out)
{
	size_t used = (size_t)sprintf(out, "{\"version\":\"1.1\",\"host\":\"");

	used += log_text_encode(wire->hostname, strlen(wire->hostname), out + used);
	used += (size_t)sprintf(out + used, "\",\"timestamp\":%lld.%03d,\"level\":%d",
				(long long)(message->time_ns / NS_PER_S),
				(int)(message->time_ns % NS_PER_S / 1000000), priority_of(message));
	used += gelf_field(out + used, "short_message", message->bytes, message->length);
	used += put(out + used, wire->fields, wire->fields_length);
	out[used++] = '}';
	out[used++] = '\0'; /* ends it on a connection; sent by itself it goes without */
	return used;
}

/* Seconds, or the forward protocol's EventTime: extension 0 with seconds and nanoseconds. */
static size_t fluentd_time(const struct log_wire *wire, int64_t time_ns, char *out)
{
	const uint32_t parts[] = {htobe32((uint32_t)(time_ns / NS_PER_S)),
				  htobe32((uint32_t)(time_ns % NS_PER_S))};

	if (!wire->sub_second) {
		out[0] = (char)MSGPACK_UINT_32;
		return 1 + put(out + 1, parts, sizeof(parts[0]));
	}
	out[0] = (char)MSGPACK_EXT_8_BYTES;
	out[1] = 0;
	return 2 + put(out + 2, parts, sizeof(parts));
}

enum { FLUENTD_PIECE_FIELDS = 4 };

static size_t fluentd_piece(const struct log_envelope *envelope, bool is_last, char *out)
{
	const char *last = is_last ? "true" : "false";
	char ordinal[16];
	size_t used = fluentd_field(out, "partial_message", "true", 4);

	snprintf(ordinal, sizeof(ordinal), "%u", envelope->ordinal);
	used +=
	    fluentd_field(out + used, "partial_id", envelope->line_id, strlen(envelope->line_id));
	used += fluentd_field(out + used, "partial_ordinal", ordinal, strlen(ordinal));
	return used + fluentd_field(out + used, "partial_last", last, strlen(last));
}

/* [tag, time, {...}], or [tag, time, {...}, {"chunk": ID}] */
static size_t encode_fluentd(const struct log_wire *wire, const struct log_message *message,
			     const struct log_envelope *envelope, char *out)
{
	const uint16_t count = htobe16(
	    (uint16_t)(wire->field_count + 2 + (envelope->ordinal ? FLUENTD_PIECE_FIELDS : 0)));
	const char *source = message->stream == LOG_STDERR ? "stderr" : "stdout";
	const char *chunk = envelope->chunk_id;
	size_t used = 0;

	out[used++] = (char)(*chunk ? MSGPACK_ARRAY_4 : MSGPACK_ARRAY_3);
	used += msgpack_text(out + used, wire->tag, strlen(wire->tag));
	used += fluentd_time(wire, message->time_ns, out + used);
	out[used++] = (char)MSGPACK_MAP_16;
	used += put(out + used, &count, sizeof(count));
	used += put(out + used, wire->fields, wire->fields_length);
	used += fluentd_field(out + used, "source", source, strlen(source));
	if (envelope->ordinal)
		used += fluentd_piece(envelope, !message->partial, out + used);
	used += fluentd_field(out + used, "log", message->bytes, message->length);
	if (!*chunk)
		return used;
	out[used++] = (char)MSGPACK_MAP_1;
	return used + fluentd_field(out + used, "chunk", chunk, strlen(chunk));
}

size_t log_wire_encode(const struct log_wire *wire, const struct log_message *message,
		       const struct log_envelope *envelope, char out[LOG_WIRE_MAX])
{
	switch (wire->kind) {
	case WIRE_JOURNALD:
		return encode_journal(wire, message, envelope, out);
	case WIRE_FLUENTD:
		return encode_fluentd(wire, message, envelope, out);
	case WIRE_GELF: /* Graylog refuses an empty message */
		return message->length ? encode_gelf(wire, message, out) : 0;
	default:
		return message->length ? encode_syslog(wire, message, out) : 0;
	}
}
