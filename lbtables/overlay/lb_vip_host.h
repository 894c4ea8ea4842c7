/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_OVERLAY_LB_VIP_HOST_H
#define FL_LBTABLES_OVERLAY_LB_VIP_HOST_H
/* The table of flows to virtual IPs on the host, for tests and traces: small, and searched from the front. */
#include <string.h>

#include "lbtables/overlay/lb_vip_types.h"

enum { LB_HOST_VIP_ENTRIES = 512 };

struct lb_host_vip_flows {
	struct {
		struct lb_vip_key key; /* scope 0: free */
		struct lb_vip_entry entry;
	} at[LB_HOST_VIP_ENTRIES];
	uint32_t count;
	uint32_t limit; /* 0: LB_HOST_VIP_ENTRIES */
	struct lb_vip_key queue[LB_HOST_VIP_ENTRIES];
	uint32_t head, tail;
	uint32_t direct[LB_VIP_DIRECT_SLOTS];
};

static inline uint32_t lb_host_vip_limit(const struct lb_host_vip_flows *flows)
{
	return flows->limit ? flows->limit : LB_HOST_VIP_ENTRIES;
}

/* The key's place; -1: it is absent. */
static inline int lb_host_vip_place(const struct lb_host_vip_flows *flows, const struct lb_vip_key *key)
{
	for (uint32_t i = 0; i < lb_host_vip_limit(flows); i++)
		if (flows->at[i].key.scope == key->scope && (!key->scope || !memcmp(&flows->at[i].key, key, sizeof(*key))))
			return (int)i;
	return -1;
}

static inline int lb_host_vip_put(struct lb_host_vip_flows *flows, const struct lb_vip_key *key, const struct lb_vip_entry *entry,
				  int is_new)
{
	int place = lb_host_vip_place(flows, key);

	if (is_new)
		place = place < 0 ? lb_host_vip_place(flows, &(struct lb_vip_key){0}) : -1;
	if (place < 0)
		return -1;
	flows->at[place].key = *key;
	flows->at[place].entry = *entry;
	flows->count += is_new != 0;
	return 0;
}

static inline void lb_host_vip_remove(struct lb_host_vip_flows *flows, const struct lb_vip_key *key)
{
	const int place = lb_host_vip_place(flows, key);

	if (place < 0)
		return;
	flows->at[place].key.scope = 0;
	flows->count--;
}
#endif
