/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Who may open connections to tasks, and tasks to others: rules of the kernel's firewall
 * (agent/network/firewall.h), which are there from the first task on until the node has left its
 * cluster. A task is not started before they are. Others reload theirs, and mostly flush ours with
 * them (`systemctl restart nftables`): the kernel says so, and they are put back.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/network/firewall.h"
#include "agent/network/forwarding.h"
#include "agent/network/site.h"
#include "agent/worker/internal.h"
#include "control/base/cleanup.h"

/* As docker's bridge network, in whose place it is. */
#define LOCAL_SUBNET 0xac110000U /* 172.17.0.0 */
enum { LOCAL_FIRST = 2, LOCAL_LAST = 0xfffe, TIMEOUT_MS = 10000, SETTLE_MS = 10 };

static void look(uv_timer_t *timer);

/* Tasks that were held up until the rules stand, or cannot be had. */
static void let_start(const struct outside *outside)
{
	for (struct task *task = outside->worker->first; task; task = task->next) {
		if (!task->preparation || !task->preparation->awaits_rules)
			continue;
		task->preparation->awaits_rules = false;
		task_part_done(task);
	}
}

bool outside_is_awaited(const struct outside *outside)
{
	const uint64_t now = uv_now(outside->worker->options.loop);

	return outside->wanted && (!outside->stands || outside->ipv6.awaited) && !*outside->problem &&
	       (outside->busy || !retry_wait_ms(&outside->retry, now));
}

__attribute__((format(printf, 2, 3))) static void has_failed(struct outside *outside,
							     const char *format, ...)
{
	const struct worker *worker = outside->worker;
	char problem[sizeof(outside->problem)];
	va_list args;

	va_start(args, format);
	vsnprintf(problem, sizeof(problem), format, args);
	va_end(args);
	if (strcmp(problem, outside->problem) != 0)
		worker_say(worker, "warning: tasks have no way out: %s", problem);
	strcpy(outside->problem, problem);
	uv_timer_start(&outside->timer, look,
		       retry_wait_ms(&outside->retry, uv_now(worker->options.loop)) + SETTLE_MS, 0);
	let_start(outside);
}

static void nft_has_ended(struct command *command)
{
	struct outside *outside = command->arg;

	outside->busy = false;
	if (outside->plan.makes_ipv6) {
		outside6_ran(outside, command);
		uv_timer_start(&outside->timer, look, 0, 0);
		return;
	}
	if (outside->plan.makes_entry) {
		if (command->exit_code)
			worker_say(outside->worker,
				   "warning: packets that tasks forward cannot reach this node's published ports; that needs the "
				   "modules nft_socket and nft_dup_ipv4. nft: %.*s",
				   (int)strcspn(command->output, "\n"), command->output);
		uv_timer_start(&outside->timer, look, 0, 0);
		return;
	}
	if (command->exit_code && outside->plan.makes_sets)
		retry_failed(&outside->retry, uv_now(outside->worker->options.loop));
	if (command->exit_code == 127)
		has_failed(outside, "nft is not installed (Debian: nftables)");
	else if (command->exit_code < 0)
		has_failed(outside, "nft has not ended within %d s; it is tried again",
			   TIMEOUT_MS / 1000);
	else if (command->exit_code)
		has_failed(outside, "nft: %.*s", (int)strcspn(command->output, "\n"),
			   command->output);
	else { /* is that all of it, and still what is wanted? */
		outside->stands |= outside->plan.makes_rules;
		if (outside->plan.makes_rules) /* which flushes the table */
			outside->entry_device = 0;
		if (outside->plan.makes_ports)
			outside->ports_standing = outside->ports_planned;
		uv_timer_start(&outside->timer, look, 0, 0);
	}
}

/* Who switches forwarding off for all interfaces (`sysctl --system`) does so for tasks' links too.
 */
static void forward_from_tasks(const struct worker *worker)
{
	for (const struct task *task = worker->first; task; task = task->next) {
		char interface[IF_NAMESIZE];
		struct network_plan plan;

		if (!task->allowed.count || !task->belongings)
			continue;
		task_plan(task, &plan);
		for (unsigned int i = 0; i < plan.link_count; i++) {
			network_interface(task->order->id, i, interface);
			(void)forwarding_set(interface, true); /* it may have yet to be made */
		}
	}
}

