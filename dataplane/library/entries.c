// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/entries.h"

#include <errno.h>
#include <stdlib.h>

#include "dataplane/library/abi.h"
#include "dataplane/library/agent.h"
#include "dataplane/library/values.h"
#include "lbtables/director/director.h"
#include "lbtables/lb_limits.h"
#include "lbtables/packet/vtep6.h"
#include "lbtables/rules/server_options.h"

_Static_assert((int)FAIRLEAD_IPV4 == BALANCING_IPV4 && (int)FAIRLEAD_IPV6 == BALANCING_IPV6, "");
_Static_assert((int)FAIRLEAD_ACTIVE == DP_ACTIVE && (int)FAIRLEAD_DRAIN == DP_DRAIN && (int)FAIRLEAD_DOWN == DP_DOWN, "");

/* A message begins with the field, and each caller on the way out puts its own position in front. */
#define REFUSE(...) library_refuse(-EINVAL, __VA_ARGS__)

enum { OPTIONAL = 1 << 2, LOOPBACK = 1 << 3, ANY_FAMILY = FAIRLEAD_IPV4 | FAIRLEAD_IPV6 };

/* 0 is the default, and always valid. */
static int check_number(const char *field, uint32_t value, uint32_t least, uint32_t most)
{
	return !value || (value >= least && value <= most)
		   ? 0
		   : REFUSE("%s: %u is out of range; use %u to %u", field, value, least, most);
}

static int check_flags(uint64_t flags, uint64_t known)
{
	return flags & ~known ? REFUSE(".flags: %#llx has a flag that this release does not know", (unsigned long long)flags) : 0;
}

static int check_count(const char *field, const void *items, size_t count, size_t most)
{
	if (count > most)
		return REFUSE("%s: has %zu elements; the limit is %zu", field, count, most);
	return count && !items ? REFUSE("%s: is NULL, but its count is %zu", field, count) : 0;
}

/* *array: a pointer to any type. */
static int allocate(void *array, size_t count, size_t size)
{
	void *room = calloc(count ? count : 1, size);

	memcpy(array, &room, sizeof(room));
	return room ? 0 : library_refuse(-ENOMEM, ": out of memory");
}

static int read_name(const char *text, char name[MESH_NAME_MAX])
{
	if (!text)
		return REFUSE(".name: missing");
	if (mesh_name_fault(text))
		return REFUSE(".name: \"%.70s\" %s", text, mesh_name_fault(text));
	if (strlen(text) >= MESH_NAME_MAX)
		return REFUSE(".name: has %zu characters; a name has at most %d", strlen(text), MESH_NAME_MAX - 1);
	memcpy(name, text, strlen(text) + 1);
	return 0;
}

/* accepts: families, OPTIONAL and LOOPBACK. */
static int read_address(const char *field, const struct fairlead_address *from, uint32_t accepts, struct ip_address *to)
{
	char text[FAIRLEAD_ADDRESS_TEXT_SIZE];
	const char *fault;

	if (!library_address_in(from, to))
		return REFUSE("%s: " LIBRARY_NO_ADDRESS, field);
	if (!from->family)
		return accepts & OPTIONAL ? 0 : REFUSE("%s: missing", field);
	if (!(accepts & from->family))
		fault = from->family == FAIRLEAD_IPV6 ? "is IPv6; use an IPv4 address" : "is IPv4; use an IPv6 address";
	else if (accepts & LOOPBACK && ip_address_is_loopback(*to))
		fault = NULL;
	else
		fault = from->family == FAIRLEAD_IPV6 ? mesh_address6_fault(&to->in6) : mesh_address_fault(ip_address_to4(*to));
	return fault ? REFUSE("%s: %s %s", field, fairlead_address_format(from, text), fault) : 0;
}

