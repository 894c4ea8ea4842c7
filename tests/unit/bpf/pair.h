/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_BPF_PAIR_H
#define FL_TESTS_UNIT_BPF_PAIR_H
/*
 * The same node twice: host build and BPF, each with tables of its own. pair_run shows a frame to
 * both and compares what came out: action, bytes, counters by reason, and the state that it left
 * (mirror.h). Then the oracle judges.
 *
 * The host's clock follows the kernel's, and the flows' stamps move along, so that flows age only by
 * pair_pass_time. Only the direction of a walk depends on the kernel's time.
 */
#include <linux/pkt_cls.h>

#include "tests/unit/bpf/mirror.h"
#include "tests/unit/bpf/oracle.h"

enum { PAIR_BUDGET_RUNS = 256 }; /* so many packets cannot spend a budget */

struct pair {
	struct node host;
	struct bpf_node bpf;
	struct oracle oracle;
	uint64_t counted[LB_REASONS_MAX]; /* BPF's counters less the host's */
	uint64_t seen[HOOKS][LB_REASONS_MAX];
	struct lb_floods *floods; /* BPF's, once a test uses the rate limit */
	uint64_t runs, known_routes;
	uint64_t forgotten;        /* how often pair_forget was called */
	bool budget_spent;
	bool unjudged;             /* the oracle knows no schedulers */
	bool tc_alone;             /* no XDP on the uplink */
	struct lb_verdict verdict; /* the host's on the last packet */
	struct packet out;         /* and what it made of it */
	char problem[160];
};

static const char *const pair_reason_name[LB_REASON_COUNT] = {
#define PAIR_NAME(name, text, help) [LB_REASON_##name] = text,
    LB_REASONS(PAIR_NAME)
#undef PAIR_NAME
};

/* Forgets fragments and redirects, before the host's smaller tables would. */
static inline void pair_forget(struct pair *p)
{
	struct lb_env *env = &p->host.env;

	memset(env->fragments, 0, sizeof(env->fragments));
	memset(env->redirects, 0, sizeof(env->redirects));
	env->fragment_next = 0;
	mirror_all(&p->bpf, env);
	p->oracle.fragments = 0;
	p->forgotten++;
}
/* The budget for walks is full or spent, whatever the kernel's clock says. */
static inline void pair_set_budget(struct pair *p, bool spent)
{
	p->budget_spent = spent;
	p->host.env.budget = (struct lb_budget){.total = spent ? INT64_MAX : 0};
	mirror_budget(&p->bpf, &p->host.env);
}
static inline uint64_t pair_stamp_moved(uint64_t value, uint32_t ticks)
{
	const uint64_t stamp = (uint64_t)LB_FLOW_TICKS_MASK << LB_FLOW_STATE_BITS;

	return (value & ~stamp) | ((value + ((uint64_t)ticks << LB_FLOW_STATE_BITS)) & stamp);
}
/* Makes all flows older by so many ticks. */
static inline void pair_pass_time(struct pair *p, uint32_t ticks)
{
	struct lb_env *env = &p->host.env;

	for (uint32_t i = 0; i < CORPUS_FLOW_BUCKETS * LB_WAYS; i++) {
		struct lb_flow *way = &env->tables->flows[i / LB_WAYS].way[i % LB_WAYS];

		way->value = pair_stamp_moved(way->value, 0 - ticks);
	}
	for (uint32_t i = 0; i < env->spilled_count; i++)
		env->spilled[i].value = pair_stamp_moved(env->spilled[i].value, 0 - ticks);
	mirror_flows(&p->bpf, env);
}
static inline void pair_tables_changed(struct pair *p)
{
	bpf_node_fill(&p->bpf, &p->host.tables);
	oracle_forgive(&p->oracle);
}
/* Starts anew with the corpus node. */
static inline void pair_restart(struct pair *p)
{
	struct lb_reason_counters reasons = p->host.env.reasons;

	node_stop(&p->host);
	corpus_node(&p->host);
	p->host.env.reasons = reasons;
	p->host.env.ticks = bpf_node_ticks(&p->bpf);
	p->host.tables.config->flags = LB_CONFIG_PATHS | (p->tc_alone ? LB_CONFIG_TC_ALONE : 0);
	p->host.tables.config->uplink_ifindex = p->bpf.uplink;
	for (uint32_t t = 1; t <= NODE_TASKS; t++)
		p->host.tables.tasks[t].ifindex = p->bpf.task[t];
	pair_forget(p);
	pair_set_budget(p, false);
	pair_tables_changed(p);
}

