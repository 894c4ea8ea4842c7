// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/departed.h"

#include "agent/mesh/server_list.h"
#include "agent/supervisor/overrides.h"
#include "dataplane/library/handle.h"

static bool is_departed(const struct server_row *row, const char *service, const struct host_port *at)
{
	if (row->entry.state != LB_SERVER_REMOVED)
		return false;
	if (service && strcmp(row->service, service) != 0)
		return false;
	return overrides_means(at, row->name);
}

uint64_t departed_connections(const struct fairlead *lb, const char *const *words, size_t count)
{
	const struct dp_options *options = &lb->dp_options;
	const char *service = count > 2 ? words[1] : NULL;
	struct server_list list = {0};
	struct dp_view *view;
	struct names *names;
	struct host_port at;
	uint64_t open = 0;

	if (!host_port_parse(words[count - 1], &at))
		return 0;
	if (dp_view_open(options->pin_dir, options->run_dir, &view, NULL))
		return 0;
	names = names_load(options->run_dir);
	if (!server_list_read(&list, view, names, options->run_dir))
		for (uint32_t i = 0; i < list.count; i++)
			if (is_departed(&list.rows[i], service, &at))
				open += list.rows[i].active;
	server_list_free(&list);
	names_free(names);
	dp_view_close(view);
	return open;
}
