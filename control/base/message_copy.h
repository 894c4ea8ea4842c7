/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_MESSAGE_COPY_H
#define FL_CONTROL_BASE_MESSAGE_COPY_H
#include <protobuf-c/protobuf-c.h>
#include <stdlib.h>

/* A deep copy, for protobuf_c_message_free_unpacked. NULL: no memory. */
static inline void *message_copy(const ProtobufCMessage *message)
{
	const size_t size = protobuf_c_message_get_packed_size(message);
	uint8_t *bytes = malloc(size + 1);
	void *copy = NULL;

	if (bytes) {
		protobuf_c_message_pack(message, bytes);
		copy = protobuf_c_message_unpack(message->descriptor, NULL, size, bytes);
	}
	free(bytes);
	return copy;
}
#endif
