/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/api/caller.h"

#include <netdb.h>
#include <netinet/in.h>
#include <openssl/x509.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

_Static_assert(API_CALLER_BYTES >= ub_common_name + sizeof(" at ") + INET6_ADDRSTRLEN, "a name and an address fit");

static void format_address(const struct sockaddr_storage *address, char text[INET6_ADDRSTRLEN])
{
	static const char mapped[] = "::ffff:";
	const size_t length = strlen(mapped);

	if (getnameinfo((const struct sockaddr *)address, sizeof(*address), text, INET6_ADDRSTRLEN, NULL, 0, NI_NUMERICHOST))
		snprintf(text, INET6_ADDRSTRLEN, "an unknown address");
	if (!strncmp(text, mapped, length) && strchr(text, '.'))
		memmove(text, text + length, strlen(text + length) + 1);
}

/* It goes to terminals and logs, so each character but printable ASCII becomes '?'. */
static void read_common_name(const X509 *certificate, char name[ub_common_name + 1])
{
	const X509_NAME *subject = X509_get_subject_name(certificate);
	const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
	unsigned char *text = NULL;
	size_t length = 0;
	int size = 0;

	if (at >= 0)
		size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
	for (int i = 0; i < size && length < ub_common_name; i++) {
		const bool continues_character = (text[i] & 0xc0) == 0x80;

		if (text[i] >= ' ' && text[i] <= '~')
			name[length++] = (char)text[i];
		else if (!continues_character)
			name[length++] = '?';
	}
	name[length] = '\0';
	OPENSSL_free(text);
}

void api_caller_of_certificate(const STACK_OF(X509) * chain, const struct sockaddr_storage *address, struct api_caller *caller)
{
	char name[ub_common_name + 1] = "", host[INET6_ADDRSTRLEN];

	*caller = (struct api_caller){.rights.role = API_ROLE_ADMIN};
	format_address(address, host);
	if (chain) {
		read_common_name(sk_X509_value(chain, 0), name);
		api_rights_read(chain, &caller->rights);
	}
	snprintf(caller->name, sizeof(caller->name), "%s%s%s", name, *name ? " at " : "", host);
}

void api_caller_of_socket(int fd, struct api_caller *caller)
{
	struct sockaddr_storage address = {0};
	socklen_t address_size = sizeof(address);
	struct ucred peer;
	socklen_t peer_size = sizeof(peer);

	*caller = (struct api_caller){.rights.role = API_ROLE_ADMIN};
	if (!getpeername(fd, (struct sockaddr *)&address, &address_size) && address.ss_family != AF_UNIX)
		api_caller_of_certificate(NULL, &address, caller);
	else if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &peer_size))
		snprintf(caller->name, sizeof(caller->name), "a local user");
	else if (peer.uid == 0)
		snprintf(caller->name, sizeof(caller->name), "root");
	else
		snprintf(caller->name, sizeof(caller->name), "uid %u", peer.uid); /* its name may take a directory server */
}
