/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/page/guard.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "control/base/base64.h"
#include "control/base/cleanup.h"
#include "raft/transport/address.h"

int guard_read_address(const char *text, bool *is_loopback, struct error *error)
{
	struct address address;

	if (raft_address_parse(text, &address) || !address.numeric)
		return error_set(
		    error, -EINVAL,
		    "--page-addr %.100s: not an address and a port: 127.0.0.1:9324 is one", text);
	if (address.sockaddr.ss_family == AF_INET)
		*is_loopback =
		    ntohl(((const struct sockaddr_in *)&address.sockaddr)->sin_addr.s_addr) >> 24 ==
		    127;
	else
		*is_loopback = IN6_IS_ADDR_LOOPBACK(
		    &((const struct sockaddr_in6 *)&address.sockaddr)->sin6_addr);
	return 0;
}

int guard_read_token(char *text, const char *what, struct error *error)
{
	const size_t length = strcspn(text, "\r\n");

	if (text[length + strspn(text + length, "\r\n")] == '\0' &&
	    length >= GUARD_TOKEN_LENGTH_MIN && length <= GUARD_TOKEN_LENGTH_MAX &&
	    strcspn(text, " \t") >= length) {
		text[length] = '\0';
		return 0;
	}
	return error_set(error, -EINVAL,
			 "--page-token-file %.200s: it is to hold one line of %d to %d characters, "
			 "without spaces: \"openssl rand -hex 16\" makes one",
			 what, GUARD_TOKEN_LENGTH_MIN, GUARD_TOKEN_LENGTH_MAX);
}

/* Without its port: an address, or localhost. */
static bool is_own_name(const char *host)
{
	char name[INET6_ADDRSTRLEN + 2];
	unsigned char address[sizeof(struct in6_addr)];
	const size_t length = *host == '[' ? strcspn(host, "]") : strcspn(host, ":");

	if (length >= sizeof(name))
		return false;
	snprintf(name, sizeof(name), "%.*s", (int)length, host);
	return !strcasecmp(name, "localhost") || inet_pton(AF_INET, name, address) == 1 ||
	       (*name == '[' && inet_pton(AF_INET6, name + 1, address) == 1);
}

static bool is_same_site(const char *origin, const char *host)
{
	const char *name = strstr(origin, "://");

	return name && !strcasecmp(name + 3, host);
}

static bool is_token(const char *token, const char *text, size_t length)
{
	return length == strlen(token) && !CRYPTO_memcmp(token, text, length);
}

/* As browsers send it that were asked for name and password, whatever the name; or by itself. */
static bool has_token(const char *token, const char *authorization)
{
	static const char basic[] = "Basic ", bearer[] = "Bearer ";
	AUTO_FREE uint8_t *pair = NULL;
	const char *colon;
	size_t size, bad;

	if (!authorization)
		return false;
	if (!strncasecmp(authorization, bearer, sizeof(bearer) - 1)) {
		authorization += sizeof(bearer) - 1;
		return is_token(token, authorization, strlen(authorization));
	}
	if (strncasecmp(authorization, basic, sizeof(basic) - 1) != 0)
		return false;
	authorization += sizeof(basic) - 1;
	if (base64_decode(authorization, strlen(authorization), &pair, &size, &bad))
		return false;
	colon = memchr(pair, ':', size);
	return colon && is_token(token, colon + 1, size - (size_t)(colon + 1 - (const char *)pair));
}

enum guard_answer guard_check(const struct guard *guard, const char *host, const char *origin,
			      const char *authorization)
{
	if (!host || (origin && !is_same_site(origin, host)))
		return GUARD_FOREIGN;
	if (guard->token)
		return has_token(guard->token, authorization) ? GUARD_WELCOME : GUARD_NO_TOKEN;
	return guard->has_certificates || is_own_name(host) ? GUARD_WELCOME : GUARD_FOREIGN;
}
