/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_SHARED_LIBRARY_H
#define FL_CONTROL_BASE_SHARED_LIBRARY_H
/* Libraries that a process loads only when its configuration needs them. They stay loaded. */
#include <dlfcn.h>
#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "lbtables/error.h"

struct shared_function {
	const char *name;
	void *pointer; /* the address of a function pointer */
};

struct shared_library {
	const char *soname, *package;
	const char *needed_by; /* "an HTTP check" */
	const struct shared_function *functions;
	size_t function_count;
};

/* Sets the function pointers in their order, so the last one is set only on success. */
static inline int shared_library_load(const struct shared_library *library, struct error *error)
{
	void *handle = dlopen(library->soname, RTLD_NOW | RTLD_LOCAL), *address = handle;

	for (size_t i = 0; address && i < library->function_count; i++) {
		address = dlsym(handle, library->functions[i].name);
		memcpy(library->functions[i].pointer, &address, sizeof(address));
	}
	if (address)
		return 0;
	return error_set(error, -ELIBACC, "%s needs the package %s; install it (%s)", library->needed_by, library->package,
			 dlerror());
}
#endif
