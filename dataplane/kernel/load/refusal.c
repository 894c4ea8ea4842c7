// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/refusal.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <unistd.h>

#include "dataplane/machine/netlink_client.h"

enum { FLAGS = XDP_FLAGS_DRV_MODE | XDP_FLAGS_UPDATE_IF_NOEXIST };

static int find_message(const struct nlattr *attribute, void *message)
{
	if (mnl_attr_get_type(attribute) == NLMSGERR_ATTR_MSG && !mnl_attr_validate(attribute, MNL_TYPE_NUL_STRING))
		*(const char **)message = mnl_attr_get_str(attribute);
	return MNL_CB_OK;
}

/* True: the driver has accepted the program this time. */
static bool attach(struct mnl_socket *socket, unsigned int ifindex, int program, char *text, size_t size)
{
	char bytes[1024] __attribute__((aligned(8)));
	struct nlmsghdr *header = mnl_nlmsg_put_header(bytes);
	struct ifinfomsg *link = mnl_nlmsg_put_extra_header(header, sizeof(*link));
	struct nlattr *xdp = mnl_attr_nest_start(header, IFLA_XDP);
	const struct nlmsgerr *answer = mnl_nlmsg_get_payload(header);
	const char *message = "";
	int on = 1;

	header->nlmsg_type = RTM_SETLINK;
	header->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
	link->ifi_index = (int)ifindex;
	mnl_attr_put_u32(header, IFLA_XDP_FD, (uint32_t)program);
	mnl_attr_put_u32(header, IFLA_XDP_FLAGS, FLAGS);
	mnl_attr_nest_end(header, xdp);
	if (mnl_socket_setsockopt(socket, NETLINK_EXT_ACK, &on, sizeof(on)) ||
	    mnl_socket_setsockopt(socket, NETLINK_CAP_ACK, &on, sizeof(on)) ||
	    mnl_socket_sendto(socket, header, header->nlmsg_len) < 0 ||
	    mnl_socket_recvfrom(socket, bytes, sizeof(bytes)) < (ssize_t)mnl_nlmsg_size(sizeof(*answer)))
		return false;
	if (!answer->error)
		return true;
	mnl_attr_parse(header, sizeof(*answer), find_message, &message);
	snprintf(text, size, "%s", message);
	return false;
}

void refusal_explain(unsigned int ifindex, char *text, size_t size)
{
	/* To a driver it looks like the real program, and it does no harm if it is accepted. */
	static const struct bpf_insn pass[] = {
	    {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = XDP_PASS},
	    {.code = BPF_JMP | BPF_EXIT},
	};
	LIBBPF_OPTS(bpf_prog_load_opts, frags, .prog_flags = BPF_F_XDP_HAS_FRAGS);
	const int program = bpf_prog_load(BPF_PROG_TYPE_XDP, "fl_probe_pass", "BSD", pass, 2, &frags);
	struct netlink_client client;

	*text = 0;
	if (program < 0)
		return;
	if (!netlink_client_open(&client, NETLINK_ROUTE, NETLINK_TIMEOUT_S) && attach(client.socket, ifindex, program, text, size))
		bpf_xdp_detach((int)ifindex, XDP_FLAGS_DRV_MODE, NULL);
	netlink_client_close(&client);
	close(program);
}
