/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_USER_RCU_H
#define FL_DATAPLANE_USER_RCU_H
/*
 * Read-side critical sections and grace periods, by liburcu's bulletproof flavour. That is the one for libraries: it
 * needs no signal handler and no helper thread, it registers threads by itself, and so it cannot collide with the
 * caller's registration for another flavour. A thread outside a burst delays no grace period.
 *
 * liburcu is not instrumented, so the thread sanitizer is told of the one edge that RCU promises: a section that has
 * ended happens before the end of a later grace period. domain: an address that no atomic access uses.
 */
#include <urcu/urcu-bp.h>

#if defined(__SANITIZE_THREAD__)
#define USER_TSAN 1
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define USER_TSAN 1
#endif
#endif

#ifdef USER_TSAN
#include <sanitizer/tsan_interface.h>
#define USER_HAPPENS_BEFORE(domain) __tsan_release(domain)
#define USER_HAPPENS_AFTER(domain)  __tsan_acquire(domain)
#else
#define USER_HAPPENS_BEFORE(domain) ((void)(domain))
#define USER_HAPPENS_AFTER(domain)  ((void)(domain))
#endif

static inline void user_read_lock(void)
{
	urcu_bp_read_lock();
}

static inline void user_read_unlock(void *domain)
{
	USER_HAPPENS_BEFORE(domain);
	urcu_bp_read_unlock();
}

static inline void user_grace(void *domain)
{
	urcu_bp_synchronize_rcu();
	USER_HAPPENS_AFTER(domain);
}
#endif
