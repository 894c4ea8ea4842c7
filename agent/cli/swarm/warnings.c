// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/swarm/warnings.h"

#include <string.h>

#include "agent/cli/api.h"
#include "control/base/json_auto.h"

static bool is_in_swarm(struct cli *cli)
{
	AUTO_JSON json_t *info = nullptr;
	const char *state;

	if (api_get(cli->api, nullptr, &info, "info"))
		return false; /* init reports that error */
	state = json_text(json_object_get(info, "Swarm"), "LocalNodeState");
	return state && strcmp(state, "inactive") != 0;
}

static bool is_address(const char *flag)
{
	return !strcmp(flag, "listen-addr") || !strcmp(flag, "data-path-addr");
}

void swarm_warn_of_init(struct cli *cli)
{
	const bool has_address = cli_given(cli, "advertise-addr");
	const json_t *value;
	const char *flag;

	if (!cli_true(cli, "force-new-cluster") || !is_in_swarm(cli))
		return;
	json_object_foreach (cli->flags, flag, value) {
		if (!strcmp(flag, "force-new-cluster") || !strcmp(flag, "advertise-addr"))
			continue;
		if (!is_address(flag))
			cli_warn_unused(cli, flag, "with --force-new-cluster, which keeps the cluster's settings");
		else if (!has_address)
			cli_warn_unused(cli, flag, "with --force-new-cluster, unless --advertise-addr is given too");
	}
}

/* The API takes 0 for a field that is not set. */
static void warn_of_zeros(const struct cli *cli)
{
	static const char *const flags[] = {"cert-expiry", "dispatcher-heartbeat", "snapshot-interval"};

	for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
		if (!cli_number(cli, flags[i]))
			cli_warn_unused(cli, flags[i], "with the value 0");
}

/* The daemon has its warnings in its info, and begins those about a flag with that flag. */
static void repeat_daemon(struct cli *cli)
{
	static const char prefix[] = "WARNING: --";
	AUTO_JSON json_t *info = nullptr;
	const json_t *warning;
	size_t i;

	if (api_get(cli->api, nullptr, &info, "info"))
		return; /* the change itself has succeeded */
	json_array_foreach (json_object_get(info, "Warnings"), i, warning) {
		const char *text = json_string_value(warning) ?: "";

		if (!strncmp(text, prefix, strlen(prefix)))
			fprintf(stderr, "warning: --%s\n", text + strlen(prefix));
	}
}

void swarm_warn_of_settings(struct cli *cli)
{
	warn_of_zeros(cli);
	if (cli_given(cli, "max-snapshots") || cli_given(cli, "dispatcher-heartbeat"))
		repeat_daemon(cli);
}
