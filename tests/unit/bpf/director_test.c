// SPDX-License-Identifier: BSD-2-Clause
/*
 * The director in XDP, in tc, in process and on the host. Each frame of a random history (director/history.h), and a damaged copy
 * of some, meets the same tables in all four. They must leave the same bytes, counters and tables. Histories with IPv6
 * (director/families.h), a busy site (director/site.h) and failing servers (director/retries.h) follow. FL_SEED, FL_STEPS.
 */
#include <arpa/inet.h>

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/director_tc6.skel.h"
#include "bpf/director_xdp6.skel.h"
#pragma GCC diagnostic pop

#include "bpf/slots.h"
#include "dataplane/kernel/load/maps.h"
#include "dataplane/kernel/load/sizes.h"
#include "tests/unit/bpf/bpf_node.h"
#include "tests/unit/bpf/director_state.h"
#include "tests/unit/bpf/fake_clock.h"
#include "tests/unit/dataplane/user/user_side.h"
#include "tests/unit/lbtables/director/families.h"
#include "tests/unit/lbtables/director/history.h"
#include "tests/unit/lbtables/director/retries.h"
#include "tests/unit/lbtables/director/site.h"

enum { ADDRESSES6 = 4, SKIPPED = 77 };
enum path { PATH_XDP, PATH_TC, PATH_EGRESS };

static struct bpf_node node;
static const struct dp_options sizes = {.flows = GROUPS * LB_CONN_WAYS / 2, .slots = CELLS};
static uint64_t seed;
static uint32_t frames, by_xdp, followed, actions[LB_DIRECT_RELAY + 1];

static void publish(const struct lb_tables *t)
{
	*node.maps.config = *t->config;
	node.maps.config->uplink_ifindex = node.uplink;
	memcpy(node.maps.rings, t->rings, BED_RINGS * sizeof(*t->rings));
	memcpy(node.maps.settings, t->settings, BED_RINGS * sizeof(*t->settings));
	for (uint32_t i = 0; i < 2 * SERVICES; i++) {
		const uint32_t index = lb_port_index(htons((uint16_t)(BED_PORT + i / 2)), i % 2);

		node.maps.ports[index] = t->ports[index];
		if (t->ipv6.config)
			node.maps.ipv6.ports[index] = t->ipv6.ports[index];
	}
	if (t->ipv6.config) {
		*node.maps.ipv6.config = *t->ipv6.config;
		memcpy(node.maps.ipv6.addresses, t->ipv6.addresses, ADDRESSES6 * sizeof(*t->ipv6.addresses));
	}
}

static uint64_t counted(const struct outcome *o)
{
	uint64_t sums[LB_REASONS_MAX];

	bpf_node_reasons(&node, sums);
	return o->reason >= LB_REASON_DIRECTOR_FIRST ? sums[o->reason] : 0;
}

/* Returns whether XDP has disposed of the frame. */
static bool run(enum path path, const struct packet *in, struct bpf_run *out)
{
	const struct xdp_md md = {.data_end = in->length, .ingress_ifindex = node.uplink};
	struct packet passed;

	if (path != PATH_XDP) {
		BED_CHECK(
		    !bpf_run_tc(path == PATH_TC ? node.tc->progs.fl_uplink_skb : node.tc->progs.fl_local, node.uplink, 0, in, out));
		return false;
	}
	BED_CHECK(!bpf_run(node.xdp->progs.fl_uplink, &md, sizeof(md), in, out));
	if (out->retval != XDP_PASS)
		return true;
	passed.head = 0;
	passed.length = out->length;
	memcpy(passed.bytes, out->bytes, out->length);
	return run(PATH_TC, &passed, out);
}

