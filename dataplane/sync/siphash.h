/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SYNC_SIPHASH_H
#define FL_DATAPLANE_SYNC_SIPHASH_H
/* SipHash-2-4 (Aumasson and Bernstein, 2012) of whole words. The small package links no library that has it. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

static inline uint64_t siphash_rotate(uint64_t x, int bits)
{
	return x << bits | x >> (64 - bits);
}

static inline void siphash_absorb(uint64_t v[4], uint64_t word, int rounds)
{
	v[3] ^= word;
	while (rounds--) {
		v[0] += v[1];
		v[2] += v[3];
		v[1] = siphash_rotate(v[1], 13) ^ v[0];
		v[3] = siphash_rotate(v[3], 16) ^ v[2];
		v[0] = siphash_rotate(v[0], 32) + v[3];
		v[2] += v[1];
		v[1] = siphash_rotate(v[1], 17) ^ v[2];
		v[3] = siphash_rotate(v[3], 21) ^ v[0];
		v[2] = siphash_rotate(v[2], 32);
	}
	v[0] ^= word;
}

/* size: a multiple of 8. */
static inline uint64_t siphash(const uint64_t key[2], const void *bytes, size_t size)
{
	uint64_t v[] = {key[0] ^ 0x736f6d6570736575, key[1] ^ 0x646f72616e646f6d, key[0] ^ 0x6c7967656e657261,
			key[1] ^ 0x7465646279746573};

	for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
		uint64_t word;

		memcpy(&word, (const char *)bytes + at, sizeof(word));
		siphash_absorb(v, word, 2);
	}
	siphash_absorb(v, (uint64_t)size << 56, 2);
	v[2] ^= 0xff;
	siphash_absorb(v, 0, 4);
	return v[0] ^ v[1] ^ v[2] ^ v[3];
}
#endif
