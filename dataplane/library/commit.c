// SPDX-License-Identifier: BSD-2-Clause
/* From the staged mesh to the tables, and back to the previous one if the driver fails. */
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "dataplane/kernel/load/sizes.h"
#include "dataplane/library/check.h"
#include "dataplane/library/convert.h"
#include "dataplane/library/fit.h"
#include "dataplane/library/handle.h"
#include "dataplane/library/position.h"
#include "dataplane/library/run_file.h"
#include "dataplane/mesh_parts.h"
#include "dataplane/rehearsal.h"

static void warn(void *context, struct error *warning)
{
	const struct fairlead *lb = context;
	char line[sizeof(warning->message) + sizeof("warning: ")];

	snprintf(line, sizeof(line), "warning: %s", warning->message);
	if (lb->log.write)
		lb->log.write(lb->log.context, line);
}

/* A mesh file may replace those of the handle's options. */
static void take_limits(struct fairlead *lb, const struct mesh *mesh)
{
	if (lb->host.unknown)
		return;
	lb->dp_options.flows = mesh->flows_max;
	lb->dp_options.slots = mesh->slots_max;
	lb->dp_options.backends = mesh->backends_max;
}

static int make_plan(struct fairlead *lb, const struct mesh *mesh, struct dp_plan *plan, bool *has_small_rings, struct error *error)
{
	take_limits(lb, mesh);
	if (static_mesh_make(mesh, &lb->host, plan))
		return error_set(error, -ENOMEM, "out of memory");
	*has_small_rings = mesh_parts_size_rings(plan->services, plan->dp.service_count, lb->dp_options.slots);
	return 0;
}

/* Pinned tables count even if another writer has them, because a commit would adopt them. */
static int rehearse(struct fairlead *lb, struct dp_mesh *mesh, struct error *error)
{
	const struct lb_tables *live = NULL;
	struct lb_tables capacity;
	void *view;
	int err;

	if (!lb->view_ops->open(lb->dp, &lb->dp_options, false, &view, error))
		live = lb->view_ops->tables(view);
	capacity = live && lb->host.unknown ? *live : sizes_capacity(&lb->dp_options, lb->ops->grow);
	err = rehearsal_run(live, &capacity, mesh, error);
	lb->makes_room = mesh->makes_room;
	if (live)
		lb->view_ops->close(view);
	return err;
}

static struct fit fit_of(struct fairlead *lb)
{
	return (struct fit){.mesh = library_newest(lb),
			    .running = library_committed(lb),
			    .host = &lb->host,
			    .await_network = lb->await_network && !lb->has_committed,
			    .warn = warn,
			    .context = lb};
}

/* The rehearsal is quicker than a route lookup for each server, but fit_check explains an invalid entry better. */
static int ask_driver(struct fairlead *lb, const struct mesh *mesh, struct error *error)
{
	struct error unfit = {0};
	struct dp_plan m;
	const struct fit fit = fit_of(lb);
	int err = make_plan(lb, mesh, &m, &(bool){0}, error);

	if (err)
		return err;
	if (lb->check_driver)
		err = lb->check_driver(lb->dp, &m.dp, error);
	if (!err)
		err = rehearse(lb, &m.dp, error);
	if (!err && !lb->host.unknown && sizes_check_limits(&lb->dp_options, &m.dp, &unfit))
		warn(lb, &unfit);
	dp_plan_free(&m);
	if ((!err || err == -EINVAL) && fit_check(&fit, &unfit))
		err = error_set(error, unfit.code, "%s", unfit.message);
	return err;
}

static int check(struct fairlead *lb, struct error *error)
{
	const struct mesh *mesh = library_newest(lb);
	int err;

	if (mesh->node_count > 1 && !mesh->has_key)
		return error_set(error, -EINVAL,
				 "settings.key: missing; nodes that tunnel to each other must hash alike, so give all "
				 "of them the same key");
	for (uint32_t i = 0; !lb->outliers && i < mesh->service_count; i++)
		if (mesh->services[i].balancing.eject_after)
			return mesh_refuse(mesh, &mesh->services[i], error,
					   ".eject: FAIRLEAD_MODE_IN_PROCESS cannot probe backends; remove it, "
					   "and set a failing server's state yourself");
	err = mesh_check(mesh, error);
	if (!err)
		err = library_read_addresses(lb, error);
	if (!err)
		err = ask_driver(lb, mesh, error);
	if (!err && library_agent)
		err = library_agent->validate(lb, mesh, error);
	return err;
}

int fairlead_check(struct fairlead *lb)
{
	LIBRARY_CALL(lb);
	struct error error;

	if (check(lb, &error))
		return library_fail(&error);
	lb->unchecked = false;
	return 0;
}

static int draw_key(struct fairlead *lb, struct error *error)
{
	if (lb->has_key)
		return 0;
	if (!lb->host.unknown && run_file_key(lb->dp_options.run_dir, lb->key, error))
		return error->code;
	if (lb->host.unknown && getrandom(lb->key, sizeof(lb->key), 0) != sizeof(lb->key))
		return error_set(error, -EIO, "cannot draw a key; set settings.key");
	lb->has_key = true;
	return 0;
}

/* An apply that loads programs takes seconds, in which a server may fail. */
static int apply(struct fairlead *lb, const struct dp_mesh *mesh, struct dp_applied *applied, struct error *error)
{
	int err;

	outliers_background_begin(&lb->background, lb->outliers);
	err = lb->ops->apply(lb->dp, mesh, applied, error);
	outliers_background_end(&lb->background);
	return err;
}

