/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_MODE_H
#define FL_AGENT_STATIC_MODE_H
#include "lbtables/error.h"

struct static_page_options {
	const char *address, *token_file; /* NULL: not given */
	const char *pin_dir, *run_dir;
};

/* The live page, which lies above this folder. The first two return 0 or a negative errno. */
struct static_page;
struct static_page_ops {
	int (*check)(const struct static_page_options *options, struct error *error);
	int (*start)(const struct static_page_options *options, struct static_page **page, struct error *error);
	void (*stop)(struct static_page *page);
};

/* `fairleadd --static FILE`: one node's data plane from a file, read again on SIGHUP. Returns the
 * process's exit status. */
int static_mode_main(int argc, char **argv, const struct static_page_ops *page_ops);
#endif
