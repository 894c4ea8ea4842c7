/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Questions about names that are not ours go to the task's servers, or to the node's.
 *
 * Equal questions to the same servers share one lookup, because each further query under way would
 * give a forged answer another chance (RFC 5452 section 5). A lookup ends with its last waiter.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/dns/lookup.h"
#include "agent/dns/resolver.h"
#include "agent/dns/server.h"

enum { NODE_SERVERS_MS = 2000 };

struct pending {
	struct list bucket, waiters;
	struct dns *dns;
	struct dns_key key;
	struct dns_lookup *lookup; /* NULL: it has ended, and the waiters are getting their replies */
};

struct waiter {
	struct fair_item item;
	struct list entry;
	struct pending *pending;
	struct client client;
	struct dns_question question;
};

/* -- the servers --------------------------------------------------------------------------- */
static struct upstream *open_upstream(struct dns *dns, const struct upstream_list *list,
				      unsigned int inside, int task_socket)
{
	return upstream_open(
	    &(struct upstream){.poller = &dns->poller, .log = dns->log, .id = ++dns->upstreams, .list = *list, .inside = inside},
	    task_socket);
}

/* The node's file changes with its networks, while tasks run. From the node's namespace servers on
 * its loopback (systemd-resolved, dnsmasq) and its link-local ones can be asked. */
static struct upstream *node_upstream(struct dns *dns)
{
	struct node_servers *node = &dns->node;
	const uint64_t now = uv_now(&dns->loop);
	struct text_pool texts = {0};
	struct upstream_list list;
	struct resolver resolver;

	if (node->upstream && now - node->read_ms < NODE_SERVERS_MS)
		return node->upstream;
	node->read_ms = now;
	resolver_of_node(true, &texts, &resolver);
	resolver_report(&resolver, &node->reported, dns->log.said, dns->log.context);
	upstream_list_read(resolver.nameservers, &list);
	if (!texts.failed && (!node->upstream || !upstream_is_for(node->upstream, &list, 0))) {
		struct upstream *upstream = open_upstream(dns, &list, 0, -1);

		if (upstream) {
			upstream_release(node->upstream);
			node->upstream = upstream;
		}
	}
	text_pool_release(&texts);
	return node->upstream;
}

/* A loopback address that a service names is the task's own. A server that is a task, or a virtual
 * IP, is reachable only from the task's networks. A task on internal networks asks all its servers
 * from there, and so reaches none outside. */
static unsigned int servers_inside(const struct listener *listener)
{
	unsigned int inside = 0;

	for (unsigned int i = 0; i < listener->servers.count; i++) {
		const struct server_address *server = &listener->servers.servers[i];

		if (listener->internal || server->is_loopback ||
		    (server->any.sa_family == AF_INET &&
		     zone_has_subnet(listener->dns->zone, &listener->asker.networks,
				     server->v4.sin_addr)))
			inside |= 1U << i;
	}
	return inside;
}

/* Tasks with the same outside servers share their health, their lookups and their cached answers. */
static struct upstream *find_shared(struct listener *listener)
{
	struct dns *dns = listener->dns;
	struct upstream *found = NULL;

	pthread_mutex_lock(&dns->lock);
	for (const struct listener *l = dns->listeners; l && !found; l = l->next)
		if (l->upstream && upstream_is_for(l->upstream, &listener->servers, 0))
			found = upstream_keep(l->upstream);
	pthread_mutex_unlock(&dns->lock);
	return found;
}

/* Its networks may be heard of after its first question. */
static struct upstream *task_upstream(struct listener *listener)
{
	const unsigned int inside = servers_inside(listener);

	if (listener->upstream && listener->upstream->inside == inside)
		return listener->upstream;
	upstream_release(listener->upstream);
	listener->upstream = NULL;
	listener->upstream = inside ? NULL : find_shared(listener);
	if (!listener->upstream)
		listener->upstream =
		    open_upstream(listener->dns, &listener->servers, inside, listener->udp_fd);
	return listener->upstream;
}

/* NULL: the task may ask none. */
static struct upstream *upstream_of(struct listener *listener)
{
	if (listener->servers.count)
		return task_upstream(listener);
	return listener->internal ? NULL : node_upstream(listener->dns);
}

/* -- questions under way ------------------------------------------------------------------- */
static void reply(const struct client *client, const struct dns_question *question,
		  const uint8_t *answer, size_t size)
{
	struct dns *dns = client->listener->dns;
	const size_t room = client->stream ? UINT16_MAX : question->room;
	size_t length = answer ? dns_answer_relay(answer, size, 0, question, dns->reply, room) : 0;
	struct dns_reply failure;

	dns_count(length ? &dns->counters.forwarded : &dns->counters.failed);
	if (!length) {
		dns_reply_begin(&failure, question, dns->reply, room);
		length = dns_reply_end(&failure, ns_r_servfail, false);
	}
	client_reply(client, dns->reply, length);
}

