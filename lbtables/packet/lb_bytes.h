/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_LBTABLES_PACKET_LB_BYTES_H
#define FL_LBTABLES_PACKET_LB_BYTES_H
/*
 * Unaligned loads and stores, byte order of constants, and the Internet checksum's arithmetic
 * (RFC 1071, incremental updates by RFC 1624). Little-endian machines only: the flow hash and the
 * packed keys are the same on each node because their bytes are.
 */
#include <stdbool.h>
#include <stdint.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "packed keys assume little-endian");

/* For tests and traces, which call the decision in many places: a copy for each is large, and takes minutes to compile. */
#ifdef LB_NO_FORCED_INLINE
#define lb_inline static inline
#else
#define lb_inline static inline __attribute__((always_inline))
#endif
/* Rare paths: out of line so that they cost the common ones no registers. */
#ifdef __bpf__
/*
 * A global function, which the verifier checks once and on its own. It takes and returns no pointers into packets or maps,
 * and checks those that it takes for NULL.
 *
 * It is weak, so that the compiler knows as little about a call as the verifier does. Otherwise clang learns the range of
 * the result and drops the caller's bounds check, and does not pass an argument that the function leaves unused.
 */
#define lb_global    __attribute__((noinline, weak))
#define lb_cold      lb_global
#define LB_NO_UNROLL _Pragma("nounroll")
#else
#define lb_cold static __attribute__((noinline, unused))
#define LB_NO_UNROLL
#endif
/*
 * For loops over a bucket. Linux 6.1 verifies an inlined one for each of the many paths that reach it, but a call costs a packet
 * time. So they are global only in the programs that would near the verifier's limit: those for IPv6, and XDP's.
 */
#if defined(__bpf__) && defined(LB_ENV_HAS_IPV6)
#define lb_global_in_ipv6 lb_global
#else
#define lb_global_in_ipv6 lb_inline
#endif
#if defined(__bpf__) && !LB_ENV_SKB
#define lb_global_in_xdp6 lb_global_in_ipv6
#else
#define lb_global_in_xdp6 lb_inline
#endif
#if defined(__bpf__) && !LB_ENV_SKB && !defined(LB_ENV_HAS_IPV6)
#define lb_global_in_xdp4 lb_global
#else
#define lb_global_in_xdp4 lb_inline
#endif

/*
 * Returns value, but the verifier then knows as little of it as of the other number. It would otherwise follow the code behind once
 * for each value that it can tell apart.
 */
lb_inline uint64_t lb_unknown(uint64_t value, uint64_t other)
{
#ifdef __bpf__
	__asm__("%0 ^= %1; %0 ^= %1" : "+&r"(value) : "r"(other));
#else
	(void)other;
#endif
	return value;
}

#define LB_BE16(x) ((uint16_t)((((x)&0xffU) << 8) | (((x) >> 8) & 0xffU)))
#define LB_BE32(x) __builtin_bswap32(x)

lb_inline uint16_t lb_swap16(uint16_t x)
{
	return __builtin_bswap16(x);
}

/*
 * Spelled as packed structs: one instruction where the machine allows it, never undefined. BPF's
 * compiler would take such accesses apart into bytes; there they are plain (the kernel allows
 * unaligned ones to packets and map values where the machine does, never to the stack).
 */
#ifdef __bpf__
#define LB_PACKED
#else
#define LB_PACKED __attribute__((packed))
#endif
struct lb_u16 {
	uint16_t v;
} LB_PACKED;
struct lb_u32 {
	uint32_t v;
} LB_PACKED;
struct lb_u64 {
	uint64_t v;
} LB_PACKED;

lb_inline uint16_t lb_load16(const uint8_t *p)
{
	return ((const struct lb_u16 *)p)->v;
}
lb_inline uint32_t lb_load32(const uint8_t *p)
{
	return ((const struct lb_u32 *)p)->v;
}
lb_inline void lb_store16(uint8_t *p, uint16_t v)
{
	((struct lb_u16 *)p)->v = v;
}
lb_inline void lb_store32(uint8_t *p, uint32_t v)
{
	((struct lb_u32 *)p)->v = v;
}
lb_inline void lb_copy_mac(uint8_t *to, const uint8_t *from)
{
	lb_store32(to, lb_load32(from));
	lb_store16(to + 4, lb_load16(from + 4));
}
lb_inline uint64_t lb_load_mac(const uint8_t *p)
{
	return lb_load32(p) | (uint64_t)lb_load16(p + 4) << 32;
}

/* Sums of 16-bit words in network order, not folded: up to 2^16 words fit. */
lb_inline uint64_t lb_sum32(uint32_t be)
{
	return (be & 0xffff) + (be >> 16);
}
/* What changing old to new adds to a sum. */
lb_inline uint64_t lb_diff32(uint32_t old_be, uint32_t new_be)
{
	return lb_sum32(~old_be) + lb_sum32(new_be);
}
lb_inline uint64_t lb_diff16(uint16_t old_be, uint16_t new_be)
{
	return (uint64_t)(uint16_t)~old_be + new_be;
}
lb_inline uint16_t lb_fold(uint64_t sum)
{
	sum = (sum & 0xffff) + ((sum >> 16) & 0xffff) + ((sum >> 32) & 0xffff);
	sum = (sum & 0xffff) + (sum >> 16);
	sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)sum;
}
/* The same for a sum of a few words. */
lb_inline uint16_t lb_fold32(uint32_t sum)
{
	sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)(sum + (sum >> 16));
}
/* RFC 1624 equation 3: the checksum field after the words it covers changed by diff. */
lb_inline uint16_t lb_csum_apply(uint16_t check, uint64_t diff)
{
	return (uint16_t)~lb_fold((uint16_t)~check + diff);
}

