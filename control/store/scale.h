/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_STORE_SCALE_H
#define FL_CONTROL_STORE_SCALE_H
/* A service's labels for autoscaling. Pure. */
#include <stdbool.h>

#include "control/proto/objects.pb-c.h"
#include "lbtables/error.h"

#define SCALE_LABEL "fairlead.scale"

enum scale_metric { SCALE_CONNECTIONS, SCALE_RATE, SCALE_CPU, SCALE_METRICS };
enum {
	SCALE_REPLICAS_MAX = 10000,
	SCALE_DOWN_AFTER_S = 300,
	SCALE_DOWN_AFTER_S_MAX = 3600,
	SCALE_LEVEL = 4 /* as BALANCING_LEVEL */
};
#define SCALE_TOLERANCE 0.1

extern const char *const scale_metric_names[SCALE_METRICS];

struct scale_rule {
	uint32_t min, max; /* 0: the service is scaled by hand */
	uint32_t down_after_s;
	double targets[SCALE_METRICS]; /* for each task; 0: none */
};

/* -EINVAL leaves zeros. spec and error may be NULL. */
int scale_rule_read(const Fl__ServiceSpec *spec, struct scale_rule *rule, struct error *error);
bool scale_is_automatic(const Fl__ServiceSpec *spec);

/* Is this change the autoscaler's? */
static inline bool service_was_scaled(const Fl__Service *before, const Fl__Service *after)
{
	return after->scale_status &&
	       (!before->scale_status || before->scale_status->changed_at != after->scale_status->changed_at);
}

/* A copy with other replicas, which borrows the rest. */
struct scaled_spec {
	Fl__ServiceSpec spec;
	Fl__ServiceMode mode;
	Fl__ReplicatedService replicated;
};
Fl__ServiceSpec *scale_spec(const Fl__ServiceSpec *spec, uint64_t replicas, struct scaled_spec *copy);
/* What becomes of a spec that replaces the current one: if it scales by itself, it keeps the replicas, within its bounds. */
Fl__ServiceSpec *scale_keep_replicas(const Fl__ServiceSpec *current, Fl__ServiceSpec *next, struct scaled_spec *copy);
#endif
