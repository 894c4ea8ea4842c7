// SPDX-License-Identifier: BSD-2-Clause
/* Writes the seeds of copies_fuzz.c into the working directory: what a peer's scans say while its flows open and close. */
#include "lbtables/loans/loans.h"
#include "tests/fuzz/copies_step.h"
#include "tests/fuzz/seed.h"

static struct bed *bed;
static struct copies copies;
static struct copy last, binding;

static void add(struct step step)
{
	seed_add(&step, sizeof(step));
}

static void add_copy(void *context, const struct copy *copy)
{
	(void)context;
	if (copy->flags & LB_CONN_BINDING)
		binding = *copy;
	else if (copy->role != COPY_GONE)
		last = *copy;
	add((struct step){.action = SEND, .type = FRAME_COPIES, .count = 1, .copy = *copy});
}

static void scan_after(uint32_t ms)
{
	bed->env.now_ns += ms * 1000000ULL;
	copies.now_ns = bed->env.now_ns;
	bed_sweep(bed);
	add((struct step){.action = WAIT, .value = ms});
	copies_scan(&copies, COPIES_LAST);
}

static void begin(const char *name)
{
	struct copy_notes *notes = calloc(1, sizeof(*notes) + GROUPS * LB_CONN_WAYS * sizeof(*notes->at));

	seed_begin(name);
	bed = open_bed(2);
	copies = (struct copies){.tables = &bed->tables, .send = add_copy, .exchanges_proofs = true};
	NEED(notes && !copies_set_notes(&copies, notes));
	add((struct step){.action = SEND, .type = FRAME_COMPLETE});
}

static void end(void)
{
	copies_free(&copies);
	free(copies.notes);
	bed_close(bed);
}

static void add_again(uint8_t peer, struct copy copy)
{
	add((struct step){.action = SEND, .peer = peer, .type = FRAME_COPIES, .count = 1, .copy = copy});
}

/* A client gets a server of its own family at one of two tries. */
static struct ends open_flow(const char *name, uint32_t service, bool ipv6, bool is_tcp)
{
	struct ends ends = {ipv6 ? IP6(0xc, 0, 1) : bed_mapped(BED_CLIENT(0)), ipv6 ? BED_VIP6 : bed_mapped(BED_VIP), 40000,
			    (uint16_t)(BED_PORT + service)};

	begin(name);
	for (last = (struct copy){0}; !last.version; scan_after(300)) {
		ends.sport++;
		NEED(ends.sport < 40009);
		send_packet(bed, ends, is_tcp ? TCP_SYN : 0, false);
	}
	send_packet(bed, reply_of(&last), is_tcp ? TCP_SYN | TCP_ACK : 0, last.is_local);
	send_packet(bed, ends, is_tcp ? TCP_ACK : 0, false);
	scan_after(2500);
	return ends;
}

/* The node gets some of the flow's packets too. */
static void write_flow(uint32_t service, bool ipv6, bool is_tcp)
{
	struct ends ends;
	char name[32];

	snprintf(name, sizeof(name), "%s%d-%u", is_tcp ? "tcp" : "udp", ipv6 ? 6 : 4, service);
	ends = open_flow(name, service, ipv6, is_tcp);
	add((struct step){.action = REQUEST, .type = is_tcp ? TCP_ACK : 0, .copy = last});
	add((struct step){.action = REPLY, .type = is_tcp ? TCP_ACK : 0, .copy = last});
	if (is_tcp) {
		send_packet(bed, ends, TCP_FIN | TCP_ACK, false);
		scan_after(300);
		send_packet(bed, reply_of(&last), TCP_FIN | TCP_ACK, last.is_local);
	}
	scan_after(300);
	scan_after(400000);
	end();
}

/* The other peer has given the client another source port, and another server. */
static void write_rivals(const char *name, bool is_tcp)
{
	open_flow(name, SERVICES - 1, false, is_tcp);
	last.to_ports++;
	add_again(1, last);
	binding.server = IN6_IS_ADDR_V4MAPPED(&binding.server) ? families_server(2, 0).address6 : bed_mapped(BED_SERVER(1));
	add_again(1, binding);
	add((struct step){.action = CHANGE, .type = SERVER_STATE, .value = 2 * (SERVICES - 1) << 2 | 3});
	last.ports++;
	add_again(0, last);
	end();
}

/* The client connects again through the node, while the former holder's last copies come. */
static void write_handover(void)
{
	open_flow("handover", SERVICES - 1, false, true);
	add((struct step){.action = CHANGE, .type = DEFERS, .value = LB_DEFERS_TO_COPIES});
	add((struct step){.action = CHANGE, .type = TOOK_OVER});
	add_again(0, last);
	add((struct step){.action = REQUEST, .type = TCP_RST, .copy = last});
	add((struct step){.action = REQUEST, .type = TCP_SYN, .copy = last});
	add_again(0, last);
	add((struct step){.action = CHANGE, .type = HANDS_OVER});
	add((struct step){.action = WAIT, .value = 300});
	end();
}

static void write_proof(void)
{
	open_flow("proof", LB_FORWARD_FULLNAT, false, true);
	last.role = COPY_RETURNED;
	last.proof = COPY_PROOF_WANTED;
	add_again(1, last);
	add((struct step){.action = REQUEST, .type = TCP_ACK, .copy = last});
	add((struct step){.action = CHANGE, .type = SOURCE_PLACE, .value = 1});
	last.proof = COPY_PROOF_SAID;
	add_again(1, last);
	add((struct step){.action = REPLY, .type = TCP_ACK, .copy = last});
	add_again(1, last);
	end();
}

static void write_answers(void)
{
	seed_begin("answers");
	add((struct step){.action = SEND, .type = FRAME_COMPLETE});
	add((struct step){.action = SEND, .type = FRAME_SCANNED, .value = 1});
	for (uint8_t type = FRAME_ENTRIES; type >= FRAME_ACK; type--)
		add((struct step){.action = ANSWER, .type = type, .value = 1});
	add((struct step){.action = RESTART, .value = 9});
	add((struct step){.action = WAIT, .value = 1000});
}

static void write_loan(void)
{
	const struct loan_head head = {.question = 1, .answer = 1, .targets = 1, .stripes = 3, .has_marks = true, .is_new = true};
	struct step step = {.action = SEND, .type = FRAME_LOANS, .count = sizeof(struct loan_statement) / sizeof(struct copy)};

	seed_begin("loan");
	memcpy(&step.copy, &head, sizeof(head));
	add((struct step){.action = CHANGE, .type = SOURCE_PLACE, .value = 1});
	add((struct step){.action = SEND, .type = FRAME_COMPLETE});
	add(step);
	for (int i = 0; i < 3; i++) {
		add((struct step){.action = WAIT, .value = 4000});
		add((struct step){.action = SEND, .type = FRAME_SCANNED, .value = 1});
		add((struct step){.action = ANSWER, .type = FRAME_ACK, .value = 1});
	}
	add((struct step){.action = CHANGE, .type = SHORT_OF_PORTS, .value = 1});
	add((struct step){.action = WAIT, .value = 300});
}

int main(void)
{
	for (uint32_t service = 0; service < SERVICES; service++) {
		write_flow(service, service % 2, true);
		if (service == LB_FORWARD_FULLNAT || service == LB_FORWARD_DR || service == SERVICES - 1)
			write_flow(service, !(service % 2), false);
	}
	write_rivals("rivals-tcp", true);
	write_rivals("rivals-udp", false);
	write_handover();
	write_proof();
	write_answers();
	write_loan();
	seed_begin(NULL);
	return 0;
}
