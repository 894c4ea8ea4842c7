/* SPDX-License-Identifier: BSD-2-Clause */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cmocka.h>

#include <signal.h>

#include "agent/container/record.h"
#include "agent/oci/capabilities.h"
#include "agent/oci/seccomp_profile.h"
#include "agent/oci/spec.h"
#include "control/base/json_auto.h"
#include "control/base/rooted.h"

static const unsigned long flags[4] = {0, ST_NOSUID | ST_NOEXEC, 0, 0};
static const char *const sources[4] = {"/host/bind", "/host/volume", NULL, NULL};

struct bed {
	const char *cpus, *apparmor;
	enum cgroup_kind cgroups;
	struct container_options options;
	struct passwd_user user;
	json_t *image;
	struct spec_input input;
	struct error error;
	uint64_t capabilities; /* of the machine */
	json_t *devices;
};

static struct bed make_bed(void)
{
	struct bed bed = {
	    .cgroups = CGROUP_V2,
	    .options = {.id = "c1", .hostname = "host", .image = "web", .stop_grace_ns = -1},
	    .user = {.uid = 7, .gid = 8, .home = "/home/web"}};

	bed.image = json_pack("{s:[ss], s:[s], s:[ss], s:s, s:s, s:{s:s}}", "Cmd", "-f", "conf",
			      "Entrypoint", "/bin/httpd", "Env", "PATH=/bin", "A=image",
			      "WorkingDir", "/srv", "User", "web", "Labels", "l", "image");
	return bed;
}

/* The made spec, or NULL and the error. */
static json_t *make(struct bed *bed)
{
	json_t *spec = NULL;

	bed->input = (struct spec_input){.options = &bed->options,
					 .image = bed->image,
					 .user = &bed->user,
					 .cgroups = bed->cgroups,
					 .limits_swap = true,
					 .cgroup_path = "/fl/c1",
					 .folder = "/t/c1",
					 .rootfs = "/t/c1/merged",
					 .cpus = bed->cpus ? bed->cpus : "/none",
					 .apparmor = bed->apparmor,
					 .capabilities = bed->capabilities,
					 .devices = bed->devices,
					 .init_program = "/usr/init",
					 .mount_sources = sources,
					 .mount_flags = flags};
	if (spec_make(&bed->input, &spec, &bed->error) < 0)
		return NULL;
	assert_non_null(spec);
	return spec;
}

static char *text_at(const json_t *spec, const char *one, const char *two)
{
	return json_dumps(json_object_get(json_object_get(spec, one), two),
			  JSON_COMPACT | JSON_ENCODE_ANY);
}

static void check(const json_t *spec, const char *one, const char *two, const char *expected)
{
	char *text = text_at(spec, one, two);

	assert_string_equal(text, expected);
	free(text);
}

static void test_defaults(void **state)
{
	struct bed bed = make_bed();
	json_t *spec = make(&bed);

	(void)state;
	assert_non_null(spec);
	check(spec, "process", "args", "[\"/bin/httpd\",\"-f\",\"conf\"]");
	check(spec, "process", "cwd", "\"/srv\"");
	check(spec, "process", "env",
	      "[\"PATH=/bin\",\"HOSTNAME=host\",\"A=image\",\"HOME=/home/web\"]");
	check(spec, "process", "user", "{\"uid\":7,\"gid\":8,\"additionalGids\":[8]}");
	assert_null(json_object_get(json_object_get(spec, "process"), "apparmorProfile"));
	check(spec, "root", "readonly", "false");
	check(spec, "linux", "cgroupsPath", "\"/fl/c1\"");
	check(spec, "linux", "resources", "{\"devices\":[{\"allow\":false,\"access\":\"rwm\"}]}");
	check(spec, "annotations", "l", "\"image\"");
	assert_int_equal(
	    json_array_size(json_object_get(
		json_object_get(json_object_get(spec, "process"), "capabilities"), "effective")),
	    14);
	json_decref(spec);
	json_decref(bed.image);
}

