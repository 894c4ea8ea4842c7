/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_KERNEL_LOAD_VERIFIER_H
#define FL_DATAPLANE_KERNEL_LOAD_VERIFIER_H
/*
 * Loads a BPF object, and keeps the verifier's refusals for `fairlead doctor` and the metrics, because the driver forwards
 * without many of its programs. A refusal is a symbolic link <pin_dir>/refused/<program>, whose target is the reason.
 */
#include <bpf/libbpf.h>
#include <errno.h>
#include <stddef.h>
#include <stdint.h>

enum {
	VERIFIER_REFUSED = -ENOEXEC, /* the kernel's own codes also stand for tables of another version, or a missing right */
	VERIFIER_REFUSALS_MAX = 16,  /* an object's load ends at its first */
};

struct verifier_refusals {
	struct verifier_refusal {
		char program[32], reason[256];
	} at[VERIFIER_REFUSALS_MAX];
	size_t count;
};

/* As bpf_object__load. It logs and pins a refusal, and unpins that of each program that loads. pin_dir NULL: the default. */
int verifier_load(struct bpf_object *object, const char *pin_dir);
/* As strerror, for its result. */
const char *verifier_strerror(int err);
void verifier_read(const char *pin_dir, struct verifier_refusals *refusals);
/* After a start has succeeded: unpins the refusals from before it began, by CLOCK_REALTIME_COARSE. */
void verifier_forget(const char *pin_dir, uint64_t began_ns);
void verifier_unpin(const char *pin_dir);
#endif
