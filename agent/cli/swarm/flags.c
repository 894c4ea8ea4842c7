// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/swarm/flags.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_auto.h"
#include "agent/cli/fields.h"
#include "lbtables/rules/balancing.h"

enum { PEM_MAX = 1 << 20 };

/* <ip|interface>[:port], with what is not said. */
static json_t *parse_node_address(const char *text, struct error *error)
{
	const char *colon = strrchr(text, ':');
	const bool port = colon && colon[1] && !colon[1 + strspn(colon + 1, "0123456789")];
	const int host = colon && (port || !colon[1]) ? (int)(colon - text) : (int)strlen(text);

	if (*text != '[' && memchr(text, ':', (size_t)host)) {
		error_set(error, -EINVAL,
			  "parse \"tcp://%.200s\": invalid port \"%.99s\" after host", text,
			  colon ?: "");
		return NULL;
	}
	return json_sprintf("%.*s:%s", host ?: 7, host ? text : "0.0.0.0",
			    port ? colon + 1 : "2377");
}

static json_t *parse_subnets(const char *text, struct error *error)
{
	AUTO_FREE char *own = strdup(text);
	json_t *subnets = json_array();
	char *rest = own;

	for (char *one; subnets && (one = strsep(&rest, ","));) {
		char *slash = strchr(one, '/');
		const unsigned long bits = slash ? strtoul(slash + 1, NULL, 10) : 99;
		struct in_addr address;

		if (slash)
			*slash = 0;
		if (bits > 32 || inet_pton(AF_INET, one, &address) != 1) {
			error_set(error, -EINVAL, "invalid string being converted to CIDR: %.200s",
				  text);
			json_decref(subnets);
			return NULL;
		}
		address.s_addr &= bits ? htonl(~0U << (32 - bits)) : 0;
		json_array_append_new(subnets, json_sprintf("%s/%lu", inet_ntoa(address), bits));
	}
	return subnets;
}

static json_t *parse_pem_file(const char *text, struct error *error)
{
	AUTO_FILE FILE *file = fopen(text, "re");
	AUTO_FREE char *pem = malloc(PEM_MAX);
	const size_t size = file && pem ? fread(pem, 1, PEM_MAX, file) : 0;

	if (!file || !size) {
		error_set(error, -EINVAL, "open %.200s: %s", text,
			  strerror(file ? ENODATA : errno));
		return NULL;
	}
	return json_stringn(pem, size);
}

/* protocol=cfssl,url=https://...,cacert=FILE,option=value */
static json_t *parse_external_ca(const char *text, struct error *error)
{
	AUTO_JSON json_t *fields = fields_parse(text, error);
	json_t *ca = json_pack("{ss ss ss}", "Protocol", "", "URL", "", "CACert", "");
	const char *name;
	json_t *value;

	json_object_foreach (fields, name, value) {
		if (!strcmp(name, "protocol"))
			json_object_set(ca, "Protocol", value);
		else if (!strcmp(name, "url"))
			json_object_set(ca, "URL", value);
		else if (!strcmp(name, "cacert"))
			json_object_set_new(ca, "CACert",
					    parse_pem_file(json_string_value(value), error));
		else
			fields_set(ca, "Options", name, value);
	}
	if (fields && !*json_text(ca, "Protocol"))
		error_set(error, -EINVAL, "the external-ca option needs a protocol= parameter");
	else if (fields && !*json_text(ca, "URL"))
		error_set(error, -EINVAL, "the external-ca option needs a url= parameter");
	if (!error->code)
		return ca;
	json_decref(ca);
	return NULL;
}

static json_t *parse_families(const char *text, struct error *error)
{
	uint8_t families;

	if (balancing_parse_families(text, &families))
		return json_string(balancing_families_text(families));
	error_set(error, -EINVAL, "use ipv4, ipv6 or ipv4,ipv6");
	return NULL;
}

