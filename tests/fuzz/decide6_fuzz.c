// SPDX-License-Identifier: BSD-2-Clause
/*
 * As decide_fuzz.c, for IPv6 clients: frames through the node of node6.h, with the fast paths or without, and judge6.h on
 * what comes out.
 *
 * Input: records of | control | length, 2 bytes, little-endian | frame |
 *   control  bits 0-1: 0 from the uplink, else from that task; bits 2-4: ticks that pass, times 16
 *            bit 5: the fast paths come first; bit 6: the listeners ask for SYN cookies
 */
#include <stdio.h>

#include "tests/unit/lbtables/ipv6/node6.h"
/* after the host's accessors */
#include "tests/unit/lbtables/fast6.h"
#include "tests/unit/lbtables/ipv6/judge6.h"

enum { RECORDS_MAX = 32, FRAME_MAX = 2048, FAST = 1 << 5, COOKIES = 1 << 6 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int give_cookie(void *context, const struct lb_task *task, struct lb_cookie_query *query)
{
	(void)context, (void)task;
	query->cookie = 1;
	return LB_COOKIE_YES;
}

static void reset(struct node6 *n)
{
	static struct lb_floods floods;

	if (!n->writer) {
		node6_start(n, 1);
		node6_publish(n, NATIVE, "syn-cookies=1");
		node6_publish(n, TRANSLATED, "syn-cookies=1");
	}
	memset(n->tables.ipv6.flows, 0, sizeof(*n->tables.ipv6.flows));
	memset(n->tables.ipv6.config->listeners, 0, sizeof(n->tables.ipv6.config->listeners));
	node6_new_env(&n->env, &n->tables);
	memset(floods.guards, 0, sizeof(floods.guards));
	memset(floods.listeners, 0, sizeof(floods.listeners));
	n->env.floods = &floods;
}

/* The frame ends where its allocation does, so that AddressSanitizer sees an overread. Only a SYN-ACK may be longer. */
static void one_frame(struct lb_env *env, uint8_t control, const uint8_t *in, uint32_t length)
{
	const uint32_t size = LB_HOST6_ROOM + length + (control & COOKIES ? LB_HOST6_ROOM : 0), task = control & 3;
	struct lb_host_frame f = {.bytes = malloc(size), .head = LB_HOST6_ROOM, .length = length, .size = size};
	struct lb_frame frame;
	struct lb_verdict v;
	const char *problem;

	if (!f.bytes)
		return;
	frame = lb_host_frame_of(&f);
	memcpy(frame.data, in, length);
	env->ticks += (uint32_t)(control >> 2 & 7) << 4;
	env->cookie = control & COOKIES ? give_cookie : NULL;
	if (task)
		lb_host_task_any(env, &f, TASK_IFINDEX(0, task), &v);
	else if (!(control & FAST) || !lb_is_for_uplink6(env->tables->config, &frame) || !fast6_decide(env, &f, &v))
		lb_host_uplink_any(env, &f, &v);
	problem = judge6(in, length, f.bytes + f.head, f.length, &v);
	if (problem) {
		fprintf(stderr, "%s (action %u, reason %u)\n", problem, v.action, v.reason);
		abort();
	}
	free(f.bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct node6 node;

	reset(&node);
	for (int i = 0; i < RECORDS_MAX && size >= 3; i++) {
		uint32_t length = data[1] | (uint32_t)data[2] << 8;

		if (length > FRAME_MAX || length > size - 3)
			length = (uint32_t)(size - 3 < FRAME_MAX ? size - 3 : FRAME_MAX);
		one_frame(&node.env, data[0], data + 3, length);
		data += 3 + length;
		size -= 3 + length;
	}
	return 0;
}
