/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_SOCKET_H
#define FL_AGENT_CHECKS_SOCKET_H
/* Checks on a plain socket: tcp, udp and dns. */
#include "agent/checks/attempt.h"

void check_socket_start(struct check_io *io, struct check_attempt *attempt);
/* Returns -1, or the descriptor of an attempt that `connects`, which the caller now owns. */
int check_socket_ready(struct check_io *io, struct check_attempt *attempt);
void check_socket_expire(struct check_io *io, struct check_attempt *attempt);

/*
 * A non-blocking socket with the attempt's source, or -errno. For TCP it closes with a reset. An orderly close would leave a
 * socket in TIME-WAIT for each check: 30,000 of them for 1,000 servers.
 */
int check_socket_open(const struct check_attempt *attempt, bool tcp);
/* What the check sends. Returns its size. */
size_t check_socket_payload(const struct check_request *request, uint16_t dns_id, uint8_t bytes[CHECK_LONG_SIZE]);
#endif
