/* SPDX-License-Identifier: BSD-2-Clause */
#include "raft/core/mutation.h"

#ifdef RAFT_MUTATIONS
int raft_mutation;

#define RAFT_MUTATION_NAME(name, text) [RAFT_MUTATION_##name] = #name,
static const char *const names[] = {"none", RAFT_MUTATION_LIST(RAFT_MUTATION_NAME)};

const char *raft_mutation_name(int mutation)
{
	return mutation >= 0 && mutation < RAFT_MUTATION_COUNT ? names[mutation] : "?";
}
#endif
