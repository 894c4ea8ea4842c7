// SPDX-License-Identifier: BSD-2-Clause
#include "agent/network/access_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/json_file.h"

enum { BYTES_MAX = 1 << 20 };

int access_file_read(const char *path, struct access_rules *out, struct error *error)
{
	const struct json_file_name name = json_file_name(path ? path : ACCESS_FILE);
	char *bytes = NULL, *text;
	size_t length;
	int rc = json_file_read(path ? path : ACCESS_FILE, BYTES_MAX, &bytes, &length, error);

	if (rc == -ENOENT && !path) {
		*out = (struct access_rules){0};
		return 0;
	}
	if (rc)
		return rc;
	text = strndup(bytes, length);
	if (!text)
		rc = error_set(error, -ENOMEM, "out of memory");
	else if (strlen(text) != length)
		rc = error_set(error, -EINVAL, "%s is not a text file", name.text);
	else
		rc = access_rules_parse(text, name.text, out, error);
	free(text);
	free(bytes);
	return rc;
}
