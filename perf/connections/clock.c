// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/clock.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#include "control/base/cleanup.h"
#include "control/base/nanoseconds.h"

enum { JIFFIES_PER_S = 250, REPLACEMENT_MAX = 4 };

struct simulated_time {
	uint64_t ns, jiffies;
};

/* libbpf's handlers belong to the process, so this does too. NULL: programs load as they are. */
static const struct simulated_clock *loading;

static bool calls_helper(struct bpf_insn insn, enum bpf_func_id helper)
{
	return insn.code == (BPF_JMP | BPF_CALL) && !insn.src_reg && insn.imm == (int32_t)helper;
}

static uint32_t write_read(struct bpf_insn *out, int32_t offset)
{
	out[0] = (struct bpf_insn){.code = BPF_LD | BPF_DW, .src_reg = BPF_PSEUDO_MAP_VALUE, .imm = loading->fd};
	out[1] = (struct bpf_insn){.imm = offset};
	out[2] = (struct bpf_insn){.code = BPF_LDX | BPF_MEM | BPF_DW};
	return 3;
}

/* Returns how many instructions stand for this one. The kernel itself turns the call for the jiffies into such a read. */
static uint32_t replace(struct bpf_insn insn, struct bpf_insn *out)
{
	if (calls_helper(insn, BPF_FUNC_jiffies64))
		return write_read(out, offsetof(struct simulated_time, jiffies));
	out[0] = insn;
	if (calls_helper(insn, BPF_FUNC_ktime_get_coarse_ns) || calls_helper(insn, BPF_FUNC_ktime_get_ns))
		return 1 + write_read(out + 1, offsetof(struct simulated_time, ns));
	return 1;
}

/* place: the instruction's entry in the list of new places. */
static int retarget(struct bpf_insn *insn, const uint32_t *place)
{
	const bool is_jump = BPF_CLASS(insn->code) == BPF_JMP || BPF_CLASS(insn->code) == BPF_JMP32;
	const bool is_call = insn->code == (BPF_JMP | BPF_CALL);
	const bool names_function = insn->code == (BPF_LD | BPF_DW) && insn->src_reg == BPF_PSEUDO_FUNC;

	if (names_function || (is_call && insn->src_reg == BPF_PSEUDO_CALL)) {
		insn->imm = (int32_t)(place[insn->imm + 1] - place[1]);
	} else if (is_jump && !is_call) {
		const int32_t distance = (int32_t)(place[insn->off + 1] - place[1]);

		if (distance != (int16_t)distance)
			return -E2BIG;
		insn->off = (int16_t)distance;
	}
	return 0;
}

/* libbpf calls it once a program has its functions and maps. */
static int rewrite(struct bpf_program *program, struct bpf_prog_load_opts *load, long flags)
{
	const size_t count = bpf_program__insn_cnt(program);
	AUTO_FREE struct bpf_insn *insns = calloc(count, REPLACEMENT_MAX * sizeof(*insns));
	AUTO_FREE uint32_t *places = calloc(count + 1, sizeof(*places));
	struct bpf_func_info *functions = (struct bpf_func_info *)(uintptr_t)load->func_info;

	load->prog_flags |= (uint32_t)flags;
	if (!loading)
		return 0;
	if (!insns || !places)
		return -ENOMEM;
	for (size_t i = 0; i < count; i++)
		places[i + 1] = places[i] + replace(bpf_program__insns(program)[i], insns + places[i]);
	for (size_t i = 0; i < count; i++) {
		const int err = retarget(insns + places[i], places + i);

		if (err)
			return err;
	}
	for (uint32_t i = 0; i < load->func_info_cnt; i++)
		functions[i].insn_off = places[functions[i].insn_off];
	load->line_info_cnt = 0;
	return bpf_program__set_insns(program, insns, places[count]);
}

static int register_handlers(void)
{
	LIBBPF_OPTS(libbpf_prog_handler_opts, xdp, .prog_prepare_load_fn = rewrite, .cookie = BPF_F_XDP_HAS_FRAGS);
	LIBBPF_OPTS(libbpf_prog_handler_opts, tc, .prog_prepare_load_fn = rewrite);
	static bool are_registered;

	if (are_registered)
		return 0;
	if (libbpf_register_prog_handler("xdp.frags", BPF_PROG_TYPE_XDP, BPF_XDP, &xdp) < 0)
		return -errno;
	if (libbpf_register_prog_handler("tc", BPF_PROG_TYPE_SCHED_CLS, 0, &tc) < 0)
		return -errno;
	are_registered = true;
	return 0;
}

int simulated_clock_open(struct simulated_clock *clock)
{
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_MMAPABLE);
	AUTO_FD int fd = bpf_map_create(BPF_MAP_TYPE_ARRAY, "clock", sizeof(uint32_t), sizeof(*clock->time), 1, &options);
	void *time;

	if (fd < 0)
		return fd;
	time = mmap(NULL, sizeof(*clock->time), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (time == MAP_FAILED)
		return -errno;
	*clock = (struct simulated_clock){steal_fd(&fd), time};
	return register_handlers();
}

void simulated_clock_close(struct simulated_clock *clock)
{
	if (!clock->time)
		return;
	munmap(clock->time, sizeof(*clock->time));
	close(clock->fd);
	clock->time = NULL;
}

int simulated_clock_load(const struct simulated_clock *clock, struct bpf_object *object)
{
	int err;

	loading = clock;
	err = bpf_object__load(object);
	loading = NULL;
	return err;
}

void simulated_clock_set(struct simulated_clock *clock, uint64_t now_ns)
{
	*clock->time = (struct simulated_time){now_ns, now_ns / (NS_PER_S / JIFFIES_PER_S)};
}
