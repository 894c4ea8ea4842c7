// SPDX-License-Identifier: BSD-2-Clause
#include "lbtables/rules/balancing.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <string.h>

#define COUNT(array)      (sizeof(array) / sizeof((array)[0]))
#define FORMAT(text, ...) snprintf(text, BALANCING_TEXT_SIZE, __VA_ARGS__)

#include "lbtables/frontend/lb_flood_types.h"

enum { AFFINITY_S_MAX = 24 * 3600, SLOW_START_S_MAX = 3600, NUMBER_MAX = 1000000, HOST_PREFIX = 32, HOST_PREFIX6 = 128 };
enum { EJECT_AFTER = 3, EJECT_AFTER_MAX = 1000, EJECT_S = 5, EJECT_S_MAX = 3600 };

/* -- parts of values -------------------------------------------------------------------------- */

/* Decimal digits at *text, which is advanced. max must be below UINT32_MAX / 10. */
static bool take_number(const char **text, uint32_t min, uint32_t max, uint32_t *number)
{
	const char *at = *text;
	uint32_t value = 0;

	for (; isdigit((unsigned char)*at) && value <= max; at++)
		value = 10 * value + (uint32_t)(*at - '0');
	if (at == *text || value < min || value > max)
		return false;
	*text = at;
	*number = value;
	return true;
}

/* The end of a value: nothing, ",/24", or ",/24,/56" with the length for IPv6. */
static bool parse_prefix(const char *text, uint8_t *prefix, uint8_t *prefix6)
{
	uint32_t length = HOST_PREFIX, length6 = 0;

	if (strncmp(text, ",/", 2) == 0) {
		text += 2;
		if (!take_number(&text, 1, HOST_PREFIX, &length))
			return false;
	}
	if (strncmp(text, ",/", 2) == 0) {
		text += 2;
		if (!take_number(&text, 1, HOST_PREFIX6, &length6))
			return false;
	}
	*prefix = (uint8_t)length;
	*prefix6 = (uint8_t)length6;
	return !*text;
}

static void append_prefix(char *text, uint8_t prefix, uint8_t prefix6)
{
	const size_t used = strlen(text);

	if (prefix6)
		snprintf(text + used, BALANCING_TEXT_SIZE - used, ",/%u,/%u", prefix, prefix6);
	else if (prefix != HOST_PREFIX)
		snprintf(text + used, BALANCING_TEXT_SIZE - used, ",/%u", prefix);
}

static bool parse_word(const char *text, const char *const *words, size_t count, uint8_t *choice)
{
	for (size_t i = 0; i < count; i++) {
		if (strcmp(text, words[i]) == 0) {
			*choice = (uint8_t)i;
			return true;
		}
	}
	return false;
}

/* -- the options ------------------------------------------------------------------------------ */

/* Not 0.0.0.0/8, loopback, multicast or reserved: a client on another machine cannot connect to those. */
static bool is_unicast(uint32_t address_be)
{
	const uint32_t first = ntohl(address_be) >> 24;

	return first != 0 && first != 127 && first < 224;
}

static bool insert_address(struct balancing *to, uint32_t address_be)
{
	uint32_t at = 0;

	while (at < to->address_count && ntohl(to->addresses_be[at]) < ntohl(address_be))
		at++;
	if (to->address_count == BALANCING_ADDRESSES_MAX || to->addresses_be[at] == address_be)
		return false;
	memmove(&to->addresses_be[at + 1], &to->addresses_be[at], (to->address_count++ - at) * sizeof(address_be));
	to->addresses_be[at] = address_be;
	return true;
}

bool balancing_is_unicast6(const struct in6_addr *address)
{
	static const uint8_t zeros[8];

	return memcmp(address, zeros, sizeof(zeros)) != 0 && !IN6_IS_ADDR_MULTICAST(address) && !IN6_IS_ADDR_LINKLOCAL(address);
}

static bool insert_address6(struct balancing *to, const struct in6_addr *address)
{
	uint32_t at = 0;

	while (at < to->address6_count && memcmp(&to->addresses6[at], address, sizeof(*address)) < 0)
		at++;
	if (to->address6_count == BALANCING_ADDRESSES_MAX || balancing_has_address6(to, address))
		return false;
	memmove(&to->addresses6[at + 1], &to->addresses6[at], (to->address6_count++ - at) * sizeof(*address));
	to->addresses6[at] = *address;
	return true;
}

