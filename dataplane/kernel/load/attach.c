// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/attach.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <limits.h>
#include <linux/if_link.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/announce/filter.h"
#include "dataplane/kernel/load/dispatcher.h"
#include "dataplane/kernel/load/object.h"
#include "dataplane/kernel/load/program_pins.h"
#include "dataplane/kernel/load/verifier.h"
#include "dataplane/log.h"
#include "dataplane/machine/capabilities.h"
#include "lbtables/lb_types.h"

#if FL_HAVE_LIBXDP
#include <xdp/libxdp.h>
#endif

enum {
	TC_HANDLE = TC_FILTER_HANDLE,
	TC_PRIORITY = ATTACH_TC_PRIORITY,
	TC_PRIORITY_BEHIND,
};

static int quiet(enum libbpf_print_level level, const char *format, va_list args)
{
	(void)level, (void)format, (void)args;
	return 0;
}

/* Of the verifier's log the end, which has the reason: it may be 64 KiB long, and each new try makes another. */
static int warn(enum libbpf_print_level level, const char *format, va_list args)
{
	enum { SHOWN = 600 };
	char *text;
	int length;

	if (level != LIBBPF_WARN)
		return 0;
	length = vasprintf(&text, format, args);
	if (length < 0)
		return length;
	if (length && text[length - 1] == '\n')
		text[length - 1] = '\0';
	dp_log("warning: %s", length > SHOWN ? text + length - SHOWN : text);
	free(text);
	return length;
}

#if FL_HAVE_LIBXDP
static int quiet_xdp(enum libxdp_print_level level, const char *format, va_list args)
{
	(void)level, (void)format, (void)args;
	return 0;
}
#endif

/* libxdp's own go into our errors: what it advises is for other programs. */
void attach_warnings_only(void)
{
	if (dp_log_is_redirected()) /* libfairlead has set its own, and will restore its caller's */
		return;
	libbpf_set_print(warn);
#if FL_HAVE_LIBXDP
	libxdp_set_print(quiet_xdp);
#endif
}

/* Does the program there run behind GRO, as one for cards without XDP? */
static bool is_generic(unsigned int ifindex)
{
	LIBBPF_OPTS(bpf_xdp_query_opts, query);

	return !bpf_xdp_query((int)ifindex, 0, &query) && query.attach_mode == XDP_ATTACHED_SKB;
}

static int link_path(char *path, size_t size, const char *pin_dir)
{
	return snprintf(path, size, "%s/xdp", pin_dir) >= (int)size ? -ENAMETOOLONG : 0;
}

bool attach_has_link(const char *pin_dir)
{
	char path[PATH_MAX];

	return !link_path(path, sizeof(path), pin_dir) && !access(path, F_OK);
}

/* The interface of a pinned link, 0 if it is gone (the link outlives its device). */
static unsigned int link_ifindex(int link_fd)
{
	struct bpf_link_info info = {0};
	uint32_t length = sizeof(info);

	return bpf_obj_get_info_by_fd(link_fd, &info, &length) ? 0 : info.xdp.ifindex;
}

uint32_t attach_xdp_program(unsigned int ifindex)
{
	LIBBPF_OPTS(bpf_xdp_query_opts, query);

	if (bpf_xdp_query((int)ifindex, 0, &query))
		return 0;
	return query.drv_prog_id ? query.drv_prog_id : query.skb_prog_id;
}

bool attach_is_own_xdp(const char *pin_dir, unsigned int ifindex, uint32_t prog_id)
{
	const int fd = program_pins_open(pin_dir, prog_id);
	bool is_own;

	if (fd < 0)
		return xdp_dispatcher_use(ifindex, prog_id) == DISPATCHER_ONLY_OURS;
	is_own = program_is_for_xdp(fd);
	close(fd);
	return is_own;
}

/*
 * libxdp attaches its dispatcher by netlink, as the forwarder of release 0.2 did with fl_afxdp. A link cannot replace such a
 * program, and detaching it resets many NICs, so our programs take its place by netlink until it is detached.
 * Puts prog_fd there, or detaches with -1. -ENOENT: the interface has no program of ours. -EBUSY: it has
 * one by link.
 */
