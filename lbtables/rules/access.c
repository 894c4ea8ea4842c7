// SPDX-License-Identifier: BSD-2-Clause
/*
 * From rules to rows. Where rules begin and end cuts the addresses into pieces, and each piece
 * belongs to the first rule that covers it. Rules take theirs in turn; what is taken is skipped
 * from then on, so that the work grows with the rules and not with their square.
 */
#include "lbtables/rules/access.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lbtables/lb_types6.h"

/* One list in the making. */
struct pieces {
	access_address *first; /* of each piece, in order */
	uint32_t *next;  /* the first piece from here on that no rule has; count: none */
	uint32_t *value;
	uint32_t count;
};

void access_rules_free(struct access_rules *rules)
{
	free(rules->rules);
	*rules = (struct access_rules){0};
}

static bool is_about_port(const struct access_rule *rule, const struct access_port *port)
{
	return (!rule->protocol || rule->protocol == port->protocol) &&
	       (!rule->port || (port->number >= rule->port && port->number <= rule->port_last));
}

static bool is_ipv6(const struct access_port *port)
{
	return port->handle_of != NULL;
}

/* The rule's address after "to", or its handle. 0: it has none in the port's family. */
static uint32_t address_of(const struct access_rule *rule, const struct access_port *port)
{
	if (!is_ipv6(port))
		return rule->to_be;
	return IN6_IS_ADDR_UNSPECIFIED(&rule->to6) ? 0 : port->handle_of(port->context, &rule->to6);
}

/* "not" reaches into the other family only to drop. */
static bool is_about_family(const struct access_rule *rule, const struct access_port *port)
{
	const bool from_other = is_ipv6(port) ? rule->from.last < ACCESS_IPV6_FIRST : rule->from.first >= ACCESS_IPV6_FIRST;
	const bool to_other = is_ipv6(port) ? rule->to_be != 0 : !IN6_IS_ADDR_UNSPECIFIED(&rule->to6);

	return rule->drop || !(from_other || to_other);
}

/* to_be 0: addresses that no rule names. */
static bool is_about_address(const struct access_rule *rule, const struct access_port *port, uint32_t to_be)
{
	if (!rule->to_be && IN6_IS_ADDR_UNSPECIFIED(&rule->to6))
		return true;
	return (to_be && address_of(rule, port) == to_be) != rule->not_to;
}

static int compare(const void *a, const void *b)
{
	const access_address x = *(const access_address *)a, y = *(const access_address *)b;

	return (x > y) - (x < y);
}

static void cut_at(struct pieces *p, const struct access_range *range)
{
	p->first[p->count++] = range->first;
	if (range->last != ACCESS_IPV6_LAST)
		p->first[p->count++] = range->last + 1;
}

static int pieces_make(struct pieces *p, const struct access_rules *rules,
		       const struct access_range *allowed, size_t allowed_count)
{
	const size_t room = 2 * ((rules ? rules->count : 0) + allowed_count) + 3;
	uint32_t count = 0;

	*p = (struct pieces){.first = malloc(room * sizeof(*p->first)),
			     .next = malloc((room + 1) * sizeof(*p->next)),
			     .value = malloc(room * sizeof(*p->value))};
	if (!p->first || !p->next || !p->value)
		return -ENOMEM;
	cut_at(p, &(struct access_range){0, UINT32_MAX});
	p->first[p->count++] = ACCESS_IPV6_FIRST;
	for (size_t i = 0; rules && i < rules->count; i++)
		cut_at(p, &rules->rules[i].from);
	for (size_t i = 0; i < allowed_count; i++)
		cut_at(p, &allowed[i]);
	qsort(p->first, p->count, sizeof(*p->first), compare);
	for (uint32_t i = 0; i < p->count; i++)
		if (!count || p->first[i] != p->first[count - 1])
			p->first[count++] = p->first[i];
	p->count = count;
	return 0;
}

static void pieces_free(struct pieces *p)
{
	free(p->first);
	free(p->next);
	free(p->value);
}

static void nobody_has_any(struct pieces *p)
{
	for (uint32_t i = 0; i <= p->count; i++)
		p->next[i] = i;
}

/* The piece at which an address begins; there is one. */
static uint32_t piece_at(const struct pieces *p, access_address address)
{
	const access_address *piece = bsearch(&address, p->first, p->count, sizeof(*p->first), compare);

	return (uint32_t)(piece - p->first);
}

static uint32_t next_free(struct pieces *p, uint32_t i)
{
	uint32_t end = i;

	while (p->next[end] != end)
		end = p->next[end];
	while (i != end) {
		const uint32_t next = p->next[i];

		p->next[i] = end;
		i = next;
	}
	return end;
}

/* What is free from first up to, but not including, end (0: the last address too). */
static void take(struct pieces *p, access_address first, access_address end, uint32_t value)
{
	const uint32_t to = end ? piece_at(p, end) : p->count;

	for (uint32_t i = next_free(p, piece_at(p, first)); i < to; i = next_free(p, i)) {
		p->value[i] = value;
		p->next[i] = i + 1;
	}
}

static void take_rule(struct pieces *p, const struct access_rule *rule)
{
	const uint32_t value = rule->number | (rule->drop ? LB_ACCESS_DROP : 0);
	const access_address end = rule->from.last + 1; /* 0: past the last address */

	if (!rule->not_from) {
		take(p, rule->from.first, end, value);
		return;
	}
	if (rule->from.first)
		take(p, 0, rule->from.first, value);
	if (end)
		take(p, end, 0, value);
}

