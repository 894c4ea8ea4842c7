/* SPDX-License-Identifier: BSD-2-Clause */
#include "dataplane/kernel/load/object.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/director_tc6.skel.h"
#include "bpf/director_xdp6.skel.h"
#include "bpf/maps.skel.h"
#include "bpf/tc.skel.h"
#include "bpf/tc6.skel.h"
#include "bpf/xdp.skel.h"
#include "bpf/xdp6.skel.h"
#pragma GCC diagnostic pop

_Static_assert(FL_PROGRAM_COUNT <= 64, "a set of programs is one word");

#define HOOK(where)                            .hook = HOOK_##where
#define SLOT(map, index)                       .hook = HOOK_SLOT, .array = XDP_MAP_##map, .slot = (index)
#define ROW(id, program, source, place, needs) {.name = #program, .object = OBJECT_##source, .features = (needs), place},
const struct program_row program_rows[FL_PROGRAM_COUNT] = {FL_PROGRAMS(ROW)};

enum program_id program_named(const char *name)
{
	enum program_id id = 0;

	while (id < FL_PROGRAM_COUNT && strcmp(program_rows[id].name, name) != 0)
		id++;
	return id;
}

bool program_is_for_xdp(int prog_fd)
{
	struct bpf_prog_info info = {0};
	enum program_id id;

	if (bpf_obj_get_info_by_fd(prog_fd, &info, &(uint32_t){sizeof(info)}))
		return false;
	id = program_named(info.name);
	return id < FL_PROGRAM_COUNT ? program_rows[id].hook == HOOK_XDP : !strcmp(info.name, "fl_afxdp");
}

OBJECT_OPENER(director_tc6)
OBJECT_OPENER(director_xdp6)
OBJECT_OPENER(maps)
OBJECT_OPENER(tc)
OBJECT_OPENER(tc6)
OBJECT_OPENER(xdp)
OBJECT_OPENER(xdp6)

int object_open(struct object *object, enum object_id id, const struct object_constants *constants, uint64_t programs)
{
#define OPENER_NAME(name) object_open_##name,
	static struct object (*const openers[])(const struct object_constants *) = {FL_OBJECTS(OPENER_NAME)};
	struct bpf_program *program;

	*object = openers[id](constants);
	if (!object->bpf)
		return -errno;
	bpf_object__for_each_program (program, object->bpf)
		bpf_program__set_autoload(program, false);
	for (enum program_id i = 0; i < FL_PROGRAM_COUNT; i++)
		if (programs >> i & 1)
			bpf_program__set_autoload(bpf_object__find_program_by_name(object->bpf, program_rows[i].name), true);
	return 0;
}

void object_close(struct object *object)
{
	if (object->skeleton)
		bpf_object__destroy_skeleton(object->skeleton);
	free(object->memory);
	*object = (struct object){0};
}

int object_program(const struct object *object, enum program_id program)
{
	if (!object->bpf)
		return -ENOENT;
	return bpf_program__fd(bpf_object__find_program_by_name(object->bpf, program_rows[program].name));
}

uint32_t object_checksum(void)
{
	enum { ADLER_BYTES = 4 }; /* a zlib stream ends with the checksum of its contents */
	size_t size;
	const Bytef *object = fl_tc__elf_bytes(&size);

	return (uint32_t)crc32_z(crc32_z(0, (const Bytef *)FL_VERSION, strlen(FL_VERSION)), object + size - ADLER_BYTES,
				 ADLER_BYTES);
}
