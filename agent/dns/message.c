/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/message.h"

#include <assert.h>
#include <ctype.h>
#include <resolv.h>
#include <string.h>
#include <strings.h>

/* The header's flags, RFC 1035 section 4.1.1 and RFC 4035 section 3.2. */
enum {
	QR = 0x8000,
	AA = 0x0400,
	TC = 0x0200,
	RD = 0x0100,
	RA = 0x0080,
	CD = 0x0010,
	RCODE = 0x000f,
	DNSSEC_OK = 0x8000, /* in an OPT record's TTL */
	NAME_IS_ASKED = 0xc000 | NS_HFIXEDSZ,
	LIFETIME_MAX_S = 3600,
	NEGATIVE_MAX_S = 60,
	OPCODE = 0x7800,
	SRV_FIXED_SIZE = 6, /* priority, weight and port */
	ALIASES_MAX = 16,   /* in a chain of CNAME records */
};
/* Offsets. */
enum { ID = 0, FLAGS = 2, QUESTIONS = 4, ANSWERS = 6, AUTHORITIES = 8, ADDITIONALS = 10 };

static uint16_t get16(const uint8_t *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

static uint32_t get32(const uint8_t *at)
{
	return (uint32_t)get16(at) << 16 | get16(at + 2);
}

static void put16(uint8_t *at, unsigned int value)
{
	at[0] = (uint8_t)(value >> 8);
	at[1] = (uint8_t)value;
}

static void put32(uint8_t *at, uint32_t value)
{
	put16(at, value >> 16);
	put16(at + 2, value & 0xffff);
}

/* -- records ------------------------------------------------------------------------------- */
/* Skips a name and so many bytes after it. NULL: the message ends before. */
static const uint8_t *skip_name(const uint8_t *at, const uint8_t *end, int fixed_size)
{
	const int size = dn_skipname(at, end);

	if (size < 0 || end - at < size + fixed_size)
		return NULL;
	return at + size + fixed_size;
}

bool dns_cursor_open(struct dns_cursor *cursor, const uint8_t *message, size_t size)
{
	const uint8_t *end = message + size, *at;
	unsigned int records = 0;

	if (size < NS_HFIXEDSZ)
		return false;
	at = message + NS_HFIXEDSZ;
	for (unsigned int left = get16(message + QUESTIONS); left; left--) {
		at = skip_name(at, end, NS_QFIXEDSZ);
		if (!at)
			return false;
	}
	*cursor = (struct dns_cursor){.message = message, .at = at, .end = end};
	for (size_t section = ns_s_an; section < ns_s_max; section++) {
		cursor->left[section] = get16(message + QUESTIONS + 2 * section);
		records += cursor->left[section];
	}
	for (; records; records--) {
		at = skip_name(at, end, NS_RRFIXEDSZ);
		if (!at || end - at < get16(at - 2))
			return false;
		at += get16(at - 2);
	}
	return at == end;
}

bool dns_cursor_next(struct dns_cursor *cursor, struct dns_record *out)
{
	ns_sect section = ns_s_an;
	const uint8_t *fixed;
	int name_size;

	while (section < ns_s_max && !cursor->left[section])
		section++;
	if (section == ns_s_max)
		return false;
	name_size = dn_expand(cursor->message, cursor->end, cursor->at, out->name, sizeof(out->name));
	cursor->has_failed = name_size < 0;
	if (cursor->has_failed)
		return false;
	fixed = cursor->at + name_size;
	out->section = section;
	out->type = get16(fixed);
	out->class = get16(fixed + 2);
	out->ttl = get32(fixed + 4);
	out->size = get16(fixed + 8);
	out->data = fixed + NS_RRFIXEDSZ;
	cursor->at = out->data + out->size;
	cursor->left[section]--;
	return true;
}

bool dns_record_target(const struct dns_cursor *cursor, const struct dns_record *record, char name[NS_MAXDNAME])
{
	const int offset = record->type == ns_t_srv ? SRV_FIXED_SIZE : 0;

	if (record->size <= offset)
		return false;
	return dn_expand(cursor->message, cursor->end, record->data + offset, name, NS_MAXDNAME) == record->size - offset;
}

/* -- questions ----------------------------------------------------------------------------- */
static int read_edns(struct dns_cursor *cursor, struct dns_question *out)
{
	for (struct dns_record record; dns_cursor_next(cursor, &record);) {
		if (record.section != ns_s_ar || record.type != ns_t_opt)
			continue;
		if (out->edns) /* a second one */
			return ns_r_formerr;
		out->edns = true;
		out->dnssec = record.ttl & DNSSEC_OK;
		out->room = record.class;
		if (record.ttl >> 16 & 0xff)
			return ns_r_badvers;
	}
	return cursor->has_failed ? ns_r_formerr : ns_r_noerror;
}

/* Its size with type and class; 0: malformed. A compressed name has nothing to refer to here. */
static uint16_t asked_size(const uint8_t *message, size_t size)
{
	size_t at = NS_HFIXEDSZ;

	while (at < size && message[at] && message[at] <= NS_MAXLABEL)
		at += message[at] + 1U;
	at += 1 + NS_QFIXEDSZ;
	return at <= size && !message[at - NS_QFIXEDSZ - 1] && at <= NS_HFIXEDSZ + DNS_ASKED_MAX
		   ? (uint16_t)(at - NS_HFIXEDSZ)
		   : 0;
}

int dns_question_read(const uint8_t *message, size_t size, struct dns_question *out)
{
	struct dns_cursor cursor;
	uint16_t flags, asked;
	int error;

	if (size < NS_HFIXEDSZ || get16(message + FLAGS) & QR)
		return DNS_SILENCE;
	flags = get16(message + FLAGS);
	*out = (struct dns_question){
	    .id = get16(message + ID),
	    .recursion = flags & RD,
	    .unchecked = flags & CD,
	    .opcode = flags >> 11 & 0xf,
	    .room = NS_PACKETSZ,
	};
	if (out->opcode != ns_o_query)
		return ns_r_notimpl;
	if (!dns_cursor_open(&cursor, message, size) || get16(message + QUESTIONS) != 1)
		return ns_r_formerr;
	asked = asked_size(message, size);
	if (!asked)
		return ns_r_formerr;
	memcpy(out->asked, message + NS_HFIXEDSZ, asked);
	out->asked_size = asked;
	out->type = get16(out->asked + asked - 4);
	out->class = get16(out->asked + asked - 2);
	error = read_edns(&cursor, out);
	out->room = out->room < NS_PACKETSZ        ? NS_PACKETSZ
		    : out->room > DNS_UDP_ROOM_MAX ? DNS_UDP_ROOM_MAX
						   : out->room;
	return error;
}

bool dns_question_make(const char *name, uint16_t type, struct dns_question *out)
{
	struct dns_question question = {.recursion = true, .type = type, .class = ns_c_in};
	const int size = dn_comp(name, question.asked, NS_MAXCDNAME, NULL, NULL);

	if (size < 0)
		return false;
	put16(question.asked + size, type);
	put16(question.asked + size + 2, ns_c_in);
	question.asked_size = (uint16_t)(size + NS_QFIXEDSZ);
	*out = question;
	return true;
}

void dns_question_name(const struct dns_question *question, char name[NS_MAXDNAME])
{
	if (ns_name_ntop(question->asked, name, NS_MAXDNAME) < 0)
		*name = 0;
	for (char *c = name; *c; c++)
		*c = (char)tolower((unsigned char)*c);
}

struct dns_key dns_key_of(uint64_t upstream, const struct dns_question *question)
{
	const uint16_t name_size = (uint16_t)(question->asked_size - NS_QFIXEDSZ);
	struct dns_key key = {.upstream = upstream,
			      .hash = (uint32_t)(upstream * 0x9e3779b97f4a7c15 >> 32),
			      .size = (uint16_t)(question->asked_size + 1)};

	for (uint16_t i = 0; i < name_size; i++)
		key.bytes[i] = (uint8_t)tolower(question->asked[i]);
	memcpy(key.bytes + name_size, question->asked + name_size, NS_QFIXEDSZ);
	key.bytes[question->asked_size] = (uint8_t)(question->dnssec | question->unchecked << 1);
	for (uint16_t i = 0; i < key.size; i++)
		key.hash = (key.hash ^ key.bytes[i]) * 0x01000193;
	return key;
}

bool dns_key_equals(const struct dns_key *a, const struct dns_key *b)
{
	return a->upstream == b->upstream && a->size == b->size && !memcmp(a->bytes, b->bytes, a->size);
}

size_t dns_question_write(const struct dns_question *question, uint16_t id, bool edns,
			  uint8_t *bytes)
{
	uint8_t *end = bytes + NS_HFIXEDSZ;

	memset(bytes, 0, NS_HFIXEDSZ);
	put16(bytes + ID, id);
	put16(bytes + FLAGS, RD | (question->unchecked ? CD : 0));
	put16(bytes + QUESTIONS, 1);
	put16(bytes + ADDITIONALS, edns);
	memcpy(end, question->asked, question->asked_size);
	end += question->asked_size;
	if (!edns)
		return (size_t)(end - bytes);
	memset(end, 0, DNS_OPT_SIZE);
	put16(end + 1, ns_t_opt);
	put16(end + 3, DNS_EDNS_ROOM);
	put32(end + 5, question->dnssec ? DNSSEC_OK : 0);
	return (size_t)(end + DNS_OPT_SIZE - bytes);
}

/* -- replies ------------------------------------------------------------------------------- */
void dns_reply_begin(struct dns_reply *reply, const struct dns_question *question, uint8_t *bytes,
		     size_t room)
{
	assert(room >= NS_HFIXEDSZ + DNS_ASKED_MAX + DNS_OPT_SIZE);
	*reply = (struct dns_reply){
	    .question = question,
	    .bytes = bytes,
	    .size = NS_HFIXEDSZ + question->asked_size,
	    .room = room - (question->edns ? DNS_OPT_SIZE : 0),
	};
	memcpy(bytes + NS_HFIXEDSZ, question->asked, question->asked_size);
}

void dns_reply_add(struct dns_reply *reply, uint16_t type, uint32_t ttl, const void *data,
		   uint16_t size)
{
	uint8_t *at = reply->bytes + reply->size;

	reply->cut = reply->cut || reply->size + 2 + NS_RRFIXEDSZ + size > reply->room;
	if (reply->cut)
		return;
	put16(at, NAME_IS_ASKED);
	put16(at + 2, type);
	put16(at + 4, ns_c_in);
	put32(at + 6, ttl);
	put16(at + 10, size);
	memcpy(at + 12, data, size);
	reply->size += 2 + NS_RRFIXEDSZ + size;
	reply->answers++;
}

/* Ours has no options. Errors have 12 bits, of which it holds the upper ones. */
static void add_opt(struct dns_reply *reply, int error)
{
	uint8_t *at = reply->bytes + reply->size;

	memset(at, 0, DNS_OPT_SIZE);
	put16(at + 1, ns_t_opt);
	put16(at + 3, DNS_EDNS_ROOM);
	put32(at + 5, (uint32_t)error >> 4 << 24 | (reply->question->dnssec ? DNSSEC_OK : 0));
	reply->size += DNS_OPT_SIZE;
}

static void write_header(uint8_t *bytes, const struct dns_question *question, unsigned int flags)
{
	put16(bytes + ID, question->id);
	put16(bytes + FLAGS, QR | RA | flags | (unsigned int)question->opcode << 11 |
				 (question->recursion ? RD : 0) | (question->unchecked ? CD : 0));
	put16(bytes + QUESTIONS, question->asked_size ? 1 : 0);
}

size_t dns_reply_end(struct dns_reply *reply, int error, bool own)
{
	const struct dns_question *question = reply->question;

	write_header(reply->bytes, question,
		     ((unsigned int)error & RCODE) | (own ? AA : 0) | (reply->cut ? TC : 0));
	put16(reply->bytes + ANSWERS, reply->answers);
	put16(reply->bytes + AUTHORITIES, 0);
	put16(reply->bytes + ADDITIONALS, question->edns ? 1 : 0);
	if (question->edns)
		add_opt(reply, error);
	return reply->size;
}

/* -- answers of other servers -------------------------------------------------------------- */
uint32_t dns_answer_lifetime(const uint8_t *answer, size_t size)
{
	uint32_t lifetime = LIFETIME_MAX_S;
	bool negative, said = false;
	struct dns_cursor cursor;
	int error;

	if (!dns_cursor_open(&cursor, answer, size) || get16(answer + FLAGS) & TC)
		return 0;
	error = get16(answer + FLAGS) & RCODE;
	if (error != ns_r_noerror && error != ns_r_nxdomain)
		return 0;
	negative = error || !get16(answer + ANSWERS);
	for (struct dns_record record; dns_cursor_next(&cursor, &record);) {
		uint32_t least;

		if (record.type == ns_t_opt)
			continue;
		lifetime = record.ttl < lifetime ? record.ttl : lifetime;
		if (!negative || record.type != ns_t_soa || record.size < 22)
			continue;
		least = get32(record.data + record.size - 4);
		lifetime = least < lifetime ? least : lifetime;
		said = true;
	}
	if (cursor.has_failed)
		return 0;
	if (!negative)
		return lifetime;
	return !said ? 0 : lifetime < NEGATIVE_MAX_S ? lifetime : NEGATIVE_MAX_S;
}

/* Is it for that name, type and class, in whatever letter case? */
static bool is_answer_to(const uint8_t *answer, size_t size, const struct dns_question *question)
{
	const uint16_t length = asked_size(answer, size);

	if (get16(answer + QUESTIONS) != 1 || !length || length != question->asked_size)
		return false;
	for (uint16_t i = 0; i < length - NS_QFIXEDSZ; i++) /* lengths are below the letters */
		if (tolower(answer[NS_HFIXEDSZ + i]) != tolower(question->asked[i]))
			return false;
	return !memcmp(answer + NS_HFIXEDSZ + length - NS_QFIXEDSZ,
		       question->asked + length - NS_QFIXEDSZ, NS_QFIXEDSZ);
}

int dns_answer_code(const uint8_t *answer)
{
	return get16(answer + FLAGS) & RCODE;
}

bool dns_answer_matches(const uint8_t *answer, size_t size, const struct dns_question *question,
			uint16_t id)
{
	struct dns_cursor cursor;
	int code;

	if (size < NS_HFIXEDSZ || get16(answer + ID) != id ||
	    (get16(answer + FLAGS) & (QR | OPCODE)) != QR)
		return false;
	code = dns_answer_code(answer);
	if (!get16(answer + QUESTIONS))
		return code == ns_r_formerr || code == ns_r_servfail || code == ns_r_notimpl ||
		       code == ns_r_refused;
	return is_answer_to(answer, size, question) && (get16(answer + FLAGS) & TC || dns_cursor_open(&cursor, answer, size));
}

static bool is_well_formed(const struct dns_cursor *cursor, const struct dns_record *record)
{
	char target[NS_MAXDNAME];

	switch (record->type) {
	case ns_t_a:
		return record->size == NS_INADDRSZ;
	case ns_t_aaaa:
		return record->size == NS_IN6ADDRSZ;
	case ns_t_cname:
	case ns_t_srv:
		return dns_record_target(cursor, record, target);
	default:
		return true;
	}
}

struct dns_summary dns_answer_summary(const uint8_t *answer, size_t size)
{
	struct dns_summary summary = {0};
	bool has_soa = false, has_ns = false, is_referral;
	struct dns_cursor cursor;
	unsigned int flags, code;

	if (!dns_cursor_open(&cursor, answer, size))
		return summary;
	flags = get16(answer + FLAGS);
	code = flags & RCODE;
	for (struct dns_record record; dns_cursor_next(&cursor, &record);) {
		if (record.section == ns_s_an && !is_well_formed(&cursor, &record))
			return summary;
		summary.has_answers |= record.section == ns_s_an;
		has_soa |= record.type == ns_t_soa;
		has_ns |= record.type == ns_t_ns;
		if (record.type == ns_t_opt) {
			summary.has_edns = true;
			code |= record.ttl >> 24 << 4;
		}
	}
	if (cursor.has_failed || flags & TC)
		return summary;
	/* RFC 2308 section 2.2. A server that has neither the zone nor recursion knows nothing of the name. */
	is_referral = !summary.has_answers && !has_soa && !(flags & AA) && (has_ns || !(flags & RA));
	summary.is_conclusive = code == ns_r_nxdomain || (code == ns_r_noerror && !is_referral);
	return summary;
}

/* The question's name, and the names that CNAME records have led to. */
struct chain {
	unsigned int count;
	char names[1 + ALIASES_MAX][NS_MAXDNAME];
};

/* Names as libc prints them: no dot at the end, and "" for the root. */
static bool is_in_zone(const char *name, const char *zone)
{
	const size_t length = strlen(name), zone_length = strlen(zone);

	if (!*zone || !strcasecmp(name, zone))
		return true;
	return length > zone_length && name[length - zone_length - 1] == '.' &&
	       !strcasecmp(name + length - zone_length, zone);
}

static bool is_related(const struct chain *chain, const struct dns_record *record)
{
	const ns_sect section = record->section;
	const int type = record->type;
	const bool of_zone = section == ns_s_ns || type == ns_t_dname || type == ns_t_rrsig;

	/* A proof that a name does not exist is about its neighbours; the task validates it. */
	if (section == ns_s_ns && (type == ns_t_nsec || type == ns_t_nsec3 || type == ns_t_rrsig))
		return true;
	for (unsigned int i = 0; i < chain->count; i++)
		if (of_zone ? is_in_zone(chain->names[i], record->name) : !strcasecmp(chain->names[i], record->name))
			return true;
	return false;
}

size_t dns_answer_related_size(const uint8_t *answer, size_t size)
{
	struct dns_cursor cursor;
	struct dns_record record;
	struct chain chain;

	if (!dns_cursor_open(&cursor, answer, size) || get16(answer + QUESTIONS) != 1 || !asked_size(answer, size))
		return 0;
	if (dn_expand(answer, answer + size, answer + NS_HFIXEDSZ, chain.names[0], NS_MAXDNAME) < 0)
		return 0;
	chain.count = 1;
	while (cursor.left[ns_s_an] || cursor.left[ns_s_ns]) {
		if (!dns_cursor_next(&cursor, &record) || !is_related(&chain, &record))
			return 0;
		if (record.section != ns_s_an || record.type != ns_t_cname)
			continue;
		if (chain.count > ALIASES_MAX || !dns_record_target(&cursor, &record, chain.names[chain.count++]))
			return 0;
	}
	return (size_t)(cursor.at - answer);
}

struct relay {
	size_t end;         /* of what is taken over */
	uint16_t counts[3]; /* records, by section */
	unsigned int error; /* its upper bits are in the OPT record */
	bool cut;
};

/* What fits. An OPT record speaks of the way between two servers and is made anew; what may come
 * behind it is left out, for names there may refer to places that move. */
static bool measure(struct dns_cursor *cursor, size_t room, struct relay *out)
{
	for (struct dns_record record; dns_cursor_next(cursor, &record);) {
		const size_t end = (size_t)(cursor->at - cursor->message);

		if (record.type == ns_t_opt) {
			out->error |= record.ttl >> 24 << 4;
			return true;
		}
		if (end > room) {
			out->cut = record.section != ns_s_ar;
			return true;
		}
		out->end = end;
		out->counts[record.section - ns_s_an]++;
	}
	return !cursor->has_failed;
}

static void age_records(uint8_t *bytes, size_t size, uint32_t age)
{
	struct dns_cursor cursor;

	if (!age || !dns_cursor_open(&cursor, bytes, size))
		return;
	for (struct dns_record record; dns_cursor_next(&cursor, &record);)
		put32(bytes + (record.data - bytes) - 6, record.ttl > age ? record.ttl - age : 0);
}

size_t dns_answer_relay(const uint8_t *answer, size_t size, uint32_t age,
			const struct dns_question *question, uint8_t *bytes, size_t room)
{
	struct dns_reply reply;
	struct relay relay = {0};
	unsigned int flags;
	struct dns_cursor cursor;

	if (!dns_cursor_open(&cursor, answer, size) || !is_answer_to(answer, size, question))
		return 0;
	dns_reply_begin(&reply, question, bytes, room);
	relay.end = reply.size;
	flags = get16(answer + FLAGS);
	relay.error = flags & RCODE;
	if (!measure(&cursor, reply.room, &relay))
		return 0;
	/* The question as this asker wrote it; records may refer to it. */
	memcpy(bytes + reply.size, answer + reply.size, relay.end - reply.size);
	write_header(bytes, question,
		     (flags & (AA | TC | 0x20)) | (relay.error & RCODE) | (relay.cut ? TC : 0));
	for (size_t s = 0; s < 3; s++)
		put16(bytes + ANSWERS + 2 * s, relay.counts[s]);
	age_records(bytes, relay.end, age);
	reply.size = relay.end;
	if (question->edns) {
		put16(bytes + ADDITIONALS, relay.counts[2] + 1U);
		add_opt(&reply, (int)relay.error);
	}
	return reply.size;
}
