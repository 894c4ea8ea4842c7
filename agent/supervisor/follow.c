// SPDX-License-Identifier: BSD-2-Clause
/* Brings the mesh in force, and the checks, to a new configuration or to new answers of DNS. */
#include <errno.h>
#include <poll.h>

#include "agent/supervisor/internal.h"
#include "agent/supervisor/targets.h"
#include "control/base/cleanup.h"
#include "dataplane/clock.h"
#include "dataplane/library/convert.h"

enum {
	SLICE_MS = 20, /* then a cluster's loop gets a turn, for Raft's heartbeats */
	PENDING_MS = 100,
	NAMES_WAIT_MS = 2500, /* a little longer than one name stays pending */
};

static int out_of_memory(struct error *error)
{
	return error_set(error, -ENOMEM, "out of memory");
}

void supervisor_free_mesh(struct mesh *mesh, struct supervised *services)
{
	while (mesh && mesh->service_count) {
		const uint32_t last = --mesh->service_count;

		supervised_free(&services[last], &mesh->services[last]);
	}
	mesh_free(mesh);
	free(services);
}

/* A copy of the nodes and settings, with room for the services. NULL: no memory. */
static struct mesh *copy_settings(const struct mesh *configured)
{
	struct mesh settings = *configured;
	struct mesh *copy;

	settings.naming = MESH_IN_WORDS;
	settings.service_count = 0;
	copy = mesh_copy(&settings);
	if (!copy)
		return NULL;
	copy->services = calloc(configured->service_count + 1, sizeof(*copy->services));
	if (copy->services)
		return copy;
	mesh_free(copy);
	return NULL;
}

struct known {
	char name[MESH_NAME_MAX]; /* first, so that a string serves as the key */
	uint32_t index;
};

static int compare_names(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* Sorted, for free(). NULL: no memory. */
static struct known *index_services(const struct mesh *mesh)
{
	struct known *all = calloc(mesh->service_count + 1, sizeof(*all));

	if (!all)
		return NULL;
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		memcpy(all[i].name, mesh->services[i].name, sizeof(all[i].name));
		all[i].index = i;
	}
	qsort(all, mesh->service_count, sizeof(*all), compare_names);
	return all;
}

/* Moves each service that stays to its new position, and frees the others. A failure changes nothing. */
static int arrange(struct supervisor *s, const struct mesh *configured)
{
	AUTO_FREE struct supervised *services = calloc(configured->service_count + 1, sizeof(*services));
	AUTO_FREE struct known *known = index_services(s->mesh);
	struct mesh *mesh;

	if (!services || !known)
		return -ENOMEM;
	mesh = copy_settings(configured);
	if (!mesh)
		return -ENOMEM;
	mesh->service_count = configured->service_count;
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		const struct known *old =
		    bsearch(configured->services[i].name, known, s->mesh->service_count, sizeof(*known), compare_names);

		if (!old)
			continue;
		services[i] = s->services[old->index];
		mesh->services[i] = s->mesh->services[old->index];
		s->services[old->index] = (struct supervised){0};
		s->mesh->services[old->index] = (struct static_service){0};
	}
	if (mesh->service_count != s->mesh->service_count)
		s->has_new_servers = true;
	supervisor_free_mesh(s->mesh, s->services);
	s->mesh = mesh;
	s->services = steal_ptr(&services);
	return 0;
}

static int take_services(struct supervisor *s, const struct mesh *configured)
{
	int err = 0;

	for (uint32_t i = 0; i < configured->service_count; i++) {
		if (!supervised_has(&s->services[i], &configured->services[i]))
			s->has_new_servers = true;
		if (supervised_take(s, i, &configured->services[i]))
			err = -ENOMEM;
	}
	return err;
}

void supervisor_refit(struct supervisor *s)
{
	for (uint32_t i = 0; i < s->mesh->service_count; i++)
		s->services[i].is_due = true;
	s->is_unfinished = true;
	s->has_new_servers = true;
}

