// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/dpdk/process.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { LOG_BYTES_MAX = 1 << 20 };

bool dpdk_process_is_outdated(int pid)
{
	static const char deleted[] = " (deleted)";
	char path[64], program[PATH_MAX];
	ssize_t length;

	snprintf(path, sizeof(path), "/proc/%d/exe", pid);
	length = readlink(path, program, sizeof(program) - 1);
	if (length < (ssize_t)strlen(deleted))
		return false;
	program[length] = 0;
	return !strcmp(program + length - strlen(deleted), deleted);
}

/* The kernel keeps the command line, also of a forwarder of an earlier release. */
bool dpdk_process_differs(const struct dpdk_process *p, int pid)
{
	char path[64], *word = NULL;
	size_t size = 0, count = 0;
	bool other = false;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/cmdline", pid);
	f = fopen(path, "re");
	if (!f)
		return false;
	for (; !other && getdelim(&word, &size, 0, f) > 0; count++)
		other = !p->arguments[count] || strcmp(word, p->arguments[count]);
	free(word);
	fclose(f);
	return other || (count && p->arguments[count]);
}

/* Beside this program, or in the build folder's place for it; else PATH has it. */
static void find_program(struct dpdk_process *p, const char *wanted)
{
	static const char *const places[] = {"%s/fairlead-dpdk", "%s/../../dataplane/dpdk/fairlead-dpdk"};
	char self[PATH_MAX / 2] = "";
	const char *folder;

	if (wanted) {
		snprintf(p->program, sizeof(p->program), "%s", wanted);
		return;
	}
	if (readlink("/proc/self/exe", self, sizeof(self) - 1) > 0) {
		folder = dirname(self);
		for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
			snprintf(p->program, sizeof(p->program), places[i], folder);
#pragma GCC diagnostic pop
			if (!access(p->program, X_OK))
				return;
		}
	}
	snprintf(p->program, sizeof(p->program), "fairlead-dpdk");
}

/* Away from this process: its end, and its terminal's, must not be the forwarder's. It keeps the
 * descriptor alive open until it ends. */
static void launch(const struct dpdk_process *p, int alive)
{
	int log = open(p->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
	int none = open("/dev/null", O_RDONLY | O_CLOEXEC);
	sigset_t all;

	sigemptyset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	setsid();
	if (fork())
		_exit(0);
	dup2(none, STDIN_FILENO);
	dup2(log, STDOUT_FILENO);
	dup2(log, STDERR_FILENO);
	fcntl(alive, F_SETFD, 0);
	execvp(p->program, p->arguments);
	dprintf(STDERR_FILENO, "fairlead-dpdk: cannot run %s: %s\n", p->program, strerror(errno));
	_exit(127);
}

void dpdk_process_last_line(const struct dpdk_process *p, char *line, size_t size)
{
	FILE *f = fopen(p->log, "re");
	static const char name[] = "fairlead-dpdk: ";
	char text[400];

	snprintf(line, size, "it said nothing");
	if (!f)
		return;
	if (!fseeko(f, p->log_start, SEEK_SET))
		while (fgets(text, sizeof(text), f)) {
			text[strcspn(text, "\n")] = 0;
			if (*text)
				snprintf(line, size, "%s", text + (strstr(text, name) == text ? strlen(name) : 0));
		}
	fclose(f);
}

/* Where the next line will begin. The log lies in memory, and failing starts add to it for ever. */
static off_t trim_log(const struct dpdk_process *p)
{
	struct stat info;

	if (stat(p->log, &info))
		return 0;
	return info.st_size > LOG_BYTES_MAX && !truncate(p->log, 0) ? 0 : info.st_size;
}

int dpdk_process_prepare(struct dpdk_process *p, const struct dp_options *o, char *uplink, char *pin_dir, char *run_dir)
{
	char *const own[] = {p->program, (char *)"--uplink", uplink, (char *)"--pin-dir", pin_dir, (char *)"--run-dir", run_dir};
	uint32_t n = 0;

	find_program(p, o->dpdk_program);
	snprintf(p->log, sizeof(p->log), "%s/dpdk.log", run_dir);
	for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
		p->arguments[n++] = own[i];
	for (char *const *more = o->dpdk_arguments; more && *more; more++) {
		if (n == DPDK_PROCESS_ARGUMENTS_MAX - 1)
			return -E2BIG;
		p->arguments[n++] = *more;
	}
	return 0;
}

int dpdk_process_start(struct dpdk_process *p, struct error *error)
{
	int alive[2], err;
	pid_t child;

	if (pipe2(alive, O_CLOEXEC))
		return error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
	p->log_start = trim_log(p);
	child = fork();
	if (!child)
		launch(p, alive[1]);
	err = child < 0 ? error_set(error, -errno, "cannot fork: %s", strerror(errno)) : 0;
	close(alive[1]);
	if (err) {
		close(alive[0]);
		return err;
	}
	waitpid(child, NULL, 0);
	p->starting = alive[0];
	return 0;
}

bool dpdk_process_has_ended(const struct dpdk_process *p, int wait_ms)
{
	return poll(&(struct pollfd){.fd = p->starting}, 1, wait_ms) > 0;
}

void dpdk_process_forget(struct dpdk_process *p)
{
	if (p->starting >= 0)
		close(p->starting);
	p->starting = -1;
}
