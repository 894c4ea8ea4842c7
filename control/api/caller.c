/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/api/caller.h"

#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <openssl/x509.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control/api/printable.h"
#include "control/base/cleanup.h"

#define NO_LOGIN ((uid_t) - 1)

enum { NAME_BYTES = API_CALLER_BYTES - sizeof(" at ") - INET6_ADDRSTRLEN, USER_BYTES = 48 };

_Static_assert(NAME_BYTES > ub_common_name, "any name in ASCII fits");
_Static_assert(API_CALLER_BYTES >= USER_BYTES + sizeof(" on ") + HOST_NAME_MAX, "a user and a node fit");

static void format_address(const struct sockaddr_storage *address, char text[INET6_ADDRSTRLEN])
{
	static const char mapped[] = "::ffff:";
	const size_t length = strlen(mapped);

	if (getnameinfo((const struct sockaddr *)address, sizeof(*address), text, INET6_ADDRSTRLEN, NULL, 0, NI_NUMERICHOST))
		snprintf(text, INET6_ADDRSTRLEN, "an unknown address");
	if (!strncmp(text, mapped, length) && strchr(text, '.'))
		memmove(text, text + length, strlen(text + length) + 1);
}

static void read_common_name(const X509 *certificate, char name[NAME_BYTES])
{
	const X509_NAME *subject = X509_get_subject_name(certificate);
	const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
	unsigned char *text = NULL;
	size_t length = 0;
	int size = 0;

	if (at >= 0)
		size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
	for (int i = 0; i < size && length < NAME_BYTES - 1; i++)
		name[length++] = (char)(text[i] ?: '?');
	name[length] = '\0';
	api_make_printable(name);
	OPENSSL_free(text);
}

void api_caller_of_certificate(const STACK_OF(X509) * chain, const struct sockaddr_storage *address, struct api_caller *caller)
{
	char name[NAME_BYTES] = "", host[INET6_ADDRSTRLEN];

	*caller = (struct api_caller){.rights.role = API_ROLE_ADMIN};
	format_address(address, host);
	if (chain) {
		caller->has_certificate = true;
		read_common_name(sk_X509_value(chain, 0), name);
		api_rights_read(chain, &caller->rights);
	}
	snprintf(caller->name, sizeof(caller->name), "%s%s%s", name, *name ? " at " : "", host);
}

/* Who has logged in, before any sudo or su. The kernel answers from memory. */
static uid_t login_of(pid_t pid)
{
	AUTO_FILE FILE *file = NULL;
	char path[48], text[16];

	snprintf(path, sizeof(path), "/proc/%d/loginuid", pid);
	file = fopen(path, "re");
	if (!file || !fgets(text, sizeof(text), file))
		return NO_LOGIN;
	return (uid_t)strtoul(text, NULL, 10);
}

/* By numbers, because a user's name may take a directory server. */
static void name_local_user(const struct ucred *peer, char name[API_CALLER_BYTES])
{
	const uid_t login = login_of(peer->pid);
	char user[USER_BYTES] = "root", node[HOST_NAME_MAX + 1] = "";

	if (peer->uid)
		snprintf(user, sizeof(user), "uid %u", peer->uid);
	if (login != NO_LOGIN && login != peer->uid)
		snprintf(user + strlen(user), sizeof(user) - strlen(user), " (login uid %u)", login);
	gethostname(node, sizeof(node) - 1);
	api_make_printable(node);
	snprintf(name, API_CALLER_BYTES, "%s on %s", user, node);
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
	else
		name_local_user(&peer, caller->name);
}
