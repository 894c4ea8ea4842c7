// SPDX-License-Identifier: BSD-2-Clause
/* The CLI's view of this node's data plane. It reads what is pinned, so it needs no daemon. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/network/firewall.h"
#include "agent/network/forwarding.h"
#include "agent/network/forwarding6.h"
#include "dataplane/kernel/load/ownership.h"
#include "dataplane/status.h"
#include "agent/show/addresses.h"
#include "agent/show/directors.h"
#include "agent/show/doctor/doctor.h"
#include "agent/show/family.h"
#include "agent/show/local_view.h"
#include "agent/show/show.h"
#include "agent/show/trace.h"
#include "agent/show/watch/watch.h"
#include "dataplane/addresses.h"
#include "lbtables/packet/lb_packet.h"

enum { NAME_SIZE = LOCAL_VIEW_NAME_SIZE, PAYLOAD_MAX = 65000, ONE_IN_MAX = 1 << 20 };

static bool parse_number(const char *text, uint64_t max, uint64_t *out)
{
	char *end;

	errno = 0;
	*out = strtoull(text, &end, 10);
	return !errno && end != text && !*end && *text != '-' && *out <= max;
}

bool local_view_split_port(const char *text, char host[LOCAL_VIEW_NAME_SIZE], uint16_t *port_be)
{
	const char *colon = text ? strrchr(text, ':') : NULL;
	uint64_t port;

	if (!colon || colon == text || colon - text >= NAME_SIZE ||
	    !parse_number(colon + 1, UINT16_MAX, &port) || !port)
		return false;
	memcpy(host, text, (size_t)(colon - text));
	host[colon - text] = 0;
	*port_be = htons((uint16_t)port);
	return true;
}

/* A node's name stands for its address in this family. */
static struct ip_address node_address(const struct show *s, const char *node, bool ipv6)
{
	const uint32_t vtep_be = names_vtep_of_node(s->names, node);

	if (!ipv6)
		return ip_address_of4((struct in_addr){names_address_of_node(s->names, node)});
	return vtep_be && s->tables->ipv6.config ? family_node_address(s->tables, vtep_be) : (struct ip_address){0};
}

static bool is_bracketed(const char *text)
{
	return text && *text == '[';
}

/* ADDRESS:PORT, [ADDRESS]:PORT or NODE:PORT. */
static bool parse_endpoint(const struct show *s, const char *text, bool ipv6, struct ip_address *address, uint16_t *port_be)
{
	char host[NAME_SIZE], *last;

	if (!local_view_split_port(text, host, port_be))
		return false;
	last = host + strlen(host) - 1;
	if (is_bracketed(host) && *last == ']') {
		*last = 0;
		return ip_address_parse(host + 1, address) && ip_address_is6(*address);
	}
	*address = node_address(s, host, ipv6);
	return ip_address_is_set(*address) || (!strchr(host, ':') && ip_address_parse(host, address));
}

static int refuse_endpoint(const struct show *s, const char *form, const char *text)
{
	char host[NAME_SIZE];
	uint16_t port_be;

	if (local_view_split_port(text, host, &port_be) && names_vtep_of_node(s->names, host))
		return cli_misused(s->cli, "the tables have no address in the packet's family for the node %s", host);
	if (text && strchr(text, ':') != strrchr(text, ':'))
		return cli_misused(s->cli, "trace needs an IPv6 address as [ADDRESS]:PORT, not %s", text);
	return cli_misused(s->cli, "trace needs %s, not %s", form, text ?: "nothing");
}

static int trace(const struct show *s)
{
	const char *src = cli_text_or_null(s->cli, "src"), *dst = cli_text_or_null(s->cli, "dst");
	struct trace t = {.protocol = cli_true(s->cli, "udp") ? LB_PROTO_UDP : LB_PROTO_TCP,
			  .tcp_flags = cli_true(s->cli, "mid-flow") ? LB_TCP_ACK : LB_TCP_SYN,
			  .payload = (uint16_t)cli_number(s->cli, "size"),
			  .ipv6 = is_bracketed(src) || is_bracketed(dst)};
	struct ip_address source, destination;

	if (!parse_endpoint(s, src, t.ipv6, &source, &t.sport_be))
		return refuse_endpoint(s, "--src ADDRESS:PORT", src);
	if (!parse_endpoint(s, dst, t.ipv6, &destination, &t.dport_be))
		return refuse_endpoint(s, "--dst NODE:PORT or ADDRESS:PORT", dst);
	if (ip_address_is6(source) != ip_address_is6(destination))
		return cli_misused(s->cli, "trace needs --src and --dst of one family, both IPv4 or both IPv6");
	t.saddr_be = ip_address_to4(source).s_addr;
	t.daddr_be = ip_address_to4(destination).s_addr;
	t.saddr6 = ip_address_to6(source);
	t.daddr6 = ip_address_to6(destination);
	return trace_packet(s, &t);
}

static bool is_known(const struct show *s)
{
	if (!s->filter || show_knows_service(s))
		return true;
	return s->cli->cluster_has_service && s->cli->cluster_has_service(s->cli, s->filter);
}

