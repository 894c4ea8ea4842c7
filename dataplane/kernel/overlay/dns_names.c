// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/overlay/dns_names.h"

#include <bpf/bpf.h>
#include <stdlib.h>
#include <string.h>

/* "api.v1" is "\3api\2v1". False: it is too long for the table. */
static bool write_key(uint32_t vni, const char *name, struct fl_dns_key *key)
{
	uint8_t *length = key->name;

	*key = (struct fl_dns_key){.vni = vni};
	if (strlen(name) + 2 > sizeof(key->name))
		return false;
	for (uint8_t *at = length + 1; *name; name++, at++)
		if (*name == '.') {
			length = at;
		} else {
			*at = (uint8_t)*name;
			++*length;
		}
	return true;
}

void dns_name_read(const struct fl_dns_key *key, char name[FL_DNS_NAME])
{
	const uint8_t *at = key->name;
	char *end = name;

	while (*at && at + *at < key->name + sizeof(key->name)) {
		if (end != name)
			*end++ = '.';
		memcpy(end, at + 1, *at);
		end += *at;
		at += *at + 1;
	}
	*end = 0;
}

void dp_dns_set_name(struct dp_dns *dns, const struct dp_name *name)
{
	struct fl_dns_name value = {.count = name->address_count};
	struct fl_dns_key key;

	if (!write_key(name->vni, name->name, &key))
		return;
	for (uint32_t i = 0; i < value.count && value.count <= FL_DNS_ADDRESSES; i++)
		value.addresses_be[i] = name->addresses[i].s_addr;
	if (name->prefix6.length && value.count > FL_DNS_ADDRESSES6)
		value.count |= FL_DNS_TOO_MANY6;
	else if (name->prefix6.length)
		memcpy(value.addresses_be + FL_DNS_ADDRESSES6, name->prefix6.bytes, sizeof(name->prefix6.bytes));
	/* No room: the agent answers, and nobody what was there before. */
	if (bpf_map_update_elem(dns_names_map(dns), &key, &value, BPF_ANY))
		bpf_map_delete_elem(dns_names_map(dns), &key);
}

void dp_dns_remove_name(struct dp_dns *dns, uint32_t vni, const char *name)
{
	struct fl_dns_key key;

	if (write_key(vni, name, &key))
		bpf_map_delete_elem(dns_names_map(dns), &key);
}

void dp_dns_keep_names(struct dp_dns *dns,
		       bool (*stays)(void *context, uint32_t vni, const char *name), void *context)
{
	const int map = dns_names_map(dns);
	struct fl_dns_key key, next;
	int end = bpf_map_get_next_key(map, NULL, &key);

	/* The next one is asked for first: after a key that is gone the kernel begins anew. */
	while (!end) {
		char name[FL_DNS_NAME];

		end = bpf_map_get_next_key(map, &key, &next);
		dns_name_read(&key, name);
		if (!stays(context, key.vni, name))
			bpf_map_delete_elem(map, &key);
		key = next;
	}
}
