/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_API_CALLER_H
#define FL_CONTROL_API_CALLER_H
/* Who is at the other end of a connection. Nothing here blocks. */
#include <sys/socket.h>

#include "control/api/rights.h"

struct api_caller {
	char name[API_CALLER_BYTES]; /* as api_request_caller has it */
	struct api_rights rights;
	bool has_certificate;
};

/* Of a connected socket without TLS. */
void api_caller_of_socket(int fd, struct api_caller *caller);
/* chain: as api_rights_read takes it. NULL: the server asks for no certificate, and so has no limits. */
void api_caller_of_certificate(const STACK_OF(X509) * chain, const struct sockaddr_storage *address, struct api_caller *caller);
#endif
