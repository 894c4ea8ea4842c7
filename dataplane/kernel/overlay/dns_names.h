/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_OVERLAY_DNS_NAMES_H
#define FL_DATAPLANE_KERNEL_OVERLAY_DNS_NAMES_H
#include "bpf/dns_tables.h"
#include "dataplane/dns_port.h"

/* The program's table of names; it stays as long as dns. */
int dns_names_map(const struct dp_dns *dns);
/* As people write it. */
void dns_name_read(const struct fl_dns_key *key, char name[FL_DNS_NAME]);
#endif
