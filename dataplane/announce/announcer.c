// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/announcer.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/announce/filter.h"
#include "dataplane/announce/fitness.h"
#include "dataplane/announce/routing.h"
#include "dataplane/clock.h"
#include "dataplane/kernel/load/verifier.h"
#include "dataplane/log.h"
#include "dataplane/machine/cutter.h"
#include "dataplane/machine/groups6.h"
#include "dataplane/machine/routes6.h"
#include "dataplane/machine/subnets.h"
#include "lbtables/packet/lb_hash.h"
#include "lbtables/write/address6.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/announce.skel.h"
#include "bpf/announce6.skel.h"
#pragma GCC diagnostic pop

enum {
	REPAIR_MS = 10000, /* retries what failed */
	WITNESSES_MS = 1900,
};

struct announcer {
	struct family *families[2]; /* IPv4, IPv6; NULL: no address of it is announced */
	uint32_t skipped;           /* as last logged */
	struct speaker *speaker;
};

enum news { EVENT, FAILURE };

__attribute__((format(printf, 4, 5))) static void say(const struct family *a, uint32_t i, enum news news, const char *format, ...)
{
	char text[200];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	dp_log("%sannounced address %s: %s", news == FAILURE ? "warning: " : "",
	       ip_address_text(pinned_announce_address(a->pinned, i)).text, text);
}

/* -- interfaces -------------------------------------------------------------------------------- */

static int attach_filter(struct family *a, uint32_t ifindex)
{
	for (uint32_t i = 0; i < a->table->count; i++)
		if (a->addresses[i].filtered == ifindex)
			return 0;
	return announce_filter_attach(a->nd ? a->nd->obj : a->arp->obj, ifindex);
}

static struct lb_addr6 group_of(const struct lb_announce6 *all, uint32_t i)
{
	return lb_nd_solicited_node(all->addresses[i].addr);
}

/* Addresses that end in the same 24 bits share a group. */
static void leave_group(struct pinned_announce pinned, uint32_t i)
{
	const uint32_t ifindex = pinned.table->entries[i].ifindex;

	if (!pinned.ipv6 || !ifindex)
		return;
	for (uint32_t other = 0; other < LB_ANNOUNCED_MAX; other++)
		if (other != i && pinned.table->entries[other].ifindex == ifindex &&
		    lb_addr6_equal(group_of(pinned.ipv6, other), group_of(pinned.ipv6, i)))
			return;
	groups6_leave(ifindex, address6_unpack(group_of(pinned.ipv6, i)));
}

static int listen_on(struct family *a, uint32_t i, uint32_t ifindex)
{
	const int err = attach_filter(a, ifindex);

	return err || !a->pinned.ipv6 ? err : groups6_join(ifindex, address6_unpack(group_of(a->pinned.ipv6, i)));
}

/* A holder whose link goes down or changes gives the address up, and is a standby when the link returns. */
static void follow_link(struct family *a, uint32_t i, struct subnet_link link)
{
	struct lb_announced *entry = &a->table->entries[i];
	struct address *address = &a->addresses[i];
	const bool by_arp = entry->methods & LB_ANNOUNCE_ARP;
	struct election *e;
	int err;

	address->subnet_link = by_arp ? link.ifindex : 0;
	if (!by_arp || link.is_local)
		link.ifindex = 0;
	err = link.ifindex ? listen_on(a, i, link.ifindex) : 0;
	if (err && err != address->link_error)
		say(a, i, FAILURE, "cannot %s: %s", a->nd ? "listen for neighbour solicitations" : "attach the tc filter for ARP",
		    strerror(-err));
	address->link_error = err;
	address->filtered = err ? 0 : link.ifindex;
	if (entry->ifindex != address->filtered)
		leave_group(a->pinned, i);
	address->source = a->nd ? ip_address_of6(link.source) : ip_address_of4((struct in_addr){link.source_be});
	e = speaker_lock(a->speaker, a->ipv6);
	e->addresses[i].offer.source_be = link.source_be;
	if (a->pinned.ipv6)
		a->pinned.ipv6->addresses[i].source = address6_pack(&link.source);
	entry->is_local = by_arp && link.is_local;
	if (entry->ifindex != address->filtered || memcmp(entry->mac, link.mac, sizeof(link.mac)) != 0) {
		if (lb_read_once32(&entry->term))
			address->dropped_ms = dp_now_ms();
		lb_announce_set_term(entry, 0);
		memcpy(entry->mac, link.mac, sizeof(link.mac));
		entry->ifindex = address->filtered;
		e->addresses[i].standby = (struct election_standby){0};
	}
	speaker_unlock(a->speaker);
}

