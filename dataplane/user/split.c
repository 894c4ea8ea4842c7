// SPDX-License-Identifier: BSD-2-Clause
/* IPv4 fragmentation (RFC 791 section 3.2), for packets without options. */
#include "dataplane/user/user.h"

#include <errno.h>

#include "lbtables/packet/lb_packet.h"

enum { HEADERS = LB_ETH_LEN + LB_IP_MIN, OFFSET_UNIT = 8, MORE_FRAGMENTS = 0x2000, OFFSET_MAX = 0x1fff };

/* The checksum is patched and not made anew, so that a damaged header stays recognisable. */
static void set_piece(struct fairlead_frame *frame, uint32_t payload, uint32_t fragment)
{
	uint8_t *ip = frame->data + LB_ETH_LEN;
	const uint32_t old = (uint32_t)lb_load16(ip + LB_IP_TOTAL) << 16 | lb_load16(ip + LB_IP_FRAGMENT);
	const uint16_t total_be = lb_swap16((uint16_t)(LB_IP_MIN + payload)), fragment_be = lb_swap16((uint16_t)fragment);

	lb_store16(ip + LB_IP_TOTAL, total_be);
	lb_store16(ip + LB_IP_FRAGMENT, fragment_be);
	lb_store16(ip + LB_IP_CHECK,
		   lb_csum_apply(lb_load16(ip + LB_IP_CHECK), lb_diff32(old, (uint32_t)total_be << 16 | fragment_be)));
	frame->length = HEADERS + payload;
	frame->verdict = FAIRLEAD_PASS;
}

int user_split(struct fairlead_frame *frame, struct fairlead_frame *rest, struct error *error)
{
	const uint8_t *ip = frame->data + LB_ETH_LEN;
	uint32_t total, first, second, fragment;

	total = frame->verdict == FAIRLEAD_SPLIT && frame->length >= HEADERS ? lb_swap16(lb_load16(ip + LB_IP_TOTAL)) : 0;
	if (frame->mtu < LB_IP_MIN + OFFSET_UNIT || total <= frame->mtu || total + LB_ETH_LEN > frame->length)
		return error_set(error, -EINVAL,
				 "the frame needs no split; pass it as fairlead_burst() left it with FAIRLEAD_SPLIT");
	first = (frame->mtu - (uint32_t)LB_IP_MIN) / OFFSET_UNIT * OFFSET_UNIT;
	second = total - LB_IP_MIN - first;
	fragment = lb_swap16(lb_load16(ip + LB_IP_FRAGMENT));
	if ((fragment & OFFSET_MAX) + first / OFFSET_UNIT > OFFSET_MAX)
		return error_set(error, -EBADMSG, "the fragment reaches beyond the longest datagram; drop it");
	if (rest->length < HEADERS + second)
		return error_set(error, -ENOBUFS, "the rest of the frame needs a buffer of %u bytes", HEADERS + second);
	memcpy(rest->data, frame->data, HEADERS);
	memcpy(rest->data + HEADERS, frame->data + HEADERS + first, second);
	set_piece(rest, second, fragment + first / OFFSET_UNIT);
	set_piece(frame, first, fragment | MORE_FRAGMENTS);
	return 0;
}