const struct flag_kind flag_families = {"families", parse_families, false};
const struct flag_kind flag_node_address = {"node-addr", parse_node_address, false};
const struct flag_kind flag_subnets = {"ipNetSlice", parse_subnets, true};
const struct flag_kind flag_pem_file = {"pem-file", parse_pem_file, false};
const struct flag_kind flag_external_ca = {"external-ca", parse_external_ca, true};

void swarm_set_spec(const struct cli *cli, json_t *spec, const char *trust_root)
{
	static const struct {
		const char *flag, *part, *field;
	} places[] = {
	    {"autolock", "EncryptionConfig", "AutoLockManagers"},
	    {"cert-expiry", "CAConfig", "NodeCertExpiry"},
	    {"dispatcher-heartbeat", "Dispatcher", "HeartbeatPeriod"},
	    {"external-ca", "CAConfig", "ExternalCAs"},
	    {"lb-families", "Labels", BALANCING_FAMILIES_LABEL},
	    {"max-snapshots", "Raft", "KeepOldSnapshots"},
	    {"snapshot-interval", "Raft", "SnapshotInterval"},
	    {"task-history-limit", "Orchestration", "TaskHistoryRetentionLimit"},
	};
	json_t *ca;
	size_t i;

	for (i = 0; i < sizeof(places) / sizeof(places[0]); i++)
		if (cli_given(cli, places[i].flag))
			fields_set(spec, places[i].part, places[i].field,
				   json_object_get(cli->flags, places[i].flag));
	json_array_foreach (json_object_get(cli->flags, "external-ca"), i, ca)
		if (!*json_text(ca, "CACert") && trust_root)
			json_object_set_new(ca, "CACert", json_string(trust_root));
}

/* "" if it was not given; NULL: it is none. */
static const char *availability(const struct cli *cli, char text[8])
{
	static const char *const all[] = {"", "active", "pause", "drain"};

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		if (!strcasecmp(cli_text(cli, "availability"), all[i]))
			return strcpy(text, all[i]);
	cli_fail(cli, "invalid availability \"%s\", only active, pause and drain are supported",
		 cli_text(cli, "availability"));
	return NULL;
}

static const char *listen_address(const struct cli *cli)
{
	return cli_given(cli, "listen-addr") ? cli_text(cli, "listen-addr") : "0.0.0.0:2377";
}

json_t *swarm_init_request(const struct cli *cli)
{
	const json_int_t size = cli_given(cli, "default-addr-pool-mask-length")
				    ? cli_number(cli, "default-addr-pool-mask-length")
				    : 24;
	char text[8];
	json_t *spec;

	if (!availability(cli, text))
		return NULL;
	spec = json_pack("{sn s{} s{si si} s{} s{} s{} s{sb}}", "Labels", "Orchestration", "Raft",
			 "ElectionTick", 0, "HeartbeatTick", 0, "Dispatcher", "CAConfig",
			 "TaskDefaults", "EncryptionConfig", "AutoLockManagers", 0);
	swarm_set_spec(cli, spec, NULL);
	return json_pack("{ss ss ss sI sb so sb ss sO sI}", "ListenAddr", listen_address(cli),
			 "AdvertiseAddr", cli_text(cli, "advertise-addr"), "DataPathAddr",
			 cli_text(cli, "data-path-addr"), "DataPathPort",
			 cli_number(cli, "data-path-port"), "ForceNewCluster",
			 cli_true(cli, "force-new-cluster"), "Spec", spec, "AutoLockManagers",
			 cli_true(cli, "autolock"), "Availability", text, "DefaultAddrPool",
			 cli_list(cli, "default-addr-pool"), "SubnetSize", size);
}

json_t *swarm_join_request(const struct cli *cli)
{
	char text[8];

	if (!availability(cli, text))
		return NULL;
	return json_pack("{ss ss ss s[s] ss ss}", "ListenAddr", listen_address(cli),
			 "AdvertiseAddr", cli_text(cli, "advertise-addr"), "DataPathAddr",
			 cli_text(cli, "data-path-addr"), "RemoteAddrs", cli->args[0], "JoinToken",
			 cli_text(cli, "token"), "Availability", text);
}
