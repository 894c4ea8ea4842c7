/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/keepalived/keepalived.h"

#include <string.h>
#include <strings.h>

#include "agent/import/keepalived/checker.h"
#include "agent/import/keepalived/group.h"
#include "agent/import/keepalived/vrrp.h"

/* Keywords of the top level that have nothing to do with virtual servers. */
#define NOT_LVS                                                                                    \
	"global_defs vrrp_instance vrrp_sync_group vrrp_script vrrp_track_process "                \
	"vrrp_track_file track_file track_group garp_group static_ipaddress static_routes "        \
	"static_rules bfd_instance linkbeat_interfaces linkbeat_use_polling use_pid_dir instance " \
	"interface_up_down_delays net_namespace net_namespace_ipvs namespace_with_ipsets "         \
	"child_wait_time include_check"

struct reader {
	struct job *job;
	struct rules *rules;
	json_t *groups;                      /* see group.h */
	const struct statement *script_user; /* of global_defs, or NULL */
	const struct statement *root;
};

/* What a virtual server hands down to its real servers, and these may change. */
struct inherited {
	struct rule_forward forward;
	uint32_t weight;
	struct checker_settings checker;
};

/* NAT | DR | TUN [type ipip|gue|gre] [port NUMBER] [nocsum|csum|remcsum] */
static void read_method(struct job *job, const struct statement *line, struct rule_forward *to)
{
	const char *type = NULL, *port = NULL, *method = line->words[1];
	bool checksum = false;

	if (!statement_takes(job, line, 1, method && !strcmp(method, "TUN") ? 6 : 1))
		return;
	if (text_among(method, "NAT DR FNAT FULLNAT")) {
		*to = (struct rule_forward){*method == 'N' ? RULE_NAT : *method == 'F' ? RULE_FULLNAT : RULE_DR, 0};
		return;
	}
	if (strcmp(method, "TUN")) {
		job_error(job, line->place, "%s: \"%.60s\" is not valid; use NAT, DR or TUN, in capitals", line->words[0], method);
		return;
	}
	for (const char *const *word = line->words + 2; *word; word++) {
		if (!strcmp(*word, "type") && word[1])
			type = *++word;
		else if (!strcmp(*word, "port") && word[1])
			port = *++word;
		else if (text_among(*word, "nocsum csum remcsum"))
			checksum = **word != 'n';
		else
			job_error(job, line->place, "\"%.60s\" is not valid; write TUN, or TUN type gue port NUMBER", *word);
	}
	rules_tunnel(job, line->place, type, port, checksum, to);
}

/* The keywords that virtual_server and real_server share. False: it is none of them. */
static bool read_inherited(struct job *job, const struct statement *line, struct inherited *to)
{
	if (statement_is(line, "lb_kind lvs_method"))
		read_method(job, line, &to->forward);
	else if (statement_is(line, "weight"))
		statement_number(job, line, 0, RULES_WEIGHT_MAX, &to->weight);
	else if (statement_is(line, "smtp_alert")) {
		if (statement_switch(job, line))
			job_note(job, line->place, "Fairlead sends no mail; alert on the metrics");
	} else if (!statement_is(line, "snmp_name inhibit_on_failure"))
		return checker_setting(job, line, &to->checker);
	return true;
}

static bool read_endpoint(struct job *job, const struct statement *line, struct rule_endpoint *at)
{
	return rules_address(job, line->place, line->words[1], &at->address) &&
	       (!line->words[2] || rules_port(job, line->place, line->words[2], &at->port));
}

static void read_real_server(struct job *job, const struct statement *block, struct inherited settings, struct rule_server **list)
{
	struct rule_server server = {.place = block->place};
	const bool valid = statement_opens(job, block, 1, 2) && read_endpoint(job, block, &server.at);
	uint32_t lower = 0;

	STATEMENTS_FOR_EACH (line, block) {
		if (statement_is(line, "uthreshold"))
			statement_number(job, line, 0, INT32_MAX, &server.max_connections);
		else if (statement_is(line, "lthreshold")) {
			if (statement_number(job, line, 0, INT32_MAX, &lower) && lower)
				rules_refuse(job, line->place, RULE_LOWER_THRESHOLD);
		} else if (!checker_is(line) && !statement_is(line, "notify_up notify_down") &&
			   !read_inherited(job, line, &settings))
			statement_unknown(job, line, block);
	}
	server.forward = settings.forward;
	server.weight = settings.weight;
	server.check = checker_read(job, block, server.at, &settings.checker);
	if (valid)
		rules_add_server(job, list, &server);
}

