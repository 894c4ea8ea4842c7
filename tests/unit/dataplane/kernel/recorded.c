// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/dataplane/kernel/recorded.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/dns_port.h"
#include "dataplane/dpdk/driver.h"
#include "dataplane/kernel/apply/inner_links.h"
#include "dataplane/kernel/load/ownership.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/programs.h"
#include "dataplane/kernel/load/stages.h"
#include "dataplane/kernel/tunnel/key_devices.h"
#include "dataplane/kernel/view/outcomes.h"
#include "dataplane/machine/probe.h"
#include "dataplane/machine/rtnl.h"
#include "dataplane/sync/pinned.h"
#include "dataplane/watch.h"

struct recorded recorded;

enum { LINK_FIRST = 101 };
enum descriptor { PATHS = 1001, CUTTERS, FOLLOWS, PROGRAM_TASK, PROGRAM_DROP };

void recorded_forget(void)
{
	*recorded.log = 0;
}

void recorded_reset(void)
{
	recorded = (struct recorded){
	    .uplink = {.name = "up0", .ifindex = 2, .mtu = 1500, .mac = {2, 0, 0, 0, 0, 0x10}},
	    .hz = 250,
	    .netlink = -1,
	    .mode = XDP_ATTACH_LINK,
	    .cutter = {7, 8},
	    .sizes = {.ring_count = 64,
		      .slot_count = 1 << 15,
		      .backend_count = 1024,
		      .index_buckets = 256,
		      .flow_buckets = 16},
	};
}

__attribute__((format(printf, 1, 2))) static void note(const char *format, ...)
{
	const size_t length = strlen(recorded.log);
	va_list args;

	va_start(args, format);
	vsnprintf(recorded.log + length, sizeof(recorded.log) - length, format, args);
	va_end(args);
	strncat(recorded.log, "\n", sizeof(recorded.log) - strlen(recorded.log) - 1);
	if (recorded.look)
		recorded.look();
}

static int fails(const char *function, struct error *error)
{
	if (!recorded.fails || strcmp(recorded.fails, function))
		return 0;
	errno = EIO;
	return error_set(error, -EIO, "%s failed", function);
}

static const char *text_of(uint32_t addr_be)
{
	return inet_ntoa((struct in_addr){addr_be});
}

/* The tables' writer: real, and each call noted. */
int __real_tables_set_config(struct tables *t, const struct lb_config *config);
int __wrap_tables_set_config(struct tables *t, const struct lb_config *config);
int __wrap_tables_set_config(struct tables *t, const struct lb_config *config)
{
	int err = __real_tables_set_config(t, config);

	note("config, MTU %u", config->uplink_mtu);
	return err;
}

int __real_tables_set_vias(struct tables *t, const struct lb_via *vias, uint32_t count);
int __wrap_tables_set_vias(struct tables *t, const struct lb_via *vias, uint32_t count);
int __wrap_tables_set_vias(struct tables *t, const struct lb_via *vias, uint32_t count)
{
	int err = __real_tables_set_vias(t, vias, count);

	note("%u ways in%s", count, err ? ": no room" : "");
	return err;
}

int __real_tables_set_tasks(struct tables *t, const struct lb_task *tasks, uint32_t count,
			    uint32_t *ids);
int __wrap_tables_set_tasks(struct tables *t, const struct lb_task *tasks, uint32_t count,
			    uint32_t *ids);
int __wrap_tables_set_tasks(struct tables *t, const struct lb_task *tasks, uint32_t count,
			    uint32_t *ids)
{
	char text[256] = "tasks";
	int err = __real_tables_set_tasks(t, tasks, count, ids);

	for (uint32_t i = 0; i < count; i++)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), " %s%s",
			 text_of(tasks[i].addr_be), tasks[i].drains ? " (drains)" : "");
	note("%s", text);
	return err;
}

int __real_tables_set_service(struct tables *t, const struct tables_service *s, uint32_t *moved);
int __wrap_tables_set_service(struct tables *t, const struct tables_service *s, uint32_t *moved);
int __wrap_tables_set_service(struct tables *t, const struct tables_service *s, uint32_t *moved)
{
	int err = __real_tables_set_service(t, s, moved);

	note("service at %u%s", s->port_count ? s->ports[0].index & 0xffff : 0,
	     err ? ": refused" : "");
	return err;
}

