// SPDX-License-Identifier: BSD-2-Clause
#include "perf/connections/plan.h"

#include <arpa/inet.h>
#include <errno.h>
#include <getopt.h>
#include <netinet/ether.h>
#include <sched.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "perf/packet_world.h"

enum {
	ROUNDS = 11,
	WARM_TICKS = 72, /* the first TIME-WAITs have ended and been swept */
	PEER_FLOWS = 2200000,
	COUNT_MAX = 1 << 24,
};

/* The options that take effect once all are known. */
struct given {
	const char *only, *sides;
	uint32_t rate, servers, open, flows, port, cpu;
};

void plan_usage(FILE *to)
{
	fprintf(
	    to,
	    "usage: fairlead-bench connections [options]\n"
	    "  --only NAME,...   cases (default: all; over links, short connections)\n"
	    "  --sides SIDE,...  xdp, tc, dpdk or peer; ratios are to the first (default: xdp,tc, after peer if there is one).\n"
	    "                    SIDE+two runs on two cores, and SIDE+cluster as the holder among three nodes\n"
	    "  --rounds N        measured rounds (default: %d)\n"
	    "  --warm N          ticks of 1.07 s before them (default: %d)\n"
	    "  --rate N          connections or exchanges a second, in place of the case's\n"
	    "  --servers N       servers, in place of the case's\n"
	    "  --open N          open connections, in the cases that have them\n"
	    "  --flows N         the node's limits.flows\n"
	    "  --cpu N           CPU to run on (default: the last)\n"
	    "  --json FILE       also write the results as JSON\n"
	    "  --paced           play a round of each CASE/SIDE that the input names, for `fairlead-bench versus`\n"
	    "  --peer FILE.o        another balancer's XDP program, which serves TCP at 192.0.2.1:8000\n"
	    "  --peer-program NAME  program in that file (default: the first)\n"
	    "  --peer-maps FOLDER   its maps: MAP.json, as `bpftool -j map dump` writes it\n"
	    "  --peer-flows N       SYNs that fill its table before short connections (default: %d)\n"
	    "  --link NAME,INTERFACE,MAC[,INTERFACE,MAC]\n"
	    "                    in place of --sides, and repeatable: any balancer, in real time. Name our interface and the\n"
	    "                    balancer's MAC on the clients' link, then on the servers' link if that is another\n"
	    "  --live            send over the links as XDP_TX does, and not by a packet socket\n"
	    "  --address ADDRESS, --port N  the service behind the links (default: 192.0.2.1, 8000)\n"
	    "cases:",
	    ROUNDS, WARM_TICKS, PEER_FLOWS);
	for (uint32_t i = 0; i < CASE_COUNT; i++)
		fprintf(to, " %s", bench_cases[i].name);
	fputc('\n', to);
}

static int parse_number(const char *name, uint32_t least, uint32_t most, uint32_t *out, struct error *error)
{
	char *end;
	const unsigned long number = strtoul(optarg, &end, 10);

	if (end == optarg || *end || number < least || number > most)
		return error_set(error, -EINVAL, "--%s %s: give a number from %u to %u", name, optarg, least, most);
	*out = (uint32_t)number;
	return 0;
}

static int parse_address(struct in6_addr *address, struct error *error)
{
	if (inet_pton(AF_INET6, optarg, address) == 1)
		return 0;
	*address = address_mapped(0);
	if (inet_pton(AF_INET, optarg, &address->s6_addr32[3]) == 1)
		return 0;
	return error_set(error, -EINVAL, "--address %s: give an IPv4 or IPv6 address", optarg);
}

static int add_side(struct plan *plan, const struct side_plan *side, struct error *error)
{
	if (plan->side_count == PLAN_SIDES_MAX)
		return error_set(error, -EINVAL, "%s: a run has at most %d sides", side->name, PLAN_SIDES_MAX);
	plan->sides[plan->side_count++] = *side;
	return 0;
}

static bool parse_link_end(char **rest, struct link_end *end)
{
	const char *interface = strsep(rest, ",");
	const char *mac = strsep(rest, ",");

	if (!mac || strlen(interface) >= sizeof(end->interface))
		return false;
	snprintf(end->interface, sizeof(end->interface), "%s", interface);
	return ether_aton_r(mac, (struct ether_addr *)end->mac) != NULL;
}

static int parse_link(struct plan *plan, struct error *error)
{
	struct side_plan side = {.kind = SIDE_LINK};
	char *rest = strdupa(optarg);
	bool is_valid;

	snprintf(side.name, sizeof(side.name), "%s", strsep(&rest, ","));
	is_valid = parse_link_end(&rest, &side.clients);
	side.servers = side.clients;
	if (is_valid && rest)
		is_valid = parse_link_end(&rest, &side.servers);
	if (!is_valid || rest)
		return error_set(error, -EINVAL, "--link %s: give NAME,INTERFACE,MAC or NAME,INTERFACE,MAC,INTERFACE,MAC", optarg);
	return add_side(plan, &side, error);
}

