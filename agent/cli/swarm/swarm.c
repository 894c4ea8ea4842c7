// SPDX-License-Identifier: BSD-2-Clause
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/cli.h"
#include "agent/command/help.h"
#include "agent/cli/swarm/flags.h"
#include "agent/cli/swarm/rotation.h"
#include "agent/cli/swarm/warnings.h"

static void print_unlock_key(const struct cli *cli, const char *key)
{
	printf("To unlock a swarm manager after it restarts, run the `%s swarm unlock`\n"
	       "command and provide the following key:\n\n    %s\n\n"
	       "Remember to store this key in a password manager, since without it you\n"
	       "will not be able to restart the manager.\n",
	       cli->program, key);
}

static int show_unlock_key(struct cli *cli, bool quiet)
{
	AUTO_JSON json_t *reply = NULL;
	const char *key;

	if (api_get(cli->api, NULL, &reply, "swarm", "unlockkey"))
		return cli_fail_api(cli);
	key = json_text(reply, "UnlockKey") ?: "";
	if (!*key)
		return cli_fail(cli, "no unlock key is set");
	if (quiet)
		puts(key);
	else
		print_unlock_key(cli, key);
	return 0;
}

/* "docker swarm join --token ... ADDRESS" of one role. */
static int print_join(struct cli *cli, const char *node, const char *role)
{
	AUTO_JSON json_t *self = NULL, *swarm = NULL;
	const char *token, *address;

	if (api_get(cli->api, NULL, &self, "nodes", node) ||
	    api_get(cli->api, NULL, &swarm, "swarm"))
		return cli_fail_api(cli);
	token = json_text(json_object_get(swarm, "JoinTokens"),
			  strcmp(role, "worker") ? "Manager" : "Worker");
	address = json_text(json_object_get(self, "ManagerStatus"), "Addr");
	if (address && token)
		printf("To add a %s to this swarm, run the following command:\n\n    %s swarm join "
		       "--token %s %s\n\n",
		       role, cli->program, token, address);
	return 0;
}

static int swarm_init(struct cli *cli)
{
	AUTO_JSON json_t *reply = NULL, *request = NULL;
	int code;

	swarm_warn_of_init(cli); /* first, because the request adds its defaults to the flags */
	request = swarm_init_request(cli);
	if (!request)
		return 1;
	if (api_post(cli->api, NULL, json_incref(request), &reply, "swarm", "init"))
		return strstr(api_error(cli->api), "IP address to advertise since") ||
			       strstr(api_error(cli->api), "find the system's IP address")
			   ? cli_fail(cli, "%s - specify one with --advertise-addr",
				      api_error(cli->api))
			   : cli_fail_api(cli);
	printf("Swarm initialized: current node (%s) is now a manager.\n\n",
	       json_string_value(reply) ?: "");
	swarm_warn_of_settings(cli);
	code = print_join(cli, json_string_value(reply) ?: "", "worker");
	if (code)
		return code;
	printf("To add a manager to this swarm, run '%s swarm join-token manager' and follow the "
	       "instructions.\n",
	       cli->program);
	return cli_true(cli, "autolock") ? show_unlock_key(cli, false) : 0;
}

static int swarm_join(struct cli *cli)
{
	AUTO_JSON json_t *info = NULL, *request = swarm_join_request(cli);

	if (!request)
		return 1;
	if (api_post(cli->api, NULL, json_incref(request), NULL, "swarm", "join") ||
	    api_get(cli->api, NULL, &info, "info"))
		return cli_fail_api(cli);
	printf("This node joined a swarm as a %s.\n",
	       json_is_true(json_object_get(json_object_get(info, "Swarm"), "ControlAvailable"))
		   ? "manager"
		   : "worker");
	return 0;
}

