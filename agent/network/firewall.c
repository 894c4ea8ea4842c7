/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/network/firewall.h"

#include <endian.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <net/if.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/network/firewall_rules6.h"
#include "control/base/cleanup.h"
#include "dataplane/machine/netlink_client.h"

#define TABLE FIREWALL_TABLE
/* Comments by which our rules in others' chains are known again. */
#define FROM_TASKS "fairlead: from tasks"
#define TO_TASKS   "fairlead: to tasks"
/* Of our own chains the one that stands by itself. */
#define STRANGERS "strangers"
#define TUNNELS   "tunnels"
#define ENTRY     "entry" /* the prefix of two */
#define TRANSLATE "translate" /* make_masquerade fills it */
/* At once, so that nobody waits for an answer. */
#define REFUSE "reject with icmp type admin-prohibited"

static const char make_sets[] = "table ip " TABLE " {\n"
				"set addresses { type ifname . ipv4_addr; }\n"
				"set members { type ipv4_addr . ipv4_addr; flags interval; }\n"
				"set published { type ipv4_addr . inet_proto . inet_service; }\n"
				"set outgoing { type ipv4_addr; }\n"
				"set tunnels { type ipv4_addr . inet_service; }\n"
				"map gateways { type ifname . ipv4_addr : ipv4_addr; }\n"
				"}\n";

#define CUTTER_OUT "flcut0" /* dataplane/machine/cutter.c */
#define CUTTER_IN  "flcut1"
/* The tunnel's device (dataplane/kernel/tunnel/tunnel_port.h) has a name like a task's link, and brings other nodes' replies. */
#define PASS_TUNNEL "iifname \"flvxlan\" accept\n"
#define CUTTER_MARK "0x666c0000" /* FL_CUT of bpf/cutter.h */

/* In one step: there is never a moment without the rules. What the mesh brings does not come by
 * here, nor do replies to it. %1$s: comes from a task's link; %2$s: goes to one. */
static const char make_rules[] =
    "flush table ip " TABLE "\n"
    "table ip " TABLE " {\n"
    "chain source {\n"
    "type filter hook prerouting priority -300\n"
    PASS_TUNNEL
    "%1$s iifname . ip saddr != @addresses drop\n"
    "}\n"
    "chain gateway {\n"
    "type nat hook prerouting priority -101\n"
    /* The site's router may have the address of a cluster network's gateway, and be the task's name server. */
    "ip saddr 247.0.0.0/8 meta l4proto { tcp, udp } th dport 53 accept\n"
    "%1$s fib daddr type != local dnat to iifname . ip daddr map @gateways\n"
    "}\n"
    "chain node {\n"
    "type filter hook input priority -1\n"
    PASS_TUNNEL
    "%1$s ip saddr != @outgoing ct state != { established, related } " REFUSE "\n"
    "}\n"
    "chain tasks {\n"
    "ip saddr . ip daddr @members accept\n"
    /* A reply whose flow the mesh has evicted. Masqueraded, it would draw a reset; dropped, it is
     * sent again, and the client's next packet restores the flow. Other ports keep conntrack's
     * pickup of connections that it has forgotten. */
    "tcp flags & (syn | ack) != syn ip saddr . meta l4proto . th sport @published drop\n"
    "ip saddr != @outgoing " REFUSE "\n"
    "ip daddr . meta l4proto . th dport @published accept\n"
    "oifname \"" CUTTER_OUT "\" accept\n" /* the route to announced addresses */
    "%2$s " REFUSE "\n"
    "}\n"
    "chain inside {\n"
    "type filter hook forward priority -1\n"
    "ct state { established, related } accept\n"
    "%1$s goto tasks\n"
    "%2$s drop\n"
    "}\n"
    "chain " TRANSLATE " {\n"
    "}\n"
    "chain outside {\n"
    "type nat hook postrouting priority 100\n"
    "%1$s oifname \"" CUTTER_OUT "\" goto " TRANSLATE "\n"
    "%2$s accept\n"
    "%1$s goto " TRANSLATE "\n"
    "}\n"
    "}\n";

