// SPDX-License-Identifier: BSD-2-Clause
/* Between libbpf's linking and the kernel's verifier, each call of a clock helper becomes a load from a map. */
#include "tests/unit/bpf/fake_clock.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>

enum { LOAD_LENGTH = 3, FUNCTIONS_MAX = 256, SECOND_NS = 1000000000 };

struct readings {
	uint64_t coarse_ns, jiffies;
};

static struct readings *readings;
static int map_fd;

static bool is_call(struct bpf_insn insn)
{
	return insn.code == (BPF_JMP | BPF_CALL);
}

static bool is_jump(struct bpf_insn insn)
{
	const bool is_jump_class = BPF_CLASS(insn.code) == BPF_JMP || BPF_CLASS(insn.code) == BPF_JMP32;

	return is_jump_class && !is_call(insn) && BPF_OP(insn.code) != BPF_EXIT;
}

static bool reads_clock(struct bpf_insn insn)
{
	return is_call(insn) && !insn.src_reg && (insn.imm == BPF_FUNC_ktime_get_coarse_ns || insn.imm == BPF_FUNC_jiffies64);
}

static void write_load(struct bpf_insn to[LOAD_LENGTH], int helper)
{
	const size_t field =
	    helper == BPF_FUNC_jiffies64 ? offsetof(struct readings, jiffies) : offsetof(struct readings, coarse_ns);

	to[0] = (struct bpf_insn){.code = BPF_LD | BPF_IMM | BPF_DW, .src_reg = BPF_PSEUDO_MAP_VALUE, .imm = map_fd};
	to[1] = (struct bpf_insn){.imm = (int32_t)field};
	to[2] = (struct bpf_insn){.code = BPF_LDX | BPF_MEM | BPF_DW, .dst_reg = BPF_REG_0, .src_reg = BPF_REG_0};
}

/* place: the instruction's entry in the array of new positions. */
static struct bpf_insn relocate(struct bpf_insn insn, const int *place)
{
	if (is_call(insn) && insn.src_reg == BPF_PSEUDO_CALL)
		insn.imm = place[1 + insn.imm] - place[1];
	if (is_jump(insn))
		insn.off = (int16_t)(place[1 + insn.off] - place[1]);
	return insn;
}

/* The verifier needs the functions' types, but not the source lines. */
static void relocate_functions(struct bpf_prog_load_opts *opts, const int *places)
{
	static struct bpf_func_info moved[FUNCTIONS_MAX];
	const struct bpf_func_info *functions = opts->func_info;

	if (opts->func_info_cnt > FUNCTIONS_MAX)
		abort();
	for (uint32_t i = 0; i < opts->func_info_cnt; i++)
		moved[i] = (struct bpf_func_info){(uint32_t)places[functions[i].insn_off], functions[i].type_id};
	opts->func_info = moved;
	opts->line_info = NULL;
	opts->line_info_cnt = 0;
}

static int prepare_load(struct bpf_program *program, struct bpf_prog_load_opts *opts, long flags)
{
	const struct bpf_insn *insns = bpf_program__insns(program);
	const size_t count = bpf_program__insn_cnt(program);
	struct bpf_insn *patched = calloc(count * LOAD_LENGTH, sizeof(*patched));
	int *places = calloc(count + 1, sizeof(*places));
	int err;

	if (!patched || !places)
		abort();
	for (size_t i = 0; i < count; i++)
		places[i + 1] = places[i] + (reads_clock(insns[i]) ? LOAD_LENGTH : 1);
	for (size_t i = 0; i < count; i++) {
		if (reads_clock(insns[i]))
			write_load(&patched[places[i]], insns[i].imm);
		else
			patched[places[i]] = relocate(insns[i], &places[i]);
	}
	relocate_functions(opts, places);
	opts->prog_flags |= (uint32_t)flags;
	err = bpf_program__set_insns(program, patched, (size_t)places[count]);
	free(places);
	free(patched);
	return err;
}

static int take_section(const char *name, enum bpf_prog_type type, long flags)
{
	const struct libbpf_prog_handler_opts opts = {.sz = sizeof(opts), .cookie = flags, .prog_prepare_load_fn = prepare_load};
	const int handler = libbpf_register_prog_handler(name, type, type == BPF_PROG_TYPE_XDP ? BPF_XDP : 0, &opts);

	return handler < 0 ? handler : 0;
}

int fake_clock_install(void)
{
	static const struct bpf_map_create_opts opts = {.sz = sizeof(opts), .map_flags = BPF_F_MMAPABLE};
	void *mapped;

	map_fd = bpf_map_create(BPF_MAP_TYPE_ARRAY, "fake_clock", sizeof(uint32_t), sizeof(*readings), 1, &opts);
	if (map_fd < 0)
		return map_fd;
	mapped = mmap(NULL, sizeof(*readings), PROT_READ | PROT_WRITE, MAP_SHARED, map_fd, 0);
	if (mapped == MAP_FAILED)
		return -errno;
	readings = mapped;
	return take_section("tc", BPF_PROG_TYPE_SCHED_CLS, 0) ?: take_section("xdp.frags", BPF_PROG_TYPE_XDP, BPF_F_XDP_HAS_FRAGS);
}

void fake_clock_set(uint64_t now_ns)
{
	*readings = (struct readings){.coarse_ns = now_ns, .jiffies = now_ns / FAKE_CLOCK_JIFFY_NS};
}

int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
	if (clock != CLOCK_MONOTONIC_COARSE || !readings)
		return __real_clock_gettime(clock, now);
	now->tv_sec = (time_t)(readings->coarse_ns / SECOND_NS);
	now->tv_nsec = (long)(readings->coarse_ns % SECOND_NS);
	return 0;
}