static int replace_unlinked(const char *pin_dir, unsigned int ifindex, int prog_fd)
{
	const uint32_t id = attach_xdp_program(ifindex);
	libbpf_print_fn_t print;
	int err;

	if (!id || !attach_is_own_xdp(pin_dir, ifindex, id))
		return -ENOENT;
	err = prog_fd < 0 ? 0 : program_pins_add(pin_dir, prog_fd);
	if (err)
		return err;
	print = libbpf_set_print(quiet);
	err = bpf_xdp_attach((int)ifindex, prog_fd, is_generic(ifindex) ? XDP_FLAGS_SKB_MODE : XDP_FLAGS_DRV_MODE, NULL);
	libbpf_set_print(print);
	if (err)
		return err;
	program_pins_remove(pin_dir, id);
	xdp_dispatcher_unpin(ifindex, id);
	return 0;
}

static int create_link(unsigned int ifindex, int prog_fd, uint32_t mode)
{
	LIBBPF_OPTS(bpf_link_create_opts, opts, .flags = mode);

	return bpf_link_create(prog_fd, (int)ifindex, BPF_XDP, &opts);
}

static int attach_link(const char *pin_dir, unsigned int ifindex, int prog_fd, bool or_generic,
		       struct error *error)
{
	const bool mode_fits = or_generic || !is_generic(ifindex);
	char path[PATH_MAX];
	int fd, err = link_path(path, sizeof(path), pin_dir);

	if (err)
		return error_set(error, err, "path too long: %s", pin_dir);
	fd = bpf_obj_get(path);
	if (fd >= 0 && link_ifindex(fd) == ifindex && mode_fits) {
		err = bpf_link_update(fd, prog_fd, NULL) ? -errno : 0;
		close(fd);
		return err ? error_set(error, err, "cannot replace the XDP program: %s",
				       strerror(-err))
			   : 0;
	}
	if (fd >= 0) { /* of an interface that is gone, of another uplink, or in the wrong mode */
		bpf_link_detach(fd);
		close(fd);
		unlink(path);
	}
	if (!replace_unlinked(pin_dir, ifindex, mode_fits ? prog_fd : -1) && mode_fits)
		return 0;
	fd = create_link(ifindex, prog_fd, XDP_FLAGS_DRV_MODE);
	if (fd == -EOPNOTSUPP && or_generic)
		fd = create_link(ifindex, prog_fd, XDP_FLAGS_SKB_MODE);
	if (fd < 0)
		return error_set(error, -errno,
				 errno == EBUSY ? "another XDP program is there already (%s)"
						: "cannot attach XDP to the uplink: %s",
				 strerror(errno));
	err = bpf_obj_pin(fd, path) ? -errno : 0;
	close(fd);
	return err ? error_set(error, err, "cannot pin %s: %s", path, strerror(-err)) : 0;
}

int attach_xdp_link(const char *pin_dir, unsigned int ifindex, int prog_fd, struct error *error)
{
	return attach_link(pin_dir, ifindex, prog_fd, false, error);
}

static int pinned(char *path, size_t size, const char *pin_dir, const char *name, struct error *error)
{
	if (snprintf(path, size, "%s/dpdk%s%s", pin_dir, *name ? "/" : "", name) >= (int)size)
		return error_set(error, -ENAMETOOLONG, "path too long: %s", pin_dir);
	return 0;
}

int attach_sockets_map(struct bpf_map *map, const char *pin_dir, struct error *error)
{
	char path[PATH_MAX];
	int err = pinned(path, sizeof(path), pin_dir, "", error);

	if (!err && mkdir(path, 0700) && errno != EEXIST)
		err = error_set(error, -errno, "cannot make %s: %s", path, strerror(errno));
	if (!err)
		err = pinned(path, sizeof(path), pin_dir, "xsks_map", error);
	return err ? err : bpf_map__set_pin_path(map, path);
}

int attach_xdp_steering(const char *pin_dir, unsigned int ifindex, int prog_fd, struct error *error)
{
	(void)xdp_dispatcher_remove(ifindex); /* of the xdp driver; from now on the link stays */
	return attach_link(pin_dir, ifindex, prog_fd, true, error);
}

void attach_remove_sockets_map(const char *pin_dir)
{
	static const char *const names[] = {"fl_jump" /* of release 0.2 */, "xsks_map", ""};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (!pinned(path, sizeof(path), pin_dir, names[i], NULL))
			remove(path);
}