static const char make_guard[] = TABLE " {\n" /* after "table FAMILY" */
				 "chain " STRANGERS " {\n"
				 "type filter hook forward priority -1\n"
				 "%1$s accept\n"
				 "%2$s accept\n"
				 "drop\n"
				 "}\n"
				 "}\n";

/* Before dockerd's masquerade. A made-up source does not come in where the route to it leads. */
static const char make_tunnels[] = "table ip " TABLE " {\n"
				   "chain " TUNNELS " {\n"
				   "type filter hook forward priority -1\n"
				   "ip daddr . udp dport @tunnels ip saddr . udp dport @tunnels "
				   "fib saddr . iif oif exists accept\n"
				   "ip daddr . udp dport @tunnels counter drop\n"
				   "}\n"
				   "}\n";

/*
 * A packet that a task only forwards has no socket for the hooks to redirect. If the node has no socket for it either, it
 * goes to the data plane like a client's. dup is the one statement that sends without changing the addresses; the next hop
 * does not matter. What the data plane leaves is for a closed port.
 */
static const char make_entry[] = "table ip " TABLE " {\n"
				 "chain " ENTRY " { type filter hook input priority -2; }\n"
				 "chain " ENTRY "_refuse { type filter hook prerouting priority -301; }\n"
				 "}\n"
				 "flush chain ip " TABLE " " ENTRY "\n"
				 "flush chain ip " TABLE " " ENTRY "_refuse\n"
				 "table ip " TABLE " {\n"
				 "chain " ENTRY " {\n"
				 "iifname != \"fl*\" accept\n"
				 "ct state { established, related } accept\n"
				 "ct status dnat accept\n"
				 "meta l4proto != { tcp, udp } accept\n"
				 "socket transparent 0 accept\n"
				 "socket transparent 1 accept\n"
				 "iifname . ip saddr @addresses ip saddr @outgoing fib daddr type local "
				 "meta mark set " CUTTER_MARK " dup to 169.254.255.43 device \"" CUTTER_OUT "\" drop\n"
				 "}\n"
				 "chain " ENTRY "_refuse {\n"
				 "iifname \"" CUTTER_IN "\" ip saddr @outgoing meta l4proto tcp reject with tcp reset\n"
				 "iifname \"" CUTTER_IN "\" ip saddr @outgoing reject\n"
				 "}\n"
				 "}\n";

enum {
	OWN_CHAINS = 7,  /* that rules for tasks are in */
	CHAINS_MAX = 16, /* of others, at the forward hook */
	NAME_SIZE = 64,
	PATIENCE_S = 2,
};

/* Another's base chain at the forward hook. */
struct chain {
	uint8_t protocol; /* NFPROTO_* */
	const char *family;
	char table[NAME_SIZE], name[NAME_SIZE];
	bool drops;
	uint64_t from, to; /* handles of our rules in it; 0: it has none */
};

struct look {
	struct netlink_client netlink;
	struct chain chains[CHAINS_MAX];
	unsigned int chain_count, own_chains, own_chains6;
	bool guards, guards6, closes_tunnels, has_sets;
};

/* -- what is there ---------------------------------------------------------------------------- */

static struct nlmsghdr *begin(char *buffer, uint16_t type, uint8_t family)
{
	struct nlmsghdr *message = mnl_nlmsg_put_header(buffer);
	struct nfgenmsg *header;

	message->nlmsg_type = (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | type);
	message->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	header = mnl_nlmsg_put_extra_header(message, sizeof(*header));
	header->nfgen_family = family;
	header->version = NFNETLINK_V0;
	return message;
}

static int dump(struct look *look, struct nlmsghdr *request, mnl_cb_t each, void *context)
{
	return netlink_client_request(&look->netlink, request, each, context);
}

/* Into a script of nft's go only words that it reads as names. */
static bool take_name(const struct nlattr *attribute, char name[NAME_SIZE])
{
	static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-./";
	const char *text = mnl_attr_get_str(attribute);
	const size_t length = strnlen(text, mnl_attr_get_payload_len(attribute));

	if (length >= NAME_SIZE || strspn(text, letters) != length)
		return false;
	memcpy(name, text, length);
	name[length] = '\0';
	return true;
}

