/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/secret_file.h"

#include "control/base/text_file.h"

enum { BYTES_MAX = 1 << 20 };

int secret_file_read(const char *path, char **text, struct error *error)
{
	return text_file_read(path, BYTES_MAX, text, error);
}
