// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/load/dispatcher.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/kernel/load/object.h"
#include "dataplane/kernel/load/pins.h"

#if FL_HAVE_LIBXDP
#include <xdp/libxdp.h>

enum { DISPATCHER_PRIORITY = 20 }; /* before libxdp's default of 50 */

/* Ours that hangs in the interface's dispatcher since before, or NULL. */
static struct xdp_program *dispatcher_find(struct xdp_multiprog *all)
{
	struct xdp_program *p = NULL;

	while ((p = xdp_multiprog__next_prog(p, all)))
		if (!strcmp(xdp_program__name(p), program_rows[FL_PROGRAM_XDP].name))
			return p;
	return NULL;
}

int xdp_dispatcher_attach(struct bpf_object *object, unsigned int ifindex, struct error *error)
{
	const char *program = program_rows[FL_PROGRAM_XDP].name;
	struct xdp_multiprog *before = xdp_multiprog__get_from_ifindex((int)ifindex);
	struct xdp_program *mine = xdp_program__from_bpf_obj(object, "xdp.frags"), *old = NULL;
	int err = (int)libxdp_get_error(mine);

	if (err)
		return error_set(error, err, "libxdp cannot use %s: %s", program, strerror(-err));
	xdp_program__set_run_prio(mine, DISPATCHER_PRIORITY);
	xdp_program__set_chain_call_enabled(mine, XDP_PASS, true);
	if (!libxdp_get_error(before))
		old = dispatcher_find(before);
	/* New first: for a moment both run, and what the first handles the second never sees. */
	err = xdp_program__attach(mine, (int)ifindex, XDP_MODE_NATIVE, 0);
	if (!err && old)
		xdp_program__detach(old, (int)ifindex, XDP_MODE_NATIVE, 0);
	if (!libxdp_get_error(before))
		xdp_multiprog__close(before);
	xdp_program__close(mine);
	if (err)
		return error_set(error, err, "libxdp cannot attach %s: %s", program, strerror(-err));
	return 0;
}

int xdp_dispatcher_remove(unsigned int ifindex)
{
	struct xdp_multiprog *all = xdp_multiprog__get_from_ifindex((int)ifindex);
	struct xdp_program *mine;
	int err = 0;

	if (libxdp_get_error(all))
		return 0;
	mine = xdp_multiprog__is_legacy(all) ? NULL : dispatcher_find(all);
	if (mine)
		err = xdp_program__detach(mine, (int)ifindex, xdp_multiprog__attach_mode(all), 0);
	xdp_multiprog__close(all);
	return err;
}
#else
int xdp_dispatcher_attach(struct bpf_object *object, unsigned int ifindex, struct error *error)
{
	(void)object;
	(void)ifindex;
	return error_set(error, -EOPNOTSUPP, "built without libxdp");
}
int xdp_dispatcher_remove(unsigned int ifindex)
{
	(void)ifindex;
	return 0;
}
#endif

/* libxdp's protocol fixes these names. */
#define FOLDER_FORMAT "%s/xdp/dispatch-%u-%u"
#define MEMBER_FORMAT FOLDER_FORMAT "/prog%u-prog"

static const char *bpffs(void)
{
	return secure_getenv("LIBXDP_BPFFS") ?: "/sys/fs/bpf";
}

enum xdp_dispatcher_use xdp_dispatcher_use(unsigned int ifindex, uint32_t prog_id)
{
	unsigned int members = 0, ours = 0;

	for (;; members++) {
		char path[PATH_MAX];
		int fd;

		snprintf(path, sizeof(path), MEMBER_FORMAT, bpffs(), ifindex, prog_id, members);
		fd = bpf_obj_get(path);
		if (fd == -ENOENT)
			break;
		if (fd < 0)
			return DISPATCHER_UNREADABLE;
		if (program_is_for_xdp(fd))
			ours++;
		close(fd);
	}
	if (!ours)
		return DISPATCHER_WITHOUT_OURS;
	return ours == members ? DISPATCHER_ONLY_OURS : DISPATCHER_SHARED;
}

void xdp_dispatcher_unpin(unsigned int ifindex, uint32_t prog_id)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), FOLDER_FORMAT, bpffs(), ifindex, prog_id);
	pins_remove_folder(path);
}
