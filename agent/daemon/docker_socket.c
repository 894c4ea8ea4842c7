/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/docker_socket.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "control/base/notify.h"
#include "agent/daemon/log.h"

#define KEPT "docker-socket-" /* and the file's device and inode */

enum { LOOK_MS = 5000, LISTENS = 1 << 16 /* __SO_ACCEPTCON in /proc/net/unix */ };

/* /var/run is /run, and both are written. */
static const char *plain(const char *path)
{
	return strncmp(path, "/var/run/", 9) ? path : path + 4;
}

bool docker_socket_is(const char *path, const char *other)
{
	return !strcmp(plain(path), plain(other));
}

/* Another than ours, whose file is gone. Without probing: a socket that systemd holds would start
 * its service. */
static bool has_listener(const struct docker_socket *socket)
{
	struct stat ours = {0};
	AUTO_FILE FILE *file = fopen("/proc/net/unix", "re");
	char line[512], at[256];
	unsigned int flags;
	unsigned long long inode;

	if (socket->server)
		fstat(api_server_listener(socket->server).fd, &ours);
	while (file && fgets(line, sizeof(line), file)) {
		if (sscanf(line, "%*s %*s %*s %x %*s %*s %llu %255s", &flags, &inode, at) == 3 &&
		    flags & LISTENS && inode != ours.st_ino &&
		    docker_socket_is(at, socket->config.path))
			return true;
	}
	return false;
}

/* As systemd has it when it is told to: a link to nowhere. */
static bool is_masked(const char *unit)
{
	char path[128], to[16];
	ssize_t length;

	snprintf(path, sizeof(path), "/etc/systemd/system/%s", unit);
	length = readlink(path, to, sizeof(to));
	return length == 9 && !memcmp(to, "/dev/null", 9);
}

static bool is_enabled(const char *target, const char *unit)
{
	static const char *const folders[] = {"/etc", "/run", "/usr/lib"};
	char path[128];
	struct stat status;

	for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
		snprintf(path, sizeof(path), "%s/systemd/system/%s.wants/%s", folders[i], target,
			 unit);
		if (!lstat(path, &status))
			return !is_masked(unit);
	}
	return false;
}

/* docker.service does not start without docker.socket. */
static bool is_dockers(void)
{
	return !is_masked("docker.socket") && (is_enabled("sockets.target", "docker.socket") ||
					       is_enabled("multi-user.target", "docker.service"));
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
	return a->st_ino == b->st_ino && a->st_dev == b->st_dev &&
	       a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static bool is_somebodys(const struct docker_socket *socket)
{
	const char *path = socket->config.path;
	struct stat status;

	if (is_dockers())
		return true;
	return !lstat(path, &status) && (!S_ISSOCK(status.st_mode) || has_listener(socket) ||
					 is_same_file(&status, &socket->refused));
}

/* -- over restarts ----------------------------------------------------------------------------- */

static void keep(struct docker_socket *socket)
{
	const struct api_listener listener = api_server_listener(socket->server);

	snprintf(socket->name, sizeof(socket->name), KEPT "%llu-%llu",
		 (unsigned long long)listener.device, (unsigned long long)listener.inode);
	if (!notify_keep(socket->name, listener.fd))
		socket->name[0] = '\0';
}

/* What the daemon before us had, with who waits there to be answered. */
static void adopt(struct docker_socket *socket)
{
	struct api_config config = socket->config;
	struct api_listener listener;
	unsigned long long device, inode;
	struct error error;
	char name[sizeof(socket->name) - sizeof(KEPT)];

	listener.fd = notify_take(KEPT, name, sizeof(name));
	if (listener.fd < 0 || sscanf(name, "%llu-%llu", &device, &inode) != 2)
		return;
	listener.device = device;
	listener.inode = inode;
	config.listener = &listener;
	if (api_server_start(socket->loop, &config, &socket->server, &error))
		say(LOG_WARN, "containers that have %s mounted are not answered: %s", config.path,
		    error.message);
	else
		snprintf(socket->name, sizeof(socket->name), KEPT "%s", name);
}

/* Its file comes back to the path. False: there is none. */
static bool put_back(const struct docker_socket *socket)
{
	struct api_listener listener = {0};

	if (socket->server)
		listener = api_server_listener(socket->server);
	if (socket->server && api_listen_is_there(socket->waits, &listener) &&
	    !rename(socket->waits, socket->config.path))
		return true;
	unlink(socket->waits);
	return false;
}

static void look(uv_timer_t *timer);

static void timer_closed(uv_handle_t *handle)
{
	struct docker_socket *socket = handle->data;

	socket->closed(socket->context);
}

static void stopped(void *context)
{
	struct docker_socket *socket = context;

	socket->server = NULL;
	socket->stopping = false;
	if (socket->closed)
		uv_close((uv_handle_t *)&socket->timer, timer_closed);
	else
		look(&socket->timer);
}

static void stop(struct docker_socket *socket)
{
	if (*socket->name && !socket->closed)
		notify_drop(socket->name);
	socket->stopping = true;
	api_server_stop(socket->server, stopped, socket);
}

static void serve(struct docker_socket *socket)
{
	const char *path = socket->config.path;
	struct error error;

	socket->told = false;
	if (!api_server_start(socket->loop, &socket->config, &socket->server, &error)) {
		keep(socket);
		say(LOG_INFO, "the Engine API answers at unix://%s too", path);
		return;
	}
	if (lstat(path, &socket->refused))
		socket->refused = (struct stat){0};
	say(LOG_DEBUG, "docker's own socket stays as it is: %s", error.message);
}

static void look(uv_timer_t *timer)
{
	struct docker_socket *socket = timer->data;

	if (socket->stopping || (socket->server && api_server_has_path(socket->server)))
		return;
	if (is_somebodys(socket)) {
		if (!socket->told)
			say(LOG_INFO,
			    "%s is docker's, or somebody else's: for this node, set DOCKER_HOST",
			    socket->config.path);
		socket->told = true;
	} else if (put_back(socket)) {
		say(LOG_INFO, "the Engine API answers at unix://%s again", socket->config.path);
	} else if (socket->server) {
		stop(socket);
	} else {
		serve(socket);
	}
}

void docker_socket_open(struct docker_socket *socket, uv_loop_t *loop,
			const struct api_config *config, const char *run_dir)
{
	*socket = (struct docker_socket){.loop = loop, .config = *config};
	snprintf(socket->waits, sizeof(socket->waits), "%s/docker.sock", run_dir);
	uv_timer_init(loop, &socket->timer);
	socket->timer.data = socket;
	adopt(socket);
	look(&socket->timer);
	uv_timer_start(&socket->timer, look, LOOK_MS, LOOK_MS);
}

void docker_socket_close(struct docker_socket *socket, void (*closed)(void *context), void *context)
{
	socket->closed = closed;
	socket->context = context;
	uv_timer_stop(&socket->timer);
	if (*socket->name && socket->server && !socket->stopping &&
	    api_server_has_path(socket->server))
		(void)rename(socket->config.path, socket->waits);
	if (socket->server && !socket->stopping)
		stop(socket);
	else if (!socket->stopping)
		uv_close((uv_handle_t *)&socket->timer, timer_closed);
}
