/* SPDX-License-Identifier: BSD-2-Clause */
/* What the filters of containers say to a call, asked as the kernel asks them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <openssl/evp.h>
#include <seccomp.h>
#include <sys/socket.h>

#include "agent/oci/capabilities.h"
#include "agent/oci/seccomp_custom.h"
#include "agent/oci/seccomp_filter.h"
#include "agent/oci/seccomp_profile.h"
#include "control/base/json_auto.h"

enum {
	ALLOWED = SECCOMP_RET_ALLOW,
	REFUSED = SECCOMP_RET_ERRNO | EPERM,
	UNKNOWN = SECCOMP_RET_ERRNO | ENOSYS,
	STEPS_MAX = 4096, /* jumps lead forward alone */
	X86_SOCKET = 359,
};

/* This machine's architecture, and the 32-bit one that it runs too. */
#ifdef __x86_64__
#define OWN         SCMP_ARCH_X86_64
#define NARROW      SCMP_ARCH_X86
#define NARROW_NAME "SCMP_ARCH_X86"
#define AFTER_NAMED "umount2" /* the call after the higher one of read and mount */
#else
#define OWN         SCMP_ARCH_AARCH64
#define NARROW      SCMP_ARCH_ARM
#define NARROW_NAME "SCMP_ARCH_ARM"
#define AFTER_NAMED "write"
#endif

static const struct {
	uint32_t architecture, token;
	int bit;
} architectures[] = {
    {OWN, OWN, 0},
    {NARROW, NARROW, 0},
#ifdef __x86_64__
    {AUDIT_ARCH_X86_64, SCMP_ARCH_X32, 0x40000000},
#endif
};

static const char *moby_file;

/* -- the kernel's part ------------------------------------------------------------------------ */
static uint32_t run(const struct sock_filter *at, const struct seccomp_data *data)
{
	uint32_t a = 0;

	for (int steps = 0; steps < STEPS_MAX; steps++, at++) {
		switch (at->code) {
		case BPF_LD | BPF_W | BPF_ABS:
			memcpy(&a, (const char *)data + at->k, sizeof(a));
			break;
		case BPF_ALU | BPF_AND | BPF_K:
			a &= at->k;
			break;
		case BPF_JMP | BPF_JA:
			at += at->k;
			break;
		case BPF_JMP | BPF_JEQ | BPF_K:
			at += a == at->k ? at->jt : at->jf;
			break;
		case BPF_JMP | BPF_JGT | BPF_K:
			at += a > at->k ? at->jt : at->jf;
			break;
		case BPF_JMP | BPF_JGE | BPF_K:
			at += a >= at->k ? at->jt : at->jf;
			break;
		case BPF_JMP | BPF_JSET | BPF_K:
			at += a & at->k ? at->jt : at->jf;
			break;
		case BPF_RET | BPF_K:
			return at->k;
		default:
			fail_msg("instruction %#x", at->code);
		}
	}
	fail_msg("no end");
	return 0;
}

/* Of a profile, which is freed; NULL: it cannot be built. */
static struct sock_filter *filter_of(json_t *profile)
{
	struct seccomp_filters *filters = seccomp_filters_new();
	char *text = seccomp_filters_get(filters, profile);
	unsigned char *program = text ? calloc(1, strlen(text)) : NULL;

	if (text)
		assert_true(EVP_DecodeBlock(program, (unsigned char *)text, (int)strlen(text)) > 0);
	free(text);
	seccomp_filters_free(filters);
	json_decref(profile);
	return (struct sock_filter *)program;
}

static uint32_t ask(const struct sock_filter *filter, uint32_t architecture, const char *call,
		    uint64_t argument)
{
	const struct seccomp_data data = {
	    /* What 32 bits have as a part of socketcall too goes by that in libseccomp. */
	    .nr = architecture == SCMP_ARCH_X86 && !strcmp(call, "socket")
		      ? X86_SOCKET
		      : seccomp_syscall_resolve_name_arch(architecture, call),
	    .arch = architecture == SCMP_ARCH_X32 ? AUDIT_ARCH_X86_64 : architecture,
	    .args = {argument}};

	return run(filter, &data);
}

