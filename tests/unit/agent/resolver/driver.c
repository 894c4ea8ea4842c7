// SPDX-License-Identifier: BSD-2-Clause
/*
 * A resolver on a clock that its test sets: driver RUN_DIR STATE_DIR. A line of input is a mesh file, or the time in ms.
 * The driver then works for as long as the resolver's descriptor is readable, and prints
 *
 *	log LINE
 *	service NAME ADDRESS[:PORT],WEIGHT,TIER ...	for each service, if the resolver has news
 *	idle DUE_MS IS_PENDING HAS_WORKED		DUE_MS 0: no timer runs
 */
#include <assert.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include "agent/resolver/resolver.h"
#include "agent/static/mesh_file.h"
#include "control/base/cleanup.h"
#include "lbtables/array.h"

static uint64_t now_ms, due_ms;
static int timer_fd;

int fake_clock(clockid_t clock, struct timespec *now) __asm__("__wrap_clock_gettime");
int fake_create(int clock, int flags) __asm__("__wrap_timerfd_create");
int fake_set(int fd, int flags, const struct itimerspec *when, struct itimerspec *old) __asm__("__wrap_timerfd_settime");

int fake_clock(clockid_t clock, struct timespec *now)
{
	(void)clock;
	*now = (struct timespec){.tv_sec = (time_t)(now_ms / 1000), .tv_nsec = (long)(now_ms % 1000) * 1000000};
	return 0;
}

int fake_create(int clock, int flags)
{
	assert(clock == CLOCK_MONOTONIC);
	timer_fd = eventfd(0, flags);
	return timer_fd;
}

int fake_set(int fd, int flags, const struct itimerspec *when, struct itimerspec *old)
{
	eventfd_t expiries;

	assert(flags == TFD_TIMER_ABSTIME && !old);
	(void)eventfd_read(fd, &expiries);
	due_ms = (uint64_t)when->it_value.tv_sec * 1000 + (uint64_t)when->it_value.tv_nsec / 1000000;
	return 0;
}

static bool is_readable(const struct resolver *resolver)
{
	if (due_ms && due_ms <= now_ms) {
		due_ms = 0;
		eventfd_write(timer_fd, 1);
	}
	return poll(&(struct pollfd){.fd = resolver_fd(resolver), .events = POLLIN}, 1, 0) == 1;
}

static void log_line(void *context, const char *line)
{
	(void)context;
	printf("log %s\n", line);
}

static void log_warning(void *context, struct error *warning)
{
	log_line(context, warning->message);
}

static void print_services(const struct resolver *resolver, struct mesh *mesh)
{
	const struct fit fit = {.mesh = mesh, .host = &(struct host){.unknown = true}, .warn = log_warning};

	for (uint32_t i = 0; i < mesh->service_count; i++) {
		struct static_service *s = &mesh->services[i];
		const uint32_t listed = s->backend_count;

		resolver_expand(resolver, &fit, s);
		printf("service %s", s->name);
		for (uint32_t j = 0; j < s->backend_count; j++) {
			const struct static_backend *b = &s->backends[j];

			printf(" %s,%u,%d", ip_endpoint_text(b->address, b->port).text, b->weight, b->backup + b->rank);
		}
		putchar('\n');
		s->backend_count = listed;
	}
}

/* As the supervisor does. */
static void set_names_aside(struct static_service *s)
{
	uint32_t listed = 0;

	for (uint32_t i = 0; i < s->backend_count; i++) {
		if (!mesh_is_name(&s->backends[i]))
			s->backends[listed++] = s->backends[i];
		else if (!ARRAY_ADD(s->named, s->named_count, s->backends[i]))
			abort();
	}
	s->backend_count = listed;
}

static void free_mesh(struct mesh *mesh)
{
	for (uint32_t i = 0; mesh && i < mesh->service_count; i++) {
		for (uint32_t j = 0; j < mesh->services[i].named_count; j++)
			free(mesh->services[i].named[j].name);
		free(mesh->services[i].named);
	}
	mesh_free(mesh);
}

static struct mesh *set_mesh(struct resolver *resolver, const char *text)
{
	struct error error = {0};
	struct mesh *mesh = NULL;
	int err = mesh_parse(text, strlen(text), "input", NULL, "lo", &mesh, &error);

	for (uint32_t i = 0; !err && i < mesh->service_count; i++)
		set_names_aside(&mesh->services[i]);
	if (!err)
		err = resolver_set(resolver, mesh, true);
	if (err) {
		fprintf(stderr, "%s\n", error.message);
		abort();
	}
	return mesh;
}

int main(int argc, char **argv)
{
	AUTO_FREE char *line = NULL;
	struct resolver *resolver;
	struct mesh *mesh = NULL;
	size_t room = 0;

	assert(argc == 3);
	resolver = resolver_create(argv[1], argv[2], log_line, NULL);
	assert(resolver);
	while (getline(&line, &room, stdin) > 0) {
		bool has_news = *line == '{', has_worked = false;

		if (has_news) {
			free_mesh(mesh);
			mesh = set_mesh(resolver, line);
		} else {
			now_ms = strtoull(line, NULL, 10);
		}
		for (; is_readable(resolver); has_worked = true)
			has_news |= resolver_work(resolver);
		if (mesh && has_news && !resolver_is_pending(resolver))
			print_services(resolver, mesh);
		printf("idle %" PRIu64 " %d %d\n", due_ms, resolver_is_pending(resolver), has_worked);
		fflush(stdout);
	}
	resolver_close(resolver);
	free_mesh(mesh);
	return 0;
}
