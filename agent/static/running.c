// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/running.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "agent/network/access_file.h"
#include "agent/static/convert.h"
#include "agent/static/fit.h"
#include "agent/static/health.h"
#include "agent/static/journal.h"
#include "agent/static/overrides.h"
#include "agent/static/run_file.h"
#include "control/base/notify.h"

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
	host_free(&c->host);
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
	return host_find_uplink(mesh->node_count ? mesh->nodes[mesh->self].vtep : (struct in_addr){0}, mesh->uplink, error);
}

static void warn(const char *message)
{
	static_log("warning: %s", message);
}

static int choose_key(const struct running *r, struct mesh *mesh, struct error *error)
{
	if (mesh->has_key)
		return 0;
	if (!r->config.mesh || r->config.mesh->has_key)
		return run_file_key(r->options->run_dir, mesh->key, error);
	memcpy(mesh->key, r->config.mesh->key, sizeof(mesh->key));
	return 0;
}

static int config_read(const struct running *r, struct static_config *c, struct error *error)
{
	const struct static_options *o = r->options;
	int err = mesh_load(o->file, o->node, o->uplink, &c->mesh, error);

	if (!err)
		err = access_file_read(o->access_rules, &c->rules, error);
	if (!err)
		err = choose_uplink(r, c->mesh, error);
	if (err)
		return err;
	err = host_read(c->mesh->uplink, &c->host);
	if (err)
		return error_set(error, err, "cannot list the node's addresses: %s", strerror(-err));
	err = fit_check(&(struct fit){.file = o->file,
				      .mesh = c->mesh,
				      .running = r->config.mesh,
				      .host = &c->host,
				      .await_network = o->await_network && !r->config.mesh,
				      .warn = warn},
			error);
	if (err || o->check)
		return err;
	err = overrides_restore(o->run_dir, c->mesh, error);
	return err ? err : choose_key(r, c->mesh, error);
}

static void write_journal(const struct running *r)
{
	struct error error;

	if (journal_write(r->options->run_dir, r->config.mesh, &r->config.host, &error))
		static_log("%s", error.message);
}

/* Interfaces may have come or changed, and fairlead-dpdk may have started or ended. */
void running_describe(struct running *r)
{
	const char *now = r->options->ops->describe(r->dp);

	if (!now || (r->described && !strcmp(r->described, now)))
		return;
	static_log("%s", now);
	free(r->described);
	r->described = strdup(now);
}

static bool has_only_servers(const struct mesh *mesh)
{
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (!s->has_servers || !s->backend_count)
			return false;
	return true;
}

static int open_data_plane(struct running *r, const struct mesh *mesh, struct error *error)
{
	const struct dp_options options = {.uplink = mesh->uplink,
					   .uplink_mode = r->options->uplink_mode,
					   .self_test = true,
					   .pin_dir = r->options->pin_dir,
					   .run_dir = r->options->run_dir,
					   .cgroup = r->options->cgroup,
					   .dpdk_arguments = r->options->dpdk_arguments,
					   .servers = mesh_has_servers(mesh),
					   .servers_only = mesh->node_count < 2 && has_only_servers(mesh),
					   .flows = mesh->flows_max,
					   .slots = mesh->slots_max,
					   .backends = mesh->backends_max};

	if (r->dp && (r->has_director || !options.servers))
		return 0;
	if (r->dp) /* it goes on forwarding meanwhile */
		r->options->ops->close(r->dp);
	r->dp = NULL;
	r->has_director = options.servers;
	return r->options->ops->open(&options, &r->dp, error);
}

static void log_verdict(void *context, const char *line)
{
	(void)context;
	static_log("%s", line);
}

/* Opening the checks reads the previous daemon's verdicts, so the first apply already leaves failed servers out. */
static int set_checks(struct running *r, const struct static_config *c, struct error *error)
{
	const struct mesh *mesh = c->mesh;
	struct check_target *targets;
	size_t count = 0;
	int err = 0;

	for (uint32_t i = 0; i < mesh->service_count; i++)
		count += mesh->services[i].has_servers ? mesh->services[i].backend_count : 0;
	if (!r->checks)
		err = checks_open(&(struct checks_options){.run_dir = r->options->run_dir, .log = log_verdict}, &r->checks, error);
	if (err)
		return err;
	targets = calloc(count + 1, sizeof(*targets));
	if (!targets)
		return error_set(error, -ENOMEM, "out of memory");
	count = 0;
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; s->has_servers && i < s->backend_count; i++)
			targets[count++] = (struct check_target){
			    .service = s->name,
			    .address = s->backends[i].address,
			    .port = s->backends[i].port,
			    .real_address = static_server_address(&c->host, &s->backends[i]),
			    .real_port = mesh_server_port(&s->backends[i],
							  mesh_health_port(s, mesh_server_check(s, &s->backends[i]))),
			    .spec = mesh_server_check(s, &s->backends[i]),
			};
	err = checks_set(r->checks, targets, count, error);
	free(targets);
	return err;
}