static uint32_t ask_number(const struct sock_filter *filter, uint32_t architecture, int number)
{
	const struct seccomp_data data = {.nr = number, .arch = architecture};

	return run(filter, &data);
}

/* -- moby's ----------------------------------------------------------------------------------- */
static int compare(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* One line for each call and condition, in order, each once. */
static char *lines_of(json_t *profile)
{
	json_t *rules = json_object_get(profile, "syscalls"), *rule, *name;
	char *lines[1024], *out = calloc(1, 1 << 16);
	size_t count = 0, i, j;

	json_array_foreach (rules, i, rule) {
		json_t *argument = json_array_get(json_object_get(rule, "args"), 0);
		assert_true(json_array_size(json_object_get(rule, "args")) < 2);
		json_array_foreach (json_object_get(rule, "names"), j, name) {
			const char *op = json_text(argument, "op");
			assert_true(count < 1024);
			assert_true(asprintf(&lines[count++], "%s %s %lld %s %lld %lld %lld\n",
					     json_string_value(name), json_text(rule, "action"),
					     json_number_or(rule, "errnoRet", 0), op ? op : "-",
					     json_number_or(argument, "index", 0),
					     json_number_or(argument, "value", 0),
					     json_number_or(argument, "valueTwo", 0)) > 0);
		}
	}
	qsort(lines, count, sizeof(lines[0]), compare);
	for (i = 0; i < count; i++) {
		if (!i || strcmp(lines[i], lines[i - 1]) != 0)
			strcat(out, lines[i]);
	}
	for (i = 0; i < count; i++)
		free(lines[i]);
	json_decref(profile);
	return out;
}

static void compare_with_moby(const char *text, uint64_t capabilities)
{
	json_t *theirs = NULL, *ours = seccomp_profile(capabilities);
	static const char *const same[] = {"defaultAction", "defaultErrnoRet", "architectures"};
	struct error error;

	assert_int_equal(seccomp_custom(text, capabilities, &theirs, &error), 0);
	for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++)
		assert_true(
		    json_equal(json_object_get(ours, same[i]), json_object_get(theirs, same[i])));
	char *expected = lines_of(theirs), *made = lines_of(ours);
	assert_string_equal(made, expected);
	free(expected);
	free(made);
}

static void test_profile_is_mobys(void **state)
{
	json_t *profile = json_load_file(moby_file, 0, NULL);
	char *text = json_dumps(profile, 0);
	uint64_t defaults = 0;
	struct error error;

	(void)state;
	assert_non_null(text);
	assert_int_equal(capabilities_resolve(NULL, NULL, &defaults, &error), 0);
	compare_with_moby(text, defaults);
	compare_with_moby(text, 0);
	for (unsigned int i = 0; i < CAPABILITY_COUNT; i++)
		compare_with_moby(text, (uint64_t)1 << i);
	compare_with_moby(text, ((uint64_t)1 << CAPABILITY_COUNT) - 1);
	free(text);
	json_decref(profile);
}

/* -- sockets ---------------------------------------------------------------------------------- */
static void test_socket_families(void **state)
{
	static const int allowed[] = {AF_UNIX,   AF_INET,      AF_INET6, AF_NETLINK,
				      AF_PACKET, AF_BLUETOOTH, AF_XDP};
	static const int refused[] = {AF_ALG, AF_VSOCK, AF_MCTP + 1};
	struct sock_filter *filter = filter_of(seccomp_profile(0));

	(void)state;
	for (size_t i = 0; i < sizeof(architectures) / sizeof(architectures[0]); i++) {
		for (size_t j = 0; j < sizeof(allowed) / sizeof(allowed[0]); j++)
			assert_int_equal(
			    ask(filter, architectures[i].token, "socket", (uint64_t)allowed[j]), ALLOWED);
		for (size_t j = 0; j < sizeof(refused) / sizeof(refused[0]); j++)
			assert_int_equal(
			    ask(filter, architectures[i].token, "socket", (uint64_t)refused[j]), REFUSED);
	}
	/* The kernel would take the lower half alone. */
	assert_int_equal(ask(filter, OWN, "socket", (uint64_t)1 << 32 | AF_ALG),
			 REFUSED);
#ifdef __x86_64__
	/* Its families lie in memory, where a filter cannot look; AppArmor can. */
	assert_int_equal(ask(filter, NARROW, "socketcall", 1), ALLOWED);
#endif
	free(filter);
}

