/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/machine/subnets.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netpacket/packet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* order matters */
#include <cmocka.h>

/* A list like that of getifaddrs(), built from its end. */
static struct entry {
	struct ifaddrs ifa;
	struct sockaddr_ll link;
	struct sockaddr_in address, mask;
} entries[16];
static size_t count;

static struct entry *add(const char *name, unsigned int flags)
{
	struct entry *entry = &entries[count];

	entry->ifa = (struct ifaddrs){.ifa_name = (char *)name, .ifa_flags = flags};
	entry->ifa.ifa_next = count ? &entries[count - 1].ifa : NULL;
	count++;
	return entry;
}

static void add_link(const char *name, int ifindex, unsigned short type)
{
	struct entry *entry = add(name, 0);

	entry->link = (struct sockaddr_ll){
	    .sll_family = AF_PACKET, .sll_ifindex = ifindex, .sll_hatype = type, .sll_addr = {2, [5] = (uint8_t)ifindex}};
	entry->ifa.ifa_addr = (struct sockaddr *)&entry->link;
}

static void add_address(const char *name, const char *address, int prefix, unsigned int flags)
{
	struct entry *entry = add(name, flags);

	entry->address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = inet_addr(address)};
	entry->mask.sin_addr.s_addr = htonl(UINT32_MAX << (32 - prefix));
	entry->ifa.ifa_addr = (struct sockaddr *)&entry->address;
	entry->ifa.ifa_netmask = (struct sockaddr *)&entry->mask;
}

static struct subnet_link find(const char *address)
{
	return subnets_find(&entries[count - 1].ifa, inet_addr(address));
}

static void finds_the_candidate_interface(void **state)
{
	(void)state;
	add_link("eth1", 3, ARPHRD_ETHER);
	add_link("eth10", 4, ARPHRD_ETHER);
	add_link("unplugged", 5, ARPHRD_ETHER);
	add_link("dummy0", 6, ARPHRD_ETHER);
	add_link("ib0", 7, ARPHRD_INFINIBAND);
	add("wg0", IFF_RUNNING); /* has no link address */
	add_address("eth10", "10.0.0.1", 16, IFF_RUNNING);
	add_address("eth1:1", "10.0.5.1", 24, IFF_RUNNING);
	add_address("eth10", "10.0.0.2", 8, IFF_RUNNING);
	add_address("unplugged", "192.0.2.1", 28, IFF_UP);
	add_address("dummy0", "192.0.2.17", 28, IFF_RUNNING | IFF_NOARP);
	add_address("ib0", "192.0.2.33", 28, IFF_RUNNING);
	add_address("eth1", "198.51.100.1", 24, IFF_RUNNING);

	assert_int_equal(find("10.0.5.9").ifindex, 3);
	assert_int_equal(find("10.0.5.9").mac[5], 3);
	assert_int_equal(find("10.0.6.9").ifindex, 4);
	assert_false(find("10.0.6.9").is_local);
	assert_true(find("10.0.5.1").is_local);
	assert_int_equal(find("192.0.2.2").ifindex, 0);
	assert_int_equal(find("192.0.2.18").ifindex, 0);
	assert_int_equal(find("192.0.2.34").ifindex, 0);
	assert_int_equal(find("198.51.100.0").ifindex, 0);
	assert_int_equal(find("198.51.100.255").ifindex, 0);
	assert_int_equal(find("203.0.113.1").ifindex, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(finds_the_candidate_interface)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
