/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_BPF_PACKED_H
#define FL_BPF_PACKED_H
/*
 * For the host: opens a skeleton whose object skeleton.py has compressed.
 *
 *   struct packed_header | zlib stream of the ELF file
 *
 * The instruction offsets of the line info rise steadily and compress badly, so the stream has their differences.
 */
#include <bpf/libbpf.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <zlib.h>

struct packed_header {
	uint32_t size;                 /* of the ELF file */
	uint32_t lines_at, line_count; /* its longest run of struct bpf_line_info */
};

static inline void packed_sum_offsets(uint8_t *lines, uint32_t count)
{
	uint32_t sum = 0, step;

	for (uint32_t i = 0; i < count; i++, lines += sizeof(struct bpf_line_info)) {
		memcpy(&step, lines, sizeof(step));
		sum += step;
		memcpy(lines, &sum, sizeof(sum));
	}
}

/* The linker's names for the section that has all objects. */
extern const char packed_start[] __asm__("__start_fl_packed") __attribute__((visibility("hidden")));
extern const char packed_stop[] __asm__("__stop_fl_packed") __attribute__((visibility("hidden")));

/* Takes the objects out of the resident set. The kernel reads them from the file again. */
static inline void packed_release(void)
{
	const uintptr_t mask = (uintptr_t)sysconf(_SC_PAGESIZE) - 1;
	const uintptr_t from = ((uintptr_t)packed_start + mask) & ~mask, to = (uintptr_t)packed_stop & ~mask;

	if (from < to)
		madvise((void *)from, to - from, MADV_DONTNEED);
}

/* As bpf_object__open_skeleton. libbpf copies what it needs, so the ELF file exists only during the call. */
static inline int packed_open_skeleton(const struct bpf_object_skeleton *skeleton, const struct bpf_object_open_opts *options)
{
	const Bytef *bytes = skeleton->data;
	struct bpf_object_skeleton plain = *skeleton;
	struct packed_header header;
	uLongf size;
	uint8_t *elf;
	int err;

	memcpy(&header, bytes, sizeof(header));
	size = header.size;
	elf = mmap(NULL, header.size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
	if (elf == MAP_FAILED)
		return -ENOMEM;
	err = uncompress(elf, &size, bytes + sizeof(header), skeleton->data_sz - sizeof(header));
	packed_release();
	if (err == Z_OK) {
		packed_sum_offsets(elf + header.lines_at, header.line_count);
		plain.data = elf;
		plain.data_sz = size;
		err = bpf_object__open_skeleton(&plain, options);
	} else {
		err = err == Z_MEM_ERROR ? -ENOMEM : -ENOEXEC;
	}
	munmap(elf, header.size);
	return err;
}
#endif
