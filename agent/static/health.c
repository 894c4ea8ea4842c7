// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/health.h"

#include <errno.h>
#include <string.h>

#include "agent/static/health_keys.h"
#include "control/base/cleanup.h"

/* The commands stand at their enum check_role. */
static const char *const own_keys[MESH_HEALTH_OTHER_KEYS_MAX + 1] = {"also",        "notify_up",   "notify_down", "quorum_up",
								     "quorum_down", "notify_user", "quorum",      "hysteresis"};

/* Without a type, it changes single keys of base, which may be NULL. */
static int read_request(const struct json_place *place, const struct check_spec *base, bool is_first, struct check_spec *spec)
{
	unsigned int choice = CHECK_NONE;
	struct json_place type;
	int rc = 0;

	if (!json_is_object(place->value))
		return json_place_error(place, -EINVAL, "must be an object, such as {\"type\": \"tcp\"}");
	type = json_place_member(place, "type");
	if (base && !json_place_given(&type)) {
		memcpy(spec, base, sizeof(*spec));
	} else {
		rc = json_place_choice(&type, check_type_names, &choice);
		check_spec_init(spec, (enum check_type)choice);
	}
	if (base && !is_first)
		spec->timing = base->timing;
	spec->more = spec->quorum = spec->hysteresis = 0;
	return rc ?: mesh_health_read_keys(place, own_keys + (is_first ? 0 : MESH_HEALTH_OTHER_KEYS_MAX), spec);
}

static int read_also(const struct json_place *list, struct check_spec *all)
{
	size_t count = 0;
	int rc = json_place_array(list, 0, CHECK_REQUESTS_MAX - 1, &count);

	for (size_t i = 0; i < count && rc == 0; i++) {
		const struct json_place item = json_place_item(list, i);

		rc = read_request(&item, all, false, &all[++all->more]);
		if (rc == 0 && all[all->more].request.type == CHECK_NONE)
			rc = json_place_error(&item, -EINVAL, "checks nothing; remove it");
	}
	return rc;
}

/* Appends the specs of one role: the object's, or else those of `inherited`, which may be NULL. */
static int read_role(const struct json_place *object, enum check_role role, const struct check_spec *inherited,
		     struct check_spec *all)
{
	const struct json_place place = json_place_member(object, own_keys[role]);
	struct check_spec *command;

	if (!json_place_given(&place)) {
		for (uint32_t i = 1; inherited && role < CHECK_QUORUM_UP && i <= inherited->more; i++)
			if (inherited[i].role == role)
				memcpy(&all[++all->more], &inherited[i], sizeof(*all));
		return 0;
	}
	if (all->request.type == CHECK_NONE && role < CHECK_QUORUM_UP)
		return json_place_error(&place, -EINVAL,
					"does not apply to a check of type \"none\"; remove it, or change \"type\"");
	if (role == CHECK_REQUEST)
		return read_also(&place, all);
	command = &all[++all->more];
	check_spec_init(command, CHECK_COMMAND);
	command->role = role;
	command->timing.timeout_ms = CHECK_NOTICE_TIMEOUT_MS;
	all->quorum |= role >= CHECK_QUORUM_UP;
	return mesh_health_read_command(&place, command);
}

static int read_notify_user(const struct json_place *object, struct check_spec *all)
{
	const struct json_place user = json_place_member(object, "notify_user");
	int rc = 0;

	if (json_place_given(&user) && all[all->more].role == CHECK_REQUEST)
		return json_place_error(&user, -EINVAL, "no command would run as this user; add \"notify_down\" or the like");
	for (uint32_t i = 1; json_place_given(&user) && i <= all->more && rc == 0; i++)
		rc = all[i].role == CHECK_REQUEST ? 0 : mesh_health_read_user(&user, &all[i]);
	return rc;
}

static int read_quorum(const struct json_place *object, struct check_spec *spec)
{
	const struct json_place quorum = json_place_member(object, "quorum"), hysteresis = json_place_member(object, "hysteresis");
	int64_t weight = spec->quorum, margin = 0;
	int rc = 0;

	if (json_place_given(&quorum))
		rc = json_place_integer(&quorum, &(struct json_range){1, INT32_MAX, "a sum of weights", NULL}, &weight);
	if (rc == 0 && json_place_given(&hysteresis))
		rc = json_place_integer(
		    &hysteresis, &(struct json_range){0, (weight ?: 1) - 1, "a margin", ", which is below \"quorum\""}, &margin);
	spec->quorum = (uint32_t)weight;
	spec->hysteresis = (uint32_t)margin;
	return rc;
}

int mesh_health_read(const struct json_place *place, const struct check_spec *service, struct check_spec **spec)
{
	AUTO_FREE struct check_spec *all = NULL;
	int rc;

	*spec = NULL;
	if (!json_place_given(place))
		return 0;
	rc = json_place_room(place, CHECK_REQUESTS_MAX + CHECK_ROLES, sizeof(*all), (void *)&all)
		 ?: read_request(place, service, true, all);
	for (enum check_role role = CHECK_REQUEST; role < CHECK_ROLES && rc == 0; role++)
		rc = read_role(place, role, json_object_get(place->value, "type") ? NULL : service, all);
	if (rc == 0)
		rc = read_notify_user(place, all) ?: read_quorum(place, all);
	if (rc)
		return rc;
	*spec = realloc(all, (all->more + 1) * sizeof(*all)) ?: all;
	all = NULL;
	return 0;
}

int mesh_health_finish(const struct static_service *service, struct error *error)
{
	for (uint32_t i = 0; i <= service->backend_count; i++) {
		struct check_spec *all = i ? service->backends[i - 1].check : service->check;

		if (i && all && all->quorum)
			return error_set(error, -EINVAL,
					 "backends[%u].check: a quorum counts all servers; move its keys to the service's check",
					 i - 1);
		for (uint32_t part = 0; all && part <= all->more; part++)
			mesh_health_follow_proxy(service->server_options.flags & LB_POOL_PROXY, &all[part]);
	}
	return 0;
}
