/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/api/printable.h"

#include <openssl/asn1.h>
#include <stdbool.h>
#include <string.h>

enum { CHARACTER_BYTES_MAX = 4, CHARACTER_MAX = 0x10ffff };

static const struct {
	unsigned long first, last;
} unprintable[] = {
    {0x0000, 0x001f},   /* controls */
    {0x007f, 0x009f},   /* more of them */
    {0x00ad, 0x00ad},   /* the soft hyphen */
    {0x061c, 0x061c},   /* a mark of direction */
    {0x180e, 0x180e},   /* a separator without width */
    {0x200b, 0x200f},   /* spaces and joiners without width, marks of direction */
    {0x2028, 0x202e},   /* ends of lines, embeddings and overrides of direction */
    {0x2060, 0x206f},   /* invisible operators, isolates of direction */
    {0xd800, 0xdfff},   /* surrogates */
    {0xfeff, 0xfeff},   /* the byte order mark */
    {0xfff9, 0xfffb},   /* annotations */
    {0xfffe, 0xffff},   /* no characters */
    {0xe0000, 0xe007f}, /* tags */
};

static bool is_printable(unsigned long character)
{
	for (size_t i = 0; i < sizeof(unprintable) / sizeof(unprintable[0]); i++)
		if (character >= unprintable[i].first && character <= unprintable[i].last)
			return false;
	return character <= CHARACTER_MAX;
}

void api_make_printable(char *text)
{
	char *to = text;

	while (*text) {
		unsigned long character;
		const int size = UTF8_getc((const unsigned char *)text, (int)strnlen(text, CHARACTER_BYTES_MAX), &character);

		if (size > 0 && is_printable(character)) {
			memmove(to, text, (size_t)size);
			to += size;
		} else {
			*to++ = '?';
		}
		text += size > 0 ? size : 1;
	}
	*to = '\0';
}
