/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_SPEC_H
#define FL_AGENT_CHECKS_SPEC_H
/* What a health check asks a server, and how often. Pure. docs/health-checks.md has the keys. */
#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lbtables/ip_address.h"

#define CHECK_USER "nobody" /* runs a command by default */

enum check_type {
	CHECK_NONE,
	CHECK_TCP,
	CHECK_HTTP,
	CHECK_HTTPS,
	CHECK_DNS,
	CHECK_UDP,
	CHECK_COMMAND,
	CHECK_PING,
	CHECK_TYPES,
};
/* By enum check_type; ends with NULL. */
extern const char *const check_type_names[CHECK_TYPES + 1];

enum {
	CHECK_INTERVAL_MS_MIN = 100,
	CHECK_INTERVAL_MS_DEFAULT = 2000,
	CHECK_INTERVAL_MS_MAX = 3600 * 1000,
	CHECK_TIMEOUT_MS_MIN = 10,
	CHECK_TIMEOUT_MS_DEFAULT_MAX = 5000, /* the default is about half the interval, up to this */
	CHECK_RISE_DEFAULT = 2,
	CHECK_FALL_DEFAULT = 3,
	CHECK_STREAK_MAX = 100,
	CHECK_STATUS_MIN = 100,
	CHECK_STATUS_MAX = 599,
	CHECK_WORD_SIZE = 33,
	CHECK_TEXT_SIZE = 256,
	CHECK_LONG_SIZE = 1024,
	CHECK_ARGUMENTS_MAX = 32,
	CHECK_ANSWER_BYTES_MAX = 16384, /* searched for `expect` and `regex` */
	CHECK_COMMANDS_MAX = 32,        /* running at once */
	CHECK_REQUESTS_MAX = 8,         /* for one server */
	CHECK_NOTICE_TIMEOUT_MS = 10000,
};

/* A request to the server, or a command that runs on a change of state. */
enum check_role { CHECK_REQUEST, CHECK_NOTIFY_UP, CHECK_NOTIFY_DOWN, CHECK_QUORUM_UP, CHECK_QUORUM_DOWN, CHECK_ROLES };

struct check_bytes {
	uint16_t size;
	uint8_t bytes[CHECK_LONG_SIZE];
};

/* Holds no pointers, and every unused byte is zero: memcpy copies it and memcmp compares it. */
struct check_spec {
	struct check_timing {
		uint32_t interval_ms, timeout_ms; /* timeout_ms <= interval_ms */
		uint16_t rise, fall;
		uint32_t retry_ms; /* after a failure of a server that is still up; 0: the interval */
	} timing;
	struct check_request {
		enum check_type type;
		uint32_t proxy_protocol;                    /* 1: a PROXY header comes first */
		uint16_t port;                              /* 0: the server's */
		uint16_t record;                            /* dns: the query's type */
		bool verify;                                /* https */
		bool require_reply;                         /* udp: silence is a failure */
		uint8_t statuses[CHECK_STATUS_MAX / 8 + 1]; /* http: a bit for each that passes */
		char method[CHECK_WORD_SIZE];
		char user[CHECK_WORD_SIZE];
		char path[CHECK_LONG_SIZE];
		char host[CHECK_TEXT_SIZE]; /* "": the address */
		char name[CHECK_TEXT_SIZE]; /* dns */
		char ca[CHECK_TEXT_SIZE];   /* "": the system's */
		char regex[CHECK_TEXT_SIZE];
		struct check_bytes send, expect;
		struct check_bytes headers, command; /* strings, each with its NUL */
		char md5[CHECK_WORD_SIZE];           /* http: of the body, in hex */
	} request;
	struct ip_address address; /* none: the server's */
	struct ip_address source;  /* none: the traffic's */
	enum check_role role;
	/* A `check` object is an array of specs, sorted by role. The first has these. */
	uint32_t more;
	uint32_t quorum, hysteresis; /* sums of weights; 0: none */
};

/* How traffic reaches one server. It has no padding, so memcmp compares it. */
struct check_way {
	struct ip_address source; /* none: the route's */
	/* For delivery.h. frontend_count 0: that step is left out. */
	uint16_t port, tunnel_port;
	uint32_t frontend_count;
	uint8_t forward;
	bool udp, needs_one; /* the latter: one of the addresses is enough */
	bool is_for_fullnat; /* the source is one of "sources" */
};

static inline bool check_status_passes(const struct check_request *request, long status)
{
	return status >= CHECK_STATUS_MIN && status <= CHECK_STATUS_MAX && request->statuses[status / 8] >> status % 8 & 1;
}

void check_statuses_add(struct check_request *request, unsigned int first, unsigned int last);

/* The defaults of a type. */
void check_spec_init(struct check_spec *spec, enum check_type type);
uint32_t check_default_timeout_ms(uint32_t interval_ms);
/* Does a server's own interval replace this timeout of its service? Stored files rely on it for half of the interval. */
bool check_timeout_follows_interval(const struct check_timing *timing);

/* Appends a string with its NUL. False: it does not fit. */
bool check_bytes_add_string(struct check_bytes *list, const char *text);
#define CHECK_FOR_EACH_STRING(text, list)                                                                       \
	for (const char *text = (const char *)(list)->bytes; text < (const char *)(list)->bytes + (list)->size; \
	     text += strlen(text) + 1)
#endif
