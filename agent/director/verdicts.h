/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DIRECTOR_VERDICTS_H
#define FL_AGENT_DIRECTOR_VERDICTS_H
/*
 * Whether each service of this director has a server for new clients, for `fairlead apply`. Only servers that are active and have
 * a weight count. The first state that holds is the service's:
 *
 *   passes      a server that is no backup has passed its check
 *   pending     one awaits its first result
 *   unchecked   one has no check
 *   backups     only backups are left
 *   fails       all have failed, or the node has left them out
 *   empty       there are none
 */
#include "agent/director/internal.h"

/* A new object: {SERVICE: {"state": STATE, "reason": of a failure, "address_fault": TEXT}}. The last two may be absent. */
json_t *director_verdicts(const struct director *d);
#endif
