/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/ipvsadm.h"

#include <ctype.h>
#include <string.h>

#include "agent/import/import_limits.h"

/* The keys of options that have no letter. */
enum {
	SET = 1,
	DAEMON,
	SCTP,
	ENGINE,
	TUNNEL_TYPE,
	TUNNEL_PORT,
	TUNNEL_PLAIN,
	TUNNEL_CHECKSUM,
	KEYS = 128,
};

enum role {
	COMMAND,
	FRONTEND,
	METHOD,
	OF_SERVICE,
	OF_SERVER,
	OTHER,
	ROLES,
};

static const struct option {
	const char *name;
	int key;
	enum role role;
	enum { NO_VALUE, VALUE, MAYBE_VALUE } takes;
} options[] = {
    {"add-service", 'A', COMMAND, NO_VALUE},
    {"edit-service", 'E', COMMAND, NO_VALUE},
    {"delete-service", 'D', COMMAND, NO_VALUE},
    {"add-server", 'a', COMMAND, NO_VALUE},
    {"edit-server", 'e', COMMAND, NO_VALUE},
    {"delete-server", 'd', COMMAND, NO_VALUE},
    {"clear", 'C', COMMAND, NO_VALUE},
    {"list", 'L', COMMAND, NO_VALUE},
    {"list", 'l', COMMAND, NO_VALUE},
    {"save", 'S', COMMAND, NO_VALUE},
    {"zero", 'Z', COMMAND, NO_VALUE},
    {"set", SET, COMMAND, NO_VALUE},
    {"start-daemon", DAEMON, COMMAND, VALUE},
    {"stop-daemon", DAEMON, COMMAND, VALUE},
    {"tcp-service", 't', FRONTEND, VALUE},
    {"udp-service", 'u', FRONTEND, VALUE},
    {"sctp-service", SCTP, FRONTEND, VALUE},
    {"fwmark-service", 'f', FRONTEND, VALUE},
    {"gatewaying", 'g', METHOD, NO_VALUE},
    {"ipip", 'i', METHOD, NO_VALUE},
    {"masquerading", 'm', METHOD, NO_VALUE},
    {"scheduler", 's', OF_SERVICE, VALUE},
    {"persistent", 'p', OF_SERVICE, MAYBE_VALUE},
    {"netmask", 'M', OF_SERVICE, VALUE},
    {"sched-flags", 'b', OF_SERVICE, VALUE},
    {"ops", 'o', OF_SERVICE, NO_VALUE},
    {"pe", ENGINE, OF_SERVICE, VALUE},
    {"real-server", 'r', OF_SERVER, VALUE},
    {"weight", 'w', OF_SERVER, VALUE},
    {"u-threshold", 'x', OF_SERVER, VALUE},
    {"l-threshold", 'y', OF_SERVER, VALUE},
    {"tun-type", TUNNEL_TYPE, OF_SERVER, VALUE},
    {"tun-port", TUNNEL_PORT, OF_SERVER, VALUE},
    {"tun-nocsum", TUNNEL_PLAIN, OF_SERVER, NO_VALUE},
    {"tun-csum", TUNNEL_CHECKSUM, OF_SERVER, NO_VALUE},
    {"tun-remcsum", TUNNEL_CHECKSUM, OF_SERVER, NO_VALUE},
    {"numeric", 'n', OTHER, NO_VALUE},
    {"ipv6", '6', OTHER, NO_VALUE},
};

/* One line, taken apart. */
struct rule {
	struct job *job;
	struct place place;
	const struct option *last[ROLES];
	char *values[KEYS]; /* by key. NULL: not given; "": given without a value */
	char *words[IMPORT_WORDS_MAX + 1], **next;
};

static const struct option *find_option(const char *name, int letter)
{
	for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++)
		if (name ? !strcmp(options[i].name, name) : letter > ' ' && options[i].key == letter)
			return &options[i];
	return NULL;
}

/* attached: the value in the option's own word, or NULL. */
static bool take_option(struct rule *rule, const struct option *option, char *attached)
{
	const struct option *rival = option->role <= METHOD ? rule->last[option->role] : NULL;
	const char *next = *rule->next;
	static char none[1];

	if (rival || rule->values[option->key])
		return job_error(rule->job, rule->place, "--%s follows --%s; keep one of them", option->name,
				 (rival ?: option)->name);
	if (option->takes == NO_VALUE && attached)
		return job_error(rule->job, rule->place, "--%s takes no value; remove it", option->name);
	if (!attached && next && (option->takes == VALUE || (option->takes == MAYBE_VALUE && *next != '-')))
		attached = *rule->next++;
	if (!attached && option->takes == VALUE)
		return job_error(rule->job, rule->place, "--%s needs a value; add it", option->name);
	rule->last[option->role] = option;
	rule->values[option->key] = attached ?: none;
	return true;
}

static bool refuse_word(const struct rule *rule, const char *word)
{
	return job_error(rule->job, rule->place, "\"%.60s\" is not an option of an ipvsadm rule; correct or remove it", word);
}

