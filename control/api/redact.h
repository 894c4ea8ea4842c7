/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_API_REDACT_H
#define FL_CONTROL_API_REDACT_H
/*
 * Answers without what a limited certificate must not read. Of Docker's objects and of a check only listed fields stay, so
 * that a new one is hidden until somebody lists it. Pure.
 *
 * Each returns a new reference, or NULL without memory. None changes its argument, whose parts a handler may share.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

typedef json_t *api_redactor(json_t *answer);

json_t *api_redact_info(json_t *info);
json_t *api_redact_nodes(json_t *nodes);
json_t *api_redact_services(json_t *services);
/* Of any answer below /fairlead: wherever it has a mesh file's keys or checks, or the lines of a difference. */
json_t *api_redact_mesh(json_t *answer);

/* Whether a label with this key stays. */
bool api_redact_shows_label(const char *key);
#endif
