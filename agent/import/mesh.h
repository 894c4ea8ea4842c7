/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_MESH_H
#define FL_AGENT_IMPORT_MESH_H
#include "agent/import/rules.h"

/*
 * The mesh file for the rules; the job owns it. The daemon's own parser reads each service, so that
 * the import refuses by line what the daemon would refuse. `file` is the place of other errors.
 */
const json_t *import_mesh(const struct rules *rules, struct place file);
#endif
