/* SPDX-License-Identifier: BSD-2-Clause */
/* The worker's other neighbours: images, the mesh, tasks' networks, names, the firewall. */
#include "tests/unit/agent/worker/bed.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/image/store.h"

/* -- images -------------------------------------------------------------------------------------- */
int __wrap_image_store_inspect(struct image_store *store, const char *name, json_t **out,
			       struct error *error);
int __wrap_image_store_inspect(struct image_store *store, const char *name, json_t **out,
			       struct error *error)
{
	(void)store;
	for (size_t i = 0; i < sizeof(bed.images) / sizeof(bed.images[0]); i++) {
		if (!bed.images[i][0] || strcmp(bed.images[i][0], name) != 0)
			continue;
		*out = json_loads(bed.images[i][1], 0, NULL);
		assert_non_null(*out);
		return 0;
	}
	return error_set(error, -ENOENT, "No such image: %s", name);
}

static int begin_job(const char *what, const struct reference *reference,
		     const struct image_job_callbacks *callbacks, struct image_job **job)
{
	char name[REFERENCE_TEXT];
	int rc;

	reference_familiar(reference, name);
	rc = bed_ask("%s %s", what, name);
	if (rc < 0)
		return rc;
	bed.job = *callbacks;
	*job = (struct image_job *)&bed.job;
	return 0;
}

int __wrap_image_jobs_pull(struct image_jobs *jobs, const struct reference *reference,
			   const struct registry_options *options,
			   const struct image_job_callbacks *callbacks, struct image_job **job);
int __wrap_image_jobs_pull(struct image_jobs *jobs, const struct reference *reference,
			   const struct registry_options *options,
			   const struct image_job_callbacks *callbacks, struct image_job **job)
{
	(void)jobs, (void)options;
	return begin_job("pull", reference, callbacks, job);
}

int __wrap_image_jobs_refresh(struct image_jobs *jobs, const struct reference *reference,
			      const struct registry_options *options,
			      const struct image_job_callbacks *callbacks, struct image_job **job);
int __wrap_image_jobs_refresh(struct image_jobs *jobs, const struct reference *reference,
			      const struct registry_options *options,
			      const struct image_job_callbacks *callbacks, struct image_job **job)
{
	(void)jobs, (void)options;
	return begin_job("refresh", reference, callbacks, job);
}

void __wrap_image_job_cancel(struct image_job *job);
void __wrap_image_job_cancel(struct image_job *job)
{
	assert_non_null(job);
	bed_note("cancel");
}

void bed_pulled(int rc, const char *error)
{
	struct image_job_result result = {.rc = rc};

	if (rc)
		error_set(&result.error, rc, "%s", error);
	bed.job.done(bed.job.arg, &result);
	bed_run();
}

/* -- the mesh ------------------------------------------------------------------------------------- */
enum mesh_way __wrap_mesh_apply_way(const struct mesh_apply *mesh, const char *task_id);
enum mesh_way __wrap_mesh_apply_way(const struct mesh_apply *mesh, const char *task_id)
{
	(void)mesh, (void)task_id;
	return bed.way;
}

bool __wrap_mesh_apply_has_names(const struct mesh_apply *mesh, const char *task_id);
bool __wrap_mesh_apply_has_names(const struct mesh_apply *mesh, const char *task_id)
{
	(void)mesh, (void)task_id;
	return !bed.lacks_names;
}

void __wrap_mesh_apply_hurry_names(struct mesh_apply *mesh);
void __wrap_mesh_apply_hurry_names(struct mesh_apply *mesh)
{
	(void)mesh;
	bed_note("hurry names");
}

const Fl__MeshUpdate *__wrap_mesh_apply_current(struct mesh_apply *mesh);
const Fl__MeshUpdate *__wrap_mesh_apply_current(struct mesh_apply *mesh)
{
	(void)mesh;
	return bed.mesh;
}

Fl__FailingTask **__wrap_mesh_apply_failing_tasks(const struct mesh_apply *mesh, size_t *count);
Fl__FailingTask **__wrap_mesh_apply_failing_tasks(const struct mesh_apply *mesh, size_t *count)
{
	(void)mesh;
	*count = 0;
	return NULL;
}

const struct dp_encryption_status *__wrap_mesh_apply_encryption(const struct mesh_apply *mesh);
const struct dp_encryption_status *__wrap_mesh_apply_encryption(const struct mesh_apply *mesh)
{
	static const struct dp_encryption_status none;

	(void)mesh;
	return &none;
}

const char *__wrap_mesh_apply_problem(const struct mesh_apply *mesh);
const char *__wrap_mesh_apply_problem(const struct mesh_apply *mesh)
{
	(void)mesh;
	return bed.problem;
}

