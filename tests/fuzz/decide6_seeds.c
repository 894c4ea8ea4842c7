// SPDX-License-Identifier: BSD-2-Clause
/* Writes decide6_fuzz's seeds: decide6_seeds tests/fuzz/corpus/decide6. Each opens a flow, and has one shape on every way. */
#include <stdio.h>

#include "tests/unit/lbtables/ipv6/frames6.h"

enum { FAST = 1 << 5, COOKIES = 1 << 6 };

static void record(FILE *file, uint8_t control, const struct choice6 *c)
{
	struct packet p;

	control |= (uint8_t)frames6_build(c, &p);
	if (c->talk.spec.tcp_options)
		packet_set_mss(&p, 1440);
	fwrite((const uint8_t[]){control, (uint8_t)p.length, (uint8_t)(p.length >> 8)}, 1, 3, file);
	fwrite(packet_at(&p, 0), 1, p.length, file);
}

static void write_shape(FILE *file, struct talk t, enum shape6 shape)
{
	struct choice6 c = {t, .variant = 14};

	c.talk.spec.tcp_flags = TCP_SYN;
	record(file, 0, &c);
	c.talk = t;
	for (c.way = 0; c.way < WAYS6; c.way++) {
		c.shape = shape;
		record(file, c.way % 2 ? FAST : 0, &c);
		c.shape = SHAPE6_LATER;
		if (shape == SHAPE6_FIRST)
			record(file, 0, &c);
	}
}

/* The node learns the listener's options from its SYN-ACK, and answers the last SYN itself. */
static void write_flood(FILE *file, struct talk t)
{
	struct choice6 c = {t, .way = WAY6_ENTRY};

	c.talk.spec.tcp_options = 1;
	for (int i = 0; i < 4; i++) {
		c.way = i == 2 ? WAY6_TASK : WAY6_ENTRY;
		c.talk.spec.tcp_flags = i == 2 ? TCP_SYN | TCP_ACK : TCP_SYN;
		c.talk.spec.sport = (uint16_t)(t.spec.sport + (i == 2 ? 1 : i));
		record(file, COOKIES, &c);
	}
}

int main(int argc, char **argv)
{
	static const char *const services[SERVICES6] = {"native", "translated", "remote", "empty"};
	static const char *const shapes[SHAPES6] = {"plain", "extended", "fragments", "flood", "error"};
	char path[512];

	if (argc != 2) {
		fprintf(stderr, "usage: decide6_seeds FOLDER\n");
		return 2;
	}
	for (uint32_t i = 0; i < SERVICES6 * SHAPES6 * 2; i++) {
		const enum shape6 shape = (enum shape6)(i / 2 % SHAPES6);
		const bool udp = i % 2;
		const struct talk t = {CLIENT6,
				       VIP6,
				       (enum service6)(i / 2 / SHAPES6),
				       {.sport = 40000, .payload = 24, .proto = udp ? PROTO_UDP : PROTO_TCP}};
		FILE *file;

		if (shape == SHAPE6_LATER && (udp || t.service > TRANSLATED)) /* later fragments are with their first ones */
			continue;
		snprintf(path, sizeof(path), "%s/%s-%s-%s", argv[1], services[t.service], udp ? "udp" : "tcp", shapes[shape]);
		file = fopen(path, "wb");
		if (file && shape == SHAPE6_LATER)
			write_flood(file, t);
		else if (file)
			write_shape(file, t, shape);
		if (!file || ferror(file) || fclose(file)) {
			perror(path);
			return 1;
		}
	}
	return 0;
}