/* Into one list for each family. */
static int read_addresses(const char *field, const struct fairlead_address *from, size_t count, struct in_addr **to,
			  uint32_t *to_count, struct mesh_addresses6 *to6)
{
	int err = check_count(field, from, count, LB_VIAS_MAX)
		      ?: allocate((void *)to, count, sizeof(**to))
		      ?: allocate((void *)&to6->at, count, sizeof(*to6->at));

	for (size_t i = 0; i < count && !err; i++) {
		struct ip_address address;

		err = read_address("", &from[i], ANY_FAMILY, &address);
		if (err)
			library_within(err, "%s[%zu]", field, i);
		else if (ip_address_is6(address))
			to6->at[to6->count++] = address.in6;
		else
			(*to)[(*to_count)++] = ip_address_to4(address);
	}
	return err;
}

static int read_floating(const struct fairlead_settings *s, struct mesh *to)
{
	int err = check_count(".floating", s->floating, s->floating_count, MESH_FLOATING_MAX);

	for (to->floating_count = 0; !err && to->floating_count < s->floating_count; to->floating_count++)
		err = read_address(".floating", &s->floating[to->floating_count], ANY_FAMILY, &to->floating[to->floating_count]);
	return err;
}

int entries_read_settings(const struct fairlead_settings *settings, struct mesh *to)
{
	struct fairlead_settings s;
	const int err = library_copy_in(&s, sizeof(s), settings, "")
			    ?: check_flags(s.flags, FAIRLEAD_NO_SYNC)
			    ?: check_number(".sync_port", s.sync_port >> 32 ? UINT32_MAX : (uint32_t)s.sync_port, 1, UINT16_MAX)
			    ?: read_floating(&s, to)
			    ?: check_number(".families", s.families, FAIRLEAD_IPV4, ANY_FAMILY)
			    ?: check_number(".vni", s.vni, 1, MESH_VNI_MAX)
			    ?: check_number(".vxlan_port", s.vxlan_port, 1, UINT16_MAX)
			    ?: check_number(".tcp_timeout_s", s.tcp_timeout_s, 1, MESH_TIMEOUT_S_MAX)
			    ?: check_number(".udp_timeout_s", s.udp_timeout_s, 1, MESH_TIMEOUT_S_MAX)
			    ?: read_addresses(".vips", s.vips, s.vip_count, &to->vips, &to->vip_count, &to->vips6);

	if (err)
		return library_within(err, "settings");
	to->families = (uint8_t)s.families;
	to->vni = s.vni ? s.vni : MESH_VNI_DEFAULT;
	to->vxlan_port = (uint16_t)(s.vxlan_port ? s.vxlan_port : MESH_VXLAN_PORT_DEFAULT);
	to->tcp_timeout_s = s.tcp_timeout_s;
	to->udp_timeout_s = s.udp_timeout_s;
	to->sync_port = (uint16_t)s.sync_port;
	to->no_sync = s.flags & FAIRLEAD_NO_SYNC;
	memcpy(to->sync_key, s.sync_key, sizeof(to->sync_key));
	to->has_key = s.key;
	if (s.key)
		memcpy(to->key, s.key, sizeof(to->key));
	return 0;
}

static int read_node(const struct fairlead_node *n, struct static_node *to)
{
	struct ip_address vtep;
	const int err = read_name(n->name, to->name)
			    ?: check_flags(n->flags, 0)
			    ?: check_number(".state", n->state, FAIRLEAD_ACTIVE, FAIRLEAD_DOWN)
			    ?: check_number(".mtu", n->mtu, LB_MTU_MIN + LB_OUTER_LEN, UINT16_MAX)
			    ?: read_address(".vtep", &n->vtep, ANY_FAMILY, &vtep);

	if (err)
		return err;
	to->vtep = vtep_of(vtep);
	to->vtep6 = ip_address_to6(vtep);
	to->mtu = n->mtu;
	to->drained = n->state == FAIRLEAD_DRAIN;
	to->down = n->state == FAIRLEAD_DOWN;
	if (n->addresses || n->address_count)
		return read_addresses(".addresses", n->addresses, n->address_count, &to->addresses, &to->address_count,
				      &to->addresses6);
	return mesh_node_default_addresses(to) ? library_refuse(-ENOMEM, ": out of memory") : 0;
}

