// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/outgoing.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#include "bpf/outgoing_key.h"
#include "dataplane/clock.h"
#include "dataplane/machine/conntrack.h"
#include "dataplane/machine/netlink_client.h"

enum {
	PORT_FIRST = 1024, /* the kernel chooses no source port below it */
	/* A second scan finds the connections that were opened while the port was being published. */
	SECOND_SCAN_MS = 500,
	SCAN_EVERY_MS = 10000,
};

struct sockets {
	struct outgoing *outgoing;
	uint8_t proto;
	uint64_t listening[RESERVE_WORDS];
};

static bool has(const uint64_t *ports, uint16_t port)
{
	return ports[port / 64] >> (port % 64) & 1;
}

static void add(uint64_t *ports, uint16_t port)
{
	ports[port / 64] |= 1ULL << (port % 64);
}

static bool is_own(const struct outgoing *outgoing, uint32_t addr_be)
{
	for (uint32_t i = 0; i < outgoing->address_count; i++)
		if (outgoing->addresses[i].s_addr == addr_be)
			return true;
	return false;
}

/* A full map leaves the rest to the published port. */
static void store(struct outgoing *outgoing, struct fl_outgoing_key key)
{
	const bool fresh = has(outgoing->fresh, ntohs(key.port_be));

	if ((fresh || outgoing->any) &&
	    bpf_map_update_elem(outgoing->map, &key, &outgoing->scan, fresh ? BPF_ANY : BPF_EXIST) == -E2BIG)
		__atomic_store_n(&outgoing->full, true, __ATOMIC_RELAXED);
}

static void note(struct outgoing *outgoing, struct fl_outgoing_key key)
{
	if (is_own(outgoing, key.addr_be))
		store(outgoing, key);
}

static void note_socket6(struct outgoing *outgoing, const struct inet_diag_sockid *id, uint8_t proto)
{
	const struct lb_addr6 peer = lb_addr6_load((const uint8_t *)id->idiag_dst);

	if (lb_addr6_is_unicast(peer))
		store(outgoing, fl_outgoing_key6(peer, lb_addr6_load((const uint8_t *)id->idiag_src), id->idiag_dport,
						 id->idiag_sport, proto));
}

static void note_flow(void *outgoing, const struct conntrack_flow *flow)
{
	const struct conntrack_tuple *reply = &flow->reply;

	note(outgoing, (struct fl_outgoing_key){reply->saddr_be, reply->daddr_be, reply->sport_be, reply->dport_be, reply->proto});
}

/* What a listener has accepted is a client's connection. */
static int note_socket(const struct nlmsghdr *message, void *context)
{
	const struct inet_diag_msg *socket = mnl_nlmsg_get_payload(message);
	const struct inet_diag_sockid *id = &socket->id;
	const int word = socket->idiag_family == AF_INET ? 0 : 3;
	struct sockets *sockets = context;

	if (socket->idiag_state == TCP_LISTEN)
		add(sockets->listening, ntohs(id->idiag_sport));
	else if (has(sockets->listening, ntohs(id->idiag_sport)))
		return MNL_CB_OK;
	else if (word && (id->idiag_dst[0] || id->idiag_dst[2] != htonl(0xffff)))
		note_socket6(sockets->outgoing, id, sockets->proto);
	else
		note(sockets->outgoing, (struct fl_outgoing_key){id->idiag_dst[word], id->idiag_src[word], id->idiag_dport,
								 id->idiag_sport, sockets->proto});
	return MNL_CB_OK;
}

/* The kernel lists listeners first. */
static int note_sockets(struct outgoing *outgoing, uint8_t family, uint8_t proto)
{
	struct sockets sockets = {.outgoing = outgoing, .proto = proto};
	struct {
		struct nlmsghdr header;
		struct inet_diag_req_v2 about;
	} request = {
	    {.nlmsg_len = sizeof(request), .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_DUMP},
	    {.sdiag_family = family,
	     .sdiag_protocol = proto,
	     .idiag_states = 1U << TCP_LISTEN | 1U << TCP_ESTABLISHED | 1U << TCP_SYN_SENT | 1U << TCP_FIN_WAIT1 |
			     1U << TCP_FIN_WAIT2 | 1U << TCP_CLOSE_WAIT},
	};

	return netlink_client_request_once(NETLINK_SOCK_DIAG, &request.header, note_socket, &sockets);
}

