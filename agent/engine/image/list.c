/* SPDX-License-Identifier: BSD-2-Clause */
/* Images as lists have them, which depends on the client: it asks for some things, and is used to
 * others. */
#include "control/base/json_auto.h"
#include "agent/engine/node/internal.h"

static void count_one(void *arg, struct container *container)
{
	json_t *counts = arg;
	const char *image = container_view(container).record->image.text;

	json_object_set_new(counts, image, json_integer(json_number_or(counts, image, 0) + 1));
}

void local_count_containers(const struct local *local, json_t *images)
{
	AUTO_JSON json_t *counts = json_object();
	json_t *image;
	size_t i;

	runtime_each(local->options.runtime, count_one, counts);
	json_array_foreach (images, i, image)
		json_object_set_new(
		    image, "Containers",
		    json_integer(json_number_or(counts, json_text(image, "Id"), 0)));
}

json_t *local_list_images(const struct local *local, const struct api_request *request)
{
	const bool shared = api_request_speaks(request, 42) &&
			    api_query_bool(api_request_query(request), "shared-size", false);
	AUTO_JSON json_t *usage = shared ? image_store_disk_usage(local->options.images) : NULL;
	json_t *list = shared ? json_incref(json_object_get(usage, "Images"))
			      : image_store_list(local->options.images);

	if (api_request_speaks(request, 51))
		local_count_containers(local, list);
	return list;
}

json_t *local_name_images(const struct api_request *request, json_t *images)
{
	json_t *image;
	size_t i;

	json_array_foreach (images, i, image) {
		if (api_request_speaks(request, 43) ||
		    json_array_size(json_object_get(image, "RepoTags")) ||
		    json_array_size(json_object_get(image, "RepoDigests")))
			continue;
		json_object_set_new(image, "RepoTags", json_pack("[s]", "<none>:<none>"));
		json_object_set_new(image, "RepoDigests", json_pack("[s]", "<none>@<none>"));
	}
	return images;
}
