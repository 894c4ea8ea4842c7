/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/log.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "control/base/clock.h"
#include "control/base/notify.h"

enum { RECENT_MAX = 32 };

struct recent_warning {
	char *line; /* NULL: a free place */
	int64_t written_ms;
	unsigned int repeats;
};

/* One for the process, as standard error is. */
static enum log_severity least = SEVERITY_INFO;
static bool is_open;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* for the rest */
static struct log_nodes names;
static struct recent_warning recent[RECENT_MAX];
static size_t next_place;

void log_open(enum log_severity severity)
{
	least = severity;
	is_open = true;
}

bool log_is_open(void)
{
	return is_open;
}

void log_use_nodes(struct log_nodes *given)
{
	pthread_mutex_lock(&lock);
	log_nodes_free(&names);
	names = *given;
	pthread_mutex_unlock(&lock);
	*given = (struct log_nodes){0};
}

void log_write_unlocked(enum log_severity severity, const char *line)
{
	static const char *const words[] = {"debug", "info", "warn", "error"};
	static const int priorities[] = {7, 6, 4, 3};
	const time_t now = (time_t)(clock_wall_ns() / NS_PER_S);
	char when[32] = "";
	struct tm parts;

	if (notify_has_journal()) {
		dprintf(STDERR_FILENO, "<%d>%s\n", priorities[severity], line);
		return;
	}
	if (gmtime_r(&now, &parts))
		strftime(when, sizeof(when), "%FT%TZ", &parts);
	dprintf(STDERR_FILENO, "%s %-5s %s\n", when, words[severity], line);
}

static void forget(struct recent_warning *warning)
{
	char line[LOG_TEXT_SIZE + 64];

	if (warning->repeats) {
		snprintf(line, sizeof(line), "%s (%u more time%s)", warning->line, warning->repeats,
			 warning->repeats > 1 ? "s" : "");
		log_write_unlocked(SEVERITY_WARNING, line);
	}
	free(warning->line);
	*warning = (struct recent_warning){0};
}

static void forget_all(void)
{
	for (size_t i = 0; i < RECENT_MAX; i++)
		forget(&recent[(next_place + i) % RECENT_MAX]);
}

static struct recent_warning *find_recent(const char *line)
{
	for (size_t i = 0; i < RECENT_MAX; i++)
		if (recent[i].line && !strcmp(recent[i].line, line))
			return &recent[i];
	return NULL;
}

static void write_warning(const char *line, int64_t now_ms)
{
	struct recent_warning *warning = find_recent(line);

	if (!warning) {
		warning = &recent[next_place];
		next_place = (next_place + 1) % RECENT_MAX;
		forget(warning);
		log_write_unlocked(SEVERITY_WARNING, line);
	} else {
		warning->repeats++;
		if (now_ms - warning->written_ms < LOG_REPEAT_MS)
			return;
		forget(warning);
	}
	*warning = (struct recent_warning){.line = strdup(line), .written_ms = now_ms};
}

static void write_line(enum log_severity severity, const char *text, size_t length, int64_t now_ms)
{
	char line[LOG_TEXT_SIZE];

	log_nodes_insert(&names, text, length, line, sizeof(line));
	/* Peers and servers choose parts of a line, and must not steer the reader's terminal. */
	for (char *at = line; *at; at++)
		if ((unsigned char)*at < ' ' || *at == '\x7f')
			*at = ' ';
	if (severity == SEVERITY_WARNING) {
		write_warning(line, now_ms);
		return;
	}
	if (severity != SEVERITY_DEBUG)
		forget_all();
	log_write_unlocked(severity, line);
}

void log_write_at(enum log_severity severity, const char *text, int64_t now_ms)
{
	if (severity < least)
		return;
	pthread_mutex_lock(&lock);
	while (*text) {
		const size_t length = strcspn(text, "\n");

		if (length)
			write_line(severity, text, length, now_ms);
		text += length + (text[length] == '\n');
	}
	pthread_mutex_unlock(&lock);
}

void log_write(enum log_severity severity, const char *text)
{
	log_write_at(severity, text, clock_steady_ms());
}

void log_take_line(void *unused, const char *line)
{
	static const char mark[] = "warning: ";

	(void)unused;
	if (!strncmp(line, mark, strlen(mark)))
		log_write(SEVERITY_WARNING, line + strlen(mark));
	else
		log_write(SEVERITY_INFO, line);
}
