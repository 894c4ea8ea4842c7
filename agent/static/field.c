/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/static/field.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "lbtables/lb_limits.h"
#include "lbtables/lb_types.h"

int mesh_field_port(const struct json_place *place, uint16_t *port)
{
	static const struct json_range range = {.min = 1, .max = UINT16_MAX, .noun = "a port"};
	int64_t number;
	int rc = json_place_integer(place, &range, &number);

	if (rc == 0)
		*port = (uint16_t)number;
	return rc;
}

int mesh_field_mtu(const struct json_place *place, uint32_t *mtu)
{
	static const struct json_range range = {
	    .min = LB_MTU_MIN + LB_OUTER_LEN, .max = UINT16_MAX, .noun = "an uplink's MTU"};
	int64_t number;
	int rc = json_place_integer(place, &range, &number);

	if (rc == 0)
		*mtu = (uint32_t)number;
	return rc;
}

int mesh_field_name(const struct json_place *place, char name[MESH_NAME_MAX])
{
	const char *text;
	size_t i;
	int rc = json_place_string(place, &text);

	if (rc < 0)
		return rc;
	if (mesh_name_fault(text))
		return json_place_error(place, -EINVAL, "\"%s\" %s", json_shown(text).text, mesh_name_fault(text));
	i = strlen(text);
	if (i >= MESH_NAME_MAX)
		return json_place_error(place, -EINVAL,
					"\"%s\" has %zu characters; a name has at most %d",
					json_shown(text).text, i, MESH_NAME_MAX - 1);
	memcpy(name, text, i + 1);
	return 0;
}

int mesh_field_interface(const struct json_place *place, char name[IF_NAMESIZE])
{
	const char *text, *fault;
	int rc = json_place_string(place, &text);

	if (rc < 0)
		return rc;
	fault = mesh_interface_fault(text);
	if (fault)
		return json_place_error(place, -EINVAL, "\"%s\" %s", json_shown(text).text, fault);
	memcpy(name, text, strlen(text) + 1);
	return 0;
}

int mesh_field_address(const struct json_place *place, struct in_addr *address)
{
	struct in_addr parsed;
	const char *text, *fault;
	int rc = json_place_string(place, &text);

	if (rc < 0)
		return rc;
	if (strchr(text, ':'))
		return json_place_error(place, -EINVAL,
					"\"%s\": IPv6 is not supported here; use an IPv4 address",
					json_shown(text).text);
	if (inet_pton(AF_INET, text, &parsed) != 1)
		return json_place_error(
		    place, -EINVAL,
		    "\"%s\" is not an IPv4 address; write four numbers, such as "
		    "\"192.0.2.10\"",
		    json_shown(text).text);
	fault = mesh_address_fault(parsed);
	if (fault)
		return json_place_error(place, -EINVAL, "%s %s", text, fault);
	*address = parsed;
	return 0;
}

int mesh_field_any_address(const struct json_place *place, struct ip_address *address)
{
	const bool ipv6 = json_is_string(place->value) && strchr(json_string_value(place->value), ':');
	struct in6_addr in6 = {0};
	struct in_addr in = {0};
	const int rc = ipv6 ? mesh_field_address6(place, &in6) : mesh_field_address(place, &in);

	if (rc == 0)
		*address = ipv6 ? ip_address_of6(in6) : ip_address_of4(in);
	return rc;
}

int mesh_field_server_address(const struct json_place *place, struct ip_address *address)
{
	const char *text = json_string_value(place->value) ?: "", *colon = strchr(text, ':');
	struct ip_address parsed;

	if ((colon && !strchr(colon + 1, ':')) || strstr(text, "]:"))
		return json_place_error(place, -EINVAL, "\"%s\" has a port; give that as \"port\": NUMBER",
					json_shown(text).text);
	if (!ip_address_parse(text, &parsed) || !ip_address_is_loopback(parsed))
		return mesh_field_any_address(place, address);
	*address = parsed;
	return 0;
}

static int hex_digit(char digit)
{
	if (!isxdigit((unsigned char)digit))
		return -1;
	return isdigit((unsigned char)digit) ? digit - '0'
					     : tolower((unsigned char)digit) - 'a' + 10;
}

/* A pair of digits, or -1. Never looks past the end of the text. */
static int hex_byte(const char *text)
{
	const int high = hex_digit(text[0]), low = high < 0 ? -1 : hex_digit(text[1]);

	return low < 0 ? -1 : high << 4 | low;
}

static bool parse_mac(const char *text, uint8_t mac[ETH_ALEN])
{
	if (strlen(text) != 3 * ETH_ALEN - 1)
		return false;
	for (int i = 0; i < ETH_ALEN; i++) {
		const int byte = hex_byte(text + 3 * i);
		if (byte < 0 || text[3 * i + 2] != (i < ETH_ALEN - 1 ? ':' : '\0'))
			return false;
		mac[i] = (uint8_t)byte;
	}
	return true;
}

