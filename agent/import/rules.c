/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/rules.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "agent/import/import_limits.h"
#include "agent/import/text.h"

#define SCHEDULERS "rr wrr lc wlc sed nq twos fo sh mh"

enum { PERSISTENCE_S_MAX = 24 * 3600 };

struct key {
	char text[IP_ENDPOINT_SIZE + 2];
};

static struct key frontend_key(struct rule_endpoint at, bool udp)
{
	struct key key;

	snprintf(key.text, sizeof(key.text), "%s %d", ip_endpoint_text(at.address, at.port).text, udp);
	return key;
}

struct rule_service *rules_find(const struct rules *rules, struct rule_endpoint at, bool udp)
{
	const json_t *entry = json_object_get(rules->frontends, frontend_key(at, udp).text);
	struct rule_service *service = (struct rule_service *)(intptr_t)json_integer_value(entry);

	return service && !service->deleted ? service : NULL;
}

void rules_add(struct rules *rules, const struct rule_service *service)
{
	struct job *job = rules->job;
	struct rule_service *copy;

	if (++rules->service_count > IMPORT_SERVICES_MAX) {
		job_error(job, service->place, "more than %d services; import the file in parts", IMPORT_SERVICES_MAX);
		job->stopped = true;
		return;
	}
	if (!rules->frontends)
		rules->frontends = job_keep(job, json_object());
	copy = memcpy(job_alloc(job, sizeof(*copy)), service, sizeof(*copy));
	for (uint32_t i = 0; i < service->address_count; i++) {
		const struct rule_endpoint at = {service->addresses[i], service->port};
		const struct rule_service *other = rules_find(rules, at, service->udp);

		if (other) {
			job_error(job, service->place, "%s/%s is already defined at %s:%u; keep one definition",
				  ip_endpoint_text(at.address, at.port).text, service->udp ? "udp" : "tcp", other->place.file,
				  other->place.line);
			return;
		}
		json_object_set_new(rules->frontends, frontend_key(at, service->udp).text, json_integer((intptr_t)copy));
	}
	*(rules->last ? &rules->last->next : &rules->first) = copy;
	rules->last = copy;
}

void rules_clear(struct rules *rules)
{
	rules->first = rules->last = NULL;
	rules->frontends = NULL;
}

void rules_add_server(struct job *job, struct rule_server **list, const struct rule_server *server)
{
	size_t count = 0;

	for (; *list; list = &(*list)->next)
		count++;
	if (count == IMPORT_SERVICE_SERVERS_MAX)
		job_error(job, server->place, "a service has at most %d servers; remove some", IMPORT_SERVICE_SERVERS_MAX);
	else
		*list = memcpy(job_alloc(job, sizeof(*server)), server, sizeof(*server));
}

bool rules_refuse(struct job *job, struct place place, enum rule_missing missing)
{
	static const char *const messages[] = {
	    [RULE_FWMARK] = "firewall marks are not supported; give one service all ports of the mark, as in "
			    "\"ports\": [{\"published\": 21}, {\"published\": \"10000-20000\"}], with \"affinity\": \"6m\"",
	    [RULE_SCTP] = "SCTP is not supported; remove the service, and leave it to IPVS",
	    [RULE_ENGINE] = "persistence engines are not supported; remove the option, and "
			    "persistence goes by the client's address",
	    [RULE_LOWER_THRESHOLD] = "a lower threshold is not supported; remove it, and a server "
				     "gets connections again as soon as it is below the upper one",
	};

	return job_error(job, place, "%s", messages[missing]);
}

bool rules_number(struct job *job, struct place place, const char *what, const char *text, uint32_t min, uint32_t max,
		  uint32_t *number)
{
	char *end;
	const unsigned long long value = strtoull(text, &end, 10);

	if (!isdigit((unsigned char)*text) || *end || value < min || value > max)
		return job_error(job, place, "%s: \"%.60s\" is not valid; use a number from %u to %u", what, text, min, max);
	*number = (uint32_t)value;
	return true;
}

