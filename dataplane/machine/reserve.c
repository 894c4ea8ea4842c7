// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/machine/reserve.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	PORTS = RESERVE_WORDS * 64,
	LIST_SIZE_MAX = PORTS * 4, /* at worst "10000-10001," for every three ports */
	PART_SIZE_MAX = 4095,      /* the kernel takes less than a page from one write */
};

static const char path[] = "/proc/sys/net/ipv4/ip_local_reserved_ports";

void reserve_published_ports(const struct lb_tables *tables, uint64_t ports[RESERVE_WORDS])
{
	memset(ports, 0, RESERVE_WORDS * sizeof(*ports));
	for (uint32_t i = 0; i < lb_tables_port_count(tables); i++)
		if (lb_tables_port(tables, i)->ring || lb_tables_port(tables, i)->access) /* or a list by address */
			ports[(i & 0xffff) / 64] |= 1ULL << (i % 64);
}

static bool has(const uint64_t *ports, uint32_t port)
{
	return ports[port / 64] >> (port % 64) & 1;
}

/* "80,443,8000-8010" into bits. */
static void parse_list(const char *text, uint64_t *ports)
{
	for (char *end; isdigit((unsigned char)*text); text = end + (*end == ',')) {
		const unsigned long first = strtoul(text, &end, 10);
		const unsigned long last = *end == '-' ? strtoul(end + 1, &end, 10) : first;

		for (unsigned long p = first; p <= last && p < PORTS; p++)
			ports[p / 64] |= 1ULL << (p % 64);
	}
}

/* One read, because the kernel gives nothing at a later offset. */
static int read_list(uint64_t *ports)
{
	char *text = malloc(LIST_SIZE_MAX + 1);
	ssize_t length;
	int fd, err;

	if (!text)
		return -ENOMEM;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	length = fd < 0 ? -1 : read(fd, text, LIST_SIZE_MAX);
	err = length < 0 ? -errno : 0;
	if (fd >= 0)
		close(fd);
	if (!err) {
		text[length] = '\0';
		parse_list(text, ports);
	}
	free(text);
	return err;
}

/* A line of as many whole ranges as fit, from port *next on; *next moves past them. */
static size_t format_part(const uint64_t *ports, uint32_t *next, char text[PART_SIZE_MAX])
{
	size_t length = 0;
	uint32_t p = *next;

	for (; p < PORTS; p++) {
		const uint32_t first = p;

		if (!has(ports, p))
			continue;
		if (length + sizeof(",65534-65535\n") > PART_SIZE_MAX)
			break;
		while (p + 1 < PORTS && has(ports, p + 1))
			p++;
		length += (size_t)snprintf(text + length, PART_SIZE_MAX - length,
					   first == p ? "%s%u" : "%s%u-%u", length ? "," : "", first, p);
	}
	*next = p;
	text[length++] = '\n';
	return length;
}

/* A write at offset 0 replaces the list, and a later one adds to it (proc_do_large_bitmap). */
static int write_list(const uint64_t *ports)
{
	const int fd = open(path, O_WRONLY | O_CLOEXEC);
	int err = 0;

	if (fd < 0)
		return -errno;
	for (uint32_t next = 0; !err && next < PORTS;) {
		char text[PART_SIZE_MAX];
		const size_t length = format_part(ports, &next, text);
		const ssize_t written = write(fd, text, length);

		if (written != (ssize_t)length)
			err = written < 0 ? -errno : -EIO;
	}
	close(fd);
	return err;
}

void reserve_local_range(uint16_t *first, uint16_t *last)
{
	FILE *file = fopen("/proc/sys/net/ipv4/ip_local_port_range", "re");
	char line[32], *rest;

	*first = (uint16_t)strtoul(file && fgets(line, sizeof(line), file) ? line : "32768 60999", &rest, 10);
	*last = (uint16_t)strtoul(rest, NULL, 10);
	if (file)
		fclose(file);
}

bool reserve_has_lost(const uint64_t ours[RESERVE_WORDS])
{
	uint64_t now[RESERVE_WORDS] = {0}, lost = 0;
	const int err = read_list(now);

	for (int i = 0; i < RESERVE_WORDS; i++)
		lost |= ours[i] & ~now[i];
	return !err && lost;
}

int reserve_ports(uint64_t ours[RESERVE_WORDS], const uint64_t wanted[RESERVE_WORDS],
		  struct error *error)
{
	uint64_t now[RESERVE_WORDS] = {0}, next[RESERVE_WORDS];
	int err = read_list(now);

	for (int i = 0; i < RESERVE_WORDS; i++)
		next[i] = (now[i] & ~ours[i]) | wanted[i];
	if (!err && memcmp(now, next, sizeof(now)))
		err = write_list(next);
	if (err)
		return error_set(error, err, "cannot reserve the published ports in %s: %s", path,
				 strerror(-err));
	memcpy(ours, wanted, sizeof(next));
	return 0;
}
