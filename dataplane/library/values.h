/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_VALUES_H
#define FL_DATAPLANE_LIBRARY_VALUES_H
/* The rules for single values. Each function returns NULL, or the fault and its cure as words that follow the value. */
#include "dataplane/library/mesh.h"

/* Of its characters; the length is the caller's to check. */
const char *mesh_name_fault(const char *name);
/* The kernel's rules (dev_valid_name). */
const char *mesh_interface_fault(const char *name);
const char *mesh_address_fault(struct in_addr address);
const char *mesh_address6_fault(const struct in6_addr *address);
const char *mesh_mac_fault(const uint8_t mac[ETH_ALEN]);
#endif
