// SPDX-License-Identifier: BSD-2-Clause
#include "agent/static/bounds.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "agent/static/mesh_file.h"
#include "control/base/cleanup.h"
#include "control/base/json_file.h"
#include "lbtables/director/lb_director_types.h"
#include "lbtables/lb_limits.h"

enum {
	/* Up to these a text is cheap to parse, and the parser names the exact place of what is too much. */
	SMALL_CONTAINERS = 20000,
	SMALL_VALUES = 1 << 18,
	WORD_BYTES_MAX = 1 << 20, /* of a string or a number */
	ITEMS_MAX = 1 << 17,      /* of one list or object: each port for TCP and for UDP */
	DEPTHS = 8,               /* that the census tells apart */
};

static const struct bounds {
	size_t services, containers, values, bytes;
} bounds_of[] = {
    /* A mesh that fills its 64 MiB with namespaces fits. */
    [MESH_OF_NODE] = {MESH_SERVICES_MAX, 1 << 21, 1 << 23, MESH_FILE_BYTES_MAX},
    [MESH_OF_CLUSTER] = {LB_POOLS_MAX - 1, 1 << 17, 400000, 4 << 20},
};

struct word {
	const char *text;
	size_t length;
};

/*
 * Where the text is no JSON the counts mean nothing, and need not: jansson stops where it sees that.
 *
 *   depth  1           2 3           4 5
 *          {"services": [{"backends": [{"node": ...
 */
struct census {
	size_t containers, values, bytes; /* the last: without blanks and comments */
	size_t services, backends, namespaces, ports;
	size_t namespaces_max; /* limits.backends */
	size_t depth, deepest, longest_word, longest_list;
	struct word last, keys[DEPTHS];
	size_t items[DEPTHS];
};

static bool has_key(const struct census *c, size_t depth, const char *quoted)
{
	return c->keys[depth].length == strlen(quoted) && !memcmp(c->keys[depth].text, quoted, strlen(quoted));
}

static bool is_in_service(const struct census *c, const char *quoted)
{
	return has_key(c, 1, "\"services\"") && has_key(c, 3, quoted);
}

static void count_value(struct census *c)
{
	c->values++;
	if (c->depth < DEPTHS) {
		c->items[c->depth]++;
		c->longest_list = MAX(c->longest_list, c->items[c->depth]);
	}
	if (c->depth == 2 && has_key(c, 1, "\"services\""))
		c->services++;
	else if (c->depth == 4 && is_in_service(c, "\"backends\""))
		c->backends++;
	else if (c->depth == 4 && is_in_service(c, "\"ports\""))
		c->ports++;
	else if (c->depth == 5 && has_key(c, 5, "\"node\"") && is_in_service(c, "\"backends\""))
		c->namespaces++;
}

static void take_limit(struct census *c, struct word word)
{
	char digits[16] = "";

	if (c->depth != 2 || !has_key(c, 1, "\"limits\"") || !has_key(c, 2, "\"backends\""))
		return;
	memcpy(digits, word.text, MIN(word.length, sizeof(digits) - 1));
	c->namespaces_max = strtoul(digits, NULL, 10);
}

/* A word is known to be a value, and no key, only by what follows it. */
static void end_word(struct census *c)
{
	if (!c->last.length)
		return;
	count_value(c);
	take_limit(c, c->last);
	c->last.length = 0;
}

static void take_punctuation(struct census *c, char byte)
{
	if (byte == ':') {
		if (c->depth < DEPTHS)
			c->keys[c->depth] = c->last;
		c->last.length = 0;
		return;
	}
	end_word(c);
	if (byte == '{' || byte == '[') {
		count_value(c);
		c->containers++;
		c->depth++;
		c->deepest = MAX(c->deepest, c->depth);
		if (c->depth < DEPTHS) {
			c->keys[c->depth].length = 0;
			c->items[c->depth] = 0;
		}
	} else if (byte != ',' && c->depth) {
		c->depth--;
	}
}

static bool is_punctuation(char byte)
{
	return byte == '{' || byte == '}' || byte == '[' || byte == ']' || byte == ',' || byte == ':';
}

