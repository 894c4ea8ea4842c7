/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_TEMPLATE_PRINTF_H
#define FL_CONTROL_BASE_TEMPLATE_PRINTF_H
/*
 * printf of templates, as Go's fmt has it: %s %v %q %t %d %o %x %X %f, the flags - + 0, a width and
 * a precision. Both count characters, and are at most 4096. A value that does not fit its verb is
 * printed as with %v.
 */
#include <jansson.h>
#include <stdio.h>

/* arguments: the format, and its values. */
void template_printf(const json_t *arguments, FILE *out);
#endif
