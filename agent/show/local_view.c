// SPDX-License-Identifier: BSD-2-Clause
/* The CLI's view of this node's data plane. It reads what is pinned, so it needs no daemon. */
#include <arpa/inet.h>
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/network/firewall.h"
#include "agent/network/forwarding.h"
#include "agent/network/forwarding6.h"
#include "dataplane/kernel/load/ownership.h"
#include "dataplane/status.h"
#include "agent/show/addresses.h"
#include "agent/show/dial.h"
#include "agent/show/doctor/doctor.h"
#include "agent/show/family.h"
#include "dataplane/version.h"
#include "agent/show/local_view.h"
#include "agent/show/show.h"
#include "agent/show/trace.h"
#include "agent/show/watch/watch.h"
#include "dataplane/addresses.h"
#include "lbtables/packet/lb_packet.h"

const char local_view_usage[] = "Usage: fairlead COMMAND [OPTIONS]\n"
				"\n"
				"  services          published ports: target, return mode, ring generation and checksum\n"
				"  backends          backends and servers: state, health, weight, connections, traffic\n"
				"  addresses         announced addresses: holders, routes and conflicts\n"
				"  counters          packets by verdict\n"
				"  flows             connections of tasks on this node, and connections to servers\n"
				"  dataplane show    the active driver and hook, the self-test, the state of fairlead-dpdk\n"
				"  doctor            test this node, and name what costs speed or safety, with its cure\n"
				"  usage             used and total capacity of the tables\n"
				"  trace             explain the forwarding decision for one packet:\n"
				"                    --src ADDRESS:PORT --dst NODE|ADDRESS:PORT [--udp] [--mid-flow]\n"
				"                    [--size PAYLOAD]; an IPv6 address is written as [ADDRESS]:PORT\n"
				"                    or for a task's connection: --from TASK --dst NAME|ADDRESS:PORT\n"
				"  names [TASK]      DNS records that all tasks, or one, can resolve\n"
				"  watch             packets and their verdicts, live: [--client ADDRESS[/LENGTH]]\n"
				"                    [--server ADDRESS[:PORT]] [--dropped] [--one-in N] (a power of two)\n"
				"                    [-w FILE|-] writes pcapng, for tcpdump and Wireshark\n"
				"  reload            static mode: check the mesh file and apply it\n"
				"  detach            detach the data plane from this node\n"
				"\n"
				"      --service NAME    services, backends, flows, watch: show only this service\n"
				"      --limit N         flows, watch: print at most N entries\n"
				"      --json            services, backends, counters, flows, dataplane, names,\n"
				"                        addresses, doctor, trace --from: print JSON\n"
				"      --pin-dir DIR     directory of the pinned BPF objects (default: " DP_PIN_DIR ")\n"
				"      --run-dir DIR     runtime directory of the daemon (default: /run/fairlead)\n"
				"      --version, --help\n";

enum { NAME_SIZE = 256 }; /* of DNS, with its end */

struct options {
	const char *pin_dir, *run_dir, *src, *dst, *from, *task;
	struct show show;
	struct watch_options watch;
	uint16_t size;
	bool udp, mid_flow;
};

static const struct local_view_program *program;

static int complain(const char *what, const char *about)
{
	fprintf(stderr, "%s: %s%s\nSee '%s --help'.\n", program->name, what, about, program->name);
	return 2;
}

static bool parse_number(const char *text, uint64_t max, uint64_t *out)
{
	char *end;

	errno = 0;
	*out = strtoull(text, &end, 10);
	return !errno && end != text && !*end && *text != '-' && *out <= max;
}

static bool split_port(const char *text, char host[NAME_SIZE], uint16_t *port_be)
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

	if (!split_port(text, host, port_be))
		return false;
	last = host + strlen(host) - 1;
	if (is_bracketed(host) && *last == ']') {
		*last = 0;
		return ip_address_parse(host + 1, address) && ip_address_is6(*address);
	}
	*address = node_address(s, host, ipv6);
	return ip_address_is_set(*address) || (!strchr(host, ':') && ip_address_parse(host, address));
}

static int run_about_tasks(const char *command, const struct options *o)
{
	char host[NAME_SIZE];
	struct dial d = {.task = o->from, .host = host, .payload = o->size, .udp = o->udp};

	if (!program->task_view)
		return complain("names and trace --from are about a cluster's tasks; use the command fairlead", "");
	if (!strcmp(command, "names"))
		return program->task_view(&o->show, o->run_dir, o->task, NULL);
	if (!split_port(o->dst, host, &d.port_be))
		return complain("trace --from needs --dst NAME:PORT or ADDRESS:PORT, not ",
				o->dst ? o->dst : "nothing");
	return program->task_view(&o->show, o->run_dir, NULL, &d);
}

