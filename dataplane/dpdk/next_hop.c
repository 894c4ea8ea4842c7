// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/next_hop.h"

#include <errno.h>
#include <rte_hash.h>
#include <rte_hash_crc.h>
#include <rte_lcore.h>
#include <rte_malloc.h>
#include <rte_rcu_qsbr.h>
#include <string.h>

/*
 * Lock-free for readers: an entry is replaced whole, by its pointer, and freed after all lcores have
 * passed a quiescent state. DPDK's RCU and not liburcu's, because rte_hash knows it.
 */
struct next_hops {
	struct rte_hash *hash;
	struct rte_hash *hash6; /* made for the first IPv6 client */
	uint32_t count;
	struct rte_rcu_qsbr *qsbr;
};

static struct rte_hash *make_hash(const struct next_hops *n, uint32_t key_length)
{
	static unsigned int number;
	char name[RTE_HASH_NAMESIZE];
	struct rte_hash_parameters parameters = {
	    .name = name,
	    .entries = n->count,
	    .key_len = key_length,
	    .hash_func = rte_hash_crc,
	    .socket_id = SOCKET_ID_ANY,
	    /* Without the extension a cuckoo table is full before it has count entries. */
	    .extra_flag = RTE_HASH_EXTRA_FLAGS_RW_CONCURRENCY_LF | RTE_HASH_EXTRA_FLAGS_EXT_TABLE,
	};
	struct rte_hash_rcu_config rcu = {
	    .v = n->qsbr,
	    .mode = RTE_HASH_QSBR_MODE_SYNC, /* the writer waits; entries are ours to free */
	};
	struct rte_hash *hash;

	snprintf(name, sizeof(name), "next_hops_%u", number++);
	hash = rte_hash_create(&parameters);
	if (!hash || !rte_hash_rcu_qsbr_add(hash, &rcu))
		return hash;
	rte_hash_free(hash);
	return NULL;
}

struct next_hops *next_hops_open(uint32_t count)
{
	struct next_hops *n = rte_zmalloc("next hops", sizeof(*n), 0);

	if (!n)
		return NULL;
	n->count = count;
	n->qsbr = rte_zmalloc("next hops' qsbr", rte_rcu_qsbr_get_memsize(RTE_MAX_LCORE),
			      RTE_CACHE_LINE_SIZE);
	if (n->qsbr && !rte_rcu_qsbr_init(n->qsbr, RTE_MAX_LCORE))
		n->hash = make_hash(n, sizeof(uint32_t));
	if (!n->hash) {
		next_hops_close(n);
		return NULL;
	}
	return n;
}

static void free_hash(struct rte_hash *hash)
{
	const void *key;
	void *hop;

	for (uint32_t next = 0; hash && rte_hash_iterate(hash, &key, &hop, &next) >= 0;)
		rte_free(hop);
	rte_hash_free(hash);
}

void next_hops_close(struct next_hops *n)
{
	if (!n)
		return;
	free_hash(n->hash);
	free_hash(n->hash6);
	rte_free(n->qsbr);
	rte_free(n);
}

const struct next_hop *next_hops_find(const struct next_hops *n, uint32_t addr_be)
{
	void *hop;

	return rte_hash_lookup_data(n->hash, &addr_be, &hop) < 0 ? NULL : hop;
}

const struct next_hop *next_hops_find6(const struct next_hops *n, const struct lb_addr6 *addr)
{
	const struct rte_hash *hash = __atomic_load_n(&n->hash6, __ATOMIC_ACQUIRE);
	void *hop;

	return !hash || rte_hash_lookup_data(hash, addr, &hop) < 0 ? NULL : hop;
}

void next_hops_reader(struct next_hops *n, unsigned int lcore)
{
	rte_rcu_qsbr_thread_register(n->qsbr, lcore);
	rte_rcu_qsbr_thread_online(n->qsbr, lcore);
}
void next_hops_quiescent(struct next_hops *n, unsigned int lcore)
{
	rte_rcu_qsbr_quiescent(n->qsbr, lcore);
}
void next_hops_reader_gone(struct next_hops *n, unsigned int lcore)
{
	rte_rcu_qsbr_thread_offline(n->qsbr, lcore);
	rte_rcu_qsbr_thread_unregister(n->qsbr, lcore);
}

static int set(struct next_hops *n, struct rte_hash *hash, const void *key, const struct next_hop *hop)
{
	void *old = NULL, *new;
	int err;

	rte_hash_lookup_data(hash, key, &old);
	if (!hop) {
		rte_hash_del_key(hash, key);
		rte_free(old);
		return 0;
	}
	if (old && !memcmp(old, hop, sizeof(*hop)))
		return 0;
	new = rte_malloc("next hop", sizeof(*hop), 0);
	if (!new)
		return -ENOSPC;
	memcpy(new, hop, sizeof(*hop));
	err = rte_hash_add_key_data(hash, key, new);
	if (err) {
		rte_free(new);
		return -ENOSPC;
	}
	if (old) {
		rte_rcu_qsbr_synchronize(n->qsbr, RTE_QSBR_THRID_INVALID);
		rte_free(old);
	}
	return 0;
}

int next_hops_set(struct next_hops *n, uint32_t addr_be, const struct next_hop *hop)
{
	return set(n, n->hash, &addr_be, hop);
}

int next_hops_set6(struct next_hops *n, const struct lb_addr6 *addr, const struct next_hop *hop)
{
	if (!n->hash6)
		__atomic_store_n(&n->hash6, make_hash(n, sizeof(*addr)), __ATOMIC_RELEASE);
	return n->hash6 ? set(n, n->hash6, addr, hop) : -ENOSPC;
}