/* "--weight=3", or letters such as "-At" and "-w3". */
static bool take_word(struct rule *rule, char *word)
{
	const struct option *option;

	if (word[0] != '-' || !word[1])
		return refuse_word(rule, word);
	if (word[1] == '-') {
		char *value = word;

		strsep(&value, "=");
		option = find_option(word + 2, 0);
		return option ? take_option(rule, option, value) : refuse_word(rule, word);
	}
	for (char *at = word + 1; *at; at++) {
		option = find_option(NULL, *at);
		if (!option)
			return refuse_word(rule, word);
		if (option->takes != NO_VALUE)
			return take_option(rule, option, at[1] ? at + 1 + (at[1] == '=') : NULL);
		if (!take_option(rule, option, NULL))
			return false;
	}
	return true;
}

/* ADDRESS[:PORT], with an IPv6 address in brackets. */
static bool read_endpoint(const struct rule *rule, char *text, struct rule_endpoint *at)
{
	const bool brackets = *text == '[';
	char *end = text + strcspn(text, brackets ? "]" : ":");
	const char *port = end + (*end == ']');

	if (brackets ? !*end || (*port && *port != ':') : *end && strchr(end + 1, ':'))
		return job_error(rule->job, rule->place,
				 "\"%.60s\" is not valid; write an IPv6 address and its port as [2001:db8::10]:80", text);
	port = *port ? port + 1 : NULL;
	*end = 0;
	return rules_address(rule->job, rule->place, text + brackets, &at->address) &&
	       (!port || rules_port(rule->job, rule->place, port, &at->port));
}

static bool read_frontend(const struct rule *rule, struct rule_endpoint *at)
{
	const struct option *option = rule->last[FRONTEND];

	if (!option)
		return job_error(rule->job, rule->place, "the rule names no service; add -t or -u with ADDRESS:PORT");
	if (option->key == 'f' || option->key == SCTP)
		return rules_refuse(rule->job, rule->place, option->key == SCTP ? RULE_SCTP : RULE_FWMARK);
	return read_endpoint(rule, rule->values[option->key], at);
}

/* BALANCING_IPV*; 0: the rule names no address. */
static uint8_t family_of(const struct rule *rule)
{
	const char *frontend = rule->values['t'] ?: rule->values['u'];

	if (!frontend)
		return 0;
	return strchr(frontend, ':') != strrchr(frontend, ':') ? BALANCING_IPV6 : BALANCING_IPV4;
}

static struct rule_options read_service_options(const struct rule *rule)
{
	char *const *values = rule->values, *flags = values['b'];
	struct rule_options read = {0};

	if (values['s'])
		rules_scheduler(rule->job, rule->place, values['s'], &read);
	if (values['p'])
		rules_persistence(rule->job, rule->place, *values['p'] ? values['p'] : NULL, &read);
	if (values['M'])
		rules_netmask(rule->job, rule->place, values['M'], family_of(rule), &read);
	while (flags)
		rules_scheduler_flag(rule->job, rule->place, strsep(&flags, ","), &read);
	read.one_packet = values['o'];
	if (values[ENGINE])
		rules_refuse(rule->job, rule->place, RULE_ENGINE);
	return read;
}

static bool read_server(const struct rule *rule, struct rule_server *server)
{
	char *const *values = rule->values;
	struct job *job = rule->job;

	*server = (struct rule_server){.place = rule->place, .weight = 1, .forward.method = values['m'] ? RULE_NAT : RULE_DR};
	if (values['i'])
		rules_tunnel(job, rule->place, values[TUNNEL_TYPE], values[TUNNEL_PORT], values[TUNNEL_CHECKSUM], &server->forward);
	else if (values[TUNNEL_TYPE] || values[TUNNEL_PORT] || values[TUNNEL_CHECKSUM])
		job_error(job, rule->place, "tunnel options need -i; add it, or remove them");
	if (values['w'])
		rules_number(job, rule->place, "weight", values['w'], 0, RULES_WEIGHT_MAX, &server->weight);
	if (values['x'])
		rules_number(job, rule->place, "upper threshold", values['x'], 0, INT32_MAX, &server->max_connections);
	if (values['y'] && strcmp(values['y'], "0"))
		rules_refuse(job, rule->place, RULE_LOWER_THRESHOLD);
	if (!values['r'])
		return job_error(job, rule->place, "the rule names no server; add -r ADDRESS");
	return read_endpoint(rule, values['r'], &server->at);
}

static void change_server(const struct rule *rule, int command, struct rule_service *service, const struct rule_server *server)
{
	const uint16_t port = server->at.port ?: service->port;
	struct rule_server **link = &service->servers, *after;

	if (command == 'a') {
		rules_add_server(rule->job, link, server);
		return;
	}
	while (*link &&
	       (!ip_address_equals((*link)->at.address, server->at.address) || ((*link)->at.port ?: service->port) != port))
		link = &(*link)->next;
	if (!*link) {
		job_error(rule->job, rule->place, "the service has no such server; add it with -a first");
		return;
	}
	after = (*link)->next;
	if (command == 'e') {
		**link = *server;
		link = &(*link)->next;
	}
	*link = after;
}

