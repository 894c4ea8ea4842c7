// SPDX-License-Identifier: BSD-2-Clause
/*
 *   block    | type | length | fields | options | length |
 *   option   | code | size | value, padded to four bytes |
 */
#include "agent/show/watch/pcapng.h"

#include <string.h>

enum {
	BLOCK_SECTION = 0x0a0d0d0a,
	BLOCK_INTERFACE = 1,
	BLOCK_PACKET = 6,
	BLOCK_FRAME_SIZE = 12,
	BYTE_ORDER_MAGIC = 0x1a2b3c4d,
	LINKTYPE_RAW = 101,
	SNAP_LENGTH = 262144,

	OPTION_COMMENT = 1,
	OPTION_INTERFACE_NAME = 2,
	OPTION_RESOLUTION = 9,
	OPTION_PACKET_FLAGS = 2,
	OPTION_HEAD_SIZE = 4,
	NANOSECONDS = 9,
	INBOUND = 1,
	OUTBOUND = 2,
};

struct part {
	uint16_t option; /* its code; 0: it is a block's field */
	const void *bytes;
	size_t size;
};

static size_t padded(size_t size)
{
	return (size + 3) / 4 * 4;
}

/* The block ends its options by an empty one. */
static void write_block(FILE *file, uint32_t type, const struct part *parts, size_t count)
{
	static const uint8_t zeros[OPTION_HEAD_SIZE];
	uint32_t length = BLOCK_FRAME_SIZE + OPTION_HEAD_SIZE;

	for (const struct part *part = parts; part < parts + count; part++)
		length += (uint32_t)padded(part->size) + (part->option ? OPTION_HEAD_SIZE : 0U);
	fwrite((uint32_t[]){type, length}, sizeof(uint32_t), 2, file);
	for (const struct part *part = parts; part < parts + count; part++) {
		if (part->option)
			fwrite((uint16_t[]){part->option, (uint16_t)part->size}, sizeof(uint16_t), 2, file);
		fwrite(part->bytes, 1, part->size, file);
		fwrite(zeros, 1, padded(part->size) - part->size, file);
	}
	fwrite(zeros, 1, OPTION_HEAD_SIZE, file);
	fwrite(&length, sizeof(length), 1, file);
}

void pcapng_begin(FILE *file, const char *interface)
{
	const struct {
		uint32_t magic;
		uint16_t major, minor;
		int64_t length;
	} section = {BYTE_ORDER_MAGIC, 1, 0, -1};
	const struct {
		uint16_t link_type, reserved;
		uint32_t snap_length;
	} link = {LINKTYPE_RAW, 0, SNAP_LENGTH};
	const uint8_t resolution = NANOSECONDS;
	const struct part description[] = {{0, &link, sizeof(link)},
					   {OPTION_INTERFACE_NAME, interface, strlen(interface)},
					   {OPTION_RESOLUTION, &resolution, sizeof(resolution)}};

	write_block(file, BLOCK_SECTION, &(struct part){0, &section, sizeof(section)}, 1);
	write_block(file, BLOCK_INTERFACE, description, sizeof(description) / sizeof(description[0]));
}

void pcapng_write(FILE *file, const struct pcapng_packet *packet)
{
	const uint32_t interface = 0, flags = packet->is_outbound ? OUTBOUND : INBOUND;
	const uint32_t head[] = {interface, (uint32_t)(packet->unix_ns >> 32), (uint32_t)packet->unix_ns, packet->size,
				 packet->length};
	const struct part parts[] = {{0, head, sizeof(head)},
				     {0, packet->bytes, packet->size},
				     {OPTION_COMMENT, packet->comment, strlen(packet->comment)},
				     {OPTION_PACKET_FLAGS, &flags, sizeof(flags)}};

	write_block(file, BLOCK_PACKET, parts, sizeof(parts) / sizeof(parts[0]));
}
