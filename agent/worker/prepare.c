/* SPDX-License-Identifier: BSD-2-Clause */
/* A task is made ready: its files, its network and its container's root, the latter two at once. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "agent/network/links6.h"
#include "agent/worker/internal.h"
#include "agent/worker/task_files.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "lbtables/packet/lb_tunnel6.h"

#define NODE_NETWORK "/proc/self/ns/net"
#define MTU_OPTION   "com.docker.network.driver.mtu"
enum {
	MTU_MIN = 68, /* RFC 791; Linux takes IPv4 away from what has less */
	TUNNEL_HEADERS = 50,
};

/* -- the network ------------------------------------------------------------------------------ */
static const Fl__Network *network_of(const struct worker *worker,
				     const Fl__NetworkAttachment *attachment)
{
	const Fl__Network *network = message_files_find(&worker->networks, attachment->network_id);

	return network ? network : attachment->network;
}

static bool is_local(const Fl__NetworkAttachment *attachment)
{
	return attachment->network_id && !strcmp(attachment->network_id, LOCAL_NETWORK);
}

bool task_is_local(const struct task *task)
{
	for (size_t i = 0; i < task->order->n_networks_attachments; i++)
		if (is_local(task->order->networks_attachments[i]))
			return true;
	return false;
}

static const char *driver_of(const Fl__Network *network)
{
	const Fl__Driver *driver = network->driver_state;

	driver = driver || !network->spec ? driver : network->spec->driver_configuration;
	return driver && driver->name ? driver->name : "overlay";
}

static bool read_address(const char *text, struct in_addr *address, unsigned int *prefix)
{
	char number[INET_ADDRSTRLEN] = "";
	const char *slash = strchr(text, '/');
	const size_t length = slash ? (size_t)(slash - text) : strlen(text);

	if (length >= sizeof(number))
		return false;
	memcpy(number, text, length);
	*prefix = slash ? (unsigned int)atoi(slash + 1) : 32;
	return inet_pton(AF_INET, number, address) == 1 && *prefix <= 32;
}

static bool is_in_subnet(const struct network_link *link, struct in_addr address)
{
	const uint32_t mask = link->prefix ? htonl(~0U << (32 - link->prefix)) : 0;

	return !((address.s_addr ^ link->address.s_addr) & mask);
}

/* The gateway of the subnet that the address is in. */
static struct in_addr gateway_of(const Fl__Network *network, const struct network_link *link)
{
	const Fl__IPAMOptions *ipam = network ? network->ipam_options : NULL;

	if (!network)
		return (struct in_addr){inet_addr(LOCAL_GATEWAY)};
	for (size_t i = 0; ipam && i < ipam->n_configs; i++) {
		struct in_addr gateway;
		unsigned int prefix;

		if (ipam->configs[i]->gateway &&
		    read_address(ipam->configs[i]->gateway, &gateway, &prefix) &&
		    is_in_subnet(link, gateway))
			return gateway;
	}
	return (struct in_addr){0};
}

static void add_subnets(const Fl__Network *network, struct network_link *link)
{
	const Fl__IPAMOptions *ipam = network ? network->ipam_options : NULL;

	link->subnets[0] = (struct network_subnet){link->address, link->prefix};
	link->subnet_count = 1;
	for (size_t i = 0; ipam && i < ipam->n_configs; i++) {
		struct network_subnet *subnet = &link->subnets[link->subnet_count];

		if (link->subnet_count < NETWORK_SUBNETS_MAX && ipam->configs[i]->subnet &&
		    read_address(ipam->configs[i]->subnet, &subnet->address, &subnet->prefix) &&
		    !is_in_subnet(link, subnet->address))
			link->subnet_count++;
	}
}