static const char *compare_frames(const struct outcome *o, struct packet *want, const struct bpf_run *got, bool xdp, enum path path)
{
	const bool stays = o->action == LB_DIRECT_TO_NODE || o->action == LB_DIRECT_LEAVE || path == PATH_EGRESS;
	/* At tc the kernel writes the Ethernet addresses later. */
	const uint32_t from = stays || (xdp && o->action == LB_DIRECT_TO_SERVER) ? 0 : 12;

	if (o->action == LB_DIRECT_CUT || (o->action == LB_DIRECT_SKIP && path != PATH_EGRESS))
		return NULL;
	if (o->action == LB_DIRECT_DROP) {
		const uint32_t dropped_at_tc = path == PATH_EGRESS ? TC_ACT_STOLEN : TC_ACT_SHOT;
		const uint32_t dropped = xdp ? XDP_DROP : dropped_at_tc;

		return got->retval == dropped ? NULL : "not dropped";
	}
	if (o->action == LB_DIRECT_RELAY)
		return !xdp && got->retval == TC_ACT_REDIRECT && got->length == want->length ? NULL : "not relayed";
	if (xdp ? stays || got->retval != XDP_TX : got->retval != (uint32_t)(stays ? TC_ACT_UNSPEC : TC_ACT_REDIRECT))
		return "the action";
	if (xdp && o->action == LB_DIRECT_TO_CLIENT &&
	    (memcmp(got->bytes, packet_mac_router, 6) || memcmp(got->bytes + 6, packet_mac_node, 6)))
		return "the route's Ethernet addresses";
	if (got->length != want->length)
		return "the length";
	/* tc changes the rest of the quote, and so the checksum (lb_close_quoted_checksum). */
	if (o->action == LB_DIRECT_ICMP && ip_is_6(packet_at(want, 14)))
		return upper_check_valid(got->bytes + 14) && !memcmp(got->bytes + 12, packet_at(want, 12), 2 + 40 + 2) &&
			       !memcmp(got->bytes + 58, packet_at(want, 58), 4 + 40 + 4)
			   ? NULL
			   : "the ICMPv6 error";
	return memcmp(got->bytes + from, packet_at(want, from), got->length - from) ? "the bytes" : NULL;
}

static void dump(const char *name, const uint8_t *bytes, uint32_t length)
{
	fprintf(stderr, "%s, %u bytes:", name, length);
	for (uint32_t i = 0; i < length && i < 110; i++)
		fprintf(stderr, "%s%02x", i % 2 ? "" : " ", bytes[i]);
	fputc('\n', stderr);
}

/* The in-process driver has no local servers, and passes their frames. */
static const char *compare_in_process(const struct outcome *o, struct packet *want, const struct fairlead_frame *got)
{
	const uint32_t from = o->action == LB_DIRECT_TO_CLIENT ? 12 : 0;

	if (o->action == LB_DIRECT_SKIP)
		return got->reason < LB_REASON_DIRECTOR_FIRST ? NULL : "not skipped";
	if (o->action == LB_DIRECT_LEAVE || o->action == LB_DIRECT_TO_NODE || o->action == LB_DIRECT_RELAY)
		return got->verdict == FAIRLEAD_PASS ? NULL : "not passed";
	if (got->verdict != (o->action == LB_DIRECT_DROP  ? FAIRLEAD_DROP
			     : o->action == LB_DIRECT_CUT ? FAIRLEAD_SPLIT
							  : FAIRLEAD_SEND))
		return "the verdict";
	if (got->verdict == FAIRLEAD_DROP)
		return got->reason == o->reason || o->reason == LB_REASON_SERVER_REQUEST || o->reason == LB_REASON_SERVER_REPLY
			   ? NULL
			   : "the drop's reason";
	if (got->reason != o->reason)
		return "the reason";
	if (from && (memcmp(got->data, packet_mac_router, 6) || memcmp(got->data + 6, packet_mac_node, 6)))
		return "the next hop's Ethernet addresses";
	return got->length != want->length || memcmp(got->data + from, packet_at(want, from), got->length - from) ? "the bytes"
														  : NULL;
}

