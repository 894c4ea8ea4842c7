// SPDX-License-Identifier: BSD-2-Clause
/* Each function appends its text, and returns the end. printf would take most of the log's time. */
#include "lbtables/events/line.h"

#include <time.h>

enum { NS_PER_US = 1000, NS_PER_MS = 1000 * 1000, NS_PER_S = 1000 * 1000 * 1000 };

/* digits: the least number of them. */
static char *put_number(char *at, uint64_t number, int digits)
{
	char reversed[20];
	int count = 0;

	for (; number || count < digits; number /= 10)
		reversed[count++] = (char)('0' + number % 10);
	while (count)
		*at++ = reversed[--count];
	return at;
}

static char *put_time(char *at, uint64_t unix_ns)
{
	static _Thread_local struct {
		time_t second;
		char text[sizeof("2000-01-01T00:00:00.")];
	} last;
	const time_t second = (time_t)(unix_ns / NS_PER_S);
	struct tm parts;

	if ((second != last.second || !*last.text) && gmtime_r(&second, &parts)) {
		strftime(last.text, sizeof(last.text), "%Y-%m-%dT%H:%M:%S.", &parts);
		last.second = second;
	}
	at = stpcpy(stpcpy(at, "{\"time\":\""), last.text);
	return stpcpy(put_number(at, unix_ns % NS_PER_S / NS_PER_MS, 3), "Z\"");
}

static char *put_ipv4(char *at, struct in_addr address)
{
	const uint8_t *bytes = (const uint8_t *)&address;

	for (int i = 0; i < 4; i++)
		at = put_number(stpcpy(at, i ? "." : ""), bytes[i], 1);
	return at;
}

static char *put_endpoint(char *at, const char *key, struct flow_endpoint endpoint)
{
	at = stpcpy(at, key);
	if (!ip_address_is_set(endpoint.address))
		return stpcpy(at, "null");
	if (ip_address_is6(endpoint.address))
		at = stpcpy(stpcpy(stpcpy(at, "\"["), ip_address_text(endpoint.address).text), "]");
	else
		at = put_ipv4(stpcpy(at, "\""), ip_address_to4(endpoint.address));
	return stpcpy(put_number(stpcpy(at, ":"), endpoint.port, 1), "\"");
}

/* No valid name has a character that JSON would have to escape. */
static char *put_name(char *at, const char *name)
{
	for (size_t i = 0; name[i] && i < LOG_NAME_MAX; i++)
		*at++ = name[i] >= ' ' && name[i] <= '~' && name[i] != '"' && name[i] != '\\' ? name[i] : '?';
	return at;
}

static char *put_duration(char *at, const struct flow_report *report)
{
	const uint64_t ns = report->ended_ns - report->began_ns;

	if (!report->began_ns)
		return stpcpy(at, "null");
	return put_number(stpcpy(put_number(at, ns / NS_PER_MS, 1), "."), ns % NS_PER_MS / NS_PER_US, 3);
}

size_t log_line_of_flow(char line[LOG_LINE_SIZE], uint64_t unix_ns, const char *service, const struct flow_report *report)
{
	char *at = put_time(line, unix_ns);

	at = put_duration(stpcpy(at, ",\"duration_ms\":"), report);
	at = put_name(stpcpy(at, ",\"service\":\""), service);
	at = stpcpy(at, report->is_udp ? "\",\"protocol\":\"udp\"" : "\",\"protocol\":\"tcp\"");
	at = put_endpoint(at, ",\"client\":", report->client);
	at = put_endpoint(at, ",\"frontend\":", report->frontend);
	at = put_endpoint(at, ",\"source\":", report->source);
	at = put_endpoint(at, ",\"server\":", report->server);
	at = stpcpy(at, ",\"retries\":");
	at = report->began_ns ? put_number(at, report->retries, 1) : stpcpy(at, "null");
	at = stpcpy(stpcpy(at, ",\"end\":\""), flow_end_name(report->end));
	return (size_t)(stpcpy(at, "\"}\n") - line);
}

size_t log_line_of_loss(char line[LOG_LINE_SIZE], uint64_t unix_ns, uint64_t events, uint64_t lines)
{
	char *at = put_time(line, unix_ns);

	at = put_number(stpcpy(at, ",\"lost_events\":"), events, 1);
	at = put_number(stpcpy(at, ",\"lost_lines\":"), lines, 1);
	return (size_t)(stpcpy(at, "}\n") - line);
}
