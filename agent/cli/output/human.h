/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_OUTPUT_HUMAN_H
#define FL_AGENT_CLI_OUTPUT_HUMAN_H
/* Times, sizes and names as docker shows them. Pure, but for the clock in human_ago. */
#include <jansson.h>
#include <stdint.h>

enum { HUMAN_SIZE = 64 };

/* "About a minute", "3 weeks". */
void human_duration(int64_t ns, char text[HUMAN_SIZE]);
/* How long ago that was: "2 minutes ago"; "" if it is no time. */
void human_ago(const char *rfc3339, char text[HUMAN_SIZE]);
void human_ago_seconds(int64_t seconds, char text[HUMAN_SIZE]); /* since 1970 */
/* "1m30s", as Go prints a duration. */
void human_exact(int64_t ns, char text[HUMAN_SIZE]);
/* "2026-11-21 07:07:53.95787073 +0000 UTC", as Go prints a time; utc: the zone's name. */
void human_time(const char *rfc3339, const char *utc, char text[HUMAN_SIZE]);
/* The same from seconds, in the local zone. */
void human_local_time(int64_t seconds, char text[HUMAN_SIZE]);

/* "1.98MB" by 1000 with so many digits; "23.54GiB" by 1024. */
void human_size(double bytes, int digits, char text[HUMAN_SIZE]);
void human_bytes(double bytes, char text[HUMAN_SIZE]);

/* New strings. The first 12 characters of an ID, without its "sha256:". */
json_t *human_id(const char *id);
/* At most so many characters (not bytes), the last of them "…" if there were more. */
json_t *human_cut(const char *text, size_t characters);
/* "ready" as "Ready". */
json_t *human_capital(const char *text);
/* {"a": "1"} as "a=1,b=2". */
json_t *human_labels(const json_t *labels);
/* An image's name without the digest that follows its tag, and without docker.io/library/. */
json_t *human_image(const char *name);
#endif