int __real_tables_keep_ports(struct tables *t, const uint64_t *keep);
int __wrap_tables_keep_ports(struct tables *t, const uint64_t *keep);
int __wrap_tables_keep_ports(struct tables *t, const uint64_t *keep)
{
	int err = __real_tables_keep_ports(t, keep);

	note("other ports closed");
	return err;
}

int __real_tables_set_next_hop(struct tables *t, uint32_t vtep_be, const uint8_t *next_hop,
			       const uint8_t *source);
int __wrap_tables_set_next_hop(struct tables *t, uint32_t vtep_be, const uint8_t *next_hop,
			       const uint8_t *source);
int __wrap_tables_set_next_hop(struct tables *t, uint32_t vtep_be, const uint8_t *next_hop,
			       const uint8_t *source)
{
	int err = __real_tables_set_next_hop(t, vtep_be, next_hop, source);

	note("next hop to %s%s", text_of(vtep_be), next_hop ? "" : " unknown");
	return err;
}

/* Files under /proc/sys. The name is what large files make of fopen. */
FILE *__wrap_fopen64(const char *path, const char *mode);
FILE *__wrap_fopen64(const char *path, const char *mode)
{
	if (strcmp(path, "/proc/sys/net/ipv4/conf/up0/forwarding")) {
		errno = ENOENT;
		return NULL;
	}
	if (*mode == 'w' && recorded.read_only && strstr(path, recorded.read_only)) {
		errno = EROFS;
		return NULL;
	}
	if (*mode == 'w')
		note("forwarding of up0 written");
	return fmemopen(recorded.forwarding, sizeof(recorded.forwarding), mode);
}

int __wrap_reserve_ports(uint64_t *ours, const uint64_t *wanted, struct error *error);
int __wrap_reserve_ports(uint64_t *ours, const uint64_t *wanted, struct error *error)
{
	if (recorded.read_only && !strcmp(recorded.read_only, "reserved"))
		return error_set(error, -EROFS, "cannot reserve");
	if (!memcmp(ours, wanted, RESERVE_WORDS * sizeof(*ours)))
		return 0;
	note("reserved ports written");
	memcpy(ours, wanted, RESERVE_WORDS * sizeof(*ours));
	*recorded.reserved = 0;
	for (uint32_t port = 0; port <= UINT16_MAX; port++) {
		const size_t length = strlen(recorded.reserved);

		if (wanted[port / 64] >> port % 64 & 1)
			snprintf(recorded.reserved + length, sizeof(recorded.reserved) - length, "%s%u",
				 length ? "," : "", port);
	}
	return 0;
}

/* maps.c: the tables are on the heap, and touched only while they are mapped. */
int xdp_maps_open(struct xdp_maps *maps, const char *pin_dir, enum xdp_maps_mode mode, struct error *error)
{
	if (fails(__func__, error))
		return -EIO;
	(void)pin_dir, (void)mode, (void)error;
	maps->tables = recorded.sizes;
	maps->cpus = 1;
	maps->fd[XDP_MAP_PATHS] = PATHS;
	maps->fd[XDP_MAP_CUTTERS] = CUTTERS;
	maps->fd[XDP_MAP_FOLLOWS] = FOLLOWS;
	recorded.mapped = true;
	return lb_tables_alloc(&maps->tables);
}

void xdp_maps_close(struct xdp_maps *maps)
{
	lb_tables_free(&maps->tables);
}

void xdp_maps_note_aliases(const struct xdp_maps *maps)
{
	(void)maps;
	note("aliases are looked for");
}

void sweep_detour_spilled(const struct xdp_maps *maps, const struct tables_detours *detours)
{
	(void)maps, (void)detours;
}

void recount_set(struct recount *recount, const struct dp_mesh *mesh)
{
	(void)recount, (void)mesh;
}

