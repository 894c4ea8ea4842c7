/* SPDX-License-Identifier: BSD-2-Clause */
/* Whole messages, byte by byte: journald's native protocol, RFC 3164, GELF 1.1, MessagePack. */
#include "agent/log/wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static struct log_wire wire;
static struct log_envelope envelope;

static int open_wire(json_t *remote)
{
	const int err = log_wire_open(&wire, remote);

	json_decref(remote);
	snprintf(wire.hostname, sizeof(wire.hostname), "node");
	wire.pid = 7;
	envelope = (struct log_envelope){.line_id = "id"};
	return err;
}

static int open_with_field(const char *driver, json_t *value)
{
	return open_wire(
	    json_pack("{s:s, s:s, s:{s:o}}", "driver", driver, "tag", "web", "fields", "K", value));
}

static void check(bool partial, const char *wanted, size_t length)
{
	static char out[LOG_WIRE_MAX];
	const struct log_message message = {LOG_STDERR, "hi", 2, partial, 1795244794076227202};

	assert_int_equal(log_wire_encode(&wire, &message, &envelope, out), length);
	assert_memory_equal(out, wanted, length);
}
#define CHECK(partial, wanted) check(partial, wanted, sizeof(wanted) - 1)

static void journald(void **state)
{
	(void)state;
	assert_int_equal(open_with_field("journald", json_string("v")), 0);
	envelope.ordinal = 2;
	CHECK(true, "PRIORITY=3\nSYSLOG_TIMESTAMP=2026-11-21T07:06:34.076227202Z\n"
		    "CONTAINER_PARTIAL_MESSAGE=true\nCONTAINER_PARTIAL_ID=id\n"
		    "CONTAINER_PARTIAL_ORDINAL=2\nCONTAINER_PARTIAL_LAST=false\n"
		    "K\n\1\0\0\0\0\0\0\0v\nMESSAGE\n\2\0\0\0\0\0\0\0hi\n");
}

static void syslog(void **state)
{
	(void)state;
	setenv("TZ", "TST-2", 1);
	tzset();
	assert_int_equal(open_wire(json_pack("{s:s, s:s, s:s, s:i}", "driver", "syslog", "tag",
					     "web", "format", "rfc3164", "facility", 3)),
			 0);
	CHECK(false, "<27>Nov 21 09:06:34 node web[7]: hi\n");
	wire.format = WIRE_RFC5424_MICRO;
	CHECK(false, "<27>1 2026-11-21T09:06:34.076227+02:00 node web 7 web - hi\n");
}

static void gelf(void **state)
{
	(void)state;
	assert_int_equal(open_with_field("gelf", json_string("v")), 0);
	CHECK(false,
	      "{\"version\":\"1.1\",\"host\":\"node\",\"timestamp\":1795244794.076,\"level\":3,"
	      "\"short_message\":\"hi\",\"K\":\"v\"}\0");
}

#define TEXT(length, text) "\xdb\0\0\0" length text
#define HEAD(count)        "\x93" TEXT("\3", "web") "\xce\x6b\x01\x42\xfa\xde\0" count
#define FIELDS             TEXT("\1", "K") TEXT("\1", "v") TEXT("\6", "source") TEXT("\6", "stderr")
#define LINE               TEXT("\3", "log") TEXT("\2", "hi")
#define PIECE                                                                                      \
	TEXT("\17", "partial_message")                                                             \
	TEXT("\4", "true") TEXT("\12", "partial_id") TEXT("\2", "id")                              \
	    TEXT("\17", "partial_ordinal") TEXT("\1", "2") TEXT("\14", "partial_last")

static void fluentd(void **state)
{
	(void)state;
	assert_int_equal(open_with_field("fluentd", json_string("v")), 0);
	CHECK(false, HEAD("\3") FIELDS LINE);
	envelope.ordinal = 2;
	CHECK(true, HEAD("\7") FIELDS PIECE TEXT("\5", "false") LINE);
	CHECK(false, HEAD("\7") FIELDS PIECE TEXT("\4", "true") LINE);
	envelope = (struct log_envelope){.chunk_id = "id"};
	wire.sub_second = true;
	CHECK(false,
	      "\x94" TEXT("\3", "web") "\xd7\0\x6b\x01\x42\xfa\x04\x8b\x22\x82\xde\0\3" FIELDS LINE
				       "\x81" TEXT("\5", "chunk") TEXT("\2", "id"));
}

static void what_is_refused(void **state)
{
	(void)state;
	assert_int_equal(open_with_field("odd", json_string("v")), -EINVAL);
	assert_int_equal(open_with_field("syslog", json_string("v")), -EINVAL);
	assert_int_equal(open_with_field("gelf", json_integer(1)), -EINVAL);
	assert_int_equal(open_with_field("gelf", json_sprintf("%8000s", "")), 0);
	assert_int_equal(open_with_field("gelf", json_sprintf("%8192s", "")), -E2BIG);
	assert_int_equal(open_wire(json_pack("{s:s, s:s}", "driver", "syslog", "format", "odd")),
			 -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(journald), cmocka_unit_test(syslog),          cmocka_unit_test(gelf),
	    cmocka_unit_test(fluentd),  cmocka_unit_test(what_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
