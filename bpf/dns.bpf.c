// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
/*
 * Names for tasks: tc egress of a task's loopback interface, 127.0.0.11 port 53.
 *
 * A question for a known name becomes its answer in place, and the loopback interface delivers it.
 * (A redirect would drop its route, and the kernel would then drop the answer as a martian.)
 * Everything else is led to the agent's sockets at another port, so that 53 stays the task's own: a
 * DNS server in a container may listen on all addresses.
 *
 *	question  127.0.0.11:53     -> port of the agent
 *	answer    port of the agent -> 127.0.0.11:53
 *
 * Only helpers write to the packet. With one plain store the verifier would have every TCP segment
 * on the interface uncloned.
 */
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
#include <stdbool.h>
#include <stdint.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "bpf/dns_tables.h"

enum {
	ETH_LENGTH = 14,
	SOURCE_PORT = ETH_LENGTH + 20,
	DESTINATION_PORT = SOURCE_PORT + 2,
	TCP_CHECKSUM = SOURCE_PORT + 16,
	UDP_CHECKSUM = SOURCE_PORT + 6,
	DNS = SOURCE_PORT + 8,
	QUESTION = DNS + 12,
	TCP = 6,
	UDP = 17,
	DNS_PORT = 53,
};

/* RFC 1035, RFC 6891; agent/dns/message.c answers the same. */
enum {
	QR_AND_OPCODE = 0xf800,
	OWN_ANSWER = 0x8480, /* QR, AA, RA */
	REPEATED = 0x0110,   /* RD, CD */
	TYPE_A = 1,
	TYPE_MX = 15,
	TYPE_AAAA = 28,
	TYPE_OPT = 41,
	CLASS_IN = 1,
	EDNS_ROOM = 1232,
	OPT_LENGTH = 11,
	NAME_IS_ASKED = 0xc00c,
};

#define TABLE(map_name, entries, key_type, value_type)                                             \
	struct {                                                                                   \
		__uint(type, BPF_MAP_TYPE_HASH);                                                   \
		__uint(map_flags, BPF_F_NO_PREALLOC);                                              \
		__uint(max_entries, entries);                                                      \
		__type(key, key_type);                                                             \
		__type(value, value_type);                                                         \
		__uint(pinning, LIBBPF_PIN_BY_NAME);                                               \
	} map_name SEC(".maps")

TABLE(fl_dns_tasks, FL_DNS_TASKS, uint32_t, struct fl_dns_task);
TABLE(fl_dns_names, FL_DNS_NAMES, struct fl_dns_key, struct fl_dns_name);

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, uint32_t);
	__type(value, struct fl_dns_counts);
	__uint(pinning, LIBBPF_PIN_BY_NAME);
} fl_dns_counts SEC(".maps");

/* As lbtables/packet/lb_bytes.h says, the compiler takes what is packed apart into bytes. */
struct headers {
	uint8_t version_and_length, tos;
	uint16_t length, id, fragment;
	uint8_t ttl, protocol;
	uint16_t checksum;
	uint32_t source, destination;
	uint16_t source_port, destination_port;
};

struct message {
	struct headers ip;
	uint16_t udp_length, udp_checksum;
	uint16_t id, flags, questions, answers, authorities, additionals;
};
_Static_assert(sizeof(struct message) == QUESTION - ETH_LENGTH, "no padding");

/* What follows a question. */
struct opt {
	uint8_t name;
	uint16_t type, room;
	uint8_t error, version;
	uint16_t flags, length;
} __attribute__((packed));

struct asked {
	struct fl_dns_key key;
	uint32_t end; /* of the question, in the frame */
	uint16_t type;
	bool edns;
	uint16_t edns_flags;
};

struct address {
	uint16_t name, type, class, ttl[2], length;
	uint32_t address_be;
};
_Static_assert(sizeof(struct address) == 16, "no padding");

struct address6 {
	uint16_t name, type, class, ttl[2], length;
	uint32_t address_be[4];
};

/* The kernel has left the checksum open as a rule, but raw sockets bring their own. */
static __always_inline int lead(struct __sk_buff *skb, uint8_t protocol, uint32_t at, uint16_t from,
				uint16_t to)
{
	const uint32_t checksum = protocol == TCP ? TCP_CHECKSUM : UDP_CHECKSUM;
	const uint64_t flags = 2 | (protocol == UDP ? BPF_F_MARK_MANGLED_0 : 0);

	if (bpf_l4_csum_replace(skb, checksum, from, to, flags) ||
	    bpf_skb_store_bytes(skb, at, &to, 2, 0))
		return TC_ACT_SHOT;
	return TC_ACT_UNSPEC;
}

