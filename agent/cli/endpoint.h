/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CLI_ENDPOINT_H
#define FL_AGENT_CLI_ENDPOINT_H
/*
 * Which daemon a command asks, and with which certificates: the options before the command, and Docker's variables.
 *
 *   what              option                       else                                     else
 *   the daemon        -H, --host                   FAIRLEAD_HOST, DOCKER_HOST               ENDPOINT_STANDARD
 *   TLS               --tls, or any --tlsverify    DOCKER_TLS or DOCKER_TLS_VERIFY is set   none
 *   verify the daemon --tlsverify                  DOCKER_TLS_VERIFY is set                 no
 *   ca.pem, cert.pem, --tlscacert, --tlscert,      in DOCKER_CERT_PATH, DOCKER_CONFIG       in ~/.docker
 *   key.pem           --tlskey
 *
 * As in docker, an option for TLS without a daemon means tcp://localhost:2376. The variables for TLS alone do not, and
 * leave a unix socket as it is, because they may be meant for docker.
 */
#include <limits.h>
#include <stdbool.h>

#include "lbtables/error.h"

#define ENDPOINT_STANDARD "unix:///run/fairlead/fairlead.sock"

struct endpoint {
	char host[PATH_MAX]; /* "unix://PATH" or "tcp://HOST:PORT"; anything else fails with the first request */
	bool has_tls, verifies;
	char ca[PATH_MAX], certificate[PATH_MAX], key[PATH_MAX]; /* files; "": none is used */
};

/* The options' lines for --help. */
extern const char endpoint_usage[];

/* How many words the option has that begins with this one; 0: it is none of these options. */
int endpoint_option_words(const char *word);
/* Reads the options from argv[1] on, and returns the index of the first other word. -EINVAL: one is wrong or has no
 * effect. It opens no file, so a command that asks no daemon runs whatever the variables say. */
int endpoint_parse(int argc, char **argv, struct endpoint *endpoint, struct error *error);
/* Whether it is this node's daemon at its usual place. */
bool endpoint_is_standard(const struct endpoint *endpoint);
#endif