static bool parse_address(const char *text, struct balancing *to)
{
	struct in6_addr address6;
	uint32_t address_be;

	if (inet_pton(AF_INET6, text, &address6) == 1)
		return balancing_is_unicast6(&address6) && insert_address6(to, &address6);
	return inet_pton(AF_INET, text, &address_be) == 1 && is_unicast(address_be) && insert_address(to, address_be);
}

static bool parse_addresses(const char *text, struct balancing *to)
{
	memset(to->addresses_be, 0, sizeof(to->addresses_be));
	memset(to->addresses6, 0, sizeof(to->addresses6));
	to->address_count = to->address6_count = 0;
	do {
		const size_t length = strcspn(text, ",");
		char one[INET6_ADDRSTRLEN] = "";

		if (length >= sizeof(one))
			return false;
		memcpy(one, text, length);
		if (!parse_address(one, to))
			return false;
		text += length;
	} while (*text++);
	return true;
}

static void format_addresses(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	for (uint32_t i = 0; i < from->address_count + from->address6_count; i++) {
		if (i)
			*text++ = ',';
		if (i < from->address_count)
			inet_ntop(AF_INET, &from->addresses_be[i], text, INET_ADDRSTRLEN);
		else
			inet_ntop(AF_INET6, &from->addresses6[i - from->address_count], text, INET6_ADDRSTRLEN);
		text += strlen(text);
	}
}

static const char *const family_sets[] = {"ipv6,ipv4", [BALANCING_IPV4] = "ipv4", [BALANCING_IPV6] = "ipv6",
					  [BALANCING_IPV4 | BALANCING_IPV6] = "ipv4,ipv6"};

bool balancing_parse_families(const char *text, uint8_t *families)
{
	if (!parse_word(text, family_sets, COUNT(family_sets), families))
		return false;
	if (!*families)
		*families = BALANCING_IPV4 | BALANCING_IPV6;
	return true;
}

const char *balancing_families_text(uint8_t families)
{
	return family_sets[families ? families % COUNT(family_sets) : BALANCING_IPV4];
}

static bool parse_families(const char *text, struct balancing *to)
{
	return balancing_parse_families(text, &to->families);
}

static void format_families(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	if (from->families)
		FORMAT(text, "%s", balancing_families_text(from->families));
}

static const char *const schedulers[] = {
    [BALANCING_MH] = "mh",   [BALANCING_SH] = "sh",   [BALANCING_RR] = "rr", [BALANCING_WRR] = "wrr",   [BALANCING_LC] = "lc",
    [BALANCING_WLC] = "wlc", [BALANCING_SED] = "sed", [BALANCING_NQ] = "nq", [BALANCING_TWOS] = "twos", [BALANCING_FO] = "fo",
};

static bool parse_scheduler(const char *text, struct balancing *to)
{
	return parse_word(text, schedulers, COUNT(schedulers), &to->scheduler);
}

static void format_scheduler(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	if (from->scheduler != BALANCING_MH)
		FORMAT(text, "%s", schedulers[from->scheduler]);
}

/* "90s", "10m", "1h30m", or seconds without a unit as in `ipvsadm -p`. */
static bool take_time(const char **text, uint32_t max_s, uint32_t *seconds)
{
	uint32_t number;

	for (*seconds = 0; *seconds <= max_s && take_number(text, 0, max_s, &number);) {
		const uint32_t unit = **text == 'h' ? 3600 : **text == 'm' ? 60 : **text == 's';

		if (!unit && *seconds)
			return false;
		*seconds += number * (unit ? unit : 1);
		*text += unit != 0;
	}
	return *seconds > 0 && *seconds <= max_s;
}

static void format_time(uint32_t seconds, char text[BALANCING_TEXT_SIZE])
{
	if (seconds % 60)
		FORMAT(text, "%us", seconds);
	else if (seconds % 3600)
		FORMAT(text, "%um", seconds / 60);
	else if (seconds)
		FORMAT(text, "%uh", seconds / 3600);
}