static int parse_side(struct plan *plan, char *rest, struct error *error)
{
	static const char *const kinds[] = {[SIDE_XDP] = "xdp", [SIDE_TC] = "tc", [SIDE_DPDK] = "dpdk", [SIDE_PEER] = "peer"};
	struct side_plan side = {0};
	const char *word;

	snprintf(side.name, sizeof(side.name), "%s", rest);
	word = strsep(&rest, "+");
	while (side.kind < SIDE_LINK && strcmp(word, kinds[side.kind]) != 0)
		side.kind++;
	if (side.kind == SIDE_LINK)
		return error_set(error, -EINVAL, "--sides: no side \"%s\"; give xdp, tc, dpdk or peer", word);
	while ((word = strsep(&rest, "+"))) {
		if (!strcmp(word, "two"))
			side.has_two_cores = true;
		else if (!strcmp(word, "cluster") && side.kind != SIDE_PEER)
			side.is_cluster = true;
		else
			return error_set(error, -EINVAL, "--sides %s: a side takes +two, and Fairlead's also +cluster", side.name);
	}
	if (side.kind == SIDE_PEER && !plan->peer.file)
		return error_set(error, -EINVAL, "--sides %s: name its program with --peer", side.name);
	if (side.has_two_cores && plan->second_cpu < 0)
		return error_set(error, -EINVAL, "--sides %s: this process may use only one CPU", side.name);
	return add_side(plan, &side, error);
}

static int choose_sides(struct plan *plan, const char *list, struct error *error)
{
	int err = 0;

	if (plan->side_count && (list || plan->peer.file || plan->is_paced))
		return error_set(error, -EINVAL, "--link excludes --sides, --peer and --paced; make two runs");
	if (plan->side_count)
		return 0;
	if (!list)
		list = plan->peer.file ? "peer,xdp,tc" : "xdp,tc";
	for (char *rest = strdupa(list); rest && !err;)
		err = parse_side(plan, strsep(&rest, ","), error);
	return err;
}

static void add_case(struct plan *plan, struct bench_case c, const struct given *given)
{
	if (given->rate && !c.compares_flights)
		c.rate = given->rate;
	if (given->servers)
		c.servers = given->servers;
	if (given->open && c.open)
		c.open = given->open;
	if (given->flows)
		c.flows = given->flows;
	if (plan_has(plan, SIDE_LINK) && !c.open) /* the balancer has servers of its own */
		c.name = "short";
	plan->cases[plan->case_count++] = c;
}

static int choose_cases(struct plan *plan, const struct given *given, struct error *error)
{
	char *rest = given->only ? strdupa(given->only) : NULL;
	bool is_named[CASE_COUNT] = {0};

	while (rest) {
		const char *name = strsep(&rest, ",");
		uint32_t i = 0;

		while (i < CASE_COUNT && strcmp(name, bench_cases[i].name) != 0)
			i++;
		if (i == CASE_COUNT)
			return error_set(error, -EINVAL, "--only: no case \"%s\"; --help lists them", name);
		is_named[i] = true;
	}
	for (uint32_t i = 0; i < CASE_COUNT; i++) {
		struct side_plan sides[2 * PLAN_SIDES_MAX];
		const bool has_sides = plan_sides(plan, &bench_cases[i], sides) > 0;

		if (is_named[i] && !has_sides)
			return error_set(error, -EINVAL, "--only %s: this case needs the side xdp or tc", bench_cases[i].name);
		if (has_sides && (is_named[i] || !given->only))
			add_case(plan, bench_cases[i], given);
	}
	return 0;
}

static int choose_cpus(struct plan *plan, uint32_t wanted, struct error *error)
{
	cpu_set_t allowed;

	CPU_ZERO(&allowed);
	sched_getaffinity(0, sizeof(allowed), &allowed);
	for (uint32_t cpu = CPU_SETSIZE; cpu--;) {
		if (!CPU_ISSET(cpu, &allowed))
			continue;
		if (plan->cpu < 0 && (cpu == wanted || wanted == CPU_SETSIZE))
			plan->cpu = (int)cpu;
		else
			plan->second_cpu = (int)cpu; /* the first, which is not the last one's other thread */
	}
	return plan->cpu < 0 ? error_set(error, -EINVAL, "--cpu %u: this process may not use that CPU", wanted) : 0;
}

