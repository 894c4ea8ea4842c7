// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/service/image.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/image/reference.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/spec.h"

#define IMAGE "TaskTemplate.ContainerSpec.Image"

static json_t *platforms_of(const json_t *distribution)
{
	json_t *platforms = json_array(), *platform;
	size_t i;

	json_array_foreach (json_object_get(distribution, "Platforms"), i, platform)
		json_array_append_new(
		    platforms, json_pack("{so so}", "Architecture",
					 json_string(json_text(platform, "architecture") ?: ""),
					 "OS", json_string(json_text(platform, "os") ?: "")));
	return platforms;
}

void service_resolve_image(struct cli *cli, json_t *spec, bool ask, char **warning)
{
	char image[REFERENCE_TEXT];
	struct reference reference;
	AUTO_JSON json_t *distribution = NULL, *platforms = NULL;
	const char *digest;

	*warning = NULL;
	if (reference_parse(json_string_value(spec_get(spec, IMAGE)) ?: "", &reference, NULL))
		return; /* the server says what is wrong with it */
	reference_familiar(&reference, image);
	spec_set_new(spec, IMAGE, json_string(image));
	if (!ask)
		return;
	if (api_get(cli->api, NULL, &distribution, "distribution", image, "json")) {
		if (asprintf(warning,
			     "image %s could not be accessed on a registry to record\n"
			     "its digest. Each node will access %s independently,\n"
			     "possibly leading to different nodes running different\nversions of "
			     "the image.\n",
			     image, image) < 0)
			*warning = NULL;
		return;
	}
	digest = json_text(json_object_get(distribution, "Descriptor"), "digest");
	if (digest && !*reference.digest.text)
		spec_set_new(spec, IMAGE, json_sprintf("%s@%s", image, digest));
	platforms = platforms_of(distribution);
	if (json_array_size(platforms))
		spec_keep(spec, "TaskTemplate.Placement.Platforms", platforms);
}
