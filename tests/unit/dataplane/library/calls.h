/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_DATAPLANE_LIBRARY_CALLS_H
#define FL_TESTS_UNIT_DATAPLANE_LIBRARY_CALLS_H
/* What the library's tests share. Their machine: eth0 10.0.0.1/24 and 2001:db8::1/64, with a default route. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdlib.h>

#include "dataplane/library/fairlead.h"
#include "tests/unit/alone.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define MACHINE                                                                                            \
	"set -e; ip link set lo up; ip link add eth0 up type veth peer name peer0; ip link set peer0 up; " \
	"ip address add 10.0.0.1/24 dev eth0; ip address add 2001:db8::1/64 dev eth0 nodad; ip route add default via 10.0.0.254"

#define WORKS(call)                                            \
	do {                                                   \
		if ((call) < 0)                                \
			fail_msg("%s", fairlead_last_error()); \
	} while (0)
#define FAILS(call, code, text)                                                       \
	do {                                                                          \
		assert_int_equal(call, -(code));                                      \
		if (!strstr(fairlead_last_error(), text))                             \
			fail_msg("\"%s\" lacks \"%s\"", fairlead_last_error(), text); \
	} while (0)

static inline struct fairlead_address address(const char *text)
{
	struct fairlead_address parsed;

	fairlead_address_parse(text, &parsed);
	return parsed;
}

#define SERVER(text, ...)       {.size = sizeof(struct fairlead_backend), .address = address(text), __VA_ARGS__}
#define NODE(called, text, ...) {.size = sizeof(struct fairlead_node), .name = (called), .vtep = address(text), __VA_ARGS__}

/* A service with one TCP port. */
static inline int set_service(struct fairlead *lb, const char *name, uint16_t published, const char *options,
			      const struct fairlead_backend *backends, size_t count)
{
	const struct fairlead_port port = {.size = sizeof(port), .published = published};
	const struct fairlead_service service = {.size = sizeof(service),
						 .name = name,
						 .ports = &port,
						 .port_count = 1,
						 .backends = backends,
						 .backend_count = count,
						 .options = options};

	return fairlead_service_set(lb, &service);
}
#endif
