/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_API_CALLER_H
#define FL_CONTROL_API_CALLER_H
/* Who is at the other end of a connection. Nothing here blocks. */
#include <openssl/types.h>
#include <sys/socket.h>

#include "control/api/api_limits.h"

struct api_caller {
	char name[API_CALLER_BYTES]; /* as api_request_caller has it */
};

/* Of a connected socket without TLS. */
void api_caller_of_socket(int fd, struct api_caller *caller);
/* certificate: which the CA has signed. NULL: none was asked for. */
void api_caller_of_certificate(const X509 *certificate, const struct sockaddr_storage *address, struct api_caller *caller);
#endif
