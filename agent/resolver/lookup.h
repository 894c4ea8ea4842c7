/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_RESOLVER_LOOKUP_H
#define FL_AGENT_RESOLVER_LOOKUP_H
/* What a name stands for, by the answers that are known now. Where one is lacking, the name's records from it stay. */
#include "agent/resolver/name.h"
#include "agent/resolver/questions.h"
#include "agent/resolver/settings.h"

struct finding {
	struct records records, targets; /* sorted */
	enum name_fault fault;
	char full[HOST_SIZE];       /* as in struct name */
	char unanswered[HOST_SIZE]; /* the name in a question that fails, or "" */
	bool is_partial;            /* a question awaits its first result */
};

static inline bool name_is_srv(const char *name)
{
	return *name == '_';
}

void name_look_up(const struct name *name, const struct name_settings *settings, struct questions *questions, struct finding *out);
void finding_clear(struct finding *finding);
#endif