/* Attributes by type, of a chain or a rule: the first of each that there is. */
struct attributes {
	const struct nlattr *of[32];
};
_Static_assert(NFTA_CHAIN_USE < 32 && NFTA_RULE_HANDLE < 32 && NFTA_HOOK_HOOKNUM < 32, "room");

static int note(const struct nlattr *attribute, void *context)
{
	struct attributes *all = context;
	const uint16_t type = mnl_attr_get_type(attribute);

	if (type < sizeof(all->of) / sizeof(all->of[0]))
		all->of[type] = attribute;
	return MNL_CB_OK;
}

static uint32_t number_of(const struct attributes *all, uint16_t type, uint32_t none)
{
	return all->of[type] ? be32toh(mnl_attr_get_u32(all->of[type])) : none;
}

static bool is_forward_filter(const struct attributes *chain, uint8_t family)
{
	const struct nlattr *type = chain->of[NFTA_CHAIN_TYPE], *hook = chain->of[NFTA_CHAIN_HOOK];
	struct attributes of_hook = {0};

	if (!type || !hook || strcmp(mnl_attr_get_str(type), "filter") != 0 ||
	    (family != NFPROTO_IPV4 && family != NFPROTO_IPV6 && family != NFPROTO_INET))
		return false;
	mnl_attr_parse_nested(hook, note, &of_hook);
	return number_of(&of_hook, NFTA_HOOK_HOOKNUM, UINT32_MAX) == NF_INET_FORWARD;
}

static int take_chain(const struct nlmsghdr *message, void *context)
{
	const uint8_t family = ((struct nfgenmsg *)mnl_nlmsg_get_payload(message))->nfgen_family;
	struct attributes all = {0};
	struct look *look = context;
	struct chain chain = {.protocol = family, .family = family == NFPROTO_IPV4 ? "ip" : family == NFPROTO_IPV6 ? "ip6" : "inet"};

	mnl_attr_parse(message, sizeof(struct nfgenmsg), note, &all);
	if (!all.of[NFTA_CHAIN_TABLE] || !all.of[NFTA_CHAIN_NAME] ||
	    !take_name(all.of[NFTA_CHAIN_TABLE], chain.table) ||
	    !take_name(all.of[NFTA_CHAIN_NAME], chain.name))
		return MNL_CB_OK;
	if (family == NFPROTO_IPV4 && !strcmp(chain.table, TABLE)) {
		if (!number_of(&all, NFTA_CHAIN_USE, 0))
			return MNL_CB_OK;
		if (!strcmp(chain.name, STRANGERS))
			look->guards = true;
		else if (!strcmp(chain.name, TUNNELS))
			look->closes_tunnels = true;
		else if (strncmp(chain.name, ENTRY, strlen(ENTRY)) != 0)
			look->own_chains++;
		return MNL_CB_OK;
	}
	if (family == NFPROTO_IPV6 && !strcmp(chain.table, TABLE)) {
		if (!strcmp(chain.name, STRANGERS))
			look->guards6 = true;
		else if (number_of(&all, NFTA_CHAIN_USE, 0))
			look->own_chains6++;
		return MNL_CB_OK;
	}
	if (!is_forward_filter(&all, family) || look->chain_count == CHAINS_MAX)
		return MNL_CB_OK;
	chain.drops = number_of(&all, NFTA_CHAIN_POLICY, NF_ACCEPT) == NF_DROP;
	look->chains[look->chain_count++] = chain;
	return MNL_CB_OK;
}

static int take_set(const struct nlmsghdr *message, void *context)
{
	struct attributes all = {0};
	struct look *look = context;

	mnl_attr_parse(message, sizeof(struct nfgenmsg), note, &all);
	look->has_sets |=
	    all.of[NFTA_SET_TABLE] && !strcmp(mnl_attr_get_str(all.of[NFTA_SET_TABLE]), TABLE);
	return MNL_CB_OK;
}

