/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_OVERRIDES_H
#define FL_AGENT_STATIC_OVERRIDES_H
/*
 * `fairlead drain`, `enable` and `weight`. An override is a backend's state or weight that differs from the file's.
 * RUN_DIR/overrides has a line for each:
 *
 *   SERVICE ADDRESS PORT state|weight FILE_VALUE VALUE
 *
 * An override ends when the file's value changes or the backend leaves the file, so the later decision wins.
 */
#include "agent/static/mesh_file.h"

/* Applies the stored overrides that still hold to a mesh that was just read. */
int overrides_restore(const char *run_dir, struct mesh *mesh, struct error *error);
int overrides_store(const char *run_dir, const struct mesh *mesh, struct error *error);

/* What a command asks for. */
struct override {
	struct static_backend *backend;
	enum dp_state state;
	uint16_t weight;
	char name[2 * MESH_NAME_MAX + 16]; /* "web: backend 10.0.0.11:80" */
};

/* words: "drain" or "enable" with SERVICE BACKEND, or "weight" with SERVICE BACKEND N. Changes nothing. */
int override_parse(const struct mesh *mesh, const char *const *words, size_t count, struct override *override, struct error *error);
/* Exchanges its values with the backend's: once to apply it, and again to take it back. */
void override_swap(struct override *override);
#endif
