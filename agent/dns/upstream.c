/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/upstream.h"

#include <arpa/inet.h>
#include <linux/sockios.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "dataplane/clock.h"

/* -- lists --------------------------------------------------------------------------------- */
void upstream_list_read(const char *const *texts, struct upstream_list *out)
{
	out->count = 0;
	for (; texts && *texts && out->count < UPSTREAM_SERVERS_MAX; texts++)
		out->count += !entry_read_server(*texts, &out->servers[out->count]);
}

static bool is_same(const struct server_address *a, const struct server_address *b)
{
	if (a->any.sa_family != b->any.sa_family)
		return false;
	if (a->any.sa_family == AF_INET)
		return a->v4.sin_addr.s_addr == b->v4.sin_addr.s_addr;
	return IN6_ARE_ADDR_EQUAL(&a->v6.sin6_addr, &b->v6.sin6_addr) && !strcmp(a->zone, b->zone);
}

bool upstream_is_for(const struct upstream *upstream, const struct upstream_list *list,
		     unsigned int inside)
{
	if (upstream->inside != inside || upstream->list.count != list->count)
		return false;
	for (unsigned int i = 0; i < list->count; i++)
		if (!is_same(&upstream->list.servers[i], &list->servers[i]))
			return false;
	return true;
}

struct upstream *upstream_open(const struct upstream *options, int task_socket)
{
	struct upstream *upstream = malloc(sizeof(*upstream));

	if (!upstream)
		return NULL;
	*upstream = *options;
	upstream->references = 1;
	upstream->namespace_ = options->inside ? ioctl(task_socket, SIOCGSKNS) : -1;
	if (options->inside && upstream->namespace_ < 0) {
		free(upstream);
		return NULL;
	}
	for (unsigned int i = 0; i < upstream->list.count; i++)
		upstream->servers[i] = (struct upstream_server){
		    .upstream = upstream,
		    .address = &upstream->list.servers[i],
		    .namespace_ = options->inside >> i & 1 ? upstream->namespace_ : -1};
	return upstream;
}

struct upstream *upstream_keep(struct upstream *upstream)
{
	upstream->references++;
	return upstream;
}

void upstream_release(struct upstream *upstream)
{
	if (!upstream || --upstream->references)
		return;
	for (unsigned int i = 0; i < upstream->list.count; i++)
		exchange_close(upstream->servers[i].probe);
	if (upstream->namespace_ >= 0)
		close(upstream->namespace_);
	free(upstream);
}

/* -- health -------------------------------------------------------------------------------- */
/* cause: why it has failed; 0: it answers. */
static void report(const struct upstream_server *server, int cause)
{
	const struct server_address *address = server->address;
	const int family = address->any.sa_family;
	const struct upstream_log *log = &server->upstream->log;
	const char *percent = *address->zone ? "%" : "";
	char text[INET6_ADDRSTRLEN] = "", line[256];

	inet_ntop(family,
		  family == AF_INET ? (const void *)&address->v4.sin_addr : &address->v6.sin6_addr,
		  text, sizeof(text));
	if (cause)
		snprintf(line, sizeof(line), "warning: name server %s%s%s is asked last until it answers: %s", text, percent,
			 address->zone, strerror(-cause));
	else
		snprintf(line, sizeof(line), "name server %s%s%s answers again", text, percent, address->zone);
	if (log->said)
		log->said(log->context, line);
}

static void end_probe(struct upstream_server *server)
{
	exchange_close(server->probe);
	server->probe = NULL;
}

void upstream_server_answered(struct upstream_server *server)
{
	server->answers++;
	if (server->is_down)
		report(server, 0);
	server->is_down = false;
	end_probe(server);
}

void upstream_server_failed(struct upstream_server *server, int cause)
{
	if (!server->is_down)
		report(server, cause);
	server->is_down = true;
	server->down_ms = dp_now_ms();
}

static void probe_done(void *context, const uint8_t *answer, size_t size)
{
	(void)size;
	if (answer)
		upstream_server_answered(context);
	else
		end_probe(context);
}

static void probe(struct upstream_server *server, const struct dns_question *question)
{
	const struct exchange_options options = {.server = server->address,
						 .namespace_ = server->namespace_,
						 .done = probe_done,
						 .context = server};

	end_probe(server);
	server->probed = *question;
	server->down_ms = dp_now_ms();
	/* If this fails, the server stays down. */
	(void)exchange_open(server->upstream->poller, &server->probed, &options, &server->probe);
}

void upstream_order(struct upstream *upstream, const struct dns_question *question,
		    struct upstream_server *order[UPSTREAM_SERVERS_MAX])
{
	struct upstream_server *last[UPSTREAM_SERVERS_MAX];
	const uint64_t now = dp_now_ms();
	unsigned int up = 0, down = 0;

	for (unsigned int i = 0; i < upstream->list.count; i++) {
		struct upstream_server *server = &upstream->servers[i];

		if (server->is_down && now - server->down_ms < UPSTREAM_DOWN_MS)
			last[down++] = server;
		else
			order[up++] = server;
	}
	for (unsigned int i = 0; i < down; i++) {
		/* Without a server that is up, the query itself is the probe. */
		if (up && now - last[i]->down_ms >= UPSTREAM_PROBE_MS)
			probe(last[i], question);
		order[up + i] = last[i];
	}
}
