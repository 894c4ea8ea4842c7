/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/base/log_nodes.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

enum { WORD_SIZE = 64 };

static void add(json_t **table, const char *key, const char *name)
{
	if (!key || !name || !*name)
		return;
	if (!*table)
		*table = json_object();
	(void)json_object_set_new(*table, key, json_string(name));
}

void log_nodes_add_id(struct log_nodes *names, const char *id, const char *name)
{
	add(&names->by_id, id, name);
}

void log_nodes_add_address(struct log_nodes *names, struct ip_address address, const char *name)
{
	if (ip_address_is_set(address))
		add(&names->by_address, ip_address_text(address).text, name);
}

void log_nodes_add_vtep(struct log_nodes *names, struct in_addr vtep, struct in6_addr vtep6, const char *name)
{
	if (IN6_IS_ADDR_UNSPECIFIED(&vtep6)) {
		log_nodes_add_address(names, ip_address_of4(vtep), name);
		return;
	}
	log_nodes_add_address(names, ip_address_of6(vtep6), name);
	log_nodes_add_id(names, ip_address_text(ip_address_of4(vtep)).text, name);
}

void log_nodes_free(struct log_nodes *names)
{
	json_decref(names->by_id);
	json_decref(names->by_address);
	*names = (struct log_nodes){0};
}

/* word: an address, with a port or without. */
static const char *name_at(const struct log_nodes *names, const char *word)
{
	const char *end = word + strlen(word);

	if (ip_text_has_port(word))
		end = strrchr(word, ':');
	if (*word == '[' && end[-1] == ']') {
		word++;
		end--;
	}
	return json_string_value(json_object_getn(names->by_address, word, (size_t)(end - word)));
}

static bool follows_keyword(const char *text, size_t at)
{
	enum { LENGTH = sizeof("node ") - 1 };

	return at >= LENGTH && (!memcmp(text + at - LENGTH, "node ", LENGTH) || !memcmp(text + at - LENGTH, "peer ", LENGTH));
}

/* Without the punctuation that follows it. */
static size_t word_length(const char *text, size_t most)
{
	size_t length = 0;

	while (length < most && text[length] != ' ')
		length++;
	while (length && strchr(":,;.)", text[length - 1]))
		length--;
	return length;
}

/* Returns how much of the text the name stands for. 0: no known node begins there. */
static size_t print_name(const struct log_nodes *names, const char *text, size_t most, char *out, size_t size)
{
	const size_t length = word_length(text, most);
	char word[WORD_SIZE];
	const char *name;

	if (!length || length >= sizeof(word))
		return 0;
	memcpy(word, text, length);
	word[length] = '\0';
	name = json_string_value(json_object_get(names->by_id, word));
	if (name) {
		snprintf(out, size, "%s", name);
		return length;
	}
	name = name_at(names, word);
	if (!name)
		return 0;
	snprintf(out, size, "%s (%s)", name, word);
	return length;
}

void log_nodes_insert(const struct log_nodes *names, const char *text, size_t length, char *out, size_t size)
{
	size_t written = 0;

	for (size_t at = 0; at < length && written + 1 < size;) {
		size_t named = 0;

		if (follows_keyword(text, at))
			named = print_name(names, text + at, length - at, out + written, size - written);
		if (named) {
			at += named;
			written += strlen(out + written);
		} else {
			out[written++] = text[at++];
		}
	}
	out[written] = '\0';
}
