/* SPDX-License-Identifier: BSD-2-Clause */
#include "perf/load_target.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const struct {
	const char *prefix, *port;
} schemes[] = {[LOAD_HTTP] = {"http://", "80"},
	       [LOAD_HTTPS] = {"https://", "443"},
	       [LOAD_TCP] = {"tcp://", NULL},
	       [LOAD_UDP] = {"udp://", NULL}};

static const char forms[] = "a target is a URL or HOST:PORT, with an IPv6 address in brackets";

bool load_target_is_printable(const char *text)
{
	while ((unsigned char)*text > ' ' && *text != 0x7f)
		text++;
	return !*text;
}

static const char *take_port(struct load_target *target, const char *port)
{
	const unsigned long number = strtoul(port, NULL, 10);

	if (port[strspn(port, "0123456789")] || !number || number > 65535)
		return "the port must be 1 to 65535";
	snprintf(target->port, sizeof(target->port), "%lu", number);
	return NULL;
}

static const char *split_authority(struct load_target *target, const char *default_port)
{
	const bool bracket = *target->authority == '[';
	const char *host = target->authority + bracket;
	const size_t length = strcspn(host, bracket ? "]" : ":");
	const char *rest = host + length;

	if (strchr(host, '@'))
		return "a URL cannot hold a user; use --header 'Authorization: ...'";
	if (!length || (bracket && *rest++ != ']'))
		return forms;
	memcpy(target->host, host, length);
	if (*rest == ':' && !strchr(rest + 1, ':'))
		return take_port(target, rest + 1);
	return *rest || !default_port ? forms : take_port(target, default_port);
}

const char *load_target_parse(struct load_target *target, const char *text)
{
	const size_t head = strcspn(text, "=/?");
	const bool named = text[head] == '=';
	const char *place = named ? text + head + 1 : text, *default_port = NULL;
	size_t length;

	*target = (struct load_target){.protocol = LOAD_HTTP};
	snprintf(target->name, sizeof(target->name), "%.*s", (int)(named ? head : strlen(text)), text);
	if (!*target->name || !load_target_is_printable(place))
		return forms;
	if (!strncasecmp(place, "h2://", 5) || !strncasecmp(place, "h2c://", 6))
		return LOAD_NO_HTTP2;
	for (enum load_protocol p = LOAD_HTTP; p <= LOAD_UDP; p++)
		if (!strncasecmp(place, schemes[p].prefix, strlen(schemes[p].prefix))) {
			target->protocol = p;
			default_port = schemes[p].port;
			place += strlen(schemes[p].prefix);
			break;
		}
	length = strcspn(place, "/?#");
	if (length && !strncmp(place + length - 1, "://", 3))
		return "the scheme must be http, https, tcp or udp";
	if (length >= sizeof(target->authority) || strlen(place + length) >= sizeof(target->path) - 1)
		return "the URL is too long";
	memcpy(target->authority, place, length);
	place += length;
	snprintf(target->path, sizeof(target->path), "%s%.*s", *place == '?' ? "/" : "", (int)strcspn(place, "#"), place);
	if (*target->path && !load_target_is_http(target))
		return "an echo target has no path";
	return split_authority(target, default_port);
}

const char *load_target_resolve(struct load_target *target)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *found;
	const int rc = getaddrinfo(target->host, target->port, &hints, &found);

	if (rc)
		return gai_strerror(rc);
	memcpy(&target->address, found->ai_addr, found->ai_addrlen);
	target->address_size = found->ai_addrlen;
	freeaddrinfo(found);
	return NULL;
}