/*
 * Single accesses to memory that other CPUs use too (README.md, "Memory order"). In user space they are load-acquire
 * and store-release. In BPF they bind only the compiler, so code that BPF includes takes its order from below.
 */
#ifdef __bpf__
lb_inline uint64_t lb_read_once(const uint64_t *p)
{
	return *(const volatile uint64_t *)p;
}
lb_inline uint32_t lb_read_once32(const uint32_t *p)
{
	return *(const volatile uint32_t *)p;
}
lb_inline uint16_t lb_read_once16(const uint16_t *p)
{
	return *(const volatile uint16_t *)p;
}
lb_inline void lb_write_once8(uint8_t *p, uint8_t v)
{
	*(volatile uint8_t *)p = v;
}
lb_inline void lb_write_once32(uint32_t *p, uint32_t v)
{
	*(volatile uint32_t *)p = v;
}
lb_inline void lb_write_once(uint64_t *p, uint64_t v)
{
	*(volatile uint64_t *)p = v;
}
#else
lb_inline uint64_t lb_read_once(const uint64_t *p)
{
	return __atomic_load_n(p, __ATOMIC_ACQUIRE);
}
lb_inline uint32_t lb_read_once32(const uint32_t *p)
{
	return __atomic_load_n(p, __ATOMIC_ACQUIRE);
}
lb_inline uint16_t lb_read_once16(const uint16_t *p)
{
	return __atomic_load_n(p, __ATOMIC_ACQUIRE);
}
lb_inline void lb_write_once8(uint8_t *p, uint8_t v)
{
	__atomic_store_n(p, v, __ATOMIC_RELEASE);
}
lb_inline void lb_write_once32(uint32_t *p, uint32_t v)
{
	__atomic_store_n(p, v, __ATOMIC_RELEASE);
}
lb_inline void lb_write_once(uint64_t *p, uint64_t v)
{
	__atomic_store_n(p, v, __ATOMIC_RELEASE);
}
#endif
/* Reads a field that the writer changes in place, where no order is needed. */
#ifdef __bpf__
#define LB_PEEK(field) (field)
#else
#define LB_PEEK(field) __atomic_load_n(&(field), __ATOMIC_RELAXED)
#endif
#define lb_barrier() __asm__ __volatile__("" ::: "memory")

/*
 * lb_acquire(base, member)    loads base->member before every later load through the variable base, which it assigns
 * lb_after(base, value)       the same for a value from another load. Use it before any test of the value for
 *                             equality, after which the compiler may use the other operand instead
 * lb_reacquire(base, member)  lb_acquire once more, for a new pointer to an entry that was acquired before
 * lb_release(p, value)        stores after all earlier loads and stores
 * lb_fence(env)               orders earlier lb_read_once before later loads, and earlier stores before later
 *                             lb_write_once. For paths that few packets take
 */
#if defined(__bpf__) && !defined(__TARGET_ARCH_x86)
/* BPF on Linux 6.1 has no load-acquire, store-release or fence. But CPUs respect an address dependency, also one that
 * adds 0, and the JIT makes an exchange fully ordered. */
#define lb_after(base, value)                                                                      \
	do {                                                                                       \
		uint64_t zero_ = (value);                                                          \
		__asm__ __volatile__("%1 &= 0; %0 += %1" : "+r"(base), "+&r"(zero_));              \
	} while (0)
#define lb_acquire(base, member)                                                                   \
	({                                                                                         \
		const __auto_type loaded_ = *(const volatile __typeof__((base)->member) *)&(base)->member; \
		lb_after(base, loaded_);                                                           \
		loaded_;                                                                           \
	})
#define lb_reacquire(base, member) ((void)lb_acquire(base, member))
lb_inline void lb_release(uint64_t *p, uint64_t v)
{
	(void)__sync_lock_test_and_set(p, v);
}
lb_inline void lb_release32(uint32_t *p, uint32_t v)
{
	(void)__sync_lock_test_and_set(p, v);
}
/* Exchanges a word of this CPU's own, so it dirties no shared cache line and takes no more stack. */
#define lb_fence(env) lb_release32((uint32_t *)(env), *(const uint32_t *)(env))
#else
/* x86 reorders neither loads with loads nor stores with stores, and user space has the order in its accesses. */
#ifdef __bpf__
/* The sizeof refuses a base that is no variable, as arm64 would. */
#define lb_acquire(base, member) ((void)sizeof(&(base)), *(const volatile __typeof__((base)->member) *)&(base)->member)
#else
#define lb_acquire(base, member) __atomic_load_n(&(base)->member, __ATOMIC_ACQUIRE)
#endif
#define lb_after(base, value)      ((void)sizeof(base), (void)sizeof(value))
#define lb_reacquire(base, member) ((void)sizeof((base)->member))
#define lb_release                 lb_write_once
#define lb_release32               lb_write_once32
#define lb_fence(env)              ((void)(env))
#endif
#endif
