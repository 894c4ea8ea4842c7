// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/running.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "agent/network/access_file.h"
#include "agent/static/journal.h"
#include "agent/static/stage.h"
#include "agent/static/targets.h"
#include "control/base/cleanup.h"
#include "control/base/clock.h"
#include "control/base/notify.h"
#include "dataplane/addresses.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/run_file.h"

void static_log(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	if (!notify_has_journal()) /* the journal adds the name itself */
		fprintf(stderr, "%s: ", program_invocation_short_name);
	vfprintf(stderr, format, args);
	fputc('\n', stderr);
	va_end(args);
}

static void config_free(struct static_config *c)
{
	mesh_free(c->mesh);
	access_rules_free(&c->rules);
	overrides_free(&c->overrides);
	free(c->bytes);
}

/* A running daemon keeps the uplink that it has found. */
static int choose_uplink(const struct running *r, struct mesh *mesh, struct error *error)
{
	const struct mesh *running = r->config.mesh;

	if (running && *mesh->uplink && strcmp(mesh->uplink, running->uplink) != 0)
		return error_set(error, -EINVAL, "%s: the uplink cannot change from %s to %s while the daemon runs; restart it",
				 r->options->file, running->uplink, mesh->uplink);
	if (running)
		memcpy(mesh->uplink, running->uplink, sizeof(mesh->uplink));
	if (*mesh->uplink)
		return 0;
	return host_find_uplink(mesh->node_count ? mesh->nodes[mesh->self].vtep : (struct in_addr){0}, true, mesh->uplink, error);
}

static void log_line(void *context, const char *line)
{
	(void)context;
	static_log("%s", line);
}

/* For the result of a fairlead_* function. */
static int take_error(int result, struct error *error)
{
	return result < 0 ? error_set(error, result, "%s", fairlead_last_error()) : 0;
}

static int open_library(struct running *r, const struct mesh *mesh, struct error *error)
{
	const struct static_options *o = r->options;
	const struct fairlead_options options = {.size = sizeof(options),
						 .mode = o->uplink_mode,
						 .flags = o->await_network ? FAIRLEAD_AWAIT_NETWORK : 0,
						 .uplink = mesh->uplink,
						 .pin_dir = o->pin_dir,
						 .run_dir = o->run_dir,
						 .cgroup = o->cgroup,
						 .log = log_line,
						 .max_flows = mesh->flows_max,
						 .max_slots = mesh->slots_max,
						 .max_backends = mesh->backends_max};
	const struct library_daemon daemon = {.ops = o->ops, .dpdk_arguments = o->dpdk_arguments, .file = r->file_name.text};

	if (r->config.mesh) {
		library_limits_set(r->lb, mesh);
		return 0;
	}
	fairlead_close(r->lb);
	r->file_name = json_file_name(o->file);
	return take_error(library_open_for_daemon(&options, &daemon, &r->lb), error);
}

static int check_specs(const struct running *r, const struct mesh *mesh, struct error *error)
{
	struct error why;

	if (targets_validate(mesh, library_host(r->lb), r->options->await_network && !r->config.mesh, &why))
		return error_set(error, -EINVAL, "%s: %s", r->file_name.text, why.message);
	return 0;
}

static void log_warning(void *context, struct error *warning)
{
	(void)context;
	static_log("warning: %s", warning->message);
}

static void expand_names(const struct running *r, struct mesh *mesh)
{
	const struct fit fit = {
	    .mesh = mesh, .running = library_committed(r->lb), .host = library_host(r->lb), .warn = log_warning};

	for (uint32_t i = 0; i < mesh->service_count; i++)
		resolver_expand(r->resolver, &fit, &mesh->services[i]);
}

static int resolve(struct running *r, struct mesh *mesh, struct error *error)
{
	if (!r->resolver)
		r->resolver = resolver_open(r->options->check ? NULL : r->options->run_dir, r->options->state_dir, log_line, NULL);
	if (!r->resolver || resolver_set(r->resolver, mesh, false))
		return error_set(error, -ENOMEM, "cannot look up names: %s", strerror(errno));
	while (resolver_is_pending(r->resolver)) {
		poll(&(struct pollfd){.fd = resolver_fd(r->resolver), .events = POLLIN}, 1, 100);
		r->has_new_names |= resolver_work(r->resolver);
	}
	expand_names(r, mesh);
	return 0;
}

