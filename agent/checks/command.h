/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_CHECKS_COMMAND_H
#define FL_AGENT_CHECKS_COMMAND_H
/* The check `command`: a program in a process group of its own. */
#include "agent/checks/attempt.h"

/* It keeps its place until it is reaped, so programs that hang in the kernel cannot pile up. */
struct check_process {
	pid_t pid;                     /* 0: the place is free */
	struct check_attempt *attempt; /* NULL: it was killed */
	int pidfd, output, status;     /* status: a pipe for the errno of a failed start */
	size_t size;
	char text[CHECK_REASON_SIZE]; /* the start of its output */
};

struct check_commands {
	struct check_io *io;
	unsigned int count;
	struct check_process processes[CHECK_COMMANDS_MAX];
};

/* Needs count < CHECK_COMMANDS_MAX. */
void check_command_start(struct check_commands *commands, struct check_attempt *attempt);
void check_command_ready(struct check_commands *commands, size_t index);
void check_command_expire(struct check_commands *commands, struct check_attempt *attempt);
/* No attempt may be running. Waits up to a second for killed processes. */
void check_commands_close(struct check_commands *commands);
#endif