/* False: it has no IPv4 address. */
static bool plan_link(const Fl__Network *network, const Fl__NetworkAttachment *attachment,
		      struct network_link *link)
{
	for (size_t i = 0; i < attachment->n_addresses; i++) {
		if (!read_address(attachment->addresses[i], &link->address, &link->prefix))
			continue;
		link->gateway = gateway_of(network, link);
		link->prefix6 = links6_parse_prefix(network ? network->ipv6_subnet : NULL);
		link->mac[0] = 0x02;
		link->mac[1] = 0x42;
		memcpy(link->mac + 2, &link->address, 4);
		if (attachment->has_mac && attachment->mac.len == sizeof(link->mac))
			memcpy(link->mac, attachment->mac.data, sizeof(link->mac));
		add_subnets(network, link);
		return true;
	}
	return false;
}

/* Its user says what the way between nodes carries, as with dockerd: the tunnel's headers are part of that.
 * Networks of earlier releases may say anything: what is no MTU is passed over. */
static uint32_t mtu_of(const Fl__Network *network, uint32_t most)
{
	const Fl__Driver *driver =
	    network && network->spec ? network->spec->driver_configuration : NULL;

	for (size_t i = 0; driver && i < driver->n_options; i++) {
		const Fl__KeyValue *option = driver->options[i];
		unsigned long mtu;

		if (!option->key || !option->value || strcmp(option->key, MTU_OPTION) != 0)
			continue;
		mtu = strtoul(option->value, NULL, 10);
		if (mtu >= MTU_MIN && mtu < most + TUNNEL_HEADERS)
			return mtu < MTU_MIN + TUNNEL_HEADERS ? MTU_MIN : (uint32_t)mtu - TUNNEL_HEADERS;
	}
	return most;
}

static uint32_t less_ipv6_header(const struct worker *worker, uint32_t mtu)
{
	const uint32_t more = lb_outer_length(worker->address.s_addr) - TUNNEL_HEADERS;

	return mtu < MTU_MIN + more ? MTU_MIN : mtu - more;
}

/* WireGuard's headers are part of that too. */
static void encrypt_link(struct network_link *link)
{
	link->encrypted = true;
	link->mtu = link->mtu < MTU_MIN + DP_ENCRYPTION_OVERHEAD ? MTU_MIN : link->mtu - DP_ENCRYPTION_OVERHEAD;
}

static void name_link(const Fl__Network *network, struct network_link *link)
{
	const char *name = network->spec ? network->spec->name : NULL;

	link->vni = network->vni;
	snprintf(link->name, sizeof(link->name), "%s", name ? name : "");
}

static void plan_ports(const Fl__Endpoint *endpoint, struct network_plan *plan)
{
	const size_t own = endpoint ? endpoint->n_ports : 0;

	for (size_t i = 0; endpoint && i < own + endpoint->n_main_ports; i++) {
		const Fl__PortConfig *port = i < own ? endpoint->ports[i] : endpoint->main_ports[i - own];
		const uint16_t target = (uint16_t)port->target_port;

		plan->publishes = true;
		if (port->protocol != FL__PORT_CONFIG__PROTOCOL__UDP)
			continue;
		if (!plan->udp_first || target < plan->udp_first)
			plan->udp_first = target;
		if (target > plan->udp_last)
			plan->udp_last = target;
	}
}

int task_plan(const struct task *task, struct network_plan *plan)
{
	const struct worker *worker = task->worker;
	int ingress = -1;

	*plan = (struct network_plan){.task_id = task->order->id, .pin_dir = worker->options.dataplane_options.pin_dir};
	for (size_t i = 0; i < task->order->n_networks_attachments; i++) {
		const Fl__NetworkAttachment *attachment = task->order->networks_attachments[i];
		const Fl__Network *network = network_of(worker, attachment);

		if ((!network && !is_local(attachment)) || plan->link_count == NETWORK_LINKS_MAX ||
		    !plan_link(network, attachment, &plan->links[plan->link_count]))
			continue;
		plan->links[plan->link_count].node_address = task->node_addresses[plan->link_count];
		plan->links[plan->link_count].mtu = less_ipv6_header(worker, mtu_of(network, worker->mtu));
		if (network && network->encrypted)
			encrypt_link(&plan->links[plan->link_count]);
		plan->links[plan->link_count].internal =
		    network && network->spec && network->spec->internal;
		if (network && network->spec && network->spec->ingress)
			ingress = (int)plan->link_count;
		else if (network)
			name_link(network, &plan->links[plan->link_count]);
		plan->link_count++;
	}
	plan->publishes = ingress >= 0;
	plan_ports(task->order->endpoint, plan);
	return ingress;
}

