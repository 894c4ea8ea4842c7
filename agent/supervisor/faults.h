/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_SUPERVISOR_FAULTS_H
#define FL_AGENT_SUPERVISOR_FAULTS_H
/*
 * The standing faults that a node's daemon knows. The supervisor keeps RUN_DIR/faults current, and removes it while there are none
 * and when it closes. Any thread or process may read it. The file is a JSON array, and each row has all these keys:
 *
 *   check    the kind, as `fairlead doctor` names it: "servers", "names", "address", "router", "server-mtu", "server-port" or
 *            "replies"
 *   service  a name, or null
 *   server   ADDRESS or ADDRESS:PORT as in server_row.name, or null
 *   address  a service's address or source, or a floating one, or null
 *   text     a whole sentence that names all of these. Nodes that find the same fault use the same words
 *   cure     a shell command, perhaps with a comment, or null
 */
#include <jansson.h>

#include "lbtables/error.h"

#define FAULTS_FILE "faults"

enum { FAULTS_MAX = 256 }; /* further ones are left out */

/* A member that is NULL becomes null. */
struct fault {
	const char *check;
	const char *service, *server, *address;
	const char *text, *cure;
};

/* A new array, which is empty without a file or with a damaged one. NULL: no memory. run_dir NULL: DP_RUN_DIR. */
json_t *faults_read(const char *run_dir);

/* Appends a row to the array, unless that is full. */
void faults_add(json_t *all, const struct fault *fault);
/* all NULL or empty: removes the file. */
int faults_write(const char *run_dir, const json_t *all, struct error *error);

/*
 * RUN_DIR/doubts has such rows for the addresses that may work, of which only `fairlead doctor` warns. Their check is "address", or
 * says on which answer of the link's neighbours the warning depends.
 */
#define DOUBTS_FILE         "doubts"
#define DOUBT_IF_UNANSWERED "unanswered"
#define DOUBT_IF_ANSWERED   "answered"
json_t *doubts_read(const char *run_dir);
int doubts_write(const char *run_dir, const json_t *all, struct error *error);
#endif
