/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_HOST_PORT_H
#define FL_CONTROL_BASE_HOST_PORT_H
/* A server as users write it: HOST, HOST:PORT, [IPV6] or [IPV6]:PORT, where HOST is an address or a name in DNS. Pure. */
#include <stdbool.h>
#include <stdint.h>

enum { HOST_SIZE = 255 };

struct host_port {
	char host[HOST_SIZE]; /* an address in its shortest form, or a name in small letters */
	uint16_t port;        /* 0: none */
};

struct host_port_text {
	char text[HOST_SIZE + sizeof("[]:65535")];
};

/* By RFC 1035, section 2.3.4. The last label begins with a letter, so a mistyped address is no name. */
bool host_is_name(const char *text);
bool host_port_parse(const char *text, struct host_port *out);
struct host_port_text host_port_text(const struct host_port *from);
#endif
