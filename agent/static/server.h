/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_SERVER_H
#define FL_AGENT_STATIC_SERVER_H
/* Reads the keys that apply only to servers: backends without "node" (docs/servers.md). */
#include "agent/static/json_place.h"
#include "agent/static/mesh_file.h"
#include "lbtables/rules/server_options.h"

/* Appends at most SERVER_OPTIONS_MAX keys to a list that ends with NULL. */
void mesh_servers_keys(const char **keys);
/* Sets service->has_servers, and refuses a service that mixes the two kinds of backends or their keys. */
int mesh_servers_recognize(const struct json_place *place, bool has_nodes, struct static_service *service);
/* The service's ports and options must have been read. mesh_free frees the result, after an error too. */
int mesh_servers_read(const struct json_place *place, struct static_service *service);
/* Checks the name that the library's caller has given, and puts it in small letters. The message begins with "backends[". */
int mesh_servers_read_name(struct static_backend *server, struct error *error);
/* A "timeouts" object, of a service or of the file. */
int mesh_servers_read_timeouts(const struct json_place *place, uint32_t *tcp_s, uint32_t *udp_s);
#endif