/* The name and what comes behind it. False: it is not for us, or not as plain as it may be. */
static __always_inline bool read_question(struct __sk_buff *skb, const struct message *m,
					  struct asked *out)
{
	uint8_t bytes[FL_DNS_NAME + 4 + OPT_LENGTH + 1] = {0};
	uint32_t size = skb->len - QUESTION, at = 0;
	const struct opt *opt;

	if (m->flags & bpf_htons(QR_AND_OPCODE) || m->questions != bpf_htons(1) || m->answers ||
	    m->authorities || m->additionals & bpf_htons(0xfffe))
		return false;
	if (size > sizeof(bytes))
		size = sizeof(bytes);
	if (size < 5 || bpf_skb_load_bytes(skb, QUESTION, bytes, size))
		return false;
	for (; at < FL_DNS_NAME - 1 && bytes[at]; at++) /* lengths are below the letters */
		out->key.name[at] = bytes[at] - 'A' < 26U ? bytes[at] | 0x20 : bytes[at];
	if (bytes[at] || bytes[at + 3] || bytes[at + 4] != CLASS_IN)
		return false;
	out->type = (uint16_t)(bytes[at + 1] << 8 | bytes[at + 2]);
	out->end = QUESTION + at + 5;
	if (!m->additionals)
		return skb->len == out->end;
	opt = (const void *)&bytes[at + 5];
	out->edns = true;
	out->edns_flags = opt->flags & bpf_htons(0x8000);
	return !opt->name && opt->type == bpf_htons(TYPE_OPT) && !opt->version &&
	       skb->len == out->end + OPT_LENGTH + bpf_ntohs(opt->length);
}

static __always_inline struct fl_dns_name *find(const struct fl_dns_task *task,
						struct fl_dns_key *key)
{
	for (uint32_t i = 0; i < FL_DNS_NETWORKS && i < task->vni_count; i++) {
		struct fl_dns_name *name;

		key->vni = task->vnis[i];
		name = bpf_map_lookup_elem(&fl_dns_names, key);
		if (name)
			return name;
	}
	return 0;
}

/* From question to answer, with the new length. */
static __always_inline void turn(struct message *m, uint32_t length, uint32_t answers, bool edns)
{
	const uint32_t source = m->ip.source;
	const uint16_t port = m->ip.source_port, before = m->ip.length;
	uint32_t sum;

	m->ip.length = bpf_htons((uint16_t)(length - ETH_LENGTH));
	sum = (uint16_t)~m->ip.checksum + (uint16_t)~before + m->ip.length;
	sum = (sum & 0xffff) + (sum >> 16);
	m->ip.checksum = (uint16_t) ~((sum & 0xffff) + (sum >> 16));
	m->ip.source = m->ip.destination;
	m->ip.destination = source;
	m->ip.source_port = m->ip.destination_port;
	m->ip.destination_port = port;
	m->udp_length = bpf_htons((uint16_t)(length - SOURCE_PORT));
	m->udp_checksum = 0; /* none */
	m->flags = bpf_htons(OWN_ANSWER) | (m->flags & bpf_htons(REPEATED));
	m->answers = bpf_htons((uint16_t)answers);
	m->additionals = edns ? bpf_htons(1) : 0;
}

static __always_inline int put_addresses(struct __sk_buff *skb, uint32_t at,
					 struct fl_dns_name *name, uint32_t count)
{
	uint32_t next = count > 1 ? (__sync_fetch_and_add(&name->turn, 1) & 0xffff) % count : 0;

	for (uint32_t i = 0; i < FL_DNS_ADDRESSES && i < count; i++) {
		const struct address a = {
		    .name = bpf_htons(NAME_IS_ASKED),
		    .type = bpf_htons(TYPE_A),
		    .class = bpf_htons(CLASS_IN),
		    .length = bpf_htons(4),
		    .address_be = name->addresses_be[next % FL_DNS_ADDRESSES],
		};

		if (bpf_skb_store_bytes(skb, at, &a, sizeof(a), 0))
			return -1;
		at += sizeof(a);
		next = next + 1 < count ? next + 1 : 0;
	}
	return 0;
}

static __always_inline bool has_ipv6(const struct fl_dns_name *name)
{
	return name->count <= FL_DNS_ADDRESSES6 && name->addresses_be[FL_DNS_ADDRESSES6];
}