static void run_in_process(const struct lb_env *env, struct state *before, const struct state *after, const struct packet *in,
			   const struct outcome *o, struct packet *want)
{
	static struct state got;
	struct lb_tables tables = *env->tables;
	struct lb_config config = *tables.config;
	struct fairlead_frame frame;
	const char *problem;
	struct packet p = *in;

	config.uplink_ifindex = node.uplink;
	tables.config = &config;
	tables.director = maps.tables.director;
	transfer(before, &maps.tables.director, true);
	frame = user_side_run(&tables, 0, &p);
	transfer(&got, &maps.tables.director, false);
	problem = memcmp(&got, after, sizeof(got)) ? "the tables" : compare_in_process(o, want, &frame);
	if (!problem)
		return;
	fprintf(stderr, "frame %u, in process: %s. Action %d, reason %u; verdict %u, reason %u\n", frames, problem, o->action,
		o->reason, frame.verdict, frame.reason);
	dump("in  ", in->bytes + in->head, in->length);
	dump("host", packet_at(want, 0), want->length);
	dump("user", frame.data, frame.length);
	abort();
}

static struct outcome run_on_host(struct lb_env *env, struct packet *p, bool from_node)
{
	return (env->tables->director.ipv6.pools ? families_direct : bed_direct)(env, p, from_node);
}

/* What the host makes of a frame. */
struct expected {
	struct outcome outcome;
	struct packet frame;
	struct state tables;
};

static void expect(struct lb_env *env, const struct packet *in, bool from_node, struct expected *e)
{
	e->frame = *in;
	e->outcome = run_on_host(env, &e->frame, from_node);
	transfer(&e->tables, &env->tables->director, false);
}

static void run_in_kernel(enum path path, struct state *before, const struct packet *in, struct expected *want)
{
	static struct state got;
	const struct outcome *o = &want->outcome;
	const uint64_t count = counted(o);
	const char *problem;
	struct bpf_run out;
	bool xdp;

	transfer(before, &maps.tables.director, true);
	xdp = run(path, in, &out);
	transfer(&got, &maps.tables.director, false);
	problem = compare_frames(o, &want->frame, &out, xdp, path);
	if (!problem && counted(o) - count != (o->reason >= LB_REASON_DIRECTOR_FIRST))
		problem = "the counter";
	/* tc's second decision on a frame that XDP has passed need not be idle, but changes no bytes. */
	if (!problem && (xdp || path != PATH_XDP) && memcmp(&got, &want->tables, sizeof(got)))
		problem = "the tables";
	by_xdp += xdp;
	if (!problem)
		return;
	fprintf(stderr, "frame %u, path %u: %s. Action %d, reason %u, returned %d\n", frames, path, problem, o->action, o->reason,
		(int)out.retval);
	dump("in  ", in->bytes + in->head, in->length);
	dump("host", packet_at(&want->frame, 0), want->frame.length);
	dump("BPF ", out.bytes, out.length);
	abort();
}

/*
 * It leaves no trace in the history.
 *
 * A target may note a frame in its flow, find it too long, and leave it to a second decision. XDP does so in either direction, and
 * the others' fast paths with a reply. The decisions differ for a padded ACK that finishes its connection, whose payload lies
 * behind its sender's FIN.
 */
static void compare(const struct lb_env *history, const struct packet *in, bool from_node)
{
	static struct expected first, second;
	static struct state before;
	static struct lb_env env;
	const struct lb_director_tables *host = &history->tables->director;
	struct expected *of_xdp = &first, *of_others = &first;

	env = *history;
	fake_clock_set(env.now_ns);
	BED_CHECK(host->director->next_server < SERVERS);
	publish(env.tables);
	transfer(&before, host, false);
	expect(&env, in, from_node, &first);
	if (first.outcome.reason == LB_REASON_ICMP_TOO_BIG) {
		expect(&env, in, from_node, &second);
		of_xdp = &second;
		if (second.outcome.action == LB_DIRECT_TO_CLIENT)
			of_others = &second;
	}
	if (from_node) {
		run_in_kernel(PATH_EGRESS, &before, in, of_others);
	} else {
		run_in_kernel(PATH_XDP, &before, in, of_xdp);
		run_in_kernel(PATH_TC, &before, in, of_others);
		run_in_process(&env, &before, &of_others->tables, in, &of_others->outcome, &of_others->frame);
	}
	transfer(&before, host, true);
	frames++;
	actions[of_others->outcome.action]++;
}

static struct outcome compare_and_run(struct lb_env *env, struct packet *p, bool from_node)
{
	compare(env, p, from_node);
	return run_on_host(env, p, from_node);
}

