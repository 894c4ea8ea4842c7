// SPDX-License-Identifier: BSD-2-Clause
/*
 * RUN_DIR/committed: the last commit, for the next handle's fairlead_restore.
 *
 * The first record has the whole configuration, and each later one the services that a commit has changed. A record is a list of
 * fields: a struct or array of fairlead.h, followed by whatever it points to. Those structs only grow, so later releases read it.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "dataplane/library/describe.h"
#include "dataplane/library/handle.h"
#include "dataplane/library/run_file.h"
#include "lbtables/rules/ring.h"

#define SAVED_FILE "committed"
#define ABSENT     UINT64_MAX /* the length of a NULL pointer's field */

enum { ALIGNMENT = 8, APPENDED_BYTES_MIN = 1 << 16 };

struct head {
	uint64_t length, checksum;
};

struct record {
	const struct fairlead_settings *settings; /* NULL: it has only changes */
	const struct fairlead_node *nodes;
	const struct fairlead_service *services;
	const char *self;
	size_t node_count, service_count;
};

/* The same walk writes a record and reads it. */
struct walk {
	FILE *out; /* NULL: it reads */
	char *in;
};

/* Writes the bytes that a pointer points to, or points it at them. */
static void walk_field(struct walk *w, const void *pointer, size_t size)
{
	const void **field = (const void **)pointer;
	uint64_t length = *field ? size : ABSENT;

	if (!w->out) {
		memcpy(&length, w->in, sizeof(length));
		w->in += sizeof(length);
		*field = NULL;
		if (length == ABSENT)
			return;
		*field = w->in;
		w->in += length + -length % ALIGNMENT;
		return;
	}
	fwrite(&length, sizeof(length), 1, w->out);
	if (*field) {
		fwrite(*field, 1, size, w->out);
		fwrite(&(uint64_t){0}, 1, -size % ALIGNMENT, w->out);
	}
}
#define WALK_ARRAY(w, field, count) walk_field(w, (const void *)&(field), (count) * sizeof(*(field)))
#define ITEM(array, index)          ((__typeof__(array))((const char *)(array) + (index) * (array)->size))

static void walk_text(struct walk *w, const char *const *text)
{
	WALK_ARRAY(w, *text, w->out && *text ? strlen(*text) + 1 : 0);
}

static void walk_service(struct walk *w, const struct fairlead_service *s)
{
	walk_text(w, &s->name);
	walk_text(w, &s->options);
	walk_text(w, &s->check);
	WALK_ARRAY(w, s->ports, s->port_count);
	WALK_ARRAY(w, s->allow, s->allow_count);
	WALK_ARRAY(w, s->sources, s->source_count);
	WALK_ARRAY(w, s->backends, s->backend_count);
	for (size_t i = 0; s->backends && i < s->backend_count; i++) {
		walk_text(w, &ITEM(s->backends, i)->node);
		walk_text(w, &ITEM(s->backends, i)->interface);
		walk_text(w, &ITEM(s->backends, i)->check);
	}
}

/* A record of 9bc188d2 has shorter backends. The names come last, so that release reads a record in which all are NULL. */
static void walk_names(struct walk *w, const struct fairlead_service *s)
{
	if (!s->backends || !s->backend_count || s->backends->size <= offsetof(struct fairlead_backend, name))
		return;
	for (size_t i = 0; i < s->backend_count; i++)
		walk_text(w, &ITEM(s->backends, i)->name);
}

/* Likewise for its shorter services. That release refuses one that denies clients, as it refuses any unknown field. */
static void walk_denied(struct walk *w, const struct fairlead_service *s)
{
	if (s->size > offsetof(struct fairlead_service, deny))
		WALK_ARRAY(w, s->deny, s->deny_count);
}

static void walk_record(struct walk *w, struct record *r)
{
	WALK_ARRAY(w, r->settings, 1);
	if (r->settings) {
		WALK_ARRAY(w, r->settings->vips, r->settings->vip_count);
		WALK_ARRAY(w, r->settings->floating, r->settings->floating_count);
		WALK_ARRAY(w, r->settings->key, FAIRLEAD_KEY_SIZE);
	}
	walk_text(w, &r->self);
	WALK_ARRAY(w, r->nodes, r->node_count);
	for (size_t i = 0; r->nodes && i < r->node_count; i++) {
		walk_text(w, &ITEM(r->nodes, i)->name);
		WALK_ARRAY(w, ITEM(r->nodes, i)->addresses, ITEM(r->nodes, i)->address_count);
	}
	WALK_ARRAY(w, r->services, r->service_count);
	for (size_t i = 0; r->services && i < r->service_count; i++)
		walk_service(w, ITEM(r->services, i));
	for (size_t i = 0; r->services && i < r->service_count; i++)
		walk_names(w, ITEM(r->services, i));
	for (size_t i = 0; r->services && i < r->service_count; i++)
		walk_denied(w, ITEM(r->services, i));
}

struct encoded {
	char *bytes; /* the caller frees them, after a failure too */
	size_t length;
};