static void follow_links(struct family *a)
{
	struct ifaddrs *all;

	if (getifaddrs(&all)) {
		a->repair_ms = 0;
		return;
	}
	/* Each interface gets its filter anew, because `tc qdisc del` may have removed it. */
	for (uint32_t i = 0; i < a->table->count; i++)
		a->addresses[i].filtered = 0;
	for (uint32_t i = 0; i < a->table->count; i++) {
		const struct ip_address ip = pinned_announce_address(a->pinned, i);

		if (ip_address_is_set(ip))
			follow_link(a, i, a->nd ? subnets_find6(all, &ip.in6) : subnets_find(all, ip_address_to4(ip).s_addr));
	}
	freeifaddrs(all);
}

static void follow_cutter(struct family *a)
{
	const int map = bpf_map__fd(a->nd ? a->nd->maps.fl_cutter_out : a->arp->maps.fl_cutter_out);
	struct cutter cutter;

	if (!cutter_find(&cutter))
		bpf_map_update_elem(map, &(uint32_t){0}, &cutter.out, BPF_ANY);
}

/* -- once a second ----------------------------------------------------------------------------- */

static void log_changes(struct family *a, uint32_t i, uint64_t now_ms)
{
	const struct lb_announced *entry = &a->table->entries[i];
	const bool held = lb_read_once32(&entry->term);
	const bool has_other_key = announce_holder_has_other_key(entry, now_ms);
	const bool contested = entry->is_local || has_other_key || announce_has_foreign(entry, now_ms);
	struct address *address = &a->addresses[i];
	const bool is_useless = entry->addr_be && address->services.unserved && !address->services.served;

	if (held != address->held)
		say(a, i, EVENT, "this node %s", held ? "holds it" : "no longer holds it");
	if (has_other_key && !address->contested)
		say(a, i, FAILURE, "conflict: its holder has another \"key\"; give all nodes the same one");
	else if (contested && !address->contested)
		say(a, i, FAILURE, "conflict: %s has it too; remove it there (see `fairlead addresses`)",
		    entry->is_local ? "an interface of this node" : "another machine");
	else if (!contested && address->contested && entry->addr_be)
		say(a, i, EVENT, "the conflict has ended");
	if (entry->addr_be && address->is_useless != is_useless)
		say(a, i, is_useless ? FAILURE : EVENT, "this node has %s",
		    address->is_useless ? "a usable backend for it again" : "no usable backend for it");
	if (address->has_no_witness != address->unwitnessed && entry->ifindex)
		say(a, i, address->unwitnessed ? EVENT : FAILURE, "%s",
		    address->unwitnessed ? "a neighbour on its link answers again"
					 : "no neighbour on its link answers; check the link");
	address->unwitnessed = address->has_no_witness;
	address->is_useless = is_useless;
	address->held = held;
	address->contested = contested;
}

static void observe(struct family *a, bool links_changed, struct announcing_node node)
{
	const uint64_t now_ms = dp_now_ms();

	a->repairs = links_changed || now_ms >= a->repair_ms;
	if (a->repairs) {
		a->repair_ms = now_ms + REPAIR_MS;
		follow_links(a);
		follow_cutter(a);
	}
	if (links_changed || now_ms >= a->witnesses_ms) {
		a->witnesses_ms = now_ms + WITNESSES_MS;
		a->has_default_route = witnesses_find(&a->witnesses, node.neighbours, a->speaker, a->nd);
	}
	fitness_take_stock(a);
}