static void pad_to_around_mtu(struct packet *p)
{
	memset(packet_at(p, p->length), 0, PACKET_MAX - p->length);
	p->length = 14 + 1460 + bed_below(&seed, 50);
}

static void compare_damaged(const struct lb_env *env, struct packet p, bool from_node)
{
	uint8_t *ip = packet_at(&p, 14);

	switch (bed_below(&seed, 9)) {
	case 0:
		pad_to_around_mtu(&p);
		put16(ip + 2, p.length - 14);
		break;
	case 1:
		ip[8] = (uint8_t)bed_below(&seed, 3);
		break;
	case 2:
		*packet_at(&p, bed_below(&seed, 6)) ^= 4;
		break;
	case 3: /* a trailer behind the IP packet */
		pad_to_around_mtu(&p);
		break;
	default: /* not the fragment's fields: BPF remembers more fragments than the host */
		for (uint32_t n = 1 + bed_below(&seed, 2); n; n--) {
			const uint32_t at = bed_below(&seed, 56);

			if ((at < 4 || at > 7) && 14 + at < p.length)
				ip[at] ^= (uint8_t)(1U << bed_below(&seed, 8));
		}
	}
	if (!(get16(ip + 6) & (FRAG_MF | 0x1fff)))
		compare(env, &p, from_node);
}

/* A router finds a tunnelled frame too big, and the client sends a longer one. The history does not see this. */
static void compare_path_mtu(struct lb_env *env, const struct outcome *o, const struct packet *sent)
{
	static struct state kept;
	struct packet_spec s = bed_spec(o->tuple, TCP_ACK);
	struct packet p;

	transfer(&kept, &env->tables->director, false);
	packet_icmp(&p, BED_ROUTER, BED_NODE, 3, 4, 1000, sent, 60);
	compare_and_run(env, &p, false);
	s.fragment = FRAG_DF;
	s.payload = (uint16_t)(920 + bed_below(&seed, 30));
	packet_build(&p, &s);
	compare(env, &p, false);
	transfer(&kept, &env->tables->director, true);
}

/* XDP keeps a reply's route for a jiffy. Then it must follow the kernel without being told. */
static void follow_next_hop(const struct packet *reply, uint64_t now_ns)
{
	static const char *const commands[] = {"ip neighbour replace 192.0.2.1 lladdr 02:00:00:00:00:fd dev up0 nud permanent",
					       "ip neighbour replace 192.0.2.1 lladdr 02:00:00:00:00:fe dev up0 nud permanent"};
	struct bpf_run out;

	for (uint32_t i = 0; i < 4; i++) {
		BED_CHECK(shell(commands[i % 2]));
		now_ns += FAKE_CLOCK_JIFFY_NS;
		fake_clock_set(now_ns);
		for (uint32_t replies = 0; replies < 3; replies++)
			BED_CHECK(run(PATH_XDP, reply, &out) && out.bytes[5] == 0xfd + i % 2);
	}
	followed++;
}

/* The same frame at a standby that has the same flows. Not a fragment, whose note would stay. */
static void compare_at_standby(const struct lb_env *env, struct packet p)
{
	const struct upper_layer u = upper_layer(packet_at(&p, 14));
	const struct lb_director_tables *t = &env->tables->director;
	static struct state holder;

	if (u.offset || u.more)
		return;
	transfer(&holder, t, false);
	t->director->defers = LB_DEFERS_TO_HOLDER | LB_DEFERS_TO_HOLDER << LB_DEFERS_IPV6_SHIFT;
	for (uint32_t pool = 1; pool < POOLS; pool += 1 + bed_below(&seed, 2))
		t->pools[pool].options |= LB_POOL_BY_ARP;
	compare(env, &p, false);
	transfer(&holder, t, true);
}

static struct outcome tap(struct lb_env *env, struct packet *p, bool from_node)
{
	const struct packet in = *p;
	struct outcome o;

