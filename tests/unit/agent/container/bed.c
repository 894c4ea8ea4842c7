/* SPDX-License-Identifier: BSD-2-Clause */
#include "tests/unit/agent/container/bed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <archive.h>
#include <archive_entry.h>
#include <cmocka.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/log/reader.h"
#include "control/base/architecture.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"
#include "control/base/nanoseconds.h"

enum { TICK_MS = 5, ROOM = 4 << 20 };

/* -- the image -------------------------------------------------------------------------------- */
static void add(struct archive *tar, const char *name, mode_t mode, const char *bytes, size_t size)
{
	struct archive_entry *entry = archive_entry_new();
	const bool of_web = !strncmp(name, "data/", 5);

	archive_entry_set_pathname(entry, name);
	archive_entry_set_mode(entry, mode);
	archive_entry_set_uid(entry, of_web ? 1000 : 0);
	archive_entry_set_gid(entry, of_web ? 1001 : 0);
	if (S_ISLNK(mode))
		archive_entry_set_symlink(entry, bytes);
	else
		archive_entry_set_size(entry, (la_int64_t)size);
	assert_int_equal(archive_write_header(tar, entry), ARCHIVE_OK);
	if (S_ISREG(mode))
		assert_int_equal(archive_write_data(tar, bytes, size), size);
	archive_entry_free(entry);
}

static void add_text(struct archive *tar, const char *name, mode_t mode, const char *text)
{
	add(tar, name, S_IFREG | mode, text, strlen(text));
}

static void add_busybox(struct archive *tar)
{
	static const char *const names[] = {"cat",  "chmod", "echo",   "env",  "grep",  "head",
					    "id",   "kill",  "ls",     "rm",   "sh",    "sleep",
					    "stat", "stty",  "mkfifo", "true", "touch", "wc"};
	AUTO_FREE char *program = NULL;
	size_t size;

	assert_int_equal(durable_read("/usr/bin/busybox", ROOM, &program, &size), 0);
	add(tar, "bin/busybox", S_IFREG | 0755, program, size);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		char path[32];

		snprintf(path, sizeof(path), "bin/%s", names[i]);
		add(tar, path, S_IFLNK | 0777, "busybox", 0);
	}
}

static FILE *make_layer(struct digest *digest)
{
	struct archive *tar = archive_write_new();
	AUTO_FREE char *bytes = malloc(ROOM);
	FILE *file = tmpfile();
	size_t length;

	archive_write_set_format_ustar(tar);
	assert_int_equal(archive_write_open_memory(tar, bytes, ROOM, &length), ARCHIVE_OK);
	add_busybox(tar);
	add_text(tar, "etc/passwd", 0644,
		 "root:x:0:0::/root:/bin/sh\nweb:x:1000:1001::/www:/bin/sh\n");
	add_text(tar, "etc/group", 0644, "root:x:0:\nweb:x:1001:\nextra:x:1002:web\n");
	add_text(tar, "data/seed", 0600, "from the image\n");
	assert_int_equal(archive_write_free(tar), ARCHIVE_OK);
	assert_int_equal(digest_of(bytes, length, digest), 0);
	assert_int_equal(fwrite(bytes, 1, length, file), length);
	rewind(file);
	return file;
}

static void add_image(struct image_store *images)
{
	struct image_new image = {.name_count = 1};
	struct reference name;
	struct blob_writer writer;
	struct error error;
	struct digest layer;
	uint64_t left_out;
	char config[512];
	AUTO_FILE FILE *tar = make_layer(&layer);
	const int length =
	    snprintf(config, sizeof(config),
		     "{\"architecture\":\"" ARCHITECTURE "\",\"os\":\"linux\",\"config\":{\"Env\":[\"PATH=/"
		     "bin\"]},\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[\"%s\"]}}",
		     layer.text);

	assert_int_equal(reference_parse(BED_IMAGE, &name, &error), 0);
	image.names = &name;
	image_store_import_begin(images);
	assert_int_equal(
	    image_store_add_layer(images, &layer, &layer, fileno(tar), NULL, &left_out, &error), 0);
	assert_int_equal(blob_begin(&writer, image_store_blobs(images), sizeof(config), &error), 0);
	assert_int_equal(blob_add(&writer, config, (size_t)length, &error), 0);
	assert_int_equal(blob_commit(&writer, NULL, &image.config, &error), 0);
	assert_int_equal(image_store_add(images, &image, 1, &error), 0);
	image_store_import_end(images);
}

