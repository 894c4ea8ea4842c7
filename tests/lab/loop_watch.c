/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * To be preloaded: says which callback of a libuv loop took more than BUDGET_MS of its thread's CPU
 * time, and what it was doing when that was used up, the innermost function first:
 *
 *   event loop held for 83 ms of CPU time: +0x5f3c1 +0x6b0a9 ...
 *
 * lab/loop_watch.py gives the functions their names. Calls that hand a callback to libuv come here
 * first; libuv gets one of ours, which measures the one it stands for.
 *
 * A virtual machine that is held back does not know: its threads seem to work for 100 ms at once. So the
 * time is counted in ticks that the thread itself has seen.
 */
#include <assert.h>
#include <dlfcn.h>
#include <link.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>
#include <uv.h>

enum { BUDGET_MS = 50, TICK_MS = 10, FRAMES_MAX = 24, LINE_BYTES = 1024, BUCKETS = 1 << 12 };
/* With system calls, which take longer where the machine is short of memory or its disk is busy. */
enum { WITH_CALLS_MS = 250 };
_Static_assert(FRAMES_MAX * sizeof(" +0xffffffffffffffff") + 64 < LINE_BYTES,
	       "a line has room for all");

/* -- callbacks that are ours, and theirs ------------------------------------------------------- */

enum role { START, ASYNC, READ, LISTEN, REQUEST, CLOSE };

struct standin {
	struct standin *next;
	const void *object; /* handle or request */
	enum role role;
	void (*callback)(void);
};

static struct standin *buckets[BUCKETS];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* As many as there were objects at once: memory that is used again keeps its place here. */
static struct standin *find(const void *object, enum role role)
{
	struct standin **at =
	    &buckets[((uintptr_t)object >> 4 ^ (uintptr_t)object >> 16) % BUCKETS];
	struct standin *found;

	pthread_mutex_lock(&lock);
	for (found = *at; found && (found->object != object || found->role != role);)
		found = found->next;
	if (!found) {
		found = calloc(1, sizeof(*found));
		assert(found);
		*found = (struct standin){.next = *at, .object = object, .role = role};
		*at = found;
	}
	pthread_mutex_unlock(&lock);
	return found;
}

/* -- measuring --------------------------------------------------------------------------------- */

static __thread struct {
	timer_t timer;
	bool ready;
	const uintptr_t *bottom; /* of the callback's part of the stack */
	uintptr_t frames[FRAMES_MAX];
	volatile int count; /* 0: there is time left */
	volatile int ticks, own_ticks; /* own: outside system calls */
	bool goes_on;       /* since the callback before this one nobody else had a turn */
	bool in_call;       /* ... and it was the kernel that used it up */
	long since_ms;
} watch;

static uintptr_t program, code_begin, code_end; /* where the program's own code is */

static int find_code(struct dl_phdr_info *info, size_t size, void *context)
{
	(void)size;
	(void)context;
	for (int i = 0; i < info->dlpi_phnum; i++) {
		const ElfW(Phdr) *part = &info->dlpi_phdr[i];

		if (part->p_type != PT_LOAD || !(part->p_flags & PF_X))
			continue;
		code_begin = info->dlpi_addr + part->p_vaddr;
		code_end = code_begin + part->p_memsz;
		program = info->dlpi_addr;
	}
	return 1; /* the first one is the program */
}

/* Behind a call, direct or through a pointer. */
static bool is_return(uintptr_t address)
{
	const uint8_t *code = (const uint8_t *)address;

	if (address < code_begin + 8 || address >= code_end)
		return false;
	return code[-5] == 0xe8 || (code[-6] == 0xff && code[-5] == 0x15) ||
	       (code[-2] == 0xff && (code[-1] & 0xf8) == 0xd0) ||
	       (code[-3] == 0xff && (code[-2] & 0xf8) == 0x50);
}

/* An unwinder would need tables for all that may run, and fails in assembler's code. What lies on
 * the stack and looks like a return address is one, mostly. */
static void used_up(int number, siginfo_t *info, void *context)
{
	const ucontext_t *state = context;
	const uintptr_t *at = (const uintptr_t *)state->uc_mcontext.gregs[REG_RSP];
	const uint8_t *code = (const uint8_t *)state->uc_mcontext.gregs[REG_RIP];
	const bool in_call = code[-2] == 0x0f && code[-1] == 0x05;
	int count = 0;

	(void)number;
	/* The kernel gives them together, after its call. */
	watch.ticks += 1 + (in_call ? info->si_overrun : 0);
	watch.own_ticks += !in_call;
	if (watch.count ||
	    (watch.own_ticks * TICK_MS < BUDGET_MS && watch.ticks * TICK_MS < WITH_CALLS_MS))
		return;
	watch.frames[count++] = (uintptr_t)state->uc_mcontext.gregs[REG_RIP];
	for (; at < watch.bottom && count < FRAMES_MAX; at++)
		if (is_return(*at))
			watch.frames[count++] = *at;
	watch.in_call = in_call;
	watch.count = count;
}

