/* SPDX-License-Identifier: BSD-2-Clause */
/* DNS messages byte by byte, as RFC 1035, 2308, 4035 and 6891 have them. */
#include "agent/dns/message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

/* WEB.a, type A, class IN */
#define NAME  "\3WEB\1a\0"
#define ASKED NAME "\0\1\0\1"
#define OPT   "\0\0\x29\x04\xd0\0\0\0\0\0\0" /* room 1232 */
enum { NAME_SIZE = 7, ASKED_SIZE = 11 };

static struct dns_question question;
static uint8_t bytes[4096];

static int read_text(const char *message, size_t size)
{
	return dns_question_read((const uint8_t *)message, size, &question);
}
#define READ(message) read_text(message, sizeof(message) - 1)

static void questions(void **state)
{
	char name[NS_MAXDNAME];

	(void)state;
	assert_int_equal(READ("\x12\x34\1\x10\0\1\0\0\0\0\0\0" ASKED), ns_r_noerror);
	assert_int_equal(question.id, 0x1234);
	assert_true(question.recursion && question.unchecked && !question.edns);
	assert_int_equal(question.type, ns_t_a);
	assert_int_equal(question.class, ns_c_in);
	assert_int_equal(question.asked_size, ASKED_SIZE);
	assert_int_equal(question.room, 512);
	dns_question_name(&question, name);
	assert_string_equal(name, "web.a");
	assert_int_equal(READ("\0\0\0\0\0\1\0\0\0\0\0\1" ASKED OPT), ns_r_noerror);
	assert_true(question.edns && !question.dnssec && !question.recursion &&
		    !question.unchecked);
	assert_int_equal(question.room, 1232);
	assert_int_equal(READ("\0\0\0\0\0\1\0\0\0\0\0\1" ASKED "\0\0\x29\0\1\0\0\x80\0\0\0"),
			 ns_r_noerror);
	assert_true(question.dnssec);
	assert_int_equal(question.room, 512); /* no less, whatever is said */
	assert_int_equal(READ("\0\0\0\0\0\1\0\0\0\0\0\1" ASKED "\0\0\x29\xff\xff\0\0\0\0\0\0"),
			 ns_r_noerror);
	assert_int_equal(question.room, DNS_UDP_ROOM_MAX);
}

static void what_is_none(void **state)
{
	(void)state;
	assert_int_equal(READ("\0\0\0\0\0\1\0\0\0\0\0"), DNS_SILENCE);
	assert_int_equal(READ("\0\0\x80\0\0\1\0\0\0\0\0\0" ASKED), DNS_SILENCE);  /* an answer */
	assert_int_equal(READ("\0\0\x28\0\0\1\0\0\0\0\0\0" ASKED), ns_r_notimpl); /* an update */
	assert_int_equal(question.opcode, 5);
	assert_int_equal(READ("\0\0\0\0\0\0\0\0\0\0\0\0"), ns_r_formerr);
	assert_int_equal(READ("\0\0\0\0\0\2\0\0\0\0\0\0" ASKED ASKED), ns_r_formerr);
	assert_int_equal(READ("\0\0\0\0\0\1\0\0\0\0\0\0" NAME "\0\1\0"), ns_r_formerr);
	assert_int_equal(READ("\0\0\0\0\0\1\0\0\0\0\0\0\xc0\x0c\0\1\0\1"), ns_r_formerr);
	assert_int_equal(READ("\0\0\0\0\0\1\0\0\0\0\0\2" ASKED OPT OPT), ns_r_formerr);
	assert_int_equal(READ("\0\0\0\0\0\1\0\0\0\0\0\1" ASKED "\0\0\x29\x04\xd0\0\1\0\0\0\0"),
			 ns_r_badvers);
}