/* A service may say a megabyte of them. Each against each would take a minute. */
static void test_a_hundred_thousand_variables(void **state)
{
	enum { COUNT = 100000, SIZE = 32 };
	const char **env = calloc(COUNT + 1, sizeof(*env));
	char *texts = malloc(COUNT * SIZE);
	struct bed bed = make_bed();
	json_t *spec, *made;

	(void)state;
	for (int i = 0; i < COUNT; i++) {
		env[i] = texts + i * SIZE;
		snprintf(texts + i * SIZE, SIZE, "N%d=%d", i / 2, i);
	}
	bed.options.env = env;
	alarm(20);
	spec = make(&bed);
	alarm(0);
	made = json_object_get(json_object_get(spec, "process"), "env");
	assert_int_equal(json_array_size(made), 4 + COUNT / 2);
	assert_string_equal(json_string_value(json_array_get(made, 3)), "N0=1");
	json_decref(spec);
	json_decref(bed.image);
	free(texts);
	free(env);
}

static void test_command_line(void **state)
{
	static const char *const args[] = {"x", NULL}, *const entry[] = {"/e", NULL},
				 *const none[] = {NULL};
	static const struct {
		const char *const *entrypoint, *const *args;
		const char *expected;
	} cases[] = {{NULL, args, "[\"/bin/httpd\",\"x\"]"},
		     {entry, NULL, "[\"/e\"]"},
		     {entry, args, "[\"/e\",\"x\"]"},
		     {none, args, "[\"x\"]"}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct bed bed = make_bed();
		bed.options.entrypoint = cases[i].entrypoint;
		bed.options.args = cases[i].args;
		json_t *spec = make(&bed);
		check(spec, "process", "args", cases[i].expected);
		json_decref(spec);
		json_decref(bed.image);
	}
	struct bed bed = make_bed();
	bed.options.entrypoint = none;
	assert_null(make(&bed));
	assert_string_equal(bed.error.message, "No command specified");
	json_decref(bed.image);
}

static void test_label_without_a_key(void **state)
{
	static const char *const labels[] = {"=value", NULL};
	struct bed bed = make_bed();

	(void)state;
	bed.options.labels = labels;
	assert_null(make(&bed));
	assert_string_equal(bed.error.message, "invalid label: \"=value\"");
	json_decref(bed.image);
}

static void test_everything(void **state)
{
	static const char *const env[] = {"A=mine", "B=2", "PATH", NULL}, *const labels[] = {
									      "l=mine", "k", NULL};
	static const char *const add[] = {"net_admin", NULL}, *const drop[] = {"ALL", NULL};
	static const char *const sysctls[] = {"net.core.somaxconn=100", NULL};
	static const struct container_ulimit ulimit = {"nofile", 5, 6};
	static const struct container_mount mounts[] = {
	    {.type = MOUNT_BIND,
	     .source = "/host/bind",
	     .target = "/b",
	     .read_only = true,
	     .non_recursive = true},
	    {.type = MOUNT_VOLUME, .source = "v", .target = "/v"},
	    {.type = MOUNT_TMPFS, .target = "/t", .tmpfs_size_bytes = 4096, .tmpfs_mode = 0700}};
	struct bed bed = make_bed();
	json_t *spec;

	(void)state;
	bed.options = (struct container_options){.id = "c1",
						 .hostname = "host",
						 .env = env,
						 .labels = labels,
						 .capability_add = add,
						 .capability_drop = drop,
						 .sysctls = sysctls,
						 .ulimits = &ulimit,
						 .ulimit_count = 1,
						 .mounts = mounts,
						 .mount_count = 3,
						 .init = true,
						 .tty = true,
						 .given = "{\"HostConfig\":{\"ConsoleSize\":[40,150]}}",
						 .read_only = true,
						 .workdir = "/w",
						 .cpu_nano = 500000000,
						 .memory_bytes = 64 << 20,
						 .pids_max = 10,
						 .netns = "/run/netns/x"};
	spec = make(&bed);
	assert_non_null(spec);
	check(spec, "process", "args",
	      "[\"/sbin/docker-init\",\"--\",\"/bin/httpd\",\"-f\",\"conf\"]");
	check(spec, "process", "env",
	      "[\"HOSTNAME=host\",\"TERM=xterm\",\"A=mine\",\"B=2\",\"HOME=/home/web\"]");
	check(spec, "process", "consoleSize", "{\"height\":40,\"width\":150}");
	check(spec, "process", "rlimits", "[{\"type\":\"RLIMIT_NOFILE\",\"soft\":5,\"hard\":6}]");
	check(spec, "process", "capabilities",
	      "{\"bounding\":[\"CAP_NET_ADMIN\"],\"effective\":[\"CAP_NET_ADMIN\"],\"permitted\":["
	      "\"CAP_NET_ADMIN\"]}");
	check(spec, "linux", "sysctl",
	      "{\"net.ipv4.ip_unprivileged_port_start\":\"0\","
	      "\"net.ipv4.ping_group_range\":\"0 2147483647\","
	      "\"net.core.somaxconn\":\"100\"}");
	check(spec, "linux", "resources",
	      "{\"devices\":[{\"allow\":false,\"access\":\"rwm\"}],\"cpu\":{\"quota\":50000,"
	      "\"period\":100000},"
	      "\"memory\":{\"limit\":67108864,\"swap\":134217728},\"pids\":{\"limit\":10}}");
	check(spec, "annotations", "l", "\"mine\"");
	check(spec, "annotations", "k", "\"\"");
	char *text = json_dumps(json_object_get(spec, "mounts"), JSON_COMPACT);
	assert_non_null(
	    strstr(text, "{\"destination\":\"/b\",\"type\":\"bind\",\"source\":\"/host/bind\","
			 "\"options\":[\"bind\",\"rprivate\",\"ro\"]}"));
	assert_non_null(
	    strstr(text, "{\"destination\":\"/v\",\"type\":\"bind\",\"source\":\"/host/volume\","
			 "\"options\":[\"rbind\",\"rprivate\",\"rw\",\"nosuid\",\"noexec\"]}"));
	assert_non_null(strstr(text, "\"mode=700\",\"rw\",\"size=4096\""));
	free(text);
	json_decref(spec);
	json_decref(bed.image);
}