void __wrap_mesh_apply_mark_ports(const struct mesh_apply *mesh, uint64_t *ports);
void __wrap_mesh_apply_mark_ports(const struct mesh_apply *mesh, uint64_t *ports)
{
	(void)mesh, (void)ports;
}

int __wrap_mesh_apply_join(struct mesh_apply *mesh, const struct network_plan *plan);
int __wrap_mesh_apply_join(struct mesh_apply *mesh, const struct network_plan *plan)
{
	(void)mesh;
	return bed_ask("join %s", plan->task_id);
}

int __wrap_mesh_apply_set_task(struct mesh_apply *mesh, const char *task_id, const char *interface,
			       const struct network_link *link);
int __wrap_mesh_apply_set_task(struct mesh_apply *mesh, const char *task_id, const char *interface,
			       const struct network_link *link)
{
	const uint32_t address = ntohl(link->address.s_addr);

	(void)mesh;
	return bed_ask("lead to %s by %s .%u", task_id, interface, address & 0xff);
}

int __wrap_mesh_apply_publish_here(struct mesh_apply *mesh, const char *task_id,
				   const struct dp_port *ports, size_t count);
int __wrap_mesh_apply_publish_here(struct mesh_apply *mesh, const char *task_id,
				   const struct dp_port *ports, size_t count)
{
	char text[128] = "";

	(void)mesh;
	for (size_t i = 0; i < count; i++)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), " %u:%u/%s",
			 ports[i].published, ports[i].target,
			 ports[i].protocol == IPPROTO_TCP   ? "tcp"
			 : ports[i].protocol == IPPROTO_UDP ? "udp"
							    : "?");
	return bed_ask("publish %s%s", task_id, text);
}

bool __wrap_mesh_apply_publishes(const struct mesh_apply *mesh, const struct dp_port *port);
bool __wrap_mesh_apply_publishes(const struct mesh_apply *mesh, const struct dp_port *port)
{
	(void)mesh;
	return port->protocol == IPPROTO_TCP && port->published == bed.service_port;
}

uint8_t __wrap_mesh_apply_families(const struct mesh_apply *mesh);
uint8_t __wrap_mesh_apply_families(const struct mesh_apply *mesh)
{
	(void)mesh;
	return BALANCING_IPV4;
}

__typeof__(mesh_apply_name_task) __wrap_mesh_apply_name_task;
void __wrap_mesh_apply_name_task(struct mesh_apply *mesh, const char *task_id, const char *service, const char *instance)
{
	(void)mesh, (void)task_id, (void)service, (void)instance;
}

void __wrap_mesh_apply_disable_ipv6(struct mesh_apply *mesh, const char *task_id);
void __wrap_mesh_apply_disable_ipv6(struct mesh_apply *mesh, const char *task_id)
{
	(void)mesh;
	bed_ask("no IPv6 for %s", task_id);
}

int __wrap_mesh_apply_drain_task(struct mesh_apply *mesh, const char *task_id);
int __wrap_mesh_apply_drain_task(struct mesh_apply *mesh, const char *task_id)
{
	(void)mesh;
	return bed_ask("drain %s", task_id);
}

void __wrap_mesh_apply_remove_task(struct mesh_apply *mesh, const char *task_id);
void __wrap_mesh_apply_remove_task(struct mesh_apply *mesh, const char *task_id)
{
	(void)mesh;
	bed_ask("lead no more to %s", task_id);
}

int __wrap_mesh_apply_set_node(struct mesh_apply *mesh, const char *node_id, struct in_addr vtep);
int __wrap_mesh_apply_set_node(struct mesh_apply *mesh, const char *node_id, struct in_addr vtep)
{
	(void)mesh;
	return bed_ask("node %s .%u", node_id ? node_id : "none", ntohl(vtep.s_addr) & 0xff);
}

void __wrap_mesh_apply_set_tunnel(struct mesh_apply *mesh, struct in_addr tunnel);
void __wrap_mesh_apply_set_tunnel(struct mesh_apply *mesh, struct in_addr tunnel)
{
	(void)mesh;
	bed_ask("tunnel .%u", ntohl(tunnel.s_addr) & 0xff);
}

/* -- tasks' networks, names and the firewall --------------------------------------------------------- */
int __wrap_network_make(const char *folder, const struct network_plan *plan, struct error *error);
int __wrap_network_make(const char *folder, const struct network_plan *plan, struct error *error)
{
	assert_string_equal(folder, bed.worker.namespaces);
	return bed_ask_or_say(bed_ask("network %s %u", plan->task_id, plan->link_count), error);
}