static int parse_file(const struct static_options *o, const char *path, struct static_config *c, struct error *error)
{
	const int err = json_file_read(path, MESH_FILE_BYTES_MAX, &c->bytes, &c->length, error);

	if (err)
		return err;
	return mesh_parse(c->bytes, c->length, path, o->node, o->uplink, &c->mesh, error);
}

/* At a start that nobody attends, the last file in force stands in for one that was left damaged or half edited. */
static int read_mesh(const struct running *r, struct static_config *c, struct error *error)
{
	const struct static_options *o = r->options;
	const bool is_unattended = o->await_network && !o->check && !r->config.mesh;
	const int err = parse_file(o, o->file, c, error);
	char last[PATH_MAX];

	if (!err || err == -ENOENT || !is_unattended)
		return err;
	free(steal_ptr(&c->bytes));
	snprintf(last, sizeof(last), "%s/" DP_APPLIED_FILE, o->run_dir);
	if (parse_file(o, last, c, &(struct error){0}))
		return err;
	static_log("%s", error->message);
	static_log("warning: serving the last good version of %s; correct the file, and reload", o->file);
	return 0;
}

/* Leaves the file staged and checked. */
static int config_read(struct running *r, struct static_config *c, struct error *error)
{
	const struct static_options *o = r->options;

	return read_mesh(r, c, error)
		   ?: access_file_read(o->access_rules, &c->rules, error)
		   ?: choose_uplink(r, c->mesh, error)
		   ?: open_library(r, c->mesh, error)
		   ?: take_error(stage_mesh(r->lb, c->mesh) ?: library_rules_set(r->lb, &c->rules) ?: fairlead_check(r->lb), error)
		   ?: check_specs(r, c->mesh, error) ?: resolve(r, c->mesh, error);
}

static void write_journal(const struct running *r)
{
	struct error error;

	if (journal_write(r->options->run_dir, r->config.mesh, library_host(r->lb), &error))
		static_log("%s", error.message);
}

/* The description changes when interfaces come or change, and when fairlead-dpdk starts or ends. */
static void log_status(struct running *r, bool applied)
{
	struct fairlead_status status = {.size = sizeof(status)};

	r->lost = fairlead_status_get(r->lb, &status) == -ENODATA;
	if (r->lost)
		return;
	if (*status.description && (!r->described || strcmp(r->described, status.description) != 0)) {
		static_log("%s", status.description);
		free(r->described);
		r->described = strdup(status.description);
	}
	if (applied)
		static_log("applied %s: %" PRIu64 " services, %" PRIu64 " published ports, %" PRIu64 " backends; %" PRIu64
			   " services changed, %" PRIu64 " slots moved",
			   r->options->file, status.services, status.ports, status.backends, status.services_changed,
			   status.slots_moved);
}

static struct ip_address choose_source(void *running, struct ip_address server)
{
	return targets_source(&((const struct running *)running)->sources.dp, server);
}

static bool is_cut_off(void *running, struct ip_address server)
{
	return dp_addresses_is_cut_off(((struct running *)running)->options->pin_dir, server);
}

static bool refuses_clients(void *running, struct ip_address server, uint16_t port)
{
	return library_server_refuses(((struct running *)running)->lb, server, port);
}

static void find_substitutes(struct running *r)
{
	dp_plan_free(&r->sources);
	static_add_substitutes(r->config.mesh, library_host(r->lb), &r->sources);
}

/* Opening the checks reads the previous daemon's verdicts, so the first apply already leaves failed servers out. */
static int set_checks(struct running *r, const struct static_config *c, struct error *error)
{
	const struct checks_options options = {.run_dir = r->options->run_dir,
					       .log = log_line,
					       .source_towards = choose_source,
					       .refuses_clients = refuses_clients,
					       .is_cut_off = is_cut_off,
					       .context = r};

	return (r->checks ? 0 : checks_open(&options, &r->checks, error))
		   ?: targets_set(r->checks, c->mesh, library_host(r->lb), error);
}

