/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/dns/resolver.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "agent/dns/entries.h"
#include "control/base/cleanup.h"
#include "control/base/durable.h"

enum {
	FILE_BYTES_MAX = 64 << 10,
	NAMESERVERS_MAX = 3, /* resolv.conf(5) MAXNS */
	WORDS_MAX = 64,
	PROBLEMS_MAX = 16,
};

#define SPACE           " \t"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

struct file {
	const char *servers[NAMESERVERS_MAX + 1], *v6[NAMESERVERS_MAX + 1];
	const char *search[WORDS_MAX + 1], *options[WORDS_MAX + 1];
	bool has_search, is_unreadable;
};

struct reader {
	bool shares_network;
	struct text_pool *texts;
	const char *path;
	const char *problems[PROBLEMS_MAX + 1];
};

/* False: the list is full. */
static bool add(const char **list, size_t max, const char *word, struct text_pool *texts)
{
	size_t count = 0;

	while (list[count])
		count++;
	if (count < max)
		list[count] = text_pool_print(texts, "%s", word);
	return count < max;
}

static void ignore(struct reader *reader, const char *kind, const char *word, const char *reason)
{
	add(reader->problems, PROBLEMS_MAX,
	    text_pool_print(reader->texts, "%s: ignoring %s \"%.80s\": %s", reader->path, kind, word,
			    reason),
	    reader->texts);
}

static void add_server(struct reader *reader, struct file *file, const char *word)
{
	const bool is_apart = !reader->shares_network;
	struct server_address server = {0};
	const char *reason = entry_read_server(word, &server);
	const char **list = is_apart && server.any.sa_family == AF_INET6 ? file->v6 : file->servers;

	if (is_apart && server.is_loopback) /* the usual case; see resolver.h */
		return;
	if (is_apart && *server.zone)
		reason = "a task on no overlay network cannot reach a link-local server";
	if (!reason && !add(list, NAMESERVERS_MAX, word, reader->texts))
		reason = "only the first 3 count";
	if (reason)
		ignore(reader, "nameserver", word, reason);
}

static void add_word(struct reader *reader, const char **list, const char *kind, const char *word,
		     const char *reason)
{
	if (!reason && !add(list, WORDS_MAX, word, reader->texts))
		reason = "only the first 64 count";
	if (reason)
		ignore(reader, kind, word, reason);
}

static void read_line(struct reader *reader, struct file *file, char *line)
{
	char *rest = NULL;
	const char *keyword, *word;

	line[strcspn(line, "#;")] = '\0';
	keyword = strtok_r(line, SPACE, &rest);
	if (!keyword || !strcmp(keyword, "sortlist"))
		return;
	if (!strcmp(keyword, "nameserver")) {
		word = strtok_r(NULL, SPACE, &rest);
		add_server(reader, file, word ? word : "");
		while ((word = strtok_r(NULL, SPACE, &rest)))
			ignore(reader, "nameserver", word, "each needs a line of its own");
	} else if (!strcmp(keyword, "search") || !strcmp(keyword, "domain")) {
		memset(file->search, 0, sizeof(file->search)); /* the last line counts */
		file->has_search = true;
		while ((word = strtok_r(NULL, SPACE, &rest)))
			if (strcmp(word, ".") != 0)
				add_word(reader, file->search, "search domain", word,
					 entry_check_domain(word));
	} else if (!strcmp(keyword, "options")) {
		while ((word = strtok_r(NULL, SPACE, &rest)))
			add_word(reader, file->options, "option", word, entry_check_option(word));
	} else {
		ignore(reader, "keyword", keyword, "resolv.conf(5) does not know it");
	}
}