static void work(struct family *a, const struct family *partner, struct announcing_node node)
{
	const uint64_t now_ms = dp_now_ms();
	const bool forwards = a->nd && routes6_node_forwards();

	fitness_consult_election(a, partner, node, now_ms);
	for (uint32_t i = 0; i < a->table->count; i++) {
		const int err = announce_routing_follow(a, i, forwards, a->repairs);

		if (err && err != a->addresses[i].route_error)
			say(a, i, FAILURE, "cannot change its route: %s", strerror(-err));
		a->addresses[i].route_error = err;
		log_changes(a, i, now_ms);
	}
}

void announcer_work(struct announcer *announcer, bool links_changed, struct announcing_node node)
{
	struct sync_fitness fitness = {.mtu = node.mtu};

	if (announcer)
		speaker_take_event(announcer->speaker);
	for (int ipv6 = 0; announcer && ipv6 <= 1; ipv6++)
		if (announcer->families[ipv6])
			observe(announcer->families[ipv6], links_changed, node);
	for (int ipv6 = 0; announcer && ipv6 <= 1; ipv6++) {
		struct family *a = announcer->families[ipv6];

		if (!a)
			continue;
		work(a, a->shares.ties_families ? announcer->families[!ipv6] : NULL, node);
		fitness_add(a, &fitness);
	}
	sync_board_set_fitness(node.board, fitness);
}

void announcer_follow_director(struct announcer *announcer, struct lb_director *director)
{
	if (!announcer)
		return;
	for (int ipv6 = 0; ipv6 <= 1; ipv6++)
		if (announcer->families[ipv6])
			announcer->families[ipv6]->shares.director = director;
	speaker_follow_director(announcer->speaker, director);
}

static bool has_subnet_on(const struct family *a, uint32_t ifindex)
{
	for (uint32_t i = 0; i < a->table->count; i++)
		if (a->addresses[i].subnet_link == ifindex)
			return true;
	return false;
}

bool announcer_routes_from(const struct announcer *announcer, uint32_t ifindex)
{
	for (int ipv6 = 0; announcer && ipv6 <= 1; ipv6++) {
		const struct family *a = announcer->families[ipv6];

		if (a && (a->lacks_held_routes || has_subnet_on(a, ifindex)))
			return false;
	}
	return announcer;
}

uint32_t announcer_takeovers(const struct announcer *announcer)
{
	uint32_t takeovers = 0;

	for (int ipv6 = 0; announcer && ipv6 <= 1; ipv6++) {
		const struct family *a = announcer->families[ipv6];

		for (uint32_t i = 0; a && i < a->table->count; i++)
			takeovers += lb_read_once32(&a->table->entries[i].takeovers);
	}
	return takeovers;
}

bool announcer_is_standby(const struct announcer *announcer, struct ip_address address)
{
	const struct family *a = announcer ? announcer->families[ip_address_is6(address)] : NULL;
	const int found = a ? pinned_announce_find(a->pinned, address) : -1;
	const struct lb_announced *entry;

	if (found < 0)
		return false;
	entry = &a->table->entries[found];
	if (entry->methods != LB_ANNOUNCE_ARP || entry->is_local) /* its packets may come here by other means */
		return false;
	return !lb_read_once32(&entry->term) && lb_read_once(&entry->holder_ms);
}

/* -- apply ------------------------------------------------------------------------------------- */

static bool is_listed(const struct announce_list *list, struct ip_address ip)
{
	for (uint32_t i = 0; i < list->count; i++)
		if (ip_address_equals(list->items[i].address, ip))
			return true;
	return false;
}

static void remove_unlisted(struct family *a, const struct announce_list *list)
{
	for (uint32_t i = 0; i < a->table->count; i++) {
		struct lb_announced *entry = &a->table->entries[i];

		if (!entry->addr_be || is_listed(list, pinned_announce_address(a->pinned, i)))
			continue;
		announce_routing_remove(a->pinned, i);
		leave_group(a->pinned, i);
		speaker_lock(a->speaker, a->ipv6);
		*entry = (struct lb_announced){0};
		if (a->pinned.ipv6)
			a->pinned.ipv6->addresses[i] = (struct lb_announced6){0};
		speaker_unlock(a->speaker);
		a->addresses[i] = (struct address){0};
	}
}

