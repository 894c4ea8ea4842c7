/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/addresses.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/if_addr.h>
#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PREFER_PUBLIC_SOURCE = 2 }; /* IPV6_PREFER_SRC_PUBLIC of RFC 5014, which glibc lacks */

/* HOST or HOST:PORT or :PORT; an IPv6 address with a port is in brackets. */
static int split(const char *text, char host[ADDRESSES_TEXT], unsigned *port)
{
	const char *colon = strrchr(text, ':');
	const bool bracket = *text == '[';
	size_t length = strlen(text);

	if (colon && (bracket ? colon[-1] == ']' : strchr(text, ':') == colon)) {
		char *end;
		const unsigned long number = strtoul(colon + 1, &end, 10);

		if (!colon[1] || *end || number > UINT16_MAX)
			return -EINVAL;
		*port = (unsigned)number;
		length = (size_t)(colon - text);
	}
	if (bracket) {
		if (length < 2 || text[length - 1] != ']')
			return -EINVAL;
		text++;
		length -= 2;
	}
	if (length >= ADDRESSES_TEXT)
		return -EINVAL;
	memcpy(host, text, length);
	host[length] = 0;
	return 0;
}

static bool is_any(const char *host)
{
	return !*host || !strcmp(host, "0.0.0.0") || !strcmp(host, "::");
}

static void join(const char *host, unsigned port, char out[ADDRESSES_TEXT])
{
	snprintf(out, ADDRESSES_TEXT, strchr(host, ':') ? "[%.45s]:%u" : "%.45s:%u", host, port);
}

/* Whether others may reach us there: not by loopback, by what an interface gives itself
 * (169.254.0.0/16), or by a bridge of docker's. */
static bool leads_out(const struct ifaddrs *a)
{
	const struct sockaddr_in *in = (const void *)a->ifa_addr;

	return !(a->ifa_flags & IFF_LOOPBACK) && ntohl(in->sin_addr.s_addr) >> 16 != 0xa9fe &&
	       !lb_is_vtep_alias(in->sin_addr.s_addr) && strncmp(a->ifa_name, "docker", 6) != 0;
}

static int too_many(const char *interface, const char *name, const char *host, const char *other,
		    const char *other_name, struct error *error)
{
	if (interface)
		return error_set(error, -ENOTUNIQ,
				   "interface %s has more than one IPv%d address (%s and %s)", name,
				   strchr(host, ':') ? 6 : 4, host, other);
	/* docker's client adds what to do about it. */
	if (!strcmp(name, other_name))
		return error_set(error, -ENOTUNIQ,
				   "could not choose an IP address to advertise since this system "
				   "has multiple addresses on interface %s (%s and %s)",
				   name, host, other);
	return error_set(error, -ENOTUNIQ,
			   "could not choose an IP address to advertise since this system has "
			   "multiple addresses on different interfaces (%s on %s and %s on %s)",
			   host, name, other, other_name);
}

/* One line of /proc/net/if_inet6, which has the flags that getifaddrs lacks. False: the address is not global, or
 * does not last. */
static bool read_lasting6(char *line, struct in6_addr *address, char **name)
{
	enum { ADDRESS, INDEX, PREFIX, SCOPE, FLAGS, NAME, FIELDS };
	char *field[FIELDS], *rest = NULL;

	for (int i = 0; i < FIELDS; i++)
		if (!(field[i] = strtok_r(i ? NULL : line, " \n", &rest)))
			return false;
	if (strlen(field[ADDRESS]) != 2 * sizeof(*address))
		return false;
	for (size_t i = 0; i < sizeof(*address); i++)
		address->s6_addr[i] = (uint8_t)strtoul((char[]){field[ADDRESS][2 * i], field[ADDRESS][2 * i + 1], 0}, NULL, 16);
	*name = field[NAME];
	return !strtoul(field[SCOPE], NULL, 16) &&
	       !(strtoul(field[FLAGS], NULL, 16) & (IFA_F_TEMPORARY | IFA_F_DEPRECATED | IFA_F_DADFAILED));
}

