/* SPDX-License-Identifier: BSD-2-Clause */
/* Do two nodes have the same ring, and is one that was sent what it says? */
#include <errno.h>

#include "lbtables/rules/ring.h"

/*
 * CRC-32C (Castagnoli; RFC 3720 appendix B.4), bit-reflected. step[k][byte] is what a byte becomes
 * when k more bytes follow it, so eight lookups take in eight bytes. Made for each call, in a few
 * microseconds: there is no global to initialise.
 */
struct crc32c {
	uint32_t step[8][256];
};

static void crc32c_init(struct crc32c *crc)
{
	for (uint32_t byte = 0; byte < 256; byte++) {
		uint32_t value = byte;

		for (int bit = 0; bit < 8; bit++)
			value = value >> 1 ^ (value & 1 ? 0x82f63b78 : 0);
		crc->step[0][byte] = value;
	}
	for (int k = 1; k < 8; k++) {
		for (uint32_t byte = 0; byte < 256; byte++) {
			uint32_t before = crc->step[k - 1][byte];

			crc->step[k][byte] = before >> 8 ^ crc->step[0][before & 0xff];
		}
	}
}

uint32_t ring_checksum(const struct ring_backend *backends, const uint16_t *owner, uint32_t size)
{
	struct crc32c crc;
	uint32_t value = UINT32_MAX;

	crc32c_init(&crc);
	for (uint32_t s = 0; s < size; s++) {
		/* The name's first byte, little-endian, is its lowest: no bytes need be laid out.
		 */
		uint64_t name = backends[owner[s]].name;
		uint32_t low = (uint32_t)name ^ value, high = (uint32_t)(name >> 32);

		value = crc.step[3][high & 0xff] ^ crc.step[2][high >> 8 & 0xff] ^
			crc.step[1][high >> 16 & 0xff] ^ crc.step[0][high >> 24] ^
			crc.step[7][low & 0xff] ^ crc.step[6][low >> 8 & 0xff] ^
			crc.step[5][low >> 16 & 0xff] ^ crc.step[4][low >> 24];
	}
	return ~value;
}

int ring_check(const struct ring_backend *backends, uint32_t count, uint32_t size,
	       const uint16_t *owner, uint32_t checksum)
{
	uint32_t owner_max = 0;

	if (size == 0)
		return 0;
	if (count == 0 || count >= LB_SERVICE_BACKENDS_MAX || !ring_size_valid(size))
		return -EINVAL;
	for (uint32_t s = 0; s < size; s++)
		owner_max = owner[s] > owner_max ? owner[s] : owner_max;
	if (owner_max >= count || ring_checksum(backends, owner, size) != checksum)
		return -EINVAL;
	return 0;
}