static void asked_of_another_server(void **state)
{
	size_t size;

	(void)state;
	assert_int_equal(READ("\0\0\1\x10\0\1\0\0\0\0\0\1" ASKED "\0\0\x29\4\xd0\0\0\x80\0\0\0"),
			 ns_r_noerror);
	size = dns_question_write(&question, 0x4321, false, bytes);
	assert_int_equal(size, 12 + ASKED_SIZE);
	assert_memory_equal(bytes, "\x43\x21\1\x10\0\1\0\0\0\0\0\0" ASKED, size);
	size = dns_question_write(&question, 0x4321, true, bytes);
	assert_int_equal(size, 12 + ASKED_SIZE + DNS_OPT_SIZE);
	assert_memory_equal(
	    bytes, "\x43\x21\1\x10\0\1\0\0\0\0\0\1" ASKED "\0\0\x29\4\xd0\0\0\x80\0\0\0", size);
}

static void replies(void **state)
{
	struct dns_reply reply;
	size_t size;

	(void)state;
	assert_int_equal(READ("\x12\x34\1\0\0\1\0\0\0\0\0\0" ASKED), ns_r_noerror);
	dns_reply_begin(&reply, &question, bytes, 512);
	dns_reply_add(&reply, ns_t_a, 258, "\xa\0\1\3", 4);
	size = dns_reply_end(&reply, ns_r_noerror, true);
	assert_int_equal(size, 12 + ASKED_SIZE + 16);
	assert_memory_equal(
	    bytes, "\x12\x34\x85\x80\0\1\0\1\0\0\0\0" ASKED "\xc0\x0c\0\1\0\1\0\0\1\2\0\4\xa\0\1\3",
	    size);
	/* Errors above 15 go on in the OPT record. */
	question.edns = true;
	dns_reply_begin(&reply, &question, bytes, 512);
	size = dns_reply_end(&reply, ns_r_badvers, false);
	assert_memory_equal(
	    bytes, "\x12\x34\x81\x80\0\1\0\0\0\0\0\1" ASKED "\0\0\x29\4\xd0\1\0\0\0\0\0", size);
	/* What does not fit is left out, and that is said. */
	question.edns = false;
	dns_reply_begin(&reply, &question, bytes, 512);
	for (int i = 0; i < 31; i++)
		dns_reply_add(&reply, ns_t_a, 0, "\xa\0\1\3", 4);
	assert_int_equal(reply.answers, (512 - 12 - ASKED_SIZE) / 16);
	assert_int_equal(dns_reply_end(&reply, ns_r_noerror, true),
			 12 + ASKED_SIZE + 16 * reply.answers);
	assert_int_equal(bytes[2], 0x87);
}

#define ANSWER(flags, answers, authorities, more)                                                  \
	"\0\0" flags "\0\1\0" answers "\0" authorities "\0\0" ASKED more
#define A(ttl) "\xc0\x0c\0\1\0\1\0\0" ttl "\0\4\xa\0\1\3"
/* Its last field is how long a name may be known to be missing. */
#define SOA(ttl, least) "\0\0\6\0\1\0\0" ttl "\0\x16\0\0\0\0\0\1\0\0\0\1\0\0\0\1\0\0\0\1\0\0" least

static uint32_t lifetime_of(const char *answer, size_t size)
{
	return dns_answer_lifetime((const uint8_t *)answer, size);
}
#define LIFETIME(answer) lifetime_of(answer, sizeof(answer) - 1)

