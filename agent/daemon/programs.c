/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/programs.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

char *programs_find_helper(const char *name)
{
	static const char *const places[] = {"../libexec/fairlead", "../../agent/container", "."};
	char self[PATH_MAX];
	const ssize_t length = readlink("/proc/self/exe", self, sizeof(self) - 1);

	if (length <= 0)
		return NULL;
	self[length] = 0;
	*strrchr(self, '/') = 0;
	for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
		char *path;

		if (asprintf(&path, "%s/%s/%s", self, places[i], name) < 0)
			return NULL;
		if (!access(path, X_OK))
			return path;
		free(path);
	}
	return NULL;
}

char *programs_find(const char *name)
{
	const char *rest = getenv("PATH");
	char *path = NULL;

	if (strchr(name, '/'))
		return strdup(name);
	rest = rest ? rest : "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
	while (*rest) {
		const size_t length = strcspn(rest, ":");

		if (asprintf(&path, "%.*s/%s", (int)length, rest, name) < 0)
			return NULL;
		if (!access(path, X_OK))
			return path;
		free(path);
		rest += length + (rest[length] == ':');
	}
	return NULL;
}
