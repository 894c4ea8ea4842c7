// SPDX-License-Identifier: BSD-2-Clause
/*
 * libbpf and libxdp have one print callback each for the whole process. Ours stand in while any thread is inside the
 * library, and pass the messages of other threads on to the caller's.
 */
#include <bpf/libbpf.h>
#include <pthread.h>
#include <stdlib.h>
#if FL_HAVE_LIBXDP
#include <xdp/libxdp.h>
#endif

#include "dataplane/library/handle.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static unsigned int inside; /* threads */
static libbpf_print_fn_t callers_libbpf;

/* Of the verifier's log only the end, which has the reason. */
static void log_lines(const char *format, va_list args)
{
	enum { SHOWN = 600 };
	char *text, *rest;
	const int length = vasprintf(&text, format, args);

	if (length < 0)
		return;
	rest = length > SHOWN ? text + length - SHOWN : text;
	for (const char *line; (line = strsep(&rest, "\n"));)
		if (*line)
			dp_log("warning: %s", line);
	free(text);
}

static int print_libbpf(enum libbpf_print_level level, const char *format, va_list args)
{
	libbpf_print_fn_t callers;

	if (dp_log_is_redirected()) {
		if (level == LIBBPF_WARN)
			log_lines(format, args);
		return 0;
	}
	pthread_mutex_lock(&lock);
	callers = callers_libbpf;
	pthread_mutex_unlock(&lock);
	return callers ? callers(level, format, args) : 0;
}

#if FL_HAVE_LIBXDP
static libxdp_print_fn_t callers_libxdp;

/* The driver reports libxdp's failures in its own errors. */
static int print_libxdp(enum libxdp_print_level level, const char *format, va_list args)
{
	libxdp_print_fn_t callers;

	pthread_mutex_lock(&lock);
	callers = callers_libxdp;
	pthread_mutex_unlock(&lock);
	return callers && !dp_log_is_redirected() ? callers(level, format, args) : 0;
}
#endif

void library_enter(const struct fairlead *lb)
{
	if (lb->file)
		return;
	dp_log_redirect(&lb->log);
	if (lb->host.unknown)
		return;
	pthread_mutex_lock(&lock);
	if (!inside++) {
		callers_libbpf = libbpf_set_print(print_libbpf);
#if FL_HAVE_LIBXDP
		callers_libxdp = libxdp_set_print(print_libxdp);
#endif
	}
	pthread_mutex_unlock(&lock);
}

void library_leave(const struct fairlead *lb)
{
	dp_log_redirect(NULL);
	if (lb->file || lb->host.unknown)
		return;
	pthread_mutex_lock(&lock);
	if (!--inside) {
		libbpf_set_print(callers_libbpf);
#if FL_HAVE_LIBXDP
		libxdp_set_print(callers_libxdp);
#endif
	}
	pthread_mutex_unlock(&lock);
}
