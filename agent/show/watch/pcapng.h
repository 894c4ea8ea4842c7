/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_WATCH_PCAPNG_H
#define FL_AGENT_SHOW_WATCH_PCAPNG_H
/* Writes a capture file of IP packets (draft-ietf-opsawg-pcapng), in this machine's byte order. ferror() tells of a failure. */
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

struct pcapng_packet {
	uint64_t unix_ns;
	const uint8_t *bytes;
	uint32_t size, length; /* of the bytes, and of the whole packet */
	bool is_outbound;
	const char *comment;
};

void pcapng_begin(FILE *file, const char *interface);
void pcapng_write(FILE *file, const struct pcapng_packet *packet);
#endif