static void refused(struct bed bed, const char *says)
{
	assert_null(make(&bed));
	assert_non_null(strstr(bed.error.message, says));
	json_decref(bed.image);
}

static void test_refused(void **state)
{
	static const char *const caps[] = {"CAP_FLY", NULL}, *const foreign[] = {"kernel.panic=1",
										 NULL};
	static const char *const bytes[] = {"a", "\xff", NULL};
	static const char *const way[] = {"net/../kernel/panic=1", NULL};
	static const struct container_ulimit ulimits[] = {{"fly", 1, 1}, {"core", 2, 1}};
	static const struct container_mount mount = {
	    .type = MOUNT_BIND, .target = "/a", .propagation = "x"};
	struct bed bed;

	(void)state;
#define REFUSED(field, value, says)                                                                \
	(bed = make_bed(), bed.options.field = (value), refused(bed, says))
	REFUSED(capability_add, caps, "unknown capability: \"CAP_FLY\"");
	REFUSED(sysctls, foreign, "sysctl 'kernel.panic=1' is not whitelisted");
	REFUSED(sysctls, way, "invalid sysctl");
	REFUSED(memory_bytes, 4096, "Minimum memory limit allowed is 6MB");
	REFUSED(cpu_nano, 10, "Must be at least 0.01");
	REFUSED(args, bytes, "Cmd: holds text that is not UTF-8");
	REFUSED(env, bytes, "Env: holds");
	REFUSED(workdir, "relative", "needs to be an absolute path");
	for (size_t i = 0; i < 2; i++) {
		bed = make_bed();
		bed.options.ulimits = &ulimits[i];
		bed.options.ulimit_count = 1;
		refused(bed, i ? "soft limit must be less" : "invalid ulimit type: fly");
	}
	bed = make_bed();
	bed.options.mounts = &mount;
	bed.options.mount_count = 1;
	refused(bed, "invalid propagation mode: x");
}

static void check_health(const char *image_text, const char *const *test, const char *expected)
{
	const struct container_options options = {
	    .id = "c1", .hostname = "h", .stop_grace_ns = -1, .health = {.test = test}};
	AUTO_JSON json_t *image = json_loads(image_text, 0, NULL);
	struct container_record record;
	struct error error = {0};
	char *text;

	if (record_make(&options, image, &record, &error) < 0) {
		assert_non_null(strstr(error.message, expected));
		return;
	}
	text = record.health.test ? json_dumps(record.health.test, JSON_COMPACT) : strdup("none");
	assert_string_equal(text, expected);
	free(text);
	record_release(&record);
}