/* A comment lies in a rule as nft wrote it, or as iptables-restore did: either way it is there. */
static bool says(const struct nlmsghdr *message, const char *comment)
{
	return memmem(mnl_nlmsg_get_payload(message), mnl_nlmsg_get_payload_len(message), comment,
		      strlen(comment)) != NULL;
}

static int take_rule(const struct nlmsghdr *message, void *context)
{
	struct attributes all = {0};
	struct chain *chain = context;
	uint64_t handle;

	mnl_attr_parse(message, sizeof(struct nfgenmsg), note, &all);
	if (!all.of[NFTA_RULE_HANDLE])
		return MNL_CB_OK;
	handle = be64toh(mnl_attr_get_u64(all.of[NFTA_RULE_HANDLE]));
	if (says(message, FROM_TASKS))
		chain->from = handle;
	else if (says(message, TO_TASKS))
		chain->to = handle;
	return MNL_CB_OK;
}

static int look_at_rules(struct look *look, struct chain *chain)
{
	char buffer[512] __attribute__((aligned(8)));
	struct nlmsghdr *request = begin(buffer, NFT_MSG_GETRULE, chain->protocol);

	mnl_attr_put_strz(request, NFTA_RULE_TABLE, chain->table);
	mnl_attr_put_strz(request, NFTA_RULE_CHAIN, chain->name);
	return dump(look, request, take_rule, chain);
}

static int look_around(struct look *look)
{
	char buffer[512] __attribute__((aligned(8)));
	int rc = netlink_client_open(&look->netlink, NETLINK_NETFILTER, PATIENCE_S);

	if (!rc)
		rc = dump(look, begin(buffer, NFT_MSG_GETCHAIN, NFPROTO_UNSPEC), take_chain, look);
	for (unsigned int i = 0; !rc && i < look->chain_count; i++)
		rc = look_at_rules(look, &look->chains[i]);
	if (!rc)
		rc = dump(look, begin(buffer, NFT_MSG_GETSET, NFPROTO_IPV4), take_set, look);
	netlink_client_close(&look->netlink);
	return rc;
}

/* -- what is to be done ----------------------------------------------------------------------- */

__attribute__((format(printf, 2, 3))) static void add(char script[FIREWALL_SCRIPT_MAX],
						      const char *format, ...)
{
	const size_t length = strlen(script);
	va_list args;

	va_start(args, format);
	/* A line that has no room would be half a line: it is left out. */
	if (vsnprintf(script + length, FIREWALL_SCRIPT_MAX - length, format, args) >=
	    (int)(FIREWALL_SCRIPT_MAX - length))
		script[length] = '\0';
	va_end(args);
}

/* Words for what comes from tasks, or goes to them: an uplink may have a name like theirs. */
static void add_own(const struct firewall_want *want, char *script, const char *format)
{
	const char *uplink = want->uplink ? want->uplink : "";
	const bool alike = !strncmp(uplink, "fl", 2);
	char from[64 + IF_NAMESIZE], to[64 + IF_NAMESIZE];

	snprintf(from, sizeof(from), "iifname \"fl*\"%s%s%s", alike ? " iifname != \"" : "",
		 alike ? uplink : "", alike ? "\"" : "");
	snprintf(to, sizeof(to), "oifname \"fl*\"%s%s%s", alike ? " oifname != \"" : "",
		 alike ? uplink : "", alike ? "\"" : "");
	add(script, format, from, to);
}

static void add_guard(const struct firewall_want *want, char *script, const char *family)
{
	add(script, "table %s ", family);
	add_own(want, script, make_guard);
}

/* They come first, and are full before a rule asks them: open connections go on. */
static int fill_sets(const struct look *look, const struct firewall_want *want,
		     struct firewall_plan *plan)
{
	const int rc = look->has_sets ? firewall_sets_replace(want->sets) : -ENOENT;

