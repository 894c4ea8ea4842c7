/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_DATAPLANE_KERNEL_DRIVER_NODE_H
#define FL_TESTS_UNIT_DATAPLANE_KERNEL_DRIVER_NODE_H
/* The driver on the links of wire.h, opened anew by each test, with a service of task 1 at 8000. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_link.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/dpdk/state.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/xdp.h"
#include "dataplane/machine/probe.h"
#include "tests/unit/bpf/wire.h"

#define PINS    "/sys/fs/bpf/fairlead"
#define ADDR(a) ((struct in_addr){BE32(a)})
enum { WEB = 8000, SERVICES = 4 };

static struct dataplane *dp;
static struct error error;
static struct dp_applied applied;

static struct in_addr address = {BE32(NODE_ADDR(0))};
static struct lb_via via = {BE32(NODE_ADDR(0)), BE32(NODE_VTEP(0))};
static struct dp_port ports[SERVICES];
static struct dp_backend backend = {.address = {BE32(TASK_ADDR(0, 1))},
				    .mac = {2, 0, 0, 0xff, 0, 1},
				    .weight = 1,
				    .vtep = {BE32(NODE_VTEP(0))},
				    .local = true,
				    .interface = "task1"};
static struct dp_service services[SERVICES];
static struct dp_mesh mesh = {.vtep = {BE32(NODE_VTEP(0))},
			      .addresses = &address,
			      .address_count = 1,
			      .vias = &via,
			      .via_count = 1,
			      .vni = NODE_VNI,
			      .vxlan_port = 4789,
			      .services = services};

static inline const char *said(const char *command)
{
	static char text[4096];
	FILE *pipe = popen(command, "re");
	size_t length;

	assert_non_null(pipe);
	length = fread(text, 1, sizeof(text) - 1, pipe);
	text[length] = 0;
	pclose(pipe);
	return text;
}

static inline struct dp_options options(enum dp_uplink_mode mode)
{
	return (struct dp_options){.uplink = "up0",
				   .uplink_mode = mode,
				   .flows = 1000,
				   .slots = 1 << 20,
				   .backends = 1000};
}

static inline void open_node(struct dp_options o, const struct xdp_hooks *hooks)
{
	error = (struct error){0};
	if (xdp_open_with(&o, hooks, &dp, &error))
		fail_msg("%s", error.message);
}

static inline void apply(void)
{
	error = (struct error){0};
	if (dataplane_xdp.apply(dp, &mesh, &applied, &error))
		fail_msg("%s", error.message);
}

static inline int setup(void **state)
{
	(void)state;
	for (uint16_t i = 0; i < SERVICES; i++) {
		static const char *const names[] = {"a", "b", "c", "d"};

		ports[i] = (struct dp_port){
		    .protocol = IPPROTO_TCP, .published = (uint16_t)(WEB + i), .target = 80};
		services[i] = (struct dp_service){.name = names[i],
						  .ports = &ports[i],
						  .port_count = 1,
						  .backends = &backend,
						  .backend_count = 1};
	}
	mesh.service_count = 1;
	return 0;
}

static inline int teardown(void **state)
{
	(void)state;
	if (dp)
		dataplane_xdp.close(dp);
	dp = NULL;
	return dataplane_xdp.detach(NULL, "/nowhere", &error);
}
#endif
