// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/outliers/report.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/dataplane.h"
#include "lbtables/array.h"

enum { FIELD_SERVICE, FIELD_ADDRESS, FIELD_PORT, FIELD_OPTION, FIELD_CAUSE, FIELD_EJECTED, FIELD_EJECTIONS, FIELD_SINCE, FIELDS };

int outlier_row_compare(const void *left, const void *right)
{
	const struct outlier_row *a = left, *b = right;
	const int order = ip_address_compare(a->address, b->address);

	return order ? order : a->port != b->port ? a->port - b->port : strcmp(a->service, b->service);
}

struct outlier_row outlier_row_key(const char *service, struct ip_address address, uint16_t port)
{
	struct outlier_row key = {.address = address, .port = port};

	memcpy(key.service, service, strnlen(service, sizeof(key.service) - 1));
	return key;
}

static bool parse_row(char *line, struct outlier_row *row)
{
	struct ip_address address;
	const char *fields[FIELDS];
	uint64_t numbers[FIELDS];

	for (int i = 0; i < FIELDS; i++) {
		fields[i] = strsep(&line, " \n");
		if (!fields[i] || !*fields[i])
			return false;
		numbers[i] = strtoull(fields[i], NULL, 10);
	}
	if (!ip_address_parse(fields[FIELD_ADDRESS], &address) || numbers[FIELD_CAUSE] > OUTLIER_DROPS)
		return false;
	*row = outlier_row_key(fields[FIELD_SERVICE], address, (uint16_t)numbers[FIELD_PORT]);
	row->has_option = numbers[FIELD_OPTION];
	row->cause = (enum outlier_result)numbers[FIELD_CAUSE];
	row->ejected = numbers[FIELD_EJECTED];
	row->ejections = numbers[FIELD_EJECTIONS];
	row->since_ms = (int64_t)numbers[FIELD_SINCE];
	return true;
}

struct outlier_report outlier_report_read(const char *run_dir)
{
	struct outlier_report report = {0};
	char path[PATH_MAX], line[256];

	for (int i = 0; i < 2; i++) {
		FILE *f;

		snprintf(path, sizeof(path), "%s/%soutliers", run_dir ? run_dir : DP_RUN_DIR, i ? DP_DIRECTOR_DIR "/" : "");
		f = fopen(path, "re");
		while (f && fgets(line, sizeof(line), f) && ARRAY_ROOM(report.rows, report.count))
			report.count += parse_row(line, &report.rows[report.count]);
		if (f)
			fclose(f);
	}
	if (report.count)
		qsort(report.rows, report.count, sizeof(*report.rows), outlier_row_compare);
	return report;
}

void outlier_report_free(struct outlier_report *report)
{
	free(report->rows);
	*report = (struct outlier_report){0};
}

const struct outlier_row *outlier_report_find(const struct outlier_report *report, const char *service, struct ip_address address,
					      uint16_t port)
{
	const struct outlier_row key = outlier_row_key(service, address, port);

	return report->count ? bsearch(&key, report->rows, report->count, sizeof(key), outlier_row_compare) : NULL;
}

int outlier_report_write(const char *run_dir, const struct outlier_row *(*row_at)(const void *list, size_t i), const void *list)
{
	char path[PATH_MAX], draft[PATH_MAX + sizeof(".new")];
	const struct outlier_row *row;
	FILE *f = NULL;
	int err;

	snprintf(path, sizeof(path), "%s/outliers", run_dir ? run_dir : DP_RUN_DIR);
	snprintf(draft, sizeof(draft), "%s.new", path);
	for (size_t i = 0; (row = row_at(list, i)); i++) {
		if (!row->cause && (!row->has_option || (row->is_default && !row->ejections)))
			continue;
		if (!f && !(f = fopen(draft, "we")))
			return -errno;
		fprintf(f, "%s %s %u %d %d %d %" PRIu64 " %" PRId64 "\n", row->service, ip_address_text(row->address).text,
			row->port, row->has_option, (int)row->cause, row->ejected, row->ejections, row->since_ms);
	}
	if (!f)
		return unlink(path) && errno != ENOENT ? -errno : 0;
	err = ferror(f) ? -EIO : 0;
	if (fclose(f) || (!err && rename(draft, path)))
		err = -errno;
	if (err)
		unlink(draft);
	return err;
}
