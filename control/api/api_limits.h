/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_API_API_LIMITS_H
#define FL_CONTROL_API_API_LIMITS_H
/* Every bound of the Engine API's HTTP layer. */

enum {
	/* Connections. A connection's memory (its head, and what MHD writes from) is mapped at once
	 * and used as it is needed: 32 MiB of addresses, a few pages each while they are idle. */
	API_CONNECTIONS_MAX = 512,
	API_REFUSED_MAX = 32,            /* besides, to be told that there are too many; others wait */
	API_REFUSED_MS = 2000,           /* for one of these to say something, or to make room */
	API_CONNECTION_BYTES = 64 << 10, /* request line and headers fit in less than this */
	API_BACKLOG = 65535,             /* the kernel's somaxconn is less: where it is full, connects fail */

	/* Over TCP: those that have not shown a certificate yet; one more makes a random one go. */
	API_ARRIVING_MAX = 32,
	API_HANDSHAKE_MS = 10000,
	API_FAREWELL_MS = 5000, /* for a client to take the rest, and to hang up */
	API_CALLER_BYTES = 128, /* of a certificate's common name and an address, with the NUL */
	API_LIMIT_BYTES = 1024, /* of a certificate's limit, with the NUL */

	/* Seconds. The same bound for: the next head on an idle connection, the whole of a body
	 * that is buffered, and a plain reply of which the client takes nothing. */
	API_TIMEOUT_S = 60,
	API_SWEEP_PART = 4, /* a late connection is noticed within 1/4 of the timeout */

	/* A request. */
	API_SEGMENTS_MAX = 24,                /* of a path; image names have slashes */
	API_PARAMS_MAX = 8,                   /* {names} of a route's pattern */
	API_QUERY_MAX = 512,                  /* parameters of a query; docker images/get repeats names= */
	API_BODY_BYTES_MAX = 4 << 20,         /* a config's data takes 1000 KiB, base 64 4/3 of it */
	API_LIMITED_BODY_BYTES_MAX = 4 << 10, /* with a limited certificate; it is parsed on the loop */
	API_BODY_DEPTH_MAX = 64,
	/* Parsed, an object takes 224 bytes and another value about 100. A service with 20,000 ports fits. */
	API_BODY_CONTAINERS_MAX = 1 << 17,
	API_BODY_VALUES_MAX = 400000,
	API_PARSED_AT_ONCE_BYTES_MAX = 128 << 10, /* JSON; larger ones go to the thread pool */
	API_PASSED_OVER_BYTES_MAX = 1 << 20,      /* of a body whose answer is certain; then it is cut */
	/* The same for endpoints that are not implemented. Clients listen when they have sent all:
	 * the context of a build, a container's files. */
	API_UNWANTED_BYTES_MAX = 1 << 30,
	API_FILTERS_BYTES_MAX = API_CONNECTION_BYTES,
	API_FILTERS_DEPTH_MAX = 2,
	API_MESSAGE_BYTES_MAX = 1024, /* of an error */

	/* Streams and hijacked connections, each: what waits for the client. */
	API_STREAM_BYTES_MAX = 256 << 10,           /* more is refused with -ENOBUFS */
	API_STREAM_BYTES_LOW = 64 << 10,            /* on_drain is called when less waits again */
	API_READ_BYTES = 16 << 10,                  /* of a hijacked connection at a time */
	API_EXTRA_BYTES_MAX = API_CONNECTION_BYTES, /* what came after the head of a hijacked one */
};
#endif
