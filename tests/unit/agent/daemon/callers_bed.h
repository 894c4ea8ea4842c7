/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_DAEMON_CALLERS_BED_H
#define FL_TESTS_UNIT_AGENT_DAEMON_CALLERS_BED_H
/* A manager with all that nodes may ask it for, and links to it. */
#include "agent/daemon/callers.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "control/link/internal.h"
#include "control/membership/joining.h"
#include "perf/sim_agent.h"
#include "raft/transport/address.h"
#include "raft/transport/stream.h"
#include "tests/unit/control/dispatcher/host.h"
#include "tests/unit/control/link/bed.h"

static uv_loop_t loop;
static struct test_cluster cluster;
static struct test_host host;
static struct membership *membership;
static struct callers *callers;

static inline void said(void *context, const char *line)
{
	(void)context;
	if (getenv("VERBOSE"))
		fprintf(stderr, "%s\n", line);
}

/* What comes of a request; refusals in words are their negative errno. */
enum outcome {
	NOTHING,
	ANSWERED,
	AS_MANAGER, /* a certificate */
	AS_WORKER,
	DISMISSED, /* it is told that it is none of the cluster's nodes any more */
	HUNG_UP,
	SHUT_OUT, /* before it could say anything */
};

enum request {
	ROOT,
	RENEWAL,
	PROPOSAL,
	LOGS,
	HEARTBEAT, /* and no session */
	REPORT,    /* and no session */
	PLACES,    /* on networks, for its containers, and no session */
	RAFT,      /* a connection to raft's port */
	LEAVE,     /* from here on it is no manager */
	SESSION,   /* last: the dispatcher writes to its node at any time from now on */
	REQUESTS,
};

enum authority { OURS, ANOTHER, NO_CERTIFICATE };

static const struct caller_row {
	const char *who; /* its node's id: nobody else's in the store if it is not stored */
	enum authority authority;
	struct link_bed_node certificate;
	bool stored;
	Fl__NodeSpec__Role role; /* as the store has it */
	int outcomes[REQUESTS];
} rows[] = {
#define MANAGER FL__NODE_SPEC__ROLE__MANAGER
#define WORKER  FL__NODE_SPEC__ROLE__WORKER
#define HOUR    3600
    /* clang-format off */
    /*                                                                 ROOT      RENEWAL     PROPOSAL  LOGS     HEARTBEAT REPORT   PLACES   RAFT      LEAVE     SESSION */
    {"manager",   OURS, {.raft_id = 0xb1}, true, MANAGER,             {ANSWERED, AS_MANAGER, ANSWERED, ANSWERED, HUNG_UP, HUNG_UP, HUNG_UP, ANSWERED, ANSWERED, ANSWERED}},
    {"demoted",   OURS, {.raft_id = 0xb2}, true, WORKER,              {ANSWERED, AS_WORKER, -EACCES, HUNG_UP, HUNG_UP, HUNG_UP, HUNG_UP, ANSWERED, ANSWERED, ANSWERED}},
    {"deleted",   OURS, {.raft_id = 0xb3}, false, WORKER,             {ANSWERED, -EACCES, -EACCES, HUNG_UP, HUNG_UP, HUNG_UP, HUNG_UP, ANSWERED, -EACCES, DISMISSED}},
    {"worker",    OURS, {0}, true, WORKER,                            {ANSWERED, AS_WORKER, -EACCES, HUNG_UP, HUNG_UP, HUNG_UP, HUNG_UP, SHUT_OUT, -EACCES, ANSWERED}},
    {"promoted",  OURS, {0}, true, MANAGER,                           {ANSWERED, AS_MANAGER, -EACCES, HUNG_UP, HUNG_UP, HUNG_UP, HUNG_UP, SHUT_OUT, -EACCES, ANSWERED}},
    {"removed",   OURS, {0}, false, WORKER,                           {ANSWERED, -EACCES, -EACCES, HUNG_UP, HUNG_UP, HUNG_UP, HUNG_UP, SHUT_OUT, -EACCES, DISMISSED}},
    {"stranger",  NO_CERTIFICATE, {0}, true, MANAGER,                 {ANSWERED, -EACCES, HUNG_UP, HUNG_UP, HUNG_UP, HUNG_UP, HUNG_UP, SHUT_OUT, HUNG_UP, HUNG_UP}},
#define NO_WAY_IN {SHUT_OUT, SHUT_OUT, SHUT_OUT, SHUT_OUT, SHUT_OUT, SHUT_OUT, SHUT_OUT, SHUT_OUT, SHUT_OUT, SHUT_OUT}
    {"forger",    ANOTHER, {.raft_id = 0xb4}, true, MANAGER,          NO_WAY_IN},
    {"foreigner", OURS, {.cluster = "another", .raft_id = 0xb5}, true, MANAGER, NO_WAY_IN},
    {"expired",   OURS, {.raft_id = 0xb6, .age_s = 2 * HOUR}, true, MANAGER,    NO_WAY_IN},
    {"early",     OURS, {.raft_id = 0xb7, .age_s = -48 * HOUR}, true, MANAGER,  NO_WAY_IN},
    /* clang-format on */
};