static bool parse_affinity(const char *text, struct balancing *to)
{
	return take_time(&text, AFFINITY_S_MAX, &to->affinity_s) && parse_prefix(text, &to->affinity_prefix, &to->affinity_prefix6);
}

static void format_affinity(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	format_time(from->affinity_s, text);
	if (from->affinity_s)
		append_prefix(text, from->affinity_prefix, from->affinity_prefix6);
}

static bool parse_slow_start(const char *text, struct balancing *to)
{
	return take_time(&text, SLOW_START_S_MAX, &to->slow_start_s) && !*text;
}

static void format_slow_start(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	format_time(from->slow_start_s, text);
}

static const char *const returns[] = {"symmetric", "dsr"};

static bool parse_return(const char *text, struct balancing *to)
{
	return parse_word(text, returns, COUNT(returns), &to->dsr);
}

static void format_return(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	if (from->dsr)
		FORMAT(text, "%s", returns[from->dsr]);
}

static bool parse_max_connections(const char *text, struct balancing *to)
{
	return take_number(&text, 1, NUMBER_MAX, &to->max_connections) && !*text;
}

static void format_max_connections(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	if (from->max_connections)
		FORMAT(text, "%u", from->max_connections);
}

static bool parse_rate(const char *text, struct balancing *to)
{
	return take_number(&text, 1, NUMBER_MAX, &to->rate) && parse_prefix(text, &to->rate_prefix, &to->rate_prefix6);
}

static void format_rate(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	if (!from->rate)
		return;
	FORMAT(text, "%u", from->rate);
	append_prefix(text, from->rate_prefix, from->rate_prefix6);
}

static bool parse_syn_cookies(const char *text, struct balancing *to)
{
	to->syn_cookies = LB_SYN_COOKIES_OFF;
	return strcmp(text, "off") == 0 || (take_number(&text, 1, NUMBER_MAX, &to->syn_cookies) && !*text);
}

static void format_syn_cookies(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	if (from->syn_cookies == LB_SYN_COOKIES_OFF)
		FORMAT(text, "off");
	else if (from->syn_cookies)
		FORMAT(text, "%u", from->syn_cookies);
}

/* "on", "off", or the failures and an optional time: "5", "5,30s", "5,2m". */
static bool parse_eject(const char *text, struct balancing *to)
{
	uint32_t after = EJECT_AFTER, seconds = EJECT_S;

	if (strcmp(text, "off") == 0 || strcmp(text, "false") == 0) {
		after = 0;
		seconds = BALANCING_EJECT_OFF;
	} else if (strcmp(text, "on") != 0 && strcmp(text, "true") != 0) {
		if (!take_number(&text, 1, EJECT_AFTER_MAX, &after))
			return false;
		if (*text == ',') {
			text++;
			if (!take_number(&text, 1, EJECT_S_MAX, &seconds) || (*text != 's' && *text != 'm'))
				return false;
			seconds *= *text++ == 'm' ? 60 : 1;
		}
		if (*text || seconds > EJECT_S_MAX)
			return false;
	}
	to->eject_after = (uint16_t)after;
	to->eject_s = (uint16_t)seconds;
	return true;
}

static void format_eject(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	if (from->eject_after)
		FORMAT(text, "%u,%us", from->eject_after, from->eject_s);
	else if (from->eject_s == BALANCING_EJECT_OFF)
		FORMAT(text, "off");
}

static bool parse_canary_of(const char *text, struct balancing *to)
{
	const size_t length = strlen(text);

	if (!length || length >= sizeof(to->canary_of))
		return false;
	for (size_t i = 0; i < length; i++)
		if (!isalnum((unsigned char)text[i]) && !strchr("-_.", text[i]))
			return false;
	memset(to->canary_of, 0, sizeof(to->canary_of));
	memcpy(to->canary_of, text, length);
	return true;
}

static void format_canary_of(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	FORMAT(text, "%s", from->canary_of);
}

static bool parse_share(const char *text, struct balancing *to)
{
	uint32_t percent, tenths = 0;

	if (!take_number(&text, 0, 100, &percent))
		return false;
	if (text[0] == '.' && isdigit((unsigned char)text[1])) {
		tenths = (uint32_t)(text[1] - '0');
		text += 2;
	}
	to->share = (uint16_t)(100 * percent + 10 * tenths);
	to->has_share = true;
	return to->share <= BALANCING_SHARE_ALL && strcmp(text, "%") == 0;
}