static bool is_blank(char byte)
{
	return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

/* Of a string with its quotes, or of anything else up to its end. */
static size_t word_length(const char *at, size_t left)
{
	size_t i = 1;

	if (*at != '"') {
		while (i < left && !is_punctuation(at[i]) && !is_blank(at[i]) && at[i] != '#' && at[i] != '/')
			i++;
		return i;
	}
	while (i < left && at[i] != '"')
		i += at[i] == '\\' ? 2 : 1;
	return MIN(i + 1, left);
}

static void take_census(const char *text, size_t length, struct census *c)
{
	for (size_t i = 0, step; i < length; i += step) {
		step = 1;
		if (is_blank(text[i]))
			continue;
		if (text[i] == '#' || text[i] == '/') {
			step = json_file_comment_length(text + i, length - i);
			if (!step) /* jansson refuses it */
				return;
			continue;
		}
		if (is_punctuation(text[i])) {
			take_punctuation(c, text[i]);
		} else {
			step = word_length(text + i, length - i);
			c->last = (struct word){text + i, step};
			c->longest_word = MAX(c->longest_word, step);
		}
		c->bytes += step;
	}
}

static int refuse(const char *name, size_t count, const char *what, size_t most, const char *cure, struct error *error)
{
	return error_set(error, -EFBIG, "%s: has %zu %s; the most is %zu%s", name, count, what, most, cure);
}

static int check_mesh(const struct census *c, const struct bounds *bounds, const char *name, struct error *error)
{
	const size_t servers = c->backends - MIN(c->namespaces, c->backends);

	if (c->services > bounds->services)
		return refuse(name, c->services, "services", bounds->services, "", error);
	if (servers >= LB_SERVERS_MAX)
		return refuse(name, servers, "servers", LB_SERVERS_MAX - 1, "", error);
	if (c->namespaces > c->namespaces_max)
		return refuse(name, c->namespaces, "namespaces", c->namespaces_max, "; raise limits.backends", error);
	if (c->ports > MESH_FRONTENDS_MAX)
		return refuse(name, c->ports, "ports", MESH_FRONTENDS_MAX, "", error);
	return 0;
}

/* A check brings a few objects and lists of its own, and a service some more. */
static int check_shape(const struct census *c, const struct bounds *bounds, const char *name, struct error *error)
{
	const size_t explained = c->backends + c->ports + 8 * c->services + 4 * (c->backends - MIN(c->namespaces, c->backends));
	const size_t containers_max = MIN(bounds->containers, ITEMS_MAX + explained);

	if (c->containers > bounds->containers || c->values > bounds->values)
		return error_set(error, -EFBIG,
				 "%s: holds more than %zu objects and arrays or %zu values; leave out what is not needed", name,
				 bounds->containers, bounds->values);
	if (c->deepest > JSON_PARSER_MAX_DEPTH)
		return refuse(name, c->deepest, "levels of nesting", JSON_PARSER_MAX_DEPTH, "", error);
	if (c->longest_list > ITEMS_MAX)
		return refuse(name, c->longest_list, "entries in one list or object", ITEMS_MAX, "", error);
	if (c->containers > containers_max)
		return refuse(name, c->containers, "objects and arrays", containers_max, " for its services and backends", error);
	return 0;
}

static int check_text(const void *context, const char *text, size_t length, const char *name, struct error *error)
{
	const struct bounds *bounds = context;
	struct census c = {.namespaces_max = LB_BACKENDS_DEFAULT};
	bool is_small;

	take_census(text, length, &c);
	is_small = c.containers <= SMALL_CONTAINERS && c.values <= SMALL_VALUES && c.services <= 2 * bounds->services;
	if (c.longest_word > WORD_BYTES_MAX)
		return refuse(name, c.longest_word, "bytes in one string or number", WORD_BYTES_MAX, "", error);
	if (!is_small && (check_mesh(&c, bounds, name, error) || check_shape(&c, bounds, name, error)))
		return -EFBIG;
	if (c.bytes > bounds->bytes)
		return refuse(name, c.bytes, "bytes besides blanks and comments", bounds->bytes,
			      "; apply the services in several files", error);
	return 0;
}

int mesh_bounds_parse(const char *bytes, size_t length, const char *name, enum mesh_use use, json_t **document, struct error *error)
{
	const struct json_file_guard guard = {check_text, &bounds_of[use]};

	return json_file_parse_guarded(bytes, length, name, &guard, document, error);
}

int mesh_bounds_load(const char *path, enum mesh_use use, json_t **document, struct error *error)
{
	AUTO_FREE char *bytes = NULL;
	size_t length = 0;
	int err;

	if (!path || !*path)
		return error_set(error, -EINVAL, "name the mesh file with -f FILE");
	err = json_file_read(strcmp(path, "-") ? path : "/dev/stdin", MESH_FILE_BYTES_MAX, &bytes, &length, error);
	if (err)
		return err;
	return mesh_bounds_parse(bytes, length, json_file_name(path).text, use, document, error);
}
