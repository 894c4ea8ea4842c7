// SPDX-License-Identifier: BSD-2-Clause
#include "tests/unit/refusal.h"

#include <dirent.h>
#include <errno.h>
#include <fts.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <seccomp.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <zlib.h>

#include <cmocka.h>
#include <linux/filter.h>

enum { REPEATS_MAX = 40 };

#define CALL(name, error)                                                                          \
	{                                                                                          \
#name, SCMP_SYS(name), error                                                       \
	}
static const struct call {
	const char *name;
	int number, error;
} calls[] = {
    CALL(openat, EMFILE),     CALL(openat2, EMFILE),  CALL(socket, EMFILE),
    CALL(dup, EMFILE),        CALL(pipe2, EMFILE),    CALL(memfd_create, EMFILE),
    CALL(write, ENOSPC),      CALL(pwrite64, ENOSPC), CALL(sendfile, ENOSPC),
    CALL(fallocate, ENOSPC),  CALL(mkdir, ENOSPC),    CALL(mkdirat, ENOSPC),
    CALL(symlinkat, ENOSPC),  CALL(linkat, ENOSPC),   CALL(mknodat, ENOSPC),
    CALL(rename, ENOSPC),     CALL(renameat, ENOSPC), CALL(renameat2, ENOSPC),
    CALL(read, EIO),          CALL(pread64, EIO),     CALL(getdents64, EIO),
    CALL(readlinkat, EIO),    CALL(fsync, EIO),       CALL(fdatasync, EIO),
    CALL(syncfs, EIO),        CALL(ftruncate, EIO),   CALL(unlinkat, EIO),
    CALL(chmod, EIO),         CALL(fchmod, EIO),      CALL(fchmodat, EIO),
    CALL(fchown, EDQUOT),     CALL(fchownat, EDQUOT), CALL(flock, ENOLCK),
    CALL(bpf, ENOMEM),        CALL(mmap, ENOMEM),     CALL(mount, ENOMEM),
    CALL(unshare, ENOMEM),    CALL(bind, ENOMEM),     CALL(sendto, ENOBUFS),
    CALL(pidfd_open, EMFILE),
};
enum { CALLS = sizeof(calls) / sizeof(calls[0]) };

struct run {
	const struct trial *trial;
	unsigned int refuse_at; /* counted from 1; 0: none */
	unsigned int count, repeats;
	const struct call *last[2], *refused;
	sem_t filtered;
	int listener, err;
};

static __thread struct run *running;
static char *first_text;
static int last_errno;

/* By hand, because libseccomp keeps one listener for the whole process. */
static int filter_this_thread(void)
{
	struct sock_filter code[CALLS + 3] = {
	    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
	    [CALLS + 1] = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	    [CALLS + 2] = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
	};
	const struct sock_fprog program = {CALLS + 3, code};

	for (int i = 0; i < CALLS; i++)
		code[1 + i] = (struct sock_filter)BPF_JUMP(
		    BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)calls[i].number, (uint8_t)(CALLS - i), 0);
	prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
	return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER,
			    &program);
}

static void *operate(void *context)
{
	struct run *run = context;

	run->listener = filter_this_thread();
	sem_post(&run->filtered);
	running = run;
	run->err = run->trial->run();
	return NULL;
}

/* The allocator's memory and the test's own output are not refused. */
static bool is_spared(const struct seccomp_data *call)
{
	return (call->nr == SCMP_SYS(mmap) && call->args[3] & MAP_ANONYMOUS) ||
	       (call->nr == SCMP_SYS(write) && call->args[0] <= STDERR_FILENO);
}

/* The errno of this call; 0: it goes through. */
static int decide(struct run *run, const struct call *call)
{
	run->repeats = call == run->last[1] ? run->repeats + 1 : 0;
	run->last[1] = run->last[0];
	run->last[0] = call;
	if (run->repeats > REPEATS_MAX || ++run->count != run->refuse_at)
		return 0;
	run->refused = call;
	return call->error;
}

static int decide_system_call(struct run *run, const struct seccomp_data *data)
{
	const struct call *call = calls;

	while (call->number != data->nr)
		call++;
	return is_spared(data) ? 0 : decide(run, call);
}

/* The project's own allocations come here by the linker's --wrap; those of libraries do not. */
static bool has_memory(void)
{
	static const struct call allocation = {"allocation", 0, ENOMEM};

	if (!running || !decide(running, &allocation))
		return true;
	errno = ENOMEM;
	return false;
}

#define WRAP(name, parameters, ...)                                                                \
	void *__real_##name parameters;                                                            \
	void *__wrap_##name parameters;                                                            \
	void *__wrap_##name parameters                                                             \
	{                                                                                          \
		return has_memory() ? __real_##name(__VA_ARGS__) : NULL;                           \
	}
