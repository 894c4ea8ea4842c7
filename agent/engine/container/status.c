/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/engine/container/status.h"

#include <stdio.h>

#include "control/base/nanoseconds.h"

enum { MINUTE = 60, HOUR = 3600, DAY = 24, WEEK = 7 * DAY, MONTH = 30 * DAY, YEAR = 365 * DAY };

const char *container_status_word(const struct container_view *view)
{
	switch (view->state) {
	case CONTAINER_RUNNING:
		return view->paused ? "paused" : "running";
	case CONTAINER_EXITED:
		return view->restarting ? "restarting" : "exited";
	case CONTAINER_DELETING:
		return "removing";
	default:
		return view->restarting ? "restarting" : "created";
	}
}

void container_status_duration(int64_t duration_ns, char text[32])
{
	const long seconds = duration_ns < 0 ? 0 : (long)(duration_ns / NS_PER_S);
	const long minutes = seconds / MINUTE;
	const long hours = (seconds + HOUR / 2) / HOUR; /* rounded, where all else is cut */

	if (seconds < 1)
		snprintf(text, 32, "Less than a second");
	else if (seconds == 1)
		snprintf(text, 32, "1 second");
	else if (seconds < MINUTE)
		snprintf(text, 32, "%ld seconds", seconds);
	else if (minutes == 1)
		snprintf(text, 32, "About a minute");
	else if (minutes < 60)
		snprintf(text, 32, "%ld minutes", minutes);
	else if (hours == 1)
		snprintf(text, 32, "About an hour");
	else if (hours < 2 * DAY)
		snprintf(text, 32, "%ld hours", hours);
	else if (hours < 2 * WEEK)
		snprintf(text, 32, "%ld days", hours / DAY);
	else if (hours < 2 * MONTH)
		snprintf(text, 32, "%ld weeks", hours / WEEK);
	else if (hours < 2 * YEAR)
		snprintf(text, 32, "%ld months", hours / MONTH);
	else
		snprintf(text, 32, "%ld years", seconds / HOUR / YEAR);
}

void container_status(const struct container_view *view, int64_t now_ns,
		      char text[CONTAINER_STATUS_SIZE])
{
	static const char *const healths[] = {[HEALTH_NONE] = "",
					      [HEALTH_STARTING] = " (health: starting)",
					      [HEALTH_HEALTHY] = " (healthy)",
					      [HEALTH_UNHEALTHY] = " (unhealthy)"};
	char since[32];

	switch (view->state) {
	case CONTAINER_RUNNING:
		container_status_duration(now_ns - view->started_ns, since);
		snprintf(text, CONTAINER_STATUS_SIZE, "Up %s%s", since,
			 view->paused ? " (Paused)" : healths[view->health->state]);
		break;
	case CONTAINER_EXITED:
		container_status_duration(now_ns - view->finished_ns, since);
		snprintf(text, CONTAINER_STATUS_SIZE, "%s (%d) %s ago",
			 view->restarting ? "Restarting" : "Exited", view->exit_code, since);
		break;
	case CONTAINER_DELETING:
		snprintf(text, CONTAINER_STATUS_SIZE, "Removal In Progress");
		break;
	default:
		snprintf(text, CONTAINER_STATUS_SIZE, "%s",
			 view->restarting ? "Restarting (0) Less than a second ago" : "Created");
	}
}