static long thread_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void set_alarm(long ms)
{
	const struct itimerspec in = {.it_value.tv_nsec = ms * 1000000,
				      .it_interval.tv_nsec = ms * 1000000};

	timer_settime(watch.timer, 0, &in, NULL);
}

static void get_ready(void)
{
	struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGRTMAX - 1};
	struct sigaction action = {.sa_sigaction = used_up, .sa_flags = SA_RESTART | SA_SIGINFO};

	dl_iterate_phdr(find_code, NULL);
	event._sigev_un._tid = (pid_t)syscall(SYS_gettid);
	sigaction(SIGRTMAX - 1, &action, NULL);
	watch.ready = !timer_create(CLOCK_THREAD_CPUTIME_ID, &event, &watch.timer);
	assert(watch.ready);
}

static void say(void)
{
	char line[LINE_BYTES];
	int length =
	    snprintf(line, sizeof(line),
		     "event loop held for %ld ms of CPU time%s:", thread_ms() - watch.since_ms,
		     watch.in_call ? ", in a system call" : "");

	for (int i = 0; i < watch.count; i++)
		if (watch.frames[i] >= code_begin && watch.frames[i] < code_end)
			length += snprintf(line + length, sizeof(line) - (size_t)length, " +%#lx",
					   watch.frames[i] - program);
	line[length++] = '\n';
	(void)!write(STDERR_FILENO, line, (size_t)length);
}

static void begin(const void *bottom)
{
	if (!watch.ready)
		get_ready();
	watch.bottom = bottom;
	if (watch.goes_on)
		return;
	watch.count = watch.ticks = watch.own_ticks = 0;
	watch.since_ms = thread_ms();
	set_alarm(TICK_MS);
}

static void end(void)
{
	if (watch.goes_on)
		return;
	set_alarm(0);
	if (watch.count)
		say();
}

#define MEASURE(type, object, role, ...)                                                           \
	do {                                                                                       \
		const type callback = (type)find(object, role)->callback;                          \
		begin(__builtin_frame_address(0));                                                 \
		callback(__VA_ARGS__);                                                             \
		end();                                                                             \
	} while (0)

/* -- libuv's calls ----------------------------------------------------------------------------- */

#define REAL(name) ((typeof(&(name)))dlsym(RTLD_NEXT, #name))
/* libuv's own calls of these come here too, and bring what it was given. */
#define STAND_IN(object, role, callback, ours)                                                     \
	(stand_in(object, role, (void (*)(void))(callback), (void (*)(void))(ours)) ? (ours) : NULL)

static bool stand_in(const void *object, enum role role, void (*callback)(void), void (*ours)(void))
{
	if (callback && callback != ours)
		find(object, role)->callback = callback;
	return callback;
}

