/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_ALLOCATOR_SURVEY_H
#define FL_CONTROL_ALLOCATOR_SURVEY_H
/* Predicts the leader's allocations, so that any manager can warn a user. It changes nothing in the store. */
#include "control/allocator/allocator.h"

/* An allocator that knows the view's pools, nodes and networks only. allocator_free frees it. NULL: no memory. */
struct allocator *allocator_survey(const struct store_view *view);

/* How many IPv4 addresses a network can give out, after it has grown for `wanted` of them if it can.
 * UINT64_MAX: the network has no subnets. The survey then counts the further subnets as taken. */
uint64_t survey_capacity(struct allocator *survey, const char *network_id, uint64_t wanted);
/* Whether a new network would get no subnet, or one that the site uses. */
bool survey_warns_of_spec(const struct allocator *survey, const struct store_view *view, const Fl__NetworkSpec *spec,
			  struct error *warning);
/* Whether a network's subnets hold a node's address. */
bool survey_warns_of_network(const struct allocator *survey, const struct store_view *view, const Fl__Network *network,
			     struct error *warning);
#endif
