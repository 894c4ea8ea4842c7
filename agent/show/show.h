/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SHOW_SHOW_H
#define FL_AGENT_SHOW_SHOW_H
/* What `fairlead` prints of a running data plane. Each returns an exit code. */
#include <jansson.h>
#include <net/if.h>

#include "agent/mesh/server_list.h"

struct cli;

struct show {
	const struct cli *cli; /* the command's own options */
	struct dp_view *view;
	const char *pin_dir; /* NULL: the default */
	const struct lb_tables *tables;
	struct names *names;
	struct server_list servers;
	bool json;
	FILE *out;          /* trace: where its lines go */
	uint64_t limit;     /* rows, packets: at most so many; 0: no limit */
	uint64_t *rows;     /* those that show_takes_row has counted */
	const char *filter; /* service's name; NULL: all */
	const json_t *directors; /* backends: the cluster's rows (directors.h); NULL: it was not asked, or did not tell */
};

int show_services(const struct show *s);
int show_backends(const struct show *s);
int show_counters(const struct show *s);
int show_flows(const struct show *s);
int show_usage(const struct show *s);
int show_dataplane(const struct show *s);

/* Does --service let it through? service may be NULL. */
bool show_is_wanted(const struct show *s, const char *service);
/* Does --limit let one more row through? Then it is counted. */
bool show_takes_row(const struct show *s);
/* Whether the filter names a service that this node publishes, or has backends or tasks of. */
bool show_knows_service(const struct show *s);
/* Are there servers to list? Their table follows that of the other backends, if there are both. */
bool show_begin_servers(const struct show *s);

/* Prints it and lets go of it. */
int show_json(json_t *value);
/* What the mesh file says of a backend that the operator has changed. With NULL: nothing, and NULL. */
void show_override(const struct names_backend *known);
json_t *show_override_json(const struct names_backend *known);
/* The width of a column that also holds this text. */
int show_wider(int width, const char *text);
/* The data plane's clock. */
uint64_t show_now_ns(void);
/* Text of an address, for one call of printf (eight buffers in turn). */
const char *show_ip(uint32_t addr_be);
/* The same of a node's data path address, which is IPv6 where the tables hold an alias for it. */
const char *show_vtep(const struct show *s, uint32_t vtep_be);
const char *show_mac(const uint8_t mac[6]);
/* The uplink's name, and the hook that decides on its frames: "xdp" or "tc". */
const char *show_uplink_name(const struct show *s, char name[IF_NAMESIZE]);
const char *show_uplink_mode(const struct show *s);
#endif
