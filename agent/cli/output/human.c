// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/output/human.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "control/base/clock.h"
#include "control/base/json_auto.h"
#include "control/base/nanoseconds.h"
#include "control/base/rfc3339.h"

void human_duration(int64_t ns, char text[HUMAN_SIZE])
{
	const int64_t seconds = ns / NS_PER_S, minutes = seconds / 60;
	const int64_t hours = (seconds + 1800) / 3600; /* rounded, unlike the others */

	if (seconds < 1)
		snprintf(text, HUMAN_SIZE, "Less than a second");
	else if (seconds == 1)
		snprintf(text, HUMAN_SIZE, "1 second");
	else if (seconds < 60)
		snprintf(text, HUMAN_SIZE, "%lld seconds", (long long)seconds);
	else if (minutes == 1)
		snprintf(text, HUMAN_SIZE, "About a minute");
	else if (minutes < 60)
		snprintf(text, HUMAN_SIZE, "%lld minutes", (long long)minutes);
	else if (hours == 1)
		snprintf(text, HUMAN_SIZE, "About an hour");
	else if (hours < 48)
		snprintf(text, HUMAN_SIZE, "%lld hours", (long long)hours);
	else if (hours < 24 * 7 * 2)
		snprintf(text, HUMAN_SIZE, "%lld days", (long long)hours / 24);
	else if (hours < 24 * 30 * 2)
		snprintf(text, HUMAN_SIZE, "%lld weeks", (long long)hours / 24 / 7);
	else if (hours < 24 * 365 * 2)
		snprintf(text, HUMAN_SIZE, "%lld months", (long long)hours / 24 / 30);
	else
		snprintf(text, HUMAN_SIZE, "%lld years", (long long)seconds / 3600 / 24 / 365);
}

static void write_ago(int64_t then_ns, char text[HUMAN_SIZE])
{
	human_duration(clock_wall_ns() - then_ns, text);
	strcat(text, " ago");
}

void human_ago(const char *rfc3339, char text[HUMAN_SIZE])
{
	int64_t then_ns;

	*text = 0;
	if (rfc3339 && !rfc3339_parse(rfc3339, &then_ns))
		write_ago(then_ns, text);
}

void human_ago_seconds(int64_t seconds, char text[HUMAN_SIZE])
{
	write_ago(seconds * NS_PER_S, text);
}

/* Digits of a fraction without its last zeros. */
static void write_fraction(FILE *out, int64_t part, int digits)
{
	if (!part)
		return;
	for (; part % 10 == 0; digits--)
		part /= 10;
	fprintf(out, ".%0*lld", digits, (long long)part);
}

void human_exact(int64_t ns, char text[HUMAN_SIZE])
{
	FILE *out = fmemopen(text, HUMAN_SIZE, "w");
	const int64_t seconds = ns / NS_PER_S;

	if (!out)
		return;
	if (!ns) {
		fputs("0s", out);
	} else if (ns < 1000) {
		fprintf(out, "%lldns", (long long)ns);
	} else if (ns < NS_PER_S / 1000) {
		fprintf(out, "%lld", (long long)ns / 1000);
		write_fraction(out, ns % 1000, 3);
		fputs("\u00b5s", out);
	} else if (ns < NS_PER_S) {
		fprintf(out, "%lld", (long long)ns / 1000000);
		write_fraction(out, ns % 1000000, 6);
		fputs("ms", out);
	} else {
		if (seconds >= 3600)
			fprintf(out, "%lldh", (long long)seconds / 3600);
		if (seconds >= 60)
			fprintf(out, "%lldm", (long long)seconds / 60 % 60);
		fprintf(out, "%lld", (long long)seconds % 60);
		write_fraction(out, ns % NS_PER_S, 9);
		fputc('s', out);
	}
	fclose(out);
}

void human_time(const char *rfc3339, const char *utc, char text[HUMAN_SIZE])
{
	char exact[RFC3339_SIZE];
	int64_t time_ns;

	*text = 0;
	if (!rfc3339 || rfc3339_parse(rfc3339, &time_ns))
		return;
	rfc3339_format(time_ns, exact);
	snprintf(text, HUMAN_SIZE, "%.10s %.*s +0000 %s", exact, (int)strcspn(exact + 11, "Z"),
		 exact + 11, utc);
}

void human_local_time(int64_t seconds, char text[HUMAN_SIZE])
{
	const time_t at = seconds;
	struct tm broken;

	if (!localtime_r(&at, &broken) ||
	    !strftime(text, HUMAN_SIZE, "%Y-%m-%d %H:%M:%S %z %Z", &broken))
		*text = 0;
}

static void write_size(double bytes, double step, int digits, const char *const units[],
		       char text[HUMAN_SIZE])
{
	size_t unit = 0;

	while (bytes >= step && units[unit + 1]) {
		bytes /= step;
		unit++;
	}
	snprintf(text, HUMAN_SIZE, "%.*g%s", digits, bytes, units[unit]);
}

void human_size(double bytes, int digits, char text[HUMAN_SIZE])
{
	static const char *const units[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB", NULL};

	write_size(bytes, 1000, digits, units, text);
}

void human_bytes(double bytes, char text[HUMAN_SIZE])
{
	static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB", NULL};

	write_size(bytes, 1024, 4, units, text);
}

json_t *human_id(const char *id)
{
	const char *colon = id ? strchr(id, ':') : NULL;
	const char *start = colon ? colon + 1 : id ?: "";

	return json_stringn(start, strnlen(start, 12));
}

json_t *human_cut(const char *text, size_t characters)
{
	size_t count = 0, keep = 0;

	for (const char *at = text; *at; at++) {
		if ((*at & 0xc0) == 0x80)
			continue;
		if (++count == characters)
			keep = (size_t)(at - text);
	}
	return count <= characters ? json_string(text)
				   : json_sprintf("%.*s\u2026", (int)keep, text);
}

json_t *human_capital(const char *text)
{
	return *text ? json_sprintf("%c%s", toupper((unsigned char)*text), text + 1)
		     : json_string("");
}

static int by_text(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

json_t *human_labels(const json_t *labels)
{
	const size_t size = json_object_size(labels);
	char **pairs = calloc(size + 1, sizeof(*pairs)), *text = NULL;
	json_t *joined = NULL, *value;
	const char *name;
	size_t count = 0, length;
	FILE *out = open_memstream(&text, &length);

	json_object_foreach ((json_t *)labels, name, value)
		if (pairs &&
		    asprintf(&pairs[count], "%s=%s", name, json_string_value(value) ?: "") >= 0)
			count++;
	if (pairs)
		qsort(pairs, count, sizeof(*pairs), by_text);
	for (size_t i = 0; i < count; i++) {
		if (out)
			fprintf(out, "%s%s", i ? "," : "", pairs[i]);
		free(pairs[i]);
	}
	free(pairs);
	if (out && !fclose(out))
		joined = json_string(text);
	free(text);
	return joined;
}

json_t *human_image(const char *name)
{
	static const char hub[] = "docker.io/", official[] = "library/";
	const char *digest = strchr(name, '@'), *slash = strrchr(name, '/');
	const char *tag = strchr(slash ?: name, ':');

	if (!strncmp(name, hub, sizeof(hub) - 1)) {
		name += sizeof(hub) - 1;
		if (!strncmp(name, official, sizeof(official) - 1))
			name += sizeof(official) - 1;
	}
	return digest && tag && tag < digest ? json_stringn(name, (size_t)(digest - name))
					     : json_string(name);
}