/* Runs BPF at the time that the host has. If the kernel's clock has ticked, it undoes the run and repeats it. */
static inline int pair_run_bpf(struct pair *p, enum hook hook, uint32_t ifindex, const struct packet *in,
			       struct bpf_run *run)
{
	struct lb_env *env = &p->host.env;

	for (;;) {
		const int err = bpf_node_run(&p->bpf, hook, ifindex, in, run);
		const uint32_t now = bpf_node_ticks(&p->bpf);

		if (now == env->ticks)
			return err;
		mirror_all(&p->bpf, env);
		if (p->floods && env->floods)
			memcpy(p->floods->rates, env->floods->rates, sizeof(p->floods->rates));
		pair_pass_time(p, env->ticks - now);
		env->ticks = now;
		bpf_node_reasons(&p->bpf, p->counted);
		for (uint32_t i = 0; i < LB_REASON_COUNT; i++)
			p->counted[i] -= env->reasons.packets[i];
	}
}

/* XDP leaves an ICMP error about a tunnelled packet to tc, which can send it by route. */
static inline bool pair_is_left_to_tc(enum hook hook, const struct lb_verdict *v)
{
	return hook == HOOK_UPLINK && v->action == LB_ICMP && v->strip;
}

/* As it came, but that a tunnelled packet may have taken over the tunnel's congestion mark. */
static inline bool pair_is_untouched(const struct pair *p, const struct packet *in, const uint8_t *out,
				     uint32_t length)
{
	const uint8_t *bytes = in->bytes + in->head;

	if (length != in->length)
		return false;
	if (!oracle_is_tunnel(&p->host.tables, bytes, length) || !(bytes[15] & 1))
		return !memcmp(bytes, out, length);
	return !memcmp(bytes, out, 65) && !((bytes[65] ^ out[65]) & 0xfc) && !memcmp(bytes + 66, out + 66, 8) &&
	       !memcmp(bytes + 76, out + 76, length - 76);
}

static inline bool pair_retval(const struct pair *p, enum hook hook, const struct lb_verdict *v,
			       uint32_t got)
{
	uint32_t out = p->host.tables.config->flags & LB_CONFIG_TX_REDIRECT ? XDP_REDIRECT : XDP_TX;

	if (pair_is_left_to_tc(hook, v))
		return got == XDP_PASS;
	if (hook == HOOK_UPLINK) {
		switch (v->action) {
		case LB_PASS:
			return got == XDP_PASS;
		case LB_DROP:
			return got == XDP_DROP;
		case LB_DELIVER:
			return got == XDP_REDIRECT;
		case LB_RETURN:
			return got == out || got == XDP_PASS;
		default:
			return got == out;
		}
	}
	switch (v->action) {
	case LB_DROP:
		return got == TC_ACT_SHOT;
	case LB_PASS:
		return got == (hook == HOOK_UPLINK_SKB && v->reason == LB_REASON_ENTRY_UNRESOLVED
				   ? TC_ACT_REDIRECT
				   : (uint32_t)TC_ACT_UNSPEC);
	default:
		return got == TC_ACT_REDIRECT;
	}
}