/* Who is let in by the node's rules, and is not on the service's list, is kept out by that. */
static void hold_to_list(struct pieces *p, const struct access_range *allowed, size_t count)
{
	nobody_has_any(p);
	for (size_t i = 0; i < count; i++) {
		const uint32_t to =
		    allowed[i].last + 1 ? piece_at(p, allowed[i].last + 1) : p->count;

		for (uint32_t k = next_free(p, piece_at(p, allowed[i].first)); k < to;
		     k = next_free(p, k)) {
			if (!(p->value[k] & LB_ACCESS_DROP))
				p->value[k] = LB_ACCESS_SERVICE;
			p->next[k] = k + 1;
		}
	}
	for (uint32_t k = next_free(p, 0); k < p->count; k = next_free(p, k + 1))
		if (!(p->value[k] & LB_ACCESS_DROP))
			p->value[k] = LB_ACCESS_SERVICE | LB_ACCESS_DROP;
}

/* In the layout of lb_access6_row, or of lb_access_rule. Returns the number of entries. */
static uint32_t write_row(struct lb_access *row, access_address first, uint32_t value)
{
	if (first < ACCESS_IPV6_FIRST) {
		*row = (struct lb_access){(uint32_t)first, value};
		return 1;
	}
	row[0] = (struct lb_access){(uint32_t)(first >> 64), (uint32_t)(first >> 96)};
	row[1] = (struct lb_access){(uint32_t)first, (uint32_t)(first >> 32)};
	row[2] = (struct lb_access){0, value};
	return LB_ACCESS6_CELLS;
}

/* Appends the list for one of the node's addresses; true: it keeps somebody out. */
static bool write_list(struct pieces *p, bool ipv6, uint32_t to_be, struct lb_access *rows, uint32_t *count)
{
	const uint32_t first = ipv6 ? piece_at(p, ACCESS_IPV6_FIRST) : 0;
	const uint32_t end = ipv6 ? p->count : piece_at(p, (access_address)UINT32_MAX + 1);
	struct lb_access *head = &rows[(*count)++];
	bool drops = false;

	*head = (struct lb_access){.key = to_be};
	for (uint32_t i = first; i < end; i++) {
		drops |= (p->value[i] & LB_ACCESS_DROP) != 0;
		if (i == first || p->value[i] != p->value[i - 1])
			head->value += write_row(head + 1 + head->value, p->first[i], p->value[i]);
	}
	*count += head->value;
	return drops;
}

static bool is_published_at(const struct access_port *port, uint32_t to_be)
{
	uint32_t i = 0;

	while (i < port->at_count && port->at[i].s_addr != to_be)
		i++;
	return !port->at_count || i < port->at_count;
}

/* A list for this address of the node as well. */
static int add_address(uint32_t to_be[LB_ACCESS_LISTS_MAX], uint32_t *count, uint32_t address_be)
{
	for (uint32_t i = 0; i < *count; i++)
		if (to_be[i] == address_be)
			return 0;
	if (*count == LB_ACCESS_LISTS_MAX - 1)
		return -E2BIG;
	to_be[(*count)++] = address_be;
	return 0;
}

/* The node's addresses at which the port is published, or that rules about it name; and 0 for all others,
 * which comes last. */
static int find_addresses(const struct access_rules *rules, const struct access_port *port,
			  uint32_t to_be[LB_ACCESS_LISTS_MAX], uint32_t *count)
{
	int rc = 0;

	*count = 0;
	for (uint32_t i = 0; !rc && i < port->at_count; i++)
		rc = add_address(to_be, count, port->at[i].s_addr);
	for (size_t i = 0; !rc && rules && i < rules->count; i++) {
		const struct access_rule *rule = &rules->rules[i];
		const uint32_t named_be = address_of(rule, port);

		if (named_be && is_about_port(rule, port) && is_published_at(port, named_be))
			rc = add_address(to_be, count, named_be);
	}
	to_be[(*count)++] = 0;
	return rc;
}

int access_compile(const struct access_rules *rules, const struct access_range *allowed,
		   size_t allowed_count, const struct access_port *port, struct lb_access **out,
		   uint32_t *out_count)
{
	uint32_t to_be[LB_ACCESS_LISTS_MAX], lists, count = 0;
	struct lb_access *rows = NULL;
	struct pieces p = {0};
	bool drops = false;
	int rc = find_addresses(rules, port, to_be, &lists);

	if (!rc)
		rc = pieces_make(&p, rules, allowed, allowed_count);
	if (!rc) {
		rows = malloc(lists * ((size_t)p.count * LB_ACCESS6_CELLS + 1) * sizeof(*rows));
		rc = rows ? 0 : -ENOMEM;
	}
	for (uint32_t list = 0; !rc && list < lists; list++) {
		nobody_has_any(&p);
		memset(p.value, 0, p.count * sizeof(*p.value));
		for (size_t i = 0; rules && i < rules->count; i++)
			if (is_about_port(&rules->rules[i], port) && is_about_family(&rules->rules[i], port) &&
			    is_about_address(&rules->rules[i], port, to_be[list]))
				take_rule(&p, &rules->rules[i]);
		if (allowed_count)
			hold_to_list(&p, allowed, allowed_count);
		if (!is_published_at(port, to_be[list]))
			for (uint32_t i = 0; i < p.count; i++)
				p.value[i] = LB_ACCESS_ELSEWHERE;
		drops |= write_list(&p, is_ipv6(port), to_be[list], rows, &count);
	}
	pieces_free(&p);
	if (rc || !drops) {
		free(rows);
		rows = NULL;
		count = 0;
	}
	if (!rc) {
		*out = rows;
		*out_count = count;
	}
	return rc;
}
