/* SPDX-License-Identifier: BSD-2-Clause */
#include "tests/unit/raft/node/parts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct parts parts;
static uv_loop_t loop;
static char notes[1024];

void note(const char *format, ...)
{
	const size_t used = strlen(notes);
	char words[256];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(words, sizeof(words), format, arguments);
	va_end(arguments);
	snprintf(notes + used, sizeof(notes) - used, "%s%s", used ? ", " : "", words);
}

const char *settle(void)
{
	static char taken[sizeof(notes)];

	for (node_apply(&parts.node); parts.node.jobs; node_apply(&parts.node))
		uv_run(&loop, UV_RUN_ONCE);
	memcpy(taken, notes, sizeof(notes));
	notes[0] = 0;
	return taken;
}

/* -- in place of the disk ---------------------------------------------------------------------- */

typeof(disk_reader_open) __wrap_disk_reader_open;
int __wrap_disk_reader_open(struct disk *d, uint64_t index, struct snapshot_reader **out,
			    struct raft_error *error)
{
	struct raft_snapshot *snapshot;

	(void)d;
	if (parts.open_err || (index && index < parts.oldest))
		return raft_error_set(error, parts.open_err ?: -ENOENT, "does not open");
	snapshot = malloc(sizeof(*snapshot));
	*snapshot = (struct raft_snapshot){.index = index ?: parts.newest, .size = parts.size};
	*out = (struct snapshot_reader *)snapshot;
	parts.readers++;
	return 0;
}

typeof(disk_reader_snapshot) __wrap_disk_reader_snapshot;
const struct raft_snapshot *__wrap_disk_reader_snapshot(const struct snapshot_reader *r)
{
	return (const struct raft_snapshot *)r;
}

typeof(disk_reader_read) __wrap_disk_reader_read;
int __wrap_disk_reader_read(struct snapshot_reader *r, uint64_t offset, void *to, size_t size,
			    size_t *got, struct raft_error *error)
{
	const struct raft_snapshot *snapshot = (const struct raft_snapshot *)r;

	if (parts.read_err)
		return raft_error_set(error, parts.read_err, "is damaged");
	*got = snapshot->size - offset < size ? snapshot->size - offset : size;
	memset(to, (int)snapshot->index, *got);
	return 0;
}

typeof(disk_reader_close) __wrap_disk_reader_close;
void __wrap_disk_reader_close(struct disk *d, struct snapshot_reader *r)
{
	(void)d;
	parts.readers--;
	free(r);
}

/* -- the member -------------------------------------------------------------------------------- */

static void failed(void *context, int code, const char *why)
{
	(void)context;
	note("fails %s: %s", strerrorname_np(-code), why);
}

static void said(void *context, const char *line)
{
	(void)context;
	note("%s", line);
}

int parts_set_up(void **state)
{
	struct raft_node *node = &parts.node;

	(void)state;
	memset(&parts, 0, sizeof(parts));
	notes[0] = 0;
	node->loop = &loop;
	node->apply_end = &node->apply_first;
	node->events = (struct raft_node_events){.failed = failed, .said = said};
	return uv_loop_init(&loop) || uv_timer_init(&loop, &node->tick) ||
	       uv_idle_init(&loop, &node->hurry);
}

int parts_tear_down(void **state)
{
	struct raft_node *node = &parts.node;

	(void)state;
	uv_close((uv_handle_t *)&node->tick, NULL);
	uv_close((uv_handle_t *)&node->hurry, NULL);
	uv_run(&loop, UV_RUN_DEFAULT);
	node_send_free(node);
	node_apply_free(node);
	waiters_free(&node->proposals);
	waiters_free(&node->reads);
	return uv_loop_close(&loop) || parts.readers;
}
