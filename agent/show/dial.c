/* SPDX-License-Identifier: BSD-2-Clause */
#define LB_NO_FORCED_INLINE 1
#include "agent/show/dial.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <errno.h>
#include <jansson.h>
#include <netdb.h>
#include <resolv.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/show/trace.h"
#include "dataplane/dns_port.h"
#include "lbtables/overlay/lb_overlay_host.h"
#include "lbtables/lb_reason_text.h"
#include "lbtables/frontend/lb_socket.h"

enum {
	ANSWERS_MAX = 16,
	ANSWER_SIZE = 64 << 10,
	PATIENCE_S = 5, /* the agent gives up on other servers after 4 */
	SOURCE_PORT = 49152,
	ENDPOINTS_KEPT = 16,
	HEADROOM = 128,
	FRAME_MAX = 65536,
};

/* -- the tables' entries, as the decision asks for them --------------------------------------- */

/* The last few stay, because the decision looks at more than one at a time. */
struct entries {
	const struct overlay_view *view;
	struct lb_endpoint endpoints[ENDPOINTS_KEPT];
	struct lb_link link;
	uint32_t subnet_vni_be, member_be;
	unsigned int next;
};

static struct lb_link *find_link(void *context, uint32_t ifindex)
{
	struct entries *entries = context;

	return overlay_view_link(entries->view, ifindex, &entries->link) ? &entries->link : NULL;
}

static struct lb_endpoint *find_endpoint(void *context, const struct lb_endpoint_key *key)
{
	struct entries *entries = context;
	struct lb_endpoint *copy = &entries->endpoints[entries->next++ % ENDPOINTS_KEPT];

	return overlay_view_endpoint(entries->view, key, copy) ? copy : NULL;
}

static uint64_t find_near(void *context, uint32_t word)
{
	return overlay_view_near(((const struct entries *)context)->view, word);
}

static const uint32_t *find_subnet(void *context, const struct lb_subnet_key *key)
{
	struct entries *entries = context;

	return overlay_view_subnet(entries->view, key, &entries->subnet_vni_be) ? &entries->subnet_vni_be : NULL;
}

static const uint32_t *find_member(void *context, const struct lb_member_key *key)
{
	struct entries *entries = context;

	return overlay_view_member(entries->view, key, &entries->member_be) ? &entries->member_be : NULL;
}

/* -- a connection's way ----------------------------------------------------------------------- */

enum peer_rule { PEER_ITSELF, PEER_VIRTUAL_IP, PEER_PUBLISHED };

struct way {
	const struct show *show;
	const struct known *known;
	const struct known_task *from;
	const struct dial *dial;
	struct asker_view asker;
	struct lb_env *env;

	bool is_address; /* no name was to be resolved */
	const char *unresolved;
	bool own_name; /* of an overlay network: others do not answer with authority */
	struct in_addr answers[ANSWERS_MAX];
	uint32_t answer_count;

	enum peer_rule rule;
	enum lb_dialled dialled;
	const char *order; /* in which a virtual IP's tasks are picked */
	uint32_t vni, members, turns; /* of the virtual IP */
	struct lb_peer peer;

	struct in_addr source;
	const struct task_link *link; /* NULL: it leaves by none of an overlay network */
	bool no_route;
	struct lb_verdict verdict;
	uint32_t vtep_be, tunnel_vni;
};

static const char *why_unresolved(int error)
{
	return error == HOST_NOT_FOUND ? "there is no such name (NXDOMAIN)"
	       : error == NO_DATA      ? "the name has no IPv4 address"
				       : "no server has an answer (SERVFAIL)";
}

static void read_answers(struct way *way, const uint8_t *bytes, int size)
{
	ns_msg message;

	if (ns_initparse(bytes, size, &message))
		return;
	way->own_name = ns_msg_getflag(message, ns_f_aa);
	for (int i = 0; i < ns_msg_count(message, ns_s_an); i++) {
		ns_rr record;

		if (way->answer_count < ANSWERS_MAX && !ns_parserr(&message, ns_s_an, i, &record) &&
		    ns_rr_type(record) == ns_t_a && ns_rr_rdlen(record) == 4)
			memcpy(&way->answers[way->answer_count++], ns_rr_rdata(record), 4);
	}
}

