/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_BALANCER_FACTS_H
#define FL_AGENT_ENGINE_BALANCER_FACTS_H
/*
 * A service as a flat JSON object of *facts*, each of which a change can set and a rollback can set back by itself. Pure.
 *
 *   "service"             {"labels": those that no file expresses, "tasks": BOOL}. Without it the service does not exist
 *   "key KEY"             that key of its entry in a mesh file
 *   "deny CLIENT"         true, for each entry of its key "deny"
 *   "order"               its servers' names
 *   "server HOST:PORT"    that backend of the entry
 *   "state HOST:PORT"     the value in force, by the file or by an override. A backend's default is left out
 *   "weight HOST:PORT"    likewise
 *
 * The cluster's settings are the facts "key KEY" of the service FACTS_SETTINGS.
 *
 * A record's undo is {SERVICE: {FACT: its earlier value, or null}}, or {SERVICE: null} for a service that the change has created.
 * The store keeps it, so later releases must read this form.
 */
#include <jansson.h>

#include "control/base/host_port.h"
#include "control/store/store.h"

#define FACTS_SETTINGS ""
#define FACT_SERVICE   "service"

struct fact_name {
	char text[sizeof("weight ") + sizeof(struct host_port_text)];
};
struct fact_name fact_name(const char *kind, const char *subject);
/* NULL: the fact is of another kind. */
const char *facts_subject(const char *fact, const char *kind);
/* kind: "state" or "weight". value: as an override's line has it. */
void facts_set_in_force(json_t *facts, const char *kind, const char *server, const char *value);

/* These return new references, and NULL for lack of memory. A service that is NULL or has no servers has no facts. */
json_t *facts_of_service(const Fl__Service *service);
json_t *facts_of_settings(const Fl__ClusterSpec *spec);
/* The values in `before` of the facts that differ. */
json_t *facts_undo(json_t *before, json_t *after);

/* The way back. in_force: with the overrides written into the backends, as by `fairlead export`. */
json_t *facts_entry(const char *name, json_t *facts, bool in_force);
json_t *facts_settings(json_t *facts);                    /* a mesh file without services */
json_t *facts_overrides(const char *name, json_t *facts); /* a string, as Service.server_overrides */

/* The mark (control/store/history.h) of a fact. kind: "server", "deny", "state" or "weight". */
uint64_t facts_mark(const char *service, const char *kind, const char *server);
/* The marks that guard a fact: its own, and its server's. Returns how many. */
size_t facts_guards(const char *service, const char *fact, uint64_t marks[2]);
/* Calls visit for each line of such a string. */
typedef void override_visitor(void *context, const char *service, const char *kind, const char *server, const char *value);
void facts_visit_overrides(const char *text, override_visitor *visit, void *context);
#endif