static void put(struct family *a, struct election *e, const struct announce_item *item)
{
	struct lb_announce *table = a->table;
	const struct lb_addr6 addr = address6_pack(&item->address.in6);
	const uint32_t name = a->nd ? lb_announce6_name(addr) : ip_address_to4(item->address).s_addr;
	const int found = pinned_announce_find(a->pinned, item->address);
	uint32_t at = found < 0 ? 0 : (uint32_t)found;

	if (found < 0) {
		while (table->entries[at].addr_be) /* the list is no longer than the table */
			at++;
		table->count = at < table->count ? table->count : at + 1;
		table->entries[at] = (struct lb_announced){.addr_be = name};
		if (a->nd)
			a->pinned.ipv6->addresses[at] = (struct lb_announced6){.addr = addr};
		e->addresses[at] = (struct election_address){0};
	}
	if (item->is_vtep && !a->addresses[at].is_vtep)
		say(a, at, FAILURE, "conflict: it is another node's own address; choose another one");
	table->entries[at].methods = item->methods;
	a->addresses[at].is_vtep = item->is_vtep;
	a->addresses[at].is_away = item->is_away;
}

static void close_family(struct family *a)
{
	if (!a)
		return;
	speaker_remove_family(a->speaker, a->ipv6);
	free(a->offers.at);
	free(a->witnesses.of_nodes);
	pinned_announce_unmap(a->pinned);
	fl_announce__destroy(a->arp);
	fl_announce6__destroy(a->nd);
	free(a);
}

static int load_arp(struct family *a, const char *pin_dir, const char *path)
{
	a->arp = fl_announce__open();
	if (!a->arp)
		return -errno;
	return bpf_map__set_pin_path(a->arp->maps.fl_announced, path) ?: verifier_load(a->arp->obj, pin_dir);
}

static int load_nd(struct family *a, const char *pin_dir, const char *path)
{
	a->nd = fl_announce6__open();
	if (!a->nd)
		return -errno;
	return bpf_map__set_pin_path(a->nd->maps.fl_announced6, path) ?: verifier_load(a->nd->obj, pin_dir);
}

static int open_family(const char *pin_dir, bool ipv6, struct speaker *speaker, struct family **out)
{
	struct family *a = calloc(1, sizeof(*a));
	char path[PATH_MAX];
	int err;

	if (!a)
		return -ENOMEM;
	a->ipv6 = ipv6;
	a->speaker = speaker;
	pinned_announce_path(pin_dir, ipv6, path);
	err = ipv6 ? load_nd(a, pin_dir, path) : load_arp(a, pin_dir, path);
	if (!err) {
		const struct bpf_map *queue = ipv6 ? a->nd->maps.fl_heard : a->arp->maps.fl_heard;

		a->inward_program = bpf_program__fd(ipv6 ? a->nd->progs.fl_inward6 : a->arp->progs.fl_inward);
		a->pinned = pinned_announce_map(pin_dir, ipv6);
		a->table = a->pinned.table;
		err = a->table ? speaker_add_family(speaker, a->pinned, bpf_map__fd(queue)) : -errno;
	}
	if (err) {
		close_family(a);
		return err;
	}
	lb_write_once(&a->table->leaving_ms, 0);
	*out = a;
	return 0;
}

static void detach_family(const char *pin_dir, bool ipv6)
{
	const struct pinned_announce pinned = pinned_announce_map(pin_dir, ipv6);
	struct lb_announce *table = pinned.table;
	char path[PATH_MAX];

	if (!table && errno == ENOENT)
		return;
	if (table) {
		/* A daemon that still runs has the table mapped, and must neither claim nor export again. */
		lb_write_once(&table->leaving_ms, dp_now_ms());
		for (uint32_t i = 0; i < LB_ANNOUNCED_MAX; i++) {
			announce_routing_remove(pinned, i);
			table->entries[i].methods = 0;
			leave_group(pinned, i);
			table->entries[i].ifindex = 0;
			lb_announce_set_term(&table->entries[i], 0);
		}
		pinned_announce_unmap(pinned);
	}
	announce_filter_remove_all(ipv6);
	pinned_announce_path(pin_dir, ipv6, path);
	unlink(path);
}

