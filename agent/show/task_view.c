// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/task_view.h"

#include <stdio.h>
#include <string.h>

int task_view_run(const struct show *show, const char *run_dir, const char *task, const struct dial *dial)
{
	struct overlay_view *view;
	struct error error = {0};
	struct known known;
	int code = overlay_view_open(show->pin_dir, &view, &error);

	if (code) {
		fprintf(stderr, "fairlead: %s\n", error.message);
		return 1;
	}
	code = known_read(&known, view, run_dir);
	if (code) {
		fprintf(stderr, "fairlead: cannot read %s/netns: %s\n", run_dir, strerror(-code));
		code = 1;
	} else {
		code = dial ? show_dial(show, &known, dial) : show_names(show, &known, task);
		known_free(&known);
	}
	overlay_view_close(view);
	return code;
}