/* In the task's network namespace, as its own resolver does. */
static void ask_name_server(void *context)
{
	struct way *way = context;
	uint8_t *bytes = malloc(ANSWER_SIZE);
	struct __res_state state = {0};
	int size;

	if (!bytes || res_ninit(&state)) {
		free(bytes);
		way->unresolved = "out of memory";
		return;
	}
	state.nscount = 1;
	state.nsaddr_list[0] = (struct sockaddr_in){.sin_family = AF_INET,
						    .sin_port = htons(NS_DEFAULTPORT),
						    .sin_addr.s_addr = htonl(DP_DNS_ADDRESS)};
	state.retrans = PATIENCE_S;
	state.retry = 1;
	size = res_nquery(&state, way->dial->host, ns_c_in, ns_t_a, bytes, ANSWER_SIZE);
	if (size >= 0)
		read_answers(way, bytes, size < ANSWER_SIZE ? size : ANSWER_SIZE);
	if (!way->answer_count)
		way->unresolved = why_unresolved(size < 0 ? state.res_h_errno : NO_DATA);
	res_nclose(&state);
	free(bytes);
}

/* A virtual IP lists a task once for each of its turns. */
static uint32_t count_tasks(struct lb_env *env, const struct lb_endpoint_key *vip, uint32_t turns)
{
	uint32_t *seen = calloc(turns + 1, sizeof(*seen)), count = 0;

	if (!seen)
		return turns;
	for (uint32_t turn = 0; turn < turns; turn++) {
		const uint32_t *addr_be = lb_env_member(env, &(struct lb_member_key){*vip, htonl(turn)});
		uint32_t at = 0;

		while (addr_be && at < count && seen[at] != *addr_be)
			at++;
		if (addr_be && at == count)
			seen[count++] = *addr_be;
	}
	free(seen);
	return count;
}

/* As fl_dial of bpf/socket.bpf.c asks them. */
static void find_peer(struct way *way)
{
	const struct lb_dial asked = {.addr_be = way->answers[0].s_addr,
				      .port_be = way->dial->port_be,
				      .udp = way->dial->udp};
	struct lb_endpoint_key key;
	struct lb_endpoint *vip =
	    lb_is_near(way->env, asked.addr_be)
		? lb_vip_find(way->env, way->asker.cookie, asked.addr_be, &key)
		: NULL;

	way->peer = (struct lb_peer){.addr_be = asked.addr_be, .port_be = asked.port_be};
	if (!vip) {
		way->dialled = lb_dial(way->env, &asked, &way->peer);
		way->rule = way->dialled == LB_DIAL_LEAVE ? PEER_ITSELF : PEER_PUBLISHED;
		return;
	}
	way->rule = PEER_VIRTUAL_IP;
	way->vni = ntohl(key.vni_be) >> 8;
	way->turns = vip->members;
	way->members = count_tasks(way->env, &key, way->turns);
	way->order = way->turns == way->members ? "each in turn" : "by weight";
	if (vip->affinity_s || vip->by_source)
		way->order = vip->affinity_s ? "with affinity" : "by a hash of the caller";
	if (asked.udp) /* send_first translates it */
		return;
	way->peer.addr_be = lb_vip_pick(way->env, way->asker.cookie, &key, vip);
	way->dialled = way->peer.addr_be ? LB_DIAL_CONNECT : LB_DIAL_REFUSE;
}

static bool is_by_packet(const struct way *way)
{
	return way->rule == PEER_VIRTUAL_IP && way->dial->udp;
}

/* The kernel's route says by which link it leaves. No packet is sent, and port 0 is nobody's. */
static void find_source(void *context)
{
	struct way *way = context;
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = way->peer.addr_be};
	socklen_t size = sizeof(address);
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	way->no_route = fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ||
			getsockname(fd, (struct sockaddr *)&address, &size) < 0;
	way->source = address.sin_addr;
	if (fd >= 0)
		close(fd);
}

/* The first packet, by the decision at the node's side of the link. */
static int send_first(struct way *way)
{
	const struct trace packet = {.saddr_be = way->source.s_addr,
				     .daddr_be = way->peer.addr_be,
				     .sport_be = htons(SOURCE_PORT),
				     .dport_be = way->peer.port_be,
				     .protocol = way->dial->udp ? LB_PROTO_UDP : LB_PROTO_TCP,
				     .tcp_flags = LB_TCP_SYN,
				     .payload = way->dial->payload};
	struct lb_host_frame frame = {.head = HEADROOM, .size = FRAME_MAX + HEADROOM};
	const uint8_t *out;

	for (uint32_t i = 0; i < way->from->link_count; i++)
		if (way->from->links[i].address.s_addr == way->source.s_addr)
			way->link = &way->from->links[i];
	if (!way->link)
		return 0;
	frame.bytes = calloc(1, frame.size);
	if (!frame.bytes)
		return -ENOMEM;
	frame.length = trace_frame(frame.bytes + frame.head, &packet);
	lb_host_overlay_task(way->env, &frame, way->link->ifindex, &way->verdict);
	out = frame.bytes + frame.head;
	if (way->verdict.action == LB_TUNNEL) {
		way->vtep_be = lb_load32(out + 30);
		way->tunnel_vni = ntohl(lb_load32(out + 46)) >> 8;
	}
	if (is_by_packet(way) && way->verdict.reason == LB_REASON_VIP_NO_TASK)
		way->dialled = LB_DIAL_REFUSE;
	else if (is_by_packet(way))
		way->peer.addr_be = lb_load32(out + (way->vtep_be ? LB_OUTER_LEN : 0) + LB_AT_IP + LB_IP_DADDR);
	free(frame.bytes);
	return 0;
}