bool rules_address(struct job *job, struct place place, const char *text, struct ip_address *address)
{
	if (ip_address_parse(strcmp(text, "localhost") ? text : "127.0.0.1", address))
		return true;
	if (ip_text_has_port(text))
		return job_error(job, place, "\"%.60s\" has a port; write the address alone, and the port as a word of its own",
				 text);
	return job_error(job, place, "\"%.60s\" is not an IPv%d address; %s", text, strchr(text, ':') ? 6 : 4,
			 strchr(text, '$')               ? "define the variable, or write its value"
			 : strchr(text, ':')             ? "write one such as 2001:db8::10"
			 : isalpha((unsigned char)*text) ? "names are not resolved, so write the "
							   "address (ipvsadm -S needs -n for that)"
							 : "write four numbers, such as 192.0.2.10");
}

bool rules_port(struct job *job, struct place place, const char *text, uint16_t *port)
{
	const struct servent *known;
	uint32_t number = 0;

	if (!text[strspn(text, "0123456789")]) {
		if (!rules_number(job, place, "port", text, 0, UINT16_MAX, &number))
			return false;
		*port = (uint16_t)number;
		return true;
	}
	known = getservbyname(text, NULL);
	if (!known)
		return job_error(job, place, "port \"%.60s\" is not in /etc/services; write its number", text);
	*port = ntohs((uint16_t)known->s_port);
	return true;
}

bool rules_scheduler(struct job *job, struct place place, const char *text, struct rule_options *options)
{
	if (text_among(text, SCHEDULERS)) {
		options->scheduler = job_copy(job, text, strlen(text));
		return true;
	}
	if (!strcmp(text, "ovf"))
		return job_error(job, place, "the scheduler ovf is not supported; use fo or wlc");
	if (text_among(text, "dh lblc lblcr"))
		return job_error(job, place, "the scheduler %s is not supported; use sh or wlc", text);
	return job_error(job, place, "\"%.60s\" is not a scheduler; use one of " SCHEDULERS, text);
}

/* Fairlead always falls back, and no scheduler reads flag-3. */
bool rules_scheduler_flag(struct job *job, struct place place, const char *text, struct rule_options *options)
{
	if (text_among(text, "sh-port mh-port flag-2"))
		options->hash_port = true;
	else if (!text_among(text, "sh-fallback mh-fallback flag-1 flag-3"))
		return job_error(job, place,
				 "\"%.60s\" is not a scheduler flag; use sh-port, sh-fallback, "
				 "mh-port or mh-fallback",
				 text);
	return true;
}

bool rules_persistence(struct job *job, struct place place, const char *text, struct rule_options *options)
{
	options->persistence_s = RULES_PERSISTENCE_DEFAULT_S;
	return !text || rules_number(job, place, "persistence", text, 0, PERSISTENCE_S_MAX, &options->persistence_s);
}

bool rules_netmask(struct job *job, struct place place, const char *text, uint8_t families, struct rule_options *options)
{
	struct in_addr parsed;
	const uint32_t mask = inet_pton(AF_INET, text, &parsed) == 1 ? ntohl(parsed.s_addr) : 0;
	uint32_t length = 0;

	if (families == BALANCING_IPV6 || (families != BALANCING_IPV4 && !strchr(text, '.'))) {
		if (!rules_number(job, place, "IPv6 prefix length", text, 1, 128, &length))
			return false;
		options->prefix6 = (uint8_t)length;
		return true;
	}
	if (!mask || (~mask & (~mask + 1)))
		return job_error(job, place,
				 "\"%.60s\" is not the netmask of a prefix from /1 to /32; use one "
				 "such as 255.255.255.0",
				 text);
	options->prefix = (uint8_t)__builtin_popcount(mask);
	return true;
}

bool rules_tunnel(struct job *job, struct place place, const char *type, const char *port, bool checksum,
		  struct rule_forward *forward)
{
	uint32_t number = 0;

	if (!type || !strcmp(type, "ipip")) {
		*forward = (struct rule_forward){RULE_IPIP, 0};
		return !port || !strcmp(port, "0") || job_error(job, place, "an ipip tunnel has no port; remove it, or use gue");
	}
	if (strcmp(type, "gue"))
		return job_error(job, place, "the tunnel type \"%.60s\" is not supported; use ipip or gue", type);
	if (!port)
		return job_error(job, place, "a gue tunnel needs a port; add the servers' port");
	if (!rules_number(job, place, "tunnel port", port, 1, UINT16_MAX, &number))
		return false;
	if (checksum)
		job_note(job, place, "Fairlead sends GUE without an outer checksum, which servers accept");
	*forward = (struct rule_forward){RULE_GUE, (uint16_t)number};
	return true;
}
