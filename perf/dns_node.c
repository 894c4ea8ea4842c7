/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The name server of a node, alone, for one task: dns-node NAMESPACE NAMES. The names are those of
 * perf/names.h. Ends with its standard input.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/dns/dns.h"
#include "perf/names.h"

enum { VNI = 4097 };

static int complain(const char *what)
{
	fprintf(stderr, "dns-node: %s\n", what);
	return 1;
}

/* In the order that an overlay has them: the numbers' own. */
static int set_names(struct dns *dns, uint32_t count)
{
	struct dp_name *names = calloc(count, sizeof(*names));
	struct in_addr *addresses = calloc(count, sizeof(*addresses));
	char(*texts)[NAME_SIZE] = calloc(count, sizeof(*texts));
	int rc = -1;

	if (names && addresses && texts) {
		for (uint32_t i = 0; i < count; i++) {
			name_of(i, texts[i]);
			addresses[i].s_addr = name_address_be(i);
			names[i] = (struct dp_name){VNI, texts[i], &addresses[i], 1, .is_own = true};
		}
		rc =
		    dns_set_overlay(dns, &(struct dp_overlay){.names = names, .name_count = count});
	}
	free(names);
	free(addresses);
	free(texts);
	return rc;
}

int main(int argc, char **argv)
{
	const long count = argc == 3 ? atol(argv[2]) : 0;
	const uint32_t vni = VNI;
	const struct dns_task task = {
	    .id = "asker", .namespace_ = argv[1], .vnis = &vni, .vni_count = 1};
	struct error error = {0};
	struct dns *dns;
	char byte;

	if (count < 1 || count > NAMES_MAX) {
		fputs("Usage: dns-node NAMESPACE NAMES\n", stderr);
		return 2;
	}
	if (dns_open(NULL, &dns, &error))
		return complain(error.message);
	if (set_names(dns, (uint32_t)count))
		return complain("out of memory");
	if (dns_add_task(dns, &task, &error))
		return complain(error.message);
	while (read(STDIN_FILENO, &byte, 1) > 0)
		;
	dns_close(dns);
	return 0;
}
