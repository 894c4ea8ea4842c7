/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_ATTEMPT_H
#define FL_AGENT_CHECKS_ATTEMPT_H
/* One run of a check, and what socket.c, http.c and command.c share to carry it out. */
#include "agent/checks/plan.h"
#include "agent/checks/verdicts.h"

enum check_result {
	CHECK_PASSED,
	CHECK_FAILED,
	CHECK_SKIPPED, /* this node had trouble, which says nothing about the server */
};

struct check_attempt {
	struct check_plan *plan;
	struct ip_address address;
	uint16_t port;
	struct check_way way;
	const struct ip_address *frontends; /* the service's addresses, way.frontend_count of them */
	const char *service;                /* only of a notice (notices.h) */

	enum check_result result;
	bool is_refused; /* by the server's machine */
	char reason[CHECK_REASON_SIZE];
	struct check_attempt *next_finished;

	/* While it runs. */
	enum { CHECK_STEP_REQUEST, CHECK_STEP_DELIVERY, CHECK_STEP_OVER } step;
	struct ip_address source; /* none: the kernel chooses */
	char *answer;
	size_t answer_size;
	bool connects; /* an HTTP check whose socket has not sent its PROXY header yet */
	union {
		struct {
			int fd;
			bool sent;
			uint16_t dns_id;
		} socket;
		struct {
			struct check_attempt *next;
			int fd;
			uint16_t port;
			uint32_t sequence, awaited; /* the latter: a bit for each frontend */
		} delivery;
		struct check_transfer *transfer;
		struct check_process *process;
	};
};

/* What the attempts of one checker share. */
struct check_io {
	int epoll;
	struct check_attempt *finished;
};

/* The low bits of an epoll event's data say whose descriptor it is. */
enum check_owner { CHECK_OWNER_CALLER, CHECK_OWNER_SOCKET, CHECK_OWNER_HTTP, CHECK_OWNER_COMMAND };
enum {
	CHECK_OWNER_BITS = 2,
	CHECK_OWNER_MASK = (1 << CHECK_OWNER_BITS) - 1,
	CHECK_EVENT_DELIVERY = 1 << CHECK_OWNER_BITS | CHECK_OWNER_CALLER
};

int check_io_watch(const struct check_io *io, int operation, int fd, uint32_t events, uint64_t data);
/* A forked child may still hold the descriptor, so close alone would not end its events. */
void check_io_close(const struct check_io *io, int *fd);

/* Each of these three sets the result, frees the answer and queues the attempt as finished. */
__attribute__((format(printf, 4, 5))) void check_attempt_finish(struct check_io *io, struct check_attempt *attempt,
								enum check_result result, const char *format, ...);
/* A failure or this node's trouble, by the errno of a socket. */
void check_attempt_finish_errno(struct check_io *io, struct check_attempt *attempt, int number);
void check_attempt_finish_late(struct check_io *io, struct check_attempt *attempt, const char *missing);

/* Appends to the answer what fits into CHECK_ANSWER_BYTES_MAX. False: out of memory. */
bool check_attempt_keep(struct check_attempt *attempt, const void *bytes, size_t size);
bool check_attempt_reads(const struct check_attempt *attempt);
/* NULL, or which of `expect` and `regex` the answer so far does not satisfy. */
const char *check_attempt_mismatch(const struct check_attempt *attempt);
#endif
