// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/director/retries.h"

#include "lbtables/director/lb_failure.h"

enum { SERVERS_MAX = 5, MS = 1000 * 1000, HANDSHAKES_A_SERVICE = 40, CLIENTS = 6, PORTS = 3, SYNS_MAX = 12 };
enum { LONGEST_WAIT_MS = 3500, EJECTION_MS = 700, FIRST_MASKED_PORT = 0xc000 };

enum health { WELL, REFUSES, REJECTS, SILENT, HEALTHS };

struct world {
	struct bed *bed;
	uint64_t seed;
	struct retries_figures *figures;
	struct director_server servers[SERVERS_MAX];
	struct director_service service;
	enum health health[SERVERS_MAX];
	uint64_t failing_ns[SERVERS_MAX]; /* the end of the last handshake during which it failed */
	uint32_t bound[CLIENTS];          /* one more than the server's index; 0: none */
	uint16_t masked_port;
	bool ejects;     /* the daemon runs */
	bool has_backup; /* the last server, which stays well */
};

struct handshake {
	struct tuple tuple;
	uint32_t client, first, syns;
	bool has_data;
	bool is_quick;   /* it repeats its first SYN at once after a stray ACK, as Linux does */
	bool is_masked;  /* its router gives it another port after it has reset a stray ACK */
	uint32_t reader; /* as bound: the server that may have read the data */
	uint64_t began_ns;
};

enum result { NO_ANSWER, STRAY, CONNECTED, REFUSED };

static uint32_t below(struct world *w, uint32_t bound)
{
	return bed_below(&w->seed, bound);
}

static uint32_t index_of(const struct outcome *o)
{
	return o->forward == LB_FORWARD_LOCAL ? o->tuple.dport - 9000U : o->server - BED_SERVER(0);
}

static uint32_t retries_of(const struct world *w)
{
	return w->service.options.tries ? w->service.options.tries - 1 : LB_RETRIES_DEFAULT;
}

static void build(struct packet *p, struct tuple tuple, uint8_t flags, uint32_t seq, uint32_t ack, uint16_t payload)
{
	struct packet_spec spec = bed_spec(tuple, flags);

	spec.fragment = FRAG_DF;
	spec.payload = payload;
	packet_build(p, &spec);
	put32(packet_at(p, 38), seq);
	put32(packet_at(p, 42), ack);
	l4_check_set(packet_at(p, 14), l4_length(packet_at(p, 14)));
}

/* Now and then twice, as when XDP leaves a frame to tc. The second counts, and only the time between them may change it. */
static struct outcome send_frame(struct world *w, struct packet *p, bool from_node)
{
	const uint32_t delay_ns = below(w, 2) * below(w, 2 * MS);
	struct packet first = *p;
	const struct outcome once = bed_send(w->bed, &first, from_node);
	struct outcome twice;

	if (from_node || !bed_is_forwarded(&once) || below(w, 3)) {
		*p = first;
		return once;
	}
	w->bed->env.now_ns += delay_ns;
	twice = bed_send(w->bed, p, false);
	BED_CHECK(delay_ns || (tuple_equals(once.tuple, twice.tuple) && first.length == p->length));
	BED_CHECK(delay_ns || !memcmp(packet_at(&first, 34), packet_at(p, 34), p->length - 34));
	return twice;
}

/* The server's answer to the SYN that it has got, as its client sees it. */
static enum result answer(struct world *w, struct handshake *h, const struct outcome *request, struct packet *syn)
{
	const enum health health = w->health[index_of(request)];
	const uint32_t next = get32(packet_at(syn, 38)) + 1;
	const bool is_local = request->forward == LB_FORWARD_LOCAL;
	struct outcome o;
	struct packet p;

	if (health == SILENT)
		return NO_ANSWER;
	if (health == REJECTS)
		packet_icmp(&p, is_local ? BED_NODE : BED_ROUTER, request->tuple.saddr, 3, 3, 0, syn, 28);
	else
		build(&p, tuple_reverse(request->tuple), (health == WELL ? TCP_SYN : TCP_RST) | TCP_ACK, health == WELL, next, 0);
	o = send_frame(w, &p, is_local);
	if (o.action == LB_DIRECT_DROP && o.reason == LB_REASON_REFUSAL_WITHHELD)
		return NO_ANSWER;
	BED_CHECK(o.action == LB_DIRECT_TO_CLIENT && tuple_equals(o.tuple, tuple_reverse(h->tuple)));
	if (health == REJECTS)
		return REFUSED;
	if (*packet_at(&p, 47) == TCP_ACK) {
		BED_CHECK(get32(packet_at(&p, 42)) - h->first > UINT16_MAX);
		build(&p, h->tuple, TCP_RST, get32(packet_at(&p, 42)), 0, 0);
		if (below(w, 4))
			bed_send(w->bed, &p, false);
		if (h->is_masked)
			h->tuple.sport = w->masked_port++ | FIRST_MASKED_PORT;
		return STRAY;
	}
	BED_CHECK(get32(packet_at(&p, 42)) == h->first + 1);
	return health == WELL ? CONNECTED : REFUSED;
}

