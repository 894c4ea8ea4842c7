// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/info.h"

#include <stdlib.h>
#include <string.h>

#include "control/base/json_auto.h"
#include "agent/cli/output/human.h"

/* A line " HEAD: VALUE" for each field of a list. */
struct line {
	const char *head, *field;
	char kind; /* 's': text, left out if empty; 'S': text; 'n': number; 'b': yes or no */
};

static void write_lines(const json_t *object, const struct line *lines, FILE *out)
{
	for (; lines->head; lines++) {
		const char *text = json_text(object, lines->field) ?: "";

		if (lines->kind == 'n')
			fprintf(out, "%s: %lld\n", lines->head,
				(long long)json_number_or(object, lines->field, 0));
		else if (lines->kind == 'b')
			fprintf(out, "%s: %s\n", lines->head,
				json_is_true(json_object_get(object, lines->field)) ? "true"
										    : "false");
		else if (*text || lines->kind == 'S')
			fprintf(out, "%s: %s\n", lines->head, text);
	}
}

static void write_names(const char *head, const json_t *names, FILE *out)
{
	const json_t *name;
	size_t i;

	fputs(head, out);
	json_array_foreach (names, i, name)
		fprintf(out, " %s", json_string_value(name) ?: "");
	fputc('\n', out);
}

/* [["Backing Filesystem", "extfs"], ...] */
static void write_pairs(const json_t *pairs, FILE *out)
{
	const json_t *pair;
	size_t i;

	json_array_foreach (pairs, i, pair)
		fprintf(out, "  %s: %s\n", json_string_value(json_array_get(pair, 0)) ?: "",
			json_string_value(json_array_get(pair, 1)) ?: "");
}

static void write_manager(const json_t *swarm, FILE *out)
{
	static const struct line raft[] = {
	    {"   Snapshot Interval", "SnapshotInterval", 'n'},
	    {"   Number of Old Snapshots to Retain", "KeepOldSnapshots", 'n'},
	    {"   Heartbeat Tick", "HeartbeatTick", 'n'},
	    {"   Election Tick", "ElectionTick", 'n'},
	    {0}};
	const json_t *cluster = json_object_get(swarm, "Cluster"),
		     *spec = json_object_get(cluster, "Spec");
	const json_t *ca = json_object_get(spec, "CAConfig");
	const json_int_t port = json_number_or(cluster, "DataPathPort", 0);
	char text[HUMAN_SIZE];

	fprintf(out, "  ClusterID: %s\n  Managers: %lld\n  Nodes: %lld\n",
		json_text(cluster, "ID") ?: "", (long long)json_number_or(swarm, "Managers", 0),
		(long long)json_number_or(swarm, "Nodes", 0));
	if (port)
		fprintf(out, "  Data Path Port: %lld\n", (long long)port);
	fprintf(out, "  Orchestration:\n   Task History Retention Limit: %lld\n  Raft:\n",
		(long long)json_number_or(json_object_get(spec, "Orchestration"),
					  "TaskHistoryRetentionLimit", 5));
	write_lines(json_object_get(spec, "Raft"), raft, out);
	human_duration(json_number_or(json_object_get(spec, "Dispatcher"), "HeartbeatPeriod", 0),
		       text);
	fprintf(out, "  Dispatcher:\n   Heartbeat Period: %s\n", text);
	human_duration(json_number_or(ca, "NodeCertExpiry", 0), text);
	fprintf(out, "  CA Configuration:\n   Expiry Duration: %s\n   Force Rotate: %lld\n", text,
		(long long)json_number_or(ca, "ForceRotate", 0));
	fprintf(out, "  Autolock Managers: %s\n  Root Rotation In Progress: %s\n",
		json_is_true(
		    json_object_get(json_object_get(spec, "EncryptionConfig"), "AutoLockManagers"))
		    ? "true"
		    : "false",
		json_is_true(json_object_get(cluster, "RootRotationInProgress")) ? "true"
										 : "false");
}

