/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_CACHE_H
#define FL_AGENT_DNS_CACHE_H
/*
 * Other servers' answers, kept as long as these allow, and no more than DNS_CACHE_BYTES_MAX of
 * them. A full cache drops the least recently used answer of the task that has added most bytes.
 *
 * An answer serves only the question that it was given for. Its additional section is not kept, and
 * an answer with records of unrelated names is not kept at all. Time is passed in, in seconds.
 */
#include "agent/dns/fair_share.h"
#include "agent/dns/message.h"

enum { DNS_CACHE_BYTES_MAX = 4 << 20 };

struct cache;

/* NULL: out of memory. */
struct cache *cache_open(void);
void cache_close(struct cache *cache);

/* A task's account. When the task leaves, its answers pass to an account of all ended tasks. */
void cache_join(struct cache *cache, struct fair_holder *holder);
void cache_leave(struct cache *cache, struct fair_holder *holder);

/* holder NULL: the account of ended tasks. upstream: whose answer it is, for others may say other
 * things. Too little memory: it is not kept. */
void cache_add(struct cache *cache, struct fair_holder *holder, uint64_t upstream,
	       const struct dns_question *question, const uint8_t *answer, size_t size, uint64_t now);
/* The reply, made from a kept answer; 0: there is none. */
size_t cache_find(struct cache *cache, uint64_t upstream, const struct dns_question *question,
		  uint64_t now, uint8_t *bytes, size_t room);
size_t cache_bytes(const struct cache *cache);
#endif
