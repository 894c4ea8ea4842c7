// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/verifier.h"
#include "dataplane/task_links.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/machine/netlink_client.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/link.skel.h"
#pragma GCC diagnostic pop

enum { TC_HANDLE = 1, TC_PRIORITY = 250 /* behind fl_overlay and fl_task */ };

static struct nlmsghdr *begin(char *bytes, uint16_t type, uint16_t flags, struct tcmsg header)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);

	request->nlmsg_type = type;
	request->nlmsg_flags = flags;
	*(struct tcmsg *)mnl_nlmsg_put_extra_header(request, sizeof(header)) = header;
	return request;
}

/* libbpf's functions for this and the next print what the kernel refuses, and silencing them is not thread-safe. */
static int add_clsact(uint32_t ifindex)
{
	char bytes[128] __attribute__((aligned(8))) = {0};
	struct nlmsghdr *request =
	    begin(bytes, RTM_NEWQDISC, NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL,
		  (struct tcmsg){.tcm_ifindex = (int)ifindex, .tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0), .tcm_parent = TC_H_CLSACT});
	int err;

	mnl_attr_put_strz(request, TCA_KIND, "clsact");
	err = netlink_client_request_once(NETLINK_ROUTE, request, NULL, NULL);
	return err == -EEXIST ? 0 : err;
}

bool dp_task_link_is_attached(uint32_t ifindex)
{
	char bytes[128] __attribute__((aligned(8))) = {0};
	const struct tcmsg filter = {.tcm_ifindex = (int)ifindex,
				     .tcm_handle = TC_HANDLE,
				     .tcm_parent = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS),
				     .tcm_info = TC_H_MAKE((uint32_t)TC_PRIORITY << 16, htons(ETH_P_ALL))};

	return !netlink_client_request_once(NETLINK_ROUTE, begin(bytes, RTM_GETTFILTER, 0, filter), NULL, NULL);
}

static int attach(uint32_t ifindex, enum bpf_tc_attach_point point, const struct bpf_program *program)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)ifindex, .attach_point = point);
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = TC_HANDLE, .priority = TC_PRIORITY, .prog_fd = bpf_program__fd(program),
		    .flags = BPF_TC_F_REPLACE);

	return bpf_tc_attach(&hook, &opts);
}

static int attach_inside(const struct fl_link *bpf, int task_fd, uint32_t ifindex)
{
	const int home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
	int err;

	if (home < 0)
		return -errno;
	err = setns(task_fd, CLONE_NEWNET) ? -errno : add_clsact(ifindex);
	err = err ? err : attach(ifindex, BPF_TC_INGRESS, bpf->progs.fl_link_listen);
	if (setns(home, CLONE_NEWNET))
		abort(); /* the thread's later work would land in the task */
	close(home);
	return err;
}

int dp_task_links_attach(const char *pin_dir, const struct fl_task_links *links, int task_fd, uint32_t inside_ifindex)
{
	struct fl_link *bpf = fl_link__open();
	int err;

	if (!bpf)
		return -errno;
	bpf->rodata->fl_own = *links;
	bpf_program__set_autoload(bpf->progs.fl_link_listen, inside_ifindex);
	err = verifier_load(bpf->obj, pin_dir);
	if (!err && inside_ifindex)
		err = attach_inside(bpf, task_fd, inside_ifindex);
	for (int i = FL_LINKS_MAX - 1; i >= 0 && !err; i--) {
		const uint32_t ifindex = links->link[i].ifindex;

		if (!links->link[i].node_addr_be)
			continue;
		err = add_clsact(ifindex);
		err = err ? err : attach(ifindex, BPF_TC_EGRESS, bpf->progs.fl_link_down);
		err = err ? err : attach(ifindex, BPF_TC_INGRESS, bpf->progs.fl_link_up);
	}
	fl_link__destroy(bpf);
	return err;
}
