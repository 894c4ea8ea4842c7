// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/output/table.h"

#include <stdlib.h>
#include <string.h>

enum { PADDING = 3, WIDTH_MIN = 10, COLUMNS_MAX = 64 };

struct table {
	FILE *out;
	int width_min, widths[COLUMNS_MAX];
};

/* In characters. */
static int width_of(const char *text, size_t length)
{
	int width = 0;

	for (size_t i = 0; i < length; i++)
		width += (text[i] & 0xc0) != 0x80;
	return width;
}

/* The cell number `column` of a line, if a tab ends it. */
static const char *find_cell(const char *line, int column, size_t *length)
{
	while (column--) {
		line += strcspn(line, "\t\n");
		if (*line++ != '\t')
			return NULL;
	}
	*length = strcspn(line, "\t\n");
	return line[*length] == '\t' ? line : NULL;
}

static const char *next_line(const char *line)
{
	line += strcspn(line, "\n");
	return line + (*line == '\n');
}

static void write_line(const struct table *table, const char *line, int columns)
{
	size_t length;

	for (int column = 0; column < columns; column++) {
		find_cell(line, 0, &length);
		fprintf(table->out, "%.*s%*s", (int)length, line,
			table->widths[column] - width_of(line, length), "");
		line += length + 1;
	}
	fprintf(table->out, "%.*s\n", (int)strcspn(line, "\n"), line);
}

/* Lines that follow each other and have a cell in this column share its width. */
static void write_lines(struct table *table, const char *line, const char *end, int column)
{
	const char *cell, *after;
	size_t length;

	while (line < end) {
		int width = table->width_min;

		for (after = line; after < end && column < COLUMNS_MAX; after = next_line(after)) {
			cell = find_cell(after, column, &length);
			if (!cell)
				break;
			if (width_of(cell, length) + PADDING > width)
				width = width_of(cell, length) + PADDING;
		}
		if (after > line && column < COLUMNS_MAX) {
			table->widths[column] = width;
			write_lines(table, line, after, column + 1);
			line = after;
		} else {
			write_line(table, line, column);
			line = next_line(line);
		}
	}
}

void table_write(const char *text, FILE *out)
{
	table_write_wide(text, WIDTH_MIN, out);
}

void table_write_wide(const char *text, int width_min, FILE *out)
{
	struct table table = {.out = out, .width_min = width_min};

	write_lines(&table, text, text + strlen(text), 0);
}
