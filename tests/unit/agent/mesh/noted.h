/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_TESTS_UNIT_AGENT_MESH_NOTED_H
#define FL_TESTS_UNIT_AGENT_MESH_NOTED_H
/* A worker's side of the mesh, told by a real mesh table, with a data plane that notes what it is
 * asked for. */
#include "tests/unit/control/mesh/bed.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/mesh/apply.h"
#include "control/base/retry.h"

static const struct in_addr vtep = {.s_addr = 0x010200c0}; /* 192.0.2.1, node n1 */

/* What was applied last. Strings are copied: the mesh is borrowed for the call. */
static struct {
	unsigned int opened, closed, detached;
	_Atomic unsigned int applied; /* looked at while the thread is at work */
	int fail;                     /* what apply returns */
	int refused;                  /* what open returns */
	_Atomic bool gated;           /* apply waits at the gate */
	uv_sem_t gate;
	bool carries_the_node;
	int pipe[2];
	char text[4096]; /* "web a=active,eth-a b=drain" */
	uint32_t generation, slots[8];
	uint32_t peers, vias, addresses, tasks;
	char own[256]; /* addresses, "1.2 1.7": their last two bytes; a way in for each is there */
} plane;

static inline int plane_open(const struct dp_options *options, struct dataplane **dp,
			     struct error *error)
{
	(void)options;
	plane.opened++;
	if (plane.refused) {
		plane.closed++;
		return error_set(error, plane.refused, "the kernel refuses it");
	}
	assert_int_equal(pipe(plane.pipe), 0);
	*dp = (struct dataplane *)&plane;
	return 0;
}

static inline void note_backend(const struct dp_backend *backend)
{
	static const char *const states[] = {"active", "drain", "down"};
	char *end = plane.text + strlen(plane.text);

	snprintf(end, 100, " %u=%s%s%s", ntohl(backend->address.s_addr) & 0xff,
		 states[backend->state], backend->local ? "," : "",
		 backend->local ? backend->interface : "");
}

static inline bool is_way_in(const struct dp_mesh *mesh, struct in_addr address)
{
	for (uint32_t i = 0; i < mesh->via_count; i++)
		if (mesh->vias[i].addr_be == address.s_addr &&
		    mesh->vias[i].vtep_be == mesh->vtep.s_addr)
			return true;
	return false;
}

static inline void note_own(const struct dp_mesh *mesh)
{
	plane.own[0] = '\0';
	for (uint32_t i = 0; i < mesh->address_count; i++) {
		const uint32_t address = ntohl(mesh->addresses[i].s_addr);

		if (is_way_in(mesh, mesh->addresses[i]))
			snprintf(plane.own + strlen(plane.own), 16, "%s%u.%u", i ? " " : "",
				 address >> 8 & 255, address & 255);
	}
}

static inline int plane_apply(struct dataplane *dp, const struct dp_mesh *mesh,
			      struct dp_applied *applied, struct error *error)
{
	assert_ptr_equal(dp, &plane);
	plane.applied++;
	if (plane.gated)
		uv_sem_wait(&plane.gate);
	if (plane.fail)
		return error_set(error, plane.fail, "no");
	plane.text[0] = '\0';
	memset(plane.slots, 0, sizeof(plane.slots));
	for (uint32_t i = 0; i < mesh->service_count; i++) {
		const struct dp_service *service = &mesh->services[i];

		snprintf(plane.text + strlen(plane.text), 100, "%s%s", i ? "; " : "",
			 service->name);
		for (uint32_t b = 0; b < service->backend_count; b++)
			note_backend(&service->backends[b]);
		if (!service->given)
			continue; /* this node's own */
		for (uint32_t s = 0; s < service->given->size; s++)
			plane.slots[service->given->owners[s] % 8]++;
		plane.generation = service->given->generation;
	}
	note_own(mesh);
	plane.peers = mesh->peer_count;
	plane.vias = mesh->via_count;
	plane.addresses = mesh->address_count;
	plane.tasks = mesh->task_count;
	*applied = (struct dp_applied){0};
	return 0;
}

static inline int plane_fd(const struct dataplane *dp)
{
	(void)dp;
	return plane.pipe[0];
}

static inline bool plane_work(struct dataplane *dp)
{
	(void)dp;
	return false;
}

static inline const char *plane_describe(const struct dataplane *dp)
{
	(void)dp;
	return "noted";
}

static inline void plane_close(struct dataplane *dp)
{
	(void)dp;
	plane.closed++;
	close(plane.pipe[0]);
	close(plane.pipe[1]);
}

static inline int plane_detach(const char *pin_dir, const char *run_dir, struct error *error)
{
	(void)run_dir, (void)error;
	plane.detached++;
	return rmdir(pin_dir);
}

