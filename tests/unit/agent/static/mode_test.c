/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * `fairleadd --static`, with a data plane that says what it is asked for. The daemon is a process of its own; what it
 * writes is read line by line.
 */
#include "agent/static/mode.h"

#include "tests/unit/agent/static/documents.h"

#include <errno.h>
#include <assert.h>
#include <getopt.h>
#include <poll.h>
#include <sys/stat.h>

#include "dataplane/dataplane.h"

enum { PATIENCE_MS = 20000 };

/* -- the data plane, in the daemon ------------------------------------------------------------------------ */
static struct {
	int pipe[2];
	bool has_work;
} plane;

static int plane_open(const struct dp_options *options, struct dataplane **dp, struct error *error)
{
	fprintf(stderr, "open %s %s %d", options->uplink, options->pin_dir ? options->pin_dir : "-",
		(int)options->uplink_mode);
	for (char *const *word = options->dpdk_arguments; word && *word; word++)
		fprintf(stderr, " %s", *word);
	fputs("\n", stderr);
	if (!strcmp(options->uplink, "nothing"))
		return error_set(error, -ENODEV, "no such uplink");
	*dp = (struct dataplane *)&plane;
	return pipe(plane.pipe);
}

/* A service called "bad" does not fit. */
static int plane_apply(struct dataplane *dp, const struct dp_mesh *mesh, struct dp_applied *applied,
		       struct error *error)
{
	assert(dp == (struct dataplane *)&plane);
	fprintf(stderr, "apply %s rules %zu\n",
		mesh->service_count ? mesh->services[0].name : "none",
		mesh->rules ? mesh->rules->count : 0);
	if (mesh->service_count && !strcmp(mesh->services[0].name, "bad"))
		return error_set(error, -ENOSPC, "bad does not fit");
	*applied = (struct dp_applied){mesh->service_count, 2, 3, 4, 5};
	return 0;
}

static int plane_fd(const struct dataplane *dp)
{
	(void)dp;
	return plane.pipe[0];
}

static bool plane_work(struct dataplane *dp)
{
	static unsigned int times;

	(void)dp;
	return ++times == 1; /* an interface has come */
}

static const char *plane_describe(const struct dataplane *dp)
{
	(void)dp;
	return "it forwards";
}

void __wrap_dp_addresses_hand_over_and_wait(const char *pin_dir);
void __wrap_dp_addresses_hand_over_and_wait(const char *pin_dir)
{
	(void)pin_dir;
	fputs("handed over\n", stderr);
}

static void plane_close(struct dataplane *dp)
{
	(void)dp;
	fputs("closed\n", stderr);
}

extern const struct dataplane_ops __wrap_dataplane_xdp;
const struct dataplane_ops __wrap_dataplane_xdp = {.name = "xdp",
						   .open = plane_open,
						   .apply = plane_apply,
						   .fd = plane_fd,
						   .work = plane_work,
						   .describe = plane_describe,
						   .close = plane_close};

/* -- the daemon --------------------------------------------------------------------------------------------- */
static char folder[64];
static pid_t daemon_;
static FILE *output;

static int set_up(void **state)
{
	(void)state;
	strcpy(folder, "/tmp/mode-test-XXXXXX");
	return !mkdtemp(folder);
}

static int tear_down(void **state)
{
	char command[96];

	(void)state;
	if (daemon_) {
		kill(daemon_, SIGKILL);
		waitpid(daemon_, NULL, 0);
	}
	daemon_ = 0;
	snprintf(command, sizeof(command), "rm -r %s", folder);
	return system(command);
}

/* The mesh file, with the first `from` replaced. */
static void write_mesh(const char *from, const char *to)
{
	char path[96], *json = edited(full, from, to);
	FILE *file;

	snprintf(path, sizeof(path), "%s/mesh.json", folder);
	file = fopen(path, "w");
	assert_non_null(file);
	fputs(json, file);
	fclose(file);
	free(json);
}

static void start(const char *more)
{
	char words[512], *argv[32] = {(char *)(uintptr_t) "fairleadd"}, *rest = words;
	int argc = 1, ends[2];

	snprintf(words, sizeof(words), "--run-dir %s/run --access-rules %s/rules%s%s", folder,
		 folder, *more ? " " : "", more);
	assert_int_equal(pipe(ends), 0);
	fflush(NULL);
	daemon_ = fork();
	if (!daemon_) {
		dup2(ends[1], STDOUT_FILENO);
		dup2(ends[1], STDERR_FILENO);
		close(ends[0]);
		close(ends[1]);
		while ((argv[argc] = strsep(&rest, " ")))
			argc++;
		optind = 0;
		argc = static_mode_main(argc, argv, NULL);
		fflush(NULL);
		_exit(argc);
	}
	close(ends[1]);
	output = fdopen(ends[0], "r");
	assert_non_null(output);
	setvbuf(output, NULL, _IONBF, 0);
}

