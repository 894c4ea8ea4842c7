// SPDX-License-Identifier: BSD-2-Clause
/* Rules and addresses as people write them. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/access.h"
#include "lbtables/lb_packet.h"

enum { WORD_MAX = 64 };

/* Digits alone, up to max; their end, or NULL. */
static const char *read_number(const char *text, unsigned long max, unsigned long *out)
{
	char *end;

	if (*text < '0' || *text > '9')
		return NULL;
	*out = strtoul(text, &end, 10);
	return *out <= max && end - text <= 5 ? end : NULL;
}

static int read_address(const char *text, size_t length, uint32_t *out, struct error *error)
{
	char word[WORD_MAX];
	struct in_addr address;

	snprintf(word, sizeof(word), "%.*s", (int)(length < WORD_MAX ? length : WORD_MAX - 1),
		 text);
	if (strchr(word, ':'))
		return error_set(error, -EINVAL,
				 "\"%s\" is not an IPv4 address; published ports support only IPv4",
				 word);
	if (inet_pton(AF_INET, word, &address) != 1)
		return error_set(error, -EINVAL, "\"%s\" is not an IPv4 address", word);
	*out = ntohl(address.s_addr);
	return 0;
}

int access_range_parse(const char *text, struct access_range *out, struct error *error)
{
	const size_t length = strcspn(text, "/-");
	struct access_range range;
	unsigned long bits;
	uint32_t others;
	const char *end;
	int rc = read_address(text, length, &range.first, error);

	if (rc)
		return rc;
	range.last = range.first;
	if (text[length] == '/') {
		end = read_number(text + length + 1, 32, &bits);
		if (!end || *end)
			return error_set(error, -EINVAL,
					 "\"%.60s\": the length of a prefix is 0 to 32", text);
		others = bits ? (uint32_t)((1ULL << (32 - bits)) - 1) : UINT32_MAX;
		range.first &= ~others;
		range.last = range.first | others;
	} else if (text[length] == '-') {
		rc = read_address(text + length + 1, strlen(text + length + 1), &range.last, error);
		if (rc)
			return rc;
		if (range.last < range.first)
			return error_set(error, -EINVAL, "\"%.60s\" ends before it begins", text);
	}
	*out = range;
	return 0;
}

int access_list_parse(const char *text, struct access_range **out, size_t *count,
		      struct error *error)
{
	struct access_range *ranges;
	size_t n = 1, i = 0;
	char *copy, *rest, *word;
	int rc = 0;

	for (const char *at = text; *at; at++)
		n += *at == ',';
	if (n > ACCESS_RANGES_MAX)
		return error_set(error, -E2BIG, "%zu addresses, more than %d", n,
				 ACCESS_RANGES_MAX);
	ranges = calloc(n, sizeof(*ranges));
	rest = copy = strdup(text);
	if (!ranges || !copy)
		rc = error_set(error, -ENOMEM, "out of memory");
	while (!rc && (word = strsep(&rest, ","))) {
		word += strspn(word, " ");
		word[strcspn(word, " ")] = 0;
		if (*word)
			rc = access_range_parse(word, &ranges[i++], error);
		else
			rc = error_set(error, -EINVAL,
				       n == 1 ? "it names nobody" : "address %zu of %zu is missing",
				       i + 1, n);
	}
	free(copy);
	if (rc) {
		free(ranges);
		return rc;
	}
	*out = ranges;
	*count = n;
	return 0;
}

/* "8080", "8000-8010", "53/udp" */
static int read_port(const char *word, struct access_rule *rule, struct error *error)
{
	unsigned long first = 0, last;
	const char *at = read_number(word, UINT16_MAX, &first);

	last = first;
	if (at && *at == '-')
		at = read_number(at + 1, UINT16_MAX, &last);
	if (at && !strcmp(at, "/tcp"))
		rule->protocol = LB_PROTO_TCP;
	else if (at && !strcmp(at, "/udp"))
		rule->protocol = LB_PROTO_UDP;
	else if (at && *at)
		at = NULL;
	if (!at || !first || last < first)
		return error_set(error, -EINVAL,
				 "\"%.40s\" is not a valid port; examples: 8080, 8000-8010, 53/udp",
				 word);
	rule->port = (uint16_t)first;
	rule->port_last = (uint16_t)last;
	return 0;
}

