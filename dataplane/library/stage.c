// SPDX-License-Identifier: BSD-2-Clause
/* The staged mesh. It begins as a copy of the committed one that shares the services' arrays, which never change. */
#include <errno.h>
#include <search.h>
#include <stdlib.h>

#include "dataplane/library/entries.h"
#include "dataplane/library/handle.h"

struct name {
	char text[MESH_NAME_MAX]; /* first, so that a string serves as the key */
	uint32_t index;
};

static int compare_names(const void *a, const void *b)
{
	return strcmp(a, b);
}

static struct name *find_name(const struct fairlead *lb, const char *text)
{
	struct name *const *found = (struct name *const *)tfind(text, &lb->names, compare_names);

	return found ? *found : NULL;
}

static bool add_name(struct fairlead *lb, const struct static_service *service, uint32_t index)
{
	struct name *name = malloc(sizeof(*name));

	if (name) {
		memcpy(name->text, service->name, sizeof(name->text));
		name->index = index;
	}
	if (name && tsearch(name, &lb->names, compare_names))
		return true;
	free(name);
	return false;
}

void library_forget_names(struct fairlead *lb)
{
	tdestroy(lb->names, free);
	lb->names = NULL;
}

static bool index_names(struct fairlead *lb, const struct mesh *mesh)
{
	for (uint32_t i = 0, missing = lb->names ? 0 : mesh->service_count; i < missing; i++) {
		if (!add_name(lb, &mesh->services[i], i)) {
			library_forget_names(lb);
			return false;
		}
	}
	return true;
}

const struct static_service *library_committed_service(struct fairlead *lb, const char *text)
{
	const struct static_service *service = NULL;
	const struct name *name;

	if (text && (lb->staged || !index_names(lb, lb->committed)))
		service = mesh_find_service(lb->committed, text);
	else if (text && (name = find_name(lb, text)))
		service = &lb->committed->services[name->index];
	if (!service)
		library_refuse(-ENOENT, "no committed service is called \"%.70s\"", text ? text : "");
	return service;
}

const struct static_service *library_newest_service(struct fairlead *lb, const char *text)
{
	const struct name *name = text && index_names(lb, library_newest(lb)) ? find_name(lb, text) : NULL;
	const struct static_service *service = name   ? &library_newest(lb)->services[name->index]
					       : text ? mesh_find_service(library_newest(lb), text)
						      : NULL;

	if (!service)
		library_refuse(-ENOENT, "no staged service is called \"%.70s\"", text ? text : "");
	return service;
}

/* After a few changes the old mesh catches up, which is quicker than the next copy. */
void library_promote(struct fairlead *lb)
{
	struct mesh *old = lb->committed;

	lb->committed = lb->staged;
	lb->staged = NULL;
	if (lb->changes.all) {
		mesh_free(old);
		return;
	}
	for (const uint32_t *i = lb->changes.services; i < lb->changes.services + lb->changes.count; i++) {
		mesh_service_release(&old->services[*i]);
		old->services[*i] = lb->committed->services[*i];
		++*old->services[*i].owners;
	}
	lb->spare = old;
}

/* NULL: no memory. */
static struct mesh *stage(struct fairlead *lb)
{
	if (!lb->staged) {
		lb->staged = lb->spare ?: mesh_copy(lb->committed);
		lb->spare = NULL;
		lb->service_room = lb->committed->service_count;
		lb->unchecked = lb->staged && !lb->has_committed;
		lb->changes = (struct library_changes){.all = !lb->has_committed};
	}
	return lb->staged && index_names(lb, lb->staged) ? lb->staged : NULL;
}

int fairlead_settings_set(struct fairlead *lb, const struct fairlead_settings *settings)
{
	LIBRARY_CALL(lb);
	struct mesh *mesh = stage(lb), next;
	int err;

	if (!mesh)
		return library_out_of_memory();
	next = *mesh;
	next.vips = NULL;
	next.vip_count = 0;
	next.vips6 = (struct mesh_addresses6){0};
	err = entries_read_settings(settings, &next);
	free(err ? next.vips : mesh->vips);
	free(err ? next.vips6.at : mesh->vips6.at);
	if (err)
		return err;
	*mesh = next;
	lb->unchecked = lb->changes.all = true;
	return 0;
}

int library_file_set(struct fairlead *lb, const struct mesh *file, const struct access_rules *rules)
{
	struct mesh *mesh = stage(lb);

	if (!mesh)
		return library_out_of_memory();
	memcpy(mesh->name, file->name, sizeof(mesh->name));
	mesh->flows_max = file->flows_max;
	mesh->slots_max = file->slots_max;
	mesh->backends_max = file->backends_max;
	mesh->rules = *rules;
	lb->changes.all = true;
	return 0;
}

static void *copy_of(const void *items, size_t count, size_t size)
{
	void *copy = calloc(count + 1, size);

	if (copy && count)
		memcpy(copy, items, count * size);
	return copy;
}

