// SPDX-License-Identifier: BSD-2-Clause
#include "agent/supervisor/overrides.h"

#include <errno.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "control/base/json_file.h"
#include "dataplane/library/rules.h"
#include "dataplane/library/run_file.h"
#include "lbtables/array.h"

enum { NO_VALUE = -1 };

struct override {
	char service[MESH_NAME_MAX];
	struct host_port backend;
	bool is_weight;
	int was, value; /* weights, or enum dp_state */
};

static int parse_value(const char *text, bool is_number)
{
	const unsigned long number = strtoul(text, NULL, 10);

	for (int state = DP_ACTIVE; !is_number && mesh_state_names[state]; state++)
		if (!strcmp(text, mesh_state_names[state]))
			return state;
	return is_number && *text && !text[strspn(text, "0123456789")] && number <= UINT16_MAX ? (int)number : NO_VALUE;
}

int overrides_parse(const char *text, struct overrides *to)
{
	AUTO_FREE char *copy = strdup(text ?: "");

	for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
		char port[8], key[8], was[8], value[8];
		struct override o = {0};

		if (sscanf(line, "%63s %254s %7s %7s %7s %7s", o.service, o.backend.host, port, key, was, value) != 6)
			continue;
		o.backend.port = (uint16_t)parse_value(port, true);
		o.is_weight = !strcmp(key, "weight");
		o.was = parse_value(was, o.is_weight);
		o.value = parse_value(value, o.is_weight);
		if (o.value == NO_VALUE)
			continue;
		if (!ARRAY_ROOM(to->at, to->count))
			return -ENOMEM;
		to->at[to->count++] = o;
	}
	return copy ? 0 : -ENOMEM;
}

static void print_value(FILE *file, const struct override *o, int value)
{
	if (o->is_weight && value != NO_VALUE)
		fprintf(file, " %d", value);
	else
		fprintf(file, " %s", value == NO_VALUE ? "-" : mesh_state_names[value]);
}

char *overrides_text(const struct overrides *all, const char *service)
{
	AUTO_FREE char *text = NULL;
	size_t size;
	FILE *file = open_memstream(&text, &size);

	for (size_t i = 0; file && i < all->count; i++) {
		const struct override *o = &all->at[i];

		if (service && strcmp(o->service, service) != 0)
			continue;
		fprintf(file, "%s %s %u %s", o->service, o->backend.host, o->backend.port, o->is_weight ? "weight" : "state");
		print_value(file, o, o->was);
		print_value(file, o, o->value);
		fputc('\n', file);
	}
	return file && !fclose(file) ? steal_ptr(&text) : NULL;
}

int overrides_restore(const char *run_dir, struct overrides *to, struct error *error)
{
	AUTO_FILE FILE *file = run_file_open(run_dir, OVERRIDES_FILE);
	char line[512];

	if (!file && errno != ENOENT && errno != ENOTDIR)
		return error_set(error, -errno, "cannot read %s/" OVERRIDES_FILE ": %s", run_dir, strerror(errno));
	while (file && fgets(line, sizeof(line), file))
		if (overrides_parse(line, to))
			return error_set(error, -ENOMEM, "out of memory");
	return 0;
}

static void print_text(FILE *file, const void *text)
{
	fputs(text, file);
}

int overrides_store(const char *run_dir, const struct overrides *all, struct error *error)
{
	AUTO_FREE char *text = overrides_text(all, NULL);

	return text ? run_file_write(run_dir, OVERRIDES_FILE, print_text, text, error) : error_set(error, -ENOMEM, "out of memory");
}

void overrides_free(struct overrides *all)
{
	free(all->at);
	*all = (struct overrides){.below = all->below};
}

/* Its backends, and then the entries with names. NULL: past the last. */
static struct static_backend *entry_at(const struct static_service *s, uint32_t i)
{
	if (i < s->backend_count)
		return &s->backends[i];
	if (i - s->backend_count < s->named_count)
		return &s->named[i - s->backend_count];
	return NULL;
}

