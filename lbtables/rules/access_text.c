// SPDX-License-Identifier: BSD-2-Clause
/* Rules and addresses as people write them. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/ip_address.h"
#include "lbtables/packet/lb_packet.h"
#include "lbtables/rules/access.h"
#include "lbtables/rules/balancing.h"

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

struct address {
	access_address number;
	struct in6_addr bytes; /* of an IPv6 address */
	bool is_ipv6;
};

static int read_address(const char *text, size_t length, struct address *out, struct error *error)
{
	char word[WORD_MAX];

	snprintf(word, sizeof(word), "%.*s", (int)(length < WORD_MAX ? length : WORD_MAX - 1),
		 text);
	*out = (struct address){.is_ipv6 = strchr(word, ':') != NULL};
	if (ip_text_has_port(word))
		return error_set(error, -EINVAL, "\"%s\" has a port; write the address alone, and in a rule add: port NUMBER",
				 word);
	if (inet_pton(out->is_ipv6 ? AF_INET6 : AF_INET, word, &out->bytes) != 1)
		return error_set(error, -EINVAL, "\"%s\" is not an IPv%d address", word, out->is_ipv6 ? 6 : 4);
	for (int i = 0; i < (out->is_ipv6 ? 16 : 4); i++)
		out->number = out->number << 8 | out->bytes.s6_addr[i];
	return 0;
}

static int read_prefix(const char *text, const char *length, const struct address *address, struct access_range *out,
		       struct error *error)
{
	const unsigned long width = address->is_ipv6 ? 128 : 32;
	unsigned long bits;
	const char *end = read_number(length, width, &bits);
	access_address others;

	if (!end || *end)
		return error_set(error, -EINVAL, "\"%.60s\": the length of a prefix is 0 to %lu", text, width);
	others = bits == width ? 0 : ACCESS_IPV6_LAST >> (128 - width + bits);
	*out = (struct access_range){address->number & ~others, address->number | others};
	return 0;
}

static int read_last(const char *text, const char *word, const struct address *first, struct access_range *out,
		     struct error *error)
{
	struct address last;
	const int rc = read_address(word, strlen(word), &last, error);

	if (rc)
		return rc;
	if (last.is_ipv6 != first->is_ipv6)
		return error_set(error, -EINVAL, "\"%.100s\" mixes IPv4 and IPv6; write a range for each", text);
	if (last.number < first->number)
		return error_set(error, -EINVAL, "\"%.100s\" ends before it begins", text);
	out->last = last.number;
	return 0;
}

int access_range_parse(const char *text, struct access_range *out, struct error *error)
{
	const size_t length = strcspn(text, "/-");
	struct access_range range;
	struct address first;
	int rc = read_address(text, length, &first, error);

	if (rc)
		return rc;
	range = (struct access_range){first.number, first.number};
	if (text[length] == '/')
		rc = read_prefix(text, text + length + 1, &first, &range, error);
	else if (text[length] == '-')
		rc = read_last(text, text + length + 1, &first, &range, error);
	if (rc)
		return rc;
	if (first.is_ipv6 && range.last < ACCESS_IPV6_FIRST)
		return error_set(error, -EINVAL,
				 "\"%.100s\" is in ::/64, where no client is; write ::/0 for all IPv6 clients, "
				 "and an IPv4 client as 192.0.2.7", text);
	if (first.is_ipv6 && range.first < ACCESS_IPV6_FIRST)
		range.first = ACCESS_IPV6_FIRST;
	*out = range;
	return 0;
}

static struct ip_address_text address_text(access_address number, bool is_ipv6)
{
	struct ip_address_text made;
	uint8_t bytes[16];

	for (int i = is_ipv6 ? 15 : 3; i >= 0; i--) {
		bytes[i] = (uint8_t)number;
		number >>= 8;
	}
	inet_ntop(is_ipv6 ? AF_INET6 : AF_INET, bytes, made.text, sizeof(made.text));
	return made;
}

