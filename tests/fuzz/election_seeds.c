// SPDX-License-Identifier: BSD-2-Clause
/* Writes the seeds of election_fuzz.c into the working directory: one frame of each kind that nodes send around a failover. */
#include <stddef.h>

#include "tests/fuzz/election_step.h"
#include "tests/fuzz/seed.h"

enum { SETTLED_20 = 120 };

static uint8_t plan;
static uint32_t kinds[STEPS_MAX];
static size_t kind_count;

static uint32_t kind_of(const uint8_t *frame)
{
	const uint16_t type_be = lb_load16(frame + LB_ETH_TYPE);
	const bool has_term = lb_load32(frame + LB_TAG_TERM + (type_be == LB_ETHERTYPE_IPV6_BE ? LB_ND_TAG_SHIFT : 0));
	uint32_t detail = frame[LB_ETH_LEN + LB_ARP_OPERATION_LOW] << 1 | (frame[LB_TAG_MAGIC] != 0);

	if (type_be == LB_ETHERTYPE_MESSAGE_BE)
		detail = frame[LB_MESSAGE_FLAGS];
	if (type_be == LB_ETHERTYPE_IPV6_BE)
		detail = frame[LB_ND_TYPE] << 1 | (frame[LB_ND_TAG_OPTION] != 0);
	return (uint32_t)type_be << 16 | detail << 1 | has_term;
}

static void add_if_new(const uint8_t *frame, uint32_t length)
{
	struct step step = {.plan = plan, .nodes = (1 << SITE_NODES) - 1, .wait_20 = kind_count ? 3 : SETTLED_20};

	memcpy(step.frame, frame, length);
	for (size_t i = 0; i < kind_count; i++)
		if (kinds[i] == kind_of(step.frame))
			return;
	if (kind_count == STEPS_MAX)
		return;
	kinds[kind_count++] = kind_of(step.frame);
	seed_add(&step, sizeof(step));
}

void tap_send(int from, const uint8_t *frame, uint32_t length)
{
	add_if_new(frame, length);
	real_send(from, frame, length);
}

/* The router asks for the first address, or claims it. */
static void add_routers_frame(bool claims)
{
	const struct lb_announced router = network_entry(ROUTER, FIRST_ADDRESS);
	const struct lb_announced6 *address = &site.nodes[0].first.table6.addresses[0];
	struct lb_nd_message message = claims ? lb_nd_announcement(address, 0) : lb_nd_probe(address, 0);
	uint8_t frame[LB_ND_FRAME] = {0};

	message.tagged = false;
	if (site.plan.ipv6)
		lb_nd_write(frame, NULL, &router, address->addr, &message, 0);
	else
		lb_write_arp_request(frame, &router, network_entry(ROUTER, claims ? FIRST_ADDRESS : ROUTER).addr_be);
	seed_add(&(struct step){.plan = plan, .nodes = (1 << SITE_NODES) - 1, .wait_20 = SETTLED_20 / 2},
		 offsetof(struct step, frame));
	seed_add(frame, sizeof(frame));
}

static void write_site(const char *name, uint8_t its_plan)
{
	char neighbour[32];

	plan = its_plan;
	kind_count = 0;
	seed_begin(name);
	begin_site(plan);
	site_run(4000);
	node_power_off(site.router_cache[0]);
	site_run(2000);
	snprintf(neighbour, sizeof(neighbour), "%s-neighbour", name);
	seed_begin(neighbour);
	add_routers_frame(false);
	add_routers_frame(false);
	add_routers_frame(true);
}

int main(void)
{
	write_site("arp", 0);
	write_site("nd", PLAN_IPV6);
	write_site("tied", PLAN_BOTH_FAMILIES);
	seed_begin(NULL);
	return 0;
}
