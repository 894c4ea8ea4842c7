/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/show/resolve.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

const char *show_network(const struct show *show, uint32_t vni)
{
	static char numbers[4][24];
	static unsigned int next;
	const char *name = names_network(show->names, vni);
	char *text = numbers[next % 4];

	if (name)
		return name;
	next++;
	snprintf(text, sizeof(numbers[0]), "VNI %u", vni);
	return text;
}

static void read_cookie(void *context)
{
	if (overlay_view_cookie(context))
		*(uint64_t *)context = 0;
}

int asker_view_read(const struct known *known, const struct known_task *task,
		    struct asker_view *out, struct error *error)
{
	int rc;

	*out = (struct asker_view){0};
	rc = known_enter(known, task, read_cookie, &out->cookie);
	if (rc || !out->cookie)
		return error_set(error, rc ? rc : -EIO, "cannot enter the network of task %s: %s",
				 task->id, strerror(rc ? -rc : EIO));
	out->vni_count = overlay_view_asker(known->view, out->cookie, out->vnis);
	return 0;
}

/* How soon the network is asked; vni_count: not at all. */
static uint32_t turn_of(const struct asker_view *asker, uint32_t vni)
{
	uint32_t turn = 0;

	while (turn < asker->vni_count && asker->vnis[turn] != vni)
		turn++;
	return turn;
}

/* Of a name that several of its networks have, the task hears what the first says. */
static bool is_heard(const struct known *known, size_t at, const struct asker_view *asker)
{
	const struct known_name *name = &known->names[at];
	const uint32_t turn = turn_of(asker, name->vni);
	size_t other = at;

	while (other && !strcmp(known->names[other - 1].name, name->name))
		other--;
	for (; other < known->name_count && !strcmp(known->names[other].name, name->name); other++)
		if (turn_of(asker, known->names[other].vni) < turn)
			return false;
	return turn < asker->vni_count;
}

static bool is_virtual(const struct known *known, const struct known_name *name)
{
	const struct lb_endpoint_key key = {LB_VNI_BE(name->vni), name->addresses[0].s_addr};
	struct lb_endpoint endpoint;

	return name->address_count == 1 && overlay_view_endpoint(known->view, &key, &endpoint) &&
	       endpoint.kind == LB_ENDPOINT_VIP;
}

static void print_name(const struct show *show, const struct known *known,
		       const struct known_name *name)
{
	printf("%-45s %-20s", name->name, show_network(show, name->vni));
	if (name->address_count > KNOWN_ADDRESSES)
		printf(" %u addresses", name->address_count);
	for (uint32_t i = 0; i < name->address_count && name->address_count <= KNOWN_ADDRESSES; i++)
		printf(" %s", show_ip(name->addresses[i].s_addr));
	puts(!name->address_count ? " no task" : is_virtual(known, name) ? " (virtual IP)" : "");
}

static json_t *name_json(const struct show *show, const struct known *known,
			 const struct known_name *name)
{
	const bool virtual = is_virtual(known, name);
	json_t *addresses = json_array();

	for (uint32_t i = 0; i < name->address_count && name->address_count <= KNOWN_ADDRESSES; i++)
		json_array_append_new(addresses, json_string(show_ip(name->addresses[i].s_addr)));
	return json_pack("{s:s,s:s?,s:I,s:b,s:I,s:o}", "name", name->name, "network",
			 names_network(show->names, name->vni), "vni", (json_int_t)name->vni,
			 "virtual_ip", virtual, "address_count", (json_int_t)name->address_count,
			 "addresses", addresses);
}

int show_names(const struct show *show, const struct known *known, const char *task)
{
	const struct known_task *found = NULL;
	struct asker_view asker = {0};
	struct error error = {0};
	json_t *all;

	if (task) {
		found = known_task(known, task, &error);
		if (!found || asker_view_read(known, found, &asker, &error)) {
			fprintf(stderr, "fairlead: %s\n", error.message);
			return 1;
		}
	}
	all = json_array();
	if (!show->json)
		printf("%-45s %-20s %s\n", "NAME", "NETWORK", "ADDRESSES");
	for (size_t i = 0; i < known->name_count; i++) {
		if (found && !is_heard(known, i, &asker))
			continue;
		if (!show_takes_row(show))
			break;
		if (show->json)
			json_array_append_new(all, name_json(show, known, &known->names[i]));
		else
			print_name(show, known, &known->names[i]);
	}
	if (show->json)
		return show_json(all);
	json_decref(all);
	return 0;
}