/* What comes back is for tasks, and not for this node: it is forwarded. On a node that forwards
 * nothing else, nobody else's packets pass. */
static void forward(struct outside *outside)
{
	const struct worker *worker = outside->worker;
	const char *uplink = worker->options.dataplane_options.uplink;
	const bool guards = !forwarding_is_wanted(uplink);
	int rc;

	if (outside->wanted || worker->in_cluster) {
		outside->guards = guards;
		rc = outside->wanted ? forwarding_set_outside(uplink, true) : 0;
		if (rc)
			worker_say(worker, "warning: tasks have no way out by %s: %s", uplink, strerror(-rc));
	} else if (outside->guards) {
		outside->guards = false;
		if (guards)
			forwarding_set_outside(uplink, false);
	}
}

static void add_tunnels(const struct worker *worker, struct firewall_sets *sets)
{
	const Fl__MeshUpdate *mesh = worker->in_cluster ? mesh_apply_current(worker->mesh) : NULL;

	for (size_t i = 0; mesh && i < mesh->n_nodes; i++)
		firewall_sets_tunnel(sets, (struct in_addr){mesh->nodes[i]->vtep},
				     (uint16_t)mesh->vxlan_port);
}

/* Whether the published ports are others than when it was last asked. */
static bool note_ports(struct outside *outside)
{
	uint64_t ports[SOURCE_PORTS_WORDS] = {0};

	mesh_apply_mark_ports(outside->worker->mesh, ports);
	for (const struct task *task = outside->worker->first; task; task = task->next)
		for (unsigned int i = 0; i < task->status.port_count; i++) {
			const uint16_t port = (uint16_t)task->status.ports[i].published_port;

			ports[port / 64] |= 1ULL << port % 64;
		}
	if (!memcmp(ports, outside->ports, sizeof(ports)))
		return false;
	memcpy(outside->ports, ports, sizeof(ports));
	outside->ports_version++;
	return true;
}

static int plan(struct outside *outside)
{
	const struct worker *worker = outside->worker;
	struct firewall_sets sets = {0};
	char source_ports[SOURCE_PORTS_RULE_MAX];
	struct firewall_want want = {.tasks = outside->wanted,
				     .sets = &sets,
				     .known = outside->stands,
				     .guard = outside->guards,
				     .in_cluster = worker->in_cluster,
				     .renews = outside->nodes_changed,
				     .uplink = worker->options.dataplane_options.uplink};
	int rc;

	for (const struct task *task = worker->first; outside->wanted && task; task = task->next)
		if (task->belongings)
			firewall_sets_append(&sets, &task->allowed);
	add_tunnels(worker, &sets);
	note_ports(outside);
	source_ports_rule(outside->ports, source_ports);
	want.source_ports = source_ports;
	want.renews_ports = outside->ports_version != outside->ports_standing;
	outside->ports_planned = outside->ports_version;
	rc = firewall_plan(&want, &outside->plan);
	firewall_sets_free(&sets);
	outside->nodes_changed &= rc || outside->plan.makes_sets;
	outside->stands &= !outside->plan.lacks_rules;
	return rc;
}

static int run_plan(struct outside *outside)
{
	const char *const words[] = {"nft", outside->plan.script, NULL};
	int rc;

	outside->command.arg = outside;
	outside->command.on_end = nft_has_ended;
	rc = command_run(&outside->command, &outside->worker->queue, outside->worker->options.loop, words, TIMEOUT_MS);
	outside->busy = !rc;
	return rc;
}

/* The device that the chain "entry" has yet to be made for; 0: none. */
static unsigned int new_entry_device(const struct outside *outside)
{
	const unsigned int device = outside->wanted && outside->stands ? firewall_entry_device() : 0;

	return device == outside->entry_device ? 0 : device;
}

static void make_entry(struct outside *outside)
{
	const unsigned int device = new_entry_device(outside);

	if (!device)
		return;
	firewall_plan_entry(&outside->plan);
	if (!run_plan(outside))
		outside->entry_device = device;
}