static int go(struct way *way)
{
	int rc = 0;

	way->is_address = inet_pton(AF_INET, way->dial->host, &way->answers[0]) == 1;
	if (way->is_address)
		way->answer_count = 1;
	else
		rc = known_enter(way->known, way->from, ask_name_server, way);
	if (rc || !way->answer_count)
		return rc;
	find_peer(way);
	if (way->dialled == LB_DIAL_REFUSE)
		return 0;
	rc = known_enter(way->known, way->from, find_source, way);
	return rc || way->no_route ? rc : send_first(way);
}

/* -- said aloud ------------------------------------------------------------------------------- */

/* What the verdict comes to, in a word and in a sentence. */
static void conclude(const struct way *way, const char **word, const char **why)
{
	if (way->unresolved) {
		*word = "unresolved";
		*why = way->unresolved;
	} else if (way->dialled == LB_DIAL_REFUSE) {
		*word = "refuse";
		*why = way->rule == PEER_VIRTUAL_IP ? "no task of the service takes connections"
						    : "the port is published, and no task is there";
	} else if (way->no_route) {
		*word = "unreachable";
		*why = "the task has no route there: all its networks are internal";
	} else if (!way->link) {
		*word = "pass to the kernel";
		*why =
		    "it leaves by none of the task's overlay networks: the node's routes and rules "
		    "decide";
	} else {
		*word = trace_action(way->verdict.action);
		*why = lb_reason_help(way->verdict.reason);
	}
}

static const char *name_of_task(const struct way *way)
{
	const char *title = NULL;

	for (uint32_t i = 0; !title && i < way->from->link_count; i++)
		title =
		    known_title(way->known, way->from->links[i].vni, way->from->links[i].address);
	return title ? title : way->from->id;
}

static const char *name_of_peer(const struct way *way)
{
	const uint32_t vni = way->rule == PEER_VIRTUAL_IP ? way->vni
			     : way->link                  ? way->link->vni
							  : 0;

	return vni ? known_title(way->known, vni, (struct in_addr){way->peer.addr_be}) : NULL;
}

static void say_name(const struct way *way)
{
	printf("  name: %s is", way->dial->host);
	for (uint32_t i = 0; i < way->answer_count; i++)
		printf("%s %s", i ? "," : "", show_ip(way->answers[i].s_addr));
	puts(way->own_name ? ", by this node's table" : ", by other name servers");
}

static void say_peer(const struct way *way)
{
	const char *asked = show_ip(way->answers[0].s_addr), *peer = name_of_peer(way);

	if (way->rule == PEER_VIRTUAL_IP)
		printf("  %s: %s is a virtual IP on network %s of %u task%s, %s\n",
		       is_by_packet(way) ? "flow" : "socket", asked, show_network(way->show, way->vni), way->members,
		       way->members == 1 ? "" : "s", way->order);
	else if (way->rule == PEER_PUBLISHED)
		printf("  socket: port %u of %s is published\n", ntohs(way->dial->port_be), asked);
	if (way->dialled == LB_DIAL_REFUSE)
		return;
	printf("  peer: %s:%u%s%s%s\n", show_ip(way->peer.addr_be), ntohs(way->peer.port_be),
	       peer ? " (" : "", peer ? peer : "", peer ? ")" : "");
	if (way->link)
		printf("  packet: %s -> %s on network %s, by %s\n", show_ip(way->source.s_addr),
		       show_ip(way->peer.addr_be), show_network(way->show, way->link->vni),
		       way->link->interface);
}

