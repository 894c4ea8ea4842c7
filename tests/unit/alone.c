/* SPDX-License-Identifier: BSD-2-Clause */
#include "tests/unit/alone.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "control/base/durable.h"

enum { SKIPPED = 77 };

static void must(int rc, const char *what)
{
	if (rc >= 0)
		return;
	fprintf(stderr, "%s: %s\n", what, strerror(errno));
	exit(1);
}

/* A checkout may lie there: what has this program in it stays in sight, to be read only. */
static void make_empty(const char *place)
{
	const size_t length = strlen(place);
	char own[PATH_MAX] = "", source[32], *end = NULL;
	AUTO_FD int fd = -1;

	must((int)readlink("/proc/self/exe", own, sizeof(own) - 1), "/proc/self/exe");
	if (!strncmp(own, place, length) && own[length] == '/')
		end = strchr(own + length + 1, '/');
	if (end) {
		*end = '\0';
		fd = open(own, O_PATH | O_CLOEXEC);
		must(fd, own);
	}
	must(mount("tmpfs", place, "tmpfs", 0, "mode=1777"), place);
	if (!end)
		return;
	snprintf(source, sizeof(source), "/proc/self/fd/%d", fd);
	must(mkdir(own, 0755), own);
	must(mount(source, own, NULL, MS_BIND, NULL), own);
	must(mount(NULL, own, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL), own);
}

static void mount_all(void)
{
	/* Of /sys/module: whether the kernel has AppArmor, which all machines share. */
	static const char *const empty[] = {"/tmp", "/var/tmp", "/run", "/sys/fs/cgroup",
					    "/sys/module"};

	must(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), "/");
	must(mount("proc", "/proc", "proc", 0, NULL), "/proc");
	for (size_t i = 0; i < sizeof(empty) / sizeof(empty[0]); i++)
		make_empty(empty[i]);
}

static void exit_as(int status)
{
	_exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

/* Who loses its parent is the first process's to reap; the program is its child. */
static void begin(void)
{
	const pid_t program = fork();
	int status = 0;
	pid_t ended;

	must(program, "fork");
	if (!program)
		return;
	while ((ended = wait(&status)) != program)
		must(ended, "wait");
	exit_as(status);
}

void alone_enter(void)
{
	int status = 0;
	pid_t first;

	if (geteuid())
		exit(SKIPPED);
	close_range(STDERR_FILENO + 1, ~0U, 0); /* the caller's */
	must(unshare(CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS |
		     CLONE_NEWCGROUP),
	     "unshare");
	first = fork();
	must(first, "fork");
	if (!first) {
		must(prctl(PR_SET_PDEATHSIG, SIGKILL), "prctl");
		mount_all();
		begin();
		return;
	}
	must(waitpid(first, &status, 0), "wait");
	exit_as(status);
}

void alone_write(const char *path, const char *text)
{
	AUTO_FREE char *folder = strndup(path, (size_t)(strrchr(path, '/') - path));

	must(durable_make_folder(folder, 0755), folder);
	AUTO_FILE FILE *file = fopen(path, "we");
	must(file && fputs(text, file) >= 0 ? 0 : -1, path);
}

const char *alone_read(const char *path)
{
	static char text[64 << 10];
	AUTO_FILE FILE *file = fopen(path, "re");

	text[file ? fread(text, 1, sizeof(text) - 1, file) : 0] = '\0';
	return text;
}