void attach_remove_link(const char *pin_dir)
{
	char path[PATH_MAX];
	int fd;

	if (link_path(path, sizeof(path), pin_dir))
		return;
	fd = bpf_obj_get(path);
	if (fd >= 0) {
		bpf_link_detach(fd);
		close(fd);
	}
	unlink(path);
}

static int attach_at(enum bpf_tc_attach_point point, uint32_t priority, unsigned int ifindex, int prog_fd,
		     struct error *error)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)ifindex, .attach_point = point);
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = TC_HANDLE, .priority = priority,
		    .prog_fd = prog_fd, .flags = BPF_TC_F_REPLACE);
	libbpf_print_fn_t print = libbpf_set_print(quiet); /* "already exists" is no news */
	int err = bpf_tc_hook_create(&hook);

	libbpf_set_print(print);
	if (prog_fd < 0)
		return error_set(error, prog_fd, "the kernel refuses the BPF programs: %s", verifier_strerror(prog_fd));
	if (err && err != -EEXIST)
		return error_set(error, err, "cannot add clsact to interface %u: %s", ifindex,
				 strerror(-err));
	err = bpf_tc_attach(&hook, &opts);
	return err ? error_set(error, err, "cannot attach tc to interface %u: %s", ifindex,
			       strerror(-err))
		   : 0;
}

int attach_tc(unsigned int ifindex, int prog_fd, struct error *error)
{
	return attach_at(BPF_TC_INGRESS, TC_PRIORITY, ifindex, prog_fd, error);
}

int attach_tc_egress(unsigned int ifindex, int prog_fd, struct error *error)
{
	return attach_at(BPF_TC_EGRESS, TC_PRIORITY, ifindex, prog_fd, error);
}

static bool has_at(enum bpf_tc_attach_point point, unsigned int ifindex)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)ifindex, .attach_point = point);
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = TC_HANDLE, .priority = TC_PRIORITY);
	libbpf_print_fn_t print = libbpf_set_print(quiet);
	const int err = bpf_tc_query(&hook, &opts);

	libbpf_set_print(print);
	return !err;
}

bool attach_has_tc(unsigned int ifindex)
{
	return has_at(BPF_TC_INGRESS, ifindex);
}

bool attach_has_tc_egress(unsigned int ifindex)
{
	return has_at(BPF_TC_EGRESS, ifindex);
}

int attach_tc_behind(unsigned int ifindex, int prog_fd, struct error *error)
{
	return attach_at(BPF_TC_INGRESS, TC_PRIORITY_BEHIND, ifindex, prog_fd, error);
}

int attach_list_tc(struct tc_filter **filters, uint32_t *count)
{
	static const struct tc_filter places[] = {{.point = BPF_TC_INGRESS, .priority = TC_PRIORITY},
						  {.point = BPF_TC_INGRESS, .priority = TC_PRIORITY_BEHIND},
						  {.point = BPF_TC_EGRESS, .priority = TC_PRIORITY}};
	enum { PLACES = sizeof(places) / sizeof(places[0]) };
	struct if_nameindex *all = if_nameindex();
	size_t interfaces = 0;
	int err;

	if (!all)
		return -errno;
	while (all[interfaces].if_index)
		interfaces++;
	*filters = calloc(interfaces * PLACES + 1, sizeof(**filters));
	err = *filters ? 0 : -ENOMEM;
	*count = 0;
	for (size_t i = 0; !err && i < interfaces * PLACES; i++) {
		struct tc_filter f = places[i % PLACES];

		f.ifindex = all[i / PLACES].if_index;
		err = tc_filter_read(&f);
		if (!err)
			(*filters)[(*count)++] = f;
		err = err == -ENOENT ? 0 : err;
	}
	if_freenameindex(all);
	return err;
}

int attach_replace_tc(const struct tc_filter *filter)
{
	return attach_at(filter->point, filter->priority, filter->ifindex, filter->successor, NULL);
}

/* Others may have taken our handle: only a program of ours for that hook. */
static void remove_at(enum bpf_tc_attach_point point, uint32_t priority, unsigned int ifindex, enum program_hook kind)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = (int)ifindex, .attach_point = point);
	LIBBPF_OPTS(bpf_tc_opts, opts, .handle = TC_HANDLE, .priority = priority);
	struct tc_filter filter = {.ifindex = ifindex, .point = point, .priority = priority};
	enum program_id program;

	if (tc_filter_read(&filter))
		return;
	program = program_named(filter.program);
	if (program < FL_PROGRAM_COUNT && program_rows[program].hook == kind)
		bpf_tc_detach(&hook, &opts);
}

