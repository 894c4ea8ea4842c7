// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/running.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "agent/network/access_file.h"
#include "agent/static/agent.h"
#include "agent/static/stage.h"
#include "agent/static/uses.h"
#include "control/base/cleanup.h"
#include "dataplane/library/run_file.h"

/* Everything that a reload reads. */
struct static_config {
	struct mesh *mesh;
	struct access_rules rules;
	char *bytes; /* the file's */
	size_t length;
};

static void config_free(struct static_config *c)
{
	mesh_free(c->mesh);
	access_rules_free(&c->rules);
	free(c->bytes);
}

/* NULL: none runs yet. */
static const struct mesh *running_mesh(const struct running *r)
{
	return r->lb ? library_committed(r->lb) : NULL;
}

/* A running daemon keeps the uplink that it has found. */
static int choose_uplink(const struct running *r, struct mesh *mesh, struct error *error)
{
	const struct mesh *running = running_mesh(r);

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
						 .connection_log = o->connection_log,
						 .log = log_line,
						 .max_flows = mesh->flows_max,
						 .max_slots = mesh->slots_max,
						 .max_backends = mesh->backends_max};
	const struct library_daemon daemon = {.ops = o->ops,
					      .dpdk_arguments = o->dpdk_arguments,
					      .file = r->file_name.text,
					      .state_dir = o->state_dir,
					      .no_probes = o->no_probes};

	if (running_mesh(r))
		return 0;
	agent_install();
	fairlead_close(r->lb);
	r->file_name = json_file_name(o->file);
	return take_error(library_open_for_daemon(&options, &daemon, &r->lb), error);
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
	const bool is_unattended = o->await_network && !o->check && !running_mesh(r);
	const int err = parse_file(o, o->file, c, error);
	char last[PATH_MAX];

	if (!err || err == -ENOENT || !is_unattended)
		return err;
	free(steal_ptr(&c->bytes));
	snprintf(last, sizeof(last), "%s/" DP_APPLIED_FILE, o->run_dir);
	if (parse_file(o, last, c, &(struct error){0}))
		return err;
	static_log_error("%s", error->message);
	static_log("warning: serving the last good version of %s; correct the file, and reload", o->file);
	return 0;
}

/* Leaves the file staged and checked. */
static int config_read(struct running *r, struct static_config *c, struct error *error)
{
	int err = read_mesh(r, c, error);

	if (!err)
		err = access_file_read(r->options->access_rules, &c->rules, error);
	if (!err)
		err = choose_uplink(r, c->mesh, error);
	if (!err)
		err = open_library(r, c->mesh, error);
	if (err)
		return err;
	err = stage_mesh(r->lb, c->mesh);
	if (!err)
		err = library_file_set(r->lb, c->mesh, &c->rules);
	if (!err)
		err = fairlead_check(r->lb);
	return take_error(err, error);
}

/* So that --check gives the warnings of a reload. */
static int try_names(const struct running *r, const struct mesh *mesh, struct error *error)
{
	const struct supervisor_options options = {
	    .mode = SUPERVISOR_TRIAL, .host = library_host(r->lb), .state_dir = r->options->state_dir, .log = log_line};
	struct supervisor *supervisor;
	int err = supervisor_open(&options, &supervisor, error);

	if (err)
		return err;
	err = supervisor_follow(supervisor, mesh, error);
	supervisor_close(supervisor);
	return err;
}

static void write_journal(const struct running *r)
{
	struct error error;

	if (agent_write_names(r->lb, &error))
		static_log("warning: %s", error.message);
}

static const char *plural(uint64_t count)
{
	return count == 1 ? "" : "s";
}

/* The library counts only the changes of rings, which a service of ordinary servers may lack. */
static void log_applied(const struct running *r, const struct fairlead_status *s)
{
	char rings[96] = "";

	if (s->services_changed)
		snprintf(rings, sizeof(rings), "; %" PRIu64 " service%s changed, %" PRIu64 " slots moved", s->services_changed,
			 plural(s->services_changed), s->slots_moved);
	static_log("applied %s: %" PRIu64 " service%s, %" PRIu64 " published port%s, %" PRIu64 " backend%s%s", r->options->file,
		   s->services, plural(s->services), s->ports, plural(s->ports), s->backends, plural(s->backends), rings);
}