/* Whether nft runs for the IPv6 rules now. */
static bool make_ipv6(struct outside *outside, uint64_t now)
{
	const uint64_t wait = retry_wait_ms(&outside->ipv6.retry, now);

	if (wait)
		uv_timer_start(&outside->timer, look, wait, 0);
	return !wait && outside6_plan(outside) && !run_plan(outside);
}

/* Somebody may take them away each time: then they come back ever later (control/base/retry.h). */
static void look(uv_timer_t *timer)
{
	struct outside *outside = timer->data;
	const struct worker *worker = outside->worker;
	const uint64_t now = uv_now(worker->options.loop),
		       wait = retry_wait_ms(&outside->retry, now);
	int rc;

	if (worker->closing)
		let_start(outside);
	if (outside->busy || worker->closing || worker->options.no_containers)
		return;
	forward(outside);
	rc = plan(outside);
	if (!outside->wanted && !worker->in_cluster) /* before the plan removes the rules */
		outside6_end(outside);
	if (!rc && !*outside->plan.script) {
		if (*outside->problem)
			worker_say(worker, "tasks have their way out now");
		outside->problem[0] = '\0';
		if (make_ipv6(outside, now))
			return;
		outside->ipv6.awaited = false;
		let_start(outside);
		make_entry(outside);
		return;
	}
	if (wait) {
		let_start(outside);
		uv_timer_start(timer, look, wait, 0);
		return;
	}
	if (now - outside->retry.failed_at > RETRY_MS_MAX)
		outside->retry = (struct retry){0};
	if (rc || !outside->plan.makes_sets) /* else rules follow at once */
		retry_failed(&outside->retry, now);
	rc = rc ? rc : run_plan(outside);
	if (rc)
		has_failed(outside, "%s", strerror(-rc));
}

/* Rules come in numbers. */
static void heard(uv_poll_t *poll, int status, int events)
{
	struct outside *outside = poll->data;
	const bool is_firewall = poll == &outside->polls[0];
	const bool news =
	    is_firewall ? firewall_heard(outside->fds[0]) : forwarding_heard(outside->fds[1]);

	(void)status, (void)events;
	if (news && !is_firewall)
		forward_from_tasks(outside->worker);
	if (news && !uv_is_active((const uv_handle_t *)&outside->timer))
		uv_timer_start(&outside->timer, look, SETTLE_MS, 0);
}

void outside_open(struct outside *outside, struct worker *worker)
{
	uv_loop_t *loop = worker->options.loop;

	outside->worker = worker;
	uv_timer_init(loop, &outside->timer);
	outside->timer.data = outside;
	outside->fds[0] = firewall_watch();
	outside->fds[1] = forwarding_watch();
	for (int i = 0; i < 2; i++) {
		outside->polls[i].data = outside;
		if (outside->fds[i] < 0 || !uv_poll_init(loop, &outside->polls[i], outside->fds[i]))
			continue;
		close(outside->fds[i]);
		outside->fds[i] = -1;
	}
}

void outside_end(struct outside *outside)
{
	const struct worker *worker = outside->worker;

	for (const struct task *task = worker->first; task; task = task->next)
		if (task->container && container_view(task->container).state < CONTAINER_EXITED)
			return;
	if (worker->in_cluster)
		return;
	outside->wanted = false;
	forward(outside);
	outside6_end(outside);
}

void outside_close(struct outside *outside)
{
	uv_close((uv_handle_t *)&outside->timer, NULL);
	for (int i = 0; i < 2; i++) {
		if (outside->fds[i] < 0)
			continue;
		uv_close((uv_handle_t *)&outside->polls[i], NULL);
		close(outside->fds[i]);
	}
}

static void follow(struct outside *outside)
{
	const bool follows = outside->wanted || outside->worker->in_cluster;

	outside->retry = (struct retry){0};
	for (int i = 0; i < 2; i++) {
		if (outside->fds[i] >= 0 && follows)
			uv_poll_start(&outside->polls[i], UV_READABLE, heard);
		else if (outside->fds[i] >= 0)
			uv_poll_stop(&outside->polls[i]);
	}
	look(&outside->timer);
}