/* Sends the swarm's spec back; `rotate` names what is made anew, or is NULL. */
static int update(struct cli *cli, const json_t *swarm, const char *rotate)
{
	const json_int_t version = json_number_or(json_object_get(swarm, "Version"), "Index", 0);
	json_t *query = json_object();
	static const char *const all[] = {"rotateManagerToken", "rotateManagerUnlockKey",
					  "rotateWorkerToken"};

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		json_object_set_new(query, all[i], json_boolean(rotate && !strcmp(rotate, all[i])));
	json_object_set_new(query, "version", json_integer(version));
	return api_post(cli->api, query, json_incref(json_object_get(swarm, "Spec")), NULL, "swarm",
			"update");
}

static int swarm_join_token(struct cli *cli)
{
	const char *role = cli->args[0];
	const bool worker = !strcmp(role, "worker"), quiet = cli_true(cli, "quiet");
	AUTO_JSON json_t *swarm = NULL, *info = NULL;

	if (!worker && strcmp(role, "manager"))
		return cli_fail(cli, "unknown role %s", role);
	if (api_get(cli->api, NULL, &swarm, "swarm"))
		return cli_fail_api(cli);
	if (cli_true(cli, "rotate")) {
		if (update(cli, swarm, worker ? "rotateWorkerToken" : "rotateManagerToken"))
			return cli_fail_api(cli);
		if (!quiet)
			printf("Successfully rotated %s join token.\n\n", role);
		json_decref(swarm);
		if (api_get(cli->api, NULL, &swarm, "swarm"))
			return cli_fail_api(cli);
	}
	if (quiet) {
		puts(json_text(json_object_get(swarm, "JoinTokens"), worker ? "Worker" : "Manager")
			 ?: "");
		return 0;
	}
	if (api_get(cli->api, NULL, &info, "info"))
		return cli_fail_api(cli);
	return print_join(cli, json_text(json_object_get(info, "Swarm"), "NodeID") ?: "", role);
}

static int swarm_leave(struct cli *cli)
{
	json_t *query = cli_true(cli, "force") ? json_pack("{ss}", "force", "1") : NULL;

	if (api_post(cli->api, query, NULL, NULL, "swarm", "leave"))
		return cli_fail_api(cli);
	puts("Node left the swarm.");
	return 0;
}

static int swarm_update(struct cli *cli)
{
	AUTO_JSON json_t *swarm = NULL;
	json_t *spec;
	bool locked;

	if (!json_object_size(cli->flags)) {
		help_command(cli->program, cli->command, stdout);
		return 0;
	}
	if (api_get(cli->api, NULL, &swarm, "swarm"))
		return cli_fail_api(cli);
	spec = json_object_get(swarm, "Spec");
	locked = json_is_true(
	    json_object_get(json_object_get(spec, "EncryptionConfig"), "AutoLockManagers"));
	swarm_set_spec(cli, spec, json_text(json_object_get(swarm, "TLSInfo"), "TrustRoot"));
	if (update(cli, swarm, NULL))
		return cli_fail_api(cli);
	puts("Swarm updated.");
	swarm_warn_of_settings(cli);
	return cli_true(cli, "autolock") && !locked ? show_unlock_key(cli, false) : 0;
}

/* From a terminal without showing it; without its line end. */
static int read_secret(const char *prompt, char *text, size_t size)
{
	struct termios old, silent;
	const bool terminal = !tcgetattr(STDIN_FILENO, &old);
	char *line;

	if (terminal) {
		fputs(prompt, stdout);
		fflush(stdout);
		silent = old;
		silent.c_lflag &= ~(tcflag_t)ECHO;
		tcsetattr(STDIN_FILENO, TCSANOW, &silent);
	}
	line = fgets(text, (int)size, stdin);
	if (terminal) {
		tcsetattr(STDIN_FILENO, TCSANOW, &old);
		putchar('\n');
	}
	if (!line)
		return -EIO;
	text[strcspn(text, "\r\n")] = 0;
	return 0;
}

