// SPDX-License-Identifier: BSD-2-Clause
#include <errno.h>
#include <string.h>
#include <sys/utsname.h>

#include "agent/cli/cli.h"
#include "agent/import/import.h"

static int convert(const struct cli *cli, enum import_format format, const char *config_id)
{
	const struct import_input input = {.format = format,
					   .path = cli->args[0],
					   .config_id = config_id,
					   .nodes = cli_given(cli, "nodes") ? cli_text(cli, "nodes") : NULL};

	if (import_convert(&input, stdout, stderr))
		return 1;
	if (fflush(stdout) || ferror(stdout))
		return cli_fail(cli, "cannot write the mesh file: %s", strerror(errno));
	return 0;
}

static int import_ipvsadm(struct cli *cli)
{
	return convert(cli, IMPORT_IPVSADM, "");
}

static int import_keepalived(struct cli *cli)
{
	struct utsname machine = {0};

	uname(&machine);
	machine.nodename[strcspn(machine.nodename, ".")] = 0;
	return convert(cli, IMPORT_KEEPALIVED, cli_given(cli, "config-id") ? cli_text(cli, "config-id") : machine.nodename);
}

static const struct flag keepalived_flags[] = {
    {"config-id", 'i', &flag_string, "Name that selects @NAME lines (default: this host's name)"},
    /* ipvsadm has those from here on. */
    {"nodes", 0, &flag_string, "Addresses of all directors, with commas, this one's first"},
    {0},
};

const struct command import_commands[] = {
    {"import ipvsadm", "FILE|-", "Print the mesh file for the rules of ipvsadm -S -n", import_ipvsadm, keepalived_flags + 1, 1, 1,
     .example = "import ipvsadm rules.txt > mesh.json", .is_offline = true},
    {"import keepalived", "FILE|-", "Print the mesh file for the virtual servers of a keepalived.conf", import_keepalived,
     keepalived_flags, 1, 1, .example = "import keepalived keepalived.conf --nodes 10.99.0.1,10.99.0.2 > mesh.json",
     .is_offline = true},
    {0},
};