static void test_health_commands(void **state)
{
	static const char *const none[] = {"NONE", NULL}, *const cmd[] = {"CMD", "a", "b", NULL};
	static const char *const shell[] = {"CMD-SHELL", "a b", NULL}, *const bad[] = {"RUN", "x",
										       NULL};
	static const char of_image[] = "{\"Healthcheck\":{\"Test\":[\"CMD-SHELL\",\"i\"]}}";
	char long_shell[600] = "{\"Shell\":[\"0\"";

	(void)state;
	check_health("{}", NULL, "none");
	check_health(of_image, NULL, "[\"/bin/sh\",\"-c\",\"i\"]");
	check_health(of_image, none, "none");
	check_health(of_image, cmd, "[\"a\",\"b\"]");
	check_health("{\"Shell\":[\"/bin/ash\",\"-x\"]}", shell, "[\"/bin/ash\",\"-x\",\"a b\"]");
	check_health("{}", bad, "Unknown healthcheck type 'RUN'");
	for (int i = 0; i < HEALTH_WORDS_MAX; i++)
		strcat(long_shell, ",\"1\"");
	check_health(strcat(long_shell, "]}"), shell, "more than 64 words");
}

static void test_swap(void **state)
{
	static const struct {
		int64_t memory_bytes, swap_bytes;
		const char *memory;
	} cases[] = {
	    {64 << 20, 0, "{\"limit\":67108864,\"swap\":67108864,\"swappiness\":10}"},
	    {64 << 20, 1024, "{\"limit\":67108864,\"swap\":67109888,\"swappiness\":10}"},
	    {64 << 20, -1, "{\"limit\":67108864,\"swap\":-1,\"swappiness\":10}"},
	    {0, 1024, "{\"swappiness\":10}"}, /* as dockerd: without a limit it has no meaning */
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct bed bed = make_bed();
		json_t *spec;
		char *text;

		bed.options.memory_bytes = cases[i].memory_bytes;
		bed.options.has_swap = bed.options.has_swappiness = true;
		bed.options.swap_bytes = cases[i].swap_bytes;
		bed.options.swappiness = 10;
		bed.cgroups = CGROUP_V1;
		spec = make(&bed);
		assert_non_null(spec);
		text = text_at(json_object_get(spec, "linux"), "resources", "memory");
		assert_string_equal(text, cases[i].memory);
		free(text);
		json_decref(spec);
		json_decref(bed.image);
	}
}

static void test_signals(void **state)
{
	(void)state;
	assert_int_equal(spec_signal("SIGTERM"), SIGTERM);
	assert_int_equal(spec_signal("quit"), SIGQUIT);
	assert_int_equal(spec_signal("15"), 15);
	assert_int_equal(spec_signal("SIGRTMIN+3"), 37);
	assert_int_equal(spec_signal("RTMAX-1"), 63);
	assert_int_equal(spec_signal("65"), 0);
	assert_int_equal(spec_signal("FLY"), 0);
	assert_int_equal(spec_signal("1x"), 0);
	assert_int_equal(spec_signal(""), 0);
}

static bool allows(uint64_t capabilities, const char *name)
{
	json_t *profile = seccomp_profile(capabilities), *rule, *item;
	bool found = false;
	size_t i, j;

	json_array_foreach (json_object_get(profile, "syscalls"), i, rule) {
		json_array_foreach (json_object_get(rule, "names"), j, item)
			found |= !strcmp(json_string_value(item), name) &&
				 !json_object_get(rule, "args") &&
				 !strcmp(json_text(rule, "action"), "SCMP_ACT_ALLOW");
	}
	json_decref(profile);
	return found;
}

static void test_seccomp(void **state)
{
	static const char *const refused_names[] = {
	    "mount",         "bpf",    "init_module", "kexec_load",
	    "keyctl",        "setns",  "unshare",     "userfaultfd",
	    "reboot",        "swapon", "clone3",      "open_by_handle_at",
	    "io_uring_setup"};

	(void)state;
	for (size_t i = 0; i < sizeof(refused_names) / sizeof(refused_names[0]); i++)
		assert_false(allows(0, refused_names[i]));
	assert_true(allows(0, "read") && allows(0, "epoll_pwait2") && allows(0, "statx"));
	assert_true(allows((uint64_t)1 << 21, "mount") && allows((uint64_t)1 << 21, "clone3"));
	assert_true(allows((uint64_t)1 << 18, "chroot") && !allows(0, "chroot"));
}

