/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_DPDK_SERVERS_H
#define FL_PERF_DPDK_SERVERS_H
/* Two services of 100 servers for `fairlead-bench cycles`, once in the DPDK forwarder and once in the library. */
#include "dataplane/dpdk/forward.h"
#include "dataplane/library/fairlead.h"
#include "perf/floors.h"

enum { SERVERS_FULLNAT_PORT = 8100, SERVERS_IPIP_PORT, SERVERS_CLIENTS = 4096 };

/* These make tables for so many flows of each service, at the node own. 0 or a negative errno. */
int servers_open_forwarder(struct forwarder *f, uint32_t own, uint32_t flows);
int servers_open_library(struct fairlead_worker **worker, uint32_t own, uint32_t flows);

/* A client's packet of this flow. */
struct floors_tuple servers_request(uint32_t own, uint16_t port, uint32_t flow);
#endif