/* address: what the host stands for, if it is no name. */
static bool is_at(const struct static_backend *b, const char *host, struct ip_address address)
{
	return ip_address_is_set(b->address) ? ip_address_equals(b->address, address) : !strcmp(b->name, host);
}

static int file_value(const struct static_backend *b, bool is_weight)
{
	if (mesh_is_resolved(b))
		return NO_VALUE;
	return is_weight ? b->file_weight : (int)b->file_state;
}

/* A namespace has a weight, and on this node needs its interface to leave the state "down". */
static bool suits(const struct mesh *mesh, const struct static_backend *b, const struct override *o)
{
	if (b->node == MESH_NO_NODE)
		return true;
	if (o->is_weight)
		return o->value != 0;
	return b->node != mesh->self || *b->interface;
}

static void set(struct static_backend *b, const struct override *o)
{
	if (o->is_weight)
		b->weight = (uint16_t)o->value;
	else
		b->state = (enum dp_state)o->value;
}

static void set_by_name(struct static_backend *b, const struct override *o)
{
	set(b, o);
	if (o->is_weight)
		b->weight = mesh_resolved_weight(b, b->weight);
}

/* False: it has ended. */
static bool apply_one(const struct override *o, const struct mesh *mesh, const struct static_service *s)
{
	struct ip_address address = {0};
	struct static_backend *b;

	(void)ip_address_parse(o->backend.host, &address);
	for (uint32_t i = 0; (b = entry_at(s, i)); i++) {
		if (!is_at(b, o->backend.host, address) || b->port != o->backend.port)
			continue;
		if (file_value(b, o->is_weight) != o->was || !suits(mesh, b, o))
			continue;
		set(b, o);
		for (uint32_t j = 0; mesh_is_name(b) && j < s->backend_count; j++)
			if (s->backends[j].name == b->name)
				set_by_name(&s->backends[j], o);
		return true;
	}
	return o->was == NO_VALUE && mesh_has_names(s);
}

static void apply_list(const struct overrides *list, const struct mesh *mesh, const struct static_service *s)
{
	for (size_t i = 0; i < list->count; i++)
		if (!strcmp(list->at[i].service, s->name))
			apply_one(&list->at[i], mesh, s);
}

void overrides_apply_to_service(const struct overrides *all, const struct mesh *mesh, const struct static_service *s)
{
	struct static_backend *b;

	for (uint32_t i = 0; (b = entry_at(s, i)); i++) {
		b->weight = b->file_weight;
		b->state = b->file_state;
	}
	if (all->below)
		apply_list(all->below, mesh, s);
	apply_list(all, mesh, s);
}

void overrides_apply(struct overrides *all, const struct mesh *mesh)
{
	size_t kept = 0;

	for (size_t i = 0; i < all->count; i++) {
		const struct static_service *s = mesh_find_service(mesh, all->at[i].service);

		if (s && apply_one(&all->at[i], mesh, s))
			all->at[kept++] = all->at[i];
	}
	all->count = kept;
	for (uint32_t i = 0; i < mesh->service_count; i++)
		overrides_apply_to_service(all, mesh, &mesh->services[i]);
}

static void export_to_service(const struct override *o, const json_t *service)
{
	json_t *backend;
	size_t i;

	json_array_foreach (json_object_get(service, "backends"), i, backend) {
		struct host_port at;

		if (!host_port_parse(json_text(backend, "address") ?: "", &at))
			continue;
		if (strcmp(at.host, o->backend.host) != 0 || json_number_or(backend, "port", 0) != o->backend.port)
			continue;
		if (o->is_weight)
			json_object_set_new(backend, "weight", json_integer(o->value));
		else
			json_object_set_new(backend, "state", json_string(mesh_state_names[o->value]));
	}
}