static void format_share(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	if (from->has_share)
		FORMAT(text, "%g%%", from->share / 100.0);
}

static const char *const announcements[] = {[BALANCING_ANNOUNCE_NONE] = "none",
					    [BALANCING_ANNOUNCE_ARP] = "arp",
					    [BALANCING_ANNOUNCE_ROUTE] = "route",
					    [BALANCING_ANNOUNCE_ROUTE_ALWAYS] = "route-always"};

static bool parse_announce(const char *text, struct balancing *to)
{
	return parse_word(text, announcements, COUNT(announcements), &to->announce);
}

static void format_announce(const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	if (from->announce != BALANCING_ANNOUNCE_NONE)
		FORMAT(text, "%s", announcements[from->announce]);
}

static uint32_t announce_level(const struct balancing *options)
{
	return options->announce == BALANCING_ANNOUNCE_ROUTE_ALWAYS ? BALANCING_ROUTE_ALWAYS_LEVEL : 0;
}

static uint32_t addresses_level(const struct balancing *options)
{
	return options->address6_count ? BALANCING_IPV6_LEVEL : 0;
}

static uint32_t affinity_level(const struct balancing *options)
{
	return options->affinity_prefix6 ? BALANCING_IPV6_LEVEL : 0;
}

static uint32_t rate_level(const struct balancing *options)
{
	return options->rate_prefix6 ? BALANCING_IPV6_LEVEL : 0;
}

#define NAMED(suffix) .name = (suffix), .label = BALANCING_LABEL_PREFIX suffix, .flag = "lb-" suffix

static const struct balancing_option table[] = {
    {NAMED("address"), .key = "addresses", .is_list = true, .level = 1, .help = "Publish the ports at these addresses only: A[,B]",
     .values = "1 to 8 different unicast addresses of each family, such as 192.0.2.10,2001:db8::10", .parse = parse_addresses,
     .format = format_addresses, .value_level = addresses_level, .later_values = "IPv6"},
    {NAMED("families"), .key = "families", .is_list = true, .level = BALANCING_IPV6_LEVEL,
     .help = "Publish the ports for these clients: ipv4, ipv6 or ipv4,ipv6", .values = "ipv4, ipv6 or ipv4,ipv6",
     .parse = parse_families, .format = format_families},
    {NAMED("announce"), .key = "announce", .level = 1, .help = "How the cluster announces those addresses: arp or route",
     .values = "one of none, arp, route, route-always", .parse = parse_announce, .format = format_announce,
     .value_level = announce_level, .later_values = "route-always"},
    {NAMED("scheduler"), .key = "scheduler", .level = 1, .help = "How a new connection gets its task (mh)",
     .values = "one of mh, sh, rr, wrr, lc, wlc, sed, nq, twos, fo", .parse = parse_scheduler, .format = format_scheduler},
    {NAMED("affinity"), .key = "affinity", .level = 1, .help = "Keep a client on its task for this long: 10m[,/24]",
     .values = "a time from 1s to 24h and optional prefix lengths for IPv4 and IPv6, such as 10m, 10m,/24 or 10m,/24,/56",
     .parse = parse_affinity, .format = format_affinity, .value_level = affinity_level, .later_values = "IPv6"},
    {NAMED("max-connections"), .key = "max_connections", .level = 1, .help = "Open connections of each task at most",
     .values = "a whole number from 1 to 1000000", .parse = parse_max_connections, .format = format_max_connections},
    {NAMED("return"), .key = "return", .level = 1, .help = "The path of replies: symmetric or dsr (symmetric)",
     .values = "one of symmetric, dsr", .parse = parse_return, .format = format_return},
    {NAMED("rate"), .key = "rate", .level = 1, .help = "New connections a second from one source at most: N[,/24]",
     .values =
	 "a whole number from 1 to 1000000 and optional prefix lengths for IPv4 and IPv6, such as 100, 100,/24 or 100,/24,/56",
     .parse = parse_rate, .format = format_rate, .value_level = rate_level, .later_values = "IPv6"},
    {NAMED("syn-cookies"), .key = "syn_cookies", .level = 1,
     .help = "SYNs a second to one task above which its node sends SYN cookies, or off (1000)",
     .values = "off, or a whole number from 1 to 1000000", .parse = parse_syn_cookies, .format = format_syn_cookies},
    {NAMED("eject"), .key = "eject", .level = BALANCING_EJECT_LEVEL,
     .help = "Send no new connections to a task that refuses or ignores them: on, or FAILURES[,TIME] (3,5s)",
     .values = "on, off, or 1 to 1000 failures and an optional time from 1s to 60m, such as 5 or 5,30s", .parse = parse_eject,
     .format = format_eject},
    {NAMED("slow-start"), .key = "slow_start", .level = BALANCING_SLOW_START_LEVEL,
     .help = "A new task rises to its share over this time: 30s", .values = "a time from 1s to 1h, such as 30s",
     .parse = parse_slow_start, .format = format_slow_start},
    {NAMED("canary-of"), .level = 1, .help = "Take a share of this service's new connections", .values = "the name of a service",
     .parse = parse_canary_of, .format = format_canary_of},
    {NAMED("share"), .level = 1, .help = "The canary's share: 10%",
     .values = "a percentage from 0% to 100% with one decimal at most, such as 10% or 0.5%", .parse = parse_share,
     .format = format_share},
};
_Static_assert(COUNT(table) <= BALANCING_OPTIONS_MAX, "callers size their lists by it");

