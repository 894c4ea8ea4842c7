/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_SPEC_H
#define FL_AGENT_CLI_SPEC_H
/*
 * How a flag's value gets into a service's spec. A place is a path,
 * "TaskTemplate.Resources.Limits.Pids"; parts that are missing are made, with docker's defaults
 * where they have some. Pure.
 */
#include <jansson.h>

#include "agent/command/flags.h"

/* Applies those of the flags that were given, in the order of the list. */
void spec_apply(json_t *spec, const struct flag *flags, const json_t *values);
/* Takes out lists and maps that became empty, as Go leaves them out. */
void spec_prune(json_t *spec);
/* Borrowed; NULL: nothing is there. */
json_t *spec_get(const json_t *spec, const char *place);
/* Replaces what is there. */
void spec_set_new(json_t *spec, const char *place, json_t *value);

/* Sets a value; what is 0, false or "" is left out. spec_keep: it is not. */
void spec_put(json_t *spec, const char *place, const json_t *value);
void spec_keep(json_t *spec, const char *place, const json_t *value);

/* Lists of texts. */
void spec_append(json_t *spec, const char *place, const json_t *value);
void spec_add_sorted(json_t *spec, const char *place, const json_t *value);
void spec_remove(json_t *spec, const char *place, const json_t *value);
void spec_set_env(json_t *spec, const char *place, const json_t *value);
void spec_remove_env(json_t *spec, const char *place, const json_t *value);
void spec_remove_hosts(json_t *spec, const char *place, const json_t *value);
/* "name=value" into a map, and names out of it. */
void spec_set_pairs(json_t *spec, const char *place, const json_t *value);
void spec_remove_names(json_t *spec, const char *place, const json_t *value);

/* Lists of objects, told apart by one of their fields. */
void spec_set_mounts(json_t *spec, const char *place, const json_t *value);
void spec_remove_mounts(json_t *spec, const char *place, const json_t *value);
void spec_set_ulimits(json_t *spec, const char *place, const json_t *value);
void spec_remove_ulimits(json_t *spec, const char *place, const json_t *value);
void spec_set_resources(json_t *spec, const char *place, const json_t *value);
void spec_remove_resources(json_t *spec, const char *place, const json_t *value);
void spec_remove_objects(json_t *spec, const char *place, const json_t *value);
void spec_set_ports(json_t *spec, const char *place, const json_t *value);
void spec_remove_ports(json_t *spec, const char *place, const json_t *value);

/* A capability that is dropped is no longer added, and the other way round. */
void spec_add_capabilities(json_t *spec, const char *place, const json_t *value);
void spec_drop_capabilities(json_t *spec, const char *place, const json_t *value);
/* What runs to check health; "" ends it. */
void spec_set_health(json_t *spec, const char *place, const json_t *value);
#endif
