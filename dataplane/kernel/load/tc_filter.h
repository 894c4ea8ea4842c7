/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_TC_FILTER_H
#define FL_DATAPLANE_KERNEL_LOAD_TC_FILTER_H
/* Reads Fairlead's tc filters by netlink. libbpf gives only a program's id, and asking that for its name needs CAP_SYS_ADMIN. */
#include <bpf/libbpf.h>
#include <stdint.h>

enum { TC_FILTER_HANDLE = 0xf1 };

struct tc_filter {
	uint32_t ifindex, priority, id; /* id: of its program */
	enum bpf_tc_attach_point point;
	char program[BPF_OBJ_NAME_LEN];
	int successor; /* the caller's: the program for attach_replace_tc */
};

/* Sets id and program from the BPF filter with our handle at ifindex, point and priority. -ENOENT: there is none. */
int tc_filter_read(struct tc_filter *filter);
#endif
