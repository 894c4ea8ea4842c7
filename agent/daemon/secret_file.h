/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_SECRET_FILE_H
#define FL_AGENT_DAEMON_SECRET_FILE_H
#include "lbtables/error.h"

/* A certificate, a key or a token, up to its first zero byte; *text is new. Blocks: for the time before the loop runs. */
int secret_file_read(const char *path, char **text, struct error *error);
#endif
