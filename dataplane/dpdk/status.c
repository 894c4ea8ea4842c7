// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/status.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "dataplane/dataplane.h"
#include "dataplane/dpdk/state.h"

const char *dpdk_status_effect(bool dedicated)
{
	return dedicated ? "the node receives nothing on its dedicated device" : "the kernel forwards";
}

void dpdk_status_set(const char *run_dir, bool dedicated, const char *reason)
{
	char path[PATH_MAX], new_path[PATH_MAX];
	FILE *f;

	snprintf(path, sizeof(path), "%s/dpdk.wanted", run_dir);
	snprintf(new_path, sizeof(new_path), "%s/dpdk.wanted.new", run_dir);
	f = fopen(new_path, "we");
	if (!f)
		return;
	fprintf(f, "fairlead-dpdk is wanted and does not run, so %s: %s", dpdk_status_effect(dedicated), reason);
	if (fclose(f) || rename(new_path, path))
		unlink(new_path);
}

void dpdk_status_remove(const char *run_dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/dpdk.wanted", run_dir);
	unlink(path);
}

bool dp_dpdk_down(const char *run_dir, char why[DP_DPDK_WHY_MAX])
{
	struct dpdk_state state;
	char path[PATH_MAX];
	FILE *f;

	*why = 0;
	run_dir = run_dir ? run_dir : DP_RUN_DIR;
	snprintf(path, sizeof(path), "%s/dpdk.wanted", run_dir);
	f = fopen(path, "re");
	if (!f)
		return false;
	snprintf(path, sizeof(path), "%s/dpdk.state", run_dir);
	if (dpdk_state_open(path, &state) || !dpdk_state_runs(&state))
		why[fread(why, 1, DP_DPDK_WHY_MAX - 1, f)] = 0;
	dpdk_state_close(&state);
	fclose(f);
	/* The reason is any program's output, cut anywhere, and JSON takes only valid UTF-8. */
	for (char *c = why; *c; c++)
		if (*c < ' ' || *c > '~')
			*c = '?';
	return *why;
}
