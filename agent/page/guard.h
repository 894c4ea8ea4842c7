/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_PAGE_GUARD_H
#define FL_AGENT_PAGE_GUARD_H
/*
 * Who may read the page. Pure.
 *
 * Scripts of other sites run in the same browser as the page's reader. The browser keeps their
 * answers from them unless we say otherwise, which we never do; but a site may have its own name
 * lead to 127.0.0.1, and is then taken for the page. Where nothing else is asked of a reader, names
 * of others in Host are therefore refused.
 */
#include <stdbool.h>

#include "lbtables/error.h"

enum { GUARD_TOKEN_LENGTH_MIN = 16, GUARD_TOKEN_LENGTH_MAX = 256 };

/* What --page-addr says: HOST:PORT, of numbers. -EINVAL. */
int guard_read_address(const char *address, bool *is_loopback, struct error *error);
/* A file's contents, cut to the token in them. -EINVAL: it is none; what: the file. */
int guard_read_token(char *text, const char *what, struct error *error);

struct guard {
	const char *token;     /* NULL: none is asked for */
	bool has_certificates; /* readers have shown one */
};
enum guard_answer {
	GUARD_WELCOME,
	GUARD_NO_TOKEN, /* or another */
	GUARD_FOREIGN,  /* another site's script */
};
/* The headers of a request; NULL: it has none of that name. */
enum guard_answer guard_check(const struct guard *guard, const char *host, const char *origin,
			      const char *authorization);
#endif