static int run_if_known(const struct show *s, int (*run)(const struct show *show))
{
	if (run == show_watch || is_known(s)) /* watch has a stricter check */
		return run(s);
	return cli_fail(s->cli, "%s: this node has no service %.100s; `%s services` lists its services", s->cli->program, s->filter,
			s->cli->program);
}

/* s has the command, and maybe a filter and the directors. */
static int open_and_run(struct show show, int (*run)(const struct show *show))
{
	struct show *s = &show;
	const struct cli *cli = s->cli;
	struct error error = {0};
	uint64_t rows = 0;
	int status;

	if (dp_view_open(cli->pin_dir, cli->run_dir, &s->view, &error))
		return cli_fail(cli, "fairlead: %s", error.message);
	s->pin_dir = cli->pin_dir;
	s->json = cli->json;
	s->limit = (uint64_t)cli_number(cli, "limit");
	s->rows = &rows;
	s->tables = dp_view_tables(s->view);
	s->names = names_load(cli->run_dir);
	if (s->names && !server_list_read(&s->servers, s->view, s->names, cli->run_dir))
		status = run_if_known(s, run);
	else
		status = cli_fail(cli, "fairlead: out of memory");
	server_list_free(&s->servers);
	names_free(s->names);
	dp_view_close(s->view);
	return status;
}

int local_view_open(const struct cli *cli, const char *service, int (*run)(const struct show *show))
{
	return open_and_run((struct show){.cli = cli, .filter = service}, run);
}

int local_view_services(struct cli *cli)
{
	return local_view_open(cli, cli_service(cli), show_services);
}

int local_view_backends(struct cli *cli, const json_t *directors)
{
	return open_and_run((struct show){.cli = cli, .filter = cli_service(cli), .directors = directors}, show_backends);
}

int local_view_trace(struct cli *cli)
{
	if (cli_true(cli, "udp"))
		cli_warn_unused(cli, "mid-flow", "with --udp, because it is about TCP");
	return local_view_open(cli, NULL, trace);
}

static int backends(struct cli *cli)
{
	return local_view_backends(cli, NULL);
}

static int servers(struct cli *cli)
{
	return local_view_open(cli, cli_service(cli), show_as_director);
}

static int addresses(struct cli *cli)
{
	return local_view_open(cli, cli_service(cli), show_addresses);
}

static int flows(struct cli *cli)
{
	return local_view_open(cli, cli_service(cli), show_flows);
}

static int counters(struct cli *cli)
{
	return local_view_open(cli, NULL, show_counters);
}

static int usage(struct cli *cli)
{
	return local_view_open(cli, NULL, show_usage);
}

static int dataplane(struct cli *cli)
{
	return local_view_open(cli, NULL, show_dataplane);
}

static int watch(struct cli *cli)
{
	return local_view_open(cli, cli_service(cli), show_watch);
}

static int doctor(struct cli *cli)
{
	return doctor_main(cli->pin_dir, cli->run_dir, cli->json);
}

/* Without its rules, a cluster's node would route for its neighbours. In static mode the driver restores what it has changed. */
static void stop_forwarding(const char *pin_dir, const char *run_dir)
{
	char uplink[IF_NAMESIZE];
	struct dp_status status;
	struct dp_view *view;

	if (dp_view_glance(pin_dir, run_dir, &view, NULL))
		return;
	dp_view_status(view, &status);
	if (status.containers && if_indextoname(dp_view_tables(view)->config->uplink_ifindex, uplink) &&
	    !forwarding_is_wanted(uplink))
		(void)forwarding_set_outside(uplink, false);
	dp_view_close(view);
}

static int remove_data_plane(const struct cli *cli, struct error *error)
{
	/* The driver asks too, but by then the node would have given its addresses away. */
	int err = ownership_check_detach(cli->pin_dir ? cli->pin_dir : DP_PIN_DIR, error);

	if (err)
		return err;
	dp_addresses_hand_over_and_wait(cli->pin_dir);
	stop_forwarding(cli->pin_dir, cli->run_dir);
	if (firewall_guards_ipv6())
		forwarding6_release();
	err = dataplane_dpdk.detach(cli->pin_dir, cli->run_dir, error);
	return err ? err : firewall_remove(error);
}

static int detach(struct cli *cli)
{
	struct error error = {0};

	if (remove_data_plane(cli, &error))
		return cli_fail(cli, "fairlead: %s", error.message);
	return cli->json ? cli_print_json(json_pack("{sb}", "detached", true)) : 0;
}

static json_t *parse_limit(const char *text, struct error *error)
{
	uint64_t number;

	if (parse_number(text, INT64_MAX, &number))
		return json_integer((json_int_t)number);
	error_set(error, -EINVAL, "it needs a number");
	return NULL;
}

static json_t *parse_size(const char *text, struct error *error)
{
	uint64_t number;

	if (parse_number(text, PAYLOAD_MAX, &number))
		return json_integer((json_int_t)number);
	error_set(error, -EINVAL, "it needs a number up to %d", PAYLOAD_MAX);
	return NULL;
}

