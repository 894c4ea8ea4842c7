/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_EVENTS_READER_H
#define FL_LBTABLES_EVENTS_READER_H
/* Follows the ring of flow events (lbtables/director/lb_event_types.h). Readers are independent, and each has one thread. */
#include "lbtables/director/lb_event_types.h"

struct flow_event {
	struct lb_conn conn;
	struct lb_conn6 whole; /* zeros: the flow is IPv4's, or its packet was and only its server is not */
	uint64_t time_ns;
	uint32_t type; /* enum lb_event_type */
	uint32_t detail;
};

struct event_reader {
	struct lb_events *ring;
	uint64_t position;
	uint64_t lost;     /* slots that were overwritten, or never finished. The caller may clear it */
	uint64_t stuck_ns; /* since when the slot at the position has been unfinished; 0: it is not */
};

/* It gets the events from now on. */
struct event_reader event_reader_at_head(struct lb_events *ring);
/* Returns how many it has taken, in their order. 0: there are no more now. */
uint32_t event_reader_take(struct event_reader *reader, struct flow_event *events, uint32_t room, uint64_t now_ns);
bool event_reader_has_more(const struct event_reader *reader);
/* Asks the next writer for LB_ENV_WAKE. False: an event has come meanwhile, so the caller must not sleep. */
bool event_reader_await(const struct event_reader *reader);
/* reader: one of LB_EVENTS_FOR_*. */
void events_set_wanted(struct lb_events *ring, uint32_t reader, bool is_wanted);
#endif
