// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/background.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "dataplane/log.h"

enum { BRIEF_MS = 20 }; /* most applies end sooner, and then the thread takes no memory for a look */

static void watch(void *context)
{
	static const struct dp_log discard;
	const struct outliers_background *background = context;
	struct pollfd fds[] = {{background->stop, POLLIN, 0}, {outliers_fd(background->outliers), POLLIN, 0}};

	dp_log_redirect(&discard);
	if (poll(fds, 1, BRIEF_MS) > 0)
		return;
	while (poll(fds, 2, -1) > 0 && !fds[0].revents)
		outliers_work_aside(background->outliers);
}

void outliers_background_begin(struct outliers_background *background, struct outliers *outliers)
{
	if (!outliers || !outliers_has_default_policy(outliers))
		return;
	background->outliers = outliers;
	background->stop = eventfd(0, EFD_CLOEXEC);
	if (background->stop >= 0 && !aside_begin(&background->aside, watch, background))
		close(background->stop);
}

void outliers_background_end(struct outliers_background *background)
{
	if (!background->aside.job)
		return;
	eventfd_write(background->stop, 1);
	aside_end(&background->aside);
	close(background->stop);
	outliers_log_deferred(background->outliers);
}
