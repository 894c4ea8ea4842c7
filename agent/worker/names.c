/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Names for tasks on overlay networks: they ask 127.0.0.11 (dns/dns.h), which knows the names of
 * their networks and asks the servers that they would have asked for all else.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/dns/dns.h"
#include "agent/dns/upstream.h"
#include "agent/worker/internal.h"
#include "dataplane/dns_port.h"

bool task_has_names(const struct network_plan *plan)
{
	for (unsigned int i = 0; i < plan->link_count; i++)
		if (plan->links[i].vni)
			return true;
	return false;
}

int worker_names_open(struct worker *worker, struct error *error)
{
	const struct worker_events *events = &worker->options.events;
	int rc;

	if (worker->dns)
		return 0;
	rc = dns_open(worker->options.dataplane_options.pin_dir, &worker->dns, error);
	if (!rc)
		dns_set_log(worker->dns, events->said, events->context);
	return rc;
}

void worker_names_tell(void *context, const struct dp_overlay *overlay)
{
	static const struct dp_overlay none;
	const struct worker *worker = context;

	if (worker->dns && dns_set_overlay(worker->dns, overlay ? overlay : &none))
		worker_say(worker, "warning: tasks hear of no new names: out of memory");
}

/* -- entries that cannot be used ---------------------------------------------------------------- */
static bool is_ours(const char *text)
{
	struct server_address server;

	return !entry_read_server(text, &server) && server.any.sa_family == AF_INET &&
	       server.v4.sin_addr.s_addr == htonl(DP_DNS_ADDRESS);
}

static const char *check_upstream(const char *text)
{
	return is_ours(text) ? "it would forward queries to itself" : entry_check_server(text);
}

struct list_rule {
	const char *flag;
	const char *(*check)(const char *text);
	size_t count_max;
};

static const struct list_rule upstreams = {"--dns", check_upstream, UPSTREAM_SERVERS_MAX},
			      servers = {"--dns", entry_check_server, SIZE_MAX},
			      domains = {"--dns-search", entry_check_domain, SIZE_MAX},
			      options = {"--dns-option", entry_check_option, SIZE_MAX},
			      hosts = {"--host", entry_check_host, SIZE_MAX};

/* The usable entries of a list that ends with NULL; NULL if all are unusable. Logs the first few
 * unusable ones, unless task is NULL. */
static const char *const *usable(const struct task *task, const char *const *list,
				 const struct list_rule *rule, struct text_pool *texts)
{
	enum { LINES_MAX = 8 };
	size_t count = 0, kept = 0;
	const char **out;

	while (list && list[count])
		count++;
	if (!count)
		return list;
	out = text_pool_take(texts, (count + 1) * sizeof(*out));
	for (size_t i = 0; out && i < count; i++) {
		const char *reason = kept < rule->count_max ? rule->check(list[i]) : "there are too many";
		const size_t shown = strcspn(list[i], "\r\n");

		if (!reason)
			out[kept++] = list[i];
		else if (task && i - kept < LINES_MAX)
			worker_say(task->worker, "warning: task %s: ignoring %s \"%.*s\": %s", task->order->id, rule->flag,
				   shown < 80 ? (int)shown : 80, list[i], reason);
	}
	return kept ? out : NULL;
}

void task_keep_usable_names(const struct task *task, const struct resolver *node,
			    struct text_pool *texts, struct container_options *made)
{
	struct worker *worker = task->worker;
	const struct worker_events *events = &worker->options.events;

	/* For a task that asks 127.0.0.11, that server reports on the node's file. */
	if (!made->name_server)
		resolver_report(node, &worker->resolver_reported, events->said, events->context);
	made->dns = usable(task, made->dns, made->name_server ? &upstreams : &servers, texts);
	made->dns_search = usable(task, made->dns_search, &domains, texts);
	made->dns_options = usable(task, made->dns_options, &options, texts);
	made->hosts = usable(task, made->hosts, &hosts, texts);
}

/* -- the task's name server --------------------------------------------------------------------- */
static const char *const *list_of(char **from, size_t count, struct text_pool *texts)
{
	const char **list = text_pool_take(texts, (count + 1) * sizeof(*list));

	for (size_t i = 0; list && i < count; i++)
		list[i] = from[i];
	return list;
}

int task_name(const struct task *task, const struct network_plan *plan, struct error *error)
{
	const Fl__TaskSpec *spec = task->order->spec;
	const Fl__ContainerSpec *container = spec ? spec->container_spec : NULL;
	const Fl__DNSConfig *asked = container ? container->dns_config : NULL;
	struct dns_task entry = {.id = task->order->id, .internal = true};
	struct text_pool texts = {0};
	const char *networks[NETWORK_LINKS_MAX];
	uint32_t vnis[NETWORK_LINKS_MAX];
	int rc;

	for (unsigned int i = 0; i < plan->link_count; i++) {
		if (!plan->links[i].vni)
			continue;
		networks[entry.vni_count] = plan->links[i].name;
		vnis[entry.vni_count++] = plan->links[i].vni;
		entry.internal &= plan->links[i].internal;
	}
	entry.vnis = vnis;
	entry.network_names = networks;
	entry.namespace_ = text_pool_print(&texts, "%s/%s", task->worker->namespaces, entry.id);
	if (asked)
		entry.servers = usable(NULL, list_of(asked->nameservers, asked->n_nameservers, &texts),
				       &upstreams, &texts);
	rc = texts.failed ? error_set(error, -ENOMEM, "out of memory")
			  : dns_add_task(task->worker->dns, &entry, error);
	text_pool_release(&texts);
	return rc;
}
