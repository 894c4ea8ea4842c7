// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/ownership.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/announce/filter.h"
#include "dataplane/dataplane.h"
#include "dataplane/kernel/load/attach.h"
#include "dataplane/kernel/load/dispatcher.h"
#include "dataplane/kernel/load/object.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/load/program_pins.h"
#include "dataplane/kernel/load/verifier.h"
#include "dataplane/machine/capabilities.h"

typedef int interface_check(const char *pin_dir, const struct if_nameindex *interface, struct error *error);

static int check_interfaces(interface_check *check, const char *pin_dir, struct error *error)
{
	struct if_nameindex *all = if_nameindex();
	int err = 0;

	if (!all)
		return error_set(error, -errno, "cannot list interfaces: %s", strerror(errno));
	for (const struct if_nameindex *i = all; i->if_index; i++) {
		err = check(pin_dir, i, error);
		if (err)
			break;
	}
	if_freenameindex(all);
	return err;
}

static int check_folder(const char *pin_dir, const char *name, struct error *error)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s%s", pin_dir, name);
	if (!faccessat(AT_FDCWD, path, W_OK | X_OK, AT_EACCESS))
		return 0;
	if (errno == EROFS)
		return error_set(error, -EROFS, "%s is read-only; mount the BPF file system for writing", path);
	if (errno == EACCES)
		return error_set(error, -EACCES,
				 "user %u may not change %s; run as its owner, or hand it over with the run directory: "
				 "chmod o+x %s/.. && chown -R %u %s " DP_RUN_DIR,
				 geteuid(), path, pin_dir, geteuid(), pin_dir);
	return 0;
}

static int check_dispatcher(const char *pin_dir, const struct if_nameindex *interface, struct error *error)
{
	const uint32_t id = attach_xdp_program(interface->if_index);
	enum xdp_dispatcher_use use;
	char subject[96];

	if (!id || attach_is_own_xdp(pin_dir, interface->if_index, id))
		return 0;
	use = xdp_dispatcher_use(interface->if_index, id);
	if (use == DISPATCHER_WITHOUT_OURS)
		return 0;
	/* Only a program in a dispatcher has that map. */
	if (use == DISPATCHER_UNREADABLE && !pins_entries(pin_dir, XDP_MAP_IPV6_DISPATCHED))
		return 0;
	snprintf(subject, sizeof(subject), "Fairlead's program in libxdp's dispatcher on %s", interface->if_name);
	return capabilities_require(CAPABILITY(SYS_ADMIN), subject, error);
}

static int check_rights(const char *pin_dir, uint64_t needed, const char *subject, struct error *error)
{
	int err = capabilities_require(needed, subject, error);

	if (!err)
		err = check_folder(pin_dir, "", error);
	if (!err)
		err = check_folder(pin_dir, "/maps", error);
	if (!err && !capabilities_have(CAPABILITY(SYS_ADMIN)))
		err = check_interfaces(check_dispatcher, pin_dir, error);
	return err;
}

int ownership_check_start(const char *pin_dir, struct error *error)
{
	return check_rights(pin_dir, CAPABILITIES_TO_FORWARD, "the data plane", error);
}

/* Another program may have taken our handle. */
static bool is_ours(const struct tc_filter *filter)
{
	return program_named(filter->program) < FL_PROGRAM_COUNT || announce_filter_is_named(filter->program);
}

static bool may_have_own_xdp(const char *pin_dir, unsigned int ifindex)
{
	const uint32_t id = attach_xdp_program(ifindex);

	if (!id)
		return false;
	return !capabilities_have(CAPABILITY(SYS_ADMIN)) || attach_is_own_xdp(pin_dir, ifindex, id);
}

/* For a pin_dir without tables. XDP and the socket hooks end only by their pins, so a detach would leave half a data plane. */
static int check_pinned_elsewhere(const char *pin_dir, const struct if_nameindex *interface, struct error *error)
{
	struct tc_filter filter = {.ifindex = interface->if_index, .point = BPF_TC_INGRESS, .priority = ATTACH_TC_PRIORITY};
	const bool has_folder = !access(pin_dir, F_OK);

	if (tc_filter_read(&filter) || !is_ours(&filter))
		return 0;
	if (has_folder && !may_have_own_xdp(pin_dir, interface->if_index))
		return 0;
	return error_set(error, -EBUSY,
			 "the data plane on %s is not pinned under %s; give the daemon's --pin-dir, and in a container its mounts. "
			 "Only if the pins were deleted, first run: mkdir -p %s; ip link set %s xdp off",
			 interface->if_name, pin_dir, pin_dir, interface->if_name);
}

int ownership_check_detach(const char *pin_dir, struct error *error)
{
	const int err = check_rights(pin_dir, CAPABILITIES_TO_DETACH, "detach", error);

	if (err)
		return err;
	if (attach_has_link(pin_dir) || pins_entries(pin_dir, XDP_MAP_CONFIG))
		return 0;
	return check_interfaces(check_pinned_elsewhere, pin_dir, error);
}

static int check_filter_is_gone(struct tc_filter filter, const char *interface, struct error *error)
{
	const int err = tc_filter_read(&filter);

	if (err && err != -ENOENT)
		return error_set(error, err, "cannot read the filters of %s: %s", interface, strerror(-err));
	if (err || !is_ours(&filter))
		return 0;
	return error_set(error, -EBUSY,
			 "the filter %s stays on %s; stop the daemon and detach again, or run: tc filter delete dev %s %s pref %u",
			 filter.program, interface, interface, filter.point == BPF_TC_EGRESS ? "egress" : "ingress",
			 filter.priority);
}

static int check_filters_are_gone(const char *pin_dir, const struct if_nameindex *interface, struct error *error)
{
	struct tc_filter filter = {.ifindex = interface->if_index, .point = BPF_TC_EGRESS, .priority = ATTACH_TC_PRIORITY};
	int err = check_filter_is_gone(filter, interface->if_name, error);

	(void)pin_dir;
	if (err)
		return err;
	filter.point = BPF_TC_INGRESS;
	for (filter.priority = ANNOUNCE_FILTER_PRIORITY_MIN; filter.priority <= ATTACH_TC_PRIORITY + 1; filter.priority++) {
		err = check_filter_is_gone(filter, interface->if_name, error);
		if (err)
			return err;
	}
	return 0;
}

int ownership_end(const char *pin_dir, struct error *error)
{
	const int err = check_interfaces(check_filters_are_gone, pin_dir, error);

	if (err)
		return err;
	program_pins_remove_all(pin_dir);
	verifier_unpin(pin_dir);
	return 0;
}
