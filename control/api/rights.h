/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_API_RIGHTS_H
#define FL_CONTROL_API_RIGHTS_H
/*
 * What a client's certificate allows (docs/remote.md). Pure.
 *
 * A limit is the certificate's comment, marked critical. OpenSSL refuses such a certificate unless it is told otherwise, so
 * none that worked before has a limit, a daemon that knows no limits lets none in, and none can sign another.
 *
 *   nsComment = critical, fairlead-limit:read
 *   nsComment = critical, fairlead-limit:servers=web,api
 */
#include <openssl/x509.h>
#include <stdbool.h>

#include "control/api/api_limits.h"

#define API_LIMIT_EXTENSION NID_netscape_comment

/* Bits, for the table in gate.c. A zeroed struct grants nothing. */
enum api_role {
	API_ROLE_NOBODY = 0,
	API_ROLE_READER = 1,
	API_ROLE_REGISTRAR = 2, /* of the servers of some services */
	API_ROLE_ADMIN = 4,
};

struct api_rights {
	enum api_role role;
	const char *flaw;               /* of NOBODY: what is wrong with the limit. Static */
	char services[API_LIMIT_BYTES]; /* of a REGISTRAR: "web,api" */
};

/* chain: as TLS has verified it, the client's own certificate first. */
void api_rights_read(const STACK_OF(X509) * chain, struct api_rights *rights);
bool api_rights_cover(const struct api_rights *rights, const char *service);
#endif