int entries_read_node(const struct fairlead_node *nodes, size_t index, struct static_node *to)
{
	struct fairlead_node n;
	const int err = library_copy_item(&n, sizeof(n), nodes, index, "") ?: read_node(&n, to);

	return err ? library_within(err, "nodes[%zu]", index) : 0;
}

uint32_t entries_find_node(const struct static_node *nodes, uint32_t count, const char *name)
{
	for (uint32_t i = 0; i < count; i++)
		if (!strcmp(nodes[i].name, name))
			return i;
	return MESH_NO_NODE;
}

static int read_port(const struct fairlead_port *ports, size_t index, struct dp_port *to)
{
	struct fairlead_port p;
	int err = library_copy_item(&p, sizeof(p), ports, index, "");

	if (!err)
		err = check_flags(p.flags, 0);
	if (!err)
		err = check_number(".last", p.last, p.published, UINT16_MAX);
	if (err)
		return err;
	if (!p.published)
		return REFUSE(".published: missing; use 1 to 65535");
	if (p.protocol && p.protocol != IPPROTO_TCP && p.protocol != IPPROTO_UDP)
		return REFUSE(".protocol: %u is neither IPPROTO_TCP nor IPPROTO_UDP", p.protocol);
	if (p.last > p.published && p.target && p.target != p.published)
		return REFUSE(".target: each port of a range is its own target; leave it 0");
	to->last = p.last > p.published ? (uint16_t)p.last : 0;
	to->published = p.published;
	to->target = p.target ? p.target : p.published;
	to->protocol = p.protocol == IPPROTO_UDP ? IPPROTO_UDP : IPPROTO_TCP;
	return 0;
}

static int read_forward(uint32_t forward, uint8_t standard, uint8_t *to)
{
	static const uint8_t values[] = {[FAIRLEAD_FORWARD_FULLNAT] = LB_FORWARD_FULLNAT,
					 [FAIRLEAD_FORWARD_NAT] = LB_FORWARD_NAT,
					 [FAIRLEAD_FORWARD_DR] = LB_FORWARD_DR,
					 [FAIRLEAD_FORWARD_IPIP] = LB_FORWARD_IPIP,
					 [FAIRLEAD_FORWARD_GUE] = LB_FORWARD_GUE};

	if (forward > FAIRLEAD_FORWARD_GUE)
		return REFUSE(".forward: %u is no FAIRLEAD_FORWARD_*", forward);
	*to = forward ? values[forward] : standard;
	return 0;
}

static int keep_check(const char *text, char **to)
{
	if (text && !library_agent)
		return library_refuse(-EOPNOTSUPP,
				      ".check: libfairlead runs no health checks; link with libfairlead-agent in its place");
	*to = text ? strdup(text) : NULL;
	return *to || !text ? 0 : library_refuse(-ENOMEM, ": out of memory");
}

static bool has_mac(const struct fairlead_backend *b)
{
	static const uint8_t none[ETH_ALEN];

	return memcmp(b->mac, none, ETH_ALEN) != 0;
}

/* The agent checks a name's form. */
static int read_host(const struct fairlead_backend *b, struct static_backend *to)
{
	if (!b->name)
		return read_address(".address", &b->address, ANY_FAMILY | LOOPBACK, &to->address);
	if (!library_agent)
		return library_refuse(-EOPNOTSUPP,
				      ".name: libfairlead looks up no names; link with libfairlead-agent in its place");
	if (b->address.family)
		return REFUSE(".name: takes the place of the address; leave one of the two zero");
	to->name = strdup(b->name);
	if (!to->name)
		return library_refuse(-ENOMEM, ": out of memory");
	return 0;
}

static int read_server(const struct fairlead_backend *b, const struct static_service *service, struct static_backend *to)
{
	if (b->interface || has_mac(b) || b->gateway.family || b->address6.family)
		return REFUSE(": interface, mac, gateway and address6 apply only to a network namespace on a node; set node, or "
			      "leave them zero for an ordinary server");
	to->node = MESH_NO_NODE;
	to->port = b->port;
	to->backup = b->flags & FAIRLEAD_BACKUP;
	to->max_connections = b->max_connections;
	return read_host(b, to)
		   ?: check_number(".max_connections", b->max_connections, 1, MESH_CONNECTIONS_MAX)
		   ?: keep_check(b->check, &to->check_text)
		   ?: read_forward(b->forward, service->forward, &to->forward);
}

