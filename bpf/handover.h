/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_HANDOVER_H
#define FL_BPF_HANDOVER_H
/*
 * XDP hands a frame for a local task over to tc, so that GRO merges it on the way. Drivers lose XDP
 * metadata, so the frame itself carries the mark, in the Ethernet addresses in front of the
 * client's packet:
 *
 *   | the node's secret (8) | task id (4) |
 *
 * The secret keeps other machines from addressing a task's unpublished ports this way.
 *
 * A tunnelled frame keeps its outer headers until tc. A card's "checksum is right" may describe the
 * outer UDP header alone, and the kernel applies it to the first checksum that it finds.
 */
#include "lbtables/lb_types.h"
#include "lbtables/packet/lb_packet.h"

enum { FL_MARK_TASK = 8, FL_MARK_LEN = 12 };

/* Both group bits are clear, so that the addresses stay unicast. */
lb_inline uint64_t fl_mark_secret(const struct lb_config *config)
{
	return config->table_key & ~0x0001000000000001ULL;
}

/* eth: at least FL_MARK_LEN bytes. */
lb_inline void fl_mark_write(uint8_t *eth, const struct lb_config *config, uint32_t task)
{
	((struct lb_u64 *)eth)->v = fl_mark_secret(config);
	lb_store32(eth + FL_MARK_TASK, task);
}

/* The task that XDP chose for the Ethernet header at that offset; 0: the header has no mark. */
lb_inline uint32_t fl_mark_read(const struct lb_frame *frame, uint32_t offset, const struct lb_config *config)
{
	const uint8_t *eth = frame->data + offset;

	if (eth + FL_MARK_LEN > frame->end || ((const struct lb_u64 *)eth)->v != fl_mark_secret(config))
		return 0;
	return lb_load32(eth + FL_MARK_TASK);
}

/* Version 0.1.0's XDP program marks by metadata. An upgrade replaces tc's program first. */
struct fl_meta {
	uint32_t magic;
	uint32_t ifindex;
};
enum { FL_META_DELIVER = 0x666c6430 };
#endif
