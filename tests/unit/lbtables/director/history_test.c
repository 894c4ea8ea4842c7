// SPDX-License-Identifier: BSD-2-Clause
/* Random histories (history.h) under each kind of shortage. FL_SEED, FL_ROUNDS and FL_STEPS choose them. */
#include <stdio.h>

#include "tests/unit/lbtables/director/history.h"

int main(void)
{
	const uint64_t seed = bed_seed();
	struct history_figures f = {0};

	for (uint32_t round = 0; round < 8 * bed_number("FL_ROUNDS", 1); round++) {
		const struct history_options options = {.seed = seed << 20 | round,
							.steps = bed_number("FL_STEPS", 40000),
							.crowded = round & 1,
							.few_ports = round & 2,
							.unswept = round & 4};
		struct bed *b = bed_open(options.crowded ? 32 : 1024, options.seed);

		history_run(b, &options, &f);
		bed_close(b);
	}
	for (uint32_t forward = 0; forward <= LB_FORWARD_GUE; forward++) {
		printf("%s: %u flows\n", director_forward_name(forward), f.opened[forward]);
		BED_CHECK(f.opened[forward]);
	}
	printf("%u closed, %u packets outlived, %u reset, %u bound, %u adopted, %u renumbered, %u returned, %u fragmented, "
	       "%u errors; refused: %u for servers, %u for ports, %u for room\n",
	       f.closed, f.outlived, f.reset, f.bound, f.adopted, f.renumbered, f.returned, f.fragmented, f.errors, f.no_server,
	       f.no_port, f.no_room);
	BED_CHECK(f.closed && f.outlived && f.reset && f.bound && f.adopted && f.renumbered && f.returned);
	BED_CHECK(f.fragmented && f.errors && f.no_server && f.no_port && f.no_room);
	return 0;
}