static int refuse_endpoint(const struct show *s, const char *form, const char *text)
{
	char host[NAME_SIZE];
	uint16_t port_be;

	if (split_port(text, host, &port_be) && names_vtep_of_node(s->names, host))
		return complain("the tables have no address in the packet's family for the node ", host);
	if (text && strchr(text, ':') != strrchr(text, ':'))
		return complain("trace needs an IPv6 address as [ADDRESS]:PORT, not ", text);
	return complain(form, text ? text : "nothing");
}

static int trace(const struct options *o)
{
	struct trace t = {.protocol = o->udp ? LB_PROTO_UDP : LB_PROTO_TCP,
			  .tcp_flags = o->mid_flow ? LB_TCP_ACK : LB_TCP_SYN,
			  .payload = o->size,
			  .ipv6 = is_bracketed(o->src) || is_bracketed(o->dst)};
	struct ip_address source, destination;

	if (!parse_endpoint(&o->show, o->src, t.ipv6, &source, &t.sport_be))
		return refuse_endpoint(&o->show, "trace needs --src ADDRESS:PORT, not ", o->src);
	if (!parse_endpoint(&o->show, o->dst, t.ipv6, &destination, &t.dport_be))
		return refuse_endpoint(&o->show, "trace needs --dst NODE:PORT or ADDRESS:PORT, not ", o->dst);
	if (ip_address_is6(source) != ip_address_is6(destination))
		return complain("trace needs --src and --dst of one family, both IPv4 or both IPv6", "");
	t.saddr_be = ip_address_to4(source).s_addr;
	t.daddr_be = ip_address_to4(destination).s_addr;
	t.saddr6 = ip_address_to6(source);
	t.daddr6 = ip_address_to6(destination);
	return trace_packet(&o->show, &t);
}

static int run(const char *command, struct options *o)
{
	if (!strcmp(command, "services"))
		return show_services(&o->show);
	if (!strcmp(command, "backends"))
		return show_backends(&o->show);
	if (!strcmp(command, "addresses"))
		return show_addresses(&o->show, o->pin_dir);
	if (!strcmp(command, "counters"))
		return show_counters(&o->show);
	if (!strcmp(command, "flows"))
		return show_flows(&o->show);
	if (!strcmp(command, "dataplane"))
		return show_dataplane(&o->show);
	if (!strcmp(command, "usage"))
		return show_usage(&o->show);
	if (!strcmp(command, "watch"))
		return show_watch(&o->show, &o->watch);
	return o->from || !strcmp(command, "names") ? run_about_tasks(command, o) : trace(o);
}

bool local_view_is_command(const char *command)
{
	static const char *const all[] = {"services", "backends", "counters",  "flows",  "usage",
					  "watch",    "trace",    "dataplane", "detach", "names",
					  "doctor",   "addresses"};

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		if (!strcmp(command, all[i]))
			return true;
	return false;
}

static int open_and_run(const char *command, struct options *o)
{
	struct error error = {0};
	int code = 1;

	if (dp_view_open(o->pin_dir, o->run_dir, &o->show.view, &error)) {
		fprintf(stderr, "fairlead: %s\n", error.message);
		return 1;
	}
	o->show.pin_dir = o->pin_dir;
	o->show.tables = dp_view_tables(o->show.view);
	o->show.names = names_load(o->run_dir);
	if (o->show.names && !server_list_read(&o->show.servers, o->show.view, o->show.names, o->run_dir))
		code = run(command, o);
	else
		fputs("fairlead: out of memory\n", stderr);
	server_list_free(&o->show.servers);
	names_free(o->show.names);
	dp_view_close(o->show.view);
	return code;
}

