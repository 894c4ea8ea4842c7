/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_FUZZ_SEED_H
#define FL_TESTS_FUZZ_SEED_H
/* For the programs that write a corpus's first inputs into the working directory. */
#include "tests/fuzz/need.h"

static FILE *seed_file;

/* Ends the last seed, and begins another. NULL: there is no other. */
static inline void seed_begin(const char *name)
{
	NEED(!seed_file || !fclose(seed_file));
	seed_file = name ? fopen(name, "wb") : NULL;
	NEED(seed_file || !name);
}

static inline void seed_add(const void *bytes, size_t size)
{
	NEED(fwrite(bytes, 1, size, seed_file) == size);
}
#endif
