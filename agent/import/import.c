/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/import.h"

#include <errno.h>

#include "agent/import/import_limits.h"
#include "agent/import/ipvsadm.h"
#include "agent/import/keepalived/keepalived.h"
#include "agent/import/mesh.h"
#include "agent/import/print.h"

int import_convert(const struct import_input *input, FILE *out, FILE *messages)
{
	struct job job = {.bytes_max = input->bytes_max ?: IMPORT_BYTES_MAX};
	struct rules rules = {.job = &job, .nodes = job_keep(&job, json_array())};
	const json_t *mesh = NULL;
	struct text text;

	for (const char *at = input->nodes; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL)
		json_array_append_new(rules.nodes, json_stringn(at, strcspn(at, ",")));
	if (input->bytes ? text_open(&job, input->path, input->bytes, input->length, &text)
			 : text_read(&job, input->path, NULL, &text)) {
		if (input->format == IMPORT_IPVSADM)
			ipvsadm_read(&text, &rules);
		else
			keepalived_read(&text, input, &rules);
		mesh = import_mesh(&rules, (struct place){text.place.file, 0, UINT32_MAX});
	}
	if (!job.errors)
		import_print(mesh, out);
	job_end(&job, messages);
	return job.errors ? -EINVAL : 0;
}
