/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/oci/seccomp_unknown.h"

#include <ctype.h>
#include <errno.h>
#include <linux/audit.h>
#include <linux/seccomp.h>
#include <seccomp.h>
#include <stdbool.h>
#include <string.h>

#include "control/base/json_auto.h"

enum {
	X32_BIT = 0x40000000, /* in the numbers of x32's calls; its architecture is x86-64's */
	ARM_PRIVATE = 0xf0000, /* in those of 32-bit ARM's own calls, such as set_tls, far above all others */
	ARCHITECTURES_MAX = 8,
};

uint32_t seccomp_architecture(const char *name)
{
	static const char before[] = "SCMP_ARCH_";
	char word[32];
	size_t length = 0;

	if (!name || strncmp(name, before, strlen(before)) != 0)
		return 0;
	for (const char *at = name + strlen(before); *at && length + 1 < sizeof(word); at++)
		word[length++] = (char)tolower((unsigned char)*at);
	word[length] = '\0';
	return seccomp_arch_resolve_name(word);
}

/* What is to be done with calls that have no rule is to refuse them, and not with ENOSYS already.
 */
static bool refuses(const json_t *profile)
{
	static const char *const passing[] = {"SCMP_ACT_ALLOW", "SCMP_ACT_LOG", "SCMP_ACT_TRACE"};
	const char *action = json_text(profile, "defaultAction");

	for (size_t i = 0; action && i < sizeof(passing) / sizeof(passing[0]); i++) {
		if (!strcmp(action, passing[i]))
			return false;
	}
	return action && json_number_or(profile, "defaultErrnoRet", EPERM) != ENOSYS;
}

/* The highest number among the named calls; 0: the architecture has none of them. */
static int highest_call(const json_t *profile, uint32_t architecture)
{
	const json_t *rule, *name;
	int highest = 0;
	size_t i, j;

	json_array_foreach (json_object_get(profile, "syscalls"), i, rule) {
		json_array_foreach (json_object_get(rule, "names"), j, name) {
			const char *text = json_string_value(name);
			const int number =
			    text ? seccomp_syscall_resolve_name_arch(architecture, text) : 0;
			if (architecture != SCMP_ARCH_ARM || !(number & ARM_PRIVATE))
				highest = number > highest ? number : highest;
		}
	}
	return highest;
}

/* "Of this architecture, and above the highest: ENOSYS"; else what follows is asked. */
static size_t add_check(uint32_t architecture, int highest, struct sock_filter *out)
{
	const bool x32 = architecture == SCMP_ARCH_X32, x86_64 = architecture == SCMP_ARCH_X86_64;
	const bool arm = architecture == SCMP_ARCH_ARM;
	const struct sock_filter check[] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
	    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, x32 ? AUDIT_ARCH_X86_64 : architecture, 0, 4),
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
	    /* Of the two that share x86-64's name, and ARM's own calls; for others this jumps nowhere. */
	    BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, arm ? ARM_PRIVATE : X32_BIT, x86_64 || arm ? 2 : 0, x32 ? 2 : 0),
	    BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, (uint32_t)highest, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS)};

	memcpy(out, check, sizeof(check));
	return sizeof(check) / sizeof(check[0]);
}

size_t seccomp_unknown(const json_t *profile, struct sock_filter out[SECCOMP_UNKNOWN_MAX])
{
	/* libseccomp judges the machine's own calls whether the profile names it or not. */
	uint32_t known[ARCHITECTURES_MAX] = {seccomp_arch_native()};
	size_t count = 1, length = 0, i;
	const json_t *name;

	if (!refuses(profile))
		return 0;
	json_array_foreach (json_object_get(profile, "architectures"), i, name) {
		const uint32_t other = seccomp_architecture(json_string_value(name));
		if (other && other != known[0] && count < ARCHITECTURES_MAX)
			known[count++] = other;
	}
	for (i = 0; i < count; i++) {
		const int highest = highest_call(profile, known[i]);
		if (highest)
			length += add_check(known[i], highest, out + length);
	}
	return length;
}
