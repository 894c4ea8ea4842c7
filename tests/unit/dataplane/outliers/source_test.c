// SPDX-License-Identifier: BSD-2-Clause
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "dataplane/outliers/source.h"

enum { ANNOUNCED, FLOATING, OWN, SOURCES };

/* The first service has the three sources in each family. The second announces one of them. */
struct site {
	uint32_t sources_be[SOURCES];
	struct in6_addr sources6[SOURCES];
	struct dp_floating floating[2];
	struct dp_service services[2];
	struct dp_mesh mesh;
};

static struct ip_address ipv4(const char *text)
{
	return ip_address_of4((struct in_addr){inet_addr(text)});
}

static struct ip_address ipv6(const char *text)
{
	struct in6_addr address;

	assert_int_equal(inet_pton(AF_INET6, text, &address), 1);
	return ip_address_of6(address);
}

static void site_make(struct site *site, uint32_t source_count)
{
	struct balancing *announcer = &site->services[1].balancing;

	*site = (struct site){
	    .sources_be = {inet_addr("192.0.2.1"), inet_addr("192.0.2.2"), inet_addr("192.0.2.3")},
	    .sources6 = {ipv6("2001:db8::1").in6, ipv6("2001:db8::2").in6, ipv6("2001:db8::3").in6},
	    .floating = {{.address = ipv4("192.0.2.2")}, {.address = ipv6("2001:db8::2")}},
	    .mesh = {.services = site->services, .service_count = 2, .floating = site->floating, .floating_count = 2},
	};
	site->services[0].sources_be = site->sources_be;
	site->services[0].sources6 = site->sources6;
	site->services[0].source_count = site->services[0].source6_count = source_count;
	announcer->announce = BALANCING_ANNOUNCE_ARP;
	announcer->addresses_be[announcer->address_count++] = site->sources_be[ANNOUNCED];
	announcer->addresses6[announcer->address6_count++] = site->sources6[ANNOUNCED];
}

static struct outlier_source choose(const struct site *site, struct ip_address server, uint8_t forward)
{
	return outlier_source_choose(&site->mesh, site->services, server, forward);
}

static void takes_the_first_source_that_stays(void **state)
{
	struct site site;

	(void)state;
	site_make(&site, SOURCES);
	assert_string_equal(ip_address_text(choose(&site, ipv4("127.0.0.1"), LB_FORWARD_FULLNAT).address).text, "192.0.2.3");
	assert_string_equal(ip_address_text(choose(&site, ipv6("::1"), LB_FORWARD_FULLNAT).address).text, "2001:db8::3");
	assert_true(choose(&site, ipv6("::1"), LB_FORWARD_FULLNAT).is_for_fullnat);
	assert_false(ip_address_is_set(choose(&site, ipv6("::1"), LB_FORWARD_NAT).address));

	site.services[1].balancing.announce = 0; /* keepalived has put it on an interface */
	assert_string_equal(ip_address_text(choose(&site, ipv6("::1"), LB_FORWARD_FULLNAT).address).text, "2001:db8::1");
}

static void leaves_it_to_the_route_if_all_move(void **state)
{
	struct site site;

	(void)state;
	site_make(&site, OWN);
	assert_false(ip_address_is_set(choose(&site, ipv4("127.0.0.1"), LB_FORWARD_FULLNAT).address));
	assert_false(ip_address_is_set(choose(&site, ipv6("::1"), LB_FORWARD_FULLNAT).address));
}

static void replaces_a_routes_source_that_is_shared(void **state)
{
	const struct dp_substitute substitute = {.shared = ipv4("127.0.0.1"), .own = ipv4("127.0.0.2")};
	struct outlier_source source;
	struct site site;

	(void)state;
	site_make(&site, OWN);
	site.mesh.substitutes = &substitute;
	site.mesh.substitute_count = 1;
	source = choose(&site, ipv4("127.0.0.1"), LB_FORWARD_FULLNAT);
	assert_string_equal(ip_address_text(source.address).text, "127.0.0.2");
	assert_false(source.is_for_fullnat);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(takes_the_first_source_that_stays),
	    cmocka_unit_test(leaves_it_to_the_route_if_all_move),
	    cmocka_unit_test(replaces_a_routes_source_that_is_shared),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