static char *next_word(char **rest)
{
	char *word;

	do
		word = strsep(rest, " \t\r");
	while (word && !*word);
	return word;
}

/* What follows "from", "to" or "port". */
static int read_clause(const char *kind, char **rest, struct access_rule *rule, struct error *error)
{
	const bool is_port = !strcmp(kind, "port"), is_to = !strcmp(kind, "to");
	char *word = next_word(rest);
	bool is_not = false;
	int rc;

	if (word && !is_port && !strcmp(word, "not")) {
		is_not = true;
		word = next_word(rest);
	}
	if (!word)
		return error_set(error, -EINVAL, "something is to follow \"%s\"",
				 is_not ? "not" : kind);
	if (is_port)
		return read_port(word, rule, error);
	if (is_to) {
		rc = read_address(word, strlen(word), &rule->to_be, error);
		rule->to_be = htonl(rule->to_be);
		rule->not_to = is_not;
		if (!rc && !rule->to_be)
			rc =
			    error_set(error, -EINVAL, "\"%.40s\" is not an address of this node", word);
		return rc;
	}
	rule->not_from = is_not;
	return access_range_parse(word, &rule->from, error);
}

static int read_rule(char *line, struct access_rule *rule, struct error *error)
{
	static const char *const kinds[] = {"from", "to", "port"};
	bool given[3] = {false};
	char *word = next_word(&line);
	int rc = 0;

	*rule = (struct access_rule){.from = {0, UINT32_MAX}, .drop = !strcmp(word, "drop")};
	if (!rule->drop && strcmp(word, "allow") != 0)
		return error_set(error, -EINVAL, "\"%.40s\": a rule begins with allow or drop",
				 word);
	while (!rc && (word = next_word(&line))) {
		int kind = 0;

		while (kind < 3 && strcmp(word, kinds[kind]) != 0)
			kind++;
		if (kind == 3)
			return error_set(error, -EINVAL,
					 "\"%.40s\": from, to or port is expected here", word);
		if (given[kind])
			return error_set(error, -EINVAL, "\"%s\" is there twice", word);
		given[kind] = true;
		rc = read_clause(kinds[kind], &line, rule, error);
	}
	return rc;
}

/* The rows of a port have a list for each. */
static int check_addresses(const struct access_rules *rules, struct error *error)
{
	const struct access_rule *last = &rules->rules[rules->count - 1];
	size_t others = 0;

	for (size_t i = 0; last->to_be && i < rules->count; i++) {
		const uint32_t to_be = rules->rules[i].to_be;
		size_t before = 0;

		while (before < i && rules->rules[before].to_be != to_be)
			before++;
		others += to_be && before == i;
	}
	if (others < LB_ACCESS_LISTS_MAX)
		return 0;
	return error_set(error, -E2BIG, "rules name more than %d different addresses after \"to\"",
			 LB_ACCESS_LISTS_MAX - 1);
}

int access_rules_parse(const char *text, const char *name, struct access_rules *out,
		       struct error *error)
{
	struct access_rules rules = {.rules = calloc(ACCESS_RULES_MAX, sizeof(*rules.rules))};
	char *copy = strdup(text), *rest = copy, *line;
	struct error inner = {0};
	uint32_t number = 0;
	int rc = rules.rules && copy ? 0 : error_set(error, -ENOMEM, "out of memory");

	while (!rc && (line = strsep(&rest, "\n"))) {
		number++;
		line[strcspn(line, "#")] = 0;
		if (!line[strspn(line, " \t\r")])
			continue;
		if (rules.count == ACCESS_RULES_MAX)
			rc = error_set(&inner, -E2BIG, "more than %d rules", ACCESS_RULES_MAX);
		else
			rc = read_rule(line, &rules.rules[rules.count], &inner);
		if (!rc) {
			rules.rules[rules.count++].number = number;
			rc = check_addresses(&rules, &inner);
		}
		if (rc)
			error_set(error, rc, "%s, line %u: %s", name, number, inner.message);
	}
	free(copy);
	if (rc) {
		access_rules_free(&rules);
		return rc;
	}
	*out = rules;
	return 0;
}
