// SPDX-License-Identifier: BSD-2-Clause
/* Finds an edited mesh file, and rules of the host's firewall that were meant for a published port. */
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/show/doctor/facts.h"
#include "control/base/cleanup.h"
#include "lbtables/mesh/lb_backend.h"
#include "lbtables/write/frontends.h"

#define LIST_RULES \
	"PATH=/usr/sbin:/sbin:/usr/bin:/bin; exec 2>/dev/null; nft -s list ruleset; iptables-legacy-save; ip6tables-legacy-save"

static bool differ(const char *one, const char *other)
{
	AUTO_FILE FILE *a = fopen(one, "re"), *b = fopen(other, "re");
	int byte = 0;

	while (a && b && byte != EOF)
		if ((byte = getc(a)) != getc(b))
			return true;
	return false;
}

/* list: "80", "80,443", "1000:2000" or "{ 80, 1000-2000 }", with anything behind it. */
static bool has_port(const char *list, unsigned long port)
{
	for (char *end;; list = end) {
		const unsigned long first = strtoul(list + strspn(list, "s {,"), &end, 10);
		const unsigned long last = *end == '-' || *end == ':' ? strtoul(end + 1, &end, 10) : first;

		if (first <= port && port <= last)
			return true;
		if (*end != ',')
			return false;
	}
}

static bool has_any(const char *line, const char *const *words)
{
	while (*words && !strstr(line, *words))
		words++;
	return *words;
}

/* It refuses packets, or accepts only some, by a frontend's port or IPv4 address. */
static bool filters_frontend(const char *rule, const struct lb_tables *tables)
{
	const char *ports = strstr(rule, "dport"), *to = strstr(rule, "ip daddr ") ?: strstr(rule, " -d ");
	char text[INET_ADDRSTRLEN] = "";
	struct in_addr address = {0};

	if (!has_any(rule, (const char *[]){" drop", " reject", "DROP", "REJECT", " saddr ", " -s ", " limit ", NULL}))
		return false;
	if (to && sscanf(to, "%*[^0-9]%15[0-9.]", text) == 1)
		inet_pton(AF_INET, text, &address);
	FRONTENDS_FOR_EACH (tables, f) {
		if (ports ? !strstr(rule, lb_port_is_udp(f.index) ? "tcp" : "udp") &&
				has_port(ports + strlen("dport"), (uint16_t)f.index)
			  : address.s_addr && address.s_addr == f.address_be)
			return true;
	}
	return false;
}

static void find_bypassed_rule(struct facts *facts, const struct lb_tables *tables)
{
	FILE *rules = popen(LIST_RULES, "re"); // NOLINT(cert-env33-c): a constant
	bool is_ours = false, is_outbound = false;
	char line[1024];

	while (rules && !*facts->bypassed_rule && fgets(line, sizeof(line), rules)) {
		const char *rule = line + strspn(line, "\t");

		if (rule == line)
			is_ours = strstr(line, "fairlead");
		if (rule <= line + 1 || strstr(rule, " hook "))
			is_outbound =
			    has_any(rule, (const char *[]){"output", "postrouting", "egress", "OUTPUT", "POSTROUTING", NULL});
		if (!is_ours && !is_outbound && filters_frontend(rule, tables))
			snprintf(facts->bypassed_rule, sizeof(facts->bypassed_rule), "%.*s", (int)strcspn(rule, "\n"), rule);
	}
	if (rules)
		pclose(rules);
}

void facts_of_settings(struct facts *facts, const struct lb_tables *tables, const char *run_dir)
{
	char applied[PATH_MAX], file[sizeof(facts->edited_file)];
	struct stat status;

	snprintf(applied, sizeof(applied), "%s/" DP_APPLIED_FILE, run_dir ?: DP_RUN_DIR);
	if (!facts->status.containers && facts_read_line(file, sizeof(file), "%s.path", applied) && !stat(file, &status) &&
	    S_ISREG(status.st_mode) && differ(file, applied))
		memcpy(facts->edited_file, file, sizeof(file));
	find_bypassed_rule(facts, tables);
}
