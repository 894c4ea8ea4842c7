/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_MESSAGE_H
#define FL_AGENT_DNS_MESSAGE_H
/*
 * DNS messages (RFC 1035, EDNS: RFC 6891): questions that tasks ask, replies to them. Pure: bytes
 * in, bytes out. libc unpacks the names. Its parser of records would make every node map libresolv.
 */
#include <arpa/nameser.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	DNS_OPT_SIZE = 11,           /* an OPT record without options */
	DNS_EDNS_ROOM = 1232,        /* of an answer over UDP that no network cuts */
	DNS_UDP_ROOM_MAX = 16 << 10, /* the loopback interface carries more than networks do */
	DNS_ASKED_MAX = NS_MAXCDNAME + 4,
	DNS_SILENCE = -1,
	DNS_TRUNCATED = 0x02, /* TC, in a message's third byte */
};

struct dns_record {
	ns_sect section;
	char name[NS_MAXDNAME]; /* no dot at the end, and "" for the root */
	uint16_t type, class;
	uint32_t ttl;
	const uint8_t *data; /* within the message */
	uint16_t size;
};

/* Reads a message's records in their order. */
struct dns_cursor {
	const uint8_t *message, *at, *end;
	unsigned int left[ns_s_max];
	bool has_failed; /* at a malformed name */
};
/* False: the message does not end with its last record. */
bool dns_cursor_open(struct dns_cursor *cursor, const uint8_t *message, size_t size);
/* False after the last record, or with has_failed. */
bool dns_cursor_next(struct dns_cursor *cursor, struct dns_record *out);
/* The name with which a CNAME or SRV record ends. False: it is malformed. */
bool dns_record_target(const struct dns_cursor *cursor, const struct dns_record *record, char name[NS_MAXDNAME]);

struct dns_question {
	uint16_t id;
	bool recursion, unchecked; /* RD, CD */
	uint8_t opcode;
	uint16_t type, class;
	/* Name, type and class as they came: the reply repeats them, letter case included. 0: there
	 * is no valid one. */
	uint8_t asked[DNS_ASKED_MAX];
	uint16_t asked_size;
	bool edns, dnssec;
	uint16_t room; /* for the reply, if that goes over UDP */
};

/* ns_r_noerror, or the error that the asker gets; DNS_SILENCE: what came is no question. */
int dns_question_read(const uint8_t *message, size_t size, struct dns_question *out);
/* False: that is no name, or too long. */
bool dns_question_make(const char *name, uint16_t type, struct dns_question *out);
/* In lower case, without a dot at the end. */
void dns_question_name(const struct dns_question *question, char name[NS_MAXDNAME]);

/* Equal for questions that may share an answer: same servers, name, type, class and DNSSEC flags. */
struct dns_key {
	uint64_t upstream;
	uint32_t hash;
	uint16_t size;
	uint8_t bytes[DNS_ASKED_MAX + 1];
};
struct dns_key dns_key_of(uint64_t upstream, const struct dns_question *question);
bool dns_key_equals(const struct dns_key *a, const struct dns_key *b);

/* A reply that is being written. Records that do not fit are left out, and the reply says so (TC).
 */
struct dns_reply {
	const struct dns_question *question;
	uint8_t *bytes;
	size_t size, room;
	uint16_t answers;
	bool cut;
};
/* room: NS_HFIXEDSZ + DNS_ASKED_MAX + DNS_OPT_SIZE at least. */
void dns_reply_begin(struct dns_reply *reply, const struct dns_question *question, uint8_t *bytes,
		     size_t room);
/* A record of the name that was asked for. */
void dns_reply_add(struct dns_reply *reply, uint16_t type, uint32_t ttl, const void *data,
		   uint16_t size);
/* Returns its size. own: from our names, and not somebody else's answer or error. */
size_t dns_reply_end(struct dns_reply *reply, int error, bool own);

/* The same question for another server; its ID is the caller's. Room for DNS_ASKED_MAX and 32 bytes
 * more. */
size_t dns_question_write(const struct dns_question *question, uint16_t id, bool edns,
			  uint8_t *bytes);
/* Whether this is a response to the query with that ID and question (RFC 5452 section 9.1). A
 * refusal may lack the question. Unless truncated, a matching response is well-formed. */
bool dns_answer_matches(const uint8_t *answer, size_t size, const struct dns_question *question,
			uint16_t id);
/* The RCODE of a whole header. */
int dns_answer_code(const uint8_t *answer);
struct dns_summary {
	bool
	    is_conclusive; /* it has the records, or says that there are none; its A, AAAA, CNAME and SRV answers are well-formed */
	bool has_answers, has_edns;
};
struct dns_summary dns_answer_summary(const uint8_t *answer, size_t size);
/* The bytes before the additional section, if every record in them belongs to the question's name
 * or to its chain of aliases (RFC 5452 section 6); else 0. */
size_t dns_answer_related_size(const uint8_t *answer, size_t size);
/* Seconds for which a server's answer may be given again (RFC 2308); 0: not at all. */
uint32_t dns_answer_lifetime(const uint8_t *answer, size_t size);
/* A server's answer, `age` seconds old, as the reply to a question for the same name. Returns its
 * size, 0: it is malformed or answers something else. */
size_t dns_answer_relay(const uint8_t *answer, size_t size, uint32_t age,
			const struct dns_question *question, uint8_t *bytes, size_t room);
#endif
