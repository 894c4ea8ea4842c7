/* SPDX-License-Identifier: BSD-2-Clause */
/* How much room things take: docker ps -s, system df. */
#include <fts.h>
#include <stdio.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/internal.h"

json_int_t disk_usage(const char *folder)
{
	char *const paths[] = {(char *)folder, NULL};
	FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_XDEV | FTS_NOCHDIR, NULL);
	json_int_t sum = 0;
	const FTSENT *entry;

	while (tree && (entry = fts_read(tree))) {
		if (entry->fts_info == FTS_F)
			sum += entry->fts_statp->st_size;
	}
	if (tree)
		fts_close(tree);
	return sum;
}

/* Each has its folder in "Folder", which is taken away. */
void local_fill_sizes(json_t *list)
{
	json_t *container;
	size_t i;

	json_array_foreach (list, i, container) {
		const char *folder = json_text(container, "Folder");
		const json_int_t own = folder ? disk_usage(folder) : 0;
		if (own)
			json_object_set_new(container, "SizeRw", json_integer(own));
		json_object_set_new(container, "SizeRootFs",
				    json_integer(json_number_or(container, "SizeRootFs", 0) + own));
		json_object_del(container, "Folder");
	}
}

void local_prepare_sizes(const struct local *local, json_t *list)
{
	json_t *shown;
	size_t i;

	json_array_foreach (list, i, shown) {
		const struct container *container =
		    runtime_find(local->options.runtime, json_text(shown, "Id"));
		struct container_view view;
		if (!container)
			continue;
		view = container_view(container);
		json_object_set_new(shown, "Folder", json_sprintf("%s/upper", view.folder));
		json_object_set_new(shown, "SizeRootFs",
				    json_integer(container_json_root_size(local, &view)));
	}
}

static void add_sizes(struct local_work *work)
{
	local_fill_sizes(work->input);
	work->reply = json_incref(work->input);
}

void local_add_sizes(struct local *local, struct api_request *request, json_t *list)
{
	local_prepare_sizes(local, list);
	local_work_start(&(struct local_work){
	    .local = local, .request = request, .input = list, .run = add_sizes});
}

/* Here docker says so if it has written nothing. */
static void add_own_sizes(struct local_work *work)
{
	json_t *shown = json_array_get(work->input, 0);

	local_fill_sizes(work->input);
	if (!json_object_get(shown, "SizeRw"))
		json_object_set_new(shown, "SizeRw", json_integer(0));
	work->reply = json_incref(shown);
}

void local_add_own_sizes(struct local *local, struct api_request *request, json_t *shown)
{
	json_t *list = json_pack("[o]", shown);

	local_prepare_sizes(local, list);
	local_work_start(&(struct local_work){
	    .local = local, .request = request, .input = list, .run = add_own_sizes});
}