static int by_text(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void write_swarm(const json_t *swarm, FILE *out)
{
	const json_t *managers = json_object_get(swarm, "RemoteManagers"), *manager;
	const char *state = json_text(swarm, "LocalNodeState") ?: "",
		   *error = json_text(swarm, "Error") ?: "";
	const bool control = json_is_true(json_object_get(swarm, "ControlAvailable"));
	const char *addresses[64];
	size_t i, count = 0;

	fprintf(out, " Swarm: %s\n", state);
	if (!strcmp(state, "inactive") || !strcmp(state, "locked"))
		return;
	fprintf(out, "  NodeID: %s\n", json_text(swarm, "NodeID") ?: "");
	if (*error)
		fprintf(out, "  Error: %s\n", error);
	fprintf(out, "  Is Manager: %s\n", control ? "true" : "false");
	if (control && !*error && json_object_get(swarm, "Cluster"))
		write_manager(swarm, out);
	fprintf(out, "  Node Address: %s\n", json_text(swarm, "NodeAddr") ?: "");
	json_array_foreach (managers, i, manager)
		if (count < sizeof(addresses) / sizeof(addresses[0]))
			addresses[count++] = json_text(manager, "Addr") ?: "";
	qsort(addresses, count, sizeof(addresses[0]), by_text);
	if (count)
		fputs("  Manager Addresses:\n", out);
	for (i = 0; i < count; i++)
		fprintf(out, "   %s\n", addresses[i]);
}

/* "name=seccomp,profile=default" as a line and those below it. */
static void write_security(const json_t *options, FILE *out)
{
	const json_t *option;
	size_t i;

	if (json_array_size(options))
		fputs(" Security Options:\n", out);
	json_array_foreach (options, i, option)
		for (const char *at = json_string_value(option) ?: ""; *at;
		     at += strcspn(at, ",") + (at[strcspn(at, ",")] == ',')) {
			const int length = (int)strcspn(at, ","), key = (int)strcspn(at, "=");

			if (!strncmp(at, "name=", 5))
				fprintf(out, "  %.*s\n", length - 5, at + 5);
			else if (!strncmp(at, "profile=", 8))
				fprintf(out, "   Profile: %.*s\n", length - 8, at + 8);
			else if (key < length)
				fprintf(out, "   %.*s: %.*s\n", key, at, length - key - 1,
					at + key + 1);
		}
}

static void write_registries(const json_t *config, FILE *out)
{
	const json_t *indexes = json_object_get(config, "IndexConfigs"),
		     *networks = json_object_get(config, "InsecureRegistryCIDRs"),
		     *mirrors = json_object_get(config, "Mirrors"), *one;
	const char *name;
	json_t *index;
	size_t i;

	if (json_array_size(networks) || json_object_size(indexes) > 1)
		fputs(" Insecure Registries:\n", out);
	json_object_foreach ((json_t *)indexes, name, index)
		if (!json_is_true(json_object_get(index, "Secure")))
			fprintf(out, "  %s\n", name);
	json_array_foreach (networks, i, one)
		fprintf(out, "  %s\n", json_string_value(one) ?: "");
	if (json_array_size(mirrors))
		fputs(" Registry Mirrors:\n", out);
	json_array_foreach (mirrors, i, one)
		fprintf(out, "  %s\n", json_string_value(one) ?: "");
}

static void write_runtimes(const json_t *info, FILE *out)
{
	static const struct line versions[] = {
	    {" Default Runtime", "DefaultRuntime", 'S'}, {" Init Binary", "InitBinary", 'S'}, {0}};
	static const char *const commits[][2] = {
	    {"containerd", "ContainerdCommit"}, {"runc", "RuncCommit"}, {"init", "InitCommit"}};
	const char *name;
	json_t *runtime;

	if (!json_object_size(json_object_get(info, "Runtimes")))
		return;
	fputs(" Runtimes:", out);
	json_object_foreach (json_object_get(info, "Runtimes"), name, runtime)
		fprintf(out, " %s", name);
	fputc('\n', out);
	write_lines(info, versions, out);
	for (size_t i = 0; i < 3; i++)
		fprintf(out, " %s version: %s\n", commits[i][0],
			json_text(json_object_get(info, commits[i][1]), "ID") ?: "");
}

void info_write(const json_t *info, FILE *out)
{
	static const struct line counts[] = {{" Containers", "Containers", 'n'},
					     {"  Running", "ContainersRunning", 'n'},
					     {"  Paused", "ContainersPaused", 'n'},
					     {"  Stopped", "ContainersStopped", 'n'},
					     {" Images", "Images", 'n'},
					     {" Server Version", "ServerVersion", 's'},
					     {" Storage Driver", "Driver", 's'},
					     {0}};
	static const struct line drivers[] = {{" Logging Driver", "LoggingDriver", 's'},
					      {" Cgroup Driver", "CgroupDriver", 's'},
					      {" Cgroup Version", "CgroupVersion", 's'},
					      {0}};
	static const struct line machine[] = {{" Kernel Version", "KernelVersion", 's'},
					      {" Operating System", "OperatingSystem", 's'},
					      {" OSType", "OSType", 's'},
					      {" Architecture", "Architecture", 's'},
					      {" CPUs", "NCPU", 'n'},
					      {0}};
	static const struct line names[] = {{" Name", "Name", 's'},
					    {" ID", "ID", 's'},
					    {" Docker Root Dir", "DockerRootDir", 's'},
					    {" Debug Mode", "Debug", 'b'},
					    {0}};
	static const struct line switches[] = {{" Experimental", "ExperimentalBuild", 'b'}, {0}};
	static const struct line last[] = {{" Live Restore Enabled", "LiveRestoreEnabled", 'b'},
					   {0}};
	const json_t *plugins = json_object_get(info, "Plugins"),
		     *labels = json_object_get(info, "Labels");
	char memory[HUMAN_SIZE];

	write_lines(info, counts, out);
	write_pairs(json_object_get(info, "DriverStatus"), out);
	write_lines(info, drivers, out);
	fputs(" Plugins:\n", out);
	write_names("  Volume:", json_object_get(plugins, "Volume"), out);
	write_names("  Network:", json_object_get(plugins, "Network"), out);
	if (json_array_size(json_object_get(plugins, "Authorization")))
		write_names("  Authorization:", json_object_get(plugins, "Authorization"), out);
	write_names("  Log:", json_object_get(plugins, "Log"), out);
	write_swarm(json_object_get(info, "Swarm"), out);
	write_runtimes(info, out);
	write_security(json_object_get(info, "SecurityOptions"), out);
	write_lines(info, machine, out);
	human_bytes((double)json_number_or(info, "MemTotal", 0), memory);
	fprintf(out, " Total Memory: %s\n", memory);
	write_lines(info, names, out);
	if (json_array_size(labels)) {
		const json_t *label;
		size_t i;

		fputs(" Labels:\n", out);
		json_array_foreach (labels, i, label)
			fprintf(out, "  %s\n", json_string_value(label) ?: "");
	}
	write_lines(info, switches, out);
	write_registries(json_object_get(info, "RegistryConfig"), out);
	write_lines(info, last, out);
	fputc('\n', out);
}