static int read_namespace(const struct fairlead_backend *b, const struct mesh *mesh, struct static_backend *to)
{
	struct ip_address gateway, address6;
	int err;

	if (b->port || b->forward || b->max_connections || b->flags || b->check || b->state >= FAIRLEAD_FAILED)
		return REFUSE(
		    ": port, forward, max_connections, check, flags and FAIRLEAD_FAILED apply only to servers, which are backends "
		    "without a node");
	if (b->name)
		return REFUSE(".name: applies only to servers, which are backends without a node");
	to->node = entries_find_node(mesh->nodes, mesh->node_count, b->node);
	if (to->node == MESH_NO_NODE)
		return REFUSE(".node: no node is called \"%.70s\"; stage it with fairlead_nodes_set() first", b->node);
	if (b->interface && mesh_interface_fault(b->interface))
		return REFUSE(".interface: \"%.40s\" %s", b->interface, mesh_interface_fault(b->interface));
	if (has_mac(b) && mesh_mac_fault(b->mac))
		return REFUSE(".mac: %s", mesh_mac_fault(b->mac));
	err = read_address(".address", &b->address, FAIRLEAD_IPV4, &to->address)
		  ?: read_address(".gateway", &b->gateway, FAIRLEAD_IPV4 | OPTIONAL, &gateway)
		  ?: read_address(".address6", &b->address6, FAIRLEAD_IPV6 | OPTIONAL, &address6);
	if (err)
		return err;
	to->gateway = ip_address_to4(gateway);
	to->address6 = address6.in6;
	if (b->interface)
		memcpy(to->interface, b->interface, strlen(b->interface) + 1);
	memcpy(to->mac, b->mac, ETH_ALEN);
	if (!has_mac(b))
		mesh_backend_default_mac(to);
	return 0;
}

static int read_backend(const struct fairlead_backend *backends, size_t index, const struct mesh *mesh,
			struct static_service *service)
{
	struct static_backend *to = &service->backends[index];
	struct fairlead_backend b;
	const int err = library_copy_item(&b, sizeof(b), backends, index, "")
			    ?: check_flags(b.flags, FAIRLEAD_BACKUP | FAIRLEAD_WEIGHT_ZERO)
			    ?: check_number(".weight", b.weight, 1, LB_WEIGHT_MAX)
			    ?: check_number(".state", b.state, FAIRLEAD_ACTIVE, FAIRLEAD_PENDING);

	if (err)
		return err;
	if (index && service->has_servers != !b.node)
		return REFUSE(".node: %s, unlike in backends[0]; a service has either servers or network namespaces, so make two "
			      "services",
			      b.node ? "given" : "missing");
	service->has_servers = !b.node;
	to->position = (uint32_t)index;
	to->weight = to->file_weight = (uint16_t)(b.weight || b.flags & FAIRLEAD_WEIGHT_ZERO ? b.weight : 1);
	to->is_pending = b.state == FAIRLEAD_PENDING;
	to->failed = b.state == FAIRLEAD_FAILED || to->is_pending;
	to->state = to->file_state = to->failed ? DP_ACTIVE : (enum dp_state)b.state;
	return b.node ? read_namespace(&b, mesh, to) : read_server(&b, service, to);
}

/* The name of the option's label is accepted too. */
static const struct balancing_option *find_option(const char *key)
{
	BALANCING_FOR_EACH (option)
		if (option->key && (!strcmp(key, option->key) || !strcmp(key, option->name)))
			return option;
	return NULL;
}

static const struct server_option *find_server_option(const char *key)
{
	SERVER_OPTIONS_FOR_EACH (option)
		if (server_option_is_simple(option) && !strcmp(key, option->key))
			return option;
	return NULL;
}

