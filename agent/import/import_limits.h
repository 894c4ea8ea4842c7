/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMPORT_IMPORT_LIMITS_H
#define FL_AGENT_IMPORT_IMPORT_LIMITS_H
enum {
	/* Of all files together, and of the text that keepalived's parameters expand to. */
	IMPORT_BYTES_MAX = 32 << 20,
	/* What a line, a word or a parameter counts at least, so that empty ones are bounded too. */
	IMPORT_STEP_BYTES = 8,
	IMPORT_FILE_BYTES = 2048, /* the same for a file */
	IMPORT_LINE_SIZE = 8192,
	IMPORT_WORDS_MAX = 64, /* of a rule or a statement */
	IMPORT_DEPTH_MAX = 32, /* of blocks; of includes, loops and parameters together */
	IMPORT_MESSAGES_MAX = 10000,
	IMPORT_SERVICES_MAX = 16384,
	IMPORT_SERVICE_SERVERS_MAX = 1024,
	IMPORT_GROUP_FRONTENDS_MAX = 4096,
};
#endif