/* A backup is in use only while all primaries are ejected. */
static bool is_in_use(const struct world *w, uint32_t index)
{
	for (uint32_t i = 0; w->servers[index].backup && i < index; i++)
		if (w->servers[i].state == LB_SERVER_ACTIVE)
			return false;
	return w->servers[index].state == LB_SERVER_ACTIVE;
}

static void check_affinity(struct world *w, const struct handshake *h, uint32_t index)
{
	uint32_t *bound = &w->bound[h->client];

	if (!w->service.balancing.affinity_s || h->reader)
		return;
	if (*bound && is_in_use(w, *bound - 1)) {
		BED_CHECK(index == *bound - 1);
		w->figures->kept++;
	}
	*bound = index + 1;
}

/* The daemon holds a SYN while the table grows, and sends it again. A tap's programs are not paused, so they do not see this. */
static void meet_growth(struct world *w, struct packet syn)
{
	w->bed->env.is_paused = true;
	bed_direct(&w->bed->env, &syn, false);
	w->bed->env.is_paused = false;
}

static enum result send_syn(struct world *w, struct handshake *h, struct outcome *request)
{
	const uint16_t payload = h->has_data && !h->syns ? 10 : 0;
	struct packet p;

	h->syns++;
	build(&p, h->tuple, TCP_SYN, h->first, 0, payload);
	if (!below(w, 8))
		meet_growth(w, p);
	*request = send_frame(w, &p, false);
	BED_CHECK(bed_is_forwarded(request));
	BED_CHECK(!h->reader || h->reader == index_of(request) + 1);
	check_affinity(w, h, index_of(request));
	if (l4_length(packet_at(&p, 14)) > 20 && w->health[index_of(request)] == SILENT)
		h->reader = index_of(request) + 1;
	return answer(w, h, request, &p);
}

static void apply(struct world *w)
{
	BED_CHECK(bed_set(w->bed, &w->service) > 0);
}

static uint32_t count_failing(const struct world *w)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < w->service.server_count; i++)
		count += w->health[i] != WELL;
	return count;
}

/* As the daemon would, in the time between two SYNs: all failing servers while one is well, and else half. */
static void follow_health(struct world *w)
{
	const uint32_t count = w->service.server_count;
	uint32_t room = count_failing(w) < count ? count : count / 2;

	for (uint32_t i = 0; i < w->service.server_count; i++) {
		const bool is_ejected = w->health[i] != WELL && room;

		room -= is_ejected;
		w->servers[i].state = is_ejected ? LB_SERVER_EJECTED : LB_SERVER_ACTIVE;
	}
	apply(w);
}

/* Linux before 6.5 doubles its pauses. */
static void await_repetition(struct world *w, const struct handshake *h, enum result last)
{
	uint64_t pause_ms = 1000ULL << (h->syns < 3 ? h->syns - 1 : 2);

	if (last == STRAY && h->syns == 1 && h->is_quick)
		pause_ms = 4;
	w->bed->env.now_ns += (pause_ms + below(w, 30)) * MS;
	if (w->ejects && pause_ms > EJECTION_MS)
		follow_health(w);
}

static bool all_refuse(const struct world *w)
{
	for (uint32_t i = 0; i < w->service.server_count; i++)
		if (w->health[i] != REFUSES && w->health[i] != REJECTS)
			return false;
	return true;
}

/* A rolling restart between a client's first two SYNs: the server that has failed it is back, and the next one stops. */
static void maybe_restart_next(struct world *w, const struct handshake *h, uint32_t failed)
{
	const bool has_paused = w->bed->env.now_ns - h->began_ns >= BED_SECOND;

	if (h->syns > 1 || !has_paused || count_failing(w) != 1 || retries_of(w) < LB_RETRIES_DEFAULT)
		return;
	if (w->service.balancing.affinity_s || w->has_backup || below(w, 3))
		return;
	w->health[failed] = WELL;
	w->health[(failed + 1) % w->service.server_count] = REFUSES;
}

