/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Brings what is in force to the disk: the journal, and the director's files. A save follows each apply, on libuv's pool.
 * Only the answers to commands wait for it, so a slow or full disk delays neither the loop nor the data plane.
 */
#include "agent/mesh/apply_internal.h"

static void write_whole(struct mesh_apply *mesh)
{
	const Fl__MeshUpdate *whole = mesh_apply_current(mesh);

	if (whole)
		(void)mesh_journal_replace(&mesh->file, whole); /* the next save reports an error */
}

void mesh_apply_write(struct mesh_apply *mesh, const Fl__MeshUpdate *update)
{
	const int rc = mesh_journal_add(&mesh->file, update);

	if (rc || mesh_journal_is_long(&mesh->file))
		write_whole(mesh);
}

static void save(uv_work_t *work)
{
	struct mesh_apply *mesh = work->data;

	mesh_journal_sync(&mesh->file);
	if (mesh->director.context)
		mesh->saving.director_result = mesh->director.save(mesh->director.context);
}

static void note_result(struct mesh_apply *mesh, int rc)
{
	struct mesh_saving *saving = &mesh->saving;
	struct error error;

	if (rc) {
		error_set(&error, rc,
			  "cannot save it in %s: %s; it is in force, but a boot would undo it until the disk takes writes",
			  mesh->file.folder, strerror(-rc));
		mesh_apply_say_error(mesh, &saving->error, &error);
		retry_failed(&saving->retry, uv_now(mesh->options.loop));
	} else if (saving->error.code) {
		mesh_apply_say(mesh, "routing mesh: it is saved in %s again", mesh->file.folder);
		saving->error = (struct error){0};
		saving->retry = (struct retry){0};
	}
}

static void saved(uv_work_t *work, int status)
{
	struct mesh_apply *mesh = work->data;
	const int rc = mesh_journal_end_sync(&mesh->file);

	(void)status;
	mesh->saving.busy = false;
	note_result(mesh, rc ?: mesh->saving.director_result);
	if (mesh->director.context && !mesh->closing)
		mesh->director.saved(mesh->director.context, &mesh->saving.mark, &mesh->saving.error);
	mesh_apply_save(mesh);
	mesh_apply_close_if_idle(mesh);
}

void mesh_apply_save(struct mesh_apply *mesh)
{
	struct mesh_saving *saving = &mesh->saving;
	const struct mesh_mark now = {.version = mesh->in_force, .changes = mesh->followed};
	const bool has_news = mesh->file.is_dirty || now.version != saving->mark.version || now.changes != saving->mark.changes;
	const bool tries_again = saving->error.code && !retry_wait_ms(&saving->retry, uv_now(mesh->options.loop));

	if (saving->busy || !(has_news || tries_again))
		return;
	if (mesh->file.error)
		write_whole(mesh);
	mesh_journal_begin_sync(&mesh->file);
	saving->mark = now;
	saving->busy = true;
	saving->work.data = mesh;
	uv_queue_work(mesh->options.loop, &saving->work, save, saved);
}