void worker_each_link(const struct worker *worker, const char *task_id,
		      void (*visit)(void *context, const Fl__Network *network,
				    const struct network_link *link),
		      void *context)
{
	const struct task *task = task_find(worker, task_id);

	for (size_t i = 0; task && i < task->order->n_networks_attachments; i++) {
		const Fl__NetworkAttachment *attachment = task->order->networks_attachments[i];
		const Fl__Network *network = network_of(worker, attachment);
		struct network_link link = {0};

		if ((network || is_local(attachment)) && plan_link(network, attachment, &link))
			visit(context, network, &link);
	}
}

/* On a network of this driver. */
static bool is_attached(const struct task *task, const char *driver)
{
	for (size_t i = 0; i < task->order->n_networks_attachments; i++) {
		const Fl__Network *network =
		    network_of(task->worker, task->order->networks_attachments[i]);

		if (network && !strcmp(driver_of(network), driver))
			return true;
	}
	return false;
}

/* Who has no address of the cluster's is given one here, but for the networks "host" and "none". */
static int plan_network(struct task *task, struct network_plan *plan)
{
	int rc = 0;

	task_plan(task, plan);
	if (!plan->link_count && !is_attached(task, "host") && !is_attached(task, "null")) {
		rc = task_attach_here(task);
		task_plan(task, plan);
	}
	for (unsigned int i = 0; !task_is_local(task) && i < plan->link_count; i++)
		task->node_addresses[i] = plan->links[i].node_address = network_choose_node_address();
	task->untranslated = false;
	if (plan->link_count)
		outside_want(&task->worker->outside, true);
	return rc;
}

/* -- the container ---------------------------------------------------------------------------- */
static int choose_id(char id[CONTAINER_ID_LENGTH + 1])
{
	uint8_t bytes[CONTAINER_ID_LENGTH / 2];

	if (getrandom(bytes, sizeof(bytes), 0) != sizeof(bytes))
		return -errno;
	for (size_t i = 0; i < sizeof(bytes); i++)
		snprintf(id + 2 * i, 3, "%02x", bytes[i]);
	return 0;
}

static void find_name_servers(const struct task *task, bool on_host, struct text_pool *texts,
			      struct task_options_input *input)
{
	struct worker *worker = task->worker;

	resolver_of_node(on_host, texts, &input->resolver);
	if (task_has_names(&task->preparation->plan)) {
		input->name_server = "127.0.0.11";
	} else if (input->resolver.is_public && !worker->told_of_names) {
		worker->told_of_names = true;
		worker_say(worker, "warning: this node's name servers answer on its loopback alone, or there are none: "
				   "tasks ask 8.8.8.8 (`docker service create --dns` names others)");
	}
}

/* The leader tells others of it by the spec, unless only this node knows what comes of that. */
static void note_hostname(struct task *task)
{
	const char *asked = task->order->spec->container_spec->hostname;
	const char *made = task->preparation->options.hostname;
	char *to = task->status.hostname;

	*to = '\0';
	if (asked && made && strstr(asked, "{{") && strlen(made) <= HOSTNAME_LENGTH)
		strcpy(to, made);
}

/* What its host name stands for. Programs give that address to their peers, who cannot reach one of the ingress network. */
static const struct in_addr *own_address(const struct network_plan *plan)
{
	for (size_t i = 0; i < plan->link_count; i++)
		if (plan->links[i].vni)
			return &plan->links[i].address;
	return &plan->links[0].address;
}

