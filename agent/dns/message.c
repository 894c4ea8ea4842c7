/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/message.h"

#include <assert.h>
#include <ctype.h>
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
	ALIASES_MAX = 16, /* in a chain of CNAME records */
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

/* -- questions ----------------------------------------------------------------------------- */
static int read_edns(ns_msg *message, struct dns_question *out)
{
	for (int i = 0; i < ns_msg_count(*message, ns_s_ar); i++) {
		ns_rr record;

		if (ns_parserr(message, ns_s_ar, i, &record) < 0)
			return ns_r_formerr;
		if (ns_rr_type(record) != ns_t_opt)
			continue;
		if (out->edns) /* a second one */
			return ns_r_formerr;
		out->edns = true;
		out->dnssec = ns_rr_ttl(record) & DNSSEC_OK;
		out->room = (uint16_t)ns_rr_class(record);
		if (ns_rr_ttl(record) >> 16 & 0xff)
			return ns_r_badvers;
	}
	return ns_r_noerror;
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
	ns_msg parsed;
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
	if (ns_initparse(message, (int)size, &parsed) < 0 || ns_msg_count(parsed, ns_s_qd) != 1)
		return ns_r_formerr;
	asked = asked_size(message, size);
	if (!asked)
		return ns_r_formerr;
	memcpy(out->asked, message + NS_HFIXEDSZ, asked);
	out->asked_size = asked;
	out->type = get16(out->asked + asked - 4);
	out->class = get16(out->asked + asked - 2);
	error = read_edns(&parsed, out);
	out->room = out->room < NS_PACKETSZ        ? NS_PACKETSZ
		    : out->room > DNS_UDP_ROOM_MAX ? DNS_UDP_ROOM_MAX
						   : out->room;
	return error;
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
static const ns_sect sections[] = {ns_s_an, ns_s_ns, ns_s_ar};

uint32_t dns_answer_lifetime(const uint8_t *answer, size_t size)
{
	uint32_t lifetime = LIFETIME_MAX_S;
	bool negative, said = false;
	ns_msg parsed;
	int error;

	if (ns_initparse(answer, (int)size, &parsed) < 0 || get16(answer + FLAGS) & TC)
		return 0;
	error = get16(answer + FLAGS) & RCODE;
	if (error != ns_r_noerror && error != ns_r_nxdomain)
		return 0;
	negative = error || !ns_msg_count(parsed, ns_s_an);
	for (size_t s = 0; s < sizeof(sections) / sizeof(sections[0]); s++)
		for (int i = 0; i < ns_msg_count(parsed, sections[s]); i++) {
			ns_rr record;
			uint32_t least;

			if (ns_parserr(&parsed, sections[s], i, &record) < 0)
				return 0;
			if (ns_rr_type(record) == ns_t_opt)
				continue;
			lifetime = ns_rr_ttl(record) < lifetime ? ns_rr_ttl(record) : lifetime;
			if (!negative || ns_rr_type(record) != ns_t_soa || ns_rr_rdlen(record) < 22)
				continue;
			least = get32(ns_rr_rdata(record) + ns_rr_rdlen(record) - 4);
			lifetime = least < lifetime ? least : lifetime;
			said = true;
		}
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
	ns_msg parsed;
	int code;

	if (size < NS_HFIXEDSZ || get16(answer + ID) != id ||
	    (get16(answer + FLAGS) & (QR | OPCODE)) != QR)
		return false;
	code = dns_answer_code(answer);
	if (!get16(answer + QUESTIONS))
		return code == ns_r_formerr || code == ns_r_servfail || code == ns_r_notimpl ||
		       code == ns_r_refused;
	return is_answer_to(answer, size, question) &&
	       (get16(answer + FLAGS) & TC || ns_initparse(answer, (int)size, &parsed) == 0);
}

/* The question's name, and the names that CNAME records have led to. */
struct chain {
	unsigned int count;
	char names[1 + ALIASES_MAX][NS_MAXDNAME];
};

/* Names as libc prints them: no dot at the end, and "." for the root. */
static bool is_in_zone(const char *name, const char *zone)
{
	const size_t length = strlen(name), zone_length = strlen(zone);

	if (!strcmp(zone, ".") || !strcasecmp(name, zone))
		return true;
	return length > zone_length && name[length - zone_length - 1] == '.' &&
	       !strcasecmp(name + length - zone_length, zone);
}

static bool is_related(const struct chain *chain, ns_sect section, const ns_rr *record)
{
	const int type = (int)ns_rr_type(*record);
	const bool of_zone = section == ns_s_ns || type == ns_t_dname || type == ns_t_rrsig;

	/* A proof that a name does not exist is about its neighbours; the task validates it. */
	if (section == ns_s_ns && (type == ns_t_nsec || type == ns_t_nsec3 || type == ns_t_rrsig))
		return true;
	for (unsigned int i = 0; i < chain->count; i++)
		if (of_zone ? is_in_zone(chain->names[i], ns_rr_name(*record))
			    : !strcasecmp(chain->names[i], ns_rr_name(*record)))
			return true;
	return false;
}

size_t dns_answer_related_size(const uint8_t *answer, size_t size)
{
	size_t end = NS_HFIXEDSZ + asked_size(answer, size);
	struct chain chain;
	ns_msg parsed;
	ns_rr record;

	if (ns_initparse(answer, (int)size, &parsed) < 0 || ns_msg_count(parsed, ns_s_qd) != 1 ||
	    end == NS_HFIXEDSZ || ns_parserr(&parsed, ns_s_qd, 0, &record) < 0)
		return 0;
	chain.count = 1;
	memcpy(chain.names[0], record.name, sizeof(record.name));
	for (size_t s = 0; sections[s] != ns_s_ar; s++)
		for (int i = 0; i < ns_msg_count(parsed, sections[s]); i++) {
			if (ns_parserr(&parsed, sections[s], i, &record) < 0 ||
			    !is_related(&chain, sections[s], &record))
				return 0;
			end = (size_t)(ns_rr_rdata(record) + ns_rr_rdlen(record) - answer);
			if (sections[s] != ns_s_an || ns_rr_type(record) != ns_t_cname)
				continue;
			if (chain.count > ALIASES_MAX ||
			    ns_name_uncompress(answer, answer + size, ns_rr_rdata(record),
					       chain.names[chain.count++], NS_MAXDNAME) < 0)
				return 0;
		}
	return end;
}

struct relay {
	size_t end;         /* of what is taken over */
	uint16_t counts[3]; /* records, by section */
	unsigned int error; /* its upper bits are in the OPT record */
	bool cut;
};

/* What fits. An OPT record speaks of the way between two servers and is made anew; what may come
 * behind it is left out, for names there may refer to places that move. */
static bool measure(ns_msg *parsed, const uint8_t *answer, size_t room, struct relay *out)
{
	for (size_t s = 0; s < sizeof(sections) / sizeof(sections[0]); s++)
		for (int i = 0; i < ns_msg_count(*parsed, sections[s]); i++) {
			ns_rr record;
			size_t end;

			if (ns_parserr(parsed, sections[s], i, &record) < 0)
				return false;
			if (ns_rr_type(record) == ns_t_opt) {
				out->error |= ns_rr_ttl(record) >> 24 << 4;
				return true;
			}
			end = (size_t)(ns_rr_rdata(record) + ns_rr_rdlen(record) - answer);
			if (end > room) {
				out->cut = sections[s] != ns_s_ar;
				return true;
			}
			out->end = end;
			out->counts[s]++;
		}
	return true;
}

static void age_records(uint8_t *bytes, size_t size, uint32_t age)
{
	ns_msg parsed;

	if (!age || ns_initparse(bytes, (int)size, &parsed) < 0)
		return;
	for (size_t s = 0; s < sizeof(sections) / sizeof(sections[0]); s++)
		for (int i = 0; i < ns_msg_count(parsed, sections[s]); i++) {
			ns_rr record;
			uint8_t *ttl;

			if (ns_parserr(&parsed, sections[s], i, &record) < 0)
				return;
			ttl = bytes + (ns_rr_rdata(record) - bytes) - 6;
			put32(ttl, ns_rr_ttl(record) > age ? ns_rr_ttl(record) - age : 0);
		}
}

size_t dns_answer_relay(const uint8_t *answer, size_t size, uint32_t age,
			const struct dns_question *question, uint8_t *bytes, size_t room)
{
	struct dns_reply reply;
	struct relay relay = {0};
	unsigned int flags;
	ns_msg parsed;

	if (ns_initparse(answer, (int)size, &parsed) < 0 || !is_answer_to(answer, size, question))
		return 0;
	dns_reply_begin(&reply, question, bytes, room);
	relay.end = reply.size;
	flags = get16(answer + FLAGS);
	relay.error = flags & RCODE;
	if (!measure(&parsed, answer, reply.room, &relay))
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