static int apply(struct running *r, const struct static_config *c, bool logs, struct error *error)
{
	struct dp_applied applied = {0};
	struct static_mesh m = {0};
	int err = open_data_plane(r, c->mesh, error);

	if (err)
		return err;
	if (static_mesh_make(c->mesh, &c->host, r->checks, &m))
		return error_set(error, -ENOMEM, "out of memory");
	m.dp.rules = &c->rules;
	err = r->options->ops->apply(r->dp, &m.dp, &applied, error);
	static_mesh_free(&m);
	if (err)
		return err;
	running_describe(r);
	if (logs)
		static_log("applied %s: %u services, %u published ports, %u backends; %u services changed, %u slots moved",
			   r->options->file, applied.services, applied.ports, applied.backends, applied.generations,
			   applied.slots_moved);
	return 0;
}

int running_refresh(struct running *r, bool logs, struct error *error)
{
	return apply(r, &r->config, logs, error);
}

/* Some services may have been changed before one did not fit. False: that could not be undone. */
static bool go_back(struct running *r, bool logs)
{
	struct error error = {0};

	if (!running_refresh(r, logs, &error))
		return true;
	static_log("the mesh that ran is not whole again: %s", error.message);
	return false;
}

/* Drops the overrides that the file has ended, so that a later file cannot revive them. */
static void write_files(const struct running *r)
{
	struct error error;

	write_journal(r);
	if (overrides_store(r->options->run_dir, r->config.mesh, &error))
		static_log("%s", error.message);
}

int running_reload(struct running *r, struct error *error)
{
	struct static_config next = {0};
	int err = config_read(r, &next, error);
	const bool applies = !err && !r->options->check;

	if (applies)
		err = set_checks(r, &next, error);
	if (applies && !err)
		err = apply(r, &next, true, error);
	if (err) {
		static_log("%s", error->message);
		if (applies && r->checks)
			checks_revert(r->checks);
		if (r->config.mesh && (!applies || go_back(r, true)))
			static_log("the mesh that runs stays as it is");
		config_free(&next);
		return err;
	}
	config_free(&r->config);
	r->config = next;
	if (applies)
		write_files(r);
	return 0;
}

/* The override is stored first: a daemon that is killed in between applies it when it is back. */
int running_override(struct running *r, const char *const *words, size_t count, struct error *reply)
{
	const struct mesh *mesh = r->config.mesh;
	const struct static_backend *b;
	const char *note = "";
	struct override override;
	int err = override_parse(mesh, words, count, &override, reply);

	if (err)
		return err;
	override_swap(&override);
	err = overrides_store(r->options->run_dir, mesh, reply);
	if (err) {
		override_swap(&override);
		return err;
	}
	err = running_refresh(r, false, reply);
	if (err) {
		override_swap(&override);
		write_files(r);
		go_back(r, false);
		return err;
	}
	write_journal(r);
	b = override.backend;
	if (b->node == MESH_NO_NODE && !checks_usable(r->checks, words[1], b->address, b->port))
		note = "; its health check fails";
	else if (mesh_backend_state(mesh, b) != b->state)
		note = "; its node is not up";
	error_set(reply, 0, "%s has state %s and weight %u%s%s", override.name, mesh_state_names[b->state], b->weight,
		  b->state == b->file_state && b->weight == b->file_weight ? ", as in the file" : "", note);
	static_log("%s", reply->message);
	return 0;
}

int running_follow_addresses(struct running *r)
{
	struct static_config *c = &r->config;
	const struct in_addr primary = c->host.primary;
	const struct in6_addr primary6 = c->host.primary6;
	struct error error;
	struct host now = {0};
	const int err = host_read(c->mesh->uplink, &now);
	bool changed;

	if (err)
		return err;
	if (!now.address_count)
		now.primary = primary;
	if (!now.addresses6.count)
		now.primary6 = primary6;
	changed = !host_equals(&now, &c->host);
	host_free(&c->host);
	c->host = now;
	if (!changed || (c->mesh->node_count && !mesh_has_servers(c->mesh)))
		return 0;
	if ((now.primary.s_addr != primary.s_addr || !IN6_ARE_ADDR_EQUAL(&now.primary6, &primary6)) && set_checks(r, c, &error))
		static_log("%s", error.message);
	write_journal(r);
	return 1;
}

void running_close(struct running *r)
{
	checks_close(r->checks);
	if (r->dp)
		r->options->ops->close(r->dp);
	config_free(&r->config);
	free(r->described);
}