/* The keywords of IPVS's own options. False: it is none of them. */
static bool read_option(struct job *job, const struct statement *line, uint8_t families, struct rule_options *to)
{
	const char *value = line->words[1];

	if (statement_is(line, "lb_algo lvs_sched")) {
		if (statement_takes(job, line, 1, 1))
			rules_scheduler(job, line->place, value, to);
	} else if (statement_is(line, "sh-port sh-fallback mh-port mh-fallback flag-1 flag-2 flag-3")) {
		if (statement_takes(job, line, 0, 0))
			rules_scheduler_flag(job, line->place, line->words[0], to);
	} else if (statement_is(line, "persistence_timeout")) {
		if (statement_takes(job, line, 0, 1))
			rules_persistence(job, line->place, value, to);
	} else if (statement_is(line, "persistence_granularity")) {
		if (statement_takes(job, line, 1, 1) && rules_netmask(job, line->place, value, families, to))
			to->persistence_s = to->persistence_s ?: RULES_PERSISTENCE_DEFAULT_S;
	} else if (statement_is(line, "ops")) {
		to->one_packet = statement_takes(job, line, 0, 0);
	} else if (statement_is(line, "persistence_engine")) {
		rules_refuse(job, line->place, RULE_ENGINE);
	} else {
		return false;
	}
	return true;
}

/* The keywords of a virtual server that leave no trace in the mesh file. */
static bool read_unused(struct job *job, const struct statement *line)
{
	if (statement_is(line, "omega")) {
		job_note(job, line->place, "omega is left out: no command runs when the daemon stops, because forwarding goes on");
	} else if (statement_is(line, "nat_mask net_mask")) {
		job_note(job, line->place, "%s is left out: keepalived ignores it too", line->words[0]);
	} else if (statement_is(line, "ha_suspend")) {
		job_note(job, line->place, "ha_suspend is left out: standby nodes check servers too");
	} else {
		return statement_is(line, "hashed sorry_server_inhibit");
	}
	return true;
}

static void read_protocol(struct job *job, const struct statement *block, const struct statement *line,
			  struct rule_service *service)
{
	if (!line) {
		job_error(job, block->place,
			  "no protocol is given, and keepalived 2 then assumes UDP; add \"protocol "
			  "TCP\" or \"protocol UDP\"");
	} else if (statement_takes(job, line, 1, 1)) {
		service->udp = !strcasecmp(line->words[1], "UDP");
		if (!strcasecmp(line->words[1], "SCTP"))
			rules_refuse(job, line->place, RULE_SCTP);
		else if (!service->udp && strcasecmp(line->words[1], "TCP"))
			job_error(job, line->place, "protocol: \"%.60s\" is not valid; use TCP or UDP", line->words[1]);
	}
}

/* Settings come first, because they apply to the servers above them too. */
static void read_servers(struct job *job, const struct statement *block, const struct inherited *settings,
			 struct rule_server **list)
{
	struct rule_server sorry = {.forward = settings->forward, .weight = 1, .backup = true};

	STATEMENTS_FOR_EACH (line, block) {
		if (statement_is(line, "real_server"))
			read_real_server(job, line, *settings, list);
		else if (statement_is(line, "sorry_server_lvs_method"))
			read_method(job, line, &sorry.forward);
		else if (statement_is(line, "sorry_server") && sorry.place.file)
			job_error(job, line->place, "a second sorry_server; keep one");
		else if (statement_is(line, "sorry_server") && statement_takes(job, line, 1, 2) &&
			 read_endpoint(job, line, &sorry.at))
			sorry.place = line->place;
	}
	if (sorry.place.file)
		rules_add_server(job, list, &sorry);
}

/* BALANCING_IPV* of a virtual server's addresses; 0: it has none. */
static uint8_t families_of(const struct reader *reader, const struct statement *block)
{
	struct ip_address address;

	if (!strcmp(block->words[1], "group"))
		return keepalived_group_families(reader->groups, block->words[2] ?: "");
	if (!ip_address_parse(block->words[1], &address))
		return 0;
	return ip_address_is6(address) ? BALANCING_IPV6 : BALANCING_IPV4;
}

/* The addresses decide the family, so ip_family only has to agree. */
static void check_family(struct job *job, const struct statement *line, uint8_t families)
{
	const char *name = line->words[1];

	if (!statement_takes(job, line, 1, 1))
		return;
	if (!text_among(name, "inet inet6"))
		job_error(job, line->place, "ip_family: \"%.60s\" is not valid; use inet or inet6", name);
	else if (families & (strcmp(name, "inet") ? BALANCING_IPV4 : BALANCING_IPV6))
		job_error(job, line->place, "ip_family %s contradicts the virtual server's address; remove the line", name);
}

static void read_virtual_server(const struct reader *reader, const struct statement *block)
{
	struct inherited settings = {.weight = 1, .checker = checker_defaults(block->place, reader->script_user)};
	struct rule_service service = {.place = block->place, .address_count = 1};
	const struct statement *protocol = NULL;
	struct job *job = reader->job;
	struct rule_endpoint at = {0};
	uint8_t families;

	if (!statement_opens(job, block, 1, 2))
		return;
	families = families_of(reader, block);
	STATEMENTS_FOR_EACH (line, block) {
		if (statement_is(line, "protocol"))
			protocol = line;
		else if (statement_is(line, "ip_family"))
			check_family(job, line, families);
		else if (statement_is(line, "laddr_group_name"))
			service.sources = keepalived_group_sources(job, reader->root, line);
		else if (!statement_is(line, "real_server sorry_server sorry_server_lvs_method") &&
			 !statement_is(line, "quorum hysteresis quorum_up quorum_down") &&
			 !read_option(job, line, families, &service.options) && !read_unused(job, line) &&
			 !read_inherited(job, line, &settings))
			statement_unknown(job, line, block);
	}
	read_servers(job, block, &settings, &service.servers);
	service.quorum = checker_read_quorum(job, block, &settings.checker, service.servers ? service.servers->check : NULL);
	if (!strcmp(block->words[1], "fwmark")) {
		rules_refuse(job, block->place, RULE_FWMARK);
		return;
	}
	read_protocol(job, block, protocol, &service);
	if (!strcmp(block->words[1], "group")) {
		keepalived_group_add(reader->rules, reader->groups, block->words[2] ?: "", &service);
	} else if (read_endpoint(job, block, &at)) {
		service.addresses[0] = at.address;
		service.port = at.port;
		rules_add(reader->rules, &service);
	}
}

