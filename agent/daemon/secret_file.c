/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/secret_file.h"

#include <errno.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_file.h"

enum { BYTES_MAX = 1 << 20 };

int secret_file_read(const char *path, char **text, struct error *error)
{
	AUTO_FREE char *bytes = NULL;
	size_t length;
	const int rc = json_file_read(path, BYTES_MAX, &bytes, &length, error);

	if (rc)
		return rc;
	*text = strndup(bytes, length);
	return *text ? 0 : error_set(error, -ENOMEM, "out of memory");
}
