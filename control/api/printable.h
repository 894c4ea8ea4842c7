/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_API_PRINTABLE_H
#define FL_CONTROL_API_PRINTABLE_H
/* A caller's text, on its way to terminals and logs. Pure. */

/*
 * Keeps printable UTF-8, in place. A character that controls a terminal, turns the direction of a line or is invisible
 * becomes '?', and so does each byte that belongs to no character.
 */
void api_make_printable(char *text);
#endif
