/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_XDP_LOADED_H
#define FL_DATAPLANE_XDP_LOADED_H
/*
 * The maps of a loaded BPF object, as descriptors by name. libbpf holds one to three megabytes for each object, so the
 * driver keeps these and closes the object. Functions return 0 or a negative errno.
 */
#include <stddef.h>
#include <stdint.h>

struct bpf_object;
struct bpf_program;

struct loaded {
	struct loaded_map *maps; /* NULL: nothing is loaded */
	uint32_t count;
};

/* Replaces what *loaded holds by the object's maps. A failure changes nothing. */
int loaded_keep(struct loaded *loaded, const struct bpf_object *object);
void loaded_close(struct loaded *loaded);
/* A descriptor that stays *loaded's, or -ENOENT. */
int loaded_map(const struct loaded *loaded, const char *name);
/* Makes an opened object use the maps of the same names, and pin none. */
int loaded_share(const struct loaded *loaded, struct bpf_object *object);
/* Makes an opened object load only these programs. */
void loaded_choose(struct bpf_object *object, struct bpf_program *const *programs, size_t count);
/* A descriptor of the caller's own for a loaded program, or a negative errno. */
int loaded_take_program(const struct bpf_program *program);
#endif
