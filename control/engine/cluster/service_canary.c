/* SPDX-License-Identifier: BSD-2-Clause */
/* The API's checks between a canary and its main service, whichever of the two is being written. */
#include <errno.h>
#include <string.h>

#include "control/engine/cluster/lookup.h"
#include "control/engine/cluster/service_spec.h"
#include "control/orchestrator/task.h"
#include "control/store/balancing.h"
#include "control/store/message.h"
#include "lbtables/rules/ring.h"

#define INVALID(...) error_set(problem, -EINVAL, "label " BALANCING_LABEL_PREFIX "canary-of: " __VA_ARGS__)

struct canaries {
	const char *one; /* a name; NULL: there is none */
	uint32_t count, shares;
};

/* The stored canaries of a service, but for the one named `except`. */
static struct canaries canaries_of(const struct store_view *view, const char *main, const char *except)
{
	struct canaries found = {0};
	struct store_iterator services;
	const Fl__Service *service;

	store_iterate(view, STORE_SERVICE, &services);
	while ((service = store_next(&services))) {
		const struct balancing options = service_balancing(service->spec);

		if (strcmp(options.canary_of, main) != 0 || strcmp(service->spec->name, except) == 0)
			continue;
		found.one = service->spec->name;
		found.count++;
		found.shares += options.share;
	}
	return found;
}

static int check_pair(const Fl__ServiceSpec *main, const char *canary, struct error *problem)
{
	const struct balancing options = service_balancing(main);

	if (*options.canary_of)
		return INVALID("%s cannot both be a canary of %s and have the canary %s", main->name, options.canary_of, canary);
	if (main->endpoint_spec && main->endpoint_spec->mode == FL__ENDPOINT_SPEC__MODE__DNSRR)
		return INVALID("%s cannot get a share of %s with endpoint mode dnsrr, where clients choose the task", canary,
			       main->name);
	if (ring_ignores_weights(options.scheduler) || options.scheduler == BALANCING_FO)
		return INVALID("%s cannot get a share of %s with the schedulers rr, lc and fo; use wrr or wlc", canary, main->name);
	return 0;
}

static bool publishes(const Fl__ServiceSpec *spec)
{
	return spec->endpoint_spec && service_spec_publishes(spec->endpoint_spec);
}

static bool is_on(const Fl__Task *task, const Fl__Network *network)
{
	for (size_t i = 0; network && i < task->n_networks_attachments; i++)
		if (strcmp(task->networks_attachments[i]->network_id, network->id) == 0)
			return true;
	return false;
}

/* A task gets its link to the ingress network when it is made. Does a service become a canary with older tasks? */
static bool keeps_unlinked_tasks(const struct store_view *view, const Fl__Service *before, const Fl__ServiceSpec *spec)
{
	const Fl__Network *ingress = lookup_ingress(view);
	struct store_iterator tasks;
	const Fl__Task *task;

	if (!before || *service_balancing(before->spec).canary_of || publishes(spec) ||
	    message_equal(&before->spec->task_template->base, &spec->task_template->base) != 1)
		return false;
	store_iterate_index(view, STORE_TASKS_BY_SERVICE, before->id, &tasks);
	while ((task = store_next(&tasks)))
		if (task_desired(task) <= FL__TASK_STATE__RUNNING && task_state(task) > FL__TASK_STATE__NEW &&
		    !is_on(task, ingress))
			return true;
	return false;
}

static int check_canary(const struct store_view *view, const Fl__ServiceSpec *spec, const struct balancing *options,
			struct error *problem)
{
	const Fl__Service *main = service_named(view, options->canary_of), *before = service_named(view, spec->name);
	const struct canaries others = canaries_of(view, options->canary_of, spec->name);

	if (strcmp(options->canary_of, spec->name) == 0)
		return INVALID("a service cannot be its own canary");
	if (others.count >= BALANCING_CANARIES_MAX)
		return INVALID("%s has %d canaries already, which is the most", options->canary_of, BALANCING_CANARIES_MAX);
	if (others.shares + options->share > BALANCING_SHARE_ALL)
		return INVALID("other canaries of %s have %g%% already; lower their shares first", options->canary_of,
			       others.shares / 100.0);
	if (main && publishes(main->spec) && keeps_unlinked_tasks(view, before, spec))
		return INVALID("the running tasks of %s have no link to the ingress network, so the ports of %s "
			       "cannot reach them; add --force to replace them",
			       spec->name, options->canary_of);
	return main ? check_pair(main->spec, spec->name, problem) : 0;
}

int service_spec_check_canaries(const struct store_view *view, const Fl__ServiceSpec *spec, struct error *problem)
{
	const struct balancing options = service_balancing(spec);
	const struct canaries own = canaries_of(view, spec->name, spec->name);
	const int rc = *options.canary_of ? check_canary(view, spec, &options, problem) : 0;

	return !rc && own.one ? check_pair(spec, own.one, problem) : rc;
}

bool service_spec_warns(const struct store_view *view, const Fl__ServiceSpec *spec, struct error *warning)
{
	const struct balancing options = service_balancing(spec);

	if (service_spec_has_dead_port(spec, warning))
		return true;
	return *options.canary_of && !service_named(view, options.canary_of) &&
	       error_set(warning, -ENOENT, "service %s does not exist; its canary %s gets no connections until it does",
			 options.canary_of, spec->name);
}