/* The manual lets a second refusal pass if all other servers have just failed, even those that are back by now. */
static bool has_steady_server(const struct world *w, const struct handshake *h)
{
	const uint64_t just_ns = (uint64_t)LB_TICKS_FAILURE << LB_TICK_SHIFT;

	for (uint32_t i = 0; i < w->service.server_count; i++)
		if (w->health[i] == WELL && h->began_ns > w->failing_ns[i] + just_ns)
			return true;
	return false;
}

static void judge(struct world *w, const struct handshake *h, enum result result)
{
	const bool is_held = h->reader || (w->service.balancing.affinity_s && !w->ejects);
	const bool is_in_time = w->bed->env.now_ns - h->began_ns <= (uint64_t)LONGEST_WAIT_MS * MS;
	const bool has_retries = retries_of(w);
	const uint32_t further_syns = (w->service.balancing.affinity_s != 0) + (h->is_masked ? 1U + h->has_data : 0);

	if (all_refuse(w))
		BED_CHECK(result == REFUSED && h->syns <= 1 + retries_of(w) + further_syns);
	if (w->service.server_count == 2 && w->health[0] == REFUSES && w->health[1] == REFUSES && h->is_quick && !further_syns)
		BED_CHECK(h->syns <= 2);
	if (!count_failing(w))
		BED_CHECK(result == CONNECTED && h->syns == 1);
	if (count_failing(w) == 1 && has_retries && !is_held)
		BED_CHECK(result == CONNECTED && is_in_time);
	if (has_steady_server(w, h) && retries_of(w) >= LB_RETRIES_DEFAULT && !is_held && w->ejects)
		BED_CHECK(result == CONNECTED && is_in_time);
	if (w->has_backup && retries_of(w) >= LB_RETRIES_DEFAULT && !is_held && w->service.server_count <= 3)
		BED_CHECK(result == CONNECTED && h->syns <= 4); /* a SYN in the tick of the one before is no retry */
	w->figures->connected += result == CONNECTED;
	w->figures->moved += result == CONNECTED && h->syns > 1;
	w->figures->refused += result == REFUSED;
	w->figures->pinned += h->reader != 0;
}

static void end_connection(struct world *w, const struct handshake *h, const struct outcome *request, enum result result)
{
	struct packet p;

	if (result == CONNECTED) {
		build(&p, h->tuple, TCP_ACK, h->first + 1, 2, 10);
		BED_CHECK(tuple_equals(bed_send(w->bed, &p, false).tuple, request->tuple));
		build(&p, tuple_reverse(request->tuple), TCP_ACK, 2, h->first + 11, 0);
		BED_CHECK(bed_send(w->bed, &p, request->forward == LB_FORWARD_LOCAL).action == LB_DIRECT_TO_CLIENT);
		build(&p, h->tuple, TCP_RST, h->first + 11, 0, 0);
		bed_send(w->bed, &p, false);
	}
}

static void shake_hands(struct world *w)
{
	const uint32_t client = below(w, CLIENTS);
	struct handshake h = {.tuple = {BED_CLIENT(client), BED_VIP, (uint16_t)(40000 + below(w, PORTS)), BED_PORT},
			      .client = client,
			      .first = below(w, UINT32_MAX),
			      .has_data = !below(w, 8),
			      .is_quick = below(w, 4),
			      .is_masked = all_refuse(w) && below(w, 2),
			      .began_ns = w->bed->env.now_ns};
	enum health health[SERVERS_MAX];
	struct outcome request;
	enum result result;

	memcpy(health, w->health, sizeof(health));
	result = send_syn(w, &h, &request);
	BED_CHECK(retries_of(w) || result != STRAY);
	while (result < CONNECTED && h.syns < SYNS_MAX) {
		await_repetition(w, &h, result);
		maybe_restart_next(w, &h, index_of(&request));
		result = send_syn(w, &h, &request);
	}
	judge(w, &h, result);
	for (uint32_t i = 0; i < w->service.server_count; i++)
		if (health[i] != WELL || w->health[i] != WELL)
			w->failing_ns[i] = w->bed->env.now_ns;
	end_connection(w, &h, &request, result);
	/* A failed handshake leaves its flow behind. history.c has the next connection from such a port. */
	if (result != CONNECTED) {
		w->bed->env.now_ns += 70 * BED_SECOND;
		bed_sweep(w->bed);
	}
}