void recount_follow(struct recount *recount, struct xdp_maps *maps, const struct flow_room *clock)
{
	(void)recount, (void)maps, (void)clock;
}

void sweep_follow(struct sweep *sweep, const struct xdp_maps *maps, enum lb_family family, int program, uint64_t now_ms)
{
	(void)family;
	(void)sweep, (void)maps, (void)program, (void)now_ms;
}

int announcer_apply(struct announcer **announcer, const char *pin_dir, const struct announce_list *list,
		    struct announcing_node node, struct error *error)
{
	(void)announcer, (void)pin_dir, (void)node, (void)error;
	if (list->count)
		note("%u addresses announced", list->count);
	return 0;
}

void announcer_expect_apply(struct announcer *announcer)
{
	(void)announcer;
}

void announcer_work(struct announcer *announcer, bool links_changed, struct announcing_node node)
{
	(void)announcer, (void)links_changed, (void)node;
}

void inner_links_apply(struct dataplane *dp, const struct dp_mesh *mesh)
{
	(void)dp, (void)mesh;
}

void inner_links_follow(struct dataplane *dp, bool links_changed)
{
	(void)dp, (void)links_changed;
}

void announcer_follow_director(struct announcer *announcer, struct lb_director *director)
{
	(void)announcer, (void)director;
}

void announcer_close(struct announcer *announcer)
{
	(void)announcer;
}

void announcer_detach(const char *pin_dir)
{
	(void)pin_dir;
}

int rtnl_peer_netns(uint32_t ifindex)
{
	return (int)ifindex;
}

void xdp_maps_rest(struct xdp_maps *maps)
{
	(void)maps;
	recorded.mapped = false;
}

int xdp_maps_wake(struct xdp_maps *maps)
{
	if (fails(__func__, NULL))
		return -EIO;
	(void)maps;
	recorded.mapped = true;
	return 0;
}

int xdp_maps_sum(const struct xdp_maps *maps, enum xdp_map map, unsigned int index, void *out,
		 size_t size)
{
	(void)maps, (void)map;
	memcpy(out, &recorded.counters[index], size);
	return 0;
}

int xdp_maps_store(const struct xdp_maps *maps, enum xdp_map map, unsigned int index,
		   const void *value, size_t size)
{
	(void)maps, (void)map;
	memcpy(&recorded.counters[index], value, size);
	return 0;
}

/* libbpf: a map's or program's descriptor is its address. */
int loader_program(struct dataplane *dp, enum program_id program)
{
	(void)dp;
	return program == FL_PROGRAM_TASK ? PROGRAM_TASK : program == FL_PROGRAM_DROP ? PROGRAM_DROP : -1;
}
void loader_close(struct dataplane *dp)
{
	(void)dp;
}
void stages_prune(const char *pin_dir, int array, uint32_t spared)
{
	(void)pin_dir, (void)array, (void)spared;
}
void stages_unpin(const char *pin_dir)
{
	(void)pin_dir;
}

static uint32_t *path_to(uint32_t vtep_be)
{
	for (int i = 0; i < RECORDED_MANY; i++)
		if (!recorded.paths[i][1] || recorded.paths[i][0] == vtep_be) {
			recorded.paths[i][0] = vtep_be;
			return &recorded.paths[i][1];
		}
	abort();
}

int bpf_map_update_elem(int fd, const void *key, const void *value, __u64 flags)
{
	uint32_t number;

	(void)flags;
	memcpy(&number, key, sizeof(number));
	if (fd == PATHS) {
		memcpy(path_to(number), value, sizeof(uint32_t));
		note("way to %s carries %u", text_of(number), *path_to(number));
	} else if (fd == CUTTERS) {
		memcpy(&recorded.cutters, value, sizeof(recorded.cutters));
	} else if (fd == FOLLOWS) {
		memcpy(&recorded.follows, value, sizeof(recorded.follows));
	} else {
		abort();
	}
	return 0;
}

int bpf_map_delete_elem(int fd, const void *key)
{
	uint32_t number;

	memcpy(&number, key, sizeof(number));
	if (fd != PATHS)
		abort();
	*path_to(number) = 0;
	note("way to %s carries all", text_of(number));
	return 0;
}