/* -- waiting ---------------------------------------------------------------------------------- */
static void ticked(uv_timer_t *timer)
{
	(void)timer; /* conditions may be about more than the loop's events */
}

void bed_wait_begins(struct bed *bed)
{
	bed->wait_ends_ns = uv_hrtime() + BED_WAIT_S * (uint64_t)NS_PER_S;
}

void bed_turn(struct bed *bed, const char *wanted)
{
	if (uv_hrtime() > bed->wait_ends_ns)
		fail_msg("waited for %s; heard: %s", wanted, bed->heard);
	uv_run(&bed->loop, UV_RUN_ONCE);
}

/* -- the runtime ------------------------------------------------------------------------------ */
static void hear(void *arg, struct container *container, enum container_event event)
{
	static const char *const words[] = {"started", "exited", "health"};
	struct bed *bed = arg;
	const size_t used = strlen(bed->heard);

	snprintf(bed->heard + used, sizeof(bed->heard) - used, "%s %s, ",
		 container_view(container).record->id, words[event]);
}

void bed_open(struct bed *bed)
{
	struct error error = {0};

	bed->heard[0] = '\0';
	if (runtime_open(&bed->options, &bed->runtime, &bed->report, &error) < 0)
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
}

static void closed(void *arg)
{
	*(bool *)arg = true;
}

void bed_close(struct bed *bed)
{
	bool gone = false;

	runtime_close(bed->runtime, closed, &gone);
	bed->runtime = NULL;
	bed_until(bed, gone);
}

void bed_reopen(struct bed *bed)
{
	bed_close(bed);
	bed_open(bed);
}

void bed_reopen_with(struct bed *bed, const char *script)
{
	static const char path[] = BED_FOLDER "/crun.sh";
	AUTO_FREE char *text = NULL;

	bed->options.crun = bed->crun;
	if (script) {
		assert_true(asprintf(&text, "#!/bin/sh\n%s\nexec %s \"$@\"\n", script, bed->crun) >
			    0);
		alone_write(path, text);
		assert_int_equal(chmod(path, 0755), 0);
		bed->options.crun = path;
	}
	bed_reopen(bed);
}

static char *built(const char *name)
{
	AUTO_FREE char *self = realpath("/proc/self/exe", NULL);
	char *path;

	*strstr(self, "/tests/") = '\0';
	assert_true(asprintf(&path, "%s/%s", self, name) > 0);
	if (access(path, X_OK) < 0)
		fail_msg("%s: is to be built first", path);
	return path;
}

int bed_set_up(void **state)
{
	struct bed *bed = calloc(1, sizeof(*bed));
	struct image_store_report report;
	struct error error;

	bed->crun = built("tests/unit/agent/container/crun-bare");
	uv_loop_init(&bed->loop);
	loop_queue_open(&bed->queue, &bed->loop);
	uv_timer_init(&bed->loop, &bed->tick);
	uv_timer_start(&bed->tick, ticked, TICK_MS, TICK_MS);
	assert_int_equal(image_store_open(BED_FOLDER "/images", &bed->images, &report, &error), 0);
	add_image(bed->images);
	bed->options = (struct runtime_options){
	    .loop = &bed->loop,
	    .queue = &bed->queue,
	    .images = bed->images,
	    .tasks = BED_FOLDER "/tasks",
	    .volumes = BED_FOLDER "/volumes",
	    .run_folder = BED_FOLDER "/run",
	    .crun = bed->crun,
	    .shim = built("agent/container/fairlead-shim"),
	    .init_program = built("agent/container/fairlead-init"),
	    .cgroup_parent = "/fairlead",
	    .event = hear,
	    .arg = bed,
	};
	bed_open(bed);
	*state = bed;
	return 0;
}

