/* SPDX-License-Identifier: BSD-2-Clause */
/* libFuzzer over both importers: any bytes give a mesh file that the daemon takes, or an error. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "agent/import/import.h"
#include "agent/static/mesh_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void convert(enum import_format format, const char *bytes, size_t size)
{
	const struct import_input input = {
	    .format = format, .path = "fuzz", .bytes = bytes, .length = size, .config_id = "main", .bytes_max = 1 << 16};
	char *text, *said;
	size_t text_size, said_size;
	FILE *out = open_memstream(&text, &text_size), *messages = open_memstream(&said, &said_size);
	const int rc = import_convert(&input, out, messages);
	struct mesh *mesh = NULL;
	struct error error;

	fclose(out);
	fclose(messages);
	if (rc ? text_size || !strstr(said, ": error: ") : mesh_parse(text, text_size, "fuzz", NULL, NULL, &mesh, &error))
		abort();
	for (const char *line = said; *line; line = strchr(line, '\n') + 1)
		if (strncmp(line, "fuzz:", 5))
			abort();
	mesh_free(mesh);
	free(text);
	free(said);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	convert(IMPORT_IPVSADM, size ? (const char *)data : "", size);
	convert(IMPORT_KEEPALIVED, size ? (const char *)data : "", size);
	return 0;
}