int __wrap_network_remove(const char *folder, const char *task_id);
int __wrap_network_remove(const char *folder, const char *task_id)
{
	assert_string_equal(folder, bed.worker.namespaces);
	return bed_ask("no network %s", task_id);
}

bool __wrap_network_is_sending(const char *folder, const char *task_id);
bool __wrap_network_is_sending(const char *folder, const char *task_id)
{
	(void)folder, (void)task_id;
	return bed.sends;
}

int __wrap_network_uplink(struct in_addr address, char name[IF_NAMESIZE]);
int __wrap_network_uplink(struct in_addr address, char name[IF_NAMESIZE])
{
	const int rc = bed_ask("uplink .%u", ntohl(address.s_addr) & 0xff);

	if (!rc)
		strcpy(name, "up0");
	return rc;
}

void __wrap_resolver_of_node(bool shares_network, struct text_pool *texts, struct resolver *out);
void __wrap_resolver_of_node(bool shares_network, struct text_pool *texts, struct resolver *out)
{
	static const char *const servers[] = {"192.0.2.53", NULL}, *const loopback[] = {
								       "127.0.0.53", NULL};
	static const char *const search[] = {"example.org", NULL}, *const none[] = {NULL};

	(void)texts;
	*out = (struct resolver){shares_network ? loopback : servers, search, none, false, none};
}

int __wrap_dns_open(const char *pin_dir, struct dns **out, struct error *error);
int __wrap_dns_open(const char *pin_dir, struct dns **out, struct error *error)
{
	const int rc = bed_ask("names");

	(void)pin_dir;
	if (!rc)
		*out = (struct dns *)&bed;
	return bed_ask_or_say(rc, error);
}

void __wrap_dns_set_log(struct dns *dns, void (*said)(void *context, const char *line), void *context);
void __wrap_dns_set_log(struct dns *dns, void (*said)(void *context, const char *line), void *context)
{
	assert_ptr_equal(dns, &bed);
	assert_true(said == bed.worker.options.events.said && context == bed.worker.options.events.context);
}

int __wrap_dns_add_task(struct dns *dns, const struct dns_task *task, struct error *error);
int __wrap_dns_add_task(struct dns *dns, const struct dns_task *task, struct error *error)
{
	char text[256] = "";

	assert_ptr_equal(dns, &bed);
	for (uint32_t i = 0; i < task->vni_count; i++)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), " %s=%u",
			 task->network_names[i], task->vnis[i]);
	for (size_t i = 0; task->servers && task->servers[i]; i++)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), " @%s",
			 task->servers[i]);
	return bed_ask_or_say(
	    bed_ask("names for %s%s%s", task->id, text, task->internal ? " internal" : ""), error);
}

void __wrap_dns_remove_task(struct dns *dns, const char *id);
void __wrap_dns_remove_task(struct dns *dns, const char *id)
{
	assert_ptr_equal(dns, &bed);
	bed_ask("no names for %s", id);
}

int __wrap_dns_set_overlay(struct dns *dns, const struct dp_overlay *overlay);
int __wrap_dns_set_overlay(struct dns *dns, const struct dp_overlay *overlay)
{
	assert_ptr_equal(dns, &bed);
	assert_non_null(overlay);
	return bed_ask("overlay");
}

ssize_t __real_getrandom(void *bytes, size_t size, unsigned int flags);
ssize_t __wrap_getrandom(void *bytes, size_t size, unsigned int flags);
ssize_t __wrap_getrandom(void *bytes, size_t size, unsigned int flags)
{
	errno = -bed_failure("random");
	return errno ? -1 : __real_getrandom(bytes, size, flags);
}

int __wrap_firewall_sets_add(const struct firewall_sets *sets);
int __wrap_firewall_sets_add(const struct firewall_sets *sets)
{
	return bed_ask("allow %zu", sets->count);
}

int __wrap_firewall_sets_remove(const struct firewall_sets *sets);
int __wrap_firewall_sets_remove(const struct firewall_sets *sets)
{
	return bed_ask("forbid %zu", sets->count);
}

int __wrap_firewall_plan(const struct firewall_want *want, struct firewall_plan *plan);
int __wrap_firewall_plan(const struct firewall_want *want, struct firewall_plan *plan)
{
	bed.want = *want;
	*plan = bed.plan;
	return bed_failure("plan rules");
}

int __wrap_firewall_watch(void);
int __wrap_firewall_watch(void)
{
	return bed.watches[0][0];
}

bool __wrap_firewall_heard(int fd);
bool __wrap_firewall_heard(int fd)
{
	char byte;

	assert_int_equal(read(fd, &byte, 1), 1);
	return bed.news;
}

