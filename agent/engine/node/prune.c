/* SPDX-License-Identifier: BSD-2-Clause */
/* What `docker ... prune --filter` says: label, label!, until, and of images dangling. */
#include "control/base/clock.h"
#include "control/base/moment.h"
#include "agent/engine/node/internal.h"

bool local_prune_filter_read(struct api_request *request, struct local_prune_filter *filter)
{
	static const char *const accepted[] = {"dangling", "label", "label!", "until", NULL};
	struct local_prune_filter made = {.until_ns = INT64_MAX};
	struct error error;
	const char *until;
	bool dangling;

	if (!local_filters(request, accepted, &made.terms))
		return false;
	until = api_filters_term(made.terms, "until", 0);
	if (api_filters_bool(made.terms, "dangling", true, &dangling, &error) < 0 ||
	    (until && moment_parse(until, clock_wall_ns(), &made.until_ns, &error) < 0)) {
		api_reply_problem(request, &error);
	} else {
		made.all = !dangling;
		*filter = made;
		return true;
	}
	api_filters_free(made.terms);
	return false;
}

void local_prune_filter_clear(struct local_prune_filter *filter)
{
	api_filters_free(filter->terms);
}

bool local_prune_fits(const struct local_prune_filter *filter, const json_t *labels,
		      int64_t created_ns)
{
	return local_filter_labels(filter->terms, "label", labels) &&
	       (!api_filters_count(filter->terms, "label!") ||
		!local_filter_labels(filter->terms, "label!", labels)) &&
	       created_ns < filter->until_ns;
}