static bool encode(const struct mesh *mesh, const struct library_changes *changes, struct encoded *to)
{
	AUTO_PLAN struct dp_plan room = {0};
	const size_t count = changes ? changes->count : mesh->service_count;
	struct fairlead_service *services = dp_plan_take(&room, count, sizeof(*services));
	struct record record = {.services = services, .service_count = count};
	struct fairlead_settings settings;
	struct walk w = {0};

	if (!changes) {
		settings = library_describe_settings(mesh, &room);
		record = (struct record){
		    &settings, library_describe_nodes(mesh, &room), services, library_describe_self(mesh), mesh->node_count, count};
	}
	for (size_t i = 0; services && i < count; i++)
		services[i] = library_describe_service(mesh, &mesh->services[changes ? changes->services[i] : i], &room);
	w.out = room.failed ? NULL : open_memstream(&to->bytes, &to->length);
	if (!w.out)
		return false;
	fwrite(&record, sizeof(record), 1, w.out);
	walk_record(&w, &record);
	room.failed = ferror(w.out);
	return !fclose(w.out) && !room.failed;
}

static void print_record(FILE *file, const void *encoded)
{
	const struct encoded *e = encoded;

	fwrite(&(struct head){e->length, ring_name(e->bytes, e->length)}, sizeof(struct head), 1, file);
	fwrite(e->bytes, 1, e->length, file);
}

static const char *path_of(const struct fairlead *lb, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/" SAVED_FILE, lb->dp_options.run_dir);
	return path;
}

static bool append_record(struct fairlead *lb, const struct encoded *e)
{
	FILE *file = fopen(path_of(lb, (char[PATH_MAX]){0}), "r+e");
	bool is_written = false;

	if (!file)
		return false;
	if (!fseek(file, 0, SEEK_END)) {
		print_record(file, e);
		lb->saved_room -= e->length;
		is_written = !ferror(file);
	}
	return !fclose(file) && is_written;
}

static bool append_changes(struct fairlead *lb)
{
	struct encoded e = {0};
	bool is_saved = false;

	if (encode(lb->committed, &lb->changes, &e) && e.length < lb->saved_room)
		is_saved = append_record(lb, &e);
	free(e.bytes);
	return is_saved;
}

void library_unsave(struct fairlead *lb)
{
	unlink(path_of(lb, (char[PATH_MAX]){0}));
	lb->saved_room = 0;
}

void library_save(struct fairlead *lb)
{
	struct error error = {.message = "out of memory"};
	struct encoded e = {0};

	if (lb->file || lb->host.unknown)
		return;
	if (!lb->changes.all && append_changes(lb))
		return;
	if (encode(lb->committed, NULL, &e) && !run_file_write(lb->dp_options.run_dir, SAVED_FILE, print_record, &e, &error)) {
		lb->saved_room = e.length + APPENDED_BYTES_MIN;
	} else {
		library_unsave(lb);
		dp_log("warning: %s; fairlead_restore() will not find this commit", error.message);
	}
	free(e.bytes);
}

static int stage_record(struct fairlead *lb, struct record *r)
{
	int err = 0;

	walk_record(&(struct walk){.in = (char *)(r + 1)}, r);
	if (r->settings) {
		err = fairlead_services_clear(lb);
		if (!err)
			err = fairlead_settings_set(lb, r->settings);
		if (!err)
			err = fairlead_nodes_set(lb, r->nodes, r->node_count, r->self);
	}
	for (size_t i = 0; !err && r->services && i < r->service_count; i++)
		err = fairlead_service_set(lb, ITEM(r->services, i));
	return err;
}

/* 1: it has staged one. 0: there is no more, or only the part of one that a crash has left. */
static int restore_next(struct fairlead *lb, FILE *file)
{
	struct record *record;
	struct stat status;
	struct head head;
	int result = 0;

	if (fstat(fileno(file), &status))
		return 0;
	if (!fread(&head, sizeof(head), 1, file))
		return 0;
	if (head.length < sizeof(*record) || head.length > (uint64_t)status.st_size)
		return 0;
	record = malloc(head.length);
	if (!record)
		return library_out_of_memory();
	if (fread(record, head.length, 1, file) && ring_name(record, head.length) == head.checksum)
		result = stage_record(lb, record) ?: 1;
	free(record);
	return result;
}

int fairlead_restore(struct fairlead *lb)
{
	LIBRARY_CALL(lb);
	FILE *file;
	int result = 0;

	if (lb->staged || lb->has_committed)
		return library_refuse(-EBUSY, "the handle has a configuration; restore right after fairlead_open()");
	file = lb->host.unknown ? NULL : run_file_open(lb->dp_options.run_dir, SAVED_FILE);
	if (file) {
		do
			result = restore_next(lb, file);
		while (result > 0);
		fclose(file);
	}
	if (result) {
		fairlead_abort(lb);
		return result;
	}
	if (!lb->staged)
		return library_refuse(-ENOENT, "no earlier handle has left a configuration; stage one");
	return 0;
}