#define HANDLE_STARTS(kind)                                                                        \
	static void on_##kind(uv_##kind##_t *handle)                                               \
	{                                                                                          \
		MEASURE(uv_##kind##_cb, handle, START, handle);                                    \
	}

HANDLE_STARTS(idle)
HANDLE_STARTS(prepare)
HANDLE_STARTS(check)

/* One that is due again at once runs again before libuv looks at anything else. */
static void on_timer(uv_timer_t *handle)
{
	const uv_timer_cb callback = (uv_timer_cb)find(handle, START)->callback;

	begin(__builtin_frame_address(0));
	callback(handle);
	watch.goes_on = uv_is_active((uv_handle_t *)handle) && !uv_timer_get_due_in(handle);
	end();
}

int uv_timer_start(uv_timer_t *handle, uv_timer_cb callback, uint64_t timeout, uint64_t repeat)
{
	return REAL(uv_timer_start)(handle, STAND_IN(handle, START, callback, on_timer), timeout,
				    repeat);
}

int uv_idle_start(uv_idle_t *handle, uv_idle_cb callback)
{
	return REAL(uv_idle_start)(handle, STAND_IN(handle, START, callback, on_idle));
}

int uv_prepare_start(uv_prepare_t *handle, uv_prepare_cb callback)
{
	return REAL(uv_prepare_start)(handle, STAND_IN(handle, START, callback, on_prepare));
}

int uv_check_start(uv_check_t *handle, uv_check_cb callback)
{
	return REAL(uv_check_start)(handle, STAND_IN(handle, START, callback, on_check));
}

static void on_poll(uv_poll_t *handle, int status, int events)
{
	MEASURE(uv_poll_cb, handle, START, handle, status, events);
}

int uv_poll_start(uv_poll_t *handle, int events, uv_poll_cb callback)
{
	return REAL(uv_poll_start)(handle, events, STAND_IN(handle, START, callback, on_poll));
}

static void on_signal(uv_signal_t *handle, int number)
{
	MEASURE(uv_signal_cb, handle, START, handle, number);
}

int uv_signal_start(uv_signal_t *handle, uv_signal_cb callback, int number)
{
	return REAL(uv_signal_start)(handle, STAND_IN(handle, START, callback, on_signal), number);
}

static void on_fs_event(uv_fs_event_t *handle, const char *name, int events, int status)
{
	MEASURE(uv_fs_event_cb, handle, START, handle, name, events, status);
}

int uv_fs_event_start(uv_fs_event_t *handle, uv_fs_event_cb callback, const char *path,
		      unsigned int flags)
{
	return REAL(uv_fs_event_start)(handle, STAND_IN(handle, START, callback, on_fs_event), path,
				       flags);
}

static void on_async(uv_async_t *handle)
{
	MEASURE(uv_async_cb, handle, ASYNC, handle);
}

int uv_async_init(uv_loop_t *loop, uv_async_t *handle, uv_async_cb callback)
{
	return REAL(uv_async_init)(loop, handle, STAND_IN(handle, ASYNC, callback, on_async));
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
	MEASURE(uv_read_cb, stream, READ, stream, size, buffer);
}

int uv_read_start(uv_stream_t *stream, uv_alloc_cb allocate, uv_read_cb callback)
{
	return REAL(uv_read_start)(stream, allocate, STAND_IN(stream, READ, callback, on_read));
}

static void on_connection(uv_stream_t *stream, int status)
{
	MEASURE(uv_connection_cb, stream, LISTEN, stream, status);
}

int uv_listen(uv_stream_t *stream, int backlog, uv_connection_cb callback)
{
	return REAL(uv_listen)(stream, backlog, STAND_IN(stream, LISTEN, callback, on_connection));
}

static void on_written(uv_write_t *request, int status)
{
	MEASURE(uv_write_cb, request, REQUEST, request, status);
}

int uv_write(uv_write_t *request, uv_stream_t *stream, const uv_buf_t *buffers, unsigned int count,
	     uv_write_cb callback)
{
	return REAL(uv_write)(request, stream, buffers, count,
			      STAND_IN(request, REQUEST, callback, on_written));
}

static void on_shut(uv_shutdown_t *request, int status)
{
	MEASURE(uv_shutdown_cb, request, REQUEST, request, status);
}

int uv_shutdown(uv_shutdown_t *request, uv_stream_t *stream, uv_shutdown_cb callback)
{
	return REAL(uv_shutdown)(request, stream, STAND_IN(request, REQUEST, callback, on_shut));
}

static void on_connected(uv_connect_t *request, int status)
{
	MEASURE(uv_connect_cb, request, REQUEST, request, status);
}

int uv_tcp_connect(uv_connect_t *request, uv_tcp_t *handle, const struct sockaddr *address,
		   uv_connect_cb callback)
{
	return REAL(uv_tcp_connect)(request, handle, address,
				    STAND_IN(request, REQUEST, callback, on_connected));
}

static void on_looked_up(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
	MEASURE(uv_getaddrinfo_cb, request, REQUEST, request, status, found);
}

int uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *request, uv_getaddrinfo_cb callback,
		   const char *node, const char *service, const struct addrinfo *hints)
{
	return REAL(uv_getaddrinfo)(loop, request,
				    STAND_IN(request, REQUEST, callback, on_looked_up), node,
				    service, hints);
}

/* What the pool does is not the loop's: only what comes after it. */
static void on_worked(uv_work_t *request, int status)
{
	MEASURE(uv_after_work_cb, request, REQUEST, request, status);
}

int uv_queue_work(uv_loop_t *loop, uv_work_t *request, uv_work_cb work, uv_after_work_cb callback)
{
	return REAL(uv_queue_work)(loop, request, work,
				   STAND_IN(request, REQUEST, callback, on_worked));
}

static void on_closed(uv_handle_t *handle)
{
	MEASURE(uv_close_cb, handle, CLOSE, handle);
}

void uv_close(uv_handle_t *handle, uv_close_cb callback)
{
	REAL(uv_close)(handle, STAND_IN(handle, CLOSE, callback, on_closed));
}
