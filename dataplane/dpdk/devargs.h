/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_DPDK_DEVARGS_H
#define FL_DATAPLANE_DPDK_DEVARGS_H
/*
 * DPDK's device arguments, "[BUS:]NAME[,KEY=VALUE]...", and the drivers that they need. NAME is a PCI
 * address, with or without its domain, or a virtual device. This module needs no DPDK.
 */
#include <stdbool.h>
#include <stddef.h>

enum { DEVARGS_NAME_MAX = 64 };

bool devargs_is_pci(const char *arguments);
/* The device's name on its bus: "1:0.0,key=1" gives "0000:01:00.0". Returns name. */
const char *devargs_name(const char *arguments, char name[DEVARGS_NAME_MAX]);
/* False if the key is absent. A key without a value gives "". */
bool devargs_value(const char *arguments, const char *key, char value[DEVARGS_NAME_MAX]);

/*
 * Says why DPDK has no driver for the device, and names the cure: for a PCI device, by what sys (/sys)
 * knows of it. abi is the number that Debian's packages of the drivers end in.
 */
void devargs_explain(const char *arguments, const char *sys, int abi, char *text, size_t size);
#endif