void supervisor_take_answers(struct supervisor *s)
{
	if (!resolver_work(s->resolver))
		return;
	for (uint32_t i = 0; i < s->mesh->service_count; i++)
		if (s->mesh->services[i].named_count)
			s->services[i].is_due = true;
	s->is_unfinished = true;
	s->news |= SUPERVISOR_ANSWERS;
}

/* It fails if a check's program has gone. The checks that ran then go on. */
static int set_checks(struct supervisor *s, struct error *error)
{
	dp_plan_free(&s->sources);
	static_add_substitutes(s->mesh, s->options.host, &s->sources);
	s->lacks_checks = targets_set(s->checks, s->mesh, s->options.host, error) != 0;
	if (!s->lacks_checks)
		return 0;
	checks_revert(s->checks);
	return error->code;
}

/* Verdicts wait as well, so a series of new names that get no answer must not prolong it. */
static bool waits_for_names(struct supervisor *s)
{
	if (!s->is_unfinished || s->options.mode != SUPERVISOR_CLUSTER || !resolver_is_pending(s->resolver))
		return false;
	if (!s->names_due_ms)
		s->names_due_ms = dp_now_ms() + NAMES_WAIT_MS;
	return dp_now_ms() < s->names_due_ms;
}

int supervisor_advance(struct supervisor *s, struct error *error)
{
	const uint64_t until_ms = dp_now_ms() + SLICE_MS;

	if (waits_for_names(s))
		return -EAGAIN;
	for (uint32_t i = 0; s->is_unfinished && i < s->mesh->service_count; i++) {
		if (!s->services[i].is_due)
			continue;
		if (supervised_derive(s, i))
			return out_of_memory(error);
		if (s->options.mode == SUPERVISOR_CLUSTER && dp_now_ms() > until_ms)
			return -EAGAIN;
	}
	s->is_unfinished = false;
	if (!s->has_new_servers || !s->checks)
		return 0;
	s->has_new_servers = false;
	s->generation++;
	review_follow(s);
	return set_checks(s, error);
}

int supervisor_wait_ms(const struct supervisor *s)
{
	if (!s->is_unfinished)
		return -1;
	if (resolver_is_pending(s->resolver) && dp_now_ms() < s->names_due_ms)
		return PENDING_MS;
	return 1;
}

static void await_names(struct supervisor *s)
{
	while (resolver_is_pending(s->resolver)) {
		poll(&(struct pollfd){.fd = resolver_fd(s->resolver), .events = POLLIN}, 1, PENDING_MS);
		supervisor_take_answers(s);
	}
}

int supervisor_follow(struct supervisor *s, const struct mesh *configured, struct error *error)
{
	int err = arrange(s, configured);

	if (!err)
		err = take_services(s, configured);
	if (!err)
		err = resolver_set(s->resolver, s->mesh, false);
	if (err)
		return out_of_memory(error);
	if (s->lacks_checks)
		supervisor_refit(s);
	if (s->options.mode != SUPERVISOR_CLUSTER)
		await_names(s);
	return supervisor_advance(s, error);
}

int supervisor_follow_changes(struct supervisor *s, const struct mesh *configured, const struct supervisor_changes *changes,
			      struct error *error)
{
	for (uint32_t i = 0; i < changes->count; i++) {
		const struct static_service *service = &configured->services[changes->services[i]];
		const bool checks_use_weights = service->check && service->check->quorum;

		if (changes->has_new_members || checks_use_weights)
			s->has_new_servers = true;
		if (supervised_take(s, changes->services[i], service))
			return out_of_memory(error);
	}
	return supervisor_advance(s, error);
}

/* The stored overrides follow, so that a later configuration cannot revive one. */
void supervisor_settle(struct supervisor *s)
{
	const size_t count = s->overrides.count;

	s->names_due_ms = 0;
	(void)resolver_set(s->resolver, s->mesh, true); /* it has all these names */
	overrides_apply(&s->overrides, s->mesh);
	if (s->overrides.count != count)
		supervisor_store_overrides(s);
}
