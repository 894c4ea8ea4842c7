/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/checks/command.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include "control/base/cleanup.h"
#include "control/base/clock.h"

/* Made before the fork: the child of a process with threads must not allocate. */
struct launch {
	const struct check_user *user;
	const char *arguments[CHECK_ARGUMENTS_MAX + 1];
	char address[32 + INET6_ADDRSTRLEN], port[32], name[CHECK_WORD_SIZE + 8], home[CHECK_TEXT_SIZE + 8];
	char service[32 + CHECK_SERVICE_SIZE];
	const char *environment[8];
	pid_t parent;
};

static void launch_init(struct launch *launch, const struct check_attempt *attempt)
{
	const struct check_request *request = &attempt->plan->spec.request;
	size_t count = 0;

	*launch = (struct launch){.user = &attempt->plan->user, .parent = getpid()};
	CHECK_FOR_EACH_STRING (argument, &request->command)
		launch->arguments[count++] = argument;
	snprintf(launch->address, sizeof(launch->address), "FAIRLEAD_ADDRESS=%s", ip_address_text(attempt->address).text);
	snprintf(launch->port, sizeof(launch->port), "FAIRLEAD_PORT=%u", attempt->port);
	snprintf(launch->name, sizeof(launch->name), "USER=%s", request->user);
	snprintf(launch->home, sizeof(launch->home), "HOME=%s", launch->user->home);
	snprintf(launch->service, sizeof(launch->service), "FAIRLEAD_SERVICE=%s", attempt->service ?: "");
	count = 0;
	launch->environment[count++] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
	if (attempt->plan->spec.role < CHECK_QUORUM_UP) {
		launch->environment[count++] = launch->address;
		launch->environment[count++] = launch->port;
	}
	launch->environment[count++] = launch->name;
	launch->environment[count++] = launch->home;
	launch->environment[count] = attempt->service ? launch->service : NULL;
}

/* Undoes what the daemon has set for itself. */
static void reset_process(void)
{
	struct rlimit files;
	sigset_t none;

	for (int number = 1; number < NSIG; number++)
		signal(number, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	if (!getrlimit(RLIMIT_NOFILE, &files) && files.rlim_cur > FD_SETSIZE) {
		files.rlim_cur = FD_SETSIZE;
		setrlimit(RLIMIT_NOFILE, &files);
	}
}

static _Noreturn void run_child(const struct launch *launch, int output, int status)
{
	int number;

	close(STDIN_FILENO);
	/* A change of user clears the signal for the parent's death, so that comes last. */
	if (setsid() >= 0 && open("/dev/null", O_RDONLY) == STDIN_FILENO && dup2(output, STDOUT_FILENO) >= 0 &&
	    dup2(output, STDERR_FILENO) >= 0 && !fcntl(STDOUT_FILENO, F_SETFL, 0) && !close_range(3, ~0U, CLOSE_RANGE_CLOEXEC) &&
	    !chdir("/") && check_user_become(launch->user) && !prctl(PR_SET_PDEATHSIG, SIGKILL) && getppid() == launch->parent) {
		reset_process();
		execve(launch->arguments[0], (char *const *)launch->arguments, (char *const *)launch->environment);
	}
	number = errno;
	(void)!write(status, &number, sizeof(number));
	_exit(127);
}

/* The leader first: it may not have made its group yet. Until it is reaped, its number is safe. */
static void kill_group(const struct check_process *process)
{
	kill(process->pid, SIGKILL);
	kill(-process->pid, SIGKILL);
}

static void release(struct check_commands *commands, struct check_process *process)
{
	check_io_close(commands->io, &process->pidfd);
	check_io_close(commands->io, &process->output);
	check_io_close(commands->io, &process->status);
	process->pid = 0;
	commands->count--;
}

static int spawn(struct check_commands *commands, struct check_process *process)
{
	const uint64_t data = (uint64_t)(process - commands->processes) << CHECK_OWNER_BITS | CHECK_OWNER_COMMAND;
	AUTO_FD int output = -1;
	AUTO_FD int status = -1;
	struct launch launch;
	int ends[2], rc;

	launch_init(&launch, process->attempt);
	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK))
		return -errno;
	process->output = ends[0];
	output = ends[1];
	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK))
		return -errno;
	process->status = ends[0];
	status = ends[1];
	process->pid = fork();
	if (process->pid < 0)
		return -errno;
	if (process->pid == 0)
		run_child(&launch, output, status);
	process->pidfd = pidfd_open(process->pid, 0);
	if (process->pidfd < 0)
		return -errno;
	rc = check_io_watch(commands->io, EPOLL_CTL_ADD, process->pidfd, EPOLLIN, data);
	return rc < 0 ? rc : check_io_watch(commands->io, EPOLL_CTL_ADD, process->output, EPOLLIN, data);
}

