/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/node_record.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/json_auto.h"

#define FILE_NAME "node.json"

static void copy_text(const json_t *object, const char *key, char *out, size_t size)
{
	const char *text = json_text(object, key);

	snprintf(out, size, "%s", text && strlen(text) < size ? text : "");
}

/* False: it is there, and is none. */
static bool read_address(const json_t *object, const char *key, struct in_addr *out)
{
	const char *text = json_text(object, key);

	return !text || !*text || inet_pton(AF_INET, text, out) == 1;
}

static void print_address(struct ip_address address, char text[INET6_ADDRSTRLEN])
{
	snprintf(text, INET6_ADDRSTRLEN, "%s", ip_address_is_set(address) ? ip_address_text(address).text : "");
}

static bool decode(const json_t *json, struct node_record *r)
{
	const json_t *managers = json_object_get(json, "managers"), *item;
	const char *data_path = json_text(json, "data_path");
	struct ip_address address;
	size_t i;

	copy_text(json, "id", r->id, sizeof(r->id));
	copy_text(json, "listen", r->addresses.listen, sizeof(r->addresses.listen));
	copy_text(json, "advertise", r->addresses.advertise, sizeof(r->addresses.advertise));
	copy_text(json, "host", r->addresses.host, sizeof(r->addresses.host));
	r->addresses.own = json_is_true(json_object_get(json, "own"));
	r->gateway_created = json_number_or(json, "gateway_created", 0);
	json_array_foreach (managers, i, item) {
		const char *text = json_string_value(item);

		if (text && strlen(text) < NODE_ADDRESS_SIZE &&
		    r->manager_count < NODE_MANAGERS_MAX)
			strcpy(r->managers[r->manager_count++], text);
	}
	if (data_path && ip_address_parse(data_path, &address) && ip_address_is6(address)) {
		addresses_set_data_path(&r->addresses, address);
		return true;
	}
	return read_address(json, "data_path", &r->addresses.data_path) &&
	       read_address(json, "tunnel", &r->addresses.tunnel);
}

int node_record_read(const char *state, struct node_record *record, struct error *error)
{
	AUTO_FREE char *path = NULL, *bytes = NULL;
	AUTO_JSON json_t *json = NULL;
	size_t length;
	int rc;

	*record = (struct node_record){0};
	if (asprintf(&path, "%s/" FILE_NAME, state) < 0)
		return -ENOMEM;
	rc = durable_read(path, 1 << 20, &bytes, &length);
	if (rc == -ENOENT)
		return rc;
	if (rc)
		return error_set(error, rc, "cannot read %s: %s", path, strerror(-rc));
	json = json_loadb(bytes, length, 0, NULL);
	if (json_is_object(json) && decode(json, record))
		return 0;
	*record = (struct node_record){0};
	return error_set(error, -EBADMSG, "%s is damaged: the node goes on without it", path);
}

int node_record_write(const char *state, const struct node_record *record, struct error *error)
{
	char data_path[INET6_ADDRSTRLEN], tunnel[INET6_ADDRSTRLEN];
	AUTO_JSON json_t *json = NULL, *managers = json_array();
	AUTO_FREE char *text = NULL;
	int rc;

	for (unsigned int i = 0; i < record->manager_count; i++)
		json_array_append_new(managers, json_string(record->managers[i]));
	print_address(addresses_data_path(&record->addresses), data_path);
	print_address(ip_address_of4(record->addresses.tunnel), tunnel);
	json = json_pack("{s:s, s:s, s:s, s:b, s:s, s:s, s:I, s:O}", "listen",
			 record->addresses.listen, "advertise", record->addresses.advertise, "host",
			 record->addresses.host, "own", record->addresses.own, "data_path",
			 data_path, "tunnel", tunnel, "gateway_created",
			 (json_int_t)record->gateway_created, "managers", managers);
	if (json && *record->id)
		json_object_set_new(json, "id", json_string(record->id));
	text = json ? json_dumps(json, JSON_INDENT(1)) : NULL;
	rc = text ? durable_write(state, FILE_NAME, text, strlen(text), 0600) : -ENOMEM;
	return rc ? error_set(error, rc, "cannot write %s/" FILE_NAME ": %s", state, strerror(-rc))
		  : 0;
}