static void read_file(struct reader *reader, const char *path, struct file *file)
{
	/* Often a link to what a program writes: systemd-resolved, NetworkManager, resolvconf. */
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	AUTO_FREE char *text = NULL;
	size_t length = 0;
	const int err = fd < 0 ? -errno : durable_read_fd(fd, FILE_BYTES_MAX, &text, &length);
	char *rest = text, *line;

	memset(file, 0, sizeof(*file));
	reader->path = path;
	file->is_unreadable = err < 0 && err != -ENOENT && err != -EINVAL; /* the last: a link to /dev/null */
	if (err < 0 && err != -ENOENT)
		ignore(reader, "file", path, strerror(-err));
	if (err < 0 || !text)
		return;
	if (strlen(text) < length)
		ignore(reader, "the rest of", path, "it has a NUL byte; save it as ASCII");
	if (!strncmp(rest, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)))
		rest += strlen(BYTE_ORDER_MARK);
	while ((line = strsep(&rest, "\r\n")))
		read_line(reader, file, line);
}

static const char *const *keep(const char *const *list, struct text_pool *texts)
{
	size_t count = 0;
	const char **copy;

	while (list[count])
		count++;
	copy = text_pool_take(texts, (count + 1) * sizeof(*copy));
	return copy ? memcpy(copy, list, count * sizeof(*copy)) : NULL;
}

void resolver_of_node(bool shares_network, struct text_pool *texts, struct resolver *out)
{
	static const char *const behind[] = {"/run/systemd/resolve/resolv.conf",
					     "/run/NetworkManager/no-stub-resolv.conf",
					     "/run/dnsmasq/resolv.conf"};
	struct reader reader = {.shares_network = shares_network, .texts = texts};
	struct file file, other;

	read_file(&reader, "/etc/resolv.conf", &file);
	for (size_t i = 0; !file.servers[0] && i < sizeof(behind) / sizeof(behind[0]); i++) {
		read_file(&reader, behind[i], &other);
		if (other.servers[0])
			file = other;
	}
	out->is_public = !file.servers[0];
	if (out->is_public) {
		add(file.servers, NAMESERVERS_MAX, "8.8.8.8", texts);
		add(file.servers, NAMESERVERS_MAX, "8.8.4.4", texts);
	}
	/* Last: a task without an IPv6 address cannot reach them. */
	for (size_t i = 0; file.v6[i]; i++)
		add(file.servers, NAMESERVERS_MAX, file.v6[i], texts);
	out->nameservers = keep(file.servers, texts);
	out->search = keep(file.search, texts);
	out->options = keep(file.options, texts);
	out->problems = keep(reader.problems, texts);
}

/* As if the file ended with this line. words may be NULL. */
static void append_line(struct reader *reader, struct file *file, const char *keyword, const char *words)
{
	char line[1024];

	if (!words)
		return;
	snprintf(line, sizeof(line), "%s %s", keyword, words);
	read_line(reader, file, line);
}

bool resolver_of_process(struct text_pool *texts, struct resolver *out)
{
	struct reader reader = {.shares_network = true, .texts = texts};
	char host[256] = "";
	struct file file;

	read_file(&reader, "/etc/resolv.conf", &file);
	append_line(&reader, &file, "search", secure_getenv("LOCALDOMAIN"));
	append_line(&reader, &file, "options", secure_getenv("RES_OPTIONS"));
	if (!file.has_search && !gethostname(host, sizeof(host) - 1))
		append_line(&reader, &file, "search", strchr(host, '.'));
	if (!file.servers[0])
		append_line(&reader, &file, "nameserver", "127.0.0.1");
	*out = (struct resolver){.nameservers = keep(file.servers, texts),
				 .search = keep(file.search, texts),
				 .options = keep(file.options, texts),
				 .problems = keep(reader.problems, texts)};
	return !texts->failed && !file.is_unreadable;
}

void resolver_report(const struct resolver *resolver, uint32_t *reported,
		     void (*said)(void *context, const char *line), void *context)
{
	uint32_t hash = 0;

	for (const char *const *line = resolver->problems; line && *line; line++)
		for (const char *at = *line; *at; at++)
			hash = (hash ^ (uint8_t)*at) * 0x01000193;
	if (hash == *reported)
		return;
	*reported = hash;
	for (const char *const *line = resolver->problems; said && line && *line; line++)
		said(context, *line);
}
