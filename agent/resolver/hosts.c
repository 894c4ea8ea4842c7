// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/hosts.h"

#include <errno.h>

#include "control/base/cleanup.h"

#define SPACE " \t\r\n"

struct host_entry {
	const char *name;
	struct ip_address address;
	struct host_entry *next; /* of the same name */
};

static void add_entry(struct hosts *hosts, const char *name, struct ip_address address)
{
	struct host_entry *first = id_map_get(&hosts->names, name);
	struct host_entry *entry = text_pool_take(&hosts->texts, sizeof(*entry));
	const char *copy = text_pool_print(&hosts->texts, "%s", name);

	if (hosts->texts.failed)
		return;
	*entry = (struct host_entry){.name = copy, .address = address};
	if (first) {
		entry->next = first->next;
		first->next = entry;
	} else if (id_map_add(&hosts->names, entry)) {
		hosts->texts.failed = true;
	}
}

static void read_line(struct hosts *hosts, char *line)
{
	struct ip_address address;
	char *rest = NULL;
	const char *word;

	line[strcspn(line, "#")] = '\0';
	name_to_lower(line);
	word = strtok_r(line, SPACE, &rest);
	if (!word || !ip_address_parse(word, &address))
		return;
	while ((word = strtok_r(NULL, SPACE, &rest)))
		add_entry(hosts, word, address);
}

static bool is_unchanged(const struct stat *a, const struct stat *b)
{
	const bool is_same_file = a->st_dev == b->st_dev && a->st_ino == b->st_ino;
	const bool is_same_time = a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;

	return is_same_file && is_same_time && a->st_size == b->st_size;
}

void hosts_refresh(struct hosts *hosts)
{
	AUTO_FILE FILE *file = fopen("/etc/hosts", "re");
	AUTO_FREE char *line = NULL;
	struct hosts fresh = {0};
	size_t room = 0;

	if (!file) {
		if (errno == ENOENT)
			hosts_clear(hosts);
		return;
	}
	if (fstat(fileno(file), &fresh.file) || is_unchanged(&fresh.file, &hosts->file))
		return;
	while (getline(&line, &room, file) >= 0)
		read_line(&fresh, line);
	if (!feof(file) || fresh.texts.failed) {
		hosts_clear(&fresh);
		return;
	}
	hosts_clear(hosts);
	*hosts = fresh;
}

bool hosts_find(const struct hosts *hosts, const char *name, bool ipv6, struct records *records)
{
	bool is_found = false;

	for (const struct host_entry *entry = id_map_get(&hosts->names, name); entry; entry = entry->next) {
		if (ip_address_is6(entry->address) != ipv6)
			continue;
		records_add(records, (struct name_record){.address = entry->address});
		is_found = true;
	}
	return is_found;
}

void hosts_clear(struct hosts *hosts)
{
	id_map_clear(&hosts->names);
	text_pool_release(&hosts->texts);
	*hosts = (struct hosts){0};
}