/* Gives the service arrays of its own, with the same contents. */
static bool unshare_service(struct static_service *service)
{
	struct static_service own = *service;

	if (*service->owners == 1)
		return true;
	own.ports = copy_of(own.ports, own.port_count, sizeof(*own.ports));
	own.backends = copy_of(own.backends, own.backend_count, sizeof(*own.backends));
	own.allowed = copy_of(own.allowed, own.allowed_count, sizeof(*own.allowed));
	own.denied = copy_of(own.denied, own.denied_count, sizeof(*own.denied));
	own.admitted = copy_of(own.admitted, own.admitted_count, sizeof(*own.admitted));
	own.sources = copy_of(own.sources, own.source_count, sizeof(*own.sources));
	own.owners = copy_of(&(uint32_t){1}, 1, sizeof(*own.owners));
	if (!own.ports || !own.backends || !own.allowed || !own.denied || !own.admitted || !own.sources || !own.owners) {
		own.backend_count = 0;
		mesh_service_release(&own);
		return false;
	}
	mesh_service_release(service);
	*service = own;
	return true;
}

/* moves: each old node's new index. All that can fail comes first, so that a failure changes nothing. */
static int renumber_backends(struct mesh *mesh, const uint32_t *moves)
{
	for (struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		for (uint32_t i = 0; !s->has_servers && i < s->backend_count; i++) {
			const uint32_t node = s->backends[i].node;

			if (moves[node] == MESH_NO_NODE)
				return library_refuse(-EBUSY,
						      "nodes: the list lacks %s, on which service %s has a backend; set or remove "
						      "that service first",
						      mesh->nodes[node].name, s->name);
			if (moves[node] != node && !unshare_service(s))
				return library_out_of_memory();
		}
	}
	for (struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		for (uint32_t i = 0; !s->has_servers && i < s->backend_count; i++)
			s->backends[i].node = moves[s->backends[i].node];
	return 0;
}

static int replace_nodes(struct mesh *mesh, struct static_node *nodes, uint32_t count, const char *self)
{
	const uint32_t own = self ? entries_find_node(nodes, count, self) : 0;
	uint32_t *moves;
	int err;

	if (own == MESH_NO_NODE)
		return library_refuse(-EINVAL, "self: no node is called \"%.70s\"", self);
	if (!self && count > 1)
		return library_refuse(-EINVAL, "self: missing; say which of the nodes this machine is");
	moves = calloc(mesh->node_count + 1, sizeof(*moves));
	if (!moves)
		return library_out_of_memory();
	for (uint32_t i = 0; i < mesh->node_count; i++)
		moves[i] = i < count && !strcmp(nodes[i].name, mesh->nodes[i].name)
			       ? i
			       : entries_find_node(nodes, count, mesh->nodes[i].name);
	err = renumber_backends(mesh, moves);
	free(moves);
	if (err)
		return err;
	mesh_nodes_free(mesh->nodes, mesh->node_count);
	mesh->nodes = nodes;
	mesh->node_count = count;
	mesh->self = own;
	return 0;
}

int fairlead_nodes_set(struct fairlead *lb, const struct fairlead_node *nodes, size_t count, const char *self)
{
	LIBRARY_CALL(lb);
	struct static_node *read;
	int err = 0;

	if (count > MESH_NODES_MAX)
		return library_refuse(-EINVAL, "nodes: has %zu elements; the limit is %d", count, MESH_NODES_MAX);
	read = stage(lb) ? calloc(count + 1, sizeof(*read)) : NULL;
	if (!read)
		return library_out_of_memory();
	for (size_t i = 0; i < count && !err; i++)
		err = entries_read_node(nodes, i, &read[i]);
	if (!err)
		err = replace_nodes(lb->staged, read, (uint32_t)count, self);
	if (err)
		mesh_nodes_free(read, (uint32_t)count);
	lb->unchecked |= !err;
	lb->changes.all |= !err;
	return err;
}

static bool is_same_text(const char *a, const char *b)
{
	return a && b ? !strcmp(a, b) : a == b;
}

/* The rules need not see a new weight or state, except that a namespace without an interface is down. Padding is zero in both. */
static bool is_same_backend(const struct static_backend *a, const struct static_backend *b, bool for_rules)
{
	struct static_backend like;

	memcpy(&like, a, sizeof(like));
	like.check = b->check;
	like.check_text = b->check_text;
	like.name = b->name;
	if (for_rules) {
		like.weight = like.file_weight = b->weight;
		like.failed = b->failed;
		like.is_pending = b->is_pending;
		like.is_closed = b->is_closed;
	}
	if (for_rules && (a->node == MESH_NO_NODE || *a->interface))
		like.state = like.file_state = b->state;
	// NOLINTNEXTLINE(*-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c)
	return !memcmp(&like, b, sizeof(like)) && is_same_text(a->check_text, b->check_text) && is_same_text(a->name, b->name);
}

static bool has_same_backends(const struct static_service *a, const struct static_service *b, bool for_rules)
{
	bool is_same = a->backend_count == b->backend_count;

	for (uint32_t i = 0; is_same && i < a->backend_count; i++)
		is_same = is_same_backend(&a->backends[i], &b->backends[i], for_rules);
	return is_same;
}

/* All but the backends. */
static bool has_same_settings(const struct static_service *a, const struct static_service *b)
{
	return a->port_count == b->port_count && a->source_count == b->source_count && a->allowed_count == b->allowed_count &&
	       a->denied_count == b->denied_count && a->ring_size == b->ring_size && a->has_servers == b->has_servers &&
	       a->forward == b->forward && is_same_text(a->check_text, b->check_text) &&
	       !memcmp(&a->server_options, &b->server_options, sizeof(a->server_options)) &&
	       !memcmp(&a->balancing, &b->balancing, sizeof(a->balancing)) &&
	       !memcmp(a->ports, b->ports, a->port_count * sizeof(*a->ports)) &&
	       !memcmp(a->sources, b->sources, a->source_count * sizeof(*a->sources)) &&
	       !memcmp(a->allowed, b->allowed, a->allowed_count * sizeof(*a->allowed)) &&
	       !memcmp(a->denied, b->denied, a->denied_count * sizeof(*a->denied));
}

void library_note_change(struct library_changes *changes, uint32_t index)
{
	for (uint32_t i = 0; i < changes->count; i++)
		if (changes->services[i] == index)
			return;
	changes->all |= changes->count == LIBRARY_CHANGES_MAX;
	if (!changes->all)
		changes->services[changes->count++] = index;
}

static void replace_service(struct fairlead *lb, uint32_t index, struct static_service *next)
{
	struct static_service *old = &lb->staged->services[index];

	if (!has_same_settings(old, next)) {
		lb->unchecked = lb->changes.all = true;
	} else if (has_same_backends(old, next, false)) {
		mesh_service_release(next);
		return;
	}
	if (!has_same_backends(old, next, true))
		lb->unchecked = lb->changes.members = true;
	library_note_change(&lb->changes, index);
	mesh_service_release(old);
	*old = *next;
}

static int append_service(struct fairlead *lb, const struct static_service *service)
{
	struct mesh *mesh = lb->staged;

	if (mesh->service_count == MESH_SERVICES_MAX)
		return library_refuse(-ENOSPC, "services[\"%s\"]: the limit is %d services", service->name, MESH_SERVICES_MAX);
	if (mesh->service_count == lb->service_room) {
		const uint32_t room = 2 * lb->service_room + 1;
		struct static_service *larger = reallocarray(mesh->services, room, sizeof(*larger));

		if (!larger)
			return library_out_of_memory();
		mesh->services = larger;
		lb->service_room = room;
	}
	if (!add_name(lb, service, mesh->service_count))
		return library_out_of_memory();
	mesh->services[mesh->service_count++] = *service;
	lb->unchecked = lb->changes.all = true;
	return 0;
}

int fairlead_service_set(struct fairlead *lb, const struct fairlead_service *service)
{
	LIBRARY_CALL(lb);
	struct static_service read = {0};
	int err = stage(lb) ? entries_read_service(service, lb->staged, &read) : library_out_of_memory();
	const struct name *name = err ? NULL : find_name(lb, read.name);

	if (name) {
		replace_service(lb, name->index, &read);
		return 0;
	}
	if (!err)
		err = append_service(lb, &read);
	if (err)
		mesh_service_release(&read);
	return err;
}

int fairlead_service_remove(struct fairlead *lb, const char *text)
{
	LIBRARY_CALL(lb);
	struct mesh *mesh = stage(lb);
	struct name *name = mesh && text ? find_name(lb, text) : NULL;
	const struct static_service *last;

	if (!mesh)
		return library_out_of_memory();
	if (!name)
		return library_refuse(-ENOENT, "no staged service is called \"%.70s\"", text ? text : "");
	last = &mesh->services[--mesh->service_count];
	find_name(lb, last->name)->index = name->index;
	mesh_service_release(&mesh->services[name->index]);
	memmove(&mesh->services[name->index], last, sizeof(*last));
	tdelete(name, &lb->names, compare_names);
	free(name);
	lb->unchecked = lb->changes.all = true;
	return 0;
}

int fairlead_services_clear(struct fairlead *lb)
{
	LIBRARY_CALL(lb);
	struct mesh *mesh = stage(lb);

	if (!mesh)
		return library_out_of_memory();
	while (mesh->service_count)
		mesh_service_release(&mesh->services[--mesh->service_count]);
	library_forget_names(lb);
	lb->unchecked = lb->changes.all = true;
	return 0;
}