static void unlink_waiter(struct waiter *waiter)
{
	struct pending *pending = waiter->pending;

	fair_remove(&waiter->item);
	list_remove(&waiter->entry);
	if (!pending->lookup || !list_is_empty(&pending->waiters))
		return;
	dns_lookup_cancel(pending->lookup);
	list_remove(&pending->bucket);
	free(pending);
}

/* Unlink first: a reply may close a connection, which drops that connection's waiters. */
static void answer_waiter(struct waiter *waiter, const uint8_t *answer, size_t size)
{
	unlink_waiter(waiter);
	reply(&waiter->client, &waiter->question, answer, size);
	free(waiter);
}

static struct waiter *first_waiter(const struct pending *pending)
{
	return LIST_ENTRY(pending->waiters.next, struct waiter, entry);
}

static void answered(void *context, const uint8_t *answer, size_t size)
{
	struct pending *pending = context;
	struct dns *dns = pending->dns;
	const struct waiter *first = first_waiter(pending);

	pending->lookup = NULL;
	list_remove(&pending->bucket);
	if (answer)
		cache_add(dns->cache, &first->client.listener->cached, pending->key.upstream,
			  &first->question, answer, size, uv_now(&dns->loop) / 1000);
	while (!list_is_empty(&pending->waiters))
		answer_waiter(first_waiter(pending), answer, size);
	free(pending);
}

/* The lookup that is under way for this question, or a new one; NULL: none could start. */
static struct pending *join(struct dns *dns, struct upstream *upstream,
			    const struct dns_question *question)
{
	const struct dns_key key = dns_key_of(upstream->id, question);
	struct list *bucket = &dns->pending[key.hash % PENDING_BUCKETS];
	struct pending *pending;

	for (struct list *at = bucket->next; at != bucket; at = at->next)
		if (dns_key_equals(&LIST_ENTRY(at, struct pending, bucket)->key, &key))
			return LIST_ENTRY(at, struct pending, bucket);
	pending = malloc(sizeof(*pending));
	if (!pending)
		return NULL;
	*pending = (struct pending){.dns = dns, .key = key, .lookup = dns_lookup_start(upstream, question, 0, answered, pending)};
	if (!pending->lookup) {
		free(pending);
		return NULL;
	}
	list_init(&pending->waiters);
	list_append(bucket, &pending->bucket);
	return pending;
}

/* On a full node, the oldest question of the task with most fails in favour of this task's. */
static bool make_room(struct listener *listener)
{
	struct dns *dns = listener->dns;
	struct fair_holder *largest;

	if (listener->waiting.used >= UNDER_WAY_TASK_MAX)
		return false;
	if (dns->waiting.used < dns->under_way_max)
		return true;
	largest = fair_largest(&dns->waiting);
	if (largest->used <= listener->waiting.used + 1)
		return false;
	answer_waiter(LIST_ENTRY(fair_oldest(largest), struct waiter, item), NULL, 0);
	return true;
}

static bool wait_for_answer(const struct client *client, const struct dns_question *question,
			    struct upstream *upstream)
{
	struct listener *listener = client->listener;
	struct waiter *waiter = make_room(listener) ? malloc(sizeof(*waiter)) : NULL;
	struct pending *pending = waiter ? join(listener->dns, upstream, question) : NULL;

	if (!pending) {
		free(waiter);
		return false;
	}
	*waiter = (struct waiter){.pending = pending, .client = *client, .question = *question};
	list_append(&pending->waiters, &waiter->entry);
	fair_add(&listener->waiting, &waiter->item, 1);
	return true;
}

void forward(const struct client *client, const struct dns_question *question)
{
	struct dns *dns = client->listener->dns;
	struct upstream *upstream = upstream_of(client->listener);
	const size_t room = client->stream ? UINT16_MAX : question->room;
	const size_t size = upstream ? cache_find(dns->cache, upstream->id, question,
						  uv_now(&dns->loop) / 1000, dns->reply, room)
				     : 0;

	if (size) {
		dns_count(&dns->counters.cached);
		client_reply(client, dns->reply, size);
	} else if (!upstream || !wait_for_answer(client, question, upstream)) {
		reply(client, question, NULL, 0);
	}
}

void forward_forget(struct listener *listener, const struct stream *stream)
{
	struct list *items = &listener->waiting.items, *next;

	for (struct list *at = items->next; at != items; at = next) {
		struct waiter *waiter = LIST_ENTRY(at, struct waiter, item.entry);

		next = at->next;
		if (stream && waiter->client.stream != stream)
			continue;
		unlink_waiter(waiter);
		free(waiter);
	}
}