/* Bytes as they have to be. For RETURN, XDP fills in the route's Ethernet addresses. */
static inline const char *pair_bytes(struct pair *p, enum hook hook, const struct lb_verdict *v,
				     const struct packet *in, const struct packet *host,
				     const struct bpf_run *run)
{
	const uint8_t *want = host->bytes + host->head;
	uint32_t skip = 0;

	if (v->action == LB_DROP)
		return NULL;
	if (pair_is_left_to_tc(hook, v))
		return pair_is_untouched(p, in, run->bytes, run->length) ? NULL : "XDP changed what it left to tc";
	if (v->action == LB_PASS) {
		if (!pair_is_untouched(p, in, want, host->length))
			return "the host changed a frame that it passed";
		/* tc takes the tunnel's header off a packet that the kernel is to reset. */
		if (hook == HOOK_UPLINK_SKB && v->reason == LB_REASON_SEARCH_UNKNOWN)
			return run->length == host->length - v->strip && !memcmp(run->bytes, want, 14) &&
				       !memcmp(run->bytes + 14, want + v->strip + 14, run->length - 14)
				   ? NULL
				   : "the packet that the kernel is to reset";
		if (hook == HOOK_UPLINK_SKB)
			return NULL;
	}
	if (v->action == LB_RETURN && hook == HOOK_UPLINK) {
		if (run->retval == XDP_PASS) {
			if (BE32(v->daddr_be) >> 8 == CLIENT >> 8)
				return "no route to the client";
			return run->length == in->length ? NULL : "length of what was passed";
		}
		if (memcmp(run->bytes, packet_mac_router, 6) ||
		    memcmp(run->bytes + 6, packet_mac_node, 6))
			return "the route's Ethernet addresses";
		p->known_routes++;
	}
	if (hook == HOOK_UPLINK_SKB || v->action == LB_RETURN)
		skip = v->action == LB_DELIVER || (v->action == LB_ICMP && !v->strip) ? 0 : 12;
	if (run->length != host->length)
		return "length";
	return memcmp(run->bytes + skip, want + skip, host->length - skip) ? "bytes" : NULL;
}

static inline const char *pair_counters(struct pair *p, bool free_counts, const char *problem)
{
	uint64_t now[LB_REASONS_MAX];

	bpf_node_reasons(&p->bpf, now);
	for (uint32_t i = 0; i < LB_REASON_COUNT; i++) {
		if (now[i] - p->counted[i] == p->host.env.reasons.packets[i])
			continue;
		if (free_counts)
			p->counted[i] = now[i] - p->host.env.reasons.packets[i];
		else if (!problem)
			problem = pair_reason_name[i];
	}
	return problem;
}

/* Clients whom rules keep out are dropped as such, wherever their packets would have gone, and nobody else. */
static inline const char *pair_judge_access(const struct lb_tables *t, const struct lb_verdict *v,
					    const uint8_t *frame, uint32_t length)
{
	bool enters = v->action == LB_ENCAP || v->action == LB_DELIVER;
	struct oracle_flow f;
	uint32_t access;
	bool out;

	if (oracle_is_tunnel(t, frame, length) || (!enters && v->reason != LB_REASON_DROP_ACCESS))
		return NULL;
	oracle_parse(&f, frame + 14);
	if (f.later)
		return NULL;
	access = t->ports[(f.proto == PROTO_UDP ? 65536U : 0) + f.port].access;
	if (access == CORPUS_AT_VIP && f.addr != VIP)
		return "a port was taken from the kernel at an address where it is not published";
	out = corpus_keeps_out(access, f.client, f.addr);
	if (out && enters)
		return "a client that is to be kept out came in";
	return !out && !enters ? "a client was kept out" : NULL;
}

