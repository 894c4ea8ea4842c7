/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_GATEWAY_KEY_H
#define FL_BPF_GATEWAY_KEY_H
#include <stdint.h>

/* Beside a task's namespace cookie, fl_namespaces has this key for its default gateway. Cookies count up from 1, so
 * they leave the upper half free. */
static inline uint64_t fl_gateway_key(uint64_t namespace, uint32_t gateway_be)
{
	return (uint64_t)gateway_be << 32 ^ namespace;
}
#endif
