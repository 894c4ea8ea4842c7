// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/pinned.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/dataplane.h"
#include "lbtables/write/address6.h"

void pinned_announce_path(const char *pin_dir, bool ipv6, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/announce%s", pin_dir ? pin_dir : DP_PIN_DIR, ipv6 ? "6" : "");
}

static size_t size_of(bool ipv6)
{
	return ipv6 ? sizeof(struct lb_announce6) : sizeof(struct lb_announce);
}

struct pinned_announce pinned_announce_map(const char *pin_dir, bool ipv6)
{
	struct bpf_map_info info = {0};
	uint32_t length = sizeof(info);
	void *table = MAP_FAILED;
	char path[PATH_MAX];
	int fd, err = EINVAL;

	pinned_announce_path(pin_dir, ipv6, path);
	fd = access(path, F_OK) ? -1 : bpf_obj_get(path);
	if (fd < 0)
		return (struct pinned_announce){0};
	if (!bpf_obj_get_info_by_fd(fd, &info, &length) && info.value_size == size_of(ipv6)) {
		table = mmap(NULL, size_of(ipv6), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
		err = errno;
	}
	close(fd);
	errno = err;
	return table == MAP_FAILED ? (struct pinned_announce){0} : (struct pinned_announce){table, ipv6 ? table : NULL};
}

void pinned_announce_unmap(struct pinned_announce pinned)
{
	if (pinned.table)
		munmap(pinned.table, size_of(pinned.ipv6));
}

struct ip_address pinned_announce_address(struct pinned_announce pinned, uint32_t entry)
{
	if (pinned.ipv6)
		return ip_address_of6(address6_unpack(pinned.ipv6->addresses[entry].addr));
	return ip_address_of4((struct in_addr){pinned.table->entries[entry].addr_be});
}

int pinned_announce_find(struct pinned_announce pinned, struct ip_address address)
{
	const struct lb_addr6 packed = address6_pack(&address.in6);

	if (pinned.ipv6)
		return lb_announce6_find(pinned.ipv6, packed.half[0], packed.half[1]);
	return lb_announce_find(pinned.table, ip_address_to4(address).s_addr);
}
