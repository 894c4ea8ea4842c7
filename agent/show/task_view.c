// SPDX-License-Identifier: BSD-2-Clause
#include "agent/show/task_view.h"

#include <stdio.h>
#include <string.h>

#include "agent/show/dial.h"
#include "agent/show/local_view.h"

/* `trace --from`, or with dial NULL `names [TASK]`. */
static int run(const struct show *show, const char *task, const struct dial *dial)
{
	const char *run_dir = show->cli->run_dir;
	struct overlay_view *view;
	struct error error = {0};
	struct known known;
	int code = overlay_view_open(show->pin_dir, &view, &error);

	if (code) {
		fprintf(stderr, "fairlead: %s\n", error.message);
		return 1;
	}
	code = known_read(&known, view, run_dir);
	if (code) {
		fprintf(stderr, "fairlead: cannot read %s/netns: %s\n", run_dir, strerror(-code));
		code = 1;
	} else {
		code = dial ? show_dial(show, &known, dial) : show_names(show, &known, task);
		known_free(&known);
	}
	overlay_view_close(view);
	return code;
}

static int list_names(const struct show *show)
{
	return run(show, show->cli->arg_count ? show->cli->args[0] : NULL, NULL);
}

static int names(struct cli *cli)
{
	return local_view_open(cli, NULL, list_names);
}

static int trace_from_task(const struct show *show)
{
	const struct cli *cli = show->cli;
	const char *dst = cli_text_or_null(cli, "dst");
	char host[LOCAL_VIEW_NAME_SIZE];
	struct dial dial = {
	    .task = cli_text(cli, "from"), .host = host, .payload = (uint16_t)cli_number(cli, "size"), .udp = cli_true(cli, "udp")};

	if (!local_view_split_port(dst, host, &dial.port_be))
		return cli_misused(cli, "trace --from needs --dst NAME:PORT or ADDRESS:PORT, not %s", dst ?: "nothing");
	return run(show, NULL, &dial);
}

static int trace(struct cli *cli)
{
	if (!cli_given(cli, "from"))
		return local_view_trace(cli);
	cli_warn_unused(cli, "src", "with --from, which names the source");
	cli_warn_unused(cli, "mid-flow", "with --from, which traces a new connection");
	return local_view_open(cli, NULL, trace_from_task);
}

static const struct flag trace_flags[] = {
    {"from", 0, &flag_string, "A task of this node instead of --src; --dst may then be NAME:PORT"},
    {0},
};

const struct command task_view_commands[] = {
    {"names", "[TASK]", "List the DNS records that all tasks, or one, can resolve", NULL, local_view_limit_flags, 0, 1,
     .on_node = names, .topic = TOPIC_DIAGNOSE, .example = "names", .unused = local_view_old_flags},
    {"trace", .flags = trace_flags, .on_node = trace},
    {0},
};
