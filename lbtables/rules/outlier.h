/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_RULES_OUTLIER_H
#define FL_LBTABLES_RULES_OUTLIER_H
/*
 * Outlier detection: when a backend counts as failing, for how long, and which failing backends are ejected
 * (docs/balancing.md#outlier-ejection). Pure: counts, probe results and time in, a state out.
 *
 *   WELL --failures in a row--> SUSPECT --probe fails--> FAILING --time is up--> RETRIAL --probe passes--> WELL
 *    ^                             |                        ^                       |
 *    '---- answer, or probe passes-'                        '--- probe fails: longer-'
 *
 * Clients' connections only raise a suspicion, because a client can aim them at a closed port. The node's own probe
 * decides. As in Envoy, the time is the base time multiplied by a level, which rises with each failed probe up to a
 * bound, and falls while the backend is well.
 *
 * A server without the option has the *default policy*, which is quick and forgiving. One refusal or retry raises a suspicion, an
 * ejection lasts until a probe passes, and no probe reaches the server's program. Servers often fail together, and a client has
 * few retries. So a failure also puts the service's other servers *in doubt*, until each has answered a client or a probe.
 *
 * A server that drops only some SYNs is not ejected, but throttled (overload.h).
 *
 * Other backends get no probes and no ejection: the counts alone mark one as failing, for the live page.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lbtables/rules/overload.h"

enum {
	OUTLIER_PATIENCE_MS = 200,         /* for a SYN-ACK, before a SYN counts as ignored */
	OUTLIER_PROBE_MS = 300,            /* a suspect's probe; any SYN-ACK meanwhile clears it too */
	OUTLIER_RETRIAL_MS = 2000,         /* longer, so that a distant backend cannot stay out for ever */
	OUTLIER_DEFAULT_AFTER = 3,         /* the default policy: ignored SYNs in a row, ... */
	OUTLIER_DEFAULT_PAUSE_MS = 500,    /* ... the pause between an ejected server's probes, ... */
	OUTLIER_DEFAULT_RETRIAL_MS = 1000, /* ... their timeout, ... */
	OUTLIER_DOUBT_MS = 10 * 1000,      /* ... and the longest ejection by probes that take another way than the clients */
	OUTLIER_REST_MS = 1000,            /* after a passed probe: a scan costs one probe a second */
	OUTLIER_MUTE_MS = 1000,            /* for a first byte, before accepted connections raise a suspicion */
	OUTLIER_MUTE_REST_MS = 10 * 1000,  /* after that probe has passed, because the backend's program sees it */
	OUTLIER_LEVEL_MAX = 10,            /* a level decays in this many base times, too */
	OUTLIER_MARK_AFTER = 3,            /* without the option: failures in a row, ... */
	OUTLIER_MARK_MIN_MS = 10 * 1000,   /* ... the mark's shortest life, ... */
	OUTLIER_MARK_MAX_MS = 60 * 1000,   /* ... and its life after the last failure */
};

/* As balancing.eject_after and eject_s. All zeros: the service lacks the option. */
struct outlier_policy {
	uint32_t after, base_ms;
	bool is_default;
	/* By affinity. Their few retries go to this server until it is ejected, so one failure is a suspicion. */
	bool binds_clients;
	bool doubts_probes; /* the server may turn them away, and yet accept clients */
	bool finds_overload;
};

/* TCP handshakes since the previous look. */
struct outlier_counts {
	uint64_t attempts, answered, refused;
	uint64_t completed;
	bool has_data;    /* the backend has sent more than headers */
	uint64_t retries; /* that have left this server */
	/*
	 * SYNs that have now waited for a second at a backend without retries. Only an ejection helps their clients, and
	 * others need not follow: a burst can be over, or the scheduler counts the waiting ones as load. So one is a suspicion.
	 */
	uint64_t stranded;
};

enum outlier_state { OUTLIER_WELL, OUTLIER_SUSPECT, OUTLIER_FAILING, OUTLIER_RETRIAL };
/* OUTLIER_DROPS is no probe's result: it reports a throttled server. */
enum outlier_result { OUTLIER_ACCEPTS, OUTLIER_REFUSES, OUTLIER_IGNORES, OUTLIER_HANGS, OUTLIER_DROPS };

/* One backend. It starts as zeros. Times are of one steady clock. */
struct outlier {
	enum outlier_state state;
	enum outlier_result cause; /* while it fails */
	bool ejected;              /* set by the caller, from outlier_grant */
	bool is_in_doubt;          /* set by the caller, while it is well */
	bool has_answered;         /* a client, since its last passed probe */
	uint32_t level;
	uint64_t attempts, refused; /* since the last answer */
	uint64_t retries, stranded; /* likewise */
	int64_t silent_ms;          /* when attempts reached the policy's number */
	int64_t since_ms;           /* when it began to fail */
	int64_t until_ms;           /* FAILING: the end of this period. WELL: of the rest */
	int64_t decays_ms;
	uint64_t mute;   /* connections completed since the last data */
	int64_t mute_ms; /* from when they are suspect */
	bool may_hang;   /* the kernel completes handshakes for a program that hangs, so the probe must reach the program */
	struct overload overload;
	bool may_be_overloaded; /* and that alone makes it a suspect */
};

void outlier_observe(struct outlier *o, struct outlier_policy policy, struct outlier_counts counts, int64_t now_ms);
/* The timeout of the probe that is due; 0: none is, and one that runs is needless. */
uint32_t outlier_probe_ms(const struct outlier *o, struct outlier_policy policy);
void outlier_probed(struct outlier *o, struct outlier_policy policy, enum outlier_result result, int64_t now_ms);

static inline bool outlier_fails(const struct outlier *o)
{
	return o->state >= OUTLIER_FAILING;
}

/* A failing backend that would otherwise take new connections. */
struct outlier_claim {
	int64_t since;
	const char *name; /* breaks ties */
	void *backend;    /* the caller's */
};
static inline size_t outlier_room(size_t serving)
{
	return serving / 2;
}
/* Sorts one service's claims, and returns how many of the first are ejected: the earliest, and at most half of the
 * `serving` backends, among which the claimants count. */
size_t outlier_grant(struct outlier_claim *claims, size_t count, size_t serving);

/* If all fail, may it be ejected beyond that half? Silence may come from overload, which ejections would worsen. */
static inline bool outlier_bears_no_load(const struct outlier *o, struct outlier_policy policy)
{
	return policy.is_default && o->cause == OUTLIER_REFUSES;
}
#endif
