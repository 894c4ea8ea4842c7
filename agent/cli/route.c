// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/route.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/cli/api.h"
#include "agent/command/line.h"
#include "agent/static/control.h"
#include "control/base/cleanup.h"
#include "dataplane/dataplane.h"

#define UNIX_SCHEME "unix://"

/* NULL: it is no unix socket. */
static const char *path_of(const char *host)
{
	return strncmp(host, UNIX_SCHEME, strlen(UNIX_SCHEME)) ? NULL : host + strlen(UNIX_SCHEME);
}

static bool is_same_file(const char *path, const char *other)
{
	struct stat one, two;

	if (!strcmp(path, other))
		return true;
	return !stat(path, &one) && !stat(other, &two) && one.st_dev == two.st_dev && one.st_ino == two.st_ino;
}

/* A daemon's --host can be any path. Another program there is a proxy, which may lead anywhere. */
static bool has_own_daemon_behind(const char *path)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	socklen_t size = sizeof(struct ucred);
	char name[64], program[PATH_MAX] = "";
	struct ucred peer;

	snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
	if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) ||
	    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size))
		return false;
	snprintf(name, sizeof(name), "/proc/%d/exe", peer.pid);
	if (readlink(name, program, sizeof(program) - 1) < 0 || !strstr(program, "/fairleadd"))
		return false;
	snprintf(name, sizeof(name), "/proc/%d/ns/net", peer.pid);
	return is_same_file(name, "/proc/self/ns/net");
}

static bool is_same_host(const char *host, const char *own)
{
	return path_of(host) && is_same_file(path_of(host), path_of(own));
}

static bool is_own(const char *host, const char *own)
{
	return is_same_host(host, own) || (path_of(host) && has_own_daemon_behind(path_of(host)));
}

/* Whether the command's own options outweigh a variable that names a host. */
static bool names_this_node(const struct cli *cli, enum host_source source, bool is_static)
{
	const bool names_folder = cli_given(cli, "run-dir") || cli_given(cli, "pin-dir");

	if (source == HOST_BY_OPTION || !cli->command->on_node)
		return false;
	if (cli_true(cli, "local"))
		return true;
	return names_folder && (source == HOST_BY_DOCKER_HOST || is_static || !cli->command->run);
}

static int refuse_host(const struct cli *cli, enum host_source source)
{
	const bool is_option = source == HOST_BY_OPTION;

	if (cli->command->run)
		return cli_fail(cli, "--local acts on this machine; leave out -H");
	return cli_fail(cli,
			"%s: `%s` works only on the node where it runs, but %s names %s; run it there, or for this node %s.\n"
			"`%s status` and `%s server ls` ask a cluster from afar",
			cli->program, cli->command->name, is_option ? "-H" : "FAIRLEAD_HOST", cli->endpoint->host,
			is_option ? "leave out -H" : "add --local", cli->program, cli->program);
}

static int answer_in_static_mode(const struct cli *cli)
{
	const char *name = cli->command->name;

	if (strcmp(name, "version") != 0)
		return cli_fail(cli,
				"`%s` needs a cluster, and this node runs in static mode; see `fairlead services`. "
				"To change it, edit its file and run `fairlead reload`",
				name);
	if (cli->json)
		return cli_print_json(json_pack("{s{ss} sn}", "Client", "Version", FL_VERSION, "Server"));
	return puts("fairlead " FL_VERSION " (static mode)") < 0;
}

static int run_by_api(struct cli *cli)
{
	int status;

	cli->api = api_open(cli->endpoint);
	if (!cli->api)
		return cli_fail(cli, "out of memory");
	status = cli->command->run(cli);
	api_close(cli->api);
	return status;
}

static int run_offline(struct cli *cli, enum host_source source)
{
	if (source == HOST_BY_OPTION)
		return cli_fail(cli, "`%s` asks no daemon; leave out -H", cli->command->name);
	return cli->command->run(cli);
}

struct place {
	bool is_remote;  /* the user wants another node */
	bool is_static;  /* this node's daemon runs in static mode */
	bool has_daemon; /* there may be an API at the endpoint */
};

static bool lacks_file(const struct cli *cli, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", cli->run_dir, name);
	return access(path, F_OK) && errno == ENOENT;
}

/* Whether the command could ask a cluster, and no daemon has left a trace here. A desk's user may not see into bpffs. */
static bool lacks_host(const struct cli *cli, const struct place *place)
{
	if (!cli->command->is_in_table || !cli->command->run || cli->command->is_offline || cli_true(cli, "local"))
		return false;
	if (place->is_static || place->has_daemon)
		return false;
	return lacks_file(cli, DP_APPLIED_FILE) && lacks_file(cli, DP_DIRECTOR_DIR) && access(cli->pin_dir ?: DP_PIN_DIR, F_OK);
}

static int ask_for_host(const struct cli *cli)
{
	static const char message[] = "no daemon or data plane runs on this machine; name a manager with -H tcp://HOST:2376 or "
				      "FAIRLEAD_HOST, or if this is a node, start its daemon";

	return cli->command->fail ? cli->command->fail(cli, message) : cli_fail(cli, "%s: %s", cli->program, message);
}

static void warn_of_folders(const struct cli *cli)
{
	char where[sizeof("on ") + sizeof(cli->endpoint->host)];

	snprintf(where, sizeof(where), "on %s", cli->endpoint->host);
	cli_warn_unused(cli, "run-dir", where);
	cli_warn_unused(cli, "pin-dir", where);
}

static bool runs_on_node(const struct cli *cli, const struct place *place)
{
	if (!cli->command->on_node)
		return false;
	if (!cli->command->run || cli_true(cli, "local"))
		return true;
	return !place->is_remote && (place->is_static || !place->has_daemon);
}

int route_run(struct cli *cli, enum host_source source, int read)
{
	static struct endpoint own;
	struct place place;

	if (!read)
		return 0;
	snprintf(own.host, sizeof(own.host), UNIX_SCHEME "%s/fairlead.sock", cli->run_dir);
	place.is_static = control_is_listening(cli->run_dir);
	if (names_this_node(cli, source, place.is_static))
		source = HOST_BY_DEFAULT;
	if (source == HOST_BY_DEFAULT)
		cli->endpoint = &own;
	place.is_remote = source >= HOST_BY_FAIRLEAD_HOST && !is_own(cli->endpoint->host, own.host);
	place.has_daemon = strcmp(cli->endpoint->host, own.host) != 0 || !access(path_of(own.host), F_OK);
	if (read == LINE_IS_GOOD && lacks_host(cli, &place))
		return ask_for_host(cli);
	if (runs_on_node(cli, &place)) {
		if (place.is_remote && read == LINE_IS_GOOD)
			return refuse_host(cli, source);
		if (source == HOST_BY_DOCKER_HOST && !is_own(cli->endpoint->host, own.host))
			cli->endpoint = &own;
		return line_run_on_node(cli, read);
	}
	if (read != LINE_IS_GOOD)
		return read;
	if (cli->command->is_offline)
		return run_offline(cli, source);
	if (place.is_static && !place.has_daemon)
		return answer_in_static_mode(cli);
	if (!is_same_host(cli->endpoint->host, own.host))
		warn_of_folders(cli);
	return run_by_api(cli);
}