/* Tells two clusters on one link apart, and gives away too few bits of the key to matter. */
static uint16_t cluster_of(const struct dp_mesh *mesh)
{
	uint64_t key[2];

	memcpy(key, mesh->key, sizeof(key));
	return (uint16_t)lb_flow_hash_words(key, 0, 0);
}

static int apply_family(struct announcer *announcer, bool ipv6, const char *pin_dir, const struct announce_list *list)
{
	const uint32_t first = ipv6 ? list->ipv4_count : 0, end = ipv6 ? list->count : list->ipv4_count;
	struct family **family = &announcer->families[ipv6], *a;
	struct election *e;
	int err;

	if (first == end && (list->count || !list->skipped || ipv6)) { /* some table must have the count of skipped ones */
		close_family(*family);
		*family = NULL;
		detach_family(pin_dir, ipv6);
		return 0;
	}
	err = *family ? 0 : open_family(pin_dir, ipv6, announcer->speaker, family);
	if (err)
		return err;
	a = *family;
	remove_unlisted(a, list);
	e = speaker_lock(a->speaker, a->ipv6);
	a->table->vtep_be = list->mesh.vtep.s_addr;
	a->table->cluster = cluster_of(&list->mesh);
	a->table->skipped = list->skipped;
	for (uint32_t i = first; i < end; i++)
		put(a, e, &list->items[i]);
	speaker_unlock(a->speaker);
	a->facts.is_drained = list->mesh.drained;
	a->facts.revision = list->mesh.revision;
	a->facts.node_count = list->mesh.peer_count;
	a->awaits_flows = list->awaits_flows;
	a->shares.director = list->director ? list->director->director : NULL;
	a->shares.ties_families = list->mesh.ties_families;
	a->shares.announces_ipv6_first = list->mesh.announces_ipv6_first;
	err = offers_set(&a->offers, a->pinned, list) ?: witnesses_set_nodes(&a->witnesses, &list->mesh);
	witnesses_list_servers(&a->witnesses, &list->mesh);
	return err;
}

static int open_announcer(int events, struct announcer **out)
{
	struct announcer *announcer = calloc(1, sizeof(*announcer));
	const int err = announcer ? speaker_start(events, &announcer->speaker) : -ENOMEM;

	if (err)
		free(announcer);
	else
		*out = announcer;
	return err;
}

void announcer_expect_apply(struct announcer *announcer)
{
	for (int ipv6 = 0; announcer && ipv6 <= 1; ipv6++) {
		if (!announcer->families[ipv6])
			continue;
		speaker_lock(announcer->speaker, ipv6)->facts.applying_ms = dp_now_ms();
		speaker_unlock(announcer->speaker);
	}
}

int announcer_apply(struct announcer **announcer, const char *pin_dir, const struct announce_list *list,
		    struct announcing_node node, struct error *error)
{
	int err = 0;

	if (!list->count && !list->skipped) {
		announcer_close(*announcer);
		*announcer = NULL;
		announcer_detach(pin_dir);
		return 0;
	}
	if (!*announcer)
		err = open_announcer(node.events, announcer);
	if (err)
		return error_set(error, err, "cannot start the election of announced addresses: %s", strerror(-err));
	if (list->skipped && list->skipped != (*announcer)->skipped)
		dp_log("warning: the highest %u addresses are not announced: the limit with %u nodes is %u", list->skipped,
		       list->mesh.peer_count + 1, list->count);
	(*announcer)->skipped = list->skipped;
	for (int ipv6 = 0; ipv6 <= 1 && !err; ipv6++)
		err = apply_family(*announcer, ipv6, pin_dir, list);
	announcer_work(*announcer, true, node); /* this apply may have added the clsact */
	return err ? error_set(error, err, "cannot announce addresses: %s", strerror(-err)) : 0;
}

void announcer_close(struct announcer *announcer)
{
	if (!announcer)
		return;
	for (int ipv6 = 0; ipv6 <= 1; ipv6++)
		close_family(announcer->families[ipv6]);
	speaker_stop(announcer->speaker);
	free(announcer);
}

void announcer_detach(const char *pin_dir)
{
	detach_family(pin_dir, false);
	detach_family(pin_dir, true);
}
