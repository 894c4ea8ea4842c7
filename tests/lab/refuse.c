// SPDX-License-Identifier: BSD-2-Clause
/*
 * To be preloaded: makes the kernel refuse requests of libbpf.
 *
 *   REFUSE_PROGRAMS=" fl_uplink fl_arp "   these begin by reading a register that has no value, which the verifier refuses
 *   REFUSE_FILTER_REMOVAL=1                no tc filter can be deleted
 */
#include <dlfcn.h>
#include <errno.h>
#include <linux/bpf.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void spoil(const union bpf_attr *load)
{
	const char *names = getenv("REFUSE_PROGRAMS");
	char word[BPF_OBJ_NAME_LEN + 3];

	snprintf(word, sizeof(word), " %s ", load->prog_name);
	if (names && *load->prog_name && strstr(names, word))
		*(struct bpf_insn *)(uintptr_t)load->insns =
		    (struct bpf_insn){.code = BPF_ALU64 | BPF_MOV | BPF_X, .src_reg = BPF_REG_9};
}

long syscall(long number, ...)
{
	long (*real)(long, ...) = dlsym(RTLD_NEXT, "syscall");
	long words[6];
	va_list args;

	va_start(args, number);
	for (int i = 0; i < 6; i++)
		words[i] = va_arg(args, long);
	va_end(args);
	if (number == SYS_bpf && (int)words[0] == BPF_PROG_LOAD)
		spoil((const union bpf_attr *)words[1]);
	return real(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

int bpf_tc_detach(const void *hook, const void *options)
{
	int (*real)(const void *, const void *) = dlsym(RTLD_NEXT, "bpf_tc_detach");

	return getenv("REFUSE_FILTER_REMOVAL") ? -EPERM : real(hook, options);
}
