/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/text_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/cleanup.h"
#include "control/base/json_file.h"
#include "control/base/utf16.h"

#define UTF8_MARK "\xef\xbb\xbf"

/* Files that were joined with cat have a mark at the start of a later line, too. */
static void normalize(char *text)
{
	char *out = text;

	for (const char *at = text; *at;) {
		if ((out == text || out[-1] == '\n') && !strncmp(at, UTF8_MARK, strlen(UTF8_MARK))) {
			at += strlen(UTF8_MARK);
		} else if (*at == '\r') {
			at += at[1] == '\n' ? 2 : 1;
			*out++ = '\n';
		} else {
			*out++ = *at++;
		}
	}
	*out = '\0';
}

int text_file_read(const char *path, size_t bytes_max, char **text, struct error *error)
{
	AUTO_FREE char *bytes = NULL, *decoded = NULL;
	const char *content;
	char *copy;
	size_t length;
	const int rc = json_file_read(path, bytes_max, &bytes, &length, error);

	if (rc)
		return rc;
	content = bytes;
	if (length >= 2 && (!memcmp(bytes, "\xff\xfe", 2) || !memcmp(bytes, "\xfe\xff", 2)))
		content = decoded = utf16_decode(bytes + 2, length - 2, bytes[0] == '\xfe', &length);
	if (content && memchr(content, 0, length))
		return error_set(error, -EINVAL, "%s is not a text file: it holds a NUL; save it as UTF-8",
				 json_file_name(path).text);
	copy = content ? calloc(length + 1, 1) : NULL;
	if (!copy)
		return error_set(error, -ENOMEM, "out of memory");
	memcpy(copy, content, length);
	normalize(copy);
	*text = copy;
	return 0;
}