static int commit(struct running *r, struct mesh *mesh, bool logs, struct error *error)
{
	int err;

	checks_write_ahead(r->checks);
	err = take_error(stage_verdicts(r->lb, mesh, r->checks, r->restages) ?: fairlead_commit(r->lb), error);
	fairlead_abort(r->lb);
	r->restages = err;
	if (!err)
		r->work_error = (struct error){0};
	log_status(r, logs && !err);
	return err;
}

int running_refresh(struct running *r, struct error *error)
{
	return commit(r, r->config.mesh, false, error);
}

static void print_bytes(FILE *file, const void *config)
{
	fwrite(((const struct static_config *)config)->bytes, 1, ((const struct static_config *)config)->length, file);
}

static void print_path(FILE *file, const void *name)
{
	AUTO_FREE char *folder = *(const char *)name == '/' ? NULL : get_current_dir_name();

	fprintf(file, "%s%s%s\n", folder ?: "", folder ? "/" : "", (const char *)name);
}

/* Drops the overrides that the file has ended, so that a later file cannot revive them. */
static void write_files(struct running *r)
{
	struct error error;

	write_journal(r);
	if (overrides_store(r->options->run_dir, &r->config.overrides, &error) ||
	    run_file_write(r->options->run_dir, DP_APPLIED_FILE ".path", print_path, r->options->file, &error) ||
	    (r->config.bytes && run_file_write(r->options->run_dir, DP_APPLIED_FILE, print_bytes, &r->config, &error)))
		static_log("%s", error.message);
	free(steal_ptr(&r->config.bytes));
}

int running_reload(struct running *r, struct error *error)
{
	struct static_config next = {0};
	int err = config_read(r, &next, error);
	const bool applies = !err && !r->options->check;

	if (applies)
		err = overrides_restore(r->options->run_dir, &next.overrides, error) ?: set_checks(r, &next, error);
	if (applies && !err) {
		overrides_apply(&next.overrides, next.mesh);
		r->restages = true;
		err = commit(r, next.mesh, true, error);
	}
	if (r->lb)
		fairlead_abort(r->lb);
	if (err) {
		static_log("%s", error->message);
		if (applies && r->checks)
			checks_revert(r->checks);
		if (r->config.mesh && err != -ENOTRECOVERABLE)
			static_log("the mesh that runs stays as it is");
		config_free(&next);
		return err;
	}
	config_free(&r->config);
	r->config = next;
	r->has_new_names = false;
	(void)resolver_set(r->resolver, next.mesh, true);
	find_substitutes(r);
	if (applies)
		write_files(r);
	return 0;
}

int running_override(struct running *r, const char *const *words, size_t count, struct error *reply)
{
	struct static_config *c = &r->config;
	AUTO_FREE char *before = overrides_text(&c->overrides, NULL);
	const struct static_backend *b;
	struct override_result last;
	const char *note = "";
	struct error said;
	int err = overrides_command(&c->overrides, c->mesh, r->options->run_dir, words, count, &last, reply);

	if (err)
		return err;
	said = *reply;
	r->restages = true;
	err = running_refresh(r, reply);
	if (err) {
		overrides_free(&c->overrides);
		(void)overrides_parse(before, &c->overrides);
		overrides_apply(&c->overrides, c->mesh);
		write_files(r);
		return err;
	}
	write_journal(r);
	b = last.backend;
	if (b->node == MESH_NO_NODE && !checks_usable(r->checks, last.service->name, b->address, b->port))
		note = "; its health check fails";
	else if (mesh_backend_state(c->mesh, b) != b->state)
		note = "; its node is not up";
	error_set(reply, 0, "%s%s", said.message, note);
	static_log("%s", reply->message);
	return 0;
}

