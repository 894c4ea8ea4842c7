/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATIC_CONTROL_H
#define FL_AGENT_STATIC_CONTROL_H
/*
 * RUN_DIR/control, the socket on which `fairlead` gives the daemon a command. Only root may use it.
 * It is SOCK_SEQPACKET, with one exchange for each connection:
 *
 *   request   the command's words, each with its NUL
 *   answer    '0' (done) or '1' (refused), then a line for the user
 */
#include <stdbool.h>
#include <stddef.h>

#include "lbtables/error.h"

enum { CONTROL_WORDS_MAX = 4 };

/* Returns 0 or a negative errno. Either way reply->message goes to the user. */
typedef int control_handler(void *context, const char *const *words, size_t count, struct error *reply);

/* Replaces an earlier daemon's socket. Returns the descriptor to poll. */
int control_listen(const char *run_dir, struct error *error);
/* Answers one waiting client. A silent one delays the caller by a second at most. */
void control_serve(int fd, control_handler *handle, void *context);
/* The same in two steps, for an answer that has to wait. False: no command came. */
struct control_answer {
	int client;
	struct error reply; /* with a code: refused */
};
bool control_take(int fd, control_handler *handle, void *context, struct control_answer *answer);
void control_answer(const struct control_answer *answer);
/* Adds a warning to a reply, if it has a code. */
void control_warn(struct error *reply, const struct error *warning);

/* False also where the caller may not connect. */
bool control_is_listening(const char *run_dir);
/* The client. Returns 0 or a negative errno; either way reply->message is for the user. */
int control_ask(const char *run_dir, const char *const *words, size_t count, struct error *reply);
#endif
