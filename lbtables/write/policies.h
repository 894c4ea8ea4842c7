/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_LBTABLES_WRITE_POLICIES_H
#define FL_LBTABLES_WRITE_POLICIES_H
/* A host's IPsec policies of one family in order of priority, and the lists of lb_policy.h that they give. */
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/packet/lb_policy.h"

struct policy {
	int64_t priority; /* the lowest wins */
	struct lb_policy_key6 key;
	struct lb_selector selector;
	uint32_t reserved; /* 0: policies are compared as bytes */
};

struct policies {
	struct policy *at; /* owned */
	uint32_t count, room;
};

/* 0, -ENOMEM, or -E2BIG beyond LB_POLICIES_MAX. */
int policies_add(struct policies *all, const struct policy *policy);
/* Call it after the last add. Among equal priorities, policies that cover come first. Drops duplicates. */
void policies_sort(struct policies *all);
void policies_free(struct policies *all);

struct lb_policy_key6 policies_key(enum lb_direction direction, uint32_t remote_be, uint32_t prefix_bits);
struct lb_policy_key6 policies_key6(enum lb_direction direction, const uint32_t remote_be[4], uint32_t prefix_bits);
uint32_t policies_mask_be(uint32_t prefix_bits);
/* The policies that hold for the whole of a prefix. */
void policies_list(const struct policies *all, const struct lb_policy_key6 *key, struct lb_policy_list *out);
bool policies_cover(const struct policies *all, const struct lb_policy_flow *flow);
#endif