static int refuse_option(const char *key)
{
	char known[BALANCING_LINE_SIZE] = "";

	BALANCING_FOR_EACH (option)
		if (option->key)
			snprintf(known + strlen(known), sizeof(known) - strlen(known), "%s%s", *known ? ", " : "", option->key);
	SERVER_OPTIONS_FOR_EACH (option)
		if (server_option_is_simple(option))
			snprintf(known + strlen(known), sizeof(known) - strlen(known), ", %s", option->key);
	return REFUSE(".options: \"%.40s\" is no option of the form KEY=VALUE; the keys are %s", key, known);
}

/* The rows of both tables that a line has named so far. */
struct seen_options {
	const void *rows[BALANCING_OPTIONS_MAX + SERVER_OPTIONS_MAX];
	size_t count;
};

static int read_option(const char *key, const char *value, struct seen_options *seen, struct static_service *to)
{
	const struct balancing_option *of_any = find_option(key);
	const struct server_option *of_servers = find_server_option(key);
	const void *row = of_any ? (const void *)of_any : of_servers;
	struct error error;
	int err;

	if (!row || !value)
		return refuse_option(key);
	for (size_t i = 0; i < seen->count; i++)
		if (seen->rows[i] == row)
			return REFUSE(".options: %s is given twice; remove one", key);
	seen->rows[seen->count++] = row;
	if (of_any)
		err = balancing_parse(of_any, value, &to->balancing, &error);
	else
		err = server_option_parse(of_servers, value, &to->server_options, &error);
	if (err)
		return REFUSE(".options: %s: %s", key, error.message);
	return 0;
}

static int read_options(const char *text, struct static_service *to)
{
	char copy[BALANCING_LINE_SIZE], *rest = copy;
	struct seen_options seen = {0};
	int err = 0;

	if (strlen(text) >= sizeof(copy))
		return REFUSE(".options: has %zu characters; the limit is %zu", strlen(text), sizeof(copy) - 1);
	memcpy(copy, text, strlen(text) + 1);
	while (rest && !err) {
		char *value = strsep(&rest, " \t\n");
		const char *key = strsep(&value, "=");

		if (*key || value)
			err = read_option(key, value, &seen, to);
	}
	return err;
}

static int allocate_lists(const struct fairlead_service *s, struct static_service *to)
{
	const int err = check_count(".ports", s->ports, s->port_count, LB_PORTS_MAX)
			    ?: check_count(".backends", s->backends, s->backend_count, LB_SERVICE_BACKENDS_MAX - 1)
			    ?: check_count(".allow", s->allow, s->allow_count, ACCESS_RANGES_MAX)
			    ?: check_count(".deny", s->deny, s->deny_count, ACCESS_RANGES_MAX)
			    ?: check_count(".sources", s->sources, s->source_count, LB_POOL_SOURCES_MAX)
			    ?: allocate((void *)&to->ports, s->port_count, sizeof(*to->ports))
			    ?: allocate((void *)&to->backends, s->backend_count, sizeof(*to->backends))
			    ?: allocate((void *)&to->allowed, s->allow_count, sizeof(*to->allowed))
			    ?: allocate((void *)&to->denied, s->deny_count, sizeof(*to->denied))
			    ?: allocate((void *)&to->sources, s->source_count, sizeof(*to->sources))
			    ?: allocate((void *)&to->owners, 1, sizeof(*to->owners));

	if (err)
		return err;
	*to->owners = 1;
	to->port_count = (uint32_t)s->port_count;
	to->backend_count = (uint32_t)s->backend_count;
	to->allowed_count = (uint32_t)s->allow_count;
	to->denied_count = (uint32_t)s->deny_count;
	to->source_count = (uint32_t)s->source_count;
	return s->port_count ? 0 : REFUSE(".ports: missing; a service publishes at least one port");
}