/* -- calls that are newer than the profile ---------------------------------------------------- */
static void test_unknown_calls(void **state)
{
	struct sock_filter *filter = filter_of(seccomp_profile(0));

	(void)state;
	for (size_t i = 0; i < sizeof(architectures) / sizeof(architectures[0]); i++) {
		assert_int_equal(ask_number(filter, architectures[i].architecture, architectures[i].bit | 999),
				 UNKNOWN);
		assert_int_equal(ask_number(filter, architectures[i].architecture, architectures[i].bit | 0xffff),
				 UNKNOWN);
		assert_int_equal(ask(filter, architectures[i].token, "read", 0), ALLOWED);
		assert_int_equal(ask(filter, architectures[i].token, "mount", 0), REFUSED);
		assert_int_equal(ask(filter, architectures[i].token, "io_uring_setup", 0), REFUSED);
		assert_int_equal(ask(filter, architectures[i].token, "clone3", 0), UNKNOWN);
	}
#ifdef __aarch64__
	assert_int_equal(ask(filter, NARROW, "set_tls", 0), ALLOWED);
#endif
	/* Of an architecture that the profile does not name. */
	assert_int_equal(ask_number(filter, AUDIT_ARCH_S390X, 999), SECCOMP_RET_KILL_THREAD);
	free(filter);
}

static struct sock_filter *filter_of_text(const char *format, ...)
{
	char text[2048];
	struct error error;
	json_t *profile = NULL;
	va_list list;

	va_start(list, format);
	vsnprintf(text, sizeof(text), format, list);
	va_end(list);
	for (char *at = text; *at; at++)
		*at = *at == '\'' ? '"' : *at;
	assert_int_equal(seccomp_custom(text, 0, &profile, &error), 0);
	return filter_of(profile);
}

/* Somebody's own: as runc does it for each that refuses what it does not name. */
static void test_unknown_calls_of_own_profiles(void **state)
{
	static const struct {
		const char *otherwise;
		uint32_t known, unknown;
	} all[] = {
	    {"'SCMP_ACT_ERRNO'", REFUSED, UNKNOWN},
	    {"'SCMP_ACT_ERRNO', 'defaultErrnoRet': 13", SECCOMP_RET_ERRNO | EACCES, UNKNOWN},
	    {"'SCMP_ACT_ERRNO', 'defaultErrnoRet': 38", UNKNOWN, UNKNOWN},
	    {"'SCMP_ACT_KILL_PROCESS'", SECCOMP_RET_KILL_PROCESS, UNKNOWN},
	    {"'SCMP_ACT_ALLOW'", ALLOWED, ALLOWED},
	    {"'SCMP_ACT_LOG'", SECCOMP_RET_LOG, SECCOMP_RET_LOG},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
		struct sock_filter *filter = filter_of_text(
		    "{'defaultAction': %s, 'architectures': ['" NARROW_NAME "'], 'syscalls': ["
		    "{'comment': 'a rule for no call', 'action': 'SCMP_ACT_TRAP'}, "
		    "{'names': ['read', 'mount'], 'action': 'SCMP_ACT_TRAP'}]}",
		    all[i].otherwise);
		assert_non_null(filter);
		/* Calls below the highest one that it names are known. */
		assert_int_equal(ask(filter, OWN, "close", 0), all[i].known);
		assert_int_equal(ask(filter, OWN, AFTER_NAMED, 0), all[i].unknown);
		assert_int_equal(ask(filter, NARROW, "write", 0), all[i].known);
		assert_int_equal(ask(filter, NARROW, "umount2", 0), all[i].unknown);
		assert_int_equal(ask(filter, NARROW, "mount", 0), SECCOMP_RET_TRAP);
		free(filter);
	}
}