struct count {
	struct fairlead *lb;
	uint64_t open;
};

static int count_connections(void *context, const struct static_service *s, const struct static_backend *b, struct error *error)
{
	AUTO_FREE struct fairlead_counters *all = calloc(s->backend_count + 1, sizeof(*all));
	struct count *count = context;

	if (!all || !s->has_servers)
		return error_set(error, -EINVAL,
				 all ? "only a server's connections can be awaited; see: fairlead flows" : "out of memory");
	all->size = sizeof(*all);
	if (take_error(fairlead_backend_counters(count->lb, s->name, all, s->backend_count), error))
		return error->code;
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (ip_address_is_set(b->address) ? &s->backends[i] == b : s->backends[i].name == b->name)
			count->open += all[i].active_connections;
	return 0;
}

int running_count(struct running *r, const char *const *words, size_t count, struct error *reply)
{
	struct count found = {.lb = r->lb};

	return overrides_select(r->config.mesh, count > 2 ? words[1] : NULL, words[count - 1], count_connections, &found, reply)
		   ?: error_set(reply, 0, "%" PRIu64, found.open);
}

static void follow_addresses(struct running *r)
{
	struct error error;

	find_substitutes(r);
	if (set_checks(r, &r->config, &error))
		static_log("%s", error.message);
	write_journal(r);
}

bool running_follow_names(struct running *r)
{
	if (!resolver_work(r->resolver) && !r->has_new_names)
		return false;
	expand_names(r, r->config.mesh);
	overrides_apply(&r->config.overrides, r->config.mesh);
	follow_addresses(r);
	r->has_new_names = false;
	r->restages = true;
	return true;
}

/* Looks every 5 s, and is silent for a minute after a message. */
static void log_refusals(struct running *r)
{
	static const char *const cures[] = {"add servers or \"sources\"; for UDP, set \"udp_one_reply\" or shorter \"timeouts\"",
					    "raise limits.flows, or shorten \"timeouts\""};
	struct fairlead_reason all[LB_REASON_COUNT] = {{.size = sizeof(all[0])}};
	const struct fairlead_reason *lacks[] = {&all[LB_REASON_DROP_SOURCE_PORTS], &all[LB_REASON_DROP_SERVER_FLOWS]};
	int64_t pause_s = 5;

	for (size_t i = fairlead_node_counters(r->lb, all, LB_REASON_COUNT) < 0 ? 2 : 0; i < 2; i++) {
		if (r->next_count_ns && lacks[i]->packets > r->refused_flows[i]) {
			static_log("%s: refused %" PRIu64 " new flows; %s", lacks[i]->name, lacks[i]->packets - r->refused_flows[i],
				   cures[i]);
			pause_s = 60;
		}
		r->refused_flows[i] = lacks[i]->packets;
	}
	r->next_count_ns = clock_steady_ns() + pause_s * NS_PER_S;
}

/* The library tries again after a failure, so a series of them is logged once. */
bool running_work(struct running *r)
{
	const int events = fairlead_work(r->lb);
	const bool addresses = events > 0 && events & FAIRLEAD_ADDRESSES_CHANGED;

	if (events < 0 && strcmp(r->work_error.message, fairlead_last_error()) != 0) {
		take_error(events, &r->work_error);
		static_log("%s", r->work_error.message);
	}
	if (events > 0)
		r->work_error = (struct error){0};
	for (uint32_t i = 0; addresses && i < r->config.mesh->service_count; i++)
		r->has_new_names |= r->config.mesh->services[i].named_count != 0;
	if (addresses)
		follow_addresses(r);
	log_status(r, events > 0 && events & FAIRLEAD_LINKS_CHANGED);
	if (r->config.mesh && mesh_has_servers(r->config.mesh) && clock_steady_ns() >= r->next_count_ns)
		log_refusals(r);
	return addresses;
}

void running_close(struct running *r)
{
	checks_close(r->checks);
	resolver_close(r->resolver);
	fairlead_close(r->lb);
	dp_plan_free(&r->sources);
	config_free(&r->config);
	free(r->described);
}
