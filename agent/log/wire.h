/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_LOG_WIRE_H
#define FL_AGENT_LOG_WIRE_H
/*
 * Lines of a container as those who collect logs want them: systemd's journal (its native
 * protocol), syslog (RFC 3164 and 5424), Graylog (GELF 1.1) and fluentd (forward protocol, a
 * message each). Fields have the names that docker gives them. Pure.
 */
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "agent/log/entry.h"

enum {
	LOG_WIRE_FIELDS_MAX = 48 << 10, /* bytes of what is the same in each message */
	LOG_WIRE_MAX = LOG_WIRE_FIELDS_MAX + 6 * (LOG_CHUNK + 1) + 4096,
};

struct log_wire {
	enum log_wire_kind { WIRE_JOURNALD, WIRE_SYSLOG, WIRE_GELF, WIRE_FLUENTD } kind;
	enum log_wire_format { WIRE_RFC3164_LOCAL, WIRE_RFC3164, WIRE_RFC5424, WIRE_RFC5424_MICRO } format;
	unsigned int facility;
	bool sub_second; /* fluentd: the time has nanoseconds */
	int pid;
	char hostname[256], tag[1024];
	unsigned int field_count;
	size_t fields_length;
	char fields[LOG_WIRE_FIELDS_MAX]; /* encoded */
};

/* What a program wrote: without its line end, or the beginning of a line that is longer. */
struct log_message {
	enum log_stream stream;
	const char *bytes;
	size_t length;
	bool partial;
	int64_t time_ns;
};

enum { LOG_ID_SIZE = 33 }; /* 128 bits in hexadecimal */

/* What the sender adds to a message. */
struct log_envelope {
	/* Receivers join the pieces of a long line by these. ordinal: from 1; 0: the line is whole. */
	char line_id[LOG_ID_SIZE];
	unsigned int ordinal;
	char chunk_id[LOG_ID_SIZE]; /* fluentd is to acknowledge it by this; "": not asked for */
};

/* remote: remote.h has it. -EINVAL: it is none; -E2BIG: too much for each message. */
int log_wire_open(struct log_wire *wire, const json_t *remote);
/* Its length; 0: this receiver gets no empty lines. Messages that follow each other on a
 * connection are told apart by their ends. */
size_t log_wire_encode(const struct log_wire *wire, const struct log_message *message,
		       const struct log_envelope *envelope, char out[LOG_WIRE_MAX]);
#endif