void outside_want(struct outside *outside, bool wanted)
{
	if (outside->wanted == wanted)
		return;
	outside->wanted = wanted;
	follow(outside);
}

void outside_want_ipv6(struct outside *outside)
{
	if (outside->ipv6.wanted)
		return;
	outside->ipv6.wanted = outside->ipv6.awaited = true;
	uv_timer_start(&outside->timer, look, 0, 0);
}

void outside_in_cluster(struct outside *outside, bool in_cluster)
{
	struct worker *worker = outside->worker;

	if (worker->in_cluster == in_cluster)
		return;
	worker->in_cluster = in_cluster;
	if (!in_cluster && !worker->first)
		outside->wanted = false;
	follow(outside);
}

void outside_follow_nodes(struct outside *outside)
{
	outside->nodes_changed = true;
	if (outside->worker->in_cluster && !uv_is_active((const uv_handle_t *)&outside->timer))
		uv_timer_start(&outside->timer, look, SETTLE_MS, 0);
}

void outside_follow_ports(struct outside *outside)
{
	if (!outside->wanted || !note_ports(outside))
		return;
	outside->retry = (struct retry){0};
	uv_timer_start(&outside->timer, look, 0, 0);
}

void outside_follow_data_plane(struct outside *outside)
{
	if (!outside->busy && new_entry_device(outside) && !uv_is_active((const uv_handle_t *)&outside->timer))
		uv_timer_start(&outside->timer, look, 0, 0);
}

/* -- addresses that are this node's to give -----------------------------------------------------
 */
static bool is_taken(const struct worker *worker, const char *address)
{
	const size_t length = strcspn(address, "/") + 1; /* networks of other sizes have it too */

	for (const struct task *task = worker->first; task; task = task->next) {
		const Fl__Task *order = task->order;

		/* One that can run again keeps its address. */
		for (size_t i = 0;
		     (task->belongings || order->own) && i < order->n_networks_attachments; i++) {
			const Fl__NetworkAttachment *at = order->networks_attachments[i];

			if (at->n_addresses && !strncmp(at->addresses[0], address, length))
				return true;
		}
	}
	return false;
}

bool worker_knows_node(const struct worker *worker, struct in_addr address)
{
	const Fl__MeshUpdate *mesh = worker->in_cluster ? mesh_apply_current(worker->mesh) : NULL;

	for (size_t i = 0; mesh && i < mesh->n_nodes; i++)
		if (mesh->nodes[i]->vtep == address.s_addr)
			return true;
	return false;
}

/* The node gets a route to it. From the end, because the site or dockerd may use the same subnet from its beginning. */
static int choose_address(const struct worker *worker, char text[INET_ADDRSTRLEN + 3])
{
	for (uint32_t number = LOCAL_LAST; number >= LOCAL_FIRST; number--) {
		const struct in_addr address = {htonl(LOCAL_SUBNET | number)};

		inet_ntop(AF_INET, &address, text, INET_ADDRSTRLEN);
		strcat(text, "/16");
		if (!is_taken(worker, text) && !worker_knows_node(worker, address) && !site_needs_address(address))
			return 0;
	}
	return -EADDRNOTAVAIL;
}

int task_attach_here(struct task *task)
{
	Fl__Task *order = task->order;
	const size_t count = order->n_networks_attachments;
	Fl__NetworkAttachment attachment = FL__NETWORK_ATTACHMENT__INIT, **list;
	char text[INET_ADDRSTRLEN + 3], *addresses[] = {text};
	ProtobufCMessage *copy;
	int rc = choose_address(task->worker, text);

	if (rc < 0)
		return rc;
	attachment.network_id = (char *)LOCAL_NETWORK;
	attachment.addresses = addresses;
	attachment.n_addresses = 1;
	copy = message_copy(&attachment.base);
	list = copy ? reallocarray(order->networks_attachments, count + 1, sizeof(*list)) : NULL;
	if (!list) {
		if (copy)
			protobuf_c_message_free_unpacked(copy, NULL);
		return -ENOMEM;
	}
	list[count] = (Fl__NetworkAttachment *)copy;
	order->networks_attachments = list;
	order->n_networks_attachments++;
	return 0;
}
