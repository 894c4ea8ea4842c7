/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_PINS_H
#define FL_DATAPLANE_KERNEL_LOAD_PINS_H
#include <limits.h>

#include "dataplane/kernel/load/map_rows.h"
#include "lbtables/error.h"

/* <pin_dir>/<name>, for pins: on a BPF file system that somebody has mounted. There already: 0. */
int pins_make_folder(const char *pin_dir, const char *name, struct error *error);
/* <pin_dir>/maps/<name> */
const char *pins_map_path(char path[PATH_MAX], const char *pin_dir, const char *name);
/* A descriptor, or a negative errno. info may be NULL. */
int pins_open_map(const char *pin_dir, enum xdp_map map, struct bpf_map_info *info);
/* max_entries of a pinned map, 0 if there is none. */
uint32_t pins_entries(const char *pin_dir, enum xdp_map map);
/* Unpins all in a folder, and removes it. */
void pins_remove_folder(const char *path);
/* fl_config without a mapping. 0 or a negative errno. */
int pins_read_config(const char *pin_dir, struct lb_config *config);
int pins_write_config(const char *pin_dir, const struct lb_config *config);
#endif
