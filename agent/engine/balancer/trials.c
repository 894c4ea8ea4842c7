// SPDX-License-Identifier: BSD-2-Clause
#include "agent/engine/balancer/trials.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "agent/checks/spec.h"
#include "agent/static/field.h"
#include "agent/supervisor/overrides.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "lbtables/array.h"

/* The port's earlier target. 0: it was not published by itself. */
static json_int_t earlier_target(const json_t *before, const struct dp_port *port)
{
	const json_t *item;
	size_t i;

	json_array_foreach (json_object_get(before, "ports"), i, item)
		if (json_number_or(item, "published", 0) == port->published && !json_object_get(item, "protocol"))
			return json_number_or(item, "target", port->published);
	return 0;
}

/* listed: the names of the earlier servers. */
static bool has_served(const json_t *listed, json_int_t target, const struct static_backend *b, const struct dp_port *port)
{
	const struct host_port at = overrides_host_port(b);

	return json_object_get(listed, host_port_text(&at).text) && (b->port || target == port->target);
}

/* A check goes to the first port of its protocol, unless it names one. */
static bool is_covered(const struct static_service *s, const struct static_backend *b, const struct dp_port *port)
{
	const struct check_spec *check = mesh_server_check(s, b);
	const struct dp_port *first = s->ports;

	while (first->protocol != IPPROTO_TCP)
		first++;
	if (!check || ip_address_is_set(check->address))
		return false;
	if (check->request.type != CHECK_TCP && check->request.type != CHECK_HTTP && check->request.type != CHECK_HTTPS)
		return false;
	return (check->request.port ?: mesh_server_port(b, first)) == mesh_server_port(b, port);
}

/* A server of dr or of a tunnel may listen only at the service's address, and only the nodes know the addresses of a name. */
static bool can_be_tried(const struct static_backend *b)
{
	return ip_address_is_set(b->address) && (b->forward == LB_FORWARD_FULLNAT || b->forward == LB_FORWARD_NAT);
}

/* A port needs none if a check speaks for one of its destinations. */
static void choose_servers(struct trial *trial, const struct static_service *s, const struct dp_port *port, const json_t *listed,
			   json_int_t target)
{
	for (const struct static_backend *b = s->backends; b < s->backends + s->backend_count; b++) {
		if (b->backup || b->state != DP_ACTIVE || !b->weight)
			continue;
		if (!can_be_tried(b) || is_covered(s, b, port)) {
			trial->server_count = 0;
			return;
		}
		trial->is_kept |= has_served(listed, target, b, port);
		if (trial->server_count < TRIAL_SERVERS_MAX)
			trial->servers[trial->server_count++] =
			    (struct trial_server){.address = b->address, .port = mesh_server_port(b, port), .fd = -1};
	}
}

int trials_choose(struct trials *trials, const struct static_service *s, const json_t *before, bool kept)
{
	AUTO_JSON json_t *listed = json_object();
	const json_t *backend;
	size_t i;

	json_array_foreach (json_object_get(before, "backends"), i, backend)
		json_object_set_new(listed, mesh_field_backend(backend).text, json_true());
	for (i = 0; i < MIN(s->port_count, TRIALS_MAX) && trials->count < TRIALS_MAX; i++) {
		const struct dp_port *port = &s->ports[i];
		struct trial trial = {.published = port->published};

		if (port->protocol != IPPROTO_TCP || port->last)
			continue;
		memcpy(trial.service, s->name, sizeof(trial.service));
		choose_servers(&trial, s, port, listed, earlier_target(before, port));
		if (!trial.server_count || trial.is_kept != kept)
			continue;
		if (!ARRAY_ADD(trials->at, trials->count, trial))
			return -ENOMEM;
	}
	return 0;
}

static void hang_up(struct trial *trial)
{
	for (struct trial_server *server = trial->servers; server < trial->servers + trial->server_count; server++)
		if (server->fd >= 0)
			close(steal_fd(&server->fd));
}

static enum trial_result result_of(int failure)
{
	if (!failure)
		return TRIAL_ACCEPTED;
	return failure == ECONNREFUSED ? TRIAL_REFUSED : TRIAL_SILENT;
}

static void start(struct trial_server *server)
{
	static const struct linger reset = {.l_onoff = 1};
	struct sockaddr_storage to;
	const socklen_t size = ip_address_socket(server->address, server->port, &to);

	server->fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (server->fd < 0 || setsockopt(server->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)))
		server->result = TRIAL_SILENT;
	else if (connect(server->fd, (struct sockaddr *)&to, size) && errno != EINPROGRESS)
		server->result = result_of(errno);
}

void trials_start(struct trials *trials)
{
	for (size_t t = 0; t < trials->count; t++)
		for (size_t i = 0; i < trials->at[t].server_count; i++)
			start(&trials->at[t].servers[i]);
}

static void look_at_server(struct trial_server *server, bool is_late)
{
	struct pollfd ready = {.fd = server->fd, .events = POLLOUT};
	socklen_t size = sizeof(int);
	int failure;

	if (poll(&ready, 1, 0) > 0 && !getsockopt(server->fd, SOL_SOCKET, SO_ERROR, &failure, &size))
		server->result = result_of(failure == ECONNRESET || failure == EPIPE ? 0 : failure);
	else if (is_late)
		server->result = TRIAL_SILENT;
}

static enum trial_result look_at(struct trial *trial, bool is_late)
{
	size_t counts[TRIAL_SILENT + 1] = {0};

	for (struct trial_server *server = trial->servers; server < trial->servers + trial->server_count; server++) {
		if (server->result == TRIAL_RUNS)
			look_at_server(server, is_late);
		counts[server->result]++;
	}
	if (counts[TRIAL_ACCEPTED])
		return TRIAL_ACCEPTED;
	if (counts[TRIAL_RUNS])
		return TRIAL_RUNS;
	return counts[TRIAL_SILENT] ? TRIAL_SILENT : TRIAL_REFUSED;
}

void trials_look(struct trials *trials, uint64_t since_start_ms)
{
	for (size_t i = 0; i < trials->count; i++) {
		struct trial *trial = &trials->at[i];

		if (trial->result == TRIAL_RUNS)
			trial->result = look_at(trial, since_start_ms >= TRIAL_MS);
		if (trial->result != TRIAL_RUNS)
			hang_up(trial);
	}
}

void trials_clear(struct trials *trials)
{
	for (size_t i = 0; i < trials->count; i++)
		hang_up(&trials->at[i]);
	free(trials->at);
	*trials = (struct trials){0};
}