static void how_long_an_answer_is_good(void **state)
{
	(void)state;
	assert_int_equal(LIFETIME(ANSWER("\x81\x80", "\1", "\0", A("\1\x2c"))), 300);
	assert_int_equal(LIFETIME(ANSWER("\x81\x80", "\2", "\0", A("\1\x2c") A("\0\7"))), 7);
	assert_int_equal(LIFETIME(ANSWER("\x81\x80", "\1", "\0", A("\xff\xff"))), 3600);
	assert_int_equal(LIFETIME(ANSWER("\x83\x80", "\1", "\0", A("\0\7"))), 0); /* cut */
	assert_int_equal(LIFETIME(ANSWER("\x81\x82", "\0", "\0", "")), 0);        /* SERVFAIL */
	/* There is no such name, or it has no address. */
	assert_int_equal(LIFETIME(ANSWER("\x81\x83", "\0", "\0", "")), 0);
	/* What the zone says of names that are not there is not for one that is. */
	assert_int_equal(
	    LIFETIME(ANSWER("\x81\x80", "\1", "\1", A("\0\x64") SOA("\0\x78", "\0\x1e"))), 100);
	assert_int_equal(LIFETIME(ANSWER("\x81\x83", "\0", "\1", SOA("\0\x28", "\0\x1e"))), 30);
	assert_int_equal(LIFETIME(ANSWER("\x81\x80", "\0", "\1", SOA("\0\x14", "\0\x1e"))), 20);
	assert_int_equal(LIFETIME(ANSWER("\x81\x80", "\0", "\1", SOA("\1\x2c", "\1\x2c"))), 60);
	assert_int_equal(lifetime_of("\0\0\x81\x80\0\1", 6), 0);
}

static size_t relay(const char *answer, size_t size, uint32_t age, size_t room)
{
	return dns_answer_relay((const uint8_t *)answer, size, age, &question, bytes, room);
}

static void passed_on(void **state)
{
	static const char answer[] = "\0\0\x81\x80\0\1\0\2\0\0\0\1\3web\1A\0\0\1\0\1" A("\0\x0a")
	    A("\0\3") "\0\0\x29\4\xd0\0\0\0\0\0\0";
	static const char other[] = "\0\0\x81\x80\0\1\0\0\0\0\0\0\3wex\1a\0\0\1\0\1";
	size_t size;

	(void)state;
	assert_int_equal(READ("\x12\x34\1\0\0\1\0\0\0\0\0\0" ASKED), ns_r_noerror);
	size = relay(answer, sizeof(answer) - 1, 4, 512);
	/* Older, with the letters of this question, and without the other's OPT record. */
	assert_int_equal(size, 12 + ASKED_SIZE + 32);
	assert_memory_equal(bytes, "\x12\x34\x81\x80\0\1\0\2\0\0\0\0" ASKED A("\0\6") A("\0\0"),
			    size);
	question.edns = true;
	size = relay(answer, sizeof(answer) - 1, 0, 512);
	assert_memory_equal(
	    bytes, "\x12\x34\x81\x80\0\1\0\2\0\0\0\1" ASKED A("\0\x0a") A("\0\3") OPT, size);
	assert_int_equal(relay(other, sizeof(other) - 1, 0, 512), 0);
	assert_int_equal(relay(answer, 20, 0, 512), 0);
	/* An answer that names no question is none to this one. */
	assert_int_equal(relay("\0\0\x81\x80\0\0\0\0\0\0\0\0", 12, 0, 512), 0);
}

static void passed_on_in_part(void **state)
{
	static char answer[12 + ASKED_SIZE + 16 * 40] = "\0\0\x81\x80\0\1\0\x28\0\0\0\0" ASKED;
	size_t size;

	(void)state;
	for (int i = 0; i < 40; i++)
		memcpy(answer + 12 + ASKED_SIZE + 16 * i, A("\0\x0a"), 16);
	assert_int_equal(READ("\x12\x34\1\0\0\1\0\0\0\0\0\0" ASKED), ns_r_noerror);
	size = relay(answer, sizeof(answer), 0, 512);
	assert_int_equal(size, 12 + ASKED_SIZE + 16 * 30);
	assert_int_equal(bytes[2], 0x83);
	assert_int_equal(bytes[7], 30);
	assert_int_equal(relay(answer, sizeof(answer), 0, sizeof(bytes)), sizeof(answer));
	assert_int_equal(bytes[2], 0x81);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(questions),
	    cmocka_unit_test(what_is_none),
	    cmocka_unit_test(asked_of_another_server),
	    cmocka_unit_test(replies),
	    cmocka_unit_test(how_long_an_answer_is_good),
	    cmocka_unit_test(passed_on),
	    cmocka_unit_test(passed_on_in_part),
	};

	return cmocka_run_group_tests_name("message", tests, NULL, NULL);
}