	if (rc != -ENOENT)
		return rc;
	add(plan->script, "%s", make_sets); /* also those that an older program did not have */
	plan->makes_sets = true;
	return 0;
}

static int make_own(const struct look *look, const struct firewall_want *want,
		    struct firewall_plan *plan)
{
	const bool lacks_tunnels = want->in_cluster && !look->closes_tunnels;
	bool makes_rules;
	int rc;

	plan->lacks_rules = want->tasks && look->own_chains < OWN_CHAINS;
	makes_rules = want->tasks && (!want->known || plan->lacks_rules);
	if (!makes_rules && !lacks_tunnels && !want->renews)
		return 0;
	rc = fill_sets(look, want, plan);
	if (rc || plan->makes_sets)
		return rc;
	plan->makes_rules = makes_rules;
	if (makes_rules)
		add_own(want, plan->script, make_rules);
	if (lacks_tunnels || (makes_rules && want->in_cluster)) /* those flush all chains */
		add(plan->script, "%s", make_tunnels);
	return 0;
}

static void make_masquerade(const struct firewall_want *want, struct firewall_plan *plan)
{
	add(plan->script, "flush chain ip " TABLE " " TRANSLATE "\ntable ip " TABLE " {\nchain " TRANSLATE " {\n%s\nmasquerade\n}\n}\n",
	    want->source_ports ? want->source_ports : "");
	plan->makes_ports = true;
}

static void make_others(const struct look *look, bool ipv6, char *script)
{
	for (unsigned int i = 0; i < look->chain_count; i++) {
		const struct chain *chain = &look->chains[i];

		if ((chain->protocol == NFPROTO_IPV6) != ipv6)
			continue;
		if (chain->drops && !chain->from)
			add(script,
			    "add rule %s %s %s iifname \"fl*\" counter accept comment \"%s\"; ",
			    chain->family, chain->table, chain->name, FROM_TASKS);
		if (chain->drops && !chain->to)
			add(script,
			    "add rule %s %s %s oifname \"fl*\" counter accept comment \"%s\"; ",
			    chain->family, chain->table, chain->name, TO_TASKS);
	}
}

static int make(const struct look *look, const struct firewall_want *want,
		struct firewall_plan *plan)
{
	const int rc = want->tasks || want->in_cluster ? make_own(look, want, plan) : 0;

	if (rc)
		return rc;
	if (plan->makes_rules || (want->tasks && want->renews_ports && !plan->makes_sets))
		make_masquerade(want, plan);
	if (want->tasks)
		make_others(look, false, plan->script);
	/* Rules that are made flush its own, too. */
	if (want->guard && (!look->guards || plan->makes_rules))
		add_guard(want, plan->script, "ip");
	else if (!want->guard && look->guards)
		add(plan->script, "delete chain ip " TABLE " " STRANGERS "; ");
	if (!want->in_cluster && look->closes_tunnels)
		add(plan->script, "delete chain ip " TABLE " " TUNNELS "; ");
	return 0;
}

static void unmake(const struct look *look, char *script)
{
	if (look->own_chains || look->guards || look->closes_tunnels)
		add(script, "delete table ip " TABLE "; ");
	if (look->own_chains6 || look->guards6)
		add(script, "delete table ip6 " TABLE "; ");
	for (unsigned int i = 0; i < look->chain_count; i++) {
		const struct chain *chain = &look->chains[i];
		const uint64_t handles[] = {chain->from, chain->to};

		for (int k = 0; k < 2; k++)
			if (handles[k])
				add(script, "delete rule %s %s %s handle %llu; ", chain->family,
				    chain->table, chain->name, (unsigned long long)handles[k]);
	}
}

bool firewall_is_missing(int rc)
{
	return rc == -EPROTONOSUPPORT || rc == -EOPNOTSUPP || rc == -EINVAL;
}