void overrides_export(const struct overrides *all, json_t *file)
{
	const json_t *service;
	size_t s;

	for (size_t i = 0; i < all->count; i++)
		json_array_foreach (json_object_get(file, "services"), s, service)
			if (!strcmp(json_text(service, "name") ?: "", all->at[i].service))
				export_to_service(&all->at[i], service);
}

struct host_port overrides_host_port(const struct static_backend *b)
{
	struct host_port at = {.port = b->port};

	snprintf(at.host, sizeof(at.host), "%s", ip_address_is_set(b->address) ? ip_address_text(b->address).text : b->name);
	return at;
}

bool overrides_means(const struct host_port *meant, const char *server)
{
	struct host_port at;

	if (!host_port_parse(server, &at) || strcmp(at.host, meant->host) != 0)
		return false;
	return !meant->port || !at.port || at.port == meant->port;
}

/* The backend that a user means. */
struct selection {
	const char *text;
	struct host_port at;
	struct ip_address address; /* none for a name */
	backend_visitor *visit;
	void *context;
};

static bool is_selected(const struct selection *meant, const struct static_service *s, const struct static_backend *b)
{
	if (!is_at(b, meant->at.host, meant->address))
		return false;
	for (uint32_t i = 0; i < s->port_count; i++)
		if (mesh_server_port(b, &s->ports[i]) == meant->at.port)
			return true;
	return !meant->at.port;
}

static int select_everywhere(const struct selection *meant, const struct mesh *mesh, struct error *error)
{
	const struct static_backend *b;
	bool is_found = false;

	for (uint32_t s = 0; s < mesh->service_count; s++) {
		if (mesh->services[s].is_reply_only)
			continue;
		for (uint32_t i = 0; (b = entry_at(&mesh->services[s], i)); i++) {
			if (!is_selected(meant, &mesh->services[s], b))
				continue;
			if (meant->visit(meant->context, &mesh->services[s], b, error))
				return error->code;
			is_found = true;
		}
	}
	if (!is_found)
		return error_set(error, -ENOENT, "no service has a backend %s; see: fairlead backends", meant->text);
	return 0;
}

/* A backend with that very port comes before those that listen there by a port's target. */
static int select_one(const struct selection *meant, const struct static_service *s, struct error *error)
{
	const struct static_backend *b, *found = NULL;
	struct host_port example = meant->at;
	uint32_t matches = 0;

	for (uint32_t i = 0; (b = entry_at(s, i)); i++) {
		if (!is_selected(meant, s, b))
			continue;
		if (meant->at.port && b->port == meant->at.port)
			return meant->visit(meant->context, s, b, error);
		found = b;
		matches++;
	}
	if (!found)
		return error_set(error, -ENOENT, "service %s has no backend %s; see: fairlead server ls %s", s->name, meant->text,
				 s->name);
	if (matches == 1)
		return meant->visit(meant->context, s, found, error);
	example.port = mesh_server_port(found, s->ports);
	return error_set(error, -EINVAL, "service %s has %u backends at %s; add the port, as in %s", s->name, matches, meant->text,
			 host_port_text(&example).text);
}

int overrides_select(const struct mesh *mesh, const char *service, const char *backend, backend_visitor *visit, void *context,
		     struct error *error)
{
	const struct static_service *only = service ? mesh_find_service(mesh, service) : NULL;
	struct selection meant = {.text = backend, .visit = visit, .context = context};

	if (only && only->is_reply_only)
		return error_set(error, -ENOENT, "this node does not direct service %s; see: fairlead server ls", only->name);
	if (service && !only)
		return error_set(error, -ENOENT, "no service is called \"%s\"; see: fairlead services", json_shown(service).text);
	if (!host_port_parse(backend, &meant.at))
		return error_set(error, -EINVAL, "\"%s\" is not a backend; write ADDRESS or ADDRESS:PORT, for IPv6 [ADDRESS]:PORT",
				 json_shown(backend).text);
	(void)ip_address_parse(meant.at.host, &meant.address);
	if (only)
		return select_one(&meant, only, error);
	return select_everywhere(&meant, mesh, error);
}

