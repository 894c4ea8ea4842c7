/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_SELF_TEST_BED_H
#define FL_DATAPLANE_SELF_TEST_BED_H
/* The self-test's namespaces, links and traffic. Only for its child process, whose exit frees them. */
#include <stdint.h>

#include "lbtables/error.h"

#define BED_UPLINK    "uplink"
#define BED_TASK_LINK "task"

/* RFC 5737's addresses, in host byte order. */
#define BED_NODE       0xc0000201U /* 192.0.2.1 */
#define BED_CLIENT     0xc0000202U /* 192.0.2.2, also the peer node */
#define BED_FAR_CLIENT 0xc6336401U /* 198.51.100.1, behind the peer node */
#define BED_GATEWAY    0xcb007101U /* 203.0.113.1 */
#define BED_TASK       0xcb007102U /* 203.0.113.2 */

enum { BED_PUBLISHED = 8000, BED_TARGET = 80, BED_VXLAN_PORT = 4789, BED_VNI = 4096 };

enum bed_host { BED_ON_CLIENT, BED_ON_TASK, BED_ON_NODE, BED_HOSTS };

struct bed {
	int netns[BED_HOSTS];
	uint8_t task_mac[6];
};

/* Leaves the process in the node's network namespace, with a BPF file system of its own at /sys/fs/bpf. */
int bed_make(struct bed *bed, struct error *error);
/* An IPv4 socket on one host, or -1 and errno. */
int bed_socket(const struct bed *bed, enum bed_host host, int type);
/* Sends the requests and their replies. -ETIMEDOUT: the data plane lost or changed one, and *error names it. */
int bed_exchange(const struct bed *bed, struct error *error);
#endif