static int read_lists(const struct fairlead_service *s, const struct mesh *mesh, struct static_service *to)
{
	const char *fault;
	int err;

	for (size_t i = 0; i < s->port_count; i++)
		if ((err = read_port(s->ports, i, &to->ports[i])))
			return library_within(err, ".ports[%zu]", i);
	for (size_t i = 0; i < s->allow_count; i++)
		if ((fault = library_range_in(&s->allow[i], &to->allowed[i])))
			return REFUSE(".allow[%zu]: %s", i, fault);
	for (size_t i = 0; i < s->deny_count; i++)
		if ((fault = library_range_in(&s->deny[i], &to->denied[i])))
			return REFUSE(".deny[%zu]: %s", i, fault);
	if (mesh_service_admit(to))
		return library_out_of_memory();
	for (size_t i = 0; i < s->source_count; i++)
		if ((err = read_address("", &s->sources[i], ANY_FAMILY, &to->sources[i])))
			return library_within(err, ".sources[%zu]", i);
	for (size_t i = 0; i < s->backend_count; i++)
		if ((err = read_backend(s->backends, i, mesh, to)))
			return library_within(err, ".backends[%zu]", i);
	return 0;
}

_Static_assert((int)FAIRLEAD_PROXY_PROTOCOL == LB_POOL_PROXY && (int)FAIRLEAD_NO_PORT_REUSE == LB_POOL_RESTS_PORTS &&
		   (int)FAIRLEAD_UDP_ONE_REPLY == LB_POOL_ONE_REPLY && (int)FAIRLEAD_UDP_MANY_REPLIES == LB_POOL_MANY_REPLIES,
	       "");
_Static_assert((int)FAIRLEAD_UDP_NO_REPLY == SERVER_OPTION_NO_REPLY, "");
_Static_assert((int)FAIRLEAD_LOG_ERRORS == DIRECTOR_LOGS_ERRORS && (int)FAIRLEAD_LOG_ALL == DIRECTOR_LOGS_ALL, "");

static int read_values(const struct fairlead_service *s, struct static_service *to)
{
	int err = check_number(".ring_size", s->ring_size, 1, LB_RING_SIZE_MAX);

	to->ring_size = s->ring_size;
	to->server_options = (struct director_options){.tcp_timeout_s = s->tcp_timeout_s,
						       .udp_timeout_s = s->udp_timeout_s,
						       .flags = (uint32_t)s->flags,
						       .gue_port = s->gue_port};
	if (!err)
		err = read_forward(s->forward, LB_FORWARD_FULLNAT, &to->forward);
	if (!err)
		err = read_options(s->options ?: "", to);
	if (!err)
		err = check_flags(s->flags, server_options_flags());
	if (!err)
		err = check_number(".tcp_timeout_s", s->tcp_timeout_s, 1, MESH_TIMEOUT_S_MAX);
	if (!err)
		err = check_number(".udp_timeout_s", s->udp_timeout_s, 1, MESH_TIMEOUT_S_MAX);
	if (!err)
		err = keep_check(s->check, &to->check_text);
	return err;
}

static bool has_values_for_servers(const struct fairlead_service *s, const struct director_options *options)
{
	if (memcmp(options, &(struct director_options){0}, sizeof(*options)) != 0)
		return true;
	return s->forward || s->source_count || s->check;
}

static int read_service(const struct fairlead_service *s, const struct mesh *mesh, struct static_service *to)
{
	int err = read_values(s, to);
	const bool for_servers = has_values_for_servers(s, &to->server_options);

	to->has_servers = for_servers || !mesh->node_count; /* until a backend shows its kind */
	if (!err)
		err = allocate_lists(s, to);
	if (!err)
		err = read_lists(s, mesh, to);
	if (err)
		return err;
	if (for_servers && !to->has_servers)
		return REFUSE(": forward, gue_port, sources, check, timeouts and flags apply only to servers, "
			      "which are backends without a node");
	return to->has_servers ? check_count(".backends", s->backends, s->backend_count, LB_POOL_SERVERS_MAX) : 0;
}

int entries_read_service(const struct fairlead_service *service, const struct mesh *mesh, struct static_service *to)
{
	struct fairlead_service s;
	struct error error;
	int err = library_copy_in(&s, sizeof(s), service, "") ?: read_name(s.name, to->name);

	if (err)
		return library_within(err, "service");
	err = read_service(&s, mesh, to);
	if (!err && library_agent && library_agent->read_service(to, &error))
		err = library_refuse(error.code, ".%s", error.message);
	return err ? library_within(err, "services[\"%s\"]", to->name) : 0;
}
