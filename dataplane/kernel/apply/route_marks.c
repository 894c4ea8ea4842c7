// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/route_marks.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/param.h>

#include "bpf/route_marks.h"
#include "dataplane/machine/netlink_client.h"

enum { UNASSIGNED_BLOCK = 0xf000 }; /* in both families, so a new route is unlikely to cover it */

/* One family's routes and rules, while they are read. */
struct survey {
	struct fl_route_marks *all;
	struct fl_family_marks *marks;
	bool is_ipv6;
	uint32_t entries;
};

/* The attributes of a route or a rule. */
struct entry {
	uint64_t front; /* of the destination */
	bool has_gateway;
};

static void set_mark(uint64_t *bits, uint64_t index)
{
	bits[index / 64] |= 1ULL << index % 64;
}

static void mark_prefix(struct survey *s, uint64_t front, uint32_t length)
{
	const uint32_t count = FL_BLOCKS >> MIN(length, FL_BLOCK_PREFIX);
	const uint32_t first = ntohs((uint16_t)front) & ~(count - 1);

	if (length >= FL_SITE_PREFIX) {
		set_mark(s->all->sites, fl_site_of(front));
		return;
	}
	for (uint32_t block = first; block < first + count; block++)
		set_mark(s->marks->blocks, htons((uint16_t)block));
}

static void mark_all(struct fl_family_marks *marks)
{
	memset(marks, 0xff, sizeof(*marks));
	marks->until_ns = 0;
}

static int parse_attribute(const struct nlattr *attr, void *context)
{
	const uint16_t type = mnl_attr_get_type(attr);
	struct entry *entry = context;

	if (type == RTA_DST)
		memcpy(&entry->front, mnl_attr_get_payload(attr), MIN(mnl_attr_get_payload_len(attr), sizeof(entry->front)));
	entry->has_gateway |= type == RTA_GATEWAY || type == RTA_VIA;
	return MNL_CB_OK;
}

/* A multipath route has its gateways in a nested attribute, and so has none here. */
static bool treats_all_alike(const struct rtmsg *route, const struct entry *entry)
{
	return !route->rtm_tos && (route->rtm_type != RTN_UNICAST || entry->has_gateway);
}

static int stop_survey(int reason)
{
	errno = reason;
	return MNL_CB_ERROR;
}

static int take_entry(const struct nlmsghdr *nlh, void *context)
{
	_Static_assert(sizeof(struct fib_rule_hdr) == sizeof(struct rtmsg) && (int)FRA_DST == RTA_DST,
		       "a rule begins as a route does");
	const struct rtmsg *header = mnl_nlmsg_get_payload(nlh);
	struct survey *s = context;
	struct entry entry = {0};

	if (header->rtm_family != (s->is_ipv6 ? AF_INET6 : AF_INET)) /* a kernel without the family lists all others */
		return stop_survey(EAFNOSUPPORT);
	if (++s->entries > ROUTE_MARKS_ENTRIES_MAX)
		return stop_survey(E2BIG);
	mnl_attr_parse(nlh, sizeof(*header), parse_attribute, &entry);
	if (header->rtm_src_len)
		s->marks->source_mask = UINT64_MAX;
	if (header->rtm_dst_len)
		mark_prefix(s, entry.front, header->rtm_dst_len);
	else if (nlh->nlmsg_type == RTM_NEWROUTE && !treats_all_alike(header, &entry))
		return stop_survey(ENOTUNIQ);
	return MNL_CB_OK;
}

/* The routes include those of all tables, and learned path MTUs. Only closing its socket ends a dump early. */
static int read_entries(struct survey *s, uint16_t type)
{
	_Alignas(8) char buffer[64] = {0};
	struct nlmsghdr *nlh = mnl_nlmsg_put_header(buffer);
	struct rtmsg *header = mnl_nlmsg_put_extra_header(nlh, sizeof(*header));

	nlh->nlmsg_type = type;
	nlh->nlmsg_flags = NLM_F_DUMP;
	header->rtm_family = s->is_ipv6 ? AF_INET6 : AF_INET;
	return netlink_client_request_once(NETLINK_ROUTE, nlh, take_entry, s);
}

static int choose_stand_in(struct survey *s)
{
	for (uint32_t i = 0; i < FL_BLOCKS; i++) {
		const uint16_t block = htons((uint16_t)(UNASSIGNED_BLOCK + i));
		const bool is_marked = s->is_ipv6 ? fl_is_marked6(s->all, block) : fl_is_marked(s->all, block);

		if (!is_marked) {
			s->marks->stand_in = block;
			return 0;
		}
	}
	return -ENOTUNIQ;
}

/* After an error the family's clients cannot share a route. */
static int survey_family(struct survey *s)
{
	int err;

	/* Addresses that are not forwarded to, whatever the tables say. */
	mark_prefix(s, 0, 8);
	mark_prefix(s, htons(0xff00), 8);
	if (s->is_ipv6)
		mark_prefix(s, htons(0xfe80), 10);
	err = read_entries(s, RTM_GETROUTE);
	if (err)
		return err;
	err = read_entries(s, RTM_GETRULE);
	if (err && err != -EOPNOTSUPP && err != -EAFNOSUPPORT) /* a kernel may have no rules */
		return err;
	return choose_stand_in(s);
}

/* The programs may see any mix of the old and the new value, so a client that needs a mark has one in both. */
static int publish(struct route_marks *state, int map_fd, uint64_t now_ms)
{
	struct fl_route_marks all = {0};
	const uint32_t key = 0;

	for (int is_ipv6 = 0; is_ipv6 < 2; is_ipv6++) {
		struct survey s = {.all = &all, .marks = is_ipv6 ? &all.ipv6 : &all.ipv4, .is_ipv6 = is_ipv6};
		int err = -EAGAIN;

		s.marks->until_ns = state->until_ns;
		if (state->until_ns && now_ms >= state->rested_ms[is_ipv6])
			err = survey_family(&s);
		if (err == -E2BIG)
			state->rested_ms[is_ipv6] = now_ms + ROUTE_MARKS_REST_MS;
		if (err)
			mark_all(s.marks);
		if (err && is_ipv6)
			memset(all.sites, 0xff, sizeof(all.sites));
	}
	return bpf_map_update_elem(map_fd, &key, &all, BPF_ANY);
}

void route_marks_follow(struct route_marks *state, int map_fd, uint64_t changes, uint64_t now_ms)
{
	const bool are_outdated = state->until_ns && changes != state->changes;

	state->changes = changes;
	if (now_ms >= state->renew_ms) {
		state->renew_ms = now_ms + ROUTE_MARKS_RENEW_MS;
		state->until_ns = (now_ms + ROUTE_MARKS_LIFE_MS) * 1000000;
	} else if (are_outdated) {
		state->until_ns = 0;
	} else {
		return;
	}
	(void)publish(state, map_fd, now_ms); /* else the old marks expire */
}

int route_marks_write(int map_fd)
{
	return publish(&(struct route_marks){.until_ns = UINT64_MAX}, map_fd, 0);
}
