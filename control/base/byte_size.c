/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/byte_size.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

int byte_size_parse(const char *text, int64_t *bytes, struct error *error)
{
	static const char prefixes[] = "bkmgtp";
	const char *suffix = text + strlen(text), *prefix;
	double size;
	char *end;

	while (suffix > text && !strchr("0123456789. ", suffix[-1]))
		suffix--;
	size = strtod(text, &end);
	if (suffix == text || end == text || *text == '-' || !(size >= 0) || end + strspn(end, " ") != suffix)
		return error_set(error, -EINVAL, "invalid size: '%.200s'", text);
	prefix = *suffix ? strchr(prefixes, tolower((unsigned char)*suffix)) : prefixes;
	if (!prefix || (suffix[0] && suffix[1] && strcasecmp(suffix + 1, "b") && strcasecmp(suffix + 1, "ib")) ||
	    (prefix == prefixes && *suffix && suffix[1]))
		return error_set(error, -EINVAL, "invalid suffix: '%.200s'", suffix);
	for (; prefix > prefixes; prefix--)
		size *= 1024;
	if (size >= (double)INT64_MAX)
		return error_set(error, -EINVAL, "invalid size: '%.200s'", text);
	*bytes = (int64_t)size;
	return 0;
}