/* programs.c */
int programs_load(struct dataplane *dp, const struct dp_options *options, struct error *error)
{
	if (fails(__func__, error))
		return -EIO;
	(void)dp, (void)options;
	return 0;
}
int programs_begin(struct dataplane *dp, const struct dp_options *options, struct error *error)
{
	(void)dp, (void)options, (void)error;
	return 0;
}
int programs_fit(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	(void)dp, (void)mesh, (void)error;
	return 0;
}
int programs_attach_uplink(struct dataplane *dp, struct error *error)
{
	if (fails(__func__, error))
		return -EIO;
	(void)error;
	dp->mode = recorded.mode;
	note("uplink %u has its programs", dp->uplink.ifindex);
	return 0;
}
int programs_attach_others(struct dataplane *dp, struct error *error)
{
	if (fails(__func__, error))
		return -EIO;
	char text[256] = "other ways in:";

	(void)error;
	for (uint32_t i = 0; i < dp->others.count; i++)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), " %u",
			 dp->others.at[i].ifindex);
	note("%s and cutter %u", text, dp->cutter.in);
	return 0;
}
void programs_describe(struct dataplane *dp)
{
	snprintf(dp->description, sizeof(dp->description), "MTU %u", dp->uplink.mtu);
}
bool programs_follow_self_test(struct dataplane *dp)
{
	(void)dp;
	return false;
}
void programs_cancel_self_test(struct dataplane *dp)
{
	(void)dp;
}

/* Interfaces. */
int uplink_follow(const char *name, struct uplink *out)
{
	(void)name;
	if (!recorded.uplink_err)
		*out = recorded.uplink;
	return recorded.uplink_err;
}
int uplink_read(const char *name, struct uplink *out)
{
	for (uint32_t i = 0; i < RECORDED_MANY; i++)
		if (recorded.links[i] && !strcmp(recorded.links[i], name)) {
			*out = (struct uplink){.ifindex = LINK_FIRST + i,
					       .mac = {2, 0, 0, 0xfe, 0, (uint8_t)i}};
			return 0;
		}
	return -ENODEV;
}
int interfaces_read(uint32_t uplink, struct interfaces *out)
{
	if (fails(__func__, NULL))
		return -EIO;
	(void)uplink;
	*out = recorded.interfaces;
	return 0;
}
int cutter_follow(struct cutter *cutter)
{
	*cutter = recorded.cutter;
	return 0;
}
int hairpin_follow(enum hairpin_state *state, bool wanted, int program, struct error *error)
{
	(void)program, (void)error;
	*state = wanted ? HAIRPIN_ON : HAIRPIN_OFF;
	return 0;
}
void hairpin_restore_route(enum hairpin_state state)
{
	(void)state;
}

void hairpin_remove(void)
{
}
void cutter_remove(void)
{
	note("cutter removed");
}
bool programs_lack_filter(const struct dataplane *dp)
{
	(void)dp;
	return false;
}

void tunnel_port_follow(struct tunnel_port *port, uint16_t number, bool external, int drop)
{
	(void)external;
	if (port->number != number)
		note("tunnel port %u%s", number, drop == PROGRAM_DROP ? "" : ", not dropped");
	port->number = number;
}
void tunnel_port_remove(void)
{
	note("tunnel port removed");
}

int attach_tc(unsigned int ifindex, int prog_fd, struct error *error)
{
	if (recorded.attach_err)
		return error_set(error, recorded.attach_err, "no tc here");
	note("task's link %u has %s", ifindex,
	     prog_fd == PROGRAM_TASK ? "fl_task" : "another program");
	return 0;
}
int attach_tc_behind(unsigned int ifindex, int prog_fd, struct error *error)
{
	(void)ifindex, (void)prog_fd, (void)error;
	abort(); /* no task here is on an overlay network */
}
int ownership_check_start(const char *pin_dir, struct error *error)
{
	(void)pin_dir, (void)error;
	return 0;
}

int ownership_check_detach(const char *pin_dir, struct error *error)
{
	(void)pin_dir, (void)error;
	return 0;
}

