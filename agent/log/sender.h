/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_LOG_SENDER_H
#define FL_AGENT_LOG_SENDER_H
/*
 * Sends a container's lines to where its log driver says (remote.h), beside the log that the
 * node keeps. A receiver that is slow slows the container down, as with docker; one that takes
 * nothing for SENDER_WAIT_MS, or is not there, misses lines until it is back, and is asked again
 * every SENDER_PAUSE_MS, or as its options say. It allocates nothing after it was opened.
 */
#include <sys/socket.h>

#include "agent/log/wire.h"

enum { SENDER_WAIT_MS = 1000, SENDER_PAUSE_MS = 5000 };

struct log_sender {
	struct log_wire wire;
	struct sockaddr_storage address;
	socklen_t address_size;
	int type; /* SOCK_DGRAM, SOCK_STREAM */
	int fd;   /* -1: not connected */
	int64_t wait_ms, pause_ms, paused_until_ms;
	bool wants_ack;                   /* fluentd-request-ack */
	uint64_t ids[2];                  /* random; the second counts up */
	struct log_envelope envelopes[2]; /* of each stream */
	char message[LOG_WIRE_MAX];
};

/* text: what log_remote_make made. -EINVAL. Nothing is connected yet. */
int log_sender_open(struct log_sender *sender, const char *text);
void log_sender_send(struct log_sender *sender, const struct log_message *message);
void log_sender_close(struct log_sender *sender);
#endif