static void say(const struct way *way)
{
	const char *node = way->vtep_be ? names_node_of_vtep(way->show->names, way->vtep_be) : NULL;
	const char *word, *why;

	conclude(way, &word, &why);
	printf("%s: %s -> %s:%u\n", way->dial->udp ? "udp" : "tcp", name_of_task(way),
	       way->dial->host, ntohs(way->dial->port_be));
	if (way->answer_count && !way->is_address)
		say_name(way);
	if (way->answer_count)
		say_peer(way);
	if (way->link)
		printf("verdict: %s (%s: %s)\n", word, lb_reason_name(way->verdict.reason), why);
	else
		printf("verdict: %s (%s)\n", word, why);
	if (way->vtep_be)
		printf("  tunnel: to %s%s%s%s, VNI %u\n", show_vtep(way->show, way->vtep_be), node ? " (" : "",
		       node ? node : "", node ? ")" : "", way->tunnel_vni);
}

static json_t *name_json(const struct way *way)
{
	json_t *addresses;

	if (way->is_address)
		return json_null();
	addresses = json_array();
	for (uint32_t i = 0; i < way->answer_count; i++)
		json_array_append_new(addresses, json_string(show_ip(way->answers[i].s_addr)));
	return json_pack("{s:s,s:o,s:b}", "name", way->dial->host, "addresses", addresses,
			 "overlay", way->own_name);
}

static json_t *peer_json(const struct way *way)
{
	if (!way->answer_count || way->dialled == LB_DIAL_REFUSE)
		return json_null();
	return json_pack("{s:s,s:i,s:s?}", "address", show_ip(way->peer.addr_be), "port",
			 ntohs(way->peer.port_be), "task", name_of_peer(way));
}

static json_t *virtual_json(const struct way *way)
{
	if (way->rule != PEER_VIRTUAL_IP)
		return json_null();
	return json_pack("{s:s,s:s?,s:I,s:I}", "address", show_ip(way->answers[0].s_addr),
			 "network", names_network(way->show->names, way->vni), "vni",
			 (json_int_t)way->vni, "tasks", (json_int_t)way->members);
}

static json_t *tunnel_json(const struct way *way)
{
	if (!way->vtep_be)
		return json_null();
	return json_pack("{s:s,s:s?,s:I}", "vtep", show_vtep(way->show, way->vtep_be), "node",
			 names_node_of_vtep(way->show->names, way->vtep_be), "vni",
			 (json_int_t)way->tunnel_vni);
}

static int say_json(const struct way *way)
{
	const char *word, *why;

	conclude(way, &word, &why);
	return show_json(json_pack("{s:s,s:s,s:s,s:o,s:o,s:b,s:o,s:s?,s:s,s:s?,s:s,s:o}", "task",
				   way->from->id, "task_name", name_of_task(way), "protocol",
				   way->dial->udp ? "udp" : "tcp", "name", name_json(way),
				   "virtual_ip", virtual_json(way), "published",
				   way->rule == PEER_PUBLISHED, "peer", peer_json(way), "interface",
				   way->link ? way->link->interface : NULL, "verdict", word,
				   "reason", way->link ? lb_reason_name(way->verdict.reason) : NULL,
				   "why", why, "tunnel", tunnel_json(way)));
}

int show_dial(const struct show *show, const struct known *known, const struct dial *dial)
{
	struct entries entries = {.view = known->view};
	struct lb_host_vip_flows flows = {0}; /* the packet is a new flow's */
	const struct lb_overlay_tables tables = {.link = find_link,
						 .endpoint = find_endpoint,
						 .member = find_member,
						 .subnet = find_subnet,
						 .near = find_near,
						 .context = &entries,
						 .flows = &flows};
	struct way way = {.show = show, .known = known, .dial = dial};
	struct lb_tables copy = *show->tables; /* nothing of it is written */
	struct error error = {0};
	struct timespec now;
	int rc;

	way.from = known_task(known, dial->task, &error);
	if (!way.from || asker_view_read(known, way.from, &way.asker, &error)) {
		fprintf(stderr, "fairlead: %s\n", error.message);
		return 1;
	}
	way.env = calloc(1, sizeof(*way.env));
	if (way.env) {
		way.env->tables = &copy;
		way.env->overlay = &tables;
		clock_gettime(CLOCK_MONOTONIC, &now);
		way.env->now_ns = (uint64_t)now.tv_sec * 1000000000;
	}
	rc = way.env ? go(&way) : -ENOMEM;
	if (rc)
		fprintf(stderr, "fairlead: cannot follow the task's connection: %s\n",
			strerror(-rc));
	else if (show->json)
		rc = say_json(&way);
	else
		say(&way);
	free(way.env);
	return rc ? 1 : 0;
}