/* As in ipvsadm, an edit resets the options that it does not name. */
static void change(const struct rule *rule, int command, struct rules *rules)
{
	const bool of_server = islower(command), udp = rule->values['u'];
	const struct option *stray = of_server ? rule->last[OF_SERVICE] : rule->last[OF_SERVER] ?: rule->last[METHOD];
	const struct rule_options read = read_service_options(rule);
	struct rule_service *service;
	struct rule_endpoint at = {0};
	struct rule_server server;

	if (stray)
		job_error(rule->job, rule->place, "--%s does not go with -%c; move it to the -%c rule", stray->name, command,
			  of_server ? 'A' : 'a');
	if (!read_frontend(rule, &at) || (of_server && !read_server(rule, &server)))
		return;
	service = rules_find(rules, at, udp);
	if (command == 'A')
		rules_add(rules, &(struct rule_service){.place = rule->place,
							.addresses = {at.address},
							.address_count = 1,
							.port = at.port,
							.udp = udp,
							.options = read});
	else if (!service)
		job_error(rule->job, rule->place, "there is no such service; add it with -A first");
	else if (of_server)
		change_server(rule, command, service, &server);
	else if (command == 'E')
		service->options = read;
	else
		service->deleted = true;
}

/* --set TCP TCPFIN UDP, where 0 keeps a value. */
static void set_timeouts(struct rule *rule, struct rules *rules)
{
	uint32_t seconds[3] = {0};

	for (size_t i = 0; i < 3; i++)
		if (!rules_number(rule->job, rule->place, "--set", *rule->next ? *rule->next++ : "", 0, INT32_MAX, &seconds[i]))
			return;
	if (*rule->next)
		refuse_word(rule, *rule->next);
	if (seconds[1])
		job_note(rule->job, rule->place, "the timeout after a FIN is fixed in Fairlead");
	rules->tcp_timeout_s = seconds[0] ?: rules->tcp_timeout_s;
	rules->udp_timeout_s = seconds[2] ?: rules->udp_timeout_s;
	rules->timeouts_place = rule->place;
}

static void run_rule(struct rule *rule, struct rules *rules)
{
	while (*rule->next) {
		if (!take_word(rule, *rule->next++))
			return;
		if (rule->values[SET]) {
			set_timeouts(rule, rules);
			return;
		}
		if (rule->values[DAEMON]) {
			rules->peers_place = rule->place;
			return;
		}
		if (rule->values['L'] || rule->values['l'] || rule->values['S'] || rule->values['Z'])
			return;
	}
	if (!rule->last[COMMAND])
		job_error(rule->job, rule->place, "the rule has no command; add -A or -a");
	else if (rule->values['C'])
		rules_clear(rules);
	else
		change(rule, rule->last[COMMAND]->key, rules);
}

static char *unquote(char *word)
{
	const size_t length = strlen(word);

	if (length < 2 || !strchr("\"'", *word) || word[length - 1] != *word)
		return word;
	word[length - 1] = 0;
	return word + 1;
}

/* Reads the words of the next rule, which backslashes may continue. False: the end. */
static bool read_words(struct text *text, struct rule *rule)
{
	char *line = text_line(text, "#"), *rest;
	size_t count = 0;

	if (!line)
		return false;
	*rule = (struct rule){.job = text->job, .place = text->place, .next = rule->words};
	while (line) {
		const bool continued = text_cut_backslash(line);

		for (char *word; (word = strtok_r(line, TEXT_BLANKS, &rest)); line = NULL)
			if (count++ < IMPORT_WORDS_MAX)
				rule->words[count - 1] = unquote(word);
		line = continued ? text_line(text, "#") : NULL;
	}
	if (count > IMPORT_WORDS_MAX) {
		job_error(rule->job, rule->place, "too many words; write one rule on each line");
		rule->words[0] = NULL;
	}
	return true;
}

/* What a file is if it holds no rules, judging by a line's first word. NULL: no guess. */
static const char *other_format(const char *word)
{
	if (text_among(word, "IP Prot TCP UDP SCTP FWM ->"))
		return "this is the listing of ipvsadm -L, which lacks options; import the output "
		       "of ipvsadm -S -n";
	if (text_among(word, "! global_defs vrrp_instance virtual_server"))
		return "this is keepalived's syntax; use fairlead import keepalived";
	return NULL;
}

void ipvsadm_read(struct text *text, struct rules *rules)
{
	struct rule rule;

	while (read_words(text, &rule)) {
		const char *first;

		if (*rule.next && !strcmp(*rule.next, "sudo"))
			rule.next++;
		first = *rule.next;
		if (!first)
			continue;
		if (other_format(first)) {
			job_error(rule.job, rule.place, "%s", other_format(first));
			return;
		}
		if (*first != '-' && strcmp(basename(first), "ipvsadm")) {
			job_error(rule.job, rule.place,
				  "\"%.60s\" does not start an ipvsadm rule; remove the line, or run "
				  "the script and import the output of ipvsadm -S -n",
				  first);
			continue;
		}
		rule.next += *first != '-';
		if (*rule.next) /* ipvsadm alone lists the rules */
			run_rule(&rule, rules);
	}
}