static __always_inline int put_addresses6(struct __sk_buff *skb, uint32_t at, struct fl_dns_name *name, uint32_t count)
{
	const uint32_t *prefix_be = name->addresses_be + FL_DNS_ADDRESSES6;
	/* The upper half counts these answers, because a client asks for A and AAAA in pairs. */
	uint32_t next = count > 1 ? (__sync_fetch_and_add(&name->turn, 1 << 16) >> 16) % count : 0;
	struct address6 a = {
	    .name = bpf_htons(NAME_IS_ASKED),
	    .type = bpf_htons(TYPE_AAAA),
	    .class = bpf_htons(CLASS_IN),
	    .length = bpf_htons(16),
	    .address_be = {prefix_be[0], prefix_be[1], prefix_be[2]},
	};

	for (uint32_t i = 0; i < FL_DNS_ADDRESSES6 && i < count; i++) {
		a.address_be[3] = name->addresses_be[next % FL_DNS_ADDRESSES];
		if (bpf_skb_store_bytes(skb, at, &a, sizeof(a), 0))
			return -1;
		at += sizeof(a);
		next = next + 1 < count ? next + 1 : 0;
	}
	return 0;
}

static __always_inline void count_answer(bool has_addresses)
{
	const uint32_t only = 0;
	struct fl_dns_counts *counts = bpf_map_lookup_elem(&fl_dns_counts, &only);

	if (!counts)
		return;
	if (has_addresses)
		counts->addresses++;
	else
		counts->no_data++;
}

static __always_inline int reply(struct __sk_buff *skb, struct message *m,
				 const struct asked *asked, struct fl_dns_name *name)
{
	const bool six = asked->type == TYPE_AAAA && has_ipv6(name);
	const uint32_t count = asked->type == TYPE_A || six ? name->count : 0;
	const uint32_t opt_at = asked->end + count * (six ? sizeof(struct address6) : sizeof(struct address));
	const uint32_t length = opt_at + (asked->edns ? OPT_LENGTH : 0);
	const struct opt opt = {
	    .type = bpf_htons(TYPE_OPT), .room = bpf_htons(EDNS_ROOM), .flags = asked->edns_flags};

	turn(m, length, count, asked->edns);
	if (bpf_skb_change_tail(skb, length, 0) ||
	    bpf_skb_store_bytes(skb, ETH_LENGTH, m, sizeof(*m), 0) ||
	    (six ? put_addresses6(skb, asked->end, name, count) : put_addresses(skb, asked->end, name, count)) ||
	    (asked->edns && bpf_skb_store_bytes(skb, opt_at, &opt, sizeof(opt), 0)))
		return TC_ACT_SHOT;
	count_answer(count);
	return TC_ACT_UNSPEC;
}

enum { FOR_AGENT = -2 }; /* no verdict of tc's */

/* 127.0.0.11 port 53, UDP. */
static __always_inline int answer(struct __sk_buff *skb, const struct fl_dns_task *task)
{
	const void *data = (void *)(long)skb->data, *end = (void *)(long)skb->data_end;
	struct asked asked = {0};
	struct fl_dns_name *name;
	struct message m;

	if (data + QUESTION > end)
		return FOR_AGENT;
	m = *(const struct message *)(data + ETH_LENGTH);
	if (!read_question(skb, &m, &asked))
		return FOR_AGENT;
	if (asked.type != TYPE_A && asked.type != TYPE_AAAA && asked.type != TYPE_MX)
		return FOR_AGENT;
	name = find(task, &asked.key);
	return name && name->count <= FL_DNS_ADDRESSES ? reply(skb, &m, &asked, name) : FOR_AGENT;
}

SEC("tc")
int fl_dns(struct __sk_buff *skb)
{
	const void *data = (void *)(long)skb->data, *end = (void *)(long)skb->data_end;
	const struct headers *h = data + ETH_LENGTH;
	const uint32_t resolver = bpf_htonl(FL_DNS_RESOLVER), number = skb->tc_classid;
	const uint16_t dns = bpf_htons(DNS_PORT);
	const struct fl_dns_task *task;
	uint8_t protocol;
	int verdict;

	if (skb->protocol != bpf_htons(0x0800) || (void *)(h + 1) > end ||
	    h->version_and_length != 0x45 || (h->protocol != TCP && h->protocol != UDP) ||
	    (h->destination != resolver && h->source != resolver))
		return TC_ACT_UNSPEC;
	task = bpf_map_lookup_elem(&fl_dns_tasks, &number);
	if (!task)
		return TC_ACT_UNSPEC;
	protocol = h->protocol;
	if (h->source == resolver && h->source_port == task->port_be)
		return lead(skb, protocol, SOURCE_PORT, task->port_be, dns);
	if (h->destination != resolver || h->destination_port != dns)
		return TC_ACT_UNSPEC;
	verdict = protocol == UDP && !skb->gso_size ? answer(skb, task) : FOR_AGENT;
	return verdict == FOR_AGENT ? lead(skb, protocol, DESTINATION_PORT, dns, task->port_be) : verdict;
}

char LICENSE[] SEC("license") = "Dual BSD/GPL";