static inline const char *pair_judge(struct pair *p, enum hook hook, const struct lb_verdict *v,
				     const struct packet *in, const struct packet *out)
{
	const struct lb_tables *t = &p->host.tables;
	const uint8_t *from = in->bytes + in->head, *to = out->bytes + out->head;
	const char *access = hook == HOOK_TASK ? NULL : pair_judge_access(t, v, from, in->length);
	const char *unknown = hook == HOOK_TASK ? NULL : oracle_unknown(&p->oracle, t, from, in->length);

	if (access || unknown)
		return access ? access : unknown;
	switch (v->action) {
	case LB_DELIVER:
		return oracle_deliver(&p->oracle, t, from, in->length, to, v);
	case LB_ENCAP:
	case LB_REENCAP:
		return oracle_tunnel(&p->oracle, t, from, in->length, to, out->length);
	case LB_REPLY:
		return oracle_reply(&p->oracle, t, from, to, 14);
	case LB_REPLY_TUNNEL:
		return oracle_reply(&p->oracle, t, from, to, 64);
	default:
		if (hook != HOOK_TASK)
			oracle_other(&p->oracle, t, from, in->length);
		return NULL;
	}
}

/* True: both agree and the oracle is content. Else p->problem says what is wrong. */
static inline bool pair_run(struct pair *p, enum hook hook, uint32_t ifindex,
			    const struct packet *in)
{
	struct packet host;
	struct bpf_run run;
	struct lb_verdict v;
	const char *problem = NULL;
	int err;

	host.head = in->head;
	host.length = in->length;
	memcpy(host.bytes + host.head, in->bytes + in->head, in->length);
	if (p->runs % PAIR_BUDGET_RUNS == 0)
		pair_set_budget(p, p->budget_spent);
	err = pair_run_bpf(p, hook, ifindex, in, &run);
	/* The kernel makes no skb of less than an IP header. */
	if (err == -EINVAL && hook != HOOK_UPLINK &&
	    in->length < (get16(in->bytes + in->head + 12) == 0x86dd ? 14 + 40 : 14 + 20))
		return true;
	oracle_begin(&p->oracle, &p->host.env);
	v = hook == HOOK_TASK ? node_from_task(&p->host, &host, ifindex)
			      : node_uplink(&p->host, &host);
	p->runs++;
	p->seen[hook][v.reason]++;
	/* tc counts what XDP leaves to it. */
	p->counted[v.reason] -= pair_is_left_to_tc(hook, &v) ||
				(hook == HOOK_UPLINK && v.action == LB_RETURN && run.retval == XDP_PASS);
	if (err)
		problem = strerror(-err);
	if (!problem && !pair_retval(p, hook, &v, run.retval))
		problem = "return value";
	if (!problem)
		problem = pair_bytes(p, hook, &v, in, &host, &run);
	/* Behind XDP tc counts what that did not; and it knows a way where the host build does not. */
	problem = pair_counters(p,
				hook == HOOK_UPLINK_SKB &&
				    (!p->tc_alone || v.reason == LB_REASON_ENTRY_UNRESOLVED),
				problem);
	if (!problem)
		problem = mirror_difference(&p->bpf, &p->host.env, p->runs % 64 == 0);
	if (!problem && !p->unjudged)
		problem = pair_judge(p, hook, &v, in, &host);
	if (!problem && !p->unjudged && hook == HOOK_UPLINK_SKB && v.reason == LB_REASON_ENTRY_UNRESOLVED)
		problem = oracle_tunnel(&p->oracle, &p->host.tables, in->bytes + in->head,
					in->length, run.bytes, run.length);
	p->verdict = v;
	p->out.head = host.head;
	p->out.length = host.length;
	memcpy(p->out.bytes + host.head, host.bytes + host.head, host.length);
	if (p->host.env.fragment_next > 48 || p->oracle.fragments > 48 ||
	    lb_redirects_of(&p->host.env, &p->host.env.arrival)->way[LB_REDIRECT_WAYS - 1].hash)
		pair_forget(p);
	if (problem)
		snprintf(p->problem, sizeof(p->problem),
			 "%s (host: action %u, %s; BPF: %u, %u bytes)", problem, v.action,
			 pair_reason_name[v.reason], run.retval, run.length);
	return !problem;
}
#endif