	if (!bed_below(&seed, 3))
		compare_damaged(env, *p, from_node);
	if (!from_node && !bed_below(&seed, 8))
		compare_at_standby(env, *p);
	o = compare_and_run(env, p, from_node);
	if (o.action == LB_DIRECT_TO_SERVER && o.forward >= LB_FORWARD_IPIP && !bed_below(&seed, 16))
		compare_path_mtu(env, &o, p);
	if (o.action == LB_DIRECT_TO_CLIENT && !from_node && !followed && *packet_at(p, 14 + 9) == LB_PROTO_UDP &&
	    !(get16(packet_at(p, 14 + 6)) & (FRAG_MF | 0x1fff)))
		follow_next_hop(&in, env->now_ns);
	return o;
}

/* Not the fields that make a fragment, as above. */
static struct outcome tap6(struct lb_env *env, struct packet *p, bool from_node)
{
	const struct upper_layer u = upper_layer(packet_at(p, 14));
	const uint32_t at = bed_below(&seed, 100);

	if (!u.offset && !u.more && (at < 4 || at > 7 || ip_is_6(packet_at(p, 14))) && 14 + at < p->length) {
		struct packet damaged = *p;

		*packet_at(&damaged, 14 + at) ^= (uint8_t)(1U << bed_below(&seed, 8));
		compare(env, &damaged, from_node);
	}
	if (!from_node && !bed_below(&seed, 8))
		compare_at_standby(env, *p);
	return compare_and_run(env, p, from_node);
}

/* A new history repeats the IP IDs of the last one, so the targets must forget their fragments too. */
static void join(struct bed *b, struct outcome (*through)(struct lb_env *env, struct packet *p, bool from_node))
{
	const int fragments = bpf_map__fd(node.xdp->maps.fl_fragments);
	struct lb_fragment_key key;

	while (!bpf_map_get_next_key(fragments, NULL, &key))
		BED_CHECK(!bpf_map_delete_elem(fragments, &key));
	user_side_forget();
	b->tables.director.cell_count = CELLS;
	b->ifindex = node.uplink;
	b->tap = through;
}

static void share(struct bpf_object *object, const struct bpf_object *loaded)
{
	struct bpf_map *map;

	bpf_object__for_each_map (map, object) {
		const struct bpf_map *same =
		    bpf_map__is_internal(map) ? NULL : bpf_object__find_map_by_name(loaded, bpf_map__name(map));

		BED_CHECK(!same || !bpf_map__reuse_fd(map, bpf_map__fd(same)));
	}
}

static void call(const struct bpf_map *calls, uint32_t slot, const struct bpf_program *program)
{
	BED_CHECK(!bpf_map_update_elem(bpf_map__fd(calls), &slot, &(int){bpf_program__fd(program)}, BPF_ANY));
}

/* The mesh's IPv6 programs are not there, so what is not the director's passes. */
static void load_ipv6(struct fl_director_tc6 *tc, struct fl_director_xdp6 *xdp)
{
	struct bpf_program *program;

	BED_CHECK(shell("echo 1 > /proc/sys/net/ipv6/conf/lo/forwarding && ip address add 2001:db8:1::10/64 dev up0 nodad && "
			"ip neighbour add 2001:db8:1::1 lladdr 02:00:00:00:00:fe dev up0 nud permanent && "
			"ip -6 route add default via 2001:db8:1::1"));
	bpf_object__for_each_program (program, tc->obj)
		bpf_program__set_autoload(program, program == tc->progs.fl_direct6_skb || program == tc->progs.fl_local6);
	bpf_program__set_autoload(xdp->progs.fl_direct6_dispatched, false);
	tc->rodata->fl_icmp_per_s = node.tc->rodata->fl_icmp_per_s;
	share(tc->obj, node.tc->obj);
	BED_CHECK(!bpf_map__set_max_entries(tc->maps.fl_flows6, 1) && !sizes_prepare(tc->obj, NULL, &sizes, FOR_SERVERS6));
	BED_CHECK(!fl_director_tc6__load(tc) && !xdp_maps_adopt(&maps, tc->obj, FOR_SERVERS6));
	share(xdp->obj, tc->obj);
	BED_CHECK(!bpf_map__reuse_fd(xdp->maps.fl_ipv6_xdp, bpf_map__fd(node.xdp->maps.fl_ipv6_xdp)) &&
		  !fl_director_xdp6__load(xdp));
	call(node.tc->maps.fl_ipv6_tc, FL_IPV6_DIRECTOR, tc->progs.fl_direct6_skb);
	call(node.tc->maps.fl_ipv6_tc, FL_IPV6_DIRECTOR_LOCAL, tc->progs.fl_local6);
	call(node.xdp->maps.fl_ipv6_xdp, FL_IPV6_DIRECTOR, xdp->progs.fl_direct6);
	node.maps.ipv6 = (struct lb_tables6){.config = bpf_node_map(tc->maps.fl_config6),
					     .ports = bpf_node_map(tc->maps.fl_ports6),
					     .addresses = bpf_node_map(tc->maps.fl_addresses6)};
	BED_CHECK(node.maps.ipv6.config && node.maps.ipv6.ports && node.maps.ipv6.addresses);
}

