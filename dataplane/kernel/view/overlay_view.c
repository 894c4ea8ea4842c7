/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/overlay_view.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bpf/dns_tables.h"
#include "dataplane/dataplane.h"
#include "dataplane/kernel/apply/sockets.h"
#include "dataplane/kernel/overlay/dns_names.h"

enum table { ENDPOINTS, LINKS, MEMBERS, SUBNETS, NEAR, NAMES, ASKERS, TABLES };

static const char *const paths[TABLES] = {
    [ENDPOINTS] = "maps/fl_endpoints", [LINKS] = "maps/fl_links", [MEMBERS] = "maps/fl_members",
    [SUBNETS] = "maps/fl_subnets",     [NEAR] = "maps/fl_near",   [NAMES] = "dns/fl_dns_names",
    [ASKERS] = "dns/fl_dns_tasks",
};

_Static_assert((int)OVERLAY_VIEW_NETWORKS == (int)FL_DNS_NETWORKS, "as many as the table holds");

struct overlay_view {
	int fd[TABLES]; /* -1: not there */
};

void overlay_view_close(struct overlay_view *view)
{
	for (int i = 0; view && i < TABLES; i++)
		if (view->fd[i] >= 0)
			close(view->fd[i]);
	free(view);
}

static int open_table(const char *pin_dir, const char *name)
{
	LIBBPF_OPTS(bpf_obj_get_opts, options, .file_flags = BPF_F_RDONLY);
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", pin_dir ? pin_dir : DP_PIN_DIR, name);
	return bpf_obj_get_opts(path, &options);
}

int overlay_view_open(const char *pin_dir, struct overlay_view **out, struct error *error)
{
	struct overlay_view *view = calloc(1, sizeof(*view));
	int rc = 0;

	if (!view)
		return error_set(error, -ENOMEM, "out of memory");
	for (int i = 0; i < TABLES; i++) {
		view->fd[i] = open_table(pin_dir, paths[i]);
		if (view->fd[i] < 0 && errno != ENOENT && !rc)
			rc = error_set(error, -errno, "cannot read %s/%s: %s",
				       pin_dir ? pin_dir : DP_PIN_DIR, paths[i], strerror(errno));
	}
	if (rc)
		overlay_view_close(view);
	else
		*out = view;
	return rc;
}

static bool look_up(const struct overlay_view *view, enum table table, const void *key, void *value)
{
	return view->fd[table] >= 0 && !bpf_map_lookup_elem(view->fd[table], key, value);
}

bool overlay_view_link(const struct overlay_view *view, uint32_t ifindex, struct lb_link *out)
{
	return look_up(view, LINKS, &ifindex, out);
}

bool overlay_view_endpoint(const struct overlay_view *view, const struct lb_endpoint_key *key,
			   struct lb_endpoint *out)
{
	return look_up(view, ENDPOINTS, key, out);
}

bool overlay_view_member(const struct overlay_view *view, const struct lb_member_key *key,
			 uint32_t *addr_be)
{
	return look_up(view, MEMBERS, key, addr_be);
}

bool overlay_view_subnet(const struct overlay_view *view, const struct lb_subnet_key *key,
			 uint32_t *vni_be)
{
	return look_up(view, SUBNETS, key, vni_be);
}

uint64_t overlay_view_near(const struct overlay_view *view, uint32_t word)
{
	uint64_t bits = 0;

	return look_up(view, NEAR, &word, &bits) ? bits : 0;
}

static int tell(const struct fl_dns_key *key, const struct fl_dns_name *value,
		int (*each)(void *context, const struct dp_name *name), void *context)
{
	struct in_addr addresses[FL_DNS_ADDRESSES];
	char text[FL_DNS_NAME];
	struct dp_name name = {.vni = key->vni, .name = text, .address_count = value->count & ~FL_DNS_TOO_MANY6};

	dns_name_read(key, text);
	for (uint32_t i = 0; i < FL_DNS_ADDRESSES; i++)
		addresses[i].s_addr = value->addresses_be[i];
	if (name.address_count <= FL_DNS_ADDRESSES)
		name.addresses = addresses;
	return each(context, &name);
}

int overlay_view_names(const struct overlay_view *view,
		       int (*each)(void *context, const struct dp_name *name), void *context)
{
	const int map = view->fd[NAMES];
	uint32_t left = 2 * FL_DNS_NAMES; /* after a key that is gone the kernel begins anew */
	struct fl_dns_key key;
	int rc = 0;

	if (map < 0)
		return 0;
	for (int end = bpf_map_get_next_key(map, NULL, &key); !end && !rc && left--;
	     end = bpf_map_get_next_key(map, &key, &key)) {
		struct fl_dns_name value;

		if (!bpf_map_lookup_elem(map, &key, &value))
			rc = tell(&key, &value, each, context);
	}
	return rc;
}

uint32_t overlay_view_asker(const struct overlay_view *view, uint64_t cookie,
			    uint32_t vnis[OVERLAY_VIEW_NETWORKS])
{
	const int map = view->fd[ASKERS];
	uint32_t number, left = 2 * FL_DNS_TASKS;

	if (map < 0)
		return 0;
	for (int end = bpf_map_get_next_key(map, NULL, &number); !end && left--;
	     end = bpf_map_get_next_key(map, &number, &number)) {
		struct fl_dns_task task;

		if (bpf_map_lookup_elem(map, &number, &task) || task.cookie != cookie ||
		    task.vni_count > FL_DNS_NETWORKS)
			continue;
		memcpy(vnis, task.vnis, task.vni_count * sizeof(*vnis));
		return task.vni_count;
	}
	return 0;
}

int overlay_view_cookie(uint64_t *cookie)
{
	return sockets_namespace(cookie);
}
