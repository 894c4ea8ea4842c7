/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_BALANCER_H
#define FL_PERF_CONNECTIONS_BALANCER_H
/* A balancer under test: frames go in, and frames and their cost come out. */
#include "perf/connections/plan.h"

/* One flight of a batch of connections. */
struct passage {
	struct frame *frames; /* each is replaced by what the balancer sends for it */
	uint32_t count;
	bool is_reply;
	bool is_timed;
	uint64_t now_ns;
	/* The results. */
	double ns, sweep_ns; /* CPU time */
	double elapsed_ns;   /* over a link: until the last frame was back */
	uint32_t passed;     /* frames that XDP or DPDK left to tc */
};

struct balancer {
	struct traffic_service service;
	int (*carry)(struct balancer *b, struct passage *p);                       /* 0 or a negative errno */
	void (*describe_drops)(const struct balancer *b, char *text, size_t size); /* may be NULL */
	void (*close)(struct balancer *b);
};
#endif
