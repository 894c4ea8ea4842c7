/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_BOOLEAN_H
#define FL_CONTROL_BASE_BOOLEAN_H
#include <stdbool.h>
#include <string.h>

/* As Go's strconv.ParseBool. Returns false if the text is neither true nor false. */
static inline bool boolean_parse(const char *text, bool *out)
{
	static const char *const words[] = {"0", "1", "f", "t", "F", "T", "false", "true", "False", "True", "FALSE", "TRUE"};

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		if (!strcmp(text, words[i])) {
			*out = i % 2;
			return true;
		}
	}
	return false;
}
#endif
