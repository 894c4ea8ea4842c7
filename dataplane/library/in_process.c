// SPDX-License-Identifier: BSD-2-Clause
/* FAIRLEAD_MODE_IN_PROCESS. fairlead_open is here too, so that static mode links neither that driver nor liburcu. */
#include <errno.h>
#include <stdlib.h>

#include "dataplane/library/handle.h"
#include "dataplane/library/values.h"
#include "dataplane/user/user.h"
#include "lbtables/lb_reason_text.h"

static int add_address(struct host *host, const struct fairlead_address *given, size_t index, struct error *error)
{
	struct ip_address address;
	const char *fault = given->family ? LIBRARY_NO_ADDRESS : "has no family; fill it in with fairlead_address_parse()";

	if (library_address_in(given, &address) && given->family)
		fault = ip_address_is6(address) ? mesh_address6_fault(&address.in6) : mesh_address_fault(ip_address_to4(address));
	if (!fault && ip_address_is_loopback(address))
		fault = "is a loopback address; name the address on the link";
	if (!fault && mesh_either_has(host->addresses, host->address_count, &host->addresses6, address))
		fault = "is listed twice; remove one";
	if (fault)
		return error_set(error, -EINVAL, "options.addresses[%zu]: %s", index, fault);
	if (ip_address_is6(address))
		host->addresses6.at[host->addresses6.count++] = address.in6;
	else
		host->addresses[host->address_count++] = ip_address_to4(address);
	return 0;
}

static int read_addresses(struct host *host, const struct fairlead_options *o, struct error *error)
{
	int err = 0;

	if (!o->addresses || !o->address_count || o->address_count > MESH_NODES_MAX)
		return error_set(error, -EINVAL, "options.addresses: list the node's own addresses on the link, 1 to %d",
				 MESH_NODES_MAX);
	host->addresses = calloc(o->address_count, sizeof(*host->addresses));
	host->addresses6.at = calloc(o->address_count, sizeof(*host->addresses6.at));
	if (!host->addresses || !host->addresses6.at)
		return error_set(error, -ENOMEM, "out of memory");
	for (size_t i = 0; i < o->address_count && !err; i++)
		err = add_address(host, &o->addresses[i], i, error);
	host->primary = host->addresses[0];
	host->primary6 = host->addresses6.at[0];
	return err;
}

static int open_in_process(struct fairlead *lb, const struct fairlead_options *o, struct error *error)
{
	struct user_options user = {.mtu = o->mtu,
				    .flows_min = o->min_flows,
				    .flows_max = o->max_flows,
				    .slots = o->max_slots,
				    .backends = o->max_backends};
	int err;

	lb->host.unknown = lb->dp_options.servers = true;
	lb->ops = &dataplane_user;
	lb->view_ops = &library_view_user;
	lb->check_driver = user_check;
	err = read_addresses(&lb->host, o, error) ?: library_open_events(lb, error);
	memcpy(user.mac, o->mac, sizeof(user.mac));
	user.source = lb->host.primary;
	user.source6 = lb->host.primary6;
	return err ?: user_open(&user, &lb->dp, error);
}

int fairlead_open(const struct fairlead_options *options, struct fairlead **lb)
{
	return library_open_for_daemon(options, &(struct library_daemon){.ops = &dataplane_xdp, .open_in_process = open_in_process},
				       lb);
}

static int check_mode(const struct fairlead *lb)
{
	if (lb->host.unknown)
		return 0;
	return library_refuse(-EOPNOTSUPP, "the kernel forwards for this handle; open it with FAIRLEAD_MODE_IN_PROCESS");
}

/* False: the range is no prefix. */
static bool read_prefix(struct fairlead_range range, struct route_key *key)
{
	static const uint8_t first_client6[16] = {[7] = 1};
	const bool ipv6 = range.first.family == FAIRLEAD_IPV6;
	const uint32_t bits = ipv6 ? ROUTE_BITS : ROUTE_BITS - ROUTE_MAPPED_BITS;
	uint32_t length = 0;

	if ((!ipv6 && range.first.family != FAIRLEAD_IPV4) || range.last.family != range.first.family)
		return false;
	/* fairlead_range_parse leaves ::/64 out of ::/0. */
	if (ipv6 && !memcmp(range.first.bytes, first_client6, sizeof(first_client6)) && range.last.bytes[7] > 1)
		range.first.bytes[7] = 0;
	for (uint32_t i = 0; i < bits; i++) {
		const bool first = range.first.bytes[i / 8] >> (7 - i % 8) & 1, last = range.last.bytes[i / 8] >> (7 - i % 8) & 1;

		if (i == length && first == last)
			length++;
		else if (first || !last)
			return false;
	}
	*key = route_key_of4(lb_load32(range.first.bytes));
	if (ipv6)
		memcpy(&key->address, range.first.bytes, sizeof(key->address));
	key->ipv6 = ipv6;
	key->length = ROUTE_BITS - bits + length;
	return true;
}

static int set_route(struct fairlead *lb, const struct fairlead_range *prefix, enum user_route route, const uint8_t *mac)
{
	struct route_key key;
	int err = check_mode(lb);

	if (err)
		return err;
	if (!prefix || !library_address_in(&prefix->last, &(struct ip_address){0}) || !read_prefix(*prefix, &key))
		return library_refuse(-EINVAL,
				      "prefix: is no prefix; fill it in with fairlead_range_parse(), as from \"0.0.0.0/0\"");
	if (mac && mesh_mac_fault(mac))
		return library_refuse(-EINVAL, "mac: %s", mesh_mac_fault(mac));
	err = user_set_route(lb->dp, &key, route, mac);
	return err ? library_refuse(err, err == -ENOENT ? "the prefix has no next hop to remove" : "out of memory") : 0;
}

int fairlead_next_hop_set(struct fairlead *lb, const struct fairlead_range *prefix, const uint8_t mac[6])
{
	LIBRARY_CALL(lb);
	return set_route(lb, prefix, mac ? USER_ROUTE_BY_MAC : USER_ROUTE_ON_LINK, mac);
}

int fairlead_next_hop_remove(struct fairlead *lb, const struct fairlead_range *prefix)
{
	LIBRARY_CALL(lb);
	return set_route(lb, prefix, USER_ROUTE_NONE, NULL);
}

int fairlead_worker_open(struct fairlead *lb, struct fairlead_worker **worker)
{
	const int err = lb ? check_mode(lb) : 0;

	if (!lb || !worker)
		return library_refuse_null(lb ? "worker" : "lb");
	*worker = err ? NULL : user_worker_open(lb->dp);
	return err || *worker ? err : library_out_of_memory();
}

int fairlead_split(struct fairlead_frame *frame, struct fairlead_frame *rest)
{
	struct error error;

	if (!frame || !frame->data || !rest || !rest->data)
		return library_refuse_null("frame, rest or their data");
	return user_split(frame, rest, &error) ? library_fail(&error) : 0;
}

const char *fairlead_reason_name(unsigned int reason)
{
	return lb_reason_name(reason);
}