/* NULL: none. */
static const char *own_address6(const struct network_plan *plan, struct text_pool *texts)
{
	char text[INET6_ADDRSTRLEN];

	for (size_t i = 0; i < plan->link_count; i++)
		if (*links6_address_text(&plan->links[i], text))
			return text_pool_print(texts, "%s", text);
	return NULL;
}

static int make_options(struct task *task, struct error *error)
{
	const struct worker *worker = task->worker;
	struct preparation *preparation = task->preparation;
	struct text_pool *texts = &preparation->texts;
	const bool on_host = is_attached(task, "host");
	struct task_options_input input = {.context = {.task = task->order,
						       .node_id = task->order->node_id,
						       .node_hostname = worker->hostname,
						       .architecture = worker->architecture},
					   .container_id = task->status.container_id,
					   .image = task->image,
					   .on_host = on_host};
	const struct task_files_input files = {
	    .context = input.context, .secrets = &worker->secrets, .configs = &worker->configs};
	char address[INET_ADDRSTRLEN];
	struct in_addr node;
	int rc =
	    task_files_make(worker->files, &files, texts, &input.files, &input.file_count, error);

	if (rc < 0)
		return rc;
	find_name_servers(task, on_host, texts, &input);
	input.netns = on_host
			  ? NODE_NETWORK
			  : text_pool_print(texts, "%s/%s", worker->namespaces, task->order->id);
	if (preparation->plan.link_count)
		input.address = text_pool_print(
		    texts, "%s",
		    inet_ntop(AF_INET, own_address(&preparation->plan), address, sizeof(address)));
	node = task->order->own ? worker_own_address(worker) : worker->address;
	if (node.s_addr)
		input.node_address = text_pool_print(
		    texts, "%s", inet_ntop(AF_INET, &node, address, sizeof(address)));
	rc = task_options_make(&input, texts, &preparation->options, error);
	preparation->options.address6 = own_address6(&preparation->plan, texts);
	if (!rc)
		task_keep_usable_names(task, &input.resolver, texts, &preparation->options);
	return rc;
}

/* -- both ------------------------------------------------------------------------------------- */
void task_part_done(struct task *task)
{
	struct preparation *preparation = task->preparation;
	struct error error = preparation->error;
	int rc = preparation->rc;

	if (--task->busy)
		return;
	if (!rc && preparation->network_rc) {
		rc = preparation->network_rc;
		error = preparation->network_error;
	}
	text_pool_release(&preparation->texts);
	free(preparation);
	task->preparation = NULL;
	if (rc < 0) {
		task->status.container_id[0] = '\0';
		task->refusal = rc;
		task_reject(task, error.message);
		return;
	}
	task_status_set(&task->status, FL__TASK_STATE__READY, clock_wall_ns());
	task_report(task);
	task_push(task);
	if (task->order->own && !task->made) {
		task->made = true;
		standalone_tell(task, 0, NULL);
	}
}

static void container_made(void *arg, struct container *container, int rc,
			   const struct error *error)
{
	struct task *task = arg;

	task->container = container;
	if (rc < 0) {
		task->preparation->rc = rc;
		task->preparation->error = *error;
	} else {
		worker_happened(task->worker, container, "create", NULL);
	}
	task_part_done(task);
}

static void network_work(uv_work_t *work)
{
	struct task *task = work->data;
	struct preparation *preparation = task->preparation;

	int rc = task_probe_encryption(&preparation->plan, &preparation->network_error);

	if (!rc)
		rc = network_make(task->worker->namespaces, &preparation->plan, &preparation->network_error);
	if (!rc && task_has_names(&preparation->plan))
		rc = task_name(task, &preparation->plan, &preparation->network_error);
	/* Without the table it is told what all tasks may do when that is made. */
	if (!rc) {
		rc = firewall_sets_add(&task->allowed);
		rc = rc == -ENOENT || firewall_is_missing(rc) ? 0 : rc;
		if (rc)
			error_set(&preparation->network_error, rc,
				  "cannot open its network to others: %s", strerror(-rc));
	}
	preparation->network_rc = rc;
}

