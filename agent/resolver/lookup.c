// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/lookup.h"

struct search {
	const struct name *name;
	const struct name_settings *settings;
	struct questions *questions;
	struct finding *out;
};

enum presence { PRESENT, ABSENT, UNKNOWN };

void finding_clear(struct finding *finding)
{
	records_clear(&finding->records);
	records_clear(&finding->targets);
	*finding = (struct finding){0};
}

static void note_unanswered(const struct search *s, const char *full)
{
	snprintf(s->out->unanswered, HOST_SIZE, "%s", full);
}

/* Follows the aliases that the name server has not followed. NULL: no answer is known. */
static const struct known_answer *ask(const struct search *s, const char *full, uint16_t type)
{
	for (int aliases = 0; aliases <= ALIASES_MAX; aliases++) {
		const struct known_answer *answer = questions_get(s->questions, full, type);

		if (answer->fails)
			note_unanswered(s, full);
		if (!answer->is_known) {
			s->out->is_partial |= !answer->fails;
			return NULL;
		}
		if (!answer->alias)
			return answer;
		full = answer->alias;
	}
	note_unanswered(s, full);
	return NULL;
}

static bool is_same_target(const char *a, const char *b)
{
	return a && b ? !strcmp(a, b) : a == b;
}

/* Here and below, `server` is an SRV record that is to get addresses, or zeros. */
static void keep_addresses(const struct search *s, struct name_record server, bool ipv6)
{
	for (size_t i = 0; i < s->name->records.count; i++) {
		const struct name_record *old = &s->name->records.all[i];

		if (old->is_former || ip_address_is6(old->address) != ipv6 || !is_same_target(old->target, server.target))
			continue;
		server.address = old->address;
		records_add(&s->out->records, server);
	}
}

static enum presence add_host(const struct search *s, const char *full, struct name_record server)
{
	const bool ipv6 = s->name->prefers_ipv6;
	const struct known_answer *answer = ask(s, full, ipv6 ? ns_t_aaaa : ns_t_a);

	if (!answer)
		keep_addresses(s, server, ipv6);
	else if (answer->is_nxdomain && !ipv6) /* to AAAA, some servers say so wrongly (RFC 4074 section 4.2) */
		return ABSENT;
	else if (!answer->records.count)
		answer = ask(s, full, ipv6 ? ns_t_a : ns_t_aaaa);
	if (!answer) {
		keep_addresses(s, server, !ipv6);
		return UNKNOWN;
	}
	for (size_t i = 0; i < answer->records.count; i++) {
		server.address = answer->records.all[i].address;
		records_add(&s->out->records, server);
	}
	return answer->records.count ? PRESENT : ABSENT;
}

/* An earlier release's file does not tell whose target an address is. */
static void keep_records_without_target(const struct search *s)
{
	for (size_t i = 0; i < s->name->records.count; i++)
		if (!s->name->records.all[i].target && !s->name->records.all[i].is_former)
			records_add(&s->out->records, s->name->records.all[i]);
}

/* RFC 2782. Without an answer, the targets that the name had are followed. */
static enum presence add_targets(const struct search *s, const char *full)
{
	const struct known_answer *answer = ask(s, full, ns_t_srv);
	const struct records *from = answer ? &answer->records : &s->name->targets;
	bool lacks_answer = !answer;

	for (size_t i = 0; i < from->count; i++) {
		const struct name_record srv = from->all[i];

		if (!srv.port || !host_is_name(srv.target)) /* such as "." */
			continue;
		records_add(&s->out->targets, srv);
		lacks_answer |= add_host(s, srv.target, srv) == UNKNOWN;
	}
	if (lacks_answer && !s->out->records.count)
		keep_records_without_target(s);
	if (!answer)
		return UNKNOWN;
	return answer->records.count ? PRESENT : ABSENT;
}

/* False if the name was never found, or if its domain has left resolv.conf. */
static bool has_home(const struct search *s)
{
	char full[HOST_SIZE];

	for (size_t i = 0; name_settings_complete(s->settings, s->name->text, i, full); i++)
		if (*full && !strcmp(full, s->name->full))
			return true;
	return false;
}

/*
 * A name's home is the full name under which it was last found. A later domain may have a wildcard or a namesake, so:
 *
 *	a full name is		present		absent		unknown
 *	without a home		take it		go on		stop
 *	before the home		take it		go on		go on
 *	the home		take it		stop		stop
 */
static void search_domains(const struct search *s)
{
	const bool is_bounded = has_home(s);
	char full[HOST_SIZE];

	for (size_t i = 0; name_settings_complete(s->settings, s->name->text, i, full); i++) {
		enum presence presence;

		if (!*full)
			continue;
		finding_clear(s->out);
		presence = name_is_srv(s->name->text) ? add_targets(s, full) : add_host(s, full, (struct name_record){0});
		if (presence == PRESENT) {
			memcpy(s->out->full, full, HOST_SIZE);
			return;
		}
		if (!strcmp(full, s->name->full))
			return;
		if (presence == UNKNOWN && !is_bounded)
			return;
	}
}

/* As libc does for one family after the other: first the file, then DNS. */
static void search_host(const struct search *s)
{
	const struct hosts *hosts = &s->settings->hosts;
	const bool ipv6 = s->name->prefers_ipv6;
	struct records listed = {0};

	if (hosts_find(hosts, s->name->text, ipv6, &s->out->records))
		return;
	search_domains(s);
	if (records_have_family(&s->out->records, ipv6))
		return;
	if (hosts_find(hosts, s->name->text, !ipv6, &listed)) {
		records_clear(&s->out->records);
		s->out->records = listed;
	}
}

/* The name lives, but an entry can use none of its addresses. True: that entry keeps some. */
static bool keep_former(const struct name *name, struct records *records)
{
	const size_t count = records->count;

	if (!name->needs_family || !count || records_have_family(records, name->prefers_ipv6))
		return false;
	for (size_t i = 0; i < name->records.count; i++) {
		struct name_record record = name->records.all[i];

		record.is_former = true;
		if (ip_address_is6(record.address) == name->prefers_ipv6)
			records_add(records, record);
	}
	return records->count > count;
}

void name_look_up(const struct name *name, const struct name_settings *settings, struct questions *questions, struct finding *out)
{
	const struct search search = {name, settings, questions, out};

	*out = (struct finding){0};
	if (name_is_srv(name->text))
		search_domains(&search);
	else
		search_host(&search);
	if (!*out->full)
		memcpy(out->full, name->full, HOST_SIZE);
	if (keep_former(name, &out->records))
		out->fault = NAME_OTHER_FAMILY;
	else if (*out->unanswered)
		out->fault = NAME_UNANSWERED;
	else if (out->is_partial)
		out->fault = name->fault == NAME_RESOLVES ? NAME_RESOLVES : NAME_UNTRIED;
	else if (!out->records.count)
		out->fault = NAME_ABSENT;
	records_sort(&out->records);
}
