/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * The file is text. After the heading, each server has a line:
 *
 *   service address port type digest usable state streak since_ms checked_ms duration_us
 *   runs failures skipped transitions |reason
 *
 * A later release may add fields before the bar.
 */
#include "agent/checks/verdicts.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "control/base/cleanup.h"
#include "lbtables/array.h"

#define AHEAD_FILE CHECK_VERDICTS_FILE ".ahead"

static const char heading[] = "fairlead checks 1\n";

const char *const check_state_names[CHECK_STATES] = {"unchecked", "pending", "up", "down"};

int check_server_compare(const struct check_server *a, const struct check_server *b)
{
	const int by_service = strcmp(a->service, b->service);

	if (by_service)
		return by_service;
	return ip_address_compare(a->address, b->address) ?: a->port - b->port;
}

/* A verdict begins with its server. */
static int by_server(const void *a, const void *b)
{
	return check_server_compare(a, b);
}

static int index_of(const char *word, const char *const *words, int count)
{
	while (--count >= 0 && strcmp(word, words[count]))
		;
	return count;
}

static bool parse_line(const char *line, struct check_verdict *verdict)
{
	struct check_health *health = &verdict->health;
	char address[INET6_ADDRSTRLEN], type_name[16], state_name[16];
	const char *reason = strchr(line, '|');
	int usable, type, state;

	_Static_assert(CHECK_SERVICE_SIZE == 128, "the format says 127");
	*verdict = (struct check_verdict){0};
	if (!reason || !strchr(reason, '\n') ||
	    sscanf(line,
		   "%127s %45s %5" SCNu16 " %15s %16" SCNx64 " %1d %15s %3" SCNu16 " %15" SCNd64 " %15" SCNd64 " %" SCNu32
		   " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64,
		   verdict->server.service, address, &verdict->server.port, type_name, &verdict->digest, &usable, state_name,
		   &health->streak, &health->since_ms, &health->checked_ms, &health->duration_us, &health->runs, &health->failures,
		   &health->skipped, &health->transitions) != 15)
		return false;
	type = index_of(type_name, check_type_names, CHECK_TYPES);
	state = index_of(state_name, check_state_names, CHECK_STATES);
	if (type < 0 || state < 0 || (type == CHECK_NONE) != (state == CHECK_UNCHECKED) ||
	    !ip_address_parse(address, &verdict->server.address))
		return false;
	verdict->type = (enum check_type)type;
	verdict->usable = usable;
	health->state = (enum check_state)state;
	reason++;
	for (size_t i = 0; i < CHECK_REASON_SIZE - 1 && reason[i] >= ' ' && reason[i] <= '~'; i++)
		health->reason[i] = reason[i];
	return true;
}

int check_verdicts_read(const char *run_dir, struct check_verdicts *verdicts)
{
	AUTO_FREE struct check_verdict *list = NULL;
	AUTO_FILE FILE *file = NULL;
	char path[PATH_MAX], line[1024];
	size_t count = 0;
	bool known;

	snprintf(path, sizeof(path), "%s/" CHECK_VERDICTS_FILE, run_dir);
	file = fopen(path, "re");
	if (!file && errno != ENOENT)
		return -errno;
	known = file && fgets(line, sizeof(line), file) && !strcmp(line, heading);
	while (known && fgets(line, sizeof(line), file)) {
		if (!ARRAY_ROOM(list, count))
			return -ENOMEM;
		count += parse_line(line, &list[count]);
	}
	if (count)
		qsort(list, count, sizeof(*list), by_server);
	*verdicts = (struct check_verdicts){steal_ptr(&list), count};
	return 0;
}

static void print_line(FILE *file, const struct check_verdict *verdict)
{
	const struct check_health *health = &verdict->health;

	fprintf(file,
		"%s %s %u %s %016" PRIx64 " %d %s %u %" PRId64 " %" PRId64 " %" PRIu32 " %" PRIu64 " %" PRIu64 " %" PRIu64
		" %" PRIu64 " |%s\n",
		verdict->server.service, ip_address_text(verdict->server.address).text, verdict->server.port,
		check_type_names[verdict->type], verdict->digest, verdict->usable, check_state_names[health->state], health->streak,
		health->since_ms, health->checked_ms, health->duration_us, health->runs, health->failures, health->skipped,
		health->transitions, health->reason);
}

/* No fsync: verdicts from before a power cut are worthless. */
static int replace_file(const char *run_dir, const char *name, const struct check_verdicts *verdicts)
{
	char path[PATH_MAX], temporary[PATH_MAX + 8], buffer[16384];
	FILE *file;
	int rc = 0;

	snprintf(path, sizeof(path), "%s/%s", run_dir, name);
	if (!verdicts->count)
		return unlink(path) && errno != ENOENT ? -errno : 0;
	snprintf(temporary, sizeof(temporary), "%s.new", path);
	if (mkdir(run_dir, 0755) && errno != EEXIST)
		return -errno;
	file = fopen(temporary, "we");
	if (!file)
		return -errno;
	setvbuf(file, buffer, _IOFBF, sizeof(buffer));
	if (fchmod(fileno(file), 0600))
		rc = -errno;
	fputs(heading, file);
	for (size_t i = 0; i < verdicts->count && rc == 0; i++) {
		print_line(file, &verdicts->list[i]);
		if (ferror(file))
			rc = errno ? -errno : -EIO;
	}
	if (fclose(file) && rc == 0)
		rc = -errno;
	if (rc == 0 && rename(temporary, path))
		rc = -errno;
	if (rc < 0)
		unlink(temporary);
	return rc;
}

int check_verdicts_write(const char *run_dir, const struct check_verdicts *verdicts)
{
	return replace_file(run_dir, CHECK_VERDICTS_FILE, verdicts)
		   ?: replace_file(run_dir, AHEAD_FILE, &(struct check_verdicts){0});
}

int check_verdicts_write_ahead(const char *run_dir, const struct check_verdicts *verdicts)
{
	return replace_file(run_dir, AHEAD_FILE, verdicts);
}

int check_verdicts_recover(const char *run_dir, struct check_verdicts *verdicts)
{
	char ahead[PATH_MAX], path[PATH_MAX];

	snprintf(ahead, sizeof(ahead), "%s/" AHEAD_FILE, run_dir);
	snprintf(path, sizeof(path), "%s/" CHECK_VERDICTS_FILE, run_dir);
	if (rename(ahead, path) && errno != ENOENT)
		return -errno;
	return check_verdicts_read(run_dir, verdicts);
}

const struct check_verdict *check_verdicts_find(const struct check_verdicts *verdicts, const char *service,
						struct ip_address address, uint16_t port)
{
	struct check_server server = {.address = address, .port = port};

	if (!verdicts->count || strlen(service) >= sizeof(server.service))
		return NULL;
	strcpy(server.service, service);
	return bsearch(&server, verdicts->list, verdicts->count, sizeof(*verdicts->list), by_server);
}

/* The index of the first verdict of this service, or with `behind` of the first one behind its last. */
static size_t bound(const struct check_verdicts *verdicts, const char *service, bool behind)
{
	size_t low = 0, high = verdicts->count;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (strcmp(verdicts->list[middle].server.service, service) < (int)behind)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct check_verdicts check_verdicts_of(const struct check_verdicts *verdicts, const char *service)
{
	const size_t first = bound(verdicts, service, false), count = bound(verdicts, service, true) - first;

	return (struct check_verdicts){count ? verdicts->list + first : NULL, count};
}

void check_verdicts_free(struct check_verdicts *verdicts)
{
	free(verdicts->list);
	*verdicts = (struct check_verdicts){0};
}