int bed_tear_down(void **state)
{
	struct bed *bed = *state;

	if (bed->runtime)
		bed_close(bed);
	uv_close((uv_handle_t *)&bed->tick, NULL);
	loop_queue_close(&bed->queue);
	uv_run(&bed->loop, UV_RUN_NOWAIT);
	uv_loop_close(&bed->loop);
	image_store_close(bed->images);
	free(bed->crun);
	free((char *)bed->options.shim);
	free((char *)bed->options.init_program);
	free(bed);
	return 0;
}

/* -- containers ------------------------------------------------------------------------------- */
void bed_over(void *arg, struct container *container, int rc, const struct error *error)
{
	struct bed_outcome *outcome = arg;

	outcome->over = true;
	outcome->container = container;
	outcome->rc = rc;
	if (error)
		outcome->error = *error;
}

void bed_start_to_gate(struct bed *bed, struct container *container, struct bed_outcome *outcome)
{
	unlink("/tmp/waits");
	*outcome = (struct bed_outcome){0};
	assert_int_equal(container_start(container, bed_over, outcome), 0);
	bed_until(bed, !access("/tmp/waits", F_OK));
}

void bed_open_gate(void)
{
	alone_write("/tmp/open", "");
}

struct container *bed_try_create(struct bed *bed, const struct container_options *options,
				 struct error *error)
{
	struct container_options whole = *options;
	struct bed_outcome outcome = {0};

	whole.image = whole.image ? whole.image : BED_IMAGE;
	whole.hostname = whole.hostname ? whole.hostname : "host";
	assert_int_equal(container_create(bed->runtime, &whole, bed_over, &outcome), 0);
	bed_until(bed, outcome.over);
	*error = outcome.error;
	return outcome.container;
}

struct container *bed_create(struct bed *bed, const struct container_options *options)
{
	struct error error = {0};
	struct container *container = bed_try_create(bed, options, &error);

	if (!container)
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
	return container;
}

int bed_start(struct bed *bed, struct container *container, struct error *error)
{
	struct bed_outcome outcome = {0};

	assert_int_equal(container_start(container, bed_over, &outcome), 0);
	bed_until(bed, outcome.over);
	if (error)
		*error = outcome.error;
	return outcome.rc;
}

struct container *bed_run(struct bed *bed, const char *id, const char *script)
{
	const char *const args[] = {"sh", "-c", script, NULL};
	const struct container_options options = {.id = id, .args = args, .stop_grace_ns = -1};
	struct container *container = bed_create(bed, &options);
	struct error error = {0};

	if (bed_start(bed, container, &error) < 0)
		fail_msg("%s", error.message);
	assert_string_equal(error.message, "");
	return container;
}

int bed_end(struct bed *bed, const struct container *container)
{
	bed_until(bed, container_view(container).state == CONTAINER_EXITED);
	return container_view(container).exit_code;
}

void bed_remove(struct bed *bed, struct container *container)
{
	struct bed_outcome outcome = {0};

	if (!container_kill(container, SIGKILL))
		bed_end(bed, container);
	assert_int_equal(container_delete(container, bed_over, &outcome), 0);
	bed_until(bed, outcome.over);
	assert_int_equal(outcome.rc, 0);
}

const char *bed_says(struct bed *bed, const struct container *container, enum log_stream stream)
{
	const struct log_query query = {
	    .stdout_ = stream == LOG_STDOUT, .stderr_ = stream == LOG_STDERR, .tail = -1};
	static struct log_entry entry;
	size_t budget = SIZE_MAX, used = 0;
	struct log_reader *reader;

	assert_int_equal(log_reader_open(container_view(container).log_path, &query, &reader), 0);
	while (log_reader_next(reader, &budget, &entry) > 0 &&
	       used + entry.length < sizeof(bed->text)) {
		memcpy(bed->text + used, entry.bytes, entry.length);
		used += entry.length;
	}
	log_reader_close(reader);
	bed->text[used] = '\0';
	return bed->text;
}
