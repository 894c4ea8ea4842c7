// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/sync/pinned.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/dataplane.h"
#include "dataplane/status.h"
#include "lbtables/rules/ring.h"

#define NOTES  "sync_notes"
#define STATUS "sync"
#define COPIED "sync_copied"

enum { STATUS_LIFE_MS = 10000 };

static const char *path_of(char path[PATH_MAX], const char *pin_dir, const char *name)
{
	snprintf(path, PATH_MAX, "%s/%s", pin_dir, name);
	return path;
}

static size_t size_of(uint32_t entries)
{
	return sizeof(struct copy_notes) + entries * sizeof(struct copy_note);
}

static uint32_t words_of(uint32_t entries)
{
	return (uint32_t)(size_of(entries) / sizeof(uint64_t));
}

static int find_notes(const char *path, uint32_t entries)
{
	struct bpf_map_info info = {0};
	const int fd = bpf_obj_get(path);

	if (fd < 0)
		return fd;
	if (!bpf_obj_get_info_by_fd(fd, &info, &(uint32_t){sizeof(info)}) && info.max_entries == words_of(entries))
		return fd;
	close(fd);
	return -ENOENT;
}

static int open_notes(const char *path, uint32_t entries)
{
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_MMAPABLE);
	int fd = find_notes(path, entries);

	if (fd >= 0)
		return fd;
	unlink(path);
	fd = bpf_map_create(BPF_MAP_TYPE_ARRAY, "fl_" NOTES, sizeof(uint32_t), sizeof(uint64_t), words_of(entries), &options);
	if (fd >= 0)
		(void)bpf_obj_pin(fd, path); /* else the next daemon takes all flows for its own */
	return fd;
}

int sync_notes_map(const char *pin_dir, struct copies *c)
{
	const struct lb_director_tables *t = &c->tables->director;
	const uint64_t table_id = ring_name(t->director->secret, sizeof(t->director->secret));
	const uint32_t entries = t->groups * LB_CONN_WAYS, old_entries = c->entries;
	struct copy_notes *notes, *old = c->notes;
	char path[PATH_MAX];
	int fd, err;

	if (entries == old_entries)
		return 0;
	fd = open_notes(path_of(path, pin_dir, NOTES), entries);
	if (fd < 0)
		return fd;
	notes = mmap(NULL, size_of(entries), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	if (notes == MAP_FAILED)
		return -ENOMEM;
	if (notes->table_id != table_id) {
		memset(notes, 0, size_of(entries));
		arc4random_buf(&notes->id, sizeof(notes->id));
		notes->table_id = table_id;
	}
	err = copies_set_notes(c, notes);
	if (err)
		sync_notes_unmap(notes, entries);
	else
		sync_notes_unmap(old, old_entries);
	return err;
}

struct copy_notes *sync_notes_glance(const char *pin_dir, uint32_t entries)
{
	char path[PATH_MAX];
	const int fd = find_notes(path_of(path, pin_dir, NOTES), entries);
	struct copy_notes *notes;

	if (fd < 0)
		return NULL;
	notes = mmap(NULL, size_of(entries), PROT_READ, MAP_SHARED, fd, 0);
	close(fd);
	return notes == MAP_FAILED ? NULL : notes;
}

void sync_notes_unmap(struct copy_notes *notes, uint32_t entries)
{
	if (notes)
		munmap(notes, size_of(entries));
}

void sync_status_write(const char *pin_dir, const struct dp_sync *status)
{
	(void)dp_record_write(pin_dir, STATUS, status, sizeof(*status));
}

void sync_copied_write(const char *pin_dir, struct standing_peers peers)
{
	(void)dp_record_write(pin_dir, COPIED, &peers, sizeof(peers));
}

struct standing_peers sync_copied_read(const char *pin_dir)
{
	struct standing_peers peers;

	dp_record_read(pin_dir, COPIED, &peers, sizeof(peers));
	return peers;
}

bool dp_sync_read(const char *pin_dir, struct dp_sync *out)
{
	dp_record_read(pin_dir ?: DP_PIN_DIR, STATUS, out, sizeof(*out));
	if (dp_now_ms() > out->written_ms + STATUS_LIFE_MS)
		out->written_ms = 0;
	return out->peer_count;
}

const char *dp_sync_state_text(enum dp_sync_state state)
{
	static const char *const texts[] = {
	    [DP_SYNC_UNREACHABLE] = "does not answer: it is offline, or a firewall drops the port",
	    [DP_SYNC_REFUSES] = "refuses: its daemon is stopped or older, its file lacks this node, or a firewall rejects the port",
	    [DP_SYNC_WRONG_KEY] = "has another \"key\" or \"sync_key\"",
	    [DP_SYNC_COPYING] = "is sending its flows",
	    [DP_SYNC_CURRENT] = "has sent all its flows"};

	return texts[state <= DP_SYNC_CURRENT ? state : 0];
}

void sync_status_unpin(const char *pin_dir)
{
	char path[PATH_MAX];

	unlink(path_of(path, pin_dir, COPIED));
	unlink(path_of(path, pin_dir, STATUS));
}

void sync_unpin(const char *pin_dir)
{
	char path[PATH_MAX];

	unlink(path_of(path, pin_dir, NOTES));
	sync_status_unpin(pin_dir);
}
