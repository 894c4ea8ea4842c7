// SPDX-License-Identifier: BSD-2-Clause
#include "agent/network/access_file.h"

#include <errno.h>

#include "control/base/cleanup.h"
#include "control/base/json_file.h"
#include "control/base/text_file.h"

enum { BYTES_MAX = 1 << 20 };

int access_file_read(const char *path, struct access_rules *out, struct error *error)
{
	const struct json_file_name name = json_file_name(path ? path : ACCESS_FILE);
	AUTO_FREE char *text = NULL;
	const int rc = text_file_read(path ? path : ACCESS_FILE, BYTES_MAX, &text, error);

	if (rc == -ENOENT && !path) {
		*out = (struct access_rules){0};
		return 0;
	}
	return rc ? rc : access_rules_parse(text, name.text, out, error);
}