static inline bool plane_carries_the_node(const struct dp_options *options)
{
	(void)options;
	return plane.carries_the_node;
}

static const struct dataplane_ops ops = {.name = "noted",
					 .open = plane_open,
					 .apply = plane_apply,
					 .fd = plane_fd,
					 .work = plane_work,
					 .describe = plane_describe,
					 .close = plane_close,
					 .detach = plane_detach,
					 .carries_the_node = plane_carries_the_node};

static struct mesh_bed bed;

static struct cluster *const c = &bed.c;

static uv_loop_t loop;

static char folder[] = "/tmp/mesh_apply_XXXXXX", pins[64];

static struct mesh_apply *mesh;

static char drained[64]; /* whose drain was said to be in force */
static unsigned int said;

static inline void note_drained(void *context, const char *task_id)
{
	(void)context;
	snprintf(drained, sizeof(drained), "%s", task_id);
}

static inline void note_said(void *context, const char *line)
{
	(void)context, (void)line;
	said++;
}

static uint32_t name_count; /* that the name server has */

static inline void note_overlay(void *context, const struct dp_overlay *overlay)
{
	(void)context;
	name_count = overlay ? overlay->name_count : 0;
}

static inline void open_mesh(void)
{
	const struct mesh_apply_options options = {.loop = &loop,
						   .state = folder,
						   .run = folder,
						   .ops = &ops,
						   .dataplane.pin_dir = pins,
						   .said = note_said,
						   .overlay = note_overlay,
						   .drained = note_drained};

	assert_int_equal(mesh_apply_open(&options, &mesh, NULL), 0);
}

/* Until all is applied that was said. */
static inline void turn(void)
{
	uv_run(&loop, UV_RUN_NOWAIT);
	while (!mesh_apply_has_followed(mesh))
		uv_run(&loop, UV_RUN_ONCE);
}

static inline void close_mesh(void)
{
	mesh_apply_close(mesh, NULL, NULL);
	mesh = NULL;
	uv_run(&loop, UV_RUN_DEFAULT);
}

static inline int setup(void **state)
{
	(void)state;
	memset(&plane, 0, sizeof(plane));
	assert_int_equal(uv_sem_init(&plane.gate, 0), 0);
	drained[0] = '\0';
	said = name_count = 0;
	strcpy(folder + strlen(folder) - 6, "XXXXXX");
	assert_non_null(mkdtemp(folder));
	snprintf(pins, sizeof(pins), "%s/pins", folder);
	uv_loop_init(&loop);
	bed_open(&bed);
	put_node(c, "n1", "192.0.2.1", false);
	put_node(c, "n2", "192.0.2.2", false);
	put_service(c, (struct test_service){.id = "web", .ports = "8000:80"});
	cluster_run(c);
	open_mesh();
	return 0;
}

static inline int teardown(void **state)
{
	static const char *const files[] = {"mesh", "mesh.new", "names"};
	char path[128];

	(void)state;
	if (plane.gated) { /* a test failed, and the thread may still wait */
		plane.gated = false;
		uv_sem_post(&plane.gate);
	}
	close_mesh();
	uv_sem_destroy(&plane.gate);
	assert_int_equal(uv_loop_close(&loop), 0);
	assert_int_equal(plane.opened, plane.closed);
	for (size_t i = 0; i < COUNT(files); i++) {
		snprintf(path, sizeof(path), "%s/%s", folder, files[i]);
		unlink(path);
	}
	rmdir(pins);
	assert_int_equal(rmdir(folder), 0);
	bed_close(&bed);
	return 0;
}

static inline void run_task(const char *id, const char *on)
{
	place_task(c, id, "web", on);
	move_task(c, id, FL__TASK_STATE__RUNNING, FL__TASK_STATE__RUNNING);
}

static inline void hear_out(void)
{
	uint64_t base = mesh_apply_version(mesh);
	size_t size;
	const void *bytes;

	assert_int_equal(mesh_table_build(bed.table), 0);
	while ((bytes = mesh_table_update(bed.table, &base, &size))) {
		Fl__MeshUpdate *update = fl__mesh_update__unpack(NULL, size, bytes);

		assert_int_equal(mesh_apply_update(mesh, update), 0);
		fl__mesh_update__free_unpacked(update, NULL);
	}
}

/* What the leader has to say; what came of it. */
static inline const char *hear(void)
{
	hear_out();
	turn();
	return plane.text;
}

static inline uint32_t address_of(const char *task)
{
	return (uint32_t)get_task(c, task)->networks_attachments[0]->mac.data[5];
}

static inline void assert_heard(const char *format, ...)
{
	char expected[256];
	va_list args;

	va_start(args, format);
	vsnprintf(expected, sizeof(expected), format, args);
	va_end(args);
	assert_string_equal(hear(), expected);
}
#endif
