/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/server.h"

#include <ctype.h>
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "agent/dns/dns.h"
#include "agent/dns/lookup.h"
#include "agent/dns/sockets.h"

/* -- the thread ---------------------------------------------------------------------------- */
static void run(void *context)
{
	struct dns *dns = context;

	uv_run(&dns->loop, UV_RUN_DEFAULT);
}

/* On the thread; its loop ends with the last handle. */
static void stop(struct loop_item *item)
{
	struct dns *dns = (struct dns *)((char *)item - offsetof(struct dns, stop));
	struct listener *listener;

	while ((listener = dns->listeners)) {
		dns->listeners = listener->next;
		listener_end(&listener->end);
	}
	upstream_release(dns->node.upstream);
	uv_close((uv_handle_t *)&dns->poller_handle, NULL);
	loop_queue_close(&dns->queue);
}

static void free_dns(struct dns *dns)
{
	dp_dns_close(dns->port);
	zone_close(dns->zone);
	cache_close(dns->cache);
	pthread_mutex_destroy(&dns->lock);
	free(dns);
}

static void poller_ready(uv_poll_t *handle, int status, int events)
{
	(void)status;
	(void)events;
	poller_work(handle->data);
}

static int start_thread(struct dns *dns)
{
	int err = uv_poll_init(&dns->loop, &dns->poller_handle, dns->poller.fd);

	if (err)
		return err;
	dns->poller_handle.data = &dns->poller;
	uv_poll_start(&dns->poller_handle, UV_READABLE, poller_ready);
	err = uv_thread_create(&dns->thread, run, dns);
	if (err)
		uv_close((uv_handle_t *)&dns->poller_handle, NULL);
	return err;
}

static int start_loop(struct dns *dns)
{
	int err = uv_loop_init(&dns->loop);

	if (err)
		return err;
	err = loop_queue_open(&dns->queue, &dns->loop);
	if (!err) {
		err = start_thread(dns);
		if (!err)
			return 0;
		loop_queue_close(&dns->queue);
		uv_run(&dns->loop, UV_RUN_DEFAULT);
	}
	uv_loop_close(&dns->loop);
	return err;
}

static int start(struct dns *dns)
{
	int err = poller_open(&dns->poller);

	if (err)
		return err;
	err = start_loop(dns);
	if (err)
		poller_close(&dns->poller);
	return err;
}

/* Lookups and connections each get a quarter of the descriptors at most, so that a flood of queries
 * leaves the daemon enough. */
static void set_bounds(struct dns *dns)
{
	struct rlimit files = {.rlim_cur = RLIM_INFINITY};
	rlim_t quarter, lookups;

	(void)getrlimit(RLIMIT_NOFILE, &files);
	quarter = files.rlim_cur / 4;
	lookups = quarter / LOOKUP_SOCKETS_MAX + 1;
	dns->under_way_max = lookups < UNDER_WAY_MAX ? lookups : UNDER_WAY_MAX;
	dns->streams_max = quarter < STREAMS_MAX ? quarter : STREAMS_MAX;
	fair_pool_init(&dns->waiting);
	fair_pool_init(&dns->streams);
	for (size_t i = 0; i < PENDING_BUCKETS; i++)
		list_init(&dns->pending[i]);
}

int dns_open(const char *pin_dir, struct dns **out, struct error *error)
{
	struct dns *dns = calloc(1, sizeof(*dns));
	int err;

	if (!dns)
		return error_set(error, -ENOMEM, "out of memory");
	pthread_mutex_init(&dns->lock, NULL);
	dns->stop.run = stop;
	dns->zone = zone_open();
	dns->cache = cache_open();
	set_bounds(dns);
	err = dns->zone && dns->cache ? dp_dns_open(pin_dir, &dns->port, error)
				      : error_set(error, -ENOMEM, "out of memory");
	if (!err) {
		err = start(dns);
		if (err)
			error_set(error, err, "cannot start the tasks' name server: %s",
				  strerror(-err));
	}
	if (err) {
		free_dns(dns);
		return err;
	}
	*out = dns;
	return 0;
}

void dns_set_log(struct dns *dns, void (*said)(void *context, const char *line), void *context)
{
	dns->log = (struct upstream_log){said, context};
}

struct dns_counters dns_counters(const struct dns *dns)
{
	const struct dns_counters *now = dns ? &dns->counters : NULL;

	if (!now)
		return (struct dns_counters){0};
	return (struct dns_counters){.own = __atomic_load_n(&now->own, __ATOMIC_RELAXED),
				     .cached = __atomic_load_n(&now->cached, __ATOMIC_RELAXED),
				     .forwarded =
					 __atomic_load_n(&now->forwarded, __ATOMIC_RELAXED),
				     .failed = __atomic_load_n(&now->failed, __ATOMIC_RELAXED)};
}

