/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_FUZZ_STEPS_H
#define FL_TESTS_FUZZ_STEPS_H
/*
 * Mutations for a target whose input is an array of `struct step`, which it declares before it includes this, with STEPS_MAX.
 * libFuzzer's own would insert and erase single bytes, and so spoil all steps behind.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t size_max);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned int seed);
size_t LLVMFuzzerCustomCrossOver(const uint8_t *first, size_t first_size, const uint8_t *second, size_t second_size, uint8_t *out,
				 size_t size_max, unsigned int seed);

enum { STEP_SIZE = sizeof(struct step), STEP_FIELD_SIZE = 8 };

static inline size_t steps_in(size_t size)
{
	return MIN(size / STEP_SIZE, STEPS_MAX);
}

/* Mostly a few bytes. The first ones say what the step does. */
static inline void mutate_step(uint8_t *step, unsigned int *seed)
{
	const size_t field = (size_t)rand_r(seed) % (STEP_SIZE / STEP_FIELD_SIZE);
	const int choice = rand_r(seed) % 4;

	if (choice == 0)
		LLVMFuzzerMutate(step, STEP_SIZE, STEP_SIZE);
	else
		LLVMFuzzerMutate(choice == 1 ? step : step + field * STEP_FIELD_SIZE, STEP_FIELD_SIZE, STEP_FIELD_SIZE);
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned int seed)
{
	const size_t count = steps_in(size);
	const int choice = rand_r(&seed) % 8;
	uint8_t chosen[STEP_SIZE], *at;
	size_t behind;

	if (!count)
		return LLVMFuzzerMutate(data, size, size_max);
	size = count * STEP_SIZE;
	memcpy(chosen, data + (size_t)rand_r(&seed) % count * STEP_SIZE, STEP_SIZE);
	at = data + (size_t)rand_r(&seed) % count * STEP_SIZE;
	behind = (size_t)(data + size - at);
	if (choice == 0 && count > 1) {
		memmove(at, at + STEP_SIZE, behind - STEP_SIZE);
		return size - STEP_SIZE;
	}
	if (choice <= 2 && count < steps_in(size_max)) {
		memmove(at + STEP_SIZE, at, behind);
		memcpy(at, chosen, STEP_SIZE);
		size += STEP_SIZE;
	}
	mutate_step(at, &seed);
	return size;
}

size_t LLVMFuzzerCustomCrossOver(const uint8_t *first, size_t first_size, const uint8_t *second, size_t second_size, uint8_t *out,
				 size_t size_max, unsigned int seed)
{
	const size_t head = (size_t)rand_r(&seed) % (steps_in(MIN(first_size, size_max)) + 1);
	const size_t skipped = (size_t)rand_r(&seed) % (steps_in(second_size) + 1);
	const size_t tail = MIN(steps_in(second_size) - skipped, steps_in(size_max) - head);

	memcpy(out, first, head * STEP_SIZE);
	memcpy(out + head * STEP_SIZE, second + skipped * STEP_SIZE, tail * STEP_SIZE);
	return (head + tail) * STEP_SIZE;
}
#endif