static bool has_same_key(const struct override *a, const struct override *b)
{
	return a->is_weight == b->is_weight && a->backend.port == b->backend.port && !strcmp(a->service, b->service) &&
	       !strcmp(a->backend.host, b->backend.host);
}

static int append(struct overrides *all, const struct override *o)
{
	if (!ARRAY_ROOM(all->at, all->count))
		return -ENOMEM;
	all->at[all->count++] = *o;
	return 0;
}

struct meant {
	struct overrides *decided;
	bool is_weight;
};

static int add_meant(void *context, const struct static_service *s, const struct static_backend *b, struct error *error)
{
	const struct meant *meant = context;
	struct override o = {.backend = overrides_host_port(b), .is_weight = meant->is_weight, .was = NO_VALUE};

	memcpy(o.service, s->name, sizeof(o.service));
	if (append(meant->decided, &o))
		return error_set(error, -ENOMEM, "out of memory");
	return 0;
}

int overrides_add_meant(struct overrides *decided, const struct mesh *mesh, const char *service, const char *backend,
			bool is_weight, struct error *error)
{
	return overrides_select(mesh, service, backend, add_meant, &(struct meant){decided, is_weight}, error);
}

static bool includes(const struct overrides *all, const struct override *o)
{
	for (size_t i = 0; i < all->count; i++)
		if (all->at[i].value == o->value && has_same_key(&all->at[i], o))
			return true;
	return false;
}

static int add_missing(struct overrides *to, const struct overrides *from, const struct overrides *other)
{
	for (size_t i = 0; i < from->count; i++)
		if (!includes(other, &from->at[i]) && append(to, &from->at[i]))
			return -ENOMEM;
	return 0;
}

int overrides_add_changed(struct overrides *decided, const char *before, const char *after)
{
	struct overrides old = {0}, new = {0};
	int err = overrides_parse(before, &old);

	if (!err)
		err = overrides_parse(after, &new);
	if (!err)
		err = add_missing(decided, &old, &new);
	if (!err)
		err = add_missing(decided, &new, &old);
	overrides_free(&old);
	overrides_free(&new);
	return err;
}

/* Whether the override sets this address, by itself or by its name. */
static bool covers(const struct override *o, const struct static_service *s, const struct static_backend *b)
{
	const struct host_port at = overrides_host_port(b);

	if (at.port == o->backend.port && !strcmp(at.host, o->backend.host))
		return true;
	for (uint32_t i = 0; i < s->named_count; i++)
		if (s->named[i].name == b->name && s->named[i].port == o->backend.port && !strcmp(b->name, o->backend.host))
			return true;
	return false;
}

static bool overlaps(const struct override *a, const struct override *b, const struct mesh *mesh)
{
	const struct static_service *s;

	if (has_same_key(a, b))
		return true;
	if (a->is_weight != b->is_weight || strcmp(a->service, b->service) != 0)
		return false;
	s = mesh_find_service(mesh, a->service);
	for (uint32_t i = 0; s && s->named_count && i < s->backend_count; i++)
		if (covers(a, s, &s->backends[i]) && covers(b, s, &s->backends[i]))
			return true;
	return false;
}

size_t overrides_end(struct overrides *all, const struct mesh *mesh, const struct overrides *decided)
{
	const size_t count = all->count;

	all->count = 0;
	for (size_t i = 0; i < count; i++) {
		bool ends = false;

		for (size_t d = 0; d < decided->count && !ends; d++)
			ends = overlaps(&all->at[i], &decided->at[d], mesh);
		if (!ends)
			all->at[all->count++] = all->at[i];
	}
	return count - all->count;
}

struct command {
	const struct mesh *mesh;
	struct overrides next;
	struct override wanted;
	const char *weight;
	struct override_result last;
};

