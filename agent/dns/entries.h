/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_ENTRIES_H
#define FL_AGENT_DNS_ENTRIES_H
/*
 * Single entries of resolv.conf(5) and hosts(5), from the node's file or from a service's spec.
 * Each function returns NULL for a usable entry, or else the reason, for the log. The caller leaves
 * that entry out and keeps the rest of the list. Pure.
 */
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>

/* A name server: "192.0.2.53", "2001:db8::53", "fe80::53%eth0". */
struct server_address {
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	};
	char zone[IF_NAMESIZE]; /* of a link-local address: an interface's name or index */
	bool is_loopback;       /* or unspecified, which the kernel reads as loopback */
};

const char *entry_read_server(const char *text, struct server_address *out);
const char *entry_check_server(const char *text);
const char *entry_check_domain(const char *text);
const char *entry_check_option(const char *text);
/* "ADDRESS NAME..." */
const char *entry_check_host(const char *text);
#endif
