/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_RESOLVER_HOSTS_H
#define FL_AGENT_RESOLVER_HOSTS_H
/* /etc/hosts, by hosts(5). Zeros are an empty file. */
#include <sys/stat.h>

#include "agent/resolver/records.h"
#include "control/base/id_map.h"

struct hosts {
	struct id_map names;
	struct text_pool texts;
	struct stat file; /* when it was read */
};

/* Reads the file if it has changed. If that fails, the entries stay. */
void hosts_refresh(struct hosts *hosts);
/* Adds the name's addresses of one family. False: it has none. */
bool hosts_find(const struct hosts *hosts, const char *name, bool ipv6, struct records *records);
void hosts_clear(struct hosts *hosts);
#endif
