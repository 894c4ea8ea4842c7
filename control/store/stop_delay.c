/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/store/stop_delay.h"

#include <errno.h>
#include <string.h>

#include "control/base/duration.h"
#include "control/base/nanoseconds.h"

static const char *find_label(Fl__KeyValue *const *labels, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (labels[i]->key && strcmp(labels[i]->key, STOP_DELAY_LABEL) == 0)
			return labels[i]->value ? labels[i]->value : "";
	return NULL;
}

int32_t stop_delay_of(const Fl__ServiceSpec *spec)
{
	const char *text = spec ? find_label(spec->labels, spec->n_labels) : NULL;
	struct error error;
	int64_t ns;

	if (!text || duration_parse(text, &ns, &error) || ns < 0 || ns > STOP_DELAY_MS_MAX * NS_PER_MS)
		return -1;
	return (int32_t)(ns / NS_PER_MS);
}

int stop_delay_check(const Fl__ServiceSpec *spec, struct error *error)
{
	const Fl__ContainerSpec *container = spec->task_template->container_spec;
	const char *text = find_label(spec->labels, spec->n_labels);

	if (container && find_label(container->labels, container->n_labels))
		return error_set(error, -EINVAL,
				 STOP_DELAY_LABEL " is a label of the service, not of its containers: "
						  "use --label, or deploy.labels in a Compose file");
	if (text && stop_delay_of(spec) < 0)
		return error_set(error, -EINVAL,
				 "label " STOP_DELAY_LABEL ": \"%.64s\" is not a duration from 0s to 5m, "
				 "such as 20s",
				 text);
	return 0;
}
