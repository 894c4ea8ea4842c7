// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/lookup.h"

#include <netdb.h>
#include <resolv.h>

#include "control/base/shared_library.h"
#include "lbtables/array.h"

struct parser {
	__typeof__(ns_initparse) *begin;
	__typeof__(ns_parserr) *record;
};

/* A node without SRV names does not map libresolv. */
static bool load_parser(struct parser *parser)
{
	const struct shared_function functions[] = {{"ns_initparse", &parser->begin}, {"ns_parserr", &parser->record}};
	struct error error;

	return !shared_library_load(&(struct shared_library){"libresolv.so.2", "libc6", "an SRV name", functions, 2}, &error);
}

static uint16_t get16(const unsigned char *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

static bool is_absent(int result)
{
	return result == EAI_NONAME || result == EAI_NODATA || result == EAI_ADDRFAMILY;
}

/* One family at a time: asked for both, libc would hide the failure of one. */
static void add_addresses(struct name_answer *a, const char *host, struct name_record record)
{
	struct addrinfo *all = NULL;
	int result = EAI_NONAME;

	for (int other = 0; other <= 1 && is_absent(result); other++)
		result = getaddrinfo(
		    host, NULL,
		    &(struct addrinfo){.ai_family = a->prefers_ipv6 != other ? AF_INET6 : AF_INET, .ai_socktype = SOCK_STREAM},
		    &all);
	if (result && !is_absent(result))
		a->error = gai_strerror(result);
	if (result)
		return;
	for (const struct addrinfo *one = all; one && ARRAY_ROOM(a->records, a->count); one = one->ai_next) {
		record.address = ip_address_of_socket(one->ai_addr);
		a->records[a->count++] = record;
	}
	freeaddrinfo(all);
}

/* RFC 2782. */
static void add_targets(const struct parser *parser, struct name_answer *a)
{
	unsigned char bytes[NS_MAXMSG];
	struct __res_state state = {0};
	const bool is_open = !res_ninit(&state);
	const int length = is_open ? res_nsearch(&state, a->name, ns_c_in, ns_t_srv, bytes, sizeof(bytes)) : -1;
	char target[NS_MAXDNAME];
	ns_msg message;
	ns_rr rr;

	if (length < 0 && state.res_h_errno != HOST_NOT_FOUND && state.res_h_errno != NO_DATA)
		a->error = gai_strerror(EAI_AGAIN);
	if (is_open)
		res_nclose(&state);
	if (length < 0 || parser->begin(bytes, length, &message))
		return;
	for (int i = 0; !a->error && !parser->record(&message, ns_s_an, i, &rr); i++) {
		const unsigned char *data = ns_rr_rdata(rr);

		if (ns_rr_type(rr) != ns_t_srv || ns_rr_rdlen(rr) < 7 || !get16(data + 4) ||
		    dn_expand(bytes, bytes + length, data + 6, target, sizeof(target) - 1) < 0 || !host_is_name(target))
			continue;
		memcpy(target + strlen(target), ".", 2);
		add_addresses(a, target,
			      (struct name_record){.priority = get16(data), .weight = get16(data + 2), .port = get16(data + 4)});
	}
}

void name_look_up(struct name_answer *a)
{
	struct parser parser = {0};

	if (!name_is_srv(a->name))
		add_addresses(a, a->name, (struct name_record){0});
	else if (load_parser(&parser))
		add_targets(&parser, a);
	else
		a->error = "libresolv.so.2 cannot be loaded";
	if (!a->error && !a->count)
		a->error = "it has no address";
}