/* As find. */
static int find6(const char *interface, char host[INET6_ADDRSTRLEN], struct error *error)
{
	char line[128], other[INET6_ADDRSTRLEN], first[IF_NAMESIZE] = "", *name;
	FILE *all = fopen("/proc/thread-self/net/if_inet6", "re");
	struct in6_addr address;
	int rc = -ENODEV;

	while (all && rc != -ENOTUNIQ && fgets(line, sizeof(line), all)) {
		if (!read_lasting6(line, &address, &name) ||
		    (interface ? strcmp(interface, name) != 0 : !strcmp(name, "lo") || !strncmp(name, "docker", 6)))
			continue;
		inet_ntop(AF_INET6, &address, rc ? host : other, INET6_ADDRSTRLEN);
		rc = rc ? 0 : too_many(interface, first, host, other, name, error);
		snprintf(first, sizeof(first), "%s", name);
	}
	if (all)
		fclose(all);
	return rc;
}

/* The IPv4 address of an interface (NULL: of all that lead to other machines), or else the IPv6 one. -ENODEV: there
 * is none. -ENOTUNIQ: more than one. */
static int find(const char *interface, char host[INET6_ADDRSTRLEN], struct error *error)
{
	char other[INET6_ADDRSTRLEN], name[IF_NAMESIZE] = "";
	struct ifaddrs *all;
	int rc = -ENODEV;

	if (getifaddrs(&all))
		return -errno;
	for (const struct ifaddrs *a = all; a && rc != -ENOTUNIQ; a = a->ifa_next) {
		const struct sockaddr_in *in = (const void *)a->ifa_addr;

		if (!in || in->sin_family != AF_INET || !(a->ifa_flags & IFF_UP) ||
		    (interface ? strcmp(interface, a->ifa_name) != 0 : !leads_out(a)))
			continue;
		inet_ntop(AF_INET, &in->sin_addr, rc ? host : other, INET6_ADDRSTRLEN);
		if (!rc) {
			rc = too_many(interface, name, host, other, a->ifa_name, error);
			continue;
		}
		snprintf(name, sizeof(name), "%s", a->ifa_name);
		rc = 0;
	}
	freeifaddrs(all);
	if (rc == -ENODEV)
		rc = find6(interface, host, error);
	if (rc == -ENODEV && interface)
		error_set(error, rc, "interface %s has no usable IPv4 or IPv6 address",
			    interface);
	else if (rc == -ENODEV)
		error_set(error, rc, "could not find the system's IP address");
	return rc;
}

/* The address by which this machine reaches another, as that one sees it. No packet is sent. */
static int find_towards(const struct sockaddr *there, char host[INET6_ADDRSTRLEN])
{
	struct sockaddr_storage here;
	socklen_t size = sizeof(here);
	const socklen_t there_size =
	    there->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
	const int fd = socket(there->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int rc = fd < 0 ? -errno : 0;

	if (!rc && there->sa_family == AF_INET6)
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &(int){PREFER_PUBLIC_SOURCE}, sizeof(int));
	if (!rc &&
	    (connect(fd, there, there_size) || getsockname(fd, (struct sockaddr *)&here, &size) ||
	     getnameinfo((struct sockaddr *)&here, size, host, INET6_ADDRSTRLEN, NULL, 0,
			 NI_NUMERICHOST)))
		rc = -ENETUNREACH;
	if (fd >= 0)
		close(fd);
	return rc;
}

static bool is_here(const char *host)
{
	char text[INET6_ADDRSTRLEN];
	struct ifaddrs *all;
	bool found = false;

	if (getifaddrs(&all))
		return true; /* nothing is known against it */
	for (const struct ifaddrs *a = all; a && !found; a = a->ifa_next) {
		const socklen_t size =
		    !a->ifa_addr                         ? 0
		    : a->ifa_addr->sa_family == AF_INET  ? sizeof(struct sockaddr_in)
		    : a->ifa_addr->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6)
							 : 0;

		found =
		    size &&
		    !getnameinfo(a->ifa_addr, size, text, sizeof(text), NULL, 0, NI_NUMERICHOST) &&
		    !strcmp(text, host);
	}
	freeifaddrs(all);
	return found;
}

/* An address or an interface's name, as an address. */
static int resolve_host(const char *text, char host[INET6_ADDRSTRLEN], struct error *error)
{
	struct ip_address address;

	if (ip_address_parse(text, &address)) {
		snprintf(host, INET6_ADDRSTRLEN, "%s", ip_address_text(address).text);
		return 0;
	}
	if (if_nametoindex(text))
		return find(text, host, error);
	return -EINVAL;
}

