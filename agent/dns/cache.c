/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/cache.h"

#include <stdlib.h>
#include <string.h>

enum { BUCKETS = 4096, ADDITIONALS = 10 /* the offset of their count in a message */ };

struct kept {
	struct kept *next; /* in its bucket */
	struct fair_item item;
	uint64_t upstream, since, until;
	uint32_t hash;
	uint16_t key_size;
	size_t size;     /* of the answer */
	uint8_t bytes[]; /* the key, then the answer */
};

struct cache {
	struct kept *buckets[BUCKETS];
	struct fair_pool bytes;
	struct fair_holder ended;
};

static void drop(struct cache *cache, struct kept *kept)
{
	struct kept **at = &cache->buckets[kept->hash % BUCKETS];

	while (*at != kept)
		at = &(*at)->next;
	*at = kept->next;
	fair_remove(&kept->item);
	free(kept);
}

static void shrink(struct cache *cache, size_t bytes_max)
{
	while (cache->bytes.used > bytes_max)
		drop(cache, LIST_ENTRY(fair_oldest(fair_largest(&cache->bytes)), struct kept, item));
}

static struct kept *find(const struct cache *cache, const struct dns_key *key)
{
	struct kept *kept = cache->buckets[key->hash % BUCKETS];

	while (kept &&
	       (kept->hash != key->hash || kept->upstream != key->upstream ||
		kept->key_size != key->size || memcmp(kept->bytes, key->bytes, key->size) != 0))
		kept = kept->next;
	return kept;
}

struct cache *cache_open(void)
{
	struct cache *cache = calloc(1, sizeof(*cache));

	if (!cache)
		return NULL;
	fair_pool_init(&cache->bytes);
	cache_join(cache, &cache->ended);
	return cache;
}

void cache_close(struct cache *cache)
{
	if (cache)
		shrink(cache, 0);
	free(cache);
}

void cache_join(struct cache *cache, struct fair_holder *holder)
{
	fair_holder_init(holder, &cache->bytes);
}

void cache_leave(struct cache *cache, struct fair_holder *holder)
{
	struct fair_item *item;

	while ((item = fair_oldest(holder))) {
		fair_remove(item);
		fair_add(&cache->ended, item, item->size);
	}
}

void cache_add(struct cache *cache, struct fair_holder *holder, uint64_t upstream,
	       const struct dns_question *question, const uint8_t *answer, size_t size, uint64_t now)
{
	const uint32_t lifetime = dns_answer_lifetime(answer, size);
	const size_t related = lifetime ? dns_answer_related_size(answer, size) : 0;
	const struct dns_key key = dns_key_of(upstream, question);
	const size_t bytes = sizeof(struct kept) + key.size + related;
	struct kept *kept = find(cache, &key);

	if (kept)
		drop(cache, kept);
	kept = related ? malloc(bytes) : NULL;
	if (!kept)
		return;
	*kept = (struct kept){
	    .next = cache->buckets[key.hash % BUCKETS],
	    .upstream = upstream,
	    .since = now,
	    .until = now + lifetime,
	    .hash = key.hash,
	    .key_size = key.size,
	    .size = related,
	};
	memcpy(kept->bytes, key.bytes, key.size);
	memcpy(kept->bytes + key.size, answer, related);
	memset(kept->bytes + key.size + ADDITIONALS, 0, sizeof(uint16_t));
	cache->buckets[key.hash % BUCKETS] = kept;
	fair_add(holder ? holder : &cache->ended, &kept->item, bytes);
	shrink(cache, DNS_CACHE_BYTES_MAX);
}

size_t cache_find(struct cache *cache, uint64_t upstream, const struct dns_question *question,
		  uint64_t now, uint8_t *bytes, size_t room)
{
	const struct dns_key key = dns_key_of(upstream, question);
	struct kept *kept = find(cache, &key);

	if (!kept)
		return 0;
	if (now >= kept->until) {
		drop(cache, kept);
		return 0;
	}
	fair_touch(&kept->item);
	return dns_answer_relay(kept->bytes + key.size, kept->size, (uint32_t)(now - kept->since),
				question, bytes, room);
}

size_t cache_bytes(const struct cache *cache)
{
	return cache->bytes.used;
}
