// SPDX-License-Identifier: BSD-2-Clause
#include "control/base/host_port.h"

#include <ctype.h>
#include <stdlib.h>

#include "lbtables/ip_address.h"

bool host_is_name(const char *text)
{
	const char *at = text, *label = text;

	for (; *at; at += *at == '.') {
		for (label = at; isalnum((unsigned char)*at) || *at == '-' || *at == '_';)
			at++;
		if (at == label || at - label > 63 || at - text > 253)
			return false;
	}
	return isalpha((unsigned char)*label);
}

bool host_port_parse(const char *text, struct host_port *out)
{
	const bool brackets = *text == '[';
	struct ip_address address;
	const size_t length = ip_address_parse(text, &address) ? strlen(text) : strcspn(text + brackets, brackets ? "]" : ":");
	const char *rest = text + brackets + length;
	unsigned long port = 0;

	if (length >= sizeof(out->host) || (brackets && *rest++ != ']'))
		return false;
	if (*rest == ':' && !rest[1 + strspn(rest + 1, "0123456789")])
		port = strtoul(rest + 1, NULL, 10);
	if (*rest && (!port || port > UINT16_MAX))
		return false;
	*out = (struct host_port){.port = (uint16_t)port};
	for (size_t i = 0; i < length; i++)
		out->host[i] = (char)tolower((unsigned char)text[brackets + i]);
	if (!ip_address_parse(out->host, &address))
		return !brackets && host_is_name(out->host);
	snprintf(out->host, sizeof(out->host), "%s", ip_address_text(address).text);
	return true;
}

struct host_port_text host_port_text(const struct host_port *from)
{
	struct host_port_text made;

	snprintf(made.text, sizeof(made.text),
		 !from->port               ? "%s%.0u"
		 : strchr(from->host, ':') ? "[%s]:%u"
					   : "%s:%u",
		 from->host, from->port);
	return made;
}
