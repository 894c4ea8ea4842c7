/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/engine/cluster/network_ipv6.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "control/store/balancing.h"

enum { LENGTH_MAX = 96, LENGTH_DEFAULT = 64 };

#define INVALID(...)     error_set(error, -EINVAL, __VA_ARGS__)
#define UNSUPPORTED(...) error_set(error, -EOPNOTSUPP, __VA_ARGS__)

bool network_wants_ipv6(const Fl__NetworkCreateRequest *wanted)
{
	for (size_t i = 0; i < wanted->n_options; i++) {
		const Fl__KeyValue *option = wanted->options[i];

		if (option->key && option->value && !strcmp(option->key, NETWORK_IPV6_OPTION) && !strcmp(option->value, "true"))
			return true;
	}
	return wanted->enable_ipv6;
}

bool network_config_is_ipv6(const Fl__NetworkIPAMConfig *config)
{
	return config->subnet && strchr(config->subnet, ':');
}

static bool overlaps(const struct prefix *subnet, const char *text)
{
	struct prefix other;

	return text && !prefix_parse(text, &other) && subnet->first <= other.last && other.first <= subnet->last;
}

static bool is_within(const struct prefix *subnet, const char *text)
{
	struct prefix other;

	return !prefix_parse(text, &other) && subnet->first >= other.first && subnet->last <= other.last;
}

static int read_subnet(const Fl__NetworkIPAMConfig *config, struct prefix *subnet, struct error *error)
{
	char text[ADDRESS_TEXT_SIZE];
	ip_address gateway;

	if (prefix_parse(config->subnet, subnet))
		return INVALID("ipam configuration: invalid subnet %.64s", config->subnet);
	if (!is_within(subnet, "2000::/3") && !is_within(subnet, "fc00::/7"))
		return INVALID("subnet %.64s is neither global nor unique local: choose one in 2000::/3 or fd00::/8",
			       config->subnet);
	if (overlaps(subnet, "fd66:6c62::/96"))
		return INVALID("subnet %.64s overlaps fd66:6c62::/96, where tasks receive published ports: choose another",
			       config->subnet);
	if (subnet->length > LENGTH_MAX)
		return UNSUPPORTED(
		    "subnet %.64s is too small, because a task's IPv6 address ends in its IPv4 address: use a /96 or "
		    "a shorter prefix",
		    config->subnet);
	if (config->ip_range && *config->ip_range)
		return UNSUPPORTED("--ip-range %.64s: a task's IPv6 address ends in its IPv4 address, so give an IPv4 range",
				   config->ip_range);
	if (config->gateway && *config->gateway && (address_parse(config->gateway, &gateway) || gateway != subnet->first + 1))
		return UNSUPPORTED("--gateway %.64s: the IPv6 gateway is always %s; leave it out", config->gateway,
				   address_format(subnet->first + 1, -1, text));
	return 0;
}

/* Unique local (RFC 4193), with random bits for the subnet ID too, so that networks need no coordination. */
static int make_subnet(struct prefix *subnet, struct error *error)
{
	uint64_t bits;

	if (getrandom(&bits, sizeof(bits), 0) != sizeof(bits))
		return error_set(error, -errno, "no random bytes for an IPv6 subnet: %s", strerror(errno));
	subnet->first = (ip_address)(UINT64_C(0xfd) << 56 | bits >> 8) << 64;
	subnet->last = subnet->first | UINT64_MAX;
	subnet->length = LENGTH_DEFAULT;
	return 0;
}

static int find_config(const Fl__NetworkCreateRequest *wanted, const Fl__NetworkIPAMConfig **out, struct error *error)
{
	for (size_t i = 0; wanted->ipam && i < wanted->ipam->n_config; i++) {
		const Fl__NetworkIPAMConfig *config = wanted->ipam->config[i];

		if (!network_config_is_ipv6(config))
			continue;
		if (!network_wants_ipv6(wanted))
			return INVALID("subnet %.64s needs --ipv6, or in a stack file the driver option " NETWORK_IPV6_OPTION
				       "=true",
				       config->subnet);
		if (*out)
			return UNSUPPORTED("subnet %.64s: a network has one IPv6 subnet; leave the others out", config->subnet);
		*out = config;
	}
	return 0;
}

int network_ipv6_choose(const struct store_view *view, const Fl__NetworkCreateRequest *wanted, char text[ADDRESS_TEXT_SIZE],
			struct error *error)
{
	const Fl__NetworkIPAMConfig *config = NULL;
	struct store_iterator networks;
	const Fl__Network *other;
	struct prefix subnet = {0};
	int rc = find_config(wanted, &config, error);

	*text = '\0';
	if (rc || !network_wants_ipv6(wanted))
		return rc;
	if (wanted->ingress)
		return UNSUPPORTED("the ingress network takes no --ipv6: publish a service in IPv6 by its label "
				   "fairlead.lb.families=ipv4,ipv6");
	rc = config ? read_subnet(config, &subnet, error) : make_subnet(&subnet, error);
	if (rc)
		return rc;
	store_iterate(view, STORE_NETWORK, &networks);
	while ((other = store_next(&networks)))
		if (overlaps(&subnet, other->ipv6_subnet))
			return INVALID("invalid pool request: Pool overlaps with other one on this address space");
	address_format(subnet.first, subnet.length, text);
	return balancing_check_ipv6_network(view, error);
}

char *network_ipv6_address(const Fl__Network *network, const char *ipv4, char text[ADDRESS_TEXT_SIZE])
{
	struct prefix subnet;
	ip_address address;
	uint8_t length;

	*text = '\0';
	if (network->ipv6_subnet && !prefix_parse(network->ipv6_subnet, &subnet) &&
	    !address_parse_with_length(ipv4, &address, &length))
		address_format(subnet.first | (uint32_t)address, subnet.length, text);
	return text;
}

char *network_ipv6_gateway(const Fl__Network *network, char text[ADDRESS_TEXT_SIZE])
{
	struct prefix subnet;

	*text = '\0';
	if (network->ipv6_subnet && !prefix_parse(network->ipv6_subnet, &subnet))
		address_format(subnet.first + 1, -1, text);
	return text;
}