int firewall_plan(const struct firewall_want *want, struct firewall_plan *plan)
{
	const bool wanted = want->tasks || want->guard || want->in_cluster;
	struct look look = {0};
	int rc = look_around(&look);

	plan->script[0] = '\0';
	plan->makes_rules = plan->makes_ports = plan->makes_sets = plan->makes_entry = plan->lacks_rules = plan->makes_ipv6 = false;
	plan->has_ipv6 = look.own_chains6 || look.guards6;
	plan->guards_ipv6 = look.guards6;
	if (!wanted && firewall_is_missing(rc))
		return 0; /* nothing is to be taken away */
	if (rc)
		return rc;
	if (wanted)
		return make(&look, want, plan);
	unmake(&look, plan->script);
	return 0;
}

int firewall_plan_ipv6(const struct firewall_want *want, uint16_t tunnel_port, struct firewall_plan *plan)
{
	struct look look = {0};
	const int rc = look_around(&look);

	*plan = (struct firewall_plan){.makes_ipv6 = true};
	if (rc)
		return rc;
	if (!want->known || look.own_chains6 < FIREWALL_CHAINS6 || look.guards6 != want->guard) {
		add_own(want, plan->script, firewall_rules6);
		add(plan->script, "table ip6 " TABLE " {\nchain " TUNNELS " {\nudp dport %u drop\n}\nchain " TRANSLATE " {\n%s\nmasquerade\n}\n}\n",
		    tunnel_port, want->source_ports ? want->source_ports : "");
		if (want->guard)
			add_guard(want, plan->script, "ip6");
	}
	make_others(&look, true, plan->script);
	return 0;
}

bool firewall_guards_ipv4(void)
{
	struct look look = {0};

	return !look_around(&look) && look.guards;
}

bool firewall_guards_ipv6(void)
{
	struct look look = {0};

	return !look_around(&look) && look.guards6;
}

unsigned int firewall_entry_device(void)
{
	return if_nametoindex(CUTTER_OUT);
}

void firewall_plan_entry(struct firewall_plan *plan)
{
	*plan = (struct firewall_plan){.makes_entry = true};
	strcpy(plan->script, make_entry);
}

/* -- changes ---------------------------------------------------------------------------------- */

int firewall_watch(void)
{
	const struct sockaddr_nl address = {.nl_family = AF_NETLINK,
					    .nl_groups = 1U << (NFNLGRP_NFTABLES - 1)};
	AUTO_FD int fd =
	    socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);

	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		return -errno;
	return steal_fd(&fd);
}

/* Elements come and go with tasks, and each change ends with its number. */
static bool is_news(const char *bytes, int length)
{
	const struct nlmsghdr *message = (const void *)bytes;

	for (; mnl_nlmsg_ok(message, length); message = mnl_nlmsg_next(message, &length)) {
		const unsigned int type = message->nlmsg_type & 0xff;

		if (type != NFT_MSG_NEWSETELEM && type != NFT_MSG_DELSETELEM &&
		    type != NFT_MSG_NEWGEN)
			return true;
	}
	return false;
}

bool firewall_heard(int fd)
{
	enum { AT_ONCE = 1000 }; /* of a large set of rules the rest is read in the next turn */
	char bytes[8192] __attribute__((aligned(8)));
	bool news = false;

	for (int i = 0; i < AT_ONCE; i++) {
		const ssize_t got = recv(fd, bytes, sizeof(bytes), 0);

		if (got < 0 && errno != ENOBUFS && errno != EINTR)
			break;
		news |= got < 0 ? errno == ENOBUFS : is_news(bytes, (int)got);
	}
	return news;
}

int firewall_remove(struct error *error)
{
	const struct firewall_want nothing = {0};
	struct firewall_plan plan;
	char *script = plan.script, *words[] = {(char *)"nft", script, NULL};
	int rc = firewall_plan(&nothing, &plan), status = 0;
	pid_t pid;

	if (!rc && *script)
		rc = -posix_spawnp(&pid, words[0], NULL, NULL, words, environ);
	if (!rc && *script && waitpid(pid, &status, 0) < 0)
		rc = -errno;
	if (rc || status)
		return error_set(error, rc ? rc : -EIO, "cannot take the rules for tasks away: %s",
				 rc ? strerror(-rc) : "nft refuses");
	return 0;
}
