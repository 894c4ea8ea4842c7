/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/answer.h"

#include <arpa/inet.h>
#include <resolv.h>
#include <stdio.h>
#include <string.h>

#define REVERSE ".in-addr.arpa"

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
	struct in_addr address;
	int size;

	if (!read_reverse(name, &address) || !zone_find_address(zone, &asker->networks, address, own))
		return false;
	size = dn_comp(own, data, sizeof(data), NULL, NULL);
	if (size > 0)
		dns_reply_add(reply, ns_t_ptr, DNS_OWN_TTL_S, data, (uint16_t)size);
	return true;
}

/* "web", and "web.app" for the one on the network app, whatever another network calls web. */
static int find(struct zone *zone, const struct asker *asker, char *name, struct in_addr *out,
		uint32_t room)
{
	int count = zone_find(zone, &asker->networks, name, out, room);

	for (uint32_t i = 0; asker->network_names && i < asker->networks.count && count < 0; i++) {
		const struct zone_networks network = {&asker->networks.vnis[i], 1};
		size_t length;

		if (!*asker->network_names[i] ||
		    !ends_with(name, asker->network_names[i], &length) || length < 2 ||
		    name[length - 1] != '.')
			continue;
		name[length - 1] = 0;
		count = zone_find(zone, &network, name, out, room);
		name[length - 1] = '.';
	}
	return count;
}

/* Known names have IPv4 addresses alone. An empty answer for MX makes a mailer use them (RFC 5321
 * section 5.1). */
static bool answer_name(struct zone *zone, const struct asker *asker, char *name,
			struct dns_reply *reply)
{
	const bool wanted = reply->question->type == ns_t_a;
	struct in_addr addresses[DNS_ADDRESSES_MAX];
	const int count = find(zone, asker, name, addresses, wanted ? DNS_ADDRESSES_MAX : 0);

	if (count < 0)
		return false;
	if (wanted)
		add_addresses(reply, addresses, count);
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