static void compare_families(void)
{
	struct fl_director_xdp6 *xdp = fl_director_xdp6__open();
	struct fl_director_tc6 *tc = fl_director_tc6__open();

	BED_CHECK(tc && xdp);
	load_ipv6(tc, xdp);
	frames = by_xdp = 0;
	for (uint32_t round = 0; round < 4; round++) {
		struct bed *b = families_open(GROUPS, seed + round);

		join(b, tap6);
		families_run(b, seed + round, bed_number("FL_STEPS", 600));
		bed_close(b);
	}
	printf("with IPv6: %u frames, %u of them ended in XDP\n", frames, by_xdp);
	BED_CHECK(by_xdp > frames / 4);
	fl_director_xdp6__destroy(xdp);
	fl_director_tc6__destroy(tc);
}

/* Ports that are used again, and PROXY headers. */
static void compare_site(void)
{
	for (uint32_t round = 0; round < 2; round++) {
		const struct site_options options = {.seed = seed + round,
						     .connections = 200,
						     .rate = 10,
						     .clients = 4,
						     .delay_ms = 5,
						     .ports = 12,
						     .loss = 30,
						     .service.flags = round ? LB_POOL_PROXY : 0};
		struct bed *b = bed_open(GROUPS, options.seed);

		join(b, tap);
		BED_CHECK(site_run(b, &options).reused);
		bed_close(b);
	}
}

static void compare_retries(void)
{
	struct bed *b = bed_open(GROUPS, seed);
	struct retries_figures figures = {0};

	join(b, tap);
	retries_run(b, seed, 600, &figures);
	BED_CHECK(figures.moved);
	bed_close(b);
}

static int switch_on(struct bpf_node *b)
{
	b->xdp->rodata->fl_directs = b->tc->rodata->fl_directs = true;
	return sizes_prepare(b->xdp->obj, NULL, &sizes, FOR_SERVERS);
}

int main(void)
{
	struct history_figures figures = {0};
	int err;

	seed = bed_seed();
	node.prepare = switch_on;
	err = bpf_node_namespace() ? fake_clock_install() : -EPERM;
	if (!err)
		err = bpf_node_load(&node);
	if (err == -EPERM)
		return SKIPPED;
	BED_CHECK(!err && !xdp_maps_adopt(&maps, node.xdp->obj, FOR_SERVERS) && maps.tables.director.groups == GROUPS);
	user_side_open();
	for (uint32_t round = 0; round < 4; round++) {
		const struct history_options options = {
		    .seed = seed + round, .steps = bed_number("FL_STEPS", 3000), .crowded = true, .few_ports = round % 2};
		struct bed *b = bed_open(GROUPS, options.seed);

		join(b, tap);
		history_run(b, &options, &figures);
		bed_close(b);
	}
	printf("%u frames, %u of them ended in XDP\n", frames, by_xdp);
	BED_CHECK(by_xdp > frames / 2 && followed && actions[LB_DIRECT_RELAY]);
	for (int action = 0; action <= LB_DIRECT_CUT; action++)
		BED_CHECK(actions[action] || getenv("FL_STEPS"));
	compare_site();
	compare_retries();
	compare_families();
	user_side_close();
	xdp_maps_close(&maps);
	bpf_node_stop(&node);
	return 0;
}