/* 0, or the exit code. */
static int parse_option(struct options *o, int option)
{
	uint64_t number = 0;

	switch (option) {
	case 'p':
		o->pin_dir = optarg;
		return 0;
	case 'r':
		o->run_dir = optarg;
		return 0;
	case 's':
		o->src = optarg;
		return 0;
	case 'd':
		o->dst = optarg;
		return 0;
	case 't':
		o->from = optarg;
		return 0;
	case 'f':
		o->show.filter = optarg;
		return 0;
	case 'c':
		o->watch.client = optarg;
		return 0;
	case 'S':
		o->watch.server = optarg;
		return 0;
	case 'D':
		o->watch.only_dropped = true;
		return 0;
	case 'w':
		o->watch.file = optarg;
		return 0;
	case 'j':
		o->show.json = true;
		return 0;
	case 'u':
		o->udp = true;
		return 0;
	case 'm':
		o->mid_flow = true;
		return 0;
	case 'l':
		if (!parse_number(optarg, UINT64_MAX, &o->show.limit))
			return complain("--limit needs a number, not ", optarg);
		return 0;
	case 'z':
		if (!parse_number(optarg, 65000, &number))
			return complain("--size needs a number up to 65000, not ", optarg);
		o->size = (uint16_t)number;
		return 0;
	case 'o':
		if (!parse_number(optarg, 1 << 20, &number) || !number || number & (number - 1))
			return complain("--one-in needs a power of two, not ", optarg);
		o->watch.one_in = (uint32_t)number;
		return 0;
	default:
		return 2;
	}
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

static int detach(const struct options *o, struct error *error)
{
	/* The driver asks too, but by then the node would have given its addresses away. */
	int err = ownership_check_detach(o->pin_dir ? o->pin_dir : DP_PIN_DIR, error);

	if (err)
		return err;
	dp_addresses_hand_over_and_wait(o->pin_dir);
	stop_forwarding(o->pin_dir, o->run_dir);
	if (firewall_guards_ipv6())
		forwarding6_release();
	err = dataplane_dpdk.detach(o->pin_dir, o->run_dir, error);
	return err ? err : firewall_remove(error);
}

static bool has_watch_options(const struct watch_options *o)
{
	return o->client || o->server || o->only_dropped || o->file;
}

int local_view_run(const struct local_view_program *caller, int argc, char **argv)
{
	static const struct option options[] = {
	    {"pin-dir", required_argument, NULL, 'p'},
	    {"run-dir", required_argument, NULL, 'r'},
	    {"src", required_argument, NULL, 's'},
	    {"dst", required_argument, NULL, 'd'},
	    {"service", required_argument, NULL, 'f'},
	    {"json", no_argument, NULL, 'j'},
	    {"udp", no_argument, NULL, 'u'},
	    {"mid-flow", no_argument, NULL, 'm'},
	    {"limit", required_argument, NULL, 'l'},
	    {"size", required_argument, NULL, 'z'},
	    {"one-in", required_argument, NULL, 'o'},
	    {"client", required_argument, NULL, 'c'},
	    {"server", required_argument, NULL, 'S'},
	    {"dropped", no_argument, NULL, 'D'},
	    {"write", required_argument, NULL, 'w'},
	    {"version", no_argument, NULL, 'v'},
	    {"from", required_argument, NULL, 't'},
	    {"help", no_argument, NULL, 'h'},
	    {0},
	};
	struct options o = {.run_dir = "/run/fairlead", .watch.one_in = 1};
	struct error error = {0};
	int option, code;

	program = caller;
	while ((option = getopt_long(argc, argv, "w:", options, NULL)) != -1) {
		if (option == 'v') {
			printf("%s %s\n", program->name, build_version);
			return 0;
		}
		if (option == 'h') {
			fputs(program->usage, stdout);
			return 0;
		}
		code = parse_option(&o, option);
		if (code)
			return code;
	}
	if (optind == argc - 2 && !strcmp(argv[optind], "dataplane") &&
	    !strcmp(argv[optind + 1], "show"))
		argc--; /* the only thing to do with it */
	if (optind == argc - 2 && !strcmp(argv[optind], "names"))
		o.task = argv[--argc];
	if (optind != argc - 1)
		return complain(optind < argc ? "too many arguments: " : "which command?",
				optind < argc ? argv[optind + 1] : "");
	if (has_watch_options(&o.watch) && strcmp(argv[optind], "watch") != 0)
		return complain("--client, --server, --dropped and -w are options of watch, not of ", argv[optind]);
	if (!strcmp(argv[optind], "detach")) {
		if (!detach(&o, &error))
			return 0;
		fprintf(stderr, "fairlead: %s\n", error.message);
		return 1;
	}
	if (!strcmp(argv[optind], "doctor"))
		return doctor_main(o.pin_dir, o.run_dir, o.show.json);
	if (!local_view_is_command(argv[optind]))
		return complain("unknown command: ", argv[optind]);
	return open_and_run(argv[optind], &o);
}
