/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/answer.h"

#include <arpa/inet.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>

#define REVERSE ".in-addr.arpa"
#define REVERSE6 ".ip6.arpa"

static bool ends_with(const char *name, const char *end, size_t *rest)
{
	const size_t length = strlen(name), end_length = strlen(end);

	if (length <= end_length || strcmp(name + length - end_length, end) != 0)
		return false;
	*rest = length - end_length;
	return true;
}

/* "4.3.2.1.in-addr.arpa" */
static bool read_reverse(const char *name, struct in_addr *out)
{
	char text[INET_ADDRSTRLEN];
	size_t length;

	if (!ends_with(name, REVERSE, &length) || length >= sizeof(text))
		return false;
	memcpy(text, name, length);
	text[length] = 0;
	if (inet_pton(AF_INET, text, out) != 1)
		return false;
	out->s_addr = __builtin_bswap32(out->s_addr);
	return true;
}

/* 32 nibbles, the last one first (RFC 3596 section 2.5). */
static bool read_reverse6(const char *name, struct in6_addr *out)
{
	enum { NIBBLES = 2 * sizeof(*out) };
	static const char digits[] = "0123456789abcdef";
	struct in6_addr address = {0};
	size_t length;

	if (!ends_with(name, REVERSE6, &length) || length != 2 * NIBBLES - 1)
		return false;
	for (size_t i = 0; i < NIBBLES; i++) {
		const char *digit = strchr(digits, name[2 * i]);

		if (!digit || name[2 * i + 1] != '.')
			return false;
		address.s6_addr[(NIBBLES - 1 - i) / 2] |= (uint8_t)((digit - digits) << i % 2 * 4);
	}
	*out = address;
	return true;
}

static void add_addresses6(struct dns_reply *reply, const struct dp_prefix6 *prefix6, const struct in_addr *addresses, int count)
{
	for (int i = 0; i < count && i < DNS_ADDRESSES_MAX; i++) {
		const struct in6_addr address = dp_address6(prefix6, addresses[i]);

		dns_reply_add(reply, ns_t_aaaa, DNS_OWN_TTL_S, &address, sizeof(address));
	}
}

static void add_addresses(struct dns_reply *reply, const struct in_addr *addresses, int count)
{
	for (int i = 0; i < count && i < DNS_ADDRESSES_MAX; i++)
		dns_reply_add(reply, ns_t_a, DNS_OWN_TTL_S, &addresses[i], sizeof(addresses[i]));
}

static bool answer_reverse(struct zone *zone, const struct asker *asker, const char *name,
			   struct dns_reply *reply)
{
	char own[NS_MAXDNAME];
	uint8_t data[NS_MAXCDNAME];
	struct in6_addr address6;
	struct in_addr address;
	int size;

	if (!(read_reverse(name, &address) && zone_find_address(zone, &asker->networks, address, own)) &&
	    !(read_reverse6(name, &address6) && zone_find_address6(zone, &asker->networks, &address6, own)))
		return false;
	size = dn_comp(own, data, sizeof(data), NULL, NULL);
	if (size > 0)
		dns_reply_add(reply, ns_t_ptr, DNS_OWN_TTL_S, data, (uint16_t)size);
	return true;
}

/* "web", and "web.app" for the one on the network app, whatever another network calls web. */
static int find(struct zone *zone, const struct asker *asker, char *name, struct in_addr *out,
		uint32_t room, struct dp_prefix6 *prefix6)
{
	int count = zone_find6(zone, &asker->networks, name, out, room, prefix6);

	for (uint32_t i = 0; asker->network_names && i < asker->networks.count && count < 0; i++) {
		const struct zone_networks network = {&asker->networks.vnis[i], 1};
		size_t length;

		if (!*asker->network_names[i] ||
		    !ends_with(name, asker->network_names[i], &length) || length < 2 ||
		    name[length - 1] != '.')
			continue;
		name[length - 1] = 0;
		count = zone_find6(zone, &network, name, out, room, prefix6);
		name[length - 1] = '.';
	}
	return count;
}

/* An empty answer for MX makes a mailer use the name's addresses (RFC 5321 section 5.1). */
static bool answer_name(struct zone *zone, const struct asker *asker, char *name,
			struct dns_reply *reply)
{
	const bool wanted = reply->question->type == ns_t_a, six = reply->question->type == ns_t_aaaa;
	struct dp_prefix6 prefix6 = {0};
	struct in_addr addresses[DNS_ADDRESSES_MAX];
	const int count = find(zone, asker, name, addresses, wanted || six ? DNS_ADDRESSES_MAX : 0, six ? &prefix6 : NULL);

	if (count < 0)
		return false;
	if (wanted)
		add_addresses(reply, addresses, count);
	else if (prefix6.length)
		add_addresses6(reply, &prefix6, addresses, count);
	return true;
}

/* The types that Docker answers. The site's servers get all others, such as the TXT and SOA queries
 * of an ACME client for a public name that is also an alias. bpf/dns.bpf.c has the same list. */
static bool answer_own(struct zone *zone, const struct asker *asker, char *name,
		       struct dns_reply *reply)
{
	switch (reply->question->type) {
	case ns_t_a:
	case ns_t_aaaa:
	case ns_t_mx:
		return answer_name(zone, asker, name, reply);
	case ns_t_ptr:
		return answer_reverse(zone, asker, name, reply);
	default:
		return false;
	}
}

enum dns_verdict dns_answer(struct zone *zone, const struct asker *asker, const uint8_t *message,
			    size_t size, bool udp, struct dns_question *question, uint8_t *bytes,
			    size_t *room)
{
	const int error = dns_question_read(message, size, question);
	struct dns_reply reply;
	char name[NS_MAXDNAME];
	bool own = false;

	if (error == DNS_SILENCE)
		return DNS_IGNORE;
	dns_reply_begin(&reply, question, bytes,
			udp && question->room < *room ? question->room : *room);
	if (!error) {
		dns_question_name(question, name);
		own = question->class == ns_c_in && answer_own(zone, asker, name, &reply);
		if (!own)
			return DNS_ASK_OTHERS;
	}
	*room = dns_reply_end(&reply, error, own);
	return DNS_ANSWERED;
}
