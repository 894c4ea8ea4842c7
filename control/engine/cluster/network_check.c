/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/engine/cluster/network_check.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "control/allocator/allocator.h"
#include "control/engine/cluster/network_ipv6.h"
#include "control/membership/founding.h"

enum {
	MTU_MIN = 68, /* RFC 791 */
	MTU6_MIN = 1280, /* RFC 8200 */
	MTU_MAX = 65535,
	TUNNEL_HEADERS = 50,
	WIREGUARD_HEADERS = 60,
};
#define DOCKERS          "com.docker.network."
#define MTU_OPTION       DOCKERS "driver.mtu"
#define ENCRYPTED        "encrypted"
#define SERIAL_ADDRESSES DOCKERS "ipam.serial"

#define INVALID(...)   error_set(error, -EINVAL, __VA_ARGS__)
#define NOT_THERE(...) error_set(error, -EOPNOTSUPP, __VA_ARGS__)

static bool is(const char *text, const char *wanted)
{
	return text && strcmp(text, wanted) == 0;
}

static bool is_dockers(const char *key)
{
	return strncmp(key, DOCKERS, strlen(DOCKERS)) == 0;
}

/* Docker encrypts whatever the value is. Here "false" has always meant a plain network, and stays so. */
static bool wants_encryption(const Fl__KeyValue *option)
{
	return is(option->key, ENCRYPTED) && !is(option->value, "false");
}

static bool reads_as_no(const char *value)
{
	static const char *const words[] = {"false", "f", "no", "n", "off", "0"};

	for (size_t i = 0; value && i < sizeof(words) / sizeof(words[0]); i++)
		if (!strcasecmp(value, words[i]))
			return true;
	return false;
}

static int check_mtu(const char *value, struct error *error)
{
	const char *end = value;
	unsigned long mtu = 0;

	for (; end && *end >= '0' && *end <= '9' && mtu <= MTU_MAX; end++)
		mtu = mtu * 10 + (unsigned long)(*end - '0');
	if (end && !*end && mtu >= MTU_MIN && mtu <= MTU_MAX)
		return 0;
	return INVALID("invalid MTU value: \"%.64s\": " MTU_OPTION " is a number from %d to %d",
		       value ? value : "", MTU_MIN, MTU_MAX);
}

static int check_option(const Fl__KeyValue *option, struct error *error)
{
	const char *key = option->key ? option->key : "";

	if (wants_encryption(option) && reads_as_no(option->value))
		return INVALID("--opt encrypted=%s is ambiguous, because Docker encrypts whatever the value is: write "
			       "--opt encrypted, or leave it out", option->value);
	if (is(key, MTU_OPTION))
		return check_mtu(option->value, error);
	if (is(key, NETWORK_IPV6_OPTION))
		return is(option->value, "true") || is(option->value, "false") ? 0 : INVALID(NETWORK_IPV6_OPTION " is true or false");
	if (is_dockers(key) && !is(key, ALLOCATOR_VNI_OPTION))
		return NOT_THERE(
		    "the option %.128s does nothing on an overlay network: leave it out", key);
	return 0;
}

/* The option counts the tunnel's headers. The options have been checked. */
static int check_mtu6(const Fl__NetworkCreateRequest *wanted, struct error *error)
{
	unsigned long mtu = MTU_MAX, least = MTU6_MIN + TUNNEL_HEADERS;

	for (size_t i = 0; i < wanted->n_options; i++) {
		if (is(wanted->options[i]->key, MTU_OPTION))
			mtu = strtoul(wanted->options[i]->value, NULL, 10);
		if (wants_encryption(wanted->options[i]))
			least += WIREGUARD_HEADERS;
	}
	return mtu >= least ? 0 : INVALID("--ipv6 needs " MTU_OPTION " to be at least %lu, which leaves tasks %d bytes", least, MTU6_MIN);
}

static int check_subnet(const Fl__NetworkIPAMConfig *config, struct error *error)
{
	if (config->n_auxiliary_addresses)
		return NOT_THERE("--aux-address is not supported: keep addresses free by "
				 "--ip-range, from which tasks get theirs");
	return 0;
}

static int check_ipam(const Fl__NetworkIPAM *ipam, struct error *error)
{
	int rc = 0;

	if (ipam->driver && *ipam->driver && strcmp(ipam->driver, "default") != 0)
		return INVALID("error during lookup of plugin %.64s", ipam->driver);
	for (size_t i = 0; i < ipam->n_options; i++)
		/* One address after the other: so they are given. */
		if (!is(ipam->options[i]->key, SERIAL_ADDRESSES))
			return NOT_THERE("--ipam-opt %.128s does nothing: leave it out",
					 ipam->options[i]->key ? ipam->options[i]->key : "");
	for (size_t i = 0; !rc && i < ipam->n_config; i++)
		rc = check_subnet(ipam->config[i], error);
	return rc;
}

static int check_scope(const char *scope, struct error *error)
{
	if (is(scope, "local"))
		return error_set(error, -EPERM,
				   "cannot downgrade network scope for overlay networks");
	if (scope && *scope && !is(scope, "swarm") && !is(scope, "global"))
		return INVALID("invalid scope \"%.64s\": overlay networks have the scope swarm",
			       scope);
	return 0;
}

int network_check(const Fl__NetworkCreateRequest *wanted, struct error *error)
{
	int rc = check_scope(wanted->scope, error);

	if (!rc && wanted->ingress && wanted->attachable)
		rc = INVALID("ingress network cannot be attachable");
	if (!rc && wanted->has_enable_ipv4 && !wanted->enable_ipv4)
		rc = NOT_THERE(
		    "networks without IPv4 are not supported: leave out --ipv4=false; tasks "
		    "have IPv4 addresses");
	for (size_t i = 0; !rc && i < wanted->n_labels; i++)
		if (is(wanted->labels[i]->key, FOUNDING_PREDEFINED))
			rc = error_set(error, -EPERM,
					 "label " FOUNDING_PREDEFINED
					 " is for internally created predefined networks and "
					 "cannot be applied by users");
	for (size_t i = 0; !rc && i < wanted->n_options; i++)
		rc = check_option(wanted->options[i], error);
	if (!rc && network_wants_ipv6(wanted))
		rc = check_mtu6(wanted, error);
	return rc || !wanted->ipam ? rc : check_ipam(wanted->ipam, error);
}

int network_check_attachment(const Fl__NetworkAttachmentConfig *wanted, struct error *error)
{
	for (size_t i = 0; i < wanted->n_driver_opts; i++) {
		const char *key = wanted->driver_opts[i]->key;

		if (key && is_dockers(key))
			return NOT_THERE("--network driver-opt=%.128s does nothing: leave it out",
					 key);
	}
	return 0;
}

bool network_asks_for_encryption(const Fl__NetworkSpec *spec)
{
	const Fl__Driver *driver = spec ? spec->driver_configuration : NULL;

	for (size_t i = 0; driver && i < driver->n_options; i++)
		if (wants_encryption(driver->options[i]))
			return true;
	return false;
}
