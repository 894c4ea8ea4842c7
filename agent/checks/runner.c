/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/runner.h"

#include <stdlib.h>
#include <sys/epoll.h>

#include "agent/checks/command.h"
#include "agent/checks/delivery.h"
#include "agent/checks/http.h"
#include "agent/checks/socket.h"

/* More than commands can keep ready by printing without end, so that a batch can drain. */
enum { EVENTS_MAX = 2 * CHECK_COMMANDS_MAX };

struct check_runner {
	struct check_io io;
	struct check_http http;
	struct check_commands commands;
	struct check_deliveries deliveries;
};

struct check_runner *check_runner_open(int epoll)
{
	struct check_runner *runner = calloc(1, sizeof(*runner));

	if (!runner)
		return NULL;
	runner->io.epoll = epoll;
	runner->http = (struct check_http){.io = &runner->io, .due_ns = INT64_MAX};
	runner->commands.io = runner->deliveries.io = &runner->io;
	runner->deliveries.taps[0].fd = runner->deliveries.taps[1].fd = -1;
	return runner;
}

void check_runner_close(struct check_runner *runner)
{
	if (!runner)
		return;
	check_http_close(&runner->http);
	check_commands_close(&runner->commands);
	check_io_close(&runner->io, &runner->deliveries.taps[0].fd);
	check_io_close(&runner->io, &runner->deliveries.taps[1].fd);
	free(runner);
}

bool check_runner_has_room(const struct check_runner *runner)
{
	return runner->commands.count < CHECK_COMMANDS_MAX;
}

static enum check_owner owner_of(const struct check_attempt *attempt)
{
	const enum check_type type = attempt->plan->spec.request.type;

	if ((type == CHECK_HTTP || type == CHECK_HTTPS) && !attempt->connects)
		return CHECK_OWNER_HTTP;
	return type == CHECK_COMMAND ? CHECK_OWNER_COMMAND : CHECK_OWNER_SOCKET;
}

void check_runner_start(struct check_runner *runner, struct check_attempt *attempt)
{
	const struct check_request *request = &attempt->plan->spec.request;

	attempt->step = CHECK_STEP_REQUEST;
	attempt->connects = request->proxy_protocol && request->type != CHECK_TCP; /* libcurl knows only version 1 */
	if (owner_of(attempt) == CHECK_OWNER_HTTP)
		check_http_start(&runner->http, attempt, -1);
	else if (owner_of(attempt) == CHECK_OWNER_COMMAND)
		check_command_start(&runner->commands, attempt);
	else
		check_socket_start(&runner->io, attempt);
}

void check_runner_expire(struct check_runner *runner, struct check_attempt *attempt)
{
	if (attempt->step == CHECK_STEP_DELIVERY)
		check_delivery_expire(&runner->deliveries, attempt);
	else if (owner_of(attempt) == CHECK_OWNER_HTTP)
		check_http_expire(&runner->http, attempt);
	else if (owner_of(attempt) == CHECK_OWNER_COMMAND)
		check_command_expire(&runner->commands, attempt);
	else
		check_socket_expire(&runner->io, attempt);
	attempt->step = CHECK_STEP_OVER;
}

static void take_socket_event(struct check_runner *runner, struct check_attempt *attempt)
{
	const int fd = check_socket_ready(&runner->io, attempt);

	if (fd >= 0)
		check_http_start(&runner->http, attempt, fd);
}

bool check_runner_poll(struct check_runner *runner)
{
	struct epoll_event events[EVENTS_MAX];
	int count;

	check_http_tick(&runner->http);
	count = epoll_wait(runner->io.epoll, events, EVENTS_MAX, 0);
	for (int i = 0; i < count; i++) {
		const uint64_t data = events[i].data.u64;

		switch (data & CHECK_OWNER_MASK) {
		case CHECK_OWNER_SOCKET:
			take_socket_event(runner, (void *)((char *)events[i].data.ptr - CHECK_OWNER_SOCKET));
			break;
		case CHECK_OWNER_HTTP:
			check_http_ready(&runner->http, (int)(data >> CHECK_OWNER_BITS), events[i].events);
			break;
		case CHECK_OWNER_COMMAND:
			check_command_ready(&runner->commands, data >> CHECK_OWNER_BITS);
			break;
		default:
			if (data == CHECK_EVENT_DELIVERY)
				check_deliveries_ready(&runner->deliveries);
			break;
		}
	}
	return count == EVENTS_MAX;
}

int64_t check_runner_due_ns(const struct check_runner *runner)
{
	return runner->http.due_ns;
}

struct check_attempt *check_runner_finished(struct check_runner *runner)
{
	struct check_attempt *attempt;

	while ((attempt = runner->io.finished)) {
		runner->io.finished = attempt->next_finished;
		if (attempt->result != CHECK_PASSED || attempt->step != CHECK_STEP_REQUEST || !attempt->way.frontend_count)
			break;
		check_delivery_start(&runner->deliveries, attempt);
	}
	return attempt;
}