int ownership_end(const char *pin_dir, struct error *error)
{
	(void)pin_dir, (void)error;
	return 0;
}

int attach_remove_all(const char *pin_dir, struct error *error)
{
	if (fails(__func__, error))
		return -EIO;
	(void)pin_dir, (void)error;
	note("programs removed");
	return 0;
}
void attach_remove_sockets_map(const char *pin_dir)
{
	(void)pin_dir;
}
void attach_warnings_only(void)
{
}

/* The tunnel over IPv6 has tests of its own. */
int tunnel6_follow(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	(void)dp, (void)mesh, (void)error;
	return 0;
}
int tunnel6_socket(const struct tunnel6 *tunnel)
{
	(void)tunnel;
	return -1;
}
bool tunnel6_peer(const struct tunnel6 *tunnel, uint32_t alias_be, uint16_t port_be, struct sockaddr_in6 *out)
{
	(void)tunnel, (void)alias_be, (void)port_be, (void)out;
	return false;
}
uint32_t tunnel6_path_mtu(const struct tunnel6 *tunnel, int fd, uint32_t alias_be, uint16_t port_be)
{
	(void)tunnel, (void)fd, (void)alias_be, (void)port_be;
	return 0;
}

/* IPsec has tests of its own. */
int ipsec_open(struct dataplane *dp, struct error *error)
{
	(void)dp;
	return fails(__func__, error);
}
void ipsec_close(struct ipsec *ipsec)
{
	(void)ipsec;
}
int ipsec_fd(const struct ipsec *ipsec)
{
	(void)ipsec;
	return -1;
}
bool ipsec_work(struct dataplane *dp)
{
	(void)dp;
	return false;
}
void ipsec_begin(struct dataplane *dp, const struct dp_mesh *mesh)
{
	(void)dp, (void)mesh;
}
void ipsec_attach(struct dataplane *dp)
{
	(void)dp;
}
void ipsec_end(struct dataplane *dp, const struct dp_mesh *mesh)
{
	(void)dp, (void)mesh;
}
bool ipsec_covers_peer(const struct dataplane *dp, struct in_addr peer)
{
	(void)dp, (void)peer;
	return false;
}

/* Encrypted networks: there are none. */
void encryption_open(struct dataplane *dp)
{
	(void)dp;
}
void encryption_close(struct encryption *encryption)
{
	(void)encryption;
}
int encryption_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	(void)dp, (void)mesh, (void)error;
	return 0;
}
void encryption_end(struct dataplane *dp, const struct dp_mesh *mesh)
{
	(void)dp, (void)mesh;
}
bool encryption_work(const struct encryption *encryption)
{
	(void)encryption;
	return false;
}
void key_devices_remove(void)
{
}
bool programs_are_detached(const struct dataplane *dp)
{
	(void)dp;
	return false;
}

/* Neighbours. */
struct neighbours {
	int none;
};
struct neighbours *neighbours_open(void)
{
	if (fails(__func__, NULL))
		return NULL;
	return calloc(1, sizeof(struct neighbours));
}
void neighbours_close(struct neighbours *n)
{
	free(n);
}
int neighbours_fd(const struct neighbours *n)
{
	(void)n;
	return recorded.netlink;
}
bool neighbours_heard(struct neighbours *n, bool *addresses)
{
	const bool heard = recorded.heard;

	(void)n;
	*addresses |= recorded.addresses;
	recorded.heard = recorded.addresses = false;
	return heard;
}
int neighbours_resolve(struct neighbours *n, struct in_addr address, uint32_t ifindex,
		       uint8_t mac[6], uint32_t *mtu, struct in_addr *hop)
{
	(void)n, (void)ifindex;
	for (int i = 0; i < RECORDED_MANY; i++) {
		const struct recorded_hop *h = &recorded.hops[i];

		if (h->addr_be != address.s_addr)
			continue;
		*mtu = h->route_mtu;
		if (!h->known)
			return -ENOENT;
		memcpy(mac, (const uint8_t[]){2, 0, 0, 0, 1, (uint8_t)i}, 6);
		hop->s_addr = h->hop_be;
		return 0;
	}
	return -EHOSTUNREACH;
}
bool routing_follow(struct dataplane *dp)
{
	(void)dp;
	return false;
}
void routing_add_links(struct dataplane *dp, struct interfaces *others)
{
	(void)dp, (void)others;
}
int neighbours_set_source(struct neighbours *n, struct in_addr address, uint32_t ifindex)
{
	(void)n;
	note("%s on %u", text_of(address.s_addr), ifindex);
	return 0;
}