static int swarm_unlock(struct cli *cli)
{
	AUTO_JSON json_t *info = NULL;
	const char *state;
	char key[256];

	if (api_get(cli->api, NULL, &info, "info"))
		return cli_fail_api(cli);
	state = json_text(json_object_get(info, "Swarm"), "LocalNodeState") ?: "";
	if (!strcmp(state, "inactive"))
		return cli_fail(cli, "Error: This node is not part of a swarm");
	if (strcmp(state, "locked"))
		return cli_fail(cli, "Error: swarm is not locked");
	if (read_secret("Enter unlock key: ", key, sizeof(key)))
		return cli_fail(cli, "EOF");
	if (api_post(cli->api, NULL, json_pack("{ss}", "UnlockKey", key), NULL, "swarm", "unlock"))
		return cli_fail_api(cli);
	return 0;
}

static int swarm_unlock_key(struct cli *cli)
{
	const bool quiet = cli_true(cli, "quiet");
	AUTO_JSON json_t *swarm = NULL;

	if (!cli_true(cli, "rotate"))
		return show_unlock_key(cli, quiet);
	if (api_get(cli->api, NULL, &swarm, "swarm"))
		return cli_fail_api(cli);
	if (!json_is_true(
		json_object_get(json_object_get(json_object_get(swarm, "Spec"), "EncryptionConfig"),
				"AutoLockManagers")))
		return cli_fail(cli, "cannot rotate because autolock is not turned on");
	if (update(cli, swarm, "rotateManagerUnlockKey"))
		return cli_fail_api(cli);
	if (!quiet)
		puts("Successfully rotated manager unlock key.");
	return show_unlock_key(cli, quiet);
}

static int print_root(struct cli *cli, const json_t *swarm)
{
	const char *root = json_text(json_object_get(swarm, "TLSInfo"), "TrustRoot") ?: "";

	if (!*root)
		return cli_fail(cli, "No CA information available");
	puts(root[strlen(root) - 1] == '\n' ? strndupa(root, strlen(root) - 1) : root);
	return 0;
}

static int swarm_ca(struct cli *cli)
{
	static const char *const only_rotating[] = {"ca-cert", "ca-key", "cert-expiry",
						    "external-ca"};
	AUTO_JSON json_t *swarm = NULL, *after = NULL;
	json_t *ca;

	if (api_get(cli->api, NULL, &swarm, "swarm"))
		return cli_fail_api(cli);
	if (!cli_true(cli, "rotate")) {
		for (size_t i = 0; i < sizeof(only_rotating) / sizeof(only_rotating[0]); i++)
			if (cli_given(cli, only_rotating[i]))
				return cli_fail(
				    cli,
				    "`--%s` flag requires the `--rotate` flag to update the CA",
				    only_rotating[i]);
		return print_root(cli, swarm);
	}
	ca = json_object_get(json_object_get(swarm, "Spec"), "CAConfig");
	swarm_set_spec(cli, json_object_get(swarm, "Spec"), cli_text(cli, "ca-cert"));
	if (cli_given(cli, "ca-cert"))
		json_object_set(ca, "SigningCACert", json_object_get(cli->flags, "ca-cert"));
	if (cli_given(cli, "ca-key"))
		json_object_set(ca, "SigningCAKey", json_object_get(cli->flags, "ca-key"));
	json_object_set_new(ca, "ForceRotate",
			    json_integer(json_number_or(ca, "ForceRotate", 0) + 1));
	if (update(cli, swarm, NULL))
		return cli_fail_api(cli);
	if (cli_true(cli, "detach"))
		return 0;
	if (swarm_rotation_wait(cli, cli_true(cli, "quiet")) ||
	    api_get(cli->api, NULL, &after, "swarm"))
		return cli_fail_api(cli);
	return print_root(cli, after);
}