static uint8_t named_families(const struct balancing *options)
{
	return (options->address_count ? BALANCING_IPV4 : 0) | (options->address6_count ? BALANCING_IPV6 : 0);
}

int balancing_check(const struct balancing *options, struct error *error)
{
	if (options->families && (options->address_count || options->address6_count) &&
	    options->families != named_families(options))
		return error_set(error, -EINVAL,
				 "families is %s, but the addresses are %s; name an address of each family, "
				 "or leave families out",
				 balancing_families_text(options->families), balancing_families_text(named_families(options)));
	if (options->announce && !named_families(options))
		return error_set(error, -EINVAL, "announce needs the addresses to announce; set them too");
	if (options->scheduler == BALANCING_FO && options->max_connections)
		return error_set(error, -EINVAL,
				 "the scheduler fo uses one task, and cannot spill over at max-connections; "
				 "use wlc or no limit");
	if (options->scheduler == BALANCING_FO && options->slow_start_s)
		return error_set(error, -EINVAL,
				 "the scheduler fo gives all connections to one backend; use another, or no slow start");
	if (*options->canary_of && !options->has_share)
		return error_set(error, -EINVAL, "canary-of needs a share, such as share=10%%");
	if (options->has_share && !*options->canary_of)
		return error_set(error, -EINVAL, "share needs canary-of, the service whose connections are shared");
	return 0;
}

uint8_t balancing_families(const struct balancing *options, uint8_t standard)
{
	if (named_families(options))
		return named_families(options);
	if (options->families)
		return options->families;
	return standard ? standard : BALANCING_IPV4;
}

bool balancing_has_address(const struct balancing *options, uint32_t address_be)
{
	for (uint32_t i = 0; i < options->address_count; i++)
		if (options->addresses_be[i] == address_be)
			return true;
	return false;
}

bool balancing_has_address6(const struct balancing *options, const struct in6_addr *address)
{
	for (uint32_t i = 0; i < options->address6_count; i++)
		if (IN6_ARE_ADDR_EQUAL(&options->addresses6[i], address))
			return true;
	return false;
}

bool balancing_addresses_collide(const struct balancing *a, const struct balancing *b)
{
	for (uint32_t i = 0; i < a->address_count; i++)
		if (balancing_has_address(b, a->addresses_be[i]))
			return true;
	for (uint32_t i = 0; i < a->address6_count; i++)
		if (balancing_has_address6(b, &a->addresses6[i]))
			return true;
	return !named_families(a) && !named_families(b) && (!a->families || !b->families || a->families & b->families);
}