enum { ROWS = sizeof(rows) / sizeof(rows[0]) };

static int outcome;
static bool opened;

static inline int refused_as(const Fl__Refusal *refusal, int otherwise)
{
	return refusal ? refusal->code : otherwise;
}

static inline int read_certificate(const uint8_t *bytes, size_t size)
{
	Fl__CertificateReply *reply = fl__certificate_reply__unpack(NULL, size, bytes);
	const int read =
	    refused_as(reply->refusal, reply->role == MANAGER ? AS_MANAGER : AS_WORKER);

	fl__certificate_reply__free_unpacked(reply, NULL);
	return read;
}

static inline int read_proposal(const uint8_t *bytes, size_t size)
{
	Fl__ProposeReply *reply = fl__propose_reply__unpack(NULL, size, bytes);
	const int read = reply->err ? reply->err : ANSWERED;

	fl__propose_reply__free_unpacked(reply, NULL);
	return read;
}

static inline int read_leave(const uint8_t *bytes, size_t size)
{
	Fl__LeaveReply *reply = fl__leave_reply__unpack(NULL, size, bytes);
	const int read = refused_as(reply->refusal, ANSWERED);

	fl__leave_reply__free_unpacked(reply, NULL);
	return read;
}

static inline int read_info(const uint8_t *bytes, size_t size)
{
	Fl__SessionInfo *info = fl__session_info__unpack(NULL, size, bytes);
	const int read = info->removed ? DISMISSED : ANSWERED;

	fl__session_info__free_unpacked(info, NULL);
	return read;
}

static inline void received(void *context, struct link *link, uint32_t kind, uint64_t call,
			    const uint8_t *bytes, size_t size)
{
	(void)context, (void)link, (void)call;
	if (outcome)
		return; /* a session goes on */
	switch (kind) {
	case FL__KIND__ROOT_REPLY:
	case FL__KIND__LOGS_MESSAGE:
		outcome = ANSWERED;
		return;
	case FL__KIND__CERTIFICATE_REPLY:
		outcome = read_certificate(bytes, size);
		return;
	case FL__KIND__PROPOSE_REPLY:
		outcome = read_proposal(bytes, size);
		return;
	case FL__KIND__LEAVE_REPLY:
		outcome = read_leave(bytes, size);
		return;
	case FL__KIND__SESSION_INFO:
		outcome = read_info(bytes, size);
		return;
	default:
		fail_msg("an answer of kind %u", kind);
	}
}

static inline void closed(void *context, struct link *link, int code, const char *why)
{
	(void)link, (void)code, (void)why;
	*(struct link **)context = NULL;
	if (!outcome)
		outcome = opened ? HUNG_UP : SHUT_OUT;
}

static inline void take_link(struct test_host *unused, struct link *link)
{
	(void)unused;
	callers_accept(callers, link);
}

static inline bool leads(void *unused)
{
	(void)unused;
	return manager_leads(host.manager);
}

static inline void store_rows(void)
{
	struct transaction *transaction = transaction_new(manager_now(host.manager), false);
	Fl__NodeSpec spec = FL__NODE_SPEC__INIT;
	Fl__Certificate certificate = FL__CERTIFICATE__INIT;
	Fl__Node node = FL__NODE__INIT;

	node.spec = &spec;
	node.certificate = &certificate;
	certificate.has_raft_id = true;
	node.has_role = spec.has_role = node.has_membership = true;
	node.membership = FL__NODE__MEMBERSHIP__ACCEPTED;
	for (size_t i = 0; i < ROWS; i++) {
		node.id = (char *)(uintptr_t)rows[i].who;
		node.role = spec.role = rows[i].role;
		certificate.raft_id = rows[i].role == MANAGER ? rows[i].certificate.raft_id : 0;
		if (rows[i].stored)
			assert_int_equal(transaction_create(transaction, &node.base), 0);
	}
	assert_int_equal(test_host_propose(&host, transaction), 0);
}

static inline int set_up(void **state)
{
	(void)state;
	if (uv_loop_init(&loop))
		return -1;
	test_cluster_open(&cluster, &loop);
	test_host_init(&host, &cluster, 0);
	host.takes = take_link;
	test_host_open(&host);
	assert_int_equal(membership_open(&(struct membership_options){.loop = &loop,
								      .manager = host.manager,
								      .node_id = host.node_id,
								      .said = said},
					 &membership),
			 0);
	assert_int_equal(callers_open(&(struct callers_options){.cluster = cluster.id,
								.manager = host.manager,
								.membership = membership,
								.dispatcher = host.dispatcher,
								.said = said},
				      &callers),
			 0);
	assert_true(test_holds(&loop, leads, NULL, LINK_BED_PATIENCE_MS));
	store_rows();
	return 0;
}

static inline int tear_down(void **state)
{
	(void)state;
	callers_close(callers);
	membership_close(membership);
	test_host_free(&host);
	uv_run(&loop, UV_RUN_DEFAULT);
	test_cluster_close(&cluster);
	return uv_loop_close(&loop);
}
#endif
