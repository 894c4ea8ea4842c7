// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/uses.h"

#include <errno.h>

#include "agent/mesh/server_list.h"
#include "agent/static/agent.h"
#include "agent/supervisor/overrides.h"
#include "dataplane/library/handle.h"

struct tally {
	struct server_list list;
	struct uses *uses;
};

static uint64_t uses_of(const struct server_list *list, const struct static_service *s, const struct static_backend *b)
{
	for (const struct server_row *row = list->rows; row < list->rows + list->count; row++) {
		if (lb_server_is_removed(row->entry.state) || strcmp(row->service, s->name) != 0)
			continue;
		if (ip_address_equals(row->address, b->address) && ntohs(row->entry.port_be) == b->port)
			return row->uses;
	}
	return 0;
}

/* An entry without an address stands for all servers of its name. */
static int add_listed(void *context, const struct static_service *s, const struct static_backend *entry, struct error *error)
{
	struct tally *tally = context;

	if (!s->has_servers)
		return error_set(error, -EINVAL, "only a server's connections can be awaited; see: fairlead flows");
	for (const struct static_backend *b = s->backends; b < s->backends + s->backend_count; b++)
		if (ip_address_is_set(entry->address) ? b == entry : b->name == entry->name)
			tally->uses->listed += uses_of(&tally->list, s, b);
	return 0;
}

static void add_departed(struct tally *tally, const char *service, const char *server)
{
	struct host_port at;

	if (!host_port_parse(server, &at))
		return;
	for (const struct server_row *row = tally->list.rows; row < tally->list.rows + tally->list.count; row++) {
		if (!lb_server_is_removed(row->entry.state) || (service && strcmp(row->service, service) != 0))
			continue;
		if (overrides_means(&at, row->name))
			tally->uses->departed += row->uses;
	}
}

static int add_all(struct fairlead *lb, struct tally *tally, const char *service, const char *server, struct error *error)
{
	const int err = overrides_select(supervisor_mesh(agent_supervisor(lb)), service, server, add_listed, tally, error);

	add_departed(tally, service, server);
	return err == -ENOENT ? 0 : err;
}

int uses_count(struct fairlead *lb, const char *const *words, size_t count, struct uses *uses, struct error *error)
{
	const struct dp_options *options = &lb->dp_options;
	struct tally tally = {.uses = uses};
	struct dp_view *view;
	struct names *names;
	int err;

	*uses = (struct uses){0};
	err = dp_view_open(options->pin_dir, options->run_dir, &view, error);
	if (err)
		return err;
	names = names_load(options->run_dir);
	if (server_list_read(&tally.list, view, names, options->run_dir) || server_list_count_uses(&tally.list, view))
		err = error_set(error, -ENOMEM, "out of memory");
	else
		err = add_all(lb, &tally, count > 2 ? words[1] : NULL, words[count - 1], error);
	server_list_free(&tally.list);
	names_free(names);
	dp_view_close(view);
	return err;
}
