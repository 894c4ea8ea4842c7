// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/overlay/links.h"

#include <errno.h>
#include <net/if.h>
#include <string.h>

#include "dataplane/kernel/load/attach.h"

/* Of a task that is not there any more: may it go on? */
static bool is_sending(uint32_t ifindex, const struct lb_link *link, const struct mirror *endpoints)
{
	const struct lb_endpoint_key key = {link->vni_be, link->addr_be};
	const struct lb_endpoint *now = mirror_find(endpoints, &key);
	char name[IF_NAMESIZE];

	return endpoints->count && (!now || now->kind == LB_ENDPOINT_GONE) &&
	       (if_indextoname(ifindex, name) || errno != ENXIO);
}

static int keep_sending(const struct mirror *now, const struct mirror *endpoints,
			struct mirror *wanted)
{
	struct mirror kept = mirror_like(now);
	int err = 0;

	for (uint32_t i = 0; i < now->count && !err; i++) {
		const uint32_t *ifindex = mirror_at(now, i);
		const struct lb_link *link = (const void *)(ifindex + 1);

		if (!mirror_find(wanted, ifindex) && is_sending(*ifindex, link, endpoints))
			err = mirror_add(&kept, ifindex, link);
	}
	for (uint32_t i = 0; i < kept.count && !err; i++) {
		const uint32_t *ifindex = mirror_at(&kept, i);

		err = mirror_add(wanted, ifindex, ifindex + 1);
	}
	mirror_free(&kept);
	return err;
}

/* Until the map has the link its program leaves everything to the kernel. */
static int attach_new(const struct mirror *now, bool all, int program, const struct mirror *wanted,
		      uint32_t *missing, struct error *error)
{
	int err = 0;

	for (uint32_t i = 0; i < wanted->count && !err; i++) {
		const uint32_t *ifindex = mirror_at(wanted, i);

		if (!all && mirror_find(now, ifindex))
			continue;
		err = attach_tc(*ifindex, program, error);
		if (err == -ENODEV) {
			++*missing;
			err = 0;
		}
	}
	return err;
}

int links_apply(struct mirror *now, int map, int program, struct mirror *wanted,
		const struct mirror *endpoints, uint32_t *missing, struct error *error)
{
	const bool first = !now->known; /* the programs there are an older build's */
	int err = mirror_read(now, map);

	/* The data plane's own bits are no difference: an entry that is written again loses them. */
	for (uint32_t i = 0; first && i < now->count; i++)
		((struct lb_link *)(void *)((uint32_t *)mirror_at(now, i) + 1))->translates = 0;
	mirror_sort(wanted);
	if (!err)
		err = keep_sending(now, endpoints, wanted);
	if (!err)
		err = attach_new(now, first, program, wanted, missing, error);
	if (err) {
		now->known = false;
		return err;
	}
	err = mirror_apply(now, map, LB_LINKS_MAX, wanted);
	return err ? error_set(error, err,
			       "cannot tell the kernel of links to overlay networks: %s",
			       strerror(-err))
		   : 0;
}