static void network_made(uv_work_t *work, int status)
{
	(void)status; /* nobody cancels it */
	task_part_done(work->data);
}

static int make_network(struct task *task)
{
	struct preparation *preparation = task->preparation;

	if (is_attached(task, "host"))
		return 0;
	preparation->awaits_rules =
	    preparation->plan.link_count && outside_is_awaited(&task->worker->outside);
	task->busy += preparation->awaits_rules ? 2 : 1;
	preparation->work.data = task;
	return uv_queue_work(task->worker->options.loop, &preparation->work, network_work,
			     network_made);
}

static int begin(struct task *task, struct error *error)
{
	struct preparation *preparation = task->preparation;
	int rc;

	if (!task->order->spec || !task->order->spec->container_spec)
		return error_set(error, -EINVAL, "the task has no container to run");
	rc = task->order->own ? 0 : choose_id(task->status.container_id);
	if (task->order->own)
		snprintf(task->status.container_id, sizeof(task->status.container_id), "%s",
			 task->order->id);
	if (rc < 0)
		return error_set(error, rc, "no random bytes: %s", strerror(-rc));
	rc = plan_network(task, &preparation->plan);
	if (rc < 0)
		return error_set(error, rc, "no address for it: %s", strerror(-rc));
	/* Also for a port of the mesh, which leads to an address that it would not have. */
	if (preparation->plan.link_count && is_attached(task, "host"))
		return error_set(error, -EINVAL,
				 "container cannot be disconnected from host network or connected "
				 "to host network");
	if (task_has_names(&preparation->plan) && (rc = worker_names_open(task->worker, error)) < 0)
		return rc;
	task->belongings = true;
	task_allow(task);
	rc = make_options(task, error);
	if (rc < 0)
		return rc;
	note_hostname(task);
	rc = container_create(task->worker->runtime, &preparation->options, container_made, task);
	if (rc < 0)
		return error_set(error, rc, "cannot make its container: %s", strerror(-rc));
	task->busy++;
	return make_network(task);
}

static void container_renewed(void *arg, struct container *container, int rc,
			      const struct error *error)
{
	struct task *task = arg;

	(void)container;
	if (rc < 0) {
		task->preparation->rc = rc;
		task->preparation->error = *error;
	}
	task_part_done(task);
}

static int begin_again(struct task *task, struct error *error)
{
	struct preparation *preparation = task->preparation;
	int rc = plan_network(task, &preparation->plan);

	if (rc < 0)
		return error_set(error, rc, "no address for it: %s", strerror(-rc));
	if (task_has_names(&preparation->plan) && (rc = worker_names_open(task->worker, error)) < 0)
		return rc;
	task->belongings = true;
	task_allow(task);
	rc = container_renew(task->container, container_renewed, task);
	if (rc < 0)
		return error_set(error, rc, "its container cannot run again: %s", strerror(-rc));
	task->busy++;
	return make_network(task);
}

static void prepare(struct task *task, int (*begins)(struct task *task, struct error *error))
{
	struct error error = {.message = "out of memory"};

	task->preparation = calloc(1, sizeof(*task->preparation));
	if (task->preparation && begins(task, &error) >= 0)
		return;
	if (task->preparation)
		text_pool_release(&task->preparation->texts);
	free(task->preparation);
	task->preparation = NULL;
	task->status.container_id[0] = '\0';
	task->refusal = error.code;
	task_reject(task, error.message);
}

void task_prepare(struct task *task)
{
	prepare(task, begin);
}

void task_renew(struct task *task)
{
	prepare(task, begin_again);
}
