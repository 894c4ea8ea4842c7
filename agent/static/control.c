// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/control.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "control/base/cleanup.h"

#define SOCKET_NAME "control"

enum { REQUEST_BYTES_MAX = 512, BACKLOG = 128, REQUEST_WAIT_S = 1, ANSWER_WAIT_S = 120 };

/* By the directory's descriptor, because its path may not fit into an address. */
static struct sockaddr_un address_in(int dir, const char *name)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/%s", dir, name);
	return address;
}

static void set_timeouts(int fd, time_t seconds)
{
	const struct timeval timeout = {.tv_sec = seconds};

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
}

int control_listen(const char *run_dir, struct error *error)
{
	AUTO_FD int dir = open(run_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	const struct sockaddr_un address = address_in(dir, SOCKET_NAME);
	const int fd = dir < 0 ? -1 : socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int err;

	if (fd >= 0 && (!unlinkat(dir, SOCKET_NAME, 0) || errno == ENOENT) &&
	    !bind(fd, (const struct sockaddr *)&address, sizeof(address)) && !fchmodat(dir, SOCKET_NAME, 0600, 0) &&
	    !listen(fd, BACKLOG))
		return fd;
	err = -errno;
	if (fd >= 0)
		close(fd);
	return error_set(error, err, "cannot listen on %s/" SOCKET_NAME ": %s", run_dir, strerror(-err));
}

bool control_take(int fd, control_handler *handle, void *context, struct control_answer *answer)
{
	AUTO_FD int client = accept4(fd, NULL, NULL, SOCK_CLOEXEC);
	char request[REQUEST_BYTES_MAX];
	const char *words[CONTROL_WORDS_MAX];
	socklen_t size = sizeof(struct ucred);
	struct error reply = {0};
	struct ucred peer;
	ssize_t length, at = 0;
	size_t count = 0;
	int err;

	if (client < 0 || getsockopt(client, SOL_SOCKET, SO_PEERCRED, &peer, &size) || (peer.uid && peer.uid != geteuid()))
		return false;
	set_timeouts(client, REQUEST_WAIT_S);
	length = recv(client, request, sizeof(request), MSG_TRUNC);
	if (length <= 0 || length > (ssize_t)sizeof(request) || request[length - 1])
		return false;
	for (; at < length && count < CONTROL_WORDS_MAX; at += (ssize_t)strlen(request + at) + 1)
		words[count++] = request + at;
	err = at < length ? error_set(&reply, -E2BIG, "too many arguments") : handle(context, words, count, &reply);
	reply.code = err;
	*answer = (struct control_answer){.client = steal_fd(&client), .reply = reply};
	return true;
}

void control_answer(const struct control_answer *answer)
{
	char text[1 + sizeof(answer->reply.message)];

	snprintf(text, sizeof(text), "%c%s", answer->reply.code ? '1' : '0', answer->reply.message);
	(void)send(answer->client, text, strlen(text), MSG_NOSIGNAL);
	close(answer->client);
}

void control_warn(struct error *reply, const struct error *warning)
{
	const struct error said = *reply;

	if (warning->code)
		error_set(reply, said.code, "%s\nwarning: %s", said.message, warning->message);
}

void control_serve(int fd, control_handler *handle, void *context)
{
	struct control_answer answer;

	if (control_take(fd, handle, context, &answer))
		control_answer(&answer);
}

static int explain_no_connection(const char *run_dir, int err, struct error *reply)
{
	if (err == -EACCES || err == -EPERM)
		return error_set(reply, err, "only root may change the load balancer; use sudo");
	if (err == -ENOENT || err == -ECONNREFUSED)
		return error_set(reply, err,
				 "no `fairleadd --static` listens on %s/" SOCKET_NAME "; start it with: systemctl start "
				 "fairlead-balancer (in a cluster, run `fairlead` on a manager, without --run-dir)",
				 run_dir);
	return error_set(reply, err, "cannot connect to %s/" SOCKET_NAME ": %s", run_dir, strerror(-err));
}

bool control_is_listening(const char *run_dir)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0), dir = open(run_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	const struct sockaddr_un address = address_in(dir, SOCKET_NAME);

	return fd >= 0 && !connect(fd, (const struct sockaddr *)&address, sizeof(address));
}

int control_ask(const char *run_dir, const char *const *words, size_t count, struct error *reply)
{
	char request[REQUEST_BYTES_MAX], answer[1 + sizeof(reply->message)] = "";
	AUTO_FD int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	AUTO_FD int dir = fd < 0 ? -1 : open(run_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct sockaddr_un address;
	size_t length = 0;

	if (dir < 0)
		return explain_no_connection(run_dir, -errno, reply);
	for (size_t i = 0; i < count; i++) {
		const size_t size = strlen(words[i]) + 1;

		if (size > sizeof(request) - length)
			return error_set(reply, -E2BIG, "an argument is too long");
		memcpy(request + length, words[i], size);
		length += size;
	}
	address = address_in(dir, SOCKET_NAME);
	set_timeouts(fd, ANSWER_WAIT_S);
	if (connect(fd, (const struct sockaddr *)&address, sizeof(address)))
		return explain_no_connection(run_dir, -errno, reply);
	if (send(fd, request, length, MSG_NOSIGNAL) < 0 || recv(fd, answer, sizeof(answer) - 1, 0) <= 0)
		return error_set(reply, -EIO, "the daemon did not answer, and may still apply the command; see: fairlead backends");
	return error_set(reply, answer[0] == '0' ? 0 : -EINVAL, "%s", answer + 1);
}
