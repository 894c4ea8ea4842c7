/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_SERVER_H
#define FL_AGENT_DNS_SERVER_H
/* What the parts of the server share. All of it is the thread's, but for what says otherwise. */
#include <netinet/in.h>
#include <pthread.h>
#include <uv.h>

#include "agent/dns/answer.h"
#include "agent/dns/cache.h"
#include "agent/dns/dns.h"
#include "agent/dns/upstream.h"
#include "control/base/loop_queue.h"
#include "control/base/text_pool.h"
#include "dataplane/dns_port.h"

enum {
	MESSAGE_MAX = 64 << 10,
	UNDER_WAY_MAX = 4096,      /* questions to other servers */
	UNDER_WAY_TASK_MAX = 1024, /* of one task, as Docker has it */
	PENDING_BUCKETS = 1024,
	STREAMS_MAX = 4096,
	STREAMS_TASK_MAX = 64,
	STREAM_IDLE_MS = 10000,
	STREAM_QUEUE_MAX = 256 << 10, /* bytes that an asker has not taken yet */
};

struct listener;

/* The node's own servers, as they were when somebody last asked. */
struct node_servers {
	struct upstream *upstream;
	uint64_t read_ms;
	uint32_t reported; /* resolver_report */
};

struct dns {
	struct dp_dns *port;
	struct zone *zone;
	bool names_are_ours;     /* the kernel's: none is an earlier daemon's any more */
	struct loop_queue queue; /* any thread pushes */
	struct loop_item stop;

	pthread_mutex_t lock; /* of the list, and of what is in one but for its handles */
	struct listener *listeners;

	uv_thread_t thread;
	uv_loop_t loop;
	struct poller poller; /* of the lookups */
	uv_poll_t poller_handle;
	struct cache *cache;
	struct node_servers node;
	uint64_t upstreams; /* that there have been */
	struct upstream_log log;
	struct list pending[PENDING_BUCKETS]; /* lookups under way, by their question's hash */
	struct fair_pool waiting, streams;
	size_t under_way_max, streams_max; /* lower than the constants if descriptors are few */
	struct dns_counters counters; /* any thread reads them */
	uint8_t received[MESSAGE_MAX], reply[MESSAGE_MAX];
};

/* A task's two sockets. */
struct listener {
	struct loop_item begin, end;
	struct listener *next;
	struct dns *dns;
	struct text_pool texts; /* what follows is in there */
	const char *id;
	struct asker asker;
	struct upstream_list servers; /* none: the node's */
	bool internal;

	uint64_t cookie; /* of the namespace */
	int udp_fd, tcp_fd;
	uv_udp_t udp;
	uv_tcp_t tcp;
	unsigned int handles; /* that are open: it is freed after the last */
	struct upstream *upstream;
	struct fair_holder waiting, streams, cached;
};

/* Who waits for a reply. */
struct client {
	struct listener *listener;
	struct stream *stream; /* NULL: by UDP, from: */
	struct sockaddr_in from;
};

/* listener.c */
void listener_begin(struct loop_item *item);
void listener_end(struct loop_item *item);
void listener_let_go(struct listener *listener); /* a handle is closed */
void client_asks(const struct client *client, const uint8_t *message, size_t size);
void client_reply(const struct client *client, const uint8_t *bytes, size_t size);

static inline void dns_count(uint64_t *counter)
{
	__atomic_fetch_add(counter, 1, __ATOMIC_RELAXED);
}

/* stream.c: questions by TCP (RFC 7766) */
void stream_take(uv_stream_t *server, int status);
void stream_reply(struct stream *stream, const uint8_t *bytes, size_t size);
void streams_close(struct listener *listener);

/* forward.c: questions for other servers */
void forward(const struct client *client, const struct dns_question *question);
/* Drops the questions of a connection that closes, or with NULL all of the task's. */
void forward_forget(struct listener *listener, const struct stream *stream);
#endif
