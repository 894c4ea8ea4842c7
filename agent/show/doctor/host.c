// SPDX-License-Identifier: BSD-2-Clause
/* Facts about the kernel and the host's programs. */
#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/if_link.h>
#include <linux/magic.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <mntent.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/network/firewall.h"
#include "agent/show/doctor/facts.h"
#include "dataplane/machine/netlink_client.h"
#include "dataplane/machine/rtnl.h"

bool facts_read_line(char *line, size_t size, const char *format, ...)
{
	char path[PATH_MAX];
	va_list args;
	FILE *file;
	bool found;

	va_start(args, format);
	vsnprintf(path, sizeof(path), format, args);
	va_end(args);
	file = fopen(path, "re");
	found = file && fgets(line, (int)size, file);
	if (file)
		fclose(file);
	line[found ? strcspn(line, "\n") : 0] = 0;
	return found;
}

void facts_add_cpus(cpu_set_t *cpus, const char *list)
{
	while (isdigit((unsigned char)*list)) {
		char *end;
		unsigned long cpu = strtoul(list, &end, 10);
		const unsigned long last = *end == '-' ? strtoul(end + 1, &end, 10) : cpu;

		for (; cpu <= last && cpu < CPU_SETSIZE; cpu++)
			CPU_SET(cpu, cpus);
		list = end + (*end == ',');
	}
}

/* A link of a known kind may be refused for its missing attributes, but not with this error. */
static bool lacks_link_kind(const char *kind)
{
	char bytes[256] __attribute__((aligned(8)));
	struct nlmsghdr *request = rtnl_new_link(bytes, kind);
	struct nlattr *info = mnl_attr_nest_start(request, IFLA_LINKINFO);

	mnl_attr_put_strz(request, IFLA_INFO_KIND, kind);
	mnl_attr_nest_end(request, info);
	return rtnl_talk(request) == -EOPNOTSUPP;
}

static void try_tc(struct facts *facts)
{
	static const struct bpf_insn pass[] = {
	    {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0},
	    {.code = BPF_JMP | BPF_EXIT},
	};
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)if_nametoindex("lo"), .attach_point = BPF_TC_INGRESS);
	LIBBPF_OPTS(bpf_tc_opts, filter, .prog_fd = bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, "fl_probe_tc", "BSD", pass, 2, NULL));
	const int program = filter.prog_fd;

	if (bpf_tc_hook_create(&hook) == -ENOENT)
		facts->missing[FEATURE_CLSACT] = true;
	else if (program >= 0)
		facts->missing[FEATURE_CLS_BPF] = bpf_tc_attach(&hook, &filter) == -ENOENT;
	if (program >= 0)
		close(program);
}

/* In a network namespace of their own, which goes away with the links and the filter. */
static void try_network_features(struct facts *facts)
{
	const int home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);

	if (home < 0)
		return;
	if (!unshare(CLONE_NEWNET)) {
		facts->missing[FEATURE_VETH] = lacks_link_kind("veth");
		facts->missing[FEATURE_VXLAN] = lacks_link_kind("vxlan");
		try_tc(facts);
		if (setns(home, CLONE_NEWNET))
			abort(); /* all further facts would be about the wrong namespace */
	}
	close(home);
}

static bool lacks_nf_tables(void)
{
	char bytes[64] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);

	request->nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN;
	mnl_nlmsg_put_extra_header(request, sizeof(struct nfgenmsg));
	return firewall_is_missing(netlink_client_request_once(NETLINK_NETFILTER, request, NULL, NULL));
}

static bool lacks_overlayfs(void)
{
	const int fd = fsopen("overlay", FSOPEN_CLOEXEC);

	if (fd < 0)
		return errno == ENODEV;
	close(fd);
	return false;
}

static bool lacks_cgroup2(void)
{
	FILE *mounts = setmntent("/proc/self/mounts", "re");
	const struct mntent *entry;

	if (!mounts)
		return false;
	do
		entry = getmntent(mounts);
	while (entry && strcmp(entry->mnt_type, "cgroup2"));
	endmntent(mounts);
	return !entry;
}

static bool lacks_bpffs(const char *pin_dir)
{
	char path[PATH_MAX];
	struct statfs fs;

	snprintf(path, sizeof(path), "%s", pin_dir);
	return statfs(dirname(path), &fs) || fs.f_type != BPF_FS_MAGIC;
}

/* In the PATH that systemd gives the daemon. */
static bool lacks_program(const char *name)
{
	static const char *const folders[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
		snprintf(path, sizeof(path), "%s/%s", folders[i], name);
		if (!access(path, X_OK))
			return false;
	}
	return true;
}

/* systemd keeps such a link for each active unit. */
static bool is_active(const char *unit)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "/run/systemd/units/invocation:%s.service", unit);
	return !faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW);
}

void facts_of_host(struct facts *facts, const char *pin_dir)
{
	char line[1024];

	try_network_features(facts);
	facts->missing[FEATURE_BPFFS] = lacks_bpffs(pin_dir);
	facts->missing[FEATURE_CGROUP2] = lacks_cgroup2();
	facts->missing[FEATURE_OVERLAYFS] = lacks_overlayfs();
	facts->missing[FEATURE_NF_TABLES] = lacks_nf_tables();
	facts->missing[FEATURE_NFT] = lacks_program("nft");
	facts->missing[FEATURE_CRUN] = lacks_program("crun");
	facts_read_line(line, sizeof(line), "/proc/sys/net/core/bpf_jit_enable");
	facts->missing[FEATURE_JIT] = !strcmp(line, "0");
	facts_read_line(line, sizeof(line), "/sys/devices/system/cpu/online");
	facts_add_cpus(&facts->online_cpus, line);
	facts_read_line(line, sizeof(line), "/sys/devices/system/cpu/nohz_full");
	facts_add_cpus(&facts->nohz_full_cpus, line);
	if (is_active("firewalld"))
		facts->firewall = FIREWALL_FIREWALLD;
	else if (is_active("ufw"))
		facts->firewall = FIREWALL_UFW;
}
