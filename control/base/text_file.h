/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_TEXT_FILE_H
#define FL_CONTROL_BASE_TEXT_FILE_H
/* Text files as editors save them. */
#include <stddef.h>

#include "lbtables/error.h"

/*
 * Reads a file as UTF-8 without a byte order mark and with LF line ends. The file may be UTF-16
 * with a mark, and may end its lines with CR LF or CR. The caller frees *text. Blocks.
 * -EINVAL: it holds a NUL, which would hide the rest. Other errors as json_file_read.
 */
int text_file_read(const char *path, size_t bytes_max, char **text, struct error *error);
#endif
