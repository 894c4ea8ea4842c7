// SPDX-License-Identifier: BSD-2-Clause
#include "agent/supervisor/faults.h"

#include "control/base/json_auto.h"
#include "dataplane/dataplane.h"
#include "dataplane/library/run_file.h"

static bool is_well_formed(const json_t *all)
{
	for (size_t i = 0; i < json_array_size(all); i++)
		if (!json_text(json_array_get(all, i), "check") || !json_text(json_array_get(all, i), "text"))
			return false;
	return json_is_array(all);
}

static json_t *read_rows(const char *run_dir, const char *name)
{
	FILE *file = run_file_open(run_dir ?: DP_RUN_DIR, name);
	json_t *all;

	if (!file)
		return json_array();
	all = json_loadf(file, 0, NULL);
	fclose(file);
	if (is_well_formed(all))
		return all;
	json_decref(all);
	return json_array();
}

json_t *faults_read(const char *run_dir)
{
	return read_rows(run_dir, FAULTS_FILE);
}

json_t *doubts_read(const char *run_dir)
{
	return read_rows(run_dir, DOUBTS_FILE);
}

void faults_add(json_t *all, const struct fault *fault)
{
	if (json_array_size(all) >= FAULTS_MAX)
		return;
	json_array_append_new(all, json_pack("{ss ss? ss? ss? ss ss?}", "check", fault->check, "service", fault->service, "server",
					     fault->server, "address", fault->address, "text", fault->text, "cure", fault->cure));
}

static void print(FILE *file, const void *all)
{
	json_dumpf(all, file, JSON_COMPACT);
	fputc('\n', file);
}

static int write_rows(const char *run_dir, const char *name, const json_t *all, struct error *error)
{
	if (json_array_size(all))
		return run_file_write(run_dir, name, print, all, error);
	return run_file_remove(run_dir, name, error);
}

int faults_write(const char *run_dir, const json_t *all, struct error *error)
{
	return write_rows(run_dir, FAULTS_FILE, all, error);
}

int doubts_write(const char *run_dir, const json_t *all, struct error *error)
{
	return write_rows(run_dir, DOUBTS_FILE, all, error);
}