/* Overlay networks have tests of their own. */
int networks_apply(struct dataplane *dp, const struct dp_overlay *overlay, struct error *error)
{
	if (fails(__func__, error))
		return -EIO;
	(void)dp, (void)error;
	if (overlay)
		note("overlay networks");
	return 0;
}
void networks_set_hops(struct dataplane *dp)
{
	(void)dp;
	note("overlay networks' next hops");
}
bool networks_have_link(const struct networks *networks, uint32_t ifindex)
{
	(void)networks, (void)ifindex;
	return false;
}
void networks_free(struct networks *networks)
{
	(void)networks;
}

/* Sockets, namespaces, pins. */
void orphans_watch(struct orphans *orphans, const struct lb_task *task)
{
	(void)task;
	orphans->count++;
}
void orphans_work(struct orphans *orphans)
{
	(void)orphans;
	note("orphans looked for");
}
void outgoing_begin(struct outgoing *outgoing, int map, const struct dp_mesh *mesh, const uint64_t published[RESERVE_WORDS])
{
	(void)outgoing, (void)map, (void)mesh, (void)published;
}
bool outgoing_work(struct outgoing *outgoing)
{
	(void)outgoing;
	return false;
}
void outgoing_close(struct outgoing *outgoing)
{
	(void)outgoing;
}
void orphans_free(struct orphans *orphans)
{
	(void)orphans;
}
void flow_room_begin(struct flow_room *room, const struct xdp_maps *maps, uint64_t jiffies,
		     unsigned int hz)
{
	(void)room, (void)maps, (void)jiffies, (void)hz;
}
void flow_room_follow(struct flow_room *room, struct xdp_maps *maps, void (*grace)(void *context),
		      void *context)
{
	(void)room, (void)maps, (void)grace, (void)context;
}
void namespaces_follow(struct namespaces *namespaces)
{
	(void)namespaces;
}
void namespaces_close(struct namespaces *namespaces)
{
	(void)namespaces;
}
int sockets_attach(const char *pin_dir, const char *cgroup, bool all, const struct xdp_maps *maps,
		   struct error *error)
{
	(void)pin_dir, (void)maps;
	note("sockets of %s%s", *cgroup ? cgroup : "all groups", all ? " in all namespaces" : "");
	return strcmp(cgroup, "/none") ? 0 : error_set(error, -ENOENT, "no cgroup2 at %s", cgroup);
}
void sockets_detach(const char *pin_dir)
{
	(void)pin_dir;
	note("sockets let go");
}
int pins_make_folder(const char *pin_dir, const char *name, struct error *error)
{
	if (fails(__func__, error))
		return -EIO;
	(void)pin_dir, (void)name, (void)error;
	return 0;
}
uint64_t probe_jiffies(unsigned int *hz)
{
	*hz = recorded.hz;
	return 0;
}
void dp_dns_detach(const char *pin_dir)
{
	(void)pin_dir;
}
void dpdk_stop(const char *run_dir)
{
	note("fairlead-dpdk under %s stopped", run_dir);
}

