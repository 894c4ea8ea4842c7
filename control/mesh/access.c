/* SPDX-License-Identifier: BSD-2-Clause */
/* Who may reach a service's ports: its label, as nodes are told of it. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/mesh/state.h"
#include "lbtables/rules/access.h"

static const char *label_of(const Fl__ServiceSpec *spec)
{
	for (size_t i = 0; spec && i < spec->n_labels; i++)
		if (strcmp(spec->labels[i]->key, ACCESS_LABEL) == 0)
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

int mesh_access_take(struct mesh_service *service, const Fl__Service *from)
{
	const char *label = from ? label_of(from->spec) : NULL;
	struct access_range *ranges = NULL;
	size_t count = 0;
	int rc;

	if (!from) /* its last tasks are for whom it was */
		return 0;
	if (!label)
		return take(service, NULL, 0);
	rc = access_list_parse(label, &ranges, &count, NULL);
	if (rc == -ENOMEM)
		return rc;
	if (rc) {
		/* A manager of a release before has taken it unread. It was to keep somebody out:
		 * nobody is let in, as 0.0.0.0 is no client. */
		ranges = calloc(1, sizeof(*ranges));
		count = 1;
	}
	return ranges ? take(service, ranges, count) : -ENOMEM;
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