/* A kernel without conntrack, IPv6 or sock_diag has nothing to tell. */
static bool is_whole(int err)
{
	return !err || err == -ENOENT || err == -EINVAL || err == -EOPNOTSUPP || err == -EPROTONOSUPPORT;
}

static void forget_ended(const struct outgoing *outgoing)
{
	struct fl_outgoing_key key, next;
	uint32_t scan;

	for (int end = bpf_map_get_next_key(outgoing->map, NULL, &next); !end;) {
		key = next;
		end = bpf_map_get_next_key(outgoing->map, &key, &next);
		if (!bpf_map_lookup_elem(outgoing->map, &key, &scan) && scan != outgoing->scan)
			bpf_map_delete_elem(outgoing->map, &key);
	}
}

static bool has_entries(int map)
{
	struct fl_outgoing_key key;

	return !bpf_map_get_next_key(map, NULL, &key);
}

static void scan(struct outgoing *outgoing)
{
	bool whole;

	outgoing->scan++;
	whole = is_whole(conntrack_each(note_flow, outgoing));
	for (int i = 0; i < 4; i++)
		whole &= is_whole(note_sockets(outgoing, i & 1 ? AF_INET6 : AF_INET, i & 2 ? IPPROTO_UDP : IPPROTO_TCP));
	if (whole)
		forget_ended(outgoing);
}

static void scan_again(void *context)
{
	struct outgoing *outgoing = context;

	scan(outgoing);
	memset(outgoing->fresh, 0, sizeof(outgoing->fresh));
}

static bool find_fresh(const struct dp_mesh *mesh, const uint64_t *published, uint64_t *fresh)
{
	bool any = false;

	for (uint32_t s = 0; s < mesh->service_count; s++)
		for (uint32_t i = 0; i < mesh->services[s].port_count; i++) {
			const struct dp_port *p = &mesh->services[s].ports[i];

			for (uint32_t port = p->published < PORT_FIRST ? PORT_FIRST : p->published; port <= dp_port_last(p);
			     port++) {
				if (has(published, (uint16_t)port))
					continue;
				add(fresh, (uint16_t)port);
				any = true;
			}
		}
	return any;
}

static void keep_addresses(struct outgoing *outgoing, const struct dp_mesh *mesh)
{
	struct in_addr *copy = reallocarray(outgoing->addresses, mesh->address_count + 1, sizeof(*copy));

	if (!copy)
		return;
	for (uint32_t i = 0; i < mesh->address_count; i++)
		copy[i] = mesh->addresses[i];
	outgoing->addresses = copy;
	outgoing->address_count = mesh->address_count;
}

void outgoing_begin(struct outgoing *outgoing, int map, const struct dp_mesh *mesh, const uint64_t published[RESERVE_WORDS])
{
	uint64_t fresh[RESERVE_WORDS] = {0};
	const bool has_fresh = find_fresh(mesh, published, fresh);

	if (!has_fresh && outgoing->addresses)
		return;
	aside_end(&outgoing->aside);
	outgoing->map = map;
	outgoing->any = has_entries(map); /* an earlier daemon's, too */
	keep_addresses(outgoing, mesh);
	for (int i = 0; i < RESERVE_WORDS; i++)
		outgoing->fresh[i] |= fresh[i];
	if (has_fresh) {
		scan(outgoing);
		outgoing->any = has_entries(map);
	}
	outgoing->due_ms = has_fresh || outgoing->any ? dp_now_ms() + SECOND_SCAN_MS : 0;
}

bool outgoing_work(struct outgoing *outgoing)
{
	const bool scanned = outgoing->aside.job, had = outgoing->any;

	if (!aside_is_free(&outgoing->aside))
		return false;
	if (scanned) {
		outgoing->any = has_entries(outgoing->map);
		outgoing->due_ms = outgoing->any ? dp_now_ms() + SCAN_EVERY_MS : 0;
	} else if (outgoing->due_ms && dp_now_ms() >= outgoing->due_ms) {
		(void)aside_begin(&outgoing->aside, scan_again, outgoing); /* else in a second */
	}
	return outgoing->any != had;
}

void outgoing_close(struct outgoing *outgoing)
{
	aside_end(&outgoing->aside);
	free(outgoing->addresses);
}
