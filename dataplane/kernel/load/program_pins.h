/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_PROGRAM_PINS_H
#define FL_DATAPLANE_KERNEL_LOAD_PROGRAM_PINS_H
/*
 * Netlink names an attached program by its id, and opening an id needs CAP_SYS_ADMIN. So the driver pins the programs that it
 * must recognize without that, as <pin_dir>/programs/<id>. Functions return a negative errno on failure.
 */
#include <stdbool.h>
#include <stdint.h>

/* Before the program is attached. */
int program_pins_add(const char *pin_dir, int prog_fd);
/* A descriptor, by the pin or else by the id. -EPERM: the program is unknown to this process. */
int program_pins_open(const char *pin_dir, uint32_t id);
void program_pins_remove(const char *pin_dir, uint32_t id);
/* Of all programs that use this map. */
void program_pins_remove_users(const char *pin_dir, uint32_t map_id);
void program_pins_remove_all(const char *pin_dir);
enum program_map_use { PROGRAM_UNREADABLE, PROGRAM_WITHOUT_MAP, PROGRAM_USES_MAP };
enum program_map_use program_pins_uses(const char *pin_dir, uint32_t id, uint32_t map_id);
#endif
