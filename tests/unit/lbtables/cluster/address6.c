// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/lbtables/cluster/address6.h"

#include "tests/unit/lbtables/twins.h"

static struct in6_addr twins[2];

static struct in6_addr first_in_subnet(uint32_t host)
{
	struct in6_addr address = {.s6_addr = {0xfd, [7] = (uint8_t)host, [15] = 1}};

	put32(address.s6_addr + 2, host >> 8);
	return address;
}

void address6_choose_twins(const uint64_t key[2])
{
	twins[0] = first_in_subnet(TWIN(0));
	twins[1] = first_in_subnet(TWIN(1));
	twins_search(key, twins);
}

struct in6_addr address6_of_host(uint32_t host)
{
	return host - TWIN(0) < 2 ? twins[host - TWIN(0)] : first_in_subnet(host);
}

uint32_t address6_host(const void *address)
{
	const uint8_t *bytes = address;
	const uint32_t host = get32(bytes + 2) << 8 | bytes[7];
	const struct in6_addr own = address6_of_host(host);

	return memcmp(&own, address, sizeof(own)) == 0 ? host : 0;
}
