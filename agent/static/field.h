/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_FIELD_H
#define FL_AGENT_STATIC_FIELD_H
/*
 * The kinds of text that a mesh file holds: names, addresses, keys. Readers follow json_place.h:
 * *out is written on success only, an error names the place and the cure.
 */
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdint.h>

#include "agent/static/json_place.h"
#include "agent/static/mesh_file.h"
#include "control/base/host_port.h"
#include "dataplane/library/values.h"

int mesh_field_port(const struct json_place *place, uint16_t *port);
/* Of an uplink: what the data plane can do with. */
int mesh_field_mtu(const struct json_place *place, uint32_t *mtu);
int mesh_field_name(const struct json_place *place, char name[MESH_NAME_MAX]);
int mesh_field_interface(const struct json_place *place, char name[IF_NAMESIZE]);
/* IPv4 unicast, in network byte order. */
int mesh_field_address(const struct json_place *place, struct in_addr *address);
/* IPv6 unicast, and not link-local. */
int mesh_field_address6(const struct json_place *place, struct in6_addr *address);
/* One of these two. */
int mesh_field_any_address(const struct json_place *place, struct ip_address *address);
/* The same, or a loopback address. */
int mesh_field_server_address(const struct json_place *place, struct ip_address *address);
/* An array of addresses of both families. The lists are the caller's to free on errors too. */
int mesh_field_any_addresses(const struct json_place *place, struct in_addr **addresses, uint32_t *count,
			     struct mesh_addresses6 *addresses6);
/* An array of "ipv4" and "ipv6": BALANCING_IPV*. */
int mesh_field_families(const struct json_place *place, uint8_t *families);
/* Unicast, and not one that the mesh makes itself (LB_MAC_PREFIX). */
int mesh_field_mac(const struct json_place *place, uint8_t mac[ETH_ALEN]);
int mesh_field_key(const struct json_place *place, uint8_t key[16]);
/* "weight" and "state" of the backend at this place. */
int mesh_field_setting(const struct json_place *place, uint16_t weight_min, struct static_backend *backend);
/* What identifies a valid backend within its service: HOST or HOST:PORT. */
struct host_port_text mesh_field_backend(const json_t *backend);
#endif