/* What dockerd makes of a profile's conditions (docs.docker.com, "Seccomp security profiles"). */
static void test_own_seccomp(void **state)
{
	static const char profile[] =
	    "{\"defaultAction\":\"SCMP_ACT_ERRNO\",\"defaultErrnoRet\":1,\"archMap\":["
	    "{\"architecture\":\"SCMP_ARCH_X86_64\",\"subArchitectures\":[\"SCMP_ARCH_X86\"]},"
	    "{\"architecture\":\"SCMP_ARCH_AARCH64\",\"subArchitectures\":[\"SCMP_ARCH_ARM\"]}],"
	    "\"syscalls\":["
	    "{\"names\":[\"read\",\"write\"],\"action\":\"SCMP_ACT_ALLOW\",\"args\":null,"
	    "\"comment\":\"\",\"includes\":{},\"excludes\":{}},"
	    "{\"name\":\"old\",\"action\":\"SCMP_ACT_ALLOW\"},"
	    "{\"names\":[\"for_admins\"],\"action\":\"SCMP_ACT_ALLOW\","
	    "\"includes\":{\"caps\":[\"CAP_SYS_ADMIN\"]}},"
	    "{\"names\":[\"not_for_admins\"],\"action\":\"SCMP_ACT_ALLOW\","
	    "\"excludes\":{\"caps\":[\"CAP_SYS_ADMIN\"]}},"
	    "{\"names\":[\"of_s390\"],\"action\":\"SCMP_ACT_ALLOW\","
	    "\"includes\":{\"arches\":[\"s390x\"]}},"
	    "{\"names\":[\"of_old_kernels\"],\"action\":\"SCMP_ACT_ALLOW\","
	    "\"excludes\":{\"minKernel\":\"4.8\"}},"
	    "{\"names\":[\"of_new_kernels\"],\"action\":\"SCMP_ACT_ALLOW\","
	    "\"includes\":{\"minKernel\":\"4.8\"}}]}";
	struct bed bed = make_bed();
	json_t *spec, *seccomp;
	char *text;

	(void)state;
	bed.options.seccomp = profile;
	bed.options.no_new_privileges = true;
	bed.options.oom_score_adj = 5;
	spec = make(&bed);
	assert_non_null(spec);
	check(spec, "process", "noNewPrivileges", "true");
	check(spec, "process", "oomScoreAdj", "5");
	seccomp = json_object_get(json_object_get(spec, "linux"), "seccomp");
	assert_int_equal(json_array_size(json_object_get(seccomp, "architectures")), 2);
	assert_int_equal(json_number_or(seccomp, "defaultErrnoRet", 0), 1);
	text = json_dumps(json_object_get(seccomp, "syscalls"), JSON_COMPACT);
	assert_string_equal(text,
			    "[{\"names\":[\"read\",\"write\"],\"action\":\"SCMP_ACT_ALLOW\"},"
			    "{\"names\":[\"old\"],\"action\":\"SCMP_ACT_ALLOW\"},"
			    "{\"names\":[\"not_for_admins\"],\"action\":\"SCMP_ACT_ALLOW\"},"
			    "{\"names\":[\"of_new_kernels\"],\"action\":\"SCMP_ACT_ALLOW\"}]");
	free(text);
	json_decref(spec);
	bed.options.seccomp = "unconfined";
	spec = make(&bed);
	assert_null(json_object_get(json_object_get(spec, "linux"), "seccomp"));
	json_decref(spec);
	bed.options.seccomp = "{";
	refused(bed, "Decoding seccomp profile failed");
}