/* `later` is for the backend b. One for a name also ends those for its single addresses. */
static bool replaces(const struct override *later, const struct override *earlier, const struct static_service *s,
		     const struct static_backend *b)
{
	if (has_same_key(later, earlier))
		return true;
	if (!mesh_is_name(b) || later->is_weight != earlier->is_weight || strcmp(earlier->service, s->name) != 0)
		return false;
	for (uint32_t i = 0; i < s->backend_count; i++)
		if (s->backends[i].name == b->name && covers(earlier, s, &s->backends[i]))
			return true;
	return false;
}

static int set_override(void *context, const struct static_service *s, const struct static_backend *b, struct error *error)
{
	struct command *c = context;
	struct override o = c->wanted;
	size_t kept = 0;

	memcpy(o.service, s->name, sizeof(o.service));
	o.backend = overrides_host_port(b);
	o.was = file_value(b, o.is_weight);
	if (o.is_weight && (o.value == NO_VALUE || !suits(c->mesh, b, &o)))
		return error_set(error, -EINVAL, "\"%s\" is not a weight; use %d to %d, or: fairlead drain",
				 json_shown(c->weight).text, !s->has_servers, UINT16_MAX);
	if (!suits(c->mesh, b, &o))
		return error_set(error, -EINVAL, "%s: backend %s is down and has no \"interface\"; add that to the file", s->name,
				 o.backend.host);
	for (size_t i = 0; i < c->next.count; i++)
		if (!replaces(&o, &c->next.at[i], s, b))
			c->next.at[kept++] = c->next.at[i];
	c->next.count = kept;
	c->last = (struct override_result){s, b, c->last.count + 1};
	overrides_apply_to_service(&c->next, c->mesh, s);
	if (o.value == (o.is_weight ? b->weight : (int)b->state) &&
	    !(o.is_weight && mesh_is_resolved(b))) /* its record's may change */
		return 0;
	if (!ARRAY_ROOM(c->next.at, c->next.count))
		return error_set(error, -ENOMEM, "out of memory");
	c->next.at[c->next.count++] = o;
	return 0;
}

int overrides_command(struct overrides *all, const struct mesh *mesh, const char *run_dir, const char *const *words, size_t count,
		      struct override_result *last, struct error *reply)
{
	const bool weighs = !strcmp(words[0], "weight"), drains = !strcmp(words[0], "drain");
	const size_t backend = count - 1 - weighs;
	struct command c = {.mesh = mesh, .next.below = all->below, .wanted.is_weight = weighs, .weight = words[count - 1]};
	AUTO_FREE char *text = overrides_text(all, NULL);
	const struct static_backend *b;
	char others[48] = "";
	int err;

	if ((!weighs && !drains && strcmp(words[0], "enable") != 0) || (backend != 1 && backend != 2))
		return error_set(reply, -EINVAL, "the daemon does not know this command; restart it after an upgrade");
	if (!text)
		return error_set(reply, -ENOMEM, "out of memory");
	c.wanted.value = drains ? DP_DRAIN : DP_ACTIVE;
	if (weighs)
		c.wanted.value = parse_value(c.weight, true);
	err = overrides_parse(text, &c.next);
	if (err)
		error_set(reply, err, "out of memory");
	if (!err)
		err = overrides_select(mesh, backend == 2 ? words[1] : NULL, words[backend], set_override, &c, reply);
	if (!err && run_dir)
		err = overrides_store(run_dir, &c.next, reply);
	overrides_free(err ? &c.next : all);
	if (!err)
		*all = c.next;
	overrides_apply(all, mesh);
	b = c.last.backend;
	if (err || !b)
		return err;
	*last = c.last;
	if (last->count > 1)
		snprintf(others, sizeof(others), " and %u more", last->count - 1);
	return error_set(reply, 0, "%s%s: backend %s has state %s and weight %u%s", last->service->name, others, words[backend],
			 mesh_state_names[b->state], b->weight,
			 b->state == b->file_state && b->weight == b->file_weight ? ", as in the file" : "");
}
