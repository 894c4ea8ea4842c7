// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/library/idle_keys.h"

#include "dataplane/library/rules.h"

static bool has_flag(const struct static_service *s, uint32_t flag)
{
	return s->server_options.flags & flag;
}

/* False without any server, because they may come later. */
static bool lacks_fullnat(const struct static_service *s)
{
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (s->backends[i].forward == LB_FORWARD_FULLNAT)
			return false;
	return s->backend_count;
}

static bool ring_size_without_ring(const struct static_service *s)
{
	const struct director_service pool = {.server_count = s->backend_count, .balancing = s->balancing};

	if (!s->has_servers || !s->backend_count || !s->ring_size)
		return false;
	return !director_ring_size(&pool);
}

static bool limit_without_tcp(const struct static_service *s)
{
	if (mesh_publishes(s, IPPROTO_TCP))
		return false;
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (s->backends[i].max_connections)
			return true;
	return s->balancing.max_connections;
}

static bool port_reuse_without_tcp(const struct static_service *s)
{
	return has_flag(s, LB_POOL_RESTS_PORTS) && !mesh_publishes(s, IPPROTO_TCP);
}

static bool timeout_without_tcp(const struct static_service *s)
{
	return s->server_options.tcp_timeout_s && !mesh_publishes(s, IPPROTO_TCP);
}

static bool timeout_without_udp(const struct static_service *s)
{
	return s->server_options.udp_timeout_s && !mesh_publishes(s, IPPROTO_UDP);
}

static bool many_replies_per_datagram(const struct static_service *s)
{
	return has_flag(s, LB_POOL_MANY_REPLIES) && has_flag(s, LB_POOL_PER_DATAGRAM);
}

static bool sources_without_fullnat(const struct static_service *s)
{
	return s->source_count && lacks_fullnat(s);
}

static bool port_reuse_without_fullnat(const struct static_service *s)
{
	return has_flag(s, LB_POOL_RESTS_PORTS) && lacks_fullnat(s);
}

static bool replies_without_fullnat(const struct static_service *s)
{
	return has_flag(s, LB_POOL_ONE_REPLY | LB_POOL_MANY_REPLIES) && lacks_fullnat(s);
}

#define NO_TCP     "it applies only to TCP, and the service publishes no TCP port; remove it"
#define NO_FULLNAT "every server has another \"forward\" than fullnat; remove it"

const struct idle_key idle_keys[] = {
    {"ring_size", ring_size_without_ring, "its scheduler uses no ring; remove it, or use mh, sh or twos"},
    {"max_connections", limit_without_tcp, NO_TCP},
    {"port_reuse", port_reuse_without_tcp, NO_TCP},
    {"timeouts.tcp", timeout_without_tcp, NO_TCP},
    {"timeouts.udp", timeout_without_udp, "the service publishes no UDP port; remove it"},
    {"udp_one_reply", many_replies_per_datagram, "\"udp_per_datagram\" ends each flow at its reply; remove one"},
    {"sources", sources_without_fullnat, NO_FULLNAT},
    {"port_reuse", port_reuse_without_fullnat, NO_FULLNAT},
    {"udp_one_reply", replies_without_fullnat, NO_FULLNAT},
    {0},
};