int library_write(struct fairlead *lb, const struct mesh *configured, struct error *error)
{
	const struct mesh *mesh = library_in_force(lb, configured);
	struct dp_applied applied = {0};
	struct dp_plan m;
	int err = mesh->has_key ? 0 : draw_key(lb, error);

	for (uint32_t i = 0; lb->agent && i < mesh->service_count; i++)
		(void)library_agent->update(lb, i);
	lb->agent_news = 0;
	lb->stale = true;
	take_limits(lb, mesh);
	if (!err)
		err = library_attach(lb, mesh, error) ?: make_plan(lb, mesh, &m, &lb->has_small_rings, error);
	if (err)
		return err;
	m.dp.makes_room = lb->makes_room;
	if (!mesh->has_key)
		memcpy(m.dp.key, lb->key, sizeof(m.dp.key));
	library_drop_view(lb);
	err = lb->outliers ? outliers_take_out(lb->outliers, &m) : 0;
	slow_start_apply(&lb->ramps, lb->outliers, &m);
	err = err ? error_set(error, err, "out of memory") : apply(lb, &m.dp, &applied, error);
	if (!err && lb->outliers)
		outliers_applied(lb->outliers);
	dp_plan_free(&m);
	lb->stale = lb->write_failed = err;
	lb->makes_room &= err != 0;
	if (!err)
		lb->applied = applied;
	return err;
}

static bool has_names(const struct mesh *in_force)
{
	for (uint32_t i = 0; i < in_force->service_count; i++)
		if (in_force->services[i].named_count)
			return true;
	return false;
}

/* The check has counted each name as one server. */
static int rehearse_names(struct fairlead *lb, const struct mesh *configured, struct error *error)
{
	const struct mesh *mesh = library_in_force(lb, configured);
	AUTO_PLAN struct dp_plan plan = {0};

	if (!has_names(mesh))
		return 0;
	if (make_plan(lb, mesh, &plan, &(bool){0}, error))
		return error->code;
	return rehearse(lb, &plan.dp, error);
}

int library_refresh(struct fairlead *lb, struct error *error)
{
	if (library_write_updates(lb)) {
		lb->agent_news = 0;
		return 0;
	}
	lb->stale = true;
	if ((lb->agent_news & LIBRARY_NEW_SERVERS) && rehearse_names(lb, lb->committed, error))
		return error->code;
	return library_write(lb, lb->committed, error);
}

void library_follow_outliers(struct fairlead *lb)
{
	AUTO_PLAN struct dp_plan m = {0};

	lb->outliers_are_stale =
	    make_plan(lb, library_in_force(lb, lb->committed), &m, &(bool){0}, NULL) || outliers_watch(lb->outliers, &m.dp);
	if (!lb->stale)
		outliers_applied(lb->outliers);
}

/* Some services may have been changed before one did not fit. */
static int go_back(struct fairlead *lb, int code, const struct error *cause)
{
	struct error error;

	lb->stale = lb->stale && lb->has_committed && library_write(lb, lb->committed, &error);
	if (!lb->stale)
		return library_refuse(code, "%s", cause->message);
	return library_refuse(-ENOTRECOVERABLE, "%s; the mesh that ran is not whole again: %s", cause->message, error.message);
}

/* needs_check: only the changed services have been checked. */
static int write_newest(struct fairlead *lb, bool is_partial, bool needs_check, struct error *error)
{
	int err = library_agent ? library_agent->begin(lb, library_newest(lb), error) : 0;

	if (!err && is_partial && library_write_partial(lb))
		return 0;
	if (!err && needs_check)
		err = check(lb, error);
	if (!err)
		err = rehearse_names(lb, library_newest(lb), error);
	if (err)
		return err;
	return library_write(lb, library_newest(lb), error);
}

static int commit(struct fairlead *lb, bool is_partial, bool needs_check)
{
	struct error error;
	const int err = write_newest(lb, is_partial, needs_check, &error);

	if (!err) {
		if (lb->staged)
			library_promote(lb);
		lb->has_committed = true;
		library_save(lb);
	}
	if (lb->agent)
		library_agent->end(lb, !err);
	return err ? go_back(lb, err, &error) : 0;
}

int fairlead_commit(struct fairlead *lb)
{
	LIBRARY_CALL(lb);
	const struct fit fit = fit_of(lb);
	const bool is_partial = library_is_partial(lb) && (!lb->unchecked || library_check_partial(lb, &fit));
	const bool is_new = !lb->dp && !lb->file && access(lb->dp_options.pin_dir ?: DP_PIN_DIR, F_OK);
	int err = !is_partial && (lb->unchecked || (!lb->has_committed && !lb->staged)) ? fairlead_check(lb) : 0;

	if (!err) {
		library_enter(lb);
		err = commit(lb, is_partial, lb->unchecked);
		library_leave(lb);
		if (err && is_new && lb->ops->detach)
			(void)fairlead_detach(lb);
	}
	fairlead_abort(lb);
	lb->unchecked = false;
	return err;
}

void fairlead_abort(struct fairlead *lb)
{
	if (!lb || !lb->staged)
		return;
	library_forget_names(lb);
	mesh_free(lb->staged);
	lb->staged = NULL;
	lb->unchecked = false;
	lb->changes = (struct library_changes){0};
}
