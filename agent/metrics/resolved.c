// SPDX-License-Identifier: BSD-2-Clause
#include "agent/metrics/resolved.h"

#include "agent/metrics/page.h"
#include "agent/resolver/resolver.h"

struct printing {
	FILE *page;
	bool has_family;
};

static void print_name(void *context, const char *name, bool prefers_ipv6, bool fails)
{
	static const char resolves[] = "fairlead_server_name_resolves";
	struct printing *p = context;

	if (!p->has_family)
		page_family(p->page, resolves, PAGE_GAUGE, "Whether the last lookup of a server's name gave an address.");
	p->has_family = true;
	page_count(p->page, resolves, !fails, "name", name, "family", prefers_ipv6 ? "ipv6" : "ipv4", NULL);
}

void resolved_print(const char *run_dir, FILE *page)
{
	resolver_read_file(run_dir, print_name, &(struct printing){.page = page});
}