/* lvs_timeouts [tcp SECONDS] [tcpfin SECONDS] [udp SECONDS] */
static void read_timeouts(struct rules *rules, const struct statement *line)
{
	rules->timeouts_place = line->place;
	for (size_t i = 1; i < line->count; i += 2) {
		const char *name = line->words[i];

		if (text_among(name, "tcp udp"))
			rules_number(rules->job, line->place, name, line->words[i + 1] ?: "", 0, INT32_MAX,
				     *name == 't' ? &rules->tcp_timeout_s : &rules->udp_timeout_s);
		else if (!strcmp(name, "tcpfin"))
			job_note(rules->job, line->place, "the timeout after a FIN is fixed in Fairlead");
		else
			job_error(rules->job, line->place, "lvs_timeouts: \"%.60s\" is not valid; use tcp, tcpfin or udp", name);
	}
}

/* A misplaced brace must not hide a virtual server. */
static void refuse_hidden(struct job *job, const struct statement *block)
{
	STATEMENTS_FOR_EACH (line, block) {
		if (statement_is(line, "virtual_server virtual_server_group real_server"))
			job_error(job, line->place, "%s is inside %.60s; add the } that is missing before it", line->words[0],
				  block->words[0]);
		else
			refuse_hidden(job, line);
	}
}

static void read_other(struct reader *reader, const struct statement *block)
{
	if (!statement_is(block, "vrrp_instance vrrp_sync_group"))
		job_note(reader->job, block->place, "%s stays with keepalived", block->words[0]);
	refuse_hidden(reader->job, block);
	if (!statement_is(block, "global_defs"))
		return;
	STATEMENTS_FOR_EACH (line, block) {
		if (statement_is(line, "lvs_timeouts"))
			read_timeouts(reader->rules, line);
		else if (statement_is(line, "script_user"))
			reader->script_user = line;
		else if (statement_is(line, "lvs_sync_daemon"))
			reader->rules->peers_place = line->place;
		else if (statement_is(line, "notification_email smtp_alert smtp_alert_checker notify_fifo notify_fifo_script "
					    "lvs_notify_fifo lvs_notify_fifo_script enable_snmp_checker enable_traps"))
			job_note(reader->job, line->place,
				 "%s no longer reports on the servers; alert on the metrics, or use \"notify_down\"",
				 line->words[0]);
	}
}

static void read_ssl(struct job *job, const struct statement *block)
{
	if (block->children)
		job_error(job, block->place,
			  "SSL: checks have no client certificate or CA of their own; remove the "
			  "block, or run curl from a MISC_CHECK");
}

void keepalived_read(struct text *text, const struct import_input *input, struct rules *rules)
{
	const struct statement *root = keepalived_tree(text, input);
	struct reader reader = {text->job, rules, job_keep(text->job, json_object()), NULL, root};

	STATEMENTS_FOR_EACH (block, root)
		if (!strncmp(block->words[0], "virtual=", strlen("virtual=")) || statement_is(block, "virtual frontend listen")) {
			job_error(reader.job, block->place, "this is %s's format, which cannot be imported%s",
				  *block->words[0] == 'v' ? "ldirectord" : "HAProxy",
				  *block->words[0] == 'v' ? "; use ipvsadm -S -n | fairlead import ipvsadm -, and add the checks"
							  : "; write a mesh file");
			return;
		}

	STATEMENTS_FOR_EACH (block, root) {
		if (statement_is(block, "-A -a ipvsadm IP")) {
			job_error(reader.job, block->place,
				  "this comes from ipvsadm; use ipvsadm -S -n | fairlead import "
				  "ipvsadm -");
			return;
		}
		if (statement_is(block, NOT_LVS))
			read_other(&reader, block);
		else if (statement_is(block, "SSL"))
			read_ssl(reader.job, block);
		else if (statement_is(block, "virtual_server_group"))
			keepalived_group_read(reader.job, reader.groups, block);
		else if (!statement_is(block, "virtual_server local_address_group"))
			statement_unknown(reader.job, block, root);
	}
	STATEMENTS_FOR_EACH (block, root)
		if (statement_is(block, "virtual_server") && !reader.job->stopped)
			read_virtual_server(&reader, block);
	keepalived_vrrp_read(rules, root);
}
