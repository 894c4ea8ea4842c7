/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/show/tasks.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/network/network.h"
#include "control/base/cleanup.h"
#include "control/base/netns.h"
#include "lbtables/array.h"

enum { SHORT_ID = 12, ID_BEGINNING_MIN = 3 };

/* -- what is there ---------------------------------------------------------------------------- */

static int take_name(void *context, const struct dp_name *name)
{
	struct known *known = context;
	struct known_name *to;

	if (!ARRAY_ROOM(known->names, known->name_count))
		return -ENOMEM;
	to = &known->names[known->name_count++];
	*to = (struct known_name){.vni = name->vni, .address_count = name->address_count};
	snprintf(to->name, sizeof(to->name), "%s", name->name);
	for (uint32_t i = 0; name->addresses && i < name->address_count && i < KNOWN_ADDRESSES; i++)
		to->addresses[i] = name->addresses[i];
	return 0;
}

static int compare_names(const void *a, const void *b)
{
	const struct known_name *left = a, *right = b;
	const int order = strcmp(left->name, right->name);

	return order ? order : (left->vni > right->vni) - (left->vni < right->vni);
}

static void find_links(const struct overlay_view *view, struct known_task *task)
{
	for (unsigned int i = 0; i < TASK_LINKS_MAX; i++) {
		struct task_link *link = &task->links[task->link_count];
		struct lb_link found;

		network_interface(task->id, i, link->interface);
		link->ifindex = if_nametoindex(link->interface);
		if (!link->ifindex || !overlay_view_link(view, link->ifindex, &found))
			continue;
		link->vni = ntohl(found.vni_be) >> 8;
		link->address.s_addr = found.addr_be;
		task->link_count++;
	}
}

static int read_tasks(struct known *known)
{
	AUTO_DIR DIR *folder = opendir(known->namespaces);
	const struct dirent *entry;

	if (!folder)
		return errno == ENOENT ? 0 : -errno;
	while ((entry = readdir(folder))) {
		struct known_task *tasks;

		if (*entry->d_name == '.')
			continue;
		if (!ARRAY_ADD(known->tasks, known->task_count, (struct known_task){0}))
			return -ENOMEM;
		tasks = &known->tasks[known->task_count - 1];
		snprintf(tasks->id, sizeof(tasks->id), "%s", entry->d_name);
		find_links(known->view, tasks);
	}
	return 0;
}

int known_read(struct known *known, const struct overlay_view *view, const char *run_dir)
{
	int rc;

	*known = (struct known){.view = view};
	snprintf(known->namespaces, sizeof(known->namespaces), "%s/netns", run_dir);
	rc = overlay_view_names(view, take_name, known);
	rc = rc ? rc : read_tasks(known);
	if (rc)
		known_free(known);
	else if (known->name_count)
		qsort(known->names, known->name_count, sizeof(*known->names), compare_names);
	return rc;
}

void known_free(struct known *known)
{
	free(known->names);
	free(known->tasks);
	*known = (struct known){0};
}

/* -- which one is meant ----------------------------------------------------------------------- */

static bool is_at(const struct known_task *task, uint32_t vni, struct in_addr address)
{
	for (uint32_t i = 0; i < task->link_count; i++)
		if (task->links[i].vni == vni && task->links[i].address.s_addr == address.s_addr)
			return true;
	return false;
}

/* "web.1" is web.1.ID, and a container's ID is known by its beginning. */
static bool means(const char *text, const char *name)
{
	const size_t length = strlen(text);

	if (!strncasecmp(text, name, length))
		return !name[length] || name[length] == '.';
	return length > SHORT_ID && strlen(name) == SHORT_ID && !strncasecmp(text, name, SHORT_ID);
}

static bool is_meant(const struct known *known, const struct known_task *task, const char *text)
{
	const size_t length = strlen(text);

	if (length >= ID_BEGINNING_MIN && !strncmp(task->id, text, length))
		return true;
	for (size_t i = 0; i < known->name_count; i++) {
		const struct known_name *name = &known->names[i];

		if (name->address_count == 1 && means(text, name->name) &&
		    is_at(task, name->vni, name->addresses[0]))
			return true;
	}
	return false;
}

const struct known_task *known_task(const struct known *known, const char *text,
				    struct error *error)
{
	const struct known_task *found = NULL;

	for (size_t i = 0; *text && i < known->task_count; i++) {
		if (!is_meant(known, &known->tasks[i], text))
			continue;
		if (found) {
			error_set(error, -EINVAL,
				  "%s is more than one task of this node: %s, %s; say its ID", text,
				  found->id, known->tasks[i].id);
			return NULL;
		}
		found = &known->tasks[i];
	}
	if (!found)
		error_set(error, -ENOENT,
			  "no such task on this node: %s (`docker ps` lists its containers)", text);
	return found;
}

/* The longest: it has the service's name, the slot and the ID. */
const char *known_title(const struct known *known, uint32_t vni, struct in_addr address)
{
	const char *best = NULL;

	for (size_t i = 0; i < known->name_count; i++) {
		const struct known_name *name = &known->names[i];

		if (name->address_count == 1 && name->vni == vni &&
		    name->addresses[0].s_addr == address.s_addr &&
		    (!best || strlen(name->name) > strlen(best)))
			best = name->name;
	}
	return best;
}

int known_enter(const struct known *known, const struct known_task *task,
		void (*run)(void *context), void *context)
{
	char path[PATH_MAX + NAME_MAX + 2];

	snprintf(path, sizeof(path), "%s/%s", known->namespaces, task->id);
	AUTO_FD int inside = open(path, O_RDONLY | O_CLOEXEC);
	AUTO_NETNS int home = inside < 0 ? -1 : netns_enter(inside);
	if (home < 0)
		return -errno;
	run(context);
	return 0;
}