static void tc_remove(unsigned int ifindex, enum program_hook kind)
{
	remove_at(kind == HOOK_EGRESS ? BPF_TC_EGRESS : BPF_TC_INGRESS, TC_PRIORITY, ifindex, kind);
}

void attach_remove_tc(unsigned int uplink, unsigned int cutter, const struct interfaces *others)
{
	libbpf_print_fn_t print = libbpf_set_print(quiet);
	struct if_nameindex *all = if_nameindex();

	for (const struct if_nameindex *i = all; i && i->if_index; i++)
		if (i->if_index != uplink && i->if_index != cutter &&
		    !interfaces_have(others, i->if_index))
			tc_remove(i->if_index, HOOK_INGRESS);
	if_freenameindex(all);
	libbpf_set_print(print);
}

void attach_remove_loopback(void)
{
	libbpf_print_fn_t print = libbpf_set_print(quiet);

	tc_remove(LB_LOOPBACK_IFINDEX, HOOK_LOOPBACK);
	libbpf_set_print(print);
}

void attach_remove_tc_egress(unsigned int uplink, const struct interfaces *others)
{
	libbpf_print_fn_t print = libbpf_set_print(quiet);
	struct if_nameindex *all = if_nameindex();

	for (const struct if_nameindex *i = all; i && i->if_index; i++)
		if (i->if_index != uplink && !interfaces_have(others, i->if_index))
			tc_remove(i->if_index, HOOK_EGRESS);
	if_freenameindex(all);
	libbpf_set_print(print);
}

/* A program stays where an interface above has one in generic mode: those go first, in whatever order they are
 * listed, if failures are tried again. Returns the interface where one stays, 0: none. */
static unsigned int remove_xdp(const char *pin_dir, const struct if_nameindex *all, unsigned int but)
{
	enum { FLOORS = 4 }; /* card, bond, VLAN, bridge */
	const bool has_libxdp = capabilities_have(CAPABILITY(SYS_ADMIN));
	unsigned int stays = 0;

	for (int round = 0; round < FLOORS; round++) {
		stays = 0;
		for (const struct if_nameindex *i = all; i->if_index; i++) {
			int err;

			if (i->if_index == but)
				continue;
			err = replace_unlinked(pin_dir, i->if_index, -1);
			if (err == -ENOENT)
				err = has_libxdp ? xdp_dispatcher_remove(i->if_index) : 0;
			if (err)
				stays = i->if_index;
		}
		if (!stays)
			break;
	}
	return stays;
}

void attach_remove_xdp(const char *pin_dir, unsigned int but)
{
	struct if_nameindex *all = if_nameindex();

	if (all)
		remove_xdp(pin_dir, all, but);
	if_freenameindex(all);
}

int attach_remove_all(const char *pin_dir, struct error *error)
{
	struct if_nameindex *all = if_nameindex();
	libbpf_print_fn_t print;
	unsigned int stays;
	char name[IF_NAMESIZE];

	if (!all)
		return error_set(error, -errno, "cannot list interfaces: %s", strerror(errno));
	attach_warnings_only();
	print = libbpf_set_print(quiet);
	/* The uplink first: what it delivers must find its way back until it stops. */
	attach_remove_link(pin_dir);
	stays = remove_xdp(pin_dir, all, 0);
	for (const struct if_nameindex *i = all; i->if_index; i++) {
		tc_remove(i->if_index, HOOK_INGRESS);
		tc_remove(i->if_index, HOOK_EGRESS);
		tc_remove(i->if_index, HOOK_TASK);
		remove_at(BPF_TC_INGRESS, TC_PRIORITY_BEHIND, i->if_index, HOOK_TASK);
	}
	announce_filter_remove_all(false); /* the announcer removes them only while it finds its pins */
	announce_filter_remove_all(true);
	if_freenameindex(all);
	libbpf_set_print(print);
	if (!stays)
		return 0;
	return error_set(error, -EBUSY,
			 "the XDP program on %s cannot be taken off; an interface above it may have one: "
			 "ip link set NAME xdp off there, then try again",
			 if_indextoname(stays, name) ? name : "an interface");
}
