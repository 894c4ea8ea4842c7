// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/apply/sockets.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/sizes.h"
#include "dataplane/kernel/load/verifier.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/socket.skel.h"
#pragma GCC diagnostic pop

/* Programs and, by the same names, pinned links. What tells programs whom they asked for comes
 * first. */
static const char *const hooks[] = {"fl_getpeername4", "fl_getpeername6", "fl_recvmsg4", "fl_recvmsg6",
				    "fl_connect4",     "fl_connect6",     "fl_sendmsg4", "fl_sendmsg6"};
enum { HOOKS = sizeof(hooks) / sizeof(hooks[0]) };
/* Maps of what sockets asked for, and of tasks' namespaces: kept for the next daemon's programs. */
static const enum xdp_map kept[] = {XDP_MAP_SOCKETS, XDP_MAP_CONNECTIONS, XDP_MAP_NAMESPACES};
enum { KEPT = sizeof(kept) / sizeof(kept[0]) };

static int pin_path(char path[PATH_MAX], const char *pin_dir, const char *name)
{
	return snprintf(path, PATH_MAX, "%s/sockets/%s", pin_dir, name) >= PATH_MAX ? -ENAMETOOLONG
										    : 0;
}

static bool is_cgroup2(const char *path)
{
	struct statfs fs;

	return !statfs(path, &fs) && fs.f_type == CGROUP2_SUPER_MAGIC;
}

/* The usual places, because only a mount of the root is at them; then any (proc_pid_mountinfo(5)).
 */
static int find_root(char path[PATH_MAX])
{
	static const char *const usual[] = {"/sys/fs/cgroup", "/sys/fs/cgroup/unified"};
	char line[PATH_MAX + 512];
	bool found = false;
	FILE *mounts;

	for (size_t i = 0; i < sizeof(usual) / sizeof(usual[0]); i++)
		if (is_cgroup2(usual[i])) {
			strcpy(path, usual[i]);
			return 0;
		}
	mounts = fopen("/proc/self/mountinfo", "re");
	while (mounts && !found && fgets(line, sizeof(line), mounts))
		found = strstr(line, " - cgroup2 ") &&
			sscanf(line, "%*s %*s %*s %*s %4095s", path) == 1 && is_cgroup2(path);
	if (mounts)
		fclose(mounts);
	return found ? 0 : -ENOENT;
}

static int open_cgroup(const char *cgroup, struct error *error)
{
	char path[PATH_MAX];
	int fd;

	if (*cgroup)
		snprintf(path, sizeof(path), "%s", cgroup);
	else if (find_root(path))
		return error_set(error, -ENOENT,
				 "no cgroup2 is mounted; mount it: mount -t cgroup2 cgroup2 "
				 "/sys/fs/cgroup/unified");
	if (!is_cgroup2(path))
		return error_set(error, -EINVAL, "%s is not a cgroup v2 directory", path);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return fd < 0 ? error_set(error, -errno, "cannot open %s: %s", path, strerror(errno)) : fd;
}

int sockets_namespace(uint64_t *cookie)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), err = 0;
	socklen_t size = sizeof(*cookie);

	if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, cookie, &size))
		err = -errno;
	if (fd >= 0)
		close(fd);
	return err;
}

static int pin_maps(struct fl_socket *socket, const char *pin_dir)
{
	char path[PATH_MAX];
	int err = 0;

	for (int i = 0; i < KEPT && !err; i++)
		err = pin_path(path, pin_dir, map_rows[kept[i]].name)
			  ?: bpf_map__set_pin_path(bpf_object__find_map_by_name(socket->obj, map_rows[kept[i]].name), path);
	return err;
}

/* A table that starts small is pinned with the others, because it grows with them. */
static int size_maps(struct fl_socket *socket, const char *pin_dir)
{
	struct bpf_map *connections = socket->maps.fl_connections;
	char path[PATH_MAX];
	struct fl_sizes sizes;
	int err = 0;

	if (sizes_read(pin_dir, &sizes) || (!sizes.halvings[FL_SIZE_SOCKETS] && !pins_entries(pin_dir, XDP_MAP_CONNECTIONS)))
		return 0;
	if (socket->rodata->fl_all) /* it is never read */
		err = bpf_map__set_pin_path(socket->maps.fl_namespaces, NULL) ?: bpf_map__set_max_entries(socket->maps.fl_namespaces, 1);
	return err ?: bpf_map__set_pin_path(connections, pins_map_path(path, pin_dir, map_rows[XDP_MAP_CONNECTIONS].name))
		   ?: bpf_map__set_max_entries(connections, sizes_entries(&sizes, FL_SIZE_SOCKETS));
}