static void not_started(struct check_io *io, struct check_attempt *attempt, int number)
{
	const struct check_request *request = &attempt->plan->spec.request;

	check_attempt_finish(io, attempt, CHECK_SKIPPED, "cannot run %.60s as %s: %s", (const char *)request->command.bytes,
			     request->user, strerror(number));
}

void check_command_start(struct check_commands *commands, struct check_attempt *attempt)
{
	struct check_process *process = commands->processes;
	int rc;

	while (process->pid)
		process++;
	*process = (struct check_process){.attempt = attempt, .pidfd = -1, .output = -1, .status = -1};
	attempt->process = process;
	commands->count++;
	rc = spawn(commands, process);
	if (rc == 0)
		return;
	if (process->pid > 0) {
		kill_group(process);
		waitpid(process->pid, NULL, 0);
	}
	release(commands, process);
	not_started(commands->io, attempt, -rc);
}

static void read_output(struct check_io *io, struct check_process *process)
{
	const size_t room = sizeof(process->text) - 1 - process->size;
	char bytes[16384];
	const ssize_t size = process->output < 0 ? -1 : read(process->output, bytes, sizeof(bytes));

	if (size == 0)
		check_io_close(io, &process->output);
	if (size > 0) {
		const size_t kept = (size_t)size < room ? (size_t)size : room;

		memcpy(process->text + process->size, bytes, kept);
		process->size += kept;
	}
}

static void judge(struct check_io *io, struct check_process *process, const siginfo_t *end)
{
	const char *line = process->text + strspn(process->text, "\r\n");
	const int length = (int)strcspn(line, "\r\n");
	const bool exited = end->si_code == CLD_EXITED;
	int number;

	if (read(process->status, &number, sizeof(number)) == sizeof(number))
		not_started(io, process->attempt, number);
	else
		check_attempt_finish(io, process->attempt, exited && !end->si_status ? CHECK_PASSED : CHECK_FAILED, "%s %d%s%.*s",
				     exited ? "exit status" : "killed by signal", end->si_status, length ? ": " : "", length, line);
}

void check_command_ready(struct check_commands *commands, size_t index)
{
	struct check_process *process = &commands->processes[index];
	siginfo_t end = {0};
	int rc;

	if (!process->pid)
		return; /* both of its descriptors were in one batch of events */
	rc = waitid(P_PID, (id_t)process->pid, &end, WEXITED | WNOHANG | WNOWAIT) ? -errno : 0;
	read_output(commands->io, process);
	if (rc == 0 && !end.si_pid)
		return;
	if (rc == 0) {
		kill_group(process);
		waitpid(process->pid, NULL, 0);
	}
	if (process->attempt && rc == 0)
		judge(commands->io, process, &end);
	else if (process->attempt)
		not_started(commands->io, process->attempt, -rc);
	release(commands, process);
}

void check_command_expire(struct check_commands *commands, struct check_attempt *attempt)
{
	kill_group(attempt->process);
	check_io_close(commands->io, &attempt->process->output);
	attempt->process->attempt = NULL;
	check_attempt_finish_late(commands->io, attempt, "exit");
}

void check_commands_close(struct check_commands *commands)
{
	const int64_t end_ms = clock_steady_ms() + 1000;

	for (size_t i = 0; i < CHECK_COMMANDS_MAX; i++) {
		struct check_process *process = &commands->processes[i];
		const int64_t left_ms = end_ms - clock_steady_ms();

		if (!process->pid)
			continue;
		poll(&(struct pollfd){process->pidfd, POLLIN, 0}, 1, left_ms > 0 ? (int)left_ms : 0);
		waitpid(process->pid, NULL, WNOHANG);
		release(commands, process);
	}
}