static void start_with_mesh(const char *more)
{
	char words[256], path[96];
	FILE *rules;

	snprintf(path, sizeof(path), "%s/rules", folder);
	rules = fopen(path, "w");
	assert_non_null(rules);
	fputs("drop port 9999\n", rules);
	fclose(rules);
	snprintf(words, sizeof(words), "--static %s/mesh.json%s%s", folder, *more ? " " : "", more);
	start(words);
}

/* The next line. */
static void says(const char *expected)
{
	struct pollfd fd = {.fd = fileno(output), .events = POLLIN};
	char line[512] = "";

	assert_int_equal(poll(&fd, 1, PATIENCE_MS), 1);
	if (!fgets(line, sizeof(line), output) || !strstr(line, expected))
		fail_msg("\"%s\" and not \"%s\"", line, expected);
}

static int ends(void)
{
	int status;

	assert_int_equal(waitpid(daemon_, &status, 0), daemon_);
	daemon_ = 0;
	fclose(output);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

/* -- tests ---------------------------------------------------------------------------------------------------- */
static void a_life(void **state)
{
	char path[96], line[128];
	FILE *names;

	(void)state;
	write_mesh("eth0", "eth0");
	start_with_mesh("");
	says("open eth0 - 0");
	says("apply web rules 1");
	says("Z info  it forwards");
	says("mesh.json: 2 services, 2 published ports, 3 backends; 5 services changed, 4 slots "
	     "moved");
	says("Z info  ready");
	snprintf(path, sizeof(path), "%s/run/names", folder);
	names = fopen(path, "r");
	assert_non_null(names);
	assert_non_null(fgets(line, sizeof(line), names));
	assert_string_equal(line, "node host1 0100630a 0100630a self\n");
	fclose(names);
	says("apply web rules 1"); /* an interface that was missed has come */
	says("Z info  the tables follow a change");
	write_mesh("'name': 'web'", "'name': 'app'");
	kill(daemon_, SIGHUP);
	says("apply app rules 1");
	says("Z info  applied ");
	kill(daemon_, SIGTERM);
	says("handed over");
	says("Z info  ending; the data plane goes on forwarding");
	says("closed");
	assert_int_equal(ends(), 0);
}

/* The mesh that runs stays as it is. */
static void files_that_do_not_fit(void **state)
{
	(void)state;
	write_mesh("eth0", "eth0");
	start_with_mesh("");
	for (int i = 0; i < 7; i++) /* until it has looked for interfaces */
		says("");
	write_mesh("'name': 'web'", "'name': 'bad'");
	kill(daemon_, SIGHUP);
	says("apply bad");
	says("apply web");
	says("Z error bad does not fit");
	says("Z info  the mesh that runs stays as it is");
	write_mesh("'uplink': 'eth0'", "'uplink': 'eth1'");
	kill(daemon_, SIGHUP);
	says("the uplink cannot change from eth0 to eth1 while the daemon runs; restart it");
	says("Z info  the mesh that runs stays as it is");
	write_mesh("{", "[");
	kill(daemon_, SIGHUP);
	says("mesh.json");
	says("Z info  the mesh that runs stays as it is");
	kill(daemon_, SIGINT);
	says("Z info  ending");
	says("closed");
	assert_int_equal(ends(), 0);
}

static void options(void **state)
{
	static const struct {
		const char *words, *said;
		int status;
	} cases[] = {{"--version", "fairleadd " FL_VERSION, 0},
		     {"--help", "Usage: fairleadd --static FILE", 0},
		     {"", "--static FILE is required", 2},
		     {"--static a b", "too many arguments", 2},
		     {"--dataplane ebpf", "--dataplane ebpf: xdp and dpdk are known", 2},
		     {"--uplink-mode xyz", "--uplink-mode xyz: auto, xdp and tc are known", 2},
		     {"--metrics-addr x", "--metrics-addr x: it is to be an address", 2},
		     {"--static /nowhere", "/nowhere", 1}};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		start(cases[i].words);
		says(cases[i].said);
		assert_int_equal(ends(), cases[i].status);
	}
	write_mesh("eth0", "eth0");
	start_with_mesh("--check");
	assert_int_equal(ends(), 0);
	start_with_mesh("--uplink nothing --uplink-mode tc --pin-dir /pins --node host3");
	says("open nothing /pins 2");
	says("Z error no such uplink");
	assert_int_equal(ends(), 1);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {CASE(a_life), CASE(files_that_do_not_fit),
					   CASE(options)};

	program_invocation_short_name = "fairleadd";
	return cmocka_run_group_tests_name("mode", tests, NULL, NULL);
}
