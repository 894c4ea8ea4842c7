// SPDX-License-Identifier: BSD-2-Clause
/* The writer's side of the mesh's IPv6 addresses, and of the tasks'. */
#include <errno.h>
#include <stdlib.h>

#include "lbtables/write/address6.h"
#include "lbtables/write/tables_internal.h"

enum {
	LISTED = 0x80, /* beside LB_ADDRESS6_* */
	IDS = LB_ADDRESSES6_MAX - 1,
	/* An address that comes back within so many new ones has its old handle. More would crowd the index. */
	KEPT_FOR_IDS = 512,
};

uint32_t tables_handle(const struct tables *t, const struct in6_addr *address)
{
	return address6_handle(t->l, address);
}

/* Removes an address's index entry, unless another id has that address by now. */
static void unindex(struct tables *t, struct lb_addr6 addr, enum lb_index_kind kind, uint32_t id)
{
	const uint64_t key = lb_address6_key(t->l->config, addr);

	if (addr.half[0] && tables_index_get(t, key, kind) == id)
		tables_index_remove(t, key, kind);
}

/* Lookups no longer find the address. Flows that name its handle still do, until the id is taken again. */
static void forget(struct tables *t, uint32_t id)
{
	struct lb_address6 *entry = &t->l->ipv6.addresses[id];
	uint16_t *hint = &t->l->ipv6.config->hints[lb_address6_hint(entry->addr)];

	if (*hint == id)
		__atomic_store_n(hint, 0, __ATOMIC_RELEASE);
	unindex(t, entry->addr, LB_INDEX_ADDRESS6, id);
	store32(&entry->listed_at, 0);
}

/* The next free id. Ids go round, so a flow's handle keeps its meaning for as long as possible. 0: there is none. */
static uint32_t take_id(const struct tables *t, const uint8_t *listed)
{
	struct lb_config6 *config = t->l->ipv6.config;

	for (uint32_t tries = 0; tries < IDS; tries++) {
		config->next_address = (uint16_t)(config->next_address % IDS + 1);
		if (!listed[config->next_address] && !t->l->ipv6.addresses[config->next_address].listed_at)
			return config->next_address;
	}
	return 0;
}

static int add_address(struct tables *t, const struct tables_address6 *address, uint8_t *listed)
{
	const struct lb_addr6 addr = address6_pack(&address->address);
	uint32_t id = lb_handle_id(tables_handle(t, &address->address));
	int err = 0;

	if (!id) {
		struct lb_address6 *entry;

		id = take_id(t, listed);
		if (!id)
			return -ENOSPC;
		entry = &t->l->ipv6.addresses[id];
		store32(&entry->flags, 0);
		forget(t, id);
		lb_addr6_write(&entry->addr, addr);
		err = tables_index_put(t, lb_address6_key(t->l->config, addr), LB_INDEX_ADDRESS6, id);
	}
	listed[id] |= (uint8_t)(LISTED | address->flags);
	return err;
}

/* Takes back the addresses that a failed call has added. */
static void take_back(struct tables *t, const uint8_t *listed, uint16_t next_address)
{
	for (uint32_t id = 1; id < LB_ADDRESSES6_MAX; id++)
		if (listed[id] && !t->l->ipv6.addresses[id].listed_at)
			forget(t, id);
	t->l->ipv6.config->next_address = next_address;
}

static void publish(struct tables *t, const uint8_t *listed)
{
	const struct lb_tables6 *l = &t->l->ipv6;
	const uint32_t now = l->config->next_address;

	for (uint32_t id = 1; id < LB_ADDRESSES6_MAX; id++) {
		struct lb_address6 *entry = &l->addresses[id];
		const uint32_t flags = listed[id] & ~(uint32_t)LISTED;
		uint16_t *hint = &l->config->hints[lb_address6_hint(entry->addr)];

		if (entry->flags != flags)
			store32(&entry->flags, flags);
		if (listed[id])
			store32(&entry->listed_at, now);
		else if (entry->listed_at && (now + IDS - entry->listed_at) % IDS > KEPT_FOR_IDS)
			forget(t, id);
		if ((flags & LB_ADDRESS6_OWN) && *hint != id && !(listed[*hint % LB_ADDRESSES6_MAX] & LB_ADDRESS6_OWN))
			__atomic_store_n(hint, (uint16_t)id, __ATOMIC_RELEASE);
	}
}

int tables_set_addresses6(struct tables *t, const struct tables_address6 *addresses, uint32_t count)
{
	uint16_t next_address;
	uint8_t *listed;
	int err = 0;

	if (!t->l->config->table_key || !t->l->ipv6.config)
		return -EINVAL;
	for (uint32_t i = 0; i < count; i++)
		if (!lb_addr6_is_unicast(address6_pack(&addresses[i].address)))
			return -EINVAL;
	listed = calloc(LB_ADDRESSES6_MAX, 1);
	if (!listed)
		return -ENOMEM;
	if (!t->l->ipv6.config->flow_mask)
		store32(&t->l->ipv6.config->flow_mask, t->l->ipv6.flow_buckets - 1);
	next_address = t->l->ipv6.config->next_address;
	/* First the known ones, so that no new address takes their ids. */
	for (uint32_t i = 0; i < count; i++)
		listed[lb_handle_id(tables_handle(t, &addresses[i].address))] = LISTED;
	for (uint32_t i = 0; i < count && !err; i++)
		err = add_address(t, &addresses[i], listed);
	if (err)
		take_back(t, listed, next_address);
	else
		publish(t, listed);
	free(listed);
	return err;
}

static int set_task(struct tables *t, uint32_t id, struct lb_addr6 addr)
{
	struct lb_addr6 *entry = &t->l->ipv6.tasks[id];

	if (!lb_addr6_equal(*entry, addr)) {
		unindex(t, *entry, LB_INDEX_TASK_ADDR6, id);
		store64(&entry->half[0], 0);
	}
	/* The index first: the task's replies must be known before it gets a packet. */
	if (addr.half[0] && tables_index_put(t, lb_address6_key(t->l->config, addr), LB_INDEX_TASK_ADDR6, id))
		return -ENOSPC;
	if (!lb_addr6_equal(*entry, addr))
		lb_addr6_write(entry, addr);
	return 0;
}

int tables_set_tasks6(struct tables *t, const struct in6_addr *addresses, const uint32_t *ids, uint32_t count)
{
	uint8_t *listed = calloc(LB_TASKS_MAX, 1);
	int err = listed ? 0 : -ENOMEM;

	for (uint32_t i = 0; i < count && !err; i++) {
		listed[ids[i]] = 1;
		err = set_task(t, ids[i], address6_pack(&addresses[i]));
	}
	for (uint32_t id = 1; id <= t->task_last && !err; id++)
		if (!listed[id])
			err = set_task(t, id, (struct lb_addr6){{0}});
	free(listed);
	return err;
}