/* The daemon lags, so a server that is back may still be ejected. */
static void change_health(struct world *w)
{
	const uint32_t kind = below(w, 8), one = below(w, w->service.server_count);

	for (uint32_t i = 0; i < w->service.server_count; i++) {
		if (kind == 0)
			w->health[i] = (enum health)below(w, HEALTHS);
		else if (kind == 1)
			w->health[i] = below(w, 4) ? REFUSES : REJECTS;
		else
			w->health[i] = i == one ? (enum health)below(w, HEALTHS) : WELL;
	}
	if (w->has_backup)
		w->health[w->service.server_count - 1] = WELL;
}

static void renew_service(struct world *w)
{
	static const uint8_t forwards[] = {LB_FORWARD_FULLNAT, LB_FORWARD_FULLNAT, LB_FORWARD_NAT, LB_FORWARD_LOCAL};

	bed_drain(w->bed);
	w->service =
	    (struct director_service){.name = BED_PORT,
				      .servers = w->servers,
				      .server_count = 2 + below(w, SERVERS_MAX - 1),
				      .ring_size = 251,
				      .balancing.scheduler = (uint8_t)below(w, BALANCING_FO + 1),
				      .options = {.flags = below(w, 3) ? 0 : LB_POOL_PROXY, .tries = below(w, 2) * below(w, 5)}};
	if (!below(w, 4)) {
		w->service.balancing.affinity_s = 86400;
		w->service.balancing.affinity_prefix = 32;
	}
	for (uint32_t i = 0; i < w->service.server_count; i++)
		w->servers[i] = bed_server(i, forwards[below(w, sizeof(forwards))], (uint16_t)(1 + below(w, 3)));
	w->has_backup = !below(w, 3);
	w->servers[w->service.server_count - 1].backup = w->has_backup;
	memset(w->bound, 0, sizeof(w->bound));
	w->ejects = below(w, 3);
	apply(w);
}

/* Opens connections until no server has room. Only then is a client refused, and the ejected servers fill up last. */
static void fill_servers(struct world *w)
{
	uint32_t room[SERVERS_MAX], active_room = 0, all_room = 0;
	struct handshake h = {.tuple = {BED_CLIENT(CLIENTS), BED_VIP, 40000, BED_PORT}};
	struct packet p;

	renew_service(w);
	w->service.balancing.affinity_s = 0;
	for (uint32_t i = 0; i < w->service.server_count; i++) {
		w->health[i] = WELL;
		w->servers[i].backup = false;
		w->servers[i].state = below(w, 2) ? LB_SERVER_EJECTED : LB_SERVER_ACTIVE;
		w->servers[i].max_connections = room[i] = 1 + below(w, 3);
		active_room += w->servers[i].state == LB_SERVER_ACTIVE ? room[i] : 0;
		all_room += room[i];
	}
	apply(w);
	for (uint32_t opened = 0; opened < all_room; opened++, h.tuple.sport++) {
		const uint64_t retried = w->bed->env.reasons.packets[LB_REASON_SERVER_RETRIED];
		struct outcome request;

		h.first = below(w, UINT32_MAX);
		BED_CHECK(send_syn(w, &h, &request) == CONNECTED);
		BED_CHECK(room[index_of(&request)]-- > 0);
		BED_CHECK((w->servers[index_of(&request)].state == LB_SERVER_ACTIVE) == (opened < active_room));
		BED_CHECK(w->bed->env.reasons.packets[LB_REASON_SERVER_RETRIED] == retried);
		w->figures->overflowed += opened >= active_room;
	}
	build(&p, h.tuple, TCP_SYN, h.first, 0, 0);
	BED_CHECK(bed_send(w->bed, &p, false).reason == LB_REASON_SERVERS_FULL);
}

void retries_run(struct bed *b, uint64_t seed, uint32_t handshakes, struct retries_figures *figures)
{
	struct world w = {.bed = b, .seed = seed, .figures = figures};

	for (uint32_t i = 0; i < handshakes; i++) {
		const bool is_new = i % HANDSHAKES_A_SERVICE == 0;

		if (is_new) {
			fill_servers(&w);
			renew_service(&w);
		}
		if (is_new || !below(&w, 3))
			change_health(&w);
		b->env.now_ns += (uint64_t)below(&w, below(&w, 4) ? 100 : 3000) * MS;
		shake_hands(&w);
	}
	bed_audit(b);
	bed_drain(b);
}