struct access_range_text access_range_text(struct access_range range)
{
	const bool is_ipv6 = range.last >= ACCESS_IPV6_FIRST;
	const bool was_clipped = range.first == ACCESS_IPV6_FIRST && range.last >= 2 * ACCESS_IPV6_FIRST; /* by the parser */
	const access_address first = was_clipped ? 0 : range.first;
	const access_address others = first ^ range.last;
	const bool is_prefix = !(others & (others + 1)) && !(first & others);
	const int length =
	    (is_ipv6 ? 128 : 32) - __builtin_popcountll((uint64_t)others) - __builtin_popcountll((uint64_t)(others >> 64));
	struct access_range_text made;

	if (!others)
		snprintf(made.text, sizeof(made.text), "%s", address_text(first, is_ipv6).text);
	else if (is_prefix)
		snprintf(made.text, sizeof(made.text), "%s/%hhu", address_text(first, is_ipv6).text, (unsigned char)length);
	else
		snprintf(made.text, sizeof(made.text), "%s-%s", address_text(first, is_ipv6).text,
			 address_text(range.last, is_ipv6).text);
	return made;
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

static int read_to(const char *word, struct access_rule *rule, struct error *error)
{
	struct address to;
	const int rc = read_address(word, strlen(word), &to, error);

	if (rc)
		return rc;
	if (to.is_ipv6 ? !balancing_is_unicast6(&to.bytes) : !to.number)
		return error_set(error, -EINVAL, "\"%.50s\" is not an address of this node%s", word,
				 to.is_ipv6 ? " that can have published ports; name a global or unique local one" : "");
	if (to.is_ipv6)
		rule->to6 = to.bytes;
	else
		rule->to_be = htonl((uint32_t)to.number);
	return 0;
}

static int settle_families(struct access_rule *rule, bool has_from, struct error *error)
{
	const bool from_ipv6 = rule->from.first >= ACCESS_IPV6_FIRST;

	if (has_from && (from_ipv6 ? rule->to_be != 0 : !IN6_IS_ADDR_UNSPECIFIED(&rule->to6)))
		return error_set(error, -EINVAL, "from and to are of different families; write a rule for each family");
	/* Files from before IPv6 say this for "everybody else". */
	if (rule->drop && !rule->not_from && !rule->from.first && rule->from.last == UINT32_MAX)
		rule->from.last = ACCESS_IPV6_LAST;
	return 0;
}

/* What follows "from", "to" or "port". */
static int read_clause(const char *kind, char **rest, struct access_rule *rule, struct error *error)
{
	const bool is_port = !strcmp(kind, "port"), is_to = !strcmp(kind, "to");
	char *word = next_word(rest);
	bool is_not = false;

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
		rule->not_to = is_not;
		return read_to(word, rule, error);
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

	*rule = (struct access_rule){.from = {0, ACCESS_IPV6_LAST}, .drop = !strcmp(word, "drop")};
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
	return rc ? rc : settle_families(rule, given[0], error);
}

static bool has_to(const struct access_rule *rule)
{
	return rule->to_be || !IN6_IS_ADDR_UNSPECIFIED(&rule->to6);
}

/* The rows of a port have a list for each address of its family. */
static int check_addresses(const struct access_rules *rules, struct error *error)
{
	const struct access_rule *last = &rules->rules[rules->count - 1];
	size_t others = 0;

	for (size_t i = 0; has_to(last) && i < rules->count; i++) {
		const struct access_rule *rule = &rules->rules[i], *before = rules->rules;

		if (!has_to(rule) || !rule->to_be != !last->to_be)
			continue;
		while (before->to_be != rule->to_be || !IN6_ARE_ADDR_EQUAL(&before->to6, &rule->to6))
			before++;
		others += before == rule;
	}
	if (others < LB_ACCESS_LISTS_MAX)
		return 0;
	return error_set(error, -E2BIG, "rules name more than %d different IPv%d addresses after \"to\"",
			 LB_ACCESS_LISTS_MAX - 1, last->to_be ? 4 : 6);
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
