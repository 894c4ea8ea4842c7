// SPDX-License-Identifier: BSD-2-Clause
/* The aliases of IPv6 nodes, and a search's way through the kernel's VXLAN. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lbtables/packet/lb_verdict.h"
#include "lbtables/packet/vtep6.h"

static uint32_t alias_of(const char *text)
{
	struct ip_address address = {0};

	assert_true(ip_address_parse(text, &address));
	return vtep_of(address).s_addr;
}

/* Nodes of other releases compute the same. */
static void aliases_are_part_of_the_protocol(void **state)
{
	(void)state;
	assert_int_equal(alias_of("2001:db8::1"), inet_addr("246.167.243.231"));
	assert_int_equal(alias_of("2001:db8::2"), inet_addr("246.167.243.232"));
	assert_int_equal(alias_of("2001:db8:0:1::1"), inet_addr("246.168.108.123"));
	assert_int_equal(alias_of("192.0.2.1"), inet_addr("192.0.2.1"));
}

static void a_search_needs_no_reserved_bytes(void **state)
{
	const struct lb_config config = {.vtep_be = alias_of("2001:db8::1"), .vni_be = htonl(4096 << 8)};
	static const uint8_t steps[] = {LB_STEP_HINT, LB_STEP_WALK};

	(void)state;
	for (const uint8_t *step = steps; step < steps + sizeof(steps); step++) {
		union lb_backend sent, carried;

		lb_make_outer(&sent, &config, alias_of("2001:db8::2"));
		lb_write_search((uint8_t *)&sent, &(struct lb_search){.origin_be = alias_of("2001:db8::3"), .step = *step},
				config.vtep_be);
		carried = sent;
		assert_true(lb_tunnel6_pack(&carried));
		assert_int_equal(carried.t.vxlan_flags_be, LB_VXLAN_FLAGS_BE);
		assert_int_equal(carried.t.vxlan_vni_be & ~LB_VXLAN_VNI_MASK_BE, 0);
		lb_tunnel6_unpack(&carried, config.vni_be);
		assert_memory_equal(&carried, &sent, sizeof(sent));
	}
}

static void other_frames_stay_and_cannot_pose_as_a_search(void **state)
{
	const struct lb_config config = {.vni_be = htonl(4097 << 8)};
	union lb_backend sent, carried;

	(void)state;
	lb_make_outer(&sent, &config, alias_of("2001:db8::2"));
	carried = sent;
	assert_true(lb_tunnel6_pack(&carried));
	lb_tunnel6_unpack(&carried, htonl(4096 << 8));
	assert_memory_equal(&carried, &sent, sizeof(sent));
	carried.t.inner_src[0] |= LB_MAC_GROUP;
	assert_false(lb_tunnel6_pack(&carried));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(aliases_are_part_of_the_protocol),
	    cmocka_unit_test(a_search_needs_no_reserved_bytes),
	    cmocka_unit_test(other_frames_stay_and_cannot_pose_as_a_search),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