static int resolve_listen(const char *text, struct node_addresses *out, char host[INET6_ADDRSTRLEN],
			  unsigned *port, struct error *error)
{
	char given[ADDRESSES_TEXT] = "";

	int rc;

	*port = ADDRESSES_PORT;
	rc = split(text && *text ? text : "0.0.0.0", given, port);
	if (!rc && !is_any(given))
		rc = resolve_host(given, host, error);
	if (rc == -EINVAL)
		error_set(error, rc,
			    "listen address must be an IP address or network interface (with "
			    "optional port number)");
	if (rc)
		return -EINVAL;
	if (is_any(given))
		snprintf(host, INET6_ADDRSTRLEN, "%.45s", *given ? given : "0.0.0.0");
	join(host, *port, out->listen);
	return 0;
}

/* An address or interface that stands for one, and not for all. */
static int resolve_one(const char *given, const char *words, char host[INET6_ADDRSTRLEN],
		       struct error *error)
{
	const int rc = is_any(given) ? -EINVAL : resolve_host(given, host, error);

	return rc == -EINVAL ? error_set(error, rc, "%s", words) : rc;
}

static int resolve_advertise(const char *text, const char *listen_host, unsigned port,
			     const struct sockaddr *manager, struct node_addresses *out,
			     struct error *error)
{
	char given[ADDRESSES_TEXT] = "";
	int rc = 0;

	if (text && *text) {
		if (split(text, given, &port))
			*given = 0;
		rc = resolve_one(given,
				 "advertise address must be a non-zero IP address or network "
				 "interface (with optional port number)",
				 out->host, error);
	} else if (!is_any(listen_host)) {
		snprintf(out->host, sizeof(out->host), "%s", listen_host);
	} else if (!manager || find_towards(manager, out->host)) {
		rc = find(NULL, out->host, error);
	}
	if (rc)
		return -EINVAL;
	join(out->host, port, out->advertise);
	return 0;
}

/* Where the machine is for others, though the address that it is known by is none of its own: the
 * one by which it reaches a manager, else that outside address. */
static int find_own(const char *outside, const struct sockaddr *manager,
		    char host[INET6_ADDRSTRLEN], struct error *error)
{
	struct sockaddr_in there = {.sin_family = AF_INET, .sin_port = htons(ADDRESSES_PORT)};

	if ((manager && !find_towards(manager, host)) ||
	    (inet_pton(AF_INET, outside, &there.sin_addr) == 1 &&
	     !find_towards((const struct sockaddr *)&there, host)) ||
	    !find(NULL, host, NULL))
		return 0;
	return error_set(error, -EINVAL,
			   "must specify a listening address because the address to advertise is "
			   "not recognized as a system address, and a system's IP address to use "
			   "could not be uniquely identified");
}

static int parse_data_path(const char *host, struct in_addr *out, struct error *error)
{
	return inet_pton(AF_INET, host, out) == 1 && !lb_is_vtep_alias(out->s_addr)
		   ? 0
		   : error_set(error, -EINVAL,
				 "%s cannot be the end of an IPv4 tunnel: specify another address with --data-path-addr", host);
}

/* The tunnel over IPv6 passes no NAT, and knows no zones. */
static int take_data_path6(const char *host, struct node_addresses *a, struct error *error)
{
	struct ip_address address;

	if (!ip_address_parse(host, &address) || IN6_IS_ADDR_LINKLOCAL(&address.in6) || !is_here(host))
		return error_set(error, -EINVAL,
				 "%s cannot be the data path address: specify a global or unique local address of this "
				 "machine with --data-path-addr", host);
	addresses_set_data_path(a, address);
	return 0;
}

/* *a: all but these two are resolved. */
static int resolve_data_path(const char *text, const char *listen_host,
			     const struct sockaddr *manager, struct node_addresses *a,
			     struct error *error)
{
	char host[INET6_ADDRSTRLEN], here[INET6_ADDRSTRLEN];
	int rc = 0;

