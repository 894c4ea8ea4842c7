/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_OUTLIERS_OUTLIERS_H
#define FL_DATAPLANE_OUTLIERS_OUTLIERS_H
/*
 * Watches this node's backends by the rule of lbtables/rules/outlier.h: reads their handshake counters, probes suspects,
 * logs, and keeps the report (report.h). Its user applies the result, but a server's ejection does not wait for that (states.h).
 *
 * One thread at a time. No call blocks.
 */
#include "dataplane/dataplane.h"
#include "dataplane/outliers/report.h"
#include "dataplane/outliers/source.h"

struct outliers;

/* A look into a task's network namespace, for connections that the data plane does not count. */
struct outliers_inside {
	void *(*open)(void *context, const char *task_id); /* NULL: not possible now */
	struct outlier_counts (*count)(void *inside);      /* since the previous call */
	/* Judges the listeners at these ports, or at all for count 0. An enum outlier_result or a negative errno. */
	int (*probe)(void *inside, const uint16_t *ports, size_t count);
	void (*close)(void *inside);
};

/* The strings must outlive the watcher. */
struct outliers_options {
	const char *pin_dir, *run_dir;        /* as in dp_options */
	const char *report_dir;               /* NULL: run_dir */
	bool leader_ejects;                   /* else this node does */
	const struct outliers_inside *inside; /* may be NULL */
	const struct dataplane_ops *ops;      /* without leader_ejects: it asks the other nodes */
	struct dataplane *const *dp;          /* read at each use */
	void (*log)(void *context, const char *line);
	void *context;
};
int outliers_open(const struct outliers_options *options, struct outliers **out); /* 0 or a negative errno */
void outliers_close(struct outliers *outliers);                                   /* NULL is fine */

/* That of the option eject. */
static inline struct outlier_policy outlier_policy_of(const struct balancing *options)
{
	return (struct outlier_policy){.after = options->eject_after,
				       .base_ms = options->eject_after ? options->eject_s * 1000U : 0};
}

/* A backend of one service. Everything is copied. */
struct outlier_target {
	const char *service;
	const char *task_id; /* NULL outside a cluster */
	struct ip_address address;
	uint16_t port; /* a server's own; 0: none */
	bool is_server;
	uint32_t tier;                /* director_tier of a server */
	struct outlier_source source; /* of its probes */
	const uint16_t *ports;        /* the TCP ports to probe; none: it is judged from inside */
	size_t port_count;
	struct outlier_policy policy;
	bool is_counted_inside;   /* it is on an overlay network */
	bool has_ipv6;            /* it may listen on IPv6 alone, which only a look inside shows */
	bool serves;              /* false: it gets no new connections anyway */
	bool is_closed;           /* it has failed its check, but gets the retries that all others refuse */
	uint32_t serving;         /* of its service, without leader_ejects */
	uint32_t serving_in_tier; /* of a server */
	bool ejected;             /* with leader_ejects */
};
/* Replaces the backends: add each, then commit. Those that stay keep their state. After -ENOMEM from either, commit
 * leaves the previous ones in place. */
int outliers_add(struct outliers *outliers, const struct outlier_target *target);
int outliers_commit(struct outliers *outliers);

/* Without leader_ejects, before each commit: the backends on other nodes, with which this node's share the limit of half.
 * 0 or -ENOMEM. */
int outliers_set_remotes(struct outliers *outliers, const struct dp_mesh *mesh);

/* poll()s readable when outliers_work has something to do. */
int outliers_fd(const struct outliers *outliers);
/* True: with leader_ejects a row has changed, else the set of ejected or of claimed backends has. */
bool outliers_work(struct outliers *outliers);
/*
 * The same for background.h, on another thread. It leaves the driver and the log alone: the next outliers_work returns its result,
 * and outliers_log_deferred writes its lines.
 */
void outliers_work_aside(struct outliers *outliers);
void outliers_log_deferred(struct outliers *outliers);
bool outliers_has_default_policy(const struct outliers *outliers); /* for any backend */
/* Without leader_ejects: the tables have the current ejections. The report shows none earlier. */
void outliers_applied(struct outliers *outliers);
/* All backends, one by one; NULL: past the last. Good until the next other call. */
const struct outlier_row *outliers_row(const struct outliers *outliers, size_t i);
bool outliers_is_ejected(const struct outliers *outliers, const char *service, struct ip_address address, uint16_t port);
/* Has this closed server passed its last probe? It then serves while all others are ejected. */
bool outliers_can_stand_in(const struct outliers *outliers, const char *service, struct ip_address address, uint16_t port);
/* Is any server throttled? outliers may be NULL. */
bool outliers_has_throttled(const struct outliers *outliers);
/* The server's share of its weight, of RAMP_STEPS. */
uint32_t outliers_step(const struct outliers *outliers, const char *service, struct ip_address address, uint16_t port);
/* Is a backend of the service ejected or throttled, or can one stand in? outliers may be NULL. */
bool outliers_overrule(const struct outliers *outliers, const char *service);
bool outliers_is_claimed(const struct outliers *outliers, const char *service, struct ip_address address);
/* Ejected or about to be, by its node's last answer. That is current only while a backend of the service fails here. */
bool outliers_remote_is_out(const struct outliers *outliers, const char *service, struct dp_remote backend);
#endif
