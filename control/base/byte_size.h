/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_BYTE_SIZE_H
#define FL_CONTROL_BASE_BYTE_SIZE_H
/* Sizes as Docker reads them: "64M", "1.5 gb", "5kib". Each unit is 1024 of the last. Pure. */
#include <stdint.h>

#include "lbtables/error.h"

/* -EINVAL, in Docker's words. */
int byte_size_parse(const char *text, int64_t *bytes, struct error *error);
#endif
