/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * What a client says of platforms: since API 1.48 images may be there for several, and it names
 * those that it means. Here an image is for one.
 */
#include "agent/image/platform.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/internal.h"

bool local_platform_read(struct api_request *request, const char *text, struct platform *out)
{
	AUTO_JSON json_t *json = json_loads(text, 0, NULL);

	*out = platform_of_json(json);
	if (!out->os[0])
		api_reply_error(request, 400,
				"failed to parse platform: %.100s is not JSON like "
				"{\"os\":\"linux\",\"architecture\":\"amd64\"}",
				text);
	return out->os[0] != '\0';
}

/* False: it was answered. */
static bool check(struct api_request *request, const char *text, const json_t *image)
{
	const struct platform own = platform_of_image(image);
	struct platform wanted;
	char shown[PLATFORM_TEXT];

	if (!local_platform_read(request, text, &wanted))
		return false;
	if (platform_fit(&own, &wanted))
		return true;
	platform_text(&wanted, shown);
	api_reply_error(request, 404,
			"image with reference %s was found but does not provide the specified "
			"platform (%s)",
			api_request_param(request, "name"), shown);
	return false;
}

bool local_platform_fits(struct api_request *request, const char *field, unsigned since,
			 const json_t *image)
{
	const char *text;

	for (size_t i = 0; image && api_request_speaks(request, since) &&
			   (text = api_query_get_nth(api_request_query(request), field, i));
	     i++)
		if (*text && !check(request, text, image))
			return false;
	return true;
}