/* The director has tests of its own. This node has no servers. */
int servers_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	(void)dp, (void)mesh, (void)error;
	return 0;
}
int servers_set(struct dataplane *dp, const struct dp_service *service, struct error *error)
{
	(void)dp, (void)service, (void)error;
	abort();
}
bool servers_need_pool(struct dataplane *dp, const struct dp_service *s)
{
	(void)dp;
	return s->server_count;
}
bool servers_use_hairpin(struct dataplane *dp)
{
	(void)dp;
	return false;
}
int servers_end(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	(void)dp, (void)mesh, (void)error;
	return 0;
}
void servers_follow_sync(struct dataplane *dp, bool addresses_changed)
{
	(void)dp, (void)addresses_changed;
}
int servers_open_flows(struct dataplane *dp, size_t imports, struct copies *copies)
{
	(void)dp, (void)imports, (void)copies;
	abort();
}
bool servers_set_alone(struct dataplane *dp, const struct dp_service *services, uint32_t count)
{
	(void)dp, (void)services, (void)count;
	return false;
}
void servers_adopt(struct dataplane *dp)
{
	(void)dp;
}
void servers_close_flows(struct dataplane *dp)
{
	(void)dp;
}
void sync_close(struct sync *sync)
{
	(void)sync;
}
void sync_hold_imports(struct sync *sync, bool holds)
{
	(void)sync, (void)holds;
}
bool sync_has_peer(const struct sync *sync)
{
	return sync;
}
void old_frontends_follow(struct old_frontends *old, uint64_t digest, uint64_t now_ms)
{
	(void)old, (void)digest, (void)now_ms;
}

void old_sources_keep(struct old_sources *old, const struct lb_tables *tables, const char *pin_dir, struct dp_mesh *mesh)
{
	(void)old, (void)tables, (void)pin_dir, (void)mesh;
}
void survival_close(struct dataplane *dp)
{
	(void)dp;
}
void dp_survival_write(const char *pin_dir, const struct dp_survival *survival)
{
	(void)pin_dir, (void)survival;
}
void sync_unpin(const char *pin_dir)
{
	(void)pin_dir;
}
int flow_events_open(struct dataplane *dp, struct error *error)
{
	(void)dp, (void)error;
	return 0;
}
int flow_events_set_for_caller(struct dataplane *dp, bool is_wanted, struct lb_events **ring)
{
	(void)dp, (void)is_wanted, (void)ring;
	return -ENODATA;
}
void flow_events_close(struct flow_events *events)
{
	(void)events;
}
void flow_events_unpin(const char *pin_dir)
{
	(void)pin_dir;
}
void dp_watches_collect(const char *pin_dir, int watches)
{
	(void)pin_dir, (void)watches;
}
void dp_watches_unpin_samples(const char *pin_dir)
{
	(void)pin_dir;
}
bool servers_work(struct dataplane *dp, bool heard)
{
	(void)dp, (void)heard;
	return false;
}
void servers_reserve(const struct lb_director_tables *tables, uint64_t ports[RESERVE_WORDS])
{
	(void)tables, (void)ports;
}
/* These meshes have no IPv6 frontend. */
int ipv6_start(struct dataplane *dp, uint32_t more, struct error *error)
{
	(void)dp, (void)more;
	return error_set(error, -ENOSYS, "no IPv6 here");
}

int ipv6_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	(void)dp, (void)mesh, (void)error;
	return 0;
}

uint32_t ipv6_vias(const struct dataplane *dp, const struct dp_mesh *mesh, struct lb_via *vias)
{
	(void)dp, (void)mesh, (void)vias;
	return 0;
}

/* These tables have their full size. */
int growth_begin(struct dataplane *dp, struct error *error)
{
	(void)dp, (void)error;
	return 0;
}
int growth_switch(struct dataplane *dp, struct error *error)
{
	(void)dp, (void)error;
	return 0;
}
int growth_end(struct dataplane *dp, struct error *error)
{
	(void)dp, (void)error;
	return 0;
}
int growth_to_first_sizes(struct dataplane *dp, struct error *error)
{
	(void)dp, (void)error;
	return 0;
}
int growth_for_mesh(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	(void)dp, (void)mesh, (void)error;
	return 0;
}
int growth_for_failure(struct dataplane *dp, int err, struct error *error)
{
	(void)dp, (void)err, (void)error;
	return 0;
}
bool growth_for_traffic(struct dataplane *dp)
{
	(void)dp;
	return false;
}
void growth_unpin(const char *pin_dir)
{
	(void)pin_dir;
}

void outcomes_clear_task(const struct xdp_maps *maps, uint32_t id)
{
	(void)maps, (void)id;
}