static void test_conditions_of_own_profiles(void **state)
{
	struct sock_filter *filter =
	    filter_of_text("{'defaultAction': 'SCMP_ACT_ERRNO', 'syscalls': ["
			   "{'names': ['read'], 'action': 'SCMP_ACT_ALLOW', 'args': ["
			   " {'index': 0, 'value': 7, 'op': 'SCMP_CMP_GE'}, {'index': 1, 'value': "
			   "0, 'op': 'SCMP_CMP_EQ'}]},"
			   "{'names': ['write'], 'action': 'SCMP_ACT_ALLOW', 'args': ["
			   " {'index': 0, 'value': 1, 'op': 'SCMP_CMP_EQ'}, {'index': 0, 'value': "
			   "2, 'op': 'SCMP_CMP_EQ'}]},"
			   "{'names': ['close'], 'action': 'SCMP_ACT_ERRNO', 'errnoRet': 1}]}");

	(void)state;
	assert_non_null(filter);
	assert_int_equal(ask(filter, OWN, "read", 7), ALLOWED);
	assert_int_equal(ask(filter, OWN, "read", 6), REFUSED);
	/* Two of one argument: either. */
	assert_int_equal(ask(filter, OWN, "write", 1), ALLOWED);
	assert_int_equal(ask(filter, OWN, "write", 2), ALLOWED);
	assert_int_equal(ask(filter, OWN, "write", 3), REFUSED);
	assert_int_equal(ask(filter, OWN, "close", 0), REFUSED);
	free(filter);
}

/* These are left to the runtime, which says what is wrong. */
static void test_broken_profiles(void **state)
{
	static const char *const broken[] = {
	    "{'defaultAction': 'SCMP_ACT_DANCE'}",
	    "{'defaultAction': 'SCMP_ACT_KILL', 'defaultErrnoRet': 1}",
	    "{'defaultAction': 'SCMP_ACT_ERRNO', 'architectures': ['SCMP_ARCH_ABACUS']}",
	    "{'defaultAction': 'SCMP_ACT_ERRNO', 'architectures': [7]}",
	    "{'defaultAction': 'SCMP_ACT_ERRNO', 'syscalls': [{'names': ['read']}]}",
	    "{'defaultAction': 'SCMP_ACT_ERRNO', 'syscalls': [{'names': ['read'], 'action': "
	    "'SCMP_ACT_ALLOW', 'args': [{'index': 6, 'value': 1, 'op': 'SCMP_CMP_EQ'}]}]}",
	    "{'defaultAction': 'SCMP_ACT_ERRNO', 'syscalls': [{'names': ['read'], 'action': "
	    "'SCMP_ACT_ALLOW', 'args': [{'index': 0, 'value': 1}]}]}",
	    "{'defaultAction': 'SCMP_ACT_ERRNO', 'syscalls': [{'names': ['read'], 'action': "
	    "'SCMP_ACT_ALLOW', 'args': [1, 2, 3, 4, 5, 6, 7]}]}"};

	(void)state;
	for (size_t i = 0; i < sizeof(broken) / sizeof(broken[0]); i++)
		assert_null(filter_of_text("%s", broken[i]));
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_profile_is_mobys),
					   cmocka_unit_test(test_socket_families),
					   cmocka_unit_test(test_unknown_calls),
					   cmocka_unit_test(test_unknown_calls_of_own_profiles),
					   cmocka_unit_test(test_conditions_of_own_profiles),
					   cmocka_unit_test(test_broken_profiles)};

	if (argc != 2)
		return 2;
	seccomp_api_set(3); /* or libseccomp asks the kernel for its actions, which qemu-user refuses */
	moby_file = argv[1];
	return cmocka_run_group_tests(tests, NULL, NULL);
}