#define SPEC_FLAGS                                                                              \
	{"cert-expiry", 0, &flag_duration, "How long nodes' certificates live (2160h)"},        \
	    {"dispatcher-heartbeat", 0, &flag_duration, "How often nodes report (5s)"},         \
	    {"external-ca", 0, &flag_external_ca, "Endpoints that sign certificates"},          \
	    {"lb-families", 0, &flag_families, "Publish ports for these clients (ipv4)"},       \
	    {"max-snapshots", 0, &flag_uint, "No effect: a manager keeps one snapshot"},        \
	    {"snapshot-interval", 0, &flag_uint, "Most log entries between snapshots (10000)"}, \
	    {"task-history-limit", 0, &flag_int, "Ended tasks to keep per slot (5)"}

#define NODE_FLAGS                                                                                 \
	{"advertise-addr", 0, &flag_string, "Address for others: <ip|interface>[:port]"},          \
	    {"availability", 0, &flag_string, "active, pause or drain (active)"},                  \
	    {"data-path-addr", 0, &flag_string, "Address or interface for tasks' traffic"},        \
	{                                                                                          \
		"listen-addr", 0, &flag_node_address, "Where to listen (0.0.0.0:2377)"             \
	}

static const struct flag init_flags[] = {
    {"autolock", 0, &flag_bool, "A stopped manager needs a key to start"},
    {"data-path-port", 0, &flag_uint, "UDP port for tasks' traffic, 1024 to 49151 (4789)"},
    {"default-addr-pool", 0, &flag_subnets, "Subnets that networks are cut from"},
    {"default-addr-pool-mask-length", 0, &flag_uint, "Size of these networks (24)"},
    {"force-new-cluster", 0, &flag_bool, "Go on alone with what this manager knows"},
    NODE_FLAGS,
    SPEC_FLAGS,
    {0},
};
static const struct flag join_flags[] = {
    {"token", 0, &flag_string, "What lets this node in"}, NODE_FLAGS, {0}};
static const struct flag rotate_flags[] = {{"quiet", 'q', &flag_bool, "Print the token alone"},
					   {"rotate", 0, &flag_bool, "Make a new one"},
					   {0}};
static const struct flag leave_flags[] = {{"force", 'f', &flag_bool, "Leave in spite of warnings"},
					  {0}};
static const struct flag update_flags[] = {
    {"autolock", 0, &flag_bool, "A stopped manager needs a key to start"}, SPEC_FLAGS, {0}};
static const struct flag ca_flags[] = {
    {"ca-cert", 0, &flag_pem_file, "Root certificate to use from now on"},
    {"ca-key", 0, &flag_pem_file, "Its key"},
    {"cert-expiry", 0, &flag_duration, "How long nodes' certificates live (2160h)"},
    {"detach", 'd', &flag_bool, "Do not wait until all nodes have new certificates"},
    {"external-ca", 0, &flag_external_ca, "Endpoints that sign certificates"},
    {"quiet", 'q', &flag_bool, "Show no progress"},
    {"rotate", 0, &flag_bool, "Replace the root certificate"},
    {0},
};

const struct command swarm_commands[] = {
    {"swarm ca", "", "Display and rotate the root CA", swarm_ca, ca_flags, 0, 0, false},
    {"swarm init", "", "Initialize a swarm", swarm_init, init_flags, 0, 0, false},
    {"swarm join", "HOST:PORT", "Join a swarm as a node and/or manager", swarm_join, join_flags, 1,
     1, false},
    {"swarm join-token", "(worker|manager)", "Manage join tokens", swarm_join_token, rotate_flags,
     1, 1, false},
    {"swarm leave", "", "Leave the swarm", swarm_leave, leave_flags, 0, 0, false},
    {"swarm unlock", "", "Unlock swarm", swarm_unlock, NULL, 0, 0, false},
    {"swarm unlock-key", "", "Manage the unlock key", swarm_unlock_key, rotate_flags, 0, 0, false},
    {"swarm update", "", "Update the swarm", swarm_update, update_flags, 0, 0, false},
    {0},
};