WRAP(malloc, (size_t size), size)
WRAP(calloc, (size_t count, size_t size), count, size)
WRAP(realloc, (void *old, size_t size), old, size)
WRAP(reallocarray, (void *old, size_t count, size_t size), old, count, size)
WRAP(strdup, (const char *text), text)

/* Until no thread has the filter. It allocates nothing, because the caller may hold malloc's lock. */
static void answer_calls(struct run *run)
{
	struct pollfd ready = {.fd = run->listener, .events = POLLIN};

	while (poll(&ready, 1, -1) < 0 || !(ready.revents & POLLHUP)) {
		struct seccomp_notif question = {0};
		struct seccomp_notif_resp answer = {0};

		if (!(ready.revents & POLLIN) ||
		    ioctl(run->listener, SECCOMP_IOCTL_NOTIF_RECV, &question))
			continue;
		answer.id = question.id;
		answer.error = -decide_system_call(run, &question.data);
		if (!answer.error)
			answer.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
		ioctl(run->listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
	}
}

static const char *run_once(struct run *run)
{
	pthread_t thread;

	if (run->trial->prepare)
		run->trial->prepare();
	sem_init(&run->filtered, 0, 0);
	assert_int_equal(pthread_create(&thread, NULL, operate, run), 0);
	sem_wait(&run->filtered);
	if (run->listener >= 0)
		answer_calls(run);
	pthread_join(thread, NULL);
	if (run->listener < 0)
		fail_msg("this kernel gives no seccomp listener");
	close(run->listener);
	last_errno = run->refused ? run->refused->error : 0;
	return run->trial->judge(run->err);
}

static int count_descriptors(void)
{
	DIR *all = opendir("/proc/self/fd");
	int count = 0;

	while (readdir(all))
		count++;
	closedir(all);
	return count;
}

/* What the others are compared with. */
static void run_undisturbed(const struct trial *trial)
{
	struct run run = {.trial = trial};
	const char *complaint;

	free(first_text);
	first_text = NULL;
	complaint = run_once(&run);
	if (run.err || complaint)
		fail_msg("with nothing refused: %s", complaint ? complaint : strerror(-run.err));
	assert_true(run.count > 0);
}

void refuse_each_call(const struct trial *trial)
{
	unsigned int complaints = 0;

	run_undisturbed(trial);
	for (unsigned int at = 1;; at++) {
		struct run run = {.trial = trial, .refuse_at = at};
		const int descriptors = count_descriptors();
		const char *complaint = run_once(&run);

		if (!complaint && count_descriptors() > descriptors)
			complaint = "a descriptor stays open";
		if (complaint) {
			print_error("call %u (%s) refused, result %d: %s\n", at,
				    run.refused ? run.refused->name : "none", run.err, complaint);
			complaints++;
		}
		if (!run.refused)
			break;
	}
	assert_int_equal(complaints, 0);
}

int refusal_errno(void)
{
	return last_errno;
}

bool refusal_same_text(const char *text)
{
	size_t line = 0;

	if (!first_text)
		first_text = strdup(text);
	if (!strcmp(text, first_text))
		return true;
	for (size_t i = 0; text[i] == first_text[i]; i++)
		line = text[i] == '\n' ? i + 1 : line;
	print_error("  wanted: %.*s\n  found:  %.*s\n", (int)strcspn(first_text + line, "\n"),
		    first_text + line, (int)strcspn(text + line, "\n"), text + line);
	return false;
}

static unsigned long checksum_of(const char *path)
{
	FILE *file = fopen(path, "re");
	unsigned long sum = 0;
	uint8_t bytes[4096];
	size_t got;

	assert_non_null(file);
	while ((got = fread(bytes, 1, sizeof(bytes), file)))
		sum = crc32_z(sum, bytes, got);
	fclose(file);
	return sum;
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
	return strcmp((*a)->fts_name, (*b)->fts_name);
}

bool refusal_same_folder(const char *path)
{
	FTS *walk = fts_open((char *[]){(char *)path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, by_name);
	const FTSENT *entry;
	size_t length;
	char *text;
	FILE *list = open_memstream(&text, &length);
	bool same;

	while ((entry = fts_read(walk))) {
		const struct stat *file = entry->fts_statp;
		char target[PATH_MAX] = "";

		if (entry->fts_info == FTS_DP || entry->fts_info == FTS_NS)
			continue;
		(void)!readlink(entry->fts_path, target, sizeof(target) - 1);
		fprintf(list, "%s %o %u:%u %lx %s\n", entry->fts_path, file->st_mode, file->st_uid,
			file->st_gid, S_ISREG(file->st_mode) ? checksum_of(entry->fts_path) : 0,
			target);
	}
	fts_close(walk);
	fclose(list);
	assert_true(length > 0 || first_text);
	same = refusal_same_text(text);
	free(text);
	return same;
}
