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
	AUTO_FILE FILE *a = fopen(one, "re");
	AUTO_FILE FILE *b = fopen(other, "re");
	int byte = 0;

	if (!a || !b)
		return false;
	while (byte != EOF) {
		byte = getc(a);
		if (byte != getc(b))
			return true;
	}
	return false;
}

/* list: "80", "80,443", "1000:2000" or "{ 80, 1000-2000 }", with anything behind it. */
static bool has_port(const char *list, unsigned long port)
{
	for (char *end;; list = end) {
		const unsigned long first = strtoul(list + strspn(list, "s {,"), &end, 10);
		unsigned long last = first;

		if (*end == '-' || *end == ':')
			last = strtoul(end + 1, &end, 10);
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

/* The IPv4 destination that a rule names, or 0. */
static uint32_t destination_of(const char *rule)
{
	const char *to = strstr(rule, "ip daddr ");
	char text[INET_ADDRSTRLEN] = "";
	struct in_addr address = {0};

	if (!to)
		to = strstr(rule, " -d ");
	if (!to)
		return 0;
	if (sscanf(to, "%*[^0-9]%15[0-9.]", text) == 1)
		inet_pton(AF_INET, text, &address);
	return address.s_addr;
}

/* It refuses packets, or accepts only some, by a frontend's port or else its IPv4 address. */
static bool filters_frontend(const char *rule, const struct lb_tables *tables)
{
	static const char *const filters[] = {" drop", " reject", "DROP", "REJECT", " saddr ", " -s ", " limit ", NULL};
	const char *ports = strstr(rule, "dport");
	const uint32_t address_be = ports ? 0 : destination_of(rule);

	if (!has_any(rule, filters))
		return false;
	FRONTENDS_FOR_EACH (tables, f) {
		const char *other_protocol = lb_port_is_udp(f.index) ? "tcp" : "udp";

		if (address_be && address_be == f.address_be)
			return true;
		if (!ports || strstr(rule, other_protocol))
			continue;
		if (has_port(ports + strlen("dport"), (uint16_t)f.index))
			return true;
	}
	return false;
}

static void find_bypassed_rule(struct facts *facts, const struct lb_tables *tables)
{
	static const char *const outbound[] = {"output", "postrouting", "egress", "OUTPUT", "POSTROUTING", NULL};
	FILE *rules = popen(LIST_RULES, "re"); // NOLINT(cert-env33-c): a constant
	bool is_ours = false, is_outbound = false;
	char line[1024];

	if (!rules)
		return;
	while (!*facts->bypassed_rule && fgets(line, sizeof(line), rules)) {
		const size_t depth = strspn(line, "\t"); /* 0: a table, or a rule of iptables; 1: a chain */
		const char *rule = line + depth;

		if (depth == 0)
			is_ours = strstr(line, "fairlead");
		if (depth <= 1 || strstr(rule, " hook "))
			is_outbound = has_any(rule, outbound);
		if (is_ours || is_outbound)
			continue;
		if (filters_frontend(rule, tables))
			snprintf(facts->bypassed_rule, sizeof(facts->bypassed_rule), "%.*s", (int)strcspn(rule, "\n"), rule);
	}
	pclose(rules);
}

static void find_edited_file(struct facts *facts, const char *run_dir)
{
	char applied[PATH_MAX], file[sizeof(facts->edited_file)];
	struct stat status;

	snprintf(applied, sizeof(applied), "%s/" DP_APPLIED_FILE, run_dir);
	if (!facts_read_line(file, sizeof(file), "%s.path", applied))
		return;
	facts->is_static = true;
	if (stat(file, &status))
		return;
	if (S_ISREG(status.st_mode) && differ(file, applied))
		memcpy(facts->edited_file, file, sizeof(file));
}

void facts_of_settings(struct facts *facts, const struct lb_tables *tables, const char *run_dir)
{
	if (!facts->status.containers)
		find_edited_file(facts, run_dir ?: DP_RUN_DIR);
	find_bypassed_rule(facts, tables);
}
