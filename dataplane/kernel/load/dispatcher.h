/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_DISPATCHER_H
#define FL_DATAPLANE_KERNEL_LOAD_DISPATCHER_H
/*
 * libxdp's dispatcher, by which several XDP programs share an interface. libxdp needs CAP_SYS_ADMIN. Without it the driver can
 * still read libxdp's pins, and so replace or detach a dispatcher that runs only Fairlead's program.
 */
#include <bpf/libbpf.h>
#include <stdint.h>

#include "lbtables/error.h"

/* An object that is opened but not loaded: libxdp loads it. */
int xdp_dispatcher_attach(struct bpf_object *object, unsigned int ifindex, struct error *error);
/* Takes Fairlead's program out. 0 as well where there is none. */
int xdp_dispatcher_remove(unsigned int ifindex);

enum xdp_dispatcher_use {
	DISPATCHER_WITHOUT_OURS, /* or the program is no dispatcher */
	DISPATCHER_ONLY_OURS,
	DISPATCHER_SHARED,
	DISPATCHER_UNREADABLE,
};
/* prog_id: the XDP program of that interface. */
enum xdp_dispatcher_use xdp_dispatcher_use(unsigned int ifindex, uint32_t prog_id);
/* After it has left the interface. */
void xdp_dispatcher_unpin(unsigned int ifindex, uint32_t prog_id);
#endif