/* False: nothing was kept. */
static bool forget(const char *pin_dir)
{
	char path[PATH_MAX];
	bool forgot = false;

	for (int i = 0; i < KEPT; i++)
		forgot = (!pin_path(path, pin_dir, map_rows[kept[i]].name) && !unlink(path)) || forgot;
	return forgot;
}

static int load(struct fl_socket **out, const struct xdp_maps *maps, const char *pin_dir, bool all,
		uint64_t home)
{
	struct fl_socket *socket = fl_socket__open();
	int err = socket ? 0 : -errno;

	if (!err) {
		socket->rodata->fl_home = home;
		socket->rodata->fl_all = all;
		socket->rodata->fl_directs = maps->tables.director.director != NULL;
		socket->rodata->fl_ipv6 = maps->tables.ipv6.config != NULL;
		err = xdp_maps_share(maps, socket->obj) ?: pin_maps(socket, pin_dir) ?: size_maps(socket, pin_dir);
	}
	if (!err)
		err = verifier_load(socket->obj, pin_dir);
	if (err) {
		fl_socket__destroy(socket);
		return err;
	}
	*out = socket;
	return 0;
}

static bool is_at(int link_fd, int cgroup)
{
	struct bpf_link_info info = {0};
	uint32_t length = sizeof(info);
	struct stat group;

	return !bpf_obj_get_info_by_fd(link_fd, &info, &length) && !fstat(cgroup, &group) &&
	       info.cgroup.cgroup_id == group.st_ino;
}

static void remove_hook(const char *path)
{
	int fd = bpf_obj_get(path);

	if (fd >= 0) {
		bpf_link_detach(fd);
		close(fd);
	}
	unlink(path);
}

static int attach_hook(const struct bpf_program *program, int cgroup, const char *pin_dir)
{
	char path[PATH_MAX];
	int fd, err = pin_path(path, pin_dir, bpf_program__name(program));

	if (err)
		return err;
	fd = bpf_obj_get(path);
	if (fd >= 0 && is_at(fd, cgroup)) {
		err = bpf_link_update(fd, bpf_program__fd(program), NULL) ? -errno : 0;
		close(fd);
		return err;
	}
	if (fd >= 0) { /* at another group, or one that is gone */
		close(fd);
		remove_hook(path);
	}
	/* Links stand beside others' programs: BPF_F_ALLOW_MULTI is theirs by nature. */
	fd = bpf_link_create(bpf_program__fd(program), cgroup,
			     bpf_program__expected_attach_type(program), NULL);
	if (fd < 0)
		return -errno;
	err = bpf_obj_pin(fd, path) ? -errno : 0;
	close(fd);
	return err;
}

static int attach_hooks(const struct fl_socket *socket, int cgroup, const char *pin_dir)
{
	int err = 0;

	for (int i = 0; i < HOOKS && !err; i++)
		err = attach_hook(bpf_object__find_program_by_name(socket->obj, hooks[i]), cgroup,
				  pin_dir);
	return err;
}

int sockets_attach(const char *pin_dir, const char *cgroup, bool all, const struct xdp_maps *maps,
		   struct error *error)
{
	struct fl_socket *socket = NULL;
	char path[PATH_MAX];
	uint64_t home = 0;
	int err, fd = open_cgroup(cgroup, error);

	if (fd < 0)
		return fd;
	err = pin_path(path, pin_dir, "");
	if (!err && mkdir(path, 0700) && errno != EEXIST)
		err = -errno;
	if (!err)
		err = sockets_namespace(&home);
	if (!err)
		err = load(&socket, maps, pin_dir, all, home);
	if (err == -EINVAL && forget(pin_dir)) /* of another version */
		err = load(&socket, maps, pin_dir, all, home);
	if (!err)
		err = attach_hooks(socket, fd, pin_dir);
	close(fd);
	fl_socket__destroy(socket);
	if (!err)
		return 0;
	if (!sockets_try_again(err))
		sockets_detach(pin_dir); /* all of them or none */
	return error_set(error, err, "the kernel refuses the hooks for sockets: %s", verifier_strerror(err));
}

int sockets_namespaces_map(const char *pin_dir)
{
	char path[PATH_MAX];
	int fd = pin_path(path, pin_dir, map_rows[XDP_MAP_NAMESPACES].name);

	if (!fd)
		fd = bpf_obj_get(path);
	return fd < 0 ? -errno : fd;
}

void sockets_detach(const char *pin_dir)
{
	char path[PATH_MAX];

	for (int i = HOOKS; i--;) /* the last first: nobody is led any more, and then nobody told */
		if (!pin_path(path, pin_dir, hooks[i]))
			remove_hook(path);
	forget(pin_dir);
	if (!pin_path(path, pin_dir, ""))
		rmdir(path);
}
