/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_LBTABLES_DIRECTOR_PREEMPTION_H
#define FL_TESTS_UNIT_LBTABLES_DIRECTOR_PREEMPTION_H
/* The compiler reads this before preemption_test's sources. Each compare-and-swap of the director then lies between two calls. */

void preemption_point(void);

#define __sync_val_compare_and_swap(address, old, next)                                 \
	({                                                                              \
		preemption_point();                                                     \
		__auto_type swapped_ = __sync_val_compare_and_swap(address, old, next); \
		preemption_point();                                                     \
		swapped_;                                                               \
	})
#endif
