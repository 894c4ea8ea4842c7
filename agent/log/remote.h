/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_LOG_REMOTE_H
#define FL_AGENT_LOG_REMOTE_H
/*
 * Log drivers that send lines away: journald, syslog, gelf and fluentd. The node keeps a log of its
 * own besides, which `docker logs` reads. What the container's monitor is told (sender.h) is
 * JSON:
 *
 *	{"driver": "syslog", "network": "udp", "address": "192.0.2.1", "port": 514, "tag": "...",
 *	 "facility": 3, "format": "rfc5424", "fields": {"CONTAINER_ID": "...", ...}}
 *
 * For fluentd it may also have "sub_second": true, "ack": true and "pause_ms".
 */
#include <jansson.h>
#include <stdbool.h>

#include "agent/oci/container_options.h"
#include "lbtables/error.h"

bool log_remote_is(const char *driver); /* NULL: no */
/* Whether the driver's address, facility and format are any. Pure. -EINVAL. */
int log_remote_check(const struct container_log *log, struct error *error);

/* What messages say of the container beside its options. */
struct log_subject {
	const char *image_id;
	const char *attributes; /* attributes.h; may be NULL */
	const json_t *args;
	int64_t created_ns;
};
/* Looks the receiver's name up, which may take long. *out: the JSON, which the caller frees; NULL:
 * the driver sends nothing away. */
int log_remote_make(const struct container_options *options, const struct log_subject *subject,
		    char **out, struct error *error);
#endif
