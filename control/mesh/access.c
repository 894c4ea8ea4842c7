/* SPDX-License-Identifier: BSD-2-Clause */
/* Who may reach a service's ports: its labels, as nodes are told of it. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/mesh/state.h"
#include "lbtables/rules/access.h"

static const char *label_of(const Fl__ServiceSpec *spec, const char *key)
{
	for (size_t i = 0; spec && i < spec->n_labels; i++)
		if (strcmp(spec->labels[i]->key, key) == 0)
			return spec->labels[i]->value ? spec->labels[i]->value : "";
	return NULL;
}

static int take(struct mesh_service *service, struct access_range *ranges, size_t count)
{
	if (count == service->allowed_count &&
	    (!count || memcmp(ranges, service->allowed, count * sizeof(*ranges)) == 0)) {
		free(ranges);
		return 0;
	}
	free(service->allowed);
	service->allowed = ranges;
	service->allowed_count = count;
	return 1;
}

/* Without the label the list stays empty. */
static int read_label(const Fl__ServiceSpec *spec, const char *key, struct access_range **ranges, size_t *count)
{
	const char *label = label_of(spec, key);

	return label ? access_list_parse(label, ranges, count, NULL) : 0;
}

static int read_labels(const Fl__ServiceSpec *spec, struct access_range **ranges, size_t *count)
{
	AUTO_FREE struct access_range *allowed = NULL, *denied = NULL;
	size_t allowed_count = 0, denied_count = 0;
	int rc = read_label(spec, ACCESS_LABEL, &allowed, &allowed_count);

	if (!rc)
		rc = read_label(spec, ACCESS_DENY_LABEL, &denied, &denied_count);
	if (rc)
		return rc;
	if (denied_count)
		return access_subtract((struct access_list){allowed, allowed_count}, (struct access_list){denied, denied_count},
				       ranges, count);
	*ranges = steal_ptr(&allowed);
	*count = allowed_count;
	return 0;
}

int mesh_access_take(struct mesh_service *service, const Fl__Service *from)
{
	struct access_range *ranges;
	size_t count;
	int rc;

	if (!from) /* its last tasks are for whom it was */
		return 0;
	rc = read_labels(from->spec, &ranges, &count);
	if (!rc)
		return take(service, ranges, count);
	/* A manager of a release before has taken a label unread. It was to keep somebody out, so nobody is let in. */
	ranges = rc == -ENOMEM ? NULL : malloc(sizeof(*ranges));
	if (!ranges)
		return -ENOMEM;
	*ranges = ACCESS_NOBODY;
	return take(service, ranges, 1);
}

int mesh_access_inherit(struct mesh_service *service, const Fl__MeshService *from)
{
	const struct access_wire wire = ACCESS_WIRE_OF(from);
	const size_t count = access_wire_count(&wire);
	struct access_range *ranges = calloc(count + 1, sizeof(*ranges));

	if (!ranges)
		return -ENOMEM;
	for (size_t i = 0; i < count; i++)
		ranges[i] = access_wire_range(&wire, i);
	take(service, ranges, count);
	return 0;
}