int mesh_field_address6(const struct json_place *place, struct in6_addr *address)
{
	struct in6_addr read;
	const char *text;
	const int rc = json_place_string(place, &text);

	if (rc < 0)
		return rc;
	if (ip_text_has_port(text))
		return json_place_error(place, -EINVAL,
					"\"%s\" has a port; write the address alone, and the port under its own key",
					json_shown(text).text);
	if (inet_pton(AF_INET6, text, &read) != 1)
		return json_place_error(place, -EINVAL, "\"%s\" is not an IPv6 address like \"2001:db8::1\"", json_shown(text).text);
	if (mesh_address6_fault(&read))
		return json_place_error(place, -EINVAL, "\"%s\" %s", json_shown(text).text, mesh_address6_fault(&read));
	*address = read;
	return 0;
}

int mesh_field_any_addresses(const struct json_place *place, struct in_addr **addresses, uint32_t *count,
			     struct mesh_addresses6 *addresses6)
{
	size_t items = 0;
	int rc = json_place_array(place, 0, UINT32_MAX, &items);

	if (rc == 0)
		rc = json_place_room(place, items, sizeof(**addresses), addresses);
	if (rc == 0)
		rc = json_place_room(place, items, sizeof(*addresses6->at), &addresses6->at);
	for (size_t i = 0; i < items && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);

		if (json_is_string(item.value) && strchr(json_string_value(item.value), ':'))
			rc = mesh_field_address6(&item, &addresses6->at[addresses6->count++]);
		else
			rc = mesh_field_address(&item, &(*addresses)[(*count)++]);
	}
	return rc;
}

int mesh_field_families(const struct json_place *place, uint8_t *families)
{
	static const char *const names[] = {"ipv4", "ipv6", NULL};
	size_t count = 0;
	int rc = json_place_array(place, 1, 2, &count);

	for (size_t i = 0; i < count && rc == 0; i++) {
		const struct json_place item = json_place_item(place, i);
		unsigned int family = 0;

		rc = json_place_choice(&item, names, &family);
		*families |= (uint8_t)(1U << family);
	}
	return rc;
}

int mesh_field_mac(const struct json_place *place, uint8_t mac[ETH_ALEN])
{
	uint8_t parsed[ETH_ALEN];
	const char *text, *fault;
	int rc = json_place_string(place, &text);

	if (rc < 0)
		return rc;
	if (!parse_mac(text, parsed))
		return json_place_error(
		    place, -EINVAL,
		    "\"%s\" is not a MAC address; write six pairs of hex digits, "
		    "such as \"02:42:0a:01:01:02\"",
		    json_shown(text).text);
	fault = mesh_mac_fault(parsed);
	if (fault)
		return json_place_error(place, -EINVAL, "%s %s", text, fault);
	memcpy(mac, parsed, ETH_ALEN);
	return 0;
}

int mesh_field_key(const struct json_place *place, uint8_t key[16])
{
	uint8_t parsed[16];
	const char *text;
	int rc = json_place_string(place, &text), byte = 0;
	size_t length;

	if (rc < 0)
		return rc;
	length = strlen(text);
	for (size_t i = 0; i < sizeof(parsed) && length == 2 * sizeof(parsed) && byte >= 0; i++) {
		byte = hex_byte(text + 2 * i);
		parsed[i] = (uint8_t)byte;
	}
	/* The key is a secret: messages end up in logs and do not repeat it. */
	if (length != 2 * sizeof(parsed) || byte < 0)
		return json_place_error(place, -EINVAL,
					"has %zu characters%s; must be exactly 32 hex digits "
					"(make one with: openssl rand -hex 16)",
					length, byte < 0 ? ", not all of them hex digits" : "");
	memcpy(key, parsed, sizeof(parsed));
	return 0;
}

struct host_port_text mesh_field_backend(const json_t *backend)
{
	struct host_port at = {0};

	(void)host_port_parse(json_string_value(json_object_get(backend, "address")) ?: "", &at);
	at.port = (uint16_t)json_integer_value(json_object_get(backend, "port"));
	return host_port_text(&at);
}

int mesh_field_setting(const struct json_place *place, uint16_t weight_min, struct static_backend *backend)
{
	const struct json_range weight_range = {
	    .min = weight_min,
	    .max = LB_WEIGHT_MAX,
	    .noun = "a weight",
	    .hint = " (and state \"drain\" for no new flows)",
	};
	const struct json_place weight_place = json_place_member(place, "weight");
	const struct json_place state_place = json_place_member(place, "state");
	int64_t weight = 1;
	unsigned int state = DP_ACTIVE;
	int rc = 0;

	if (json_place_given(&weight_place))
		rc = json_place_integer(&weight_place, &weight_range, &weight);
	if (rc == 0 && json_place_given(&state_place))
		rc = json_place_choice(&state_place, mesh_state_names, &state);
	if (rc < 0)
		return rc;
	backend->weight = backend->file_weight = (uint16_t)weight;
	backend->state = backend->file_state = (enum dp_state)state;
	return 0;
}