/* The description changes when interfaces come or change, and when fairlead-dpdk starts or ends. */
static void log_status(struct running *r, bool applied)
{
	struct fairlead_status status = {.size = sizeof(status)};
	const char *description = library_description(r->lb);

	r->lost = !description;
	if (r->lost)
		return;
	if (*description && strcmp(r->described ?: "", description) != 0) {
		static_log("%s", description);
		free(r->described);
		r->described = strdup(description);
	}
	if (applied && !fairlead_status_get(r->lb, &status))
		log_applied(r, &status);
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

static void write_files(const struct running *r, const struct static_config *c)
{
	const struct static_options *o = r->options;
	struct error error;
	int err;

	write_journal(r);
	err = run_file_write(o->run_dir, DP_APPLIED_FILE ".path", print_path, o->file, &error);
	if (!err)
		err = run_file_write(o->run_dir, DP_APPLIED_FILE, print_bytes, c, &error);
	if (err)
		static_log("warning: %s", error.message);
}

static int commit(struct running *r, struct static_config *c, struct error *error)
{
	int err;

	static_log_name_nodes(c->mesh);
	err = take_error(fairlead_commit(r->lb), error);
	log_status(r, !err);
	if (err)
		return err;
	r->work_error = (struct error){0};
	access_rules_free(&r->rules);
	r->rules = c->rules;
	c->rules = (struct access_rules){0};
	write_files(r, c);
	return 0;
}

int running_reload(struct running *r, struct error *error)
{
	__attribute__((cleanup(config_free))) struct static_config next = {0};
	int err = config_read(r, &next, error);

	if (!err && r->options->check)
		err = try_names(r, next.mesh, error);
	else if (!err)
		err = commit(r, &next, error);
	fairlead_abort(r->lb);
	if (!err)
		return 0;
	static_log_error("%s", error->message);
	if (running_mesh(r) && err != -ENOTRECOVERABLE)
		static_log("the mesh that runs stays as it is");
	return err;
}

int running_override(struct running *r, const char *const *words, size_t count, struct error *reply)
{
	struct supervisor *supervisor = agent_supervisor(r->lb);
	struct error error = {0};
	int err = supervisor_command(supervisor, words, count, reply);
	struct uses uses;

	if (err == -ENOENT && !strcmp(words[0], "drain") && !uses_count(r->lb, words, count, &uses, &(struct error){0}) &&
	    uses.departed)
		return error_set(reply, 0, OVERRIDES_HAS_LEFT, words[count - 1]);
	if (err)
		return err;
	err = library_refresh(r->lb, &error);
	if (err) {
		error_set(reply, err, "%s", error.message);
		supervisor_undo_command(supervisor);
		(void)library_refresh(r->lb, &error);
	} else {
		write_journal(r);
		static_log("%s", reply->message);
	}
	log_status(r, false);
	return err;
}

int running_count(struct running *r, const char *const *words, size_t count, struct error *reply)
{
	struct uses uses;

	if (uses_count(r->lb, words, count, &uses, reply))
		return reply->code;
	return error_set(reply, 0, "%" PRIu64, uses.listed + uses.departed);
}

/* The library tries again after a failure, so a series of them is logged once. */
int running_work(struct running *r)
{
	const int result = fairlead_work(r->lb);
	const int events = result < 0 ? 0 : result;

	if (result < 0 && strcmp(r->work_error.message, fairlead_last_error()) != 0) {
		take_error(result, &r->work_error);
		static_log_error("%s", r->work_error.message);
	}
	if (events)
		r->work_error = (struct error){0};
	log_status(r, false);
	if (events & FAIRLEAD_LINKS_CHANGED)
		static_log("the tables follow a change of the interfaces, the routes or the peers");
	return events;
}

void running_close(struct running *r)
{
	fairlead_close(r->lb);
	access_rules_free(&r->rules);
	free(r->described);
}