/* As github.com/moby/moby has them in daemon/pkg/oci/defaults.go at 0e90002ab8c4. */
static void test_hidden_paths(void **state)
{
	static const char masked[] =
	    "[\"/proc/acpi\",\"/proc/asound\",\"/proc/interrupts\",\"/proc/kcore\",\"/proc/keys\","
	    "\"/proc/latency_stats\",\"/proc/sched_debug\",\"/proc/scsi\",\"/proc/timer_list\","
	    "\"/proc/timer_stats\",\"/sys/devices/virtual/powercap\",\"/sys/firmware\","
	    "\"/sys/devices/system/cpu/cpu0/thermal_throttle\","
	    "\"/sys/devices/system/cpu/cpu12/thermal_throttle\"]";
	static const char *const names[] = {
	    "cpu0",    "cpu0/thermal_throttle",   "cpu1", "cpu12", "cpu12/thermal_throttle",
	    "cpufreq", "cpufreq/thermal_throttle"};
	char folder[] = "/tmp/spec_test.XXXXXX", path[128];
	struct bed bed = make_bed();
	json_t *spec;

	(void)state;
	assert_non_null(mkdtemp(folder));
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		snprintf(path, sizeof(path), "%s/%s", folder, names[i]);
		assert_int_equal(mkdir(path, 0700), 0);
	}
	bed.cpus = folder;
	bed.apparmor = "some";
	spec = make(&bed);
	check(spec, "process", "apparmorProfile", "\"some\"");
	check(spec, "linux", "maskedPaths", masked);
	check(spec, "linux", "readonlyPaths",
	      "[\"/proc/bus\",\"/proc/fs\",\"/proc/irq\",\"/proc/sys\",\"/proc/sysrq-trigger\"]");
	assert_int_equal(tree_delete(AT_FDCWD, folder), 0);
	json_decref(spec);
	json_decref(bed.image);
}

/* A folder that is mounted later would hide what is below it. */
static void test_mounts_in_order(void **state)
{
	static const struct container_mount mounts[] = {{.type = MOUNT_TMPFS, .target = "/a/b"},
							{.type = MOUNT_TMPFS, .target = "/a"},
							{.type = MOUNT_TMPFS, .target = "/etc"}};
	static const char *const expected[] = {
	    "/a", "/etc", "/etc/resolv.conf", "/etc/hostname", "/etc/hosts", "/a/b"};
	struct bed bed = make_bed();
	json_t *spec, *list;
	size_t first;

	(void)state;
	bed.options.mounts = mounts;
	bed.options.mount_count = 3;
	spec = make(&bed);
	list = json_object_get(spec, "mounts");
	first = json_array_size(list) - sizeof(expected) / sizeof(expected[0]);
	for (size_t i = 0; i < sizeof(expected) / sizeof(expected[0]); i++)
		assert_string_equal(json_text(json_array_get(list, first + i), "destination"),
				    expected[i]);
	json_decref(spec);
	json_decref(bed.image);
}

/* docker run --privileged: nothing is refused and nothing hidden, whatever else is said. */
static void test_privileged(void **state)
{
	static const char *const drop[] = {"ALL", NULL};
	AUTO_JSON json_t *devices = json_pack("[{s:s}]", "path", "/dev/kmsg");
	struct bed bed = make_bed();
	json_t *spec, *lin;

	(void)state;
	bed.options.privileged = true;
	bed.options.capability_drop = drop;
	bed.capabilities = 1 << 1 | 1 << CAPABILITY_SYS_ADMIN;
	bed.devices = devices;
	spec = make(&bed);
	assert_non_null(spec);
	check(spec, "linux", "devices", "[{\"path\":\"/dev/kmsg\"}]");
	lin = json_object_get(spec, "linux");
	assert_null(json_object_get(lin, "seccomp"));
	assert_null(json_object_get(lin, "maskedPaths"));
	assert_int_equal(
	    json_array_size(json_object_get(
		json_object_get(json_object_get(spec, "process"), "capabilities"), "effective")),
	    2);
	json_decref(spec);
	json_decref(bed.image);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_defaults),
					   cmocka_unit_test(test_a_hundred_thousand_variables),
					   cmocka_unit_test(test_command_line),
					   cmocka_unit_test(test_everything),
	    cmocka_unit_test(test_label_without_a_key),
					   cmocka_unit_test(test_refused),
					   cmocka_unit_test(test_swap),
					   cmocka_unit_test(test_signals),
					   cmocka_unit_test(test_health_commands),
					   cmocka_unit_test(test_seccomp),
					   cmocka_unit_test(test_own_seccomp),
					   cmocka_unit_test(test_hidden_paths),
					   cmocka_unit_test(test_privileged),
					   cmocka_unit_test(test_mounts_in_order)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
