/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/manager/memory_trim.h"

#include <link.h>
#include <malloc.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static int give_back_code(struct dl_phdr_info *object, size_t size, void *context)
{
	const uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);

	(void)size, (void)context;
	for (unsigned int i = 0; i < object->dlpi_phnum; i++) {
		const ElfW(Phdr) *header = &object->dlpi_phdr[i];
		const uintptr_t start = (object->dlpi_addr + header->p_vaddr) & ~(page - 1);
		const uintptr_t end = object->dlpi_addr + header->p_vaddr + header->p_memsz;

		/* What is writable, or was while it was relocated, exists here alone. */
		if (header->p_type == PT_LOAD && !(header->p_flags & PF_W))
			(void)madvise((void *)start, end - start, MADV_DONTNEED);
	}
	return 0;
}

/* jemalloc's, where the program is linked with it; it keeps what was freed for some seconds else.
 */
extern int mallctl(const char *name, void *old, size_t *old_size, void *new, size_t new_size)
    __attribute__((weak));
#define PURGE_ALL_ARENAS "arena.4096.purge"

/* A sanitizer has its own heap. glibc's is then never set up, and two threads that trim it race to
 * do so. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
enum { HEAP_IS_SANITIZED = 1 };
#else
enum { HEAP_IS_SANITIZED = 0 };
#endif

static void give_back(uv_work_t *work)
{
	(void)work;
	dl_iterate_phdr(give_back_code, NULL);
	if (mallctl)
		mallctl(PURGE_ALL_ARENAS, NULL, NULL, NULL, 0);
	else if (!HEAP_IS_SANITIZED)
		malloc_trim(0);
}

static void gave_back(uv_work_t *work, int status)
{
	(void)status;
	free(work);
}

void memory_trim(uv_loop_t *loop)
{
	uv_work_t *work = malloc(sizeof(*work));

	if (work && uv_queue_work(loop, work, give_back, gave_back))
		free(work);
}