static int parse_option(int letter, const char *name, struct plan *plan, struct given *given, struct error *error)
{
	switch (letter) {
	case 'n':
		return parse_number(name, 1, PLAN_ROUNDS_MAX, &plan->rounds, error);
	case 'w':
		return parse_number(name, 1, UINT16_MAX, &plan->warm_ticks, error);
	case 'r':
		return parse_number(name, 1, COUNT_MAX, &given->rate, error);
	case 's':
		return parse_number(name, 1, PLAN_SERVERS_MAX, &given->servers, error);
	case 'O':
		return parse_number(name, 1, COUNT_MAX, &given->open, error);
	case 'f':
		return parse_number(name, 1, COUNT_MAX, &given->flows, error);
	case 'c':
		return parse_number(name, 0, CPU_SETSIZE - 1, &given->cpu, error);
	case 'F':
		return parse_number(name, 0, COUNT_MAX, &plan->peer_flows, error);
	case 't':
		return parse_number(name, 1, UINT16_MAX, &given->port, error);
	case 'A':
		return parse_address(&plan->service.address, error);
	case 'l':
		return parse_link(plan, error);
	case 'o':
		given->only = optarg;
		return 0;
	case 'S':
		given->sides = optarg;
		return 0;
	case 'j':
		plan->json = optarg;
		return 0;
	case 'a':
		plan->is_paced = true;
		return 0;
	case 'L':
		plan->is_live = true;
		return 0;
	case 'P':
		plan->peer.file = optarg;
		return 0;
	case 'p':
		plan->peer.program = optarg;
		return 0;
	case 'M':
		plan->peer.maps = optarg;
		return 0;
	default:
		return -EINVAL;
	}
}

int plan_parse(int argc, char **argv, struct plan *plan, struct error *error)
{
	static const struct option options[] = {
	    {"rounds", required_argument, NULL, 'n'},
	    {"warm", required_argument, NULL, 'w'},
	    {"rate", required_argument, NULL, 'r'},
	    {"servers", required_argument, NULL, 's'},
	    {"open", required_argument, NULL, 'O'},
	    {"flows", required_argument, NULL, 'f'},
	    {"cpu", required_argument, NULL, 'c'},
	    {"peer-flows", required_argument, NULL, 'F'},
	    {"port", required_argument, NULL, 't'},
	    {"address", required_argument, NULL, 'A'},
	    {"link", required_argument, NULL, 'l'},
	    {"only", required_argument, NULL, 'o'},
	    {"sides", required_argument, NULL, 'S'},
	    {"json", required_argument, NULL, 'j'},
	    {"paced", no_argument, NULL, 'a'},
	    {"peer", required_argument, NULL, 'P'},
	    {"peer-program", required_argument, NULL, 'p'},
	    {"peer-maps", required_argument, NULL, 'M'},
	    {"live", no_argument, NULL, 'L'},
	    {"help", no_argument, NULL, 'h'},
	    {0},
	};
	struct given given = {.port = PLAN_PORT, .cpu = CPU_SETSIZE};
	int err = 0, letter, index = 0;

	*plan = (struct plan){.rounds = ROUNDS, .warm_ticks = WARM_TICKS, .cpu = -1, .second_cpu = -1, .peer_flows = PEER_FLOWS};
	plan->service.address = address_mapped(OWN);
	while (!err && (letter = getopt_long(argc, argv, "", options, &index)) != -1)
		err = parse_option(letter, options[index].name, plan, &given, error);
	if (err || optind != argc)
		return -EINVAL;
	plan->service.port = (uint16_t)given.port;
	if (plan_has(plan, SIDE_LINK) && !given.only)
		given.only = bench_cases[0].name;
	err = choose_cpus(plan, given.cpu, error);
	if (!err)
		err = choose_sides(plan, given.sides, error);
	if (!err)
		err = choose_cases(plan, &given, error);
	return err;
}

bool plan_has(const struct plan *plan, enum side_kind kind)
{
	for (uint32_t i = 0; i < plan->side_count; i++)
		if (plan->sides[i].kind == kind)
			return true;
	return false;
}

uint32_t plan_sides(const struct plan *plan, const struct bench_case *c, struct side_plan out[2 * PLAN_SIDES_MAX])
{
	uint32_t count = 0;

	for (const struct side_plan *side = plan->sides; side < plan->sides + plan->side_count; side++) {
		if (c->compares_families && side->kind != SIDE_XDP && side->kind != SIDE_TC)
			continue;
		out[count++] = *side;
		if (!c->compares_families)
			continue;
		out[count] = *side;
		out[count].is_ipv6 = true;
		snprintf(out[count].name, sizeof(out->name), "%.40s+ipv6", side->name);
		count++;
	}
	return count;
}
