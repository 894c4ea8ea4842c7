/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_DOCKER_SOCKET_H
#define FL_AGENT_DAEMON_DOCKER_SOCKET_H
/*
 * The Engine API at docker's own socket, /var/run/docker.sock, for programs that look for it there:
 * `docker` without DOCKER_HOST, and containers that have it mounted (Traefik, Portainer). Whose the
 * socket is:
 *
 *	a program listens at it                           that program's
 *	docker.socket or docker.service is enabled        docker's, whether or not it runs
 *	it is there, and is no socket                     somebody's
 *	a socket file at which nobody listens, or none    ours
 *
 * The daemon looks again every few seconds, so the socket changes hands when docker is installed,
 * or goes. A program that comes puts a file of its own in place of ours, and is left alone; the old
 * one goes on for containers that have it mounted.
 *
 * These have the file itself, whatever its path is later, so the same one has to serve them after a
 * restart of the daemon. systemd keeps the socket meanwhile, and the file waits in the daemon's own
 * folder. For the loop's thread.
 */
#include <sys/stat.h>

#include "control/api/server.h"

struct docker_socket {
	uv_loop_t *loop;
	struct api_config config; /* path: the socket's */
	char waits[108];          /* where the file is while no daemon runs */
	char name[64];            /* under which systemd keeps the socket; "": it does not */
	uv_timer_t timer;
	struct api_server *server;
	bool stopping;       /* the server is on its way out */
	bool told;           /* that it is somebody else's */
	struct stat refused; /* the file at which somebody answered: it is not knocked at again */
	void (*closed)(void *context); /* not NULL: closing */
	void *context;
};

/* Whether two paths are the same socket's: /var/run is /run. */
bool docker_socket_is(const char *path, const char *other);
void docker_socket_open(struct docker_socket *socket, uv_loop_t *loop,
			const struct api_config *config, const char *run_dir);
/* The file goes if it is ours. closed comes from the loop, when the memory may go. */
void docker_socket_close(struct docker_socket *socket, void (*closed)(void *context),
			 void *context);
#endif
