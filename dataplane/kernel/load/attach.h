/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_ATTACH_H
#define FL_DATAPLANE_KERNEL_LOAD_ATTACH_H
/*
 * Where the programs hang. XDP: through libxdp's dispatcher where the kernel lets programs replace
 * functions of others (freplace), so that other XDP programs live beside ours; else alone, by a
 * link pinned under <pin_dir>/xdp. tc: a clsact filter with a handle of our own, which outlives us too.
 * Each is replaced atomically when it is there already: many drivers reset the NIC when XDP comes or goes.
 */
#include <bpf/libbpf.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/kernel/load/tc_filter.h"
#include "dataplane/machine/interfaces.h"
#include "lbtables/error.h"

/* NONE: tc decides alone. */
enum xdp_mode { XDP_ATTACH_NONE, XDP_ATTACH_LINK, XDP_ATTACH_DISPATCHER, XDP_ATTACH_STEER };

/* What libbpf and libxdp say on standard error is warnings from now on. */
void attach_warnings_only(void);

/* Is there a pinned link of ours? Then that is the way it stays. */
bool attach_has_link(const char *pin_dir);
/* A loaded program on the uplink by link; -EOPNOTSUPP: its driver runs none. */
int attach_xdp_link(const char *pin_dir, unsigned int ifindex, int prog_fd, struct error *error);
/* The id of the interface's XDP program; 0: it has none. */
uint32_t attach_xdp_program(unsigned int ifindex);
/* Is that program known to be Fairlead's? Without CAP_SYS_ADMIN, a dispatcher that runs no other counts too. */
bool attach_is_own_xdp(const char *pin_dir, unsigned int ifindex, uint32_t prog_id);

enum { ATTACH_TC_PRIORITY = 0xf1 }; /* filters with a lower number run first */
int attach_tc(unsigned int ifindex, int prog_fd, struct error *error);
bool attach_has_tc(unsigned int ifindex);
/* Beside that one: gets what it leaves to others. */
int attach_tc_behind(unsigned int ifindex, int prog_fd, struct error *error);
/* Takes the uplink's tc program off all interfaces but these. */
void attach_remove_tc(unsigned int uplink, unsigned int cutter, const struct interfaces *others);
void attach_remove_loopback(void);
/* The same three for the egress filter of local servers. */
int attach_tc_egress(unsigned int ifindex, int prog_fd, struct error *error);
bool attach_has_tc_egress(unsigned int ifindex);
void attach_remove_tc_egress(unsigned int uplink, const struct interfaces *others);
/* The filters above, of all interfaces. The caller frees *filters, also after an error. 0 or a negative errno. */
int attach_list_tc(struct tc_filter **filters, uint32_t *count);
int attach_replace_tc(const struct tc_filter *filter);
/* Takes our XDP programs off all interfaces but one (0: off that, too); the pinned link's stays. */
void attach_remove_xdp(const char *pin_dir, unsigned int but);

/* Before the object is loaded: the map of AF_XDP sockets, pinned under <pin_dir>/dpdk for the forwarder
 * to fill. */
int attach_sockets_map(struct bpf_map *map, const char *pin_dir, struct error *error);
void attach_remove_sockets_map(const char *pin_dir);
/* As attach_xdp_link, but in generic mode if the driver has no XDP, because AF_XDP needs a program. */
int attach_xdp_steering(const char *pin_dir, unsigned int ifindex, int prog_fd,
			struct error *error);
void attach_remove_link(const char *pin_dir);

/* Takes our programs off every interface; an error names one where it stayed. */
int attach_remove_all(const char *pin_dir, struct error *error);
#endif
