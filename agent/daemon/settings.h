/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_SETTINGS_H
#define FL_AGENT_DAEMON_SETTINGS_H
/*
 * What the daemon is started with: flags, and a file of the same names (as dockerd's daemon.json).
 * A setting that both give is an error, but for lists, which are joined.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lbtables/error.h"

enum { SETTINGS_LIST_MAX = 32 };
#define SETTINGS_UNIX          "unix://"
#define SETTINGS_TCP           "tcp://"
#define SETTINGS_NONE          "none"
#define SETTINGS_DOCKER_SOCKET "/var/run/docker.sock"
#define SETTINGS_FILE          "/etc/fairlead/daemon.json"

enum log_level { LOG_DEBUG, LOG_INFO, LOG_WARN, LOG_ERROR };

/* Lists end with NULL. Texts are argv's, or live until settings_release. */
struct settings {
	const char *state_dir, *run_dir;
	const char *hosts[SETTINGS_LIST_MAX + 1]; /* unix://PATH, tcp://HOST:PORT */
	/* Files, PEM; of tcp:// alone, which all of them are needed for. */
	const char *tls_ca, *tls_certificate, *tls_key;
	bool tls_verify;
	const char *docker_socket; /* path; "none": the API does not answer there */
	const char *page_address;  /* HOST:PORT of the live page; NULL: there is none */
	const char *page_token_file; /* NULL: no token is asked for */
	const char *uplink;        /* NULL: the one that has the node's address */
	const char *uplink_mode, *dataplane, *dpdk, *pin_dir, *socket_cgroup, *connection_log;
	const char *access_rules; /* file; NULL: ACCESS_FILE, if it is there */
	const char *member_address; /* where managers hear each other: HOST:PORT */
	const char *metrics_address; /* of /metrics: HOST:PORT; NULL: there is none */
	const char *labels[SETTINGS_LIST_MAX + 1];
	/* KIND=NUMBER, or several times KIND=NAME; checked. */
	const char *generic_resources[SETTINGS_LIST_MAX + 1];
	const char *insecure_registries[SETTINGS_LIST_MAX + 1];
	const char *registry_ca, *crun, *cgroup_parent;
	bool no_containers, no_probes;
	const char *check_commands; /* directory; NULL: no check runs a program */
	enum log_level log_level;
	const char *file;
	const char *last_good; /* the copy of the file with which the daemon last started; NULL: none is kept */
	struct error refusal;  /* with a code: why that copy was read in place of the file */
	bool check, cleanup, help, version;
	json_t *document; /* the file's, whose texts are pointed to; may be NULL */
};

/* -EINVAL with the words for the user. settings_release is due in any case. */
int settings_read(int argc, char **argv, struct settings *settings, struct error *error);
/* Calls warn with a sentence about each setting that has no effect beside the others. */
void settings_each_unused(const struct settings *settings, void (*warn)(const char *text));
/* Once the daemon has started with them: brings last_good up to date. Waits for the disk. */
int settings_keep(const struct settings *settings, struct error *error);
void settings_release(struct settings *settings);
void settings_usage(void); /* to standard output */

/* Of a generic resource, KIND=NUMBER, the number; -1: it is a name. */
int64_t settings_resource_amount(const char *resource);
#endif
