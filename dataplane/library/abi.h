/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_LIBRARY_ABI_H
#define FL_DATAPLANE_LIBRARY_ABI_H
/* The library's edge: errors, structs that grow, and addresses. Failures set the thread's last error. */
#include <stdbool.h>

#include "dataplane/library/fairlead.h"
#include "lbtables/error.h"
#include "lbtables/ip_address.h"
#include "lbtables/rules/access.h"

#define LIBRARY_NO_ADDRESS "is not a valid address; fill it in with fairlead_address_parse(), and use FAIRLEAD_IPV4, not AF_INET"

/* Copies the thread's last error to *kept, if the call has set one. */
struct library_call {
	struct error *kept;
	unsigned int failures;
};
struct library_call library_call_begin(struct error *kept);
void library_call_end(const struct library_call *call);

/* All of these return the code. */
int library_out_of_memory(void);
int library_refuse_null(const char *what);
int library_fail(const struct error *error);
__attribute__((format(printf, 2, 3))) int library_refuse(int code, const char *format, ...);
/* Puts a position in front of the last error. */
__attribute__((format(printf, 2, 3))) int library_within(int code, const char *format, ...);

/* Copies the caller's struct into ours of `known` bytes, whichever is larger. what: its name, for errors. */
int library_copy_in(void *to, size_t known, const void *from, const char *what);
/* The same for an array's element. The first element's size is the stride. */
int library_copy_item(void *to, size_t known, const void *array, size_t index, const char *what);
/* Whether the caller's result has a usable size; then library_copy_out cannot fail. */
int library_check_out(const void *out, const char *what);
void library_copy_out(void *array, size_t index, const void *from, size_t known);

/* False: it has no valid family. No address gives all zeros. */
bool library_address_in(const struct fairlead_address *from, struct ip_address *to);
struct fairlead_address library_address_out(struct ip_address address);
/* NULL, or what is wrong with it. */
const char *library_range_in(const struct fairlead_range *from, struct access_range *to);
struct fairlead_range library_range_out(struct access_range range);
#endif