	if (text && *text)
		rc = resolve_one(text,
				 "data path address must be a non-zero IP address or network "
				 "interface (without a port number)",
				 host, error);
	else if (a->own || strchr(a->host, ':'))
		snprintf(host, sizeof(host), "%s", a->host);
	else if (!is_any(listen_host))
		snprintf(host, sizeof(host), "%s", listen_host);
	else
		rc = find_own(a->host, manager, host, error);
	if (!rc && strchr(host, ':'))
		return take_data_path6(host, a, error);
	if (!rc)
		rc = parse_data_path(host, &a->data_path, error);
	if (rc)
		return -EINVAL;
	a->tunnel = a->data_path;
	if (is_here(host))
		return 0;
	/* Others have to use one that the network translates. */
	return find_own(host, manager, here, error) ? -EINVAL
						      : parse_data_path(here, &a->tunnel, error);
}

int addresses_resolve(const char *listen, const char *advertise, const char *data_path,
		      const struct sockaddr *manager, struct node_addresses *out,
		      struct error *error)
{
	struct node_addresses result = {0};
	char host[INET6_ADDRSTRLEN];
	unsigned port;
	int rc = resolve_listen(listen, &result, host, &port, error);

	if (!rc)
		rc = resolve_advertise(advertise, host, port, manager, &result, error);
	/* As in dockerd, the default of 0.0.0.0 covers an advertised IPv6 address. */
	if (!rc && is_any(host) && strchr(result.host, ':'))
		join("::", port, result.listen);
	result.own = !rc && is_here(result.host);
	if (!rc)
		rc = resolve_data_path(data_path, host, manager, &result, error);
	if (rc)
		return -EINVAL;
	*out = result;
	return 0;
}

/* HOST:PORT with another host, if it is the old one. */
static void replace_host(char text[ADDRESSES_TEXT], const char *old, const char *host)
{
	char found[ADDRESSES_TEXT];
	unsigned port = ADDRESSES_PORT;

	if (!split(text, found, &port) && !strcmp(found, old))
		join(host, port, text);
}

static void replace_data_path(struct node_addresses *a, struct in_addr before, struct in_addr now)
{
	if (a->data_path.s_addr == before.s_addr)
		a->data_path = now;
	if (a->tunnel.s_addr == before.s_addr)
		a->tunnel = now;
}

static bool follow_host(struct node_addresses *a, const struct sockaddr *manager)
{
	char host[INET6_ADDRSTRLEN];
	struct in_addr before, now;

	if (!a->own || is_here(a->host) ||
	    ((!manager || find_towards(manager, host)) && find(NULL, host, NULL)))
		return false;
	if (!strchr(host, ':') != !strchr(a->host, ':')) /* the other family has only come up first */
		return false;
	if (inet_pton(AF_INET, a->host, &before) == 1 && inet_pton(AF_INET, host, &now) == 1)
		replace_data_path(a, before, now);
	replace_host(a->listen, a->host, host);
	replace_host(a->advertise, a->host, host);
	strcpy(a->host, host);
	return true;
}

static bool follow_data_path(struct node_addresses *a, const struct sockaddr *manager)
{
	char host[INET6_ADDRSTRLEN];
	struct in_addr now;

	if (lb_is_vtep_alias(a->data_path.s_addr))
		return !is_here(ip_address_text(addresses_data_path(a)).text) && strchr(a->host, ':') &&
		       !take_data_path6(a->host, a, NULL);
	/* A record of before may say the outside address here, by which nothing arrives. */
	if (!a->tunnel.s_addr)
		a->tunnel = a->data_path;
	if (!a->tunnel.s_addr || !inet_ntop(AF_INET, &a->tunnel, host, sizeof(host)) ||
	    is_here(host) || find_own(a->host, manager, host, NULL) ||
	    inet_pton(AF_INET, host, &now) != 1)
		return false;
	replace_data_path(a, a->tunnel, now);
	return true;
}

bool addresses_follow(struct node_addresses *a, const struct sockaddr *manager)
{
	const bool host_moved = follow_host(a, manager);

	return follow_data_path(a, manager) || host_moved;
}

void addresses_here(const struct node_addresses *a, char text[ADDRESSES_TEXT])
{
	char host[ADDRESSES_TEXT] = "";
	unsigned port = ADDRESSES_PORT;

	split(a->listen, host, &port);
	if (is_any(host))
		snprintf(host, sizeof(host), "%s", strchr(host, ':') ? "::1" : "127.0.0.1");
	join(host, port, text);
}