int balancing_check_without_tcp(const struct balancing *options, struct error *error)
{
	if (!options->rate && !options->syn_cookies && !options->eject_after)
		return 0;
	return error_set(error, -EINVAL,
			 "%s acts on TCP SYNs, and the service publishes no TCP port; "
			 "publish one, or leave the option out",
			 options->rate          ? "rate"
			 : options->syn_cookies ? "syn-cookies"
						: "eject");
}

/* -- by the table ----------------------------------------------------------------------------- */

const struct balancing_option *balancing_next(const struct balancing_option *previous)
{
	for (const struct balancing_option *option = previous ? previous + 1 : table; option < table + COUNT(table); option++)
		if (option->level)
			return option;
	return NULL;
}

int balancing_parse(const struct balancing_option *option, const char *text, struct balancing *to, struct error *error)
{
	struct balancing parsed = *to;
	char shown[128];

	if (option->parse(text, &parsed)) {
		*to = parsed;
		return 0;
	}
	snprintf(shown, sizeof(shown), "%s", text);
	for (char *at = shown; *at; at++)
		*at = isprint((unsigned char)*at) ? *at : '?';
	return error_set(error, -EINVAL, "\"%s\" is not valid; use %s", shown, option->values);
}

int balancing_parse_label(const char *key, const char *value, struct balancing *to, struct error *error)
{
	char known[256] = "";
	struct error why;

	if (strncmp(key, BALANCING_LABEL_PREFIX, strlen(BALANCING_LABEL_PREFIX)) != 0)
		return 0;
	BALANCING_FOR_EACH (option) {
		const size_t used = strlen(known);

		if (strcmp(key, option->label) == 0)
			return balancing_parse(option, value, to, &why)
				   ? error_set(error, why.code, "label %s: %.400s", key, why.message)
				   : 0;
		snprintf(known + used, sizeof(known) - used, "%s%s", used ? ", " : "", option->name);
	}
	return error_set(error, -EINVAL, "label %.64s is not known on a service; after " BALANCING_LABEL_PREFIX " use one of %s",
			 key, known);
}

int balancing_parse_node_label(const char *key, const char *value, uint16_t *weight, struct error *error)
{
	uint32_t number;

	if (strncmp(key, BALANCING_LABEL_PREFIX, strlen(BALANCING_LABEL_PREFIX)) != 0)
		return 0;
	if (strcmp(key, BALANCING_WEIGHT_LABEL) != 0)
		return error_set(error, -EINVAL, "label %.64s is not known on a node; use " BALANCING_WEIGHT_LABEL, key);
	if (!take_number(&value, 0, BALANCING_WEIGHT_MAX, &number) || *value)
		return error_set(error, -EINVAL, "label %s: use a whole number from 0 to %d", key, BALANCING_WEIGHT_MAX);
	*weight = (uint16_t)number;
	return 0;
}

bool balancing_format(const struct balancing_option *option, const struct balancing *from, char text[BALANCING_TEXT_SIZE])
{
	text[0] = '\0';
	option->format(from, text);
	return text[0] != '\0';
}

void balancing_format_line(const struct balancing *from, char line[BALANCING_LINE_SIZE])
{
	char text[BALANCING_TEXT_SIZE];

	line[0] = '\0';
	BALANCING_FOR_EACH (option) {
		const size_t used = strlen(line);

		if (balancing_format(option, from, text))
			snprintf(line + used, BALANCING_LINE_SIZE - used, "%s%s=%s", used ? " " : "", option->name, text);
	}
}

struct balancing balancing_parse_line(const char *line)
{
	struct balancing options = {0};
	char copy[BALANCING_LINE_SIZE], *rest = copy, *value;

	snprintf(copy, sizeof(copy), "%s", line ? line : "");
	while ((value = strsep(&rest, " "))) {
		const char *name = strsep(&value, "=");

		BALANCING_FOR_EACH (option)
			if (value && strcmp(name, option->name) == 0)
				(void)balancing_parse(option, value, &options, NULL);
	}
	return options;
}

const struct balancing_option *balancing_unknown_at(const struct balancing *options, uint32_t level)
{
	char text[BALANCING_TEXT_SIZE];

	BALANCING_FOR_EACH (option)
		if ((option->level > level && balancing_format(option, options, text)) ||
		    (option->value_level && option->value_level(options) > level))
			return option;
	return NULL;
}
