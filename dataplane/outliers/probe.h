/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_PROBE_H
#define FL_DATAPLANE_OUTLIERS_PROBE_H
/* Finds out whether a backend accepts a TCP connection at any of its ports. No call blocks. */
#include <poll.h>

#include "dataplane/outliers/raw_probe.h"
#include "dataplane/outliers/source.h"
#include "lbtables/rules/outlier.h"

enum { OUTLIER_PROBE_SOCKETS = 8 }; /* at a time */

struct outlier_probe {
	struct ip_address address;
	uint16_t source_port; /* of its sockets; 0: as a health check's */
	struct outlier_source source;
	bool needs_program;   /* it half-closes the connection, and waits for data or a close */
	bool needs_all_ports; /* one silent port fails it, though another accepts */
	int64_t timeout_ms;
	struct raw_probe raw; /* with a source port, it takes the place of the sockets */
	struct raw_taps *taps;
	int64_t ends_ms;
	size_t next; /* of the ports */
	bool accepted, ignored, hung;
	struct pollfd sockets[OUTLIER_PROBE_SOCKETS];
	size_t socket_count;
	bool has_answered[]; /* raw's */
};

/*
 * A probe starts as zeros but for its first eight fields. Call this, with the same ports, until it returns other than
 * -EINPROGRESS: an enum outlier_result, or a negative errno if the node lacks the means. Its sockets make the epoll
 * set `events` readable, and are closed by then.
 */
int outlier_probe_work(struct outlier_probe *probe, const uint16_t *ports, size_t count, int events, int64_t now_ms);
void outlier_probe_cancel(struct outlier_probe *probe, int events);
#endif