static json_t *parse_one_in(const char *text, struct error *error)
{
	uint64_t number;

	if (parse_number(text, ONE_IN_MAX, &number) && number && !(number & (number - 1)))
		return json_integer((json_int_t)number);
	error_set(error, -EINVAL, "it needs a power of two up to %d", ONE_IN_MAX);
	return NULL;
}

static const struct flag_kind limit_kind = {"uint", parse_limit};
static const struct flag_kind size_kind = {"uint", parse_size};
static const struct flag_kind one_in_kind = {"uint", parse_one_in};

const struct flag local_view_limit_flags[] = {{"limit", 0, &limit_kind, "Print at most so many"}, {0}};
static const struct flag trace_flags[] = {
    {"src", 0, &flag_string, "The client's ADDRESS:PORT, or for IPv6 [ADDRESS]:PORT"},
    {"dst", 0, &flag_string, "Its destination: ADDRESS:PORT or NODE:PORT"},
    {"udp", 0, &flag_bool, "A UDP datagram, instead of TCP's SYN"},
    {"mid-flow", 0, &flag_bool, "A later packet of a TCP connection"},
    {"size", 0, &size_kind, "Bytes of payload"},
    {0},
};
static const struct flag watch_flags[] = {
    {"client", 0, &flag_string, "Only this client's packets: ADDRESS[/LENGTH]"},
    {"server", 0, &flag_string, "Only this server's packets: ADDRESS[:PORT]"},
    {"dropped", 0, &flag_bool, "Only the dropped packets"},
    {"one-in", 0, &one_in_kind, "A sample of one packet in so many, a power of two"},
    {"write", 'w', &flag_path, "Write pcapng for tcpdump and Wireshark; - is the standard output"},
    {.more = local_view_limit_flags},
};
const struct flag local_view_old_flags[] = {
    {"service", 0, &flag_string}, {"from", 0, &flag_string}, {"one-in", 0, &one_in_kind},
    {"limit", 0, &limit_kind},    {.more = trace_flags},
};

const struct command local_view_commands[] = {
    {"services", "[SERVICE]", "List the published ports, their forwarding and their usable backends", NULL, local_view_limit_flags,
     0, 1, .on_node = local_view_services, .topic = TOPIC_SHOW, .example = "services", .unused = local_view_old_flags},
    {"backends", "[SERVICE]", "List this node's backends: state, health, weight, connections, traffic", NULL,
     local_view_limit_flags, 0, 1, .on_node = backends, .topic = TOPIC_SHOW, .example = "backends web",
     .unused = local_view_old_flags},
    {"server ls", "[SERVICE]", "List the servers as all directors see them", NULL, local_view_limit_flags, 0, 1, .on_node = servers,
     .topic = TOPIC_SHOW, .details = "In static mode and with --local, this node is the only director that is asked.",
     .example = "server ls web"},
    {"addresses", "[SERVICE]", "List the announced addresses: holders, routes and conflicts", NULL, local_view_limit_flags, 0, 1,
     .on_node = addresses, .topic = TOPIC_SHOW, .example = "addresses", .unused = local_view_old_flags},
    {"flows", "[SERVICE]", "List the connections to servers, and to this node's tasks", NULL, local_view_limit_flags, 0, 1,
     .on_node = flows, .topic = TOPIC_SHOW, .example = "flows web --limit 20", .unused = local_view_old_flags},
    {"doctor", "", "Test this node, and name what costs speed or safety, with its cure", .on_node = doctor, .topic = TOPIC_DIAGNOSE,
     .details = "The exit status is 1 if it finds a fault.", .example = "doctor", .unused = local_view_old_flags},
    {"trace", "", "Explain the forwarding decision for one packet, without sending it", NULL, trace_flags,
     .on_node = local_view_trace, .topic = TOPIC_DIAGNOSE, .example = "trace --src 203.0.113.7:40000 --dst 10.99.0.200:80",
     .unused = local_view_old_flags},
    {"watch", "[SERVICE]", "Show packets and their verdicts, live", NULL, watch_flags, 0, 1, .on_node = watch,
     .topic = TOPIC_DIAGNOSE, .details = "It also sees the packets that XDP hides from tcpdump. Its JSON is one object a line.",
     .example = "watch web --limit 10\n"
		"watch --server 10.99.0.11 --limit 10 -w web.pcapng",
     .unused = local_view_old_flags},
    {"counters", "", "Count packets by verdict", .on_node = counters, .topic = TOPIC_DIAGNOSE, .example = "counters",
     .unused = local_view_old_flags},
    {"usage", "", "Show the used and total capacity of the tables", .on_node = usage, .topic = TOPIC_DIAGNOSE, .example = "usage",
     .unused = local_view_old_flags},
    {"dataplane show", "", "Show the active driver and hook, and the self-test", .on_node = dataplane, .topic = TOPIC_DIAGNOSE,
     .example = "dataplane show", .also = "dataplane", .unused = local_view_old_flags},
    {"detach", "", "Remove the data plane and its flows from this node", .on_node = detach,
     .details = "Stop the daemon first. The node's open connections break, unless a peer takes them over.", .example = "detach",
     .unused = local_view_old_flags},
    {0},
};
