// SPDX-License-Identifier: BSD-2-Clause
/* A handle's page for Prometheus. */
#include <errno.h>

#include "agent/library/fairlead-agent.h"
#include "agent/metrics/process.h"
#include "agent/static/agent.h"
#include "control/base/cleanup.h"
#include "dataplane/library/handle.h"

int fairlead_agent_metrics(struct fairlead *lb, unsigned int flags, const char **text)
{
	LIBRARY_CALL(lb);
	struct error error;
	size_t length = 0;
	FILE *page;

	if (!text || flags > FAIRLEAD_NO_HISTOGRAMS)
		return library_refuse(-EINVAL, "give a place for the text, and no flag but FAIRLEAD_NO_HISTOGRAMS");
	if (library_check_attached(lb))
		return -ENODATA;
	if (!lb->agent)
		return library_refuse(-EOPNOTSUPP, "in process there is no such page; use fairlead_backend_counters()");
	if (lb->agent->has_new_names && agent_write_names(lb, &error))
		return library_fail(&error);
	free(steal_ptr(&lb->agent->page));
	page = open_memstream(&lb->agent->page, &length);
	if (!page)
		return library_out_of_memory();
	library_enter(lb);
	process_print(NULL, page);
	if (flags & FAIRLEAD_NO_HISTOGRAMS)
		data_plane_print_brief(&lb->agent->metrics, page);
	else
		data_plane_print(&lb->agent->metrics, page);
	library_leave(lb);
	if (fclose(page))
		return library_out_of_memory();
	*text = lb->agent->page;
	return (int)length;
}
