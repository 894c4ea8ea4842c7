/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_WAYS_TRIAL_H
#define FL_AGENT_SUPERVISOR_WAYS_TRIAL_H
/*
 * Tries ways by shots, as few as can decide. Each function blocks, and returns 0 or as shots_fire does.
 *
 * A shot that is lost proves nothing alone. It counts only if a *control* is answered, which is sent right after it and differs in
 * one respect: it is small, or it comes from the node's own address.
 */
#include "agent/supervisor/ways/way.h"

enum { TRIAL_WAYS_MAX = 512 };

enum question {
	ASK_SIZE = 1 << 0,    /* do full-size packets pass? */
	ASK_TRAFFIC = 1 << 1, /* is way.as_traffic answered? */
	ASK_LIFE = 1 << 2,    /* is a small packet from the node's own address? It has no control, so it cannot fail */
};

/* The questions that apply to a way, but for ASK_LIFE. */
uint8_t trial_questions(const struct way *way);

/*
 * A first volley has no controls, and a single shot if the inquiry has rounds. Each round then repeats what was lost, with its
 * control. A question that has neither passed nor failed is undecided, because its control was lost too.
 */
struct inquiry {
	struct way *way; /* its mss and is_reached are updated */
	enum shot_kind kind;
	uint8_t asks;          /* 0: it is left out */
	uint8_t rounds;        /* that must agree, so that random loss is no fault */
	uint8_t spare_rounds;  /* in which a control may be lost */
	bool is_suspected;     /* it needs no first volley */
	bool uses_source;      /* ASK_SIZE's segments come from fullnat's source, because a server may admit only that */
	uint16_t control_size; /* of ASK_SIZE; 0: small */
	/* The results. */
	uint8_t passed, failed;
};
int trial_ask(struct shooter *shooter, const struct way_node *node, struct inquiry *all, uint32_t count);
/* Brings the results into the verdicts. Measuring a new hole sends one packet that arrives. */
int trial_conclude(struct shooter *shooter, const struct way_node *node, const struct inquiry *all, uint32_t count);

struct knock {
	struct way *way; /* NULL: it is left out */
	uint32_t index;  /* of the service's port */
	uint8_t tries;   /* while it is lost */
	bool as_traffic; /* else from the node's own address, where the way of forwarding allows that */
	/* The results. Both stay 0 for a port that is open, or cannot be tried. */
	uint16_t refusing_port, silent_port;
};
int trial_knock(struct shooter *shooter, const struct way_node *node, struct knock *all, uint32_t count);

/* All of those, by SYNs where the service has TCP, for a verdict on demand. A fault takes about 3 s. */
int trial_judge(struct shooter *shooter, const struct way_node *node, struct way *ways, uint32_t count);
#endif
