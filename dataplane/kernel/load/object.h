/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_OBJECT_H
#define FL_DATAPLANE_KERNEL_LOAD_OBJECT_H
/* The rows of bpf/program_list.h as the driver needs them, and the objects that hold those programs. */
#include "bpf/program_list.h"
#include "dataplane/kernel/load/map_rows.h"

#define OBJECT_ID(name) OBJECT_##name,
enum object_id { FL_OBJECTS(OBJECT_ID) OBJECT_COUNT };
#define PROGRAM_ID(id, ...) FL_PROGRAM_##id,
enum program_id { FL_PROGRAMS(PROGRAM_ID) FL_PROGRAM_COUNT };

enum program_hook {
	HOOK_NONE, /* the driver runs it */
	HOOK_SLOT, /* another program calls it */
	HOOK_XDP,
	HOOK_INGRESS, /* tc, on the node's interfaces */
	HOOK_EGRESS,
	HOOK_TASK, /* tc ingress, on tasks' links */
	HOOK_LOOPBACK,
	HOOK_DEVICE, /* tc ingress, on a device of the driver's own */
};

struct program_row {
	const char *name;
	enum object_id object;
	uint32_t features;
	enum program_hook hook;
	enum xdp_map array; /* with HOOK_SLOT */
	uint32_t slot;
};
extern const struct program_row program_rows[FL_PROGRAM_COUNT];

/* The first program of that name; FL_PROGRAM_COUNT: there is none. */
enum program_id program_named(const char *name);
/* Is the loaded program one of these for XDP, or that of 0.2.0's forwarder? */
bool program_is_for_xdp(int prog_fd);

/* Those of the same names in bpf/constants.h. */
struct object_constants {
	bool directs, servers_only, knows_tasks, steers;
	uint32_t vlan_be;
};

/* libbpf holds one to three megabytes for an open object, so the driver keeps only descriptors. Zeros are a closed one. */
struct object {
	struct bpf_object *bpf;
	struct bpf_object_skeleton *skeleton;
	void *memory;
};

/* Opens an object that will load these programs (1 << enum program_id) and no others. 0 or a negative errno. */
int object_open(struct object *object, enum object_id id, const struct object_constants *constants, uint64_t programs);
void object_close(struct object *object);
/* A descriptor that stays the object's, or a negative errno while the program is not loaded. */
int object_program(const struct object *object, enum program_id program);
/* Changes with the build. */
uint32_t object_checksum(void);

enum { OBJECT_ICMP_PER_S = 1000 }; /* as Linux has it: net.ipv4.icmp_msgs_per_sec */

/* For object_open. They return a closed one after a failure, and set errno. */
#define OBJECT_DECLARE(name) struct object object_open_##name(const struct object_constants *c);
FL_OBJECTS(OBJECT_DECLARE)
/* Defines one of these, after the object's skeleton, which has a type of its own. */
#define OBJECT_OPENER(name)                                                    \
	struct object object_open_##name(const struct object_constants *c)     \
	{                                                                      \
		struct fl_##name *opened = fl_##name##__open();                \
                                                                               \
		if (!opened)                                                   \
			return (struct object){0};                             \
		opened->rodata->fl_directs = c->directs;                       \
		opened->rodata->fl_servers_only = c->servers_only;             \
		opened->rodata->fl_knows_tasks = c->knows_tasks;               \
		opened->rodata->fl_steers = c->steers;                         \
		opened->rodata->fl_vlan_be = c->vlan_be;                       \
		opened->rodata->fl_icmp_per_s = OBJECT_ICMP_PER_S;             \
		opened->rodata->fl_reorders = true;                            \
		return (struct object){opened->obj, opened->skeleton, opened}; \
	}
#endif