int __wrap_forwarding_watch(void);
int __wrap_forwarding_watch(void)
{
	return bed.watches[1][0];
}

bool __wrap_forwarding_heard(int fd);
bool __wrap_forwarding_heard(int fd)
{
	return __wrap_firewall_heard(fd);
}

int __wrap_forwarding_set(const char *interface, bool on);
int __wrap_forwarding_set(const char *interface, bool on)
{
	return bed_ask("forward %s %d", interface, on);
}

int __wrap_forwarding_set_outside(const char *uplink, bool on);
int __wrap_forwarding_set_outside(const char *uplink, bool on)
{
	return bed_ask("%s by %s", on ? "forward" : "forward no more", uplink ? uplink : "none");
}

bool __wrap_forwarding_is_wanted(const char *uplink);
bool __wrap_forwarding_is_wanted(const char *uplink)
{
	(void)uplink;
	return bed.is_router;
}

int __wrap_command_run(struct command *command, struct loop_queue *queue, uv_loop_t *loop,
		       const char *const *words, uint64_t timeout_ms);
int __wrap_command_run(struct command *command, struct loop_queue *queue, uv_loop_t *loop,
		       const char *const *words, uint64_t timeout_ms)
{
	const int rc = bed_ask("%s %s", words[0], words[1]);

	(void)queue, (void)loop, (void)timeout_ms;
	if (!rc)
		bed.nft = command;
	return rc;
}

void bed_nft(int exit_code, const char *output)
{
	struct command *command = bed.nft;

	assert_non_null(command);
	bed.nft = NULL;
	command->exit_code = exit_code;
	snprintf(command->output, sizeof(command->output), "%s", output);
	command->on_end(command);
	bed_run();
}

/* -- what is allowed ------------------------------------------------------------------------------ */
static const char *show(struct in_addr address)
{
	static char texts[2][INET_ADDRSTRLEN];
	static unsigned int at;

	at = !at;
	return inet_ntop(AF_INET, &address, texts[at], sizeof(texts[at]));
}

void __real_firewall_sets_address(struct firewall_sets *sets, const char *interface,
				  struct in_addr address);
void __wrap_firewall_sets_address(struct firewall_sets *sets, const char *interface,
				  struct in_addr address);
void __wrap_firewall_sets_address(struct firewall_sets *sets, const char *interface,
				  struct in_addr address)
{
	if (bed.names_allowed)
		bed_note("%s from %s", show(address), interface);
	__real_firewall_sets_address(sets, interface, address);
}

void __real_firewall_sets_member(struct firewall_sets *sets, struct in_addr subnet,
				 unsigned int prefix, struct in_addr address);
void __wrap_firewall_sets_member(struct firewall_sets *sets, struct in_addr subnet,
				 unsigned int prefix, struct in_addr address);
void __wrap_firewall_sets_member(struct firewall_sets *sets, struct in_addr subnet,
				 unsigned int prefix, struct in_addr address)
{
	if (bed.names_allowed)
		bed_note("%s of %s/%u", show(address), show(subnet), prefix);
	__real_firewall_sets_member(sets, subnet, prefix, address);
}

void __real_firewall_sets_published(struct firewall_sets *sets, struct in_addr address,
				    uint8_t protocol, uint16_t port);
void __wrap_firewall_sets_published(struct firewall_sets *sets, struct in_addr address,
				    uint8_t protocol, uint16_t port);
void __wrap_firewall_sets_published(struct firewall_sets *sets, struct in_addr address,
				    uint8_t protocol, uint16_t port)
{
	if (bed.names_allowed)
		bed_note("%s answers %u/%u", show(address), port, protocol);
	__real_firewall_sets_published(sets, address, protocol, port);
}

void __real_firewall_sets_outgoing(struct firewall_sets *sets, struct in_addr address);
void __wrap_firewall_sets_outgoing(struct firewall_sets *sets, struct in_addr address);
void __wrap_firewall_sets_outgoing(struct firewall_sets *sets, struct in_addr address)
{
	if (bed.names_allowed)
		bed_note("%s out", show(address));
	__real_firewall_sets_outgoing(sets, address);
}

void __real_firewall_sets_tunnel(struct firewall_sets *sets, struct in_addr vtep, uint16_t port);
void __wrap_firewall_sets_tunnel(struct firewall_sets *sets, struct in_addr vtep, uint16_t port);
void __wrap_firewall_sets_tunnel(struct firewall_sets *sets, struct in_addr vtep, uint16_t port)
{
	if (bed.names_allowed)
		bed_note("%s tunnel %u", show(vtep), port);
	__real_firewall_sets_tunnel(sets, vtep, port);
}
