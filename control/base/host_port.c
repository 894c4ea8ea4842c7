// SPDX-License-Identifier: BSD-2-Clause
#include "control/base/host_port.h"

#include <ctype.h>
#include <stdlib.h>

#include "lbtables/ip_address.h"

bool host_is_name(const char *text)
{
	const char *at = text, *label = text;

	while (*at) {
		label = at;
		while (isalnum((unsigned char)*at) || *at == '-' || *at == '_')
			at++;
		if (at == label || at - label > 63 || at - text > 253)
			return false;
		if (*at == '.')
			at++;
	}
	return isalpha((unsigned char)*label);
}

/* text: empty, which gives 0, or :PORT. */
static bool parse_port(const char *text, uint16_t *port)
{
	unsigned long number = 0;

	if (*text) {
		const char *digits = text + 1;

		if (*text != ':' || digits[strspn(digits, "0123456789")])
			return false;
		number = strtoul(digits, NULL, 10);
		if (!number || number > UINT16_MAX)
			return false;
	}
	*port = (uint16_t)number;
	return true;
}

bool host_port_parse(const char *text, struct host_port *out)
{
	const bool brackets = *text == '[';
	const char *host = brackets ? text + 1 : text;
	size_t length = strcspn(host, brackets ? "]" : ":");
	struct ip_address address;
	const char *rest;
	uint16_t port;

	if (ip_address_parse(text, &address)) /* the colons of a bare IPv6 address begin no port */
		length = strlen(text);
	if (length >= sizeof(out->host))
		return false;
	rest = host + length;
	if (brackets) {
		if (*rest != ']')
			return false;
		rest++;
	}
	if (!parse_port(rest, &port))
		return false;
	*out = (struct host_port){.port = port};
	for (size_t i = 0; i < length; i++)
		out->host[i] = (char)tolower((unsigned char)host[i]);
	if (!ip_address_parse(out->host, &address))
		return !brackets && host_is_name(out->host);
	snprintf(out->host, sizeof(out->host), "%s", ip_address_text(address).text);
	return true;
}

struct host_port_text host_port_text(const struct host_port *from)
{
	struct host_port_text made;

	if (!from->port)
		snprintf(made.text, sizeof(made.text), "%s", from->host);
	else if (strchr(from->host, ':'))
		snprintf(made.text, sizeof(made.text), "[%s]:%u", from->host, from->port);
	else
		snprintf(made.text, sizeof(made.text), "%s:%u", from->host, from->port);
	return made;
}