void dns_close(struct dns *dns)
{
	if (!dns)
		return;
	loop_queue_push(&dns->queue, &dns->stop);
	uv_thread_join(&dns->thread);
	uv_loop_close(&dns->loop);
	poller_close(&dns->poller);
	free_dns(dns);
}

/* -- names --------------------------------------------------------------------------------- */
static void name_is_set(void *context, const struct dp_name *name)
{
	dp_dns_set_name(context, name);
}

static void name_is_gone(void *context, uint32_t vni, const char *name)
{
	dp_dns_remove_name(context, vni, name);
}

static bool is_known(void *context, uint32_t vni, const char *name)
{
	return zone_has(context, vni, name);
}

int dns_set_overlay(struct dns *dns, const struct dp_overlay *overlay)
{
	const struct zone_hooks hooks = {
	    .set = name_is_set, .removed = name_is_gone, .context = dns->port};
	const int err = zone_set(dns->zone, overlay, &hooks);

	if (!err && !dns->names_are_ours) {
		dp_dns_keep_names(dns->port, is_known, dns->zone);
		dns->names_are_ours = true;
	}
	return err;
}

/* -- tasks --------------------------------------------------------------------------------- */
static char *copy_lower(const char *name, struct text_pool *texts)
{
	char *copy = text_pool_take(texts, strlen(name) + 1);

	for (size_t c = 0; copy && name[c]; c++)
		copy[c] = (char)tolower((unsigned char)name[c]);
	return copy;
}

static const char *const *copy_names(const char *const *names, uint32_t count,
				     struct text_pool *texts)
{
	const char **copy = names ? text_pool_take(texts, (count + 1) * sizeof(*copy)) : NULL;

	for (uint32_t i = 0; copy && i < count; i++)
		copy[i] = copy_lower(names[i], texts);
	return copy;
}

static struct listener *make_listener(struct dns *dns, const struct dns_task *task)
{
	struct listener *listener = calloc(1, sizeof(*listener));
	uint32_t *vnis;

	if (!listener)
		return NULL;
	vnis = text_pool_take(&listener->texts, (task->vni_count + 1) * sizeof(*vnis));
	if (vnis && task->vni_count)
		memcpy(vnis, task->vnis, task->vni_count * sizeof(*vnis));
	listener->dns = dns;
	listener->begin.run = listener_begin;
	listener->end.run = listener_end;
	listener->id = text_pool_print(&listener->texts, "%s", task->id);
	listener->asker = (struct asker){
	    .networks = {vnis, task->vni_count},
	    .network_names = copy_names(task->network_names, task->vni_count, &listener->texts)};
	upstream_list_read(task->servers, &listener->servers);
	fair_holder_init(&listener->waiting, &dns->waiting);
	fair_holder_init(&listener->streams, &dns->streams);
	cache_join(dns->cache, &listener->cached);
	listener->internal = task->internal;
	if (!listener->texts.failed)
		return listener;
	text_pool_release(&listener->texts);
	free(listener);
	return NULL;
}

/* Takes it out of the list. */
static struct listener *take(struct dns *dns, const char *id)
{
	for (struct listener **at = &dns->listeners; *at; at = &(*at)->next)
		if (!strcmp((*at)->id, id)) {
			struct listener *listener = *at;

			*at = listener->next;
			return listener;
		}
	return NULL;
}

int dns_add_task(struct dns *dns, const struct dns_task *task, struct error *error)
{
	struct dp_dns_task port = {.vnis = task->vnis, .vni_count = task->vni_count};
	struct listener *listener = make_listener(dns, task), *before;
	struct dns_sockets sockets;
	int err;

	if (!listener)
		return error_set(error, -ENOMEM, "out of memory");
	err = dns_sockets_open(dns->port, task->namespace_, &port, &sockets, error);
	if (err) {
		text_pool_release(&listener->texts);
		free(listener);
		return err;
	}
	listener->udp_fd = sockets.udp;
	listener->tcp_fd = sockets.tcp;
	listener->cookie = sockets.cookie;
	pthread_mutex_lock(&dns->lock);
	before = take(dns, task->id);
	listener->next = dns->listeners;
	dns->listeners = listener;
	pthread_mutex_unlock(&dns->lock);
	if (before)
		loop_queue_push(&dns->queue, &before->end);
	loop_queue_push(&dns->queue, &listener->begin);
	return 0;
}

void dns_remove_task(struct dns *dns, const char *id)
{
	struct listener *listener;

	pthread_mutex_lock(&dns->lock);
	listener = take(dns, id);
	pthread_mutex_unlock(&dns->lock);
	if (!listener)
		return;
	dp_dns_remove(dns->port, listener->cookie);
	loop_queue_push(&dns->queue, &listener->end);
}
