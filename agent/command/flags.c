// SPDX-License-Identifier: BSD-2-Clause
#include "agent/command/flags.h"

#include <errno.h>
#include <string.h>

static const struct flag help = {.name = "help", .letter = 'h', .kind = &flag_bool};

const struct flag *flag_first(const struct flag *list)
{
	while (list && !list->name)
		list = list->more;
	return list;
}

const struct flag *flag_next(const struct flag *flag)
{
	return flag_first(flag + 1);
}

static const struct flag *find_name(const struct flag *flags, const char *name, size_t length)
{
	for (const struct flag *flag = flag_first(flags); flag; flag = flag_next(flag))
		if (!strncmp(flag->name, name, length) && !flag->name[length])
			return flag;
	return length == 4 && !memcmp(name, "help", 4) ? &help : NULL;
}

static const struct flag *find_abbreviated(const struct flag *flags, const char *name, size_t length)
{
	const struct flag *found = find_name(flags, name, length);

	if (found)
		return found;
	for (const struct flag *flag = flag_first(flags); flag; flag = flag_next(flag)) {
		if (strncmp(flag->name, name, length) != 0)
			continue;
		if (found)
			return NULL;
		found = flag;
	}
	return found;
}

static const struct flag *find_letter(const struct flag *flags, char letter)
{
	for (const struct flag *flag = flag_first(flags); flag; flag = flag_next(flag))
		if (flag->letter == letter)
			return flag;
	return letter == 'h' ? &help : NULL;
}

static int set(const struct flag *flag, enum flags_style style, const char *text, json_t *values, struct error *error)
{
	const json_t *earlier = json_object_get(values, flag->name);
	struct error why = {0};
	const bool refused = flag->check && flag->check(flag->place, text, &why);
	json_t *value = refused ? NULL : flag->kind->parse(text, &why), *list;

	if (!value && flag->letter)
		return error_set(error, -EINVAL,
				 "invalid argument \"%.200s\" for \"-%c, --%s\" flag: %.200s", text,
				 flag->letter, flag->name, why.message);
	if (!value)
		return error_set(error, -EINVAL,
				 "invalid argument \"%.200s\" for \"--%s\" flag: %.200s", text,
				 flag->name, why.message);
	if (style == FLAGS_BALANCER && !flag->kind->many && earlier && !json_equal(earlier, value)) {
		json_decref(value);
		return error_set(error, -EINVAL, "--%s takes one value; leave one out, or run the command once for each",
				 flag->name);
	}
	if (!flag->kind->many)
		return json_object_set_new(values, flag->name, value);
	list = json_object_get(values, flag->name);
	if (!list) {
		list = json_array();
		json_object_set_new(values, flag->name, list);
	}
	if (!json_is_array(value))
		return json_array_append_new(list, value);
	json_array_extend(list, value);
	json_decref(value);
	return 0;
}

/* --name, --name=value; *next is what follows, NULL if nothing does. */
static int parse_long(const struct flag *flags, enum flags_style style, const char *word, const char *next, json_t *values,
		      struct error *error)
{
	const size_t length = strcspn(word, "=");
	const struct flag *flag = (style == FLAGS_BALANCER ? find_abbreviated : find_name)(flags, word, length);

	if (!length)
		return error_set(error, -EINVAL, "bad flag syntax: --%.200s", word);
	if (!flag)
		return error_set(error, -EINVAL, "unknown flag: --%.*s", (int)length, word);
	if (word[length])
		return set(flag, style, word + length + 1, values, error);
	if (!flag->kind->type)
		return set(flag, style, "true", values, error);
	if (!next)
		return error_set(error, -EINVAL, "flag needs an argument: --%s", flag->name);
	return set(flag, style, next, values, error) ?: 1;
}

/* -q, -qf value, -fvalue, -f=value. */
static int parse_short(const struct flag *flags, enum flags_style style, const char *word, const char *next, json_t *values,
		       struct error *error)
{
	int code;

	for (const char *at = word; *at; at++) {
		const struct flag *flag = find_letter(flags, *at);

		if (!flag)
			return error_set(error, -EINVAL, "unknown shorthand flag: '%c' in -%.200s",
					 *at, word);
		if (at[1] == '=')
			return set(flag, style, at + 2, values, error);
		if (flag->kind->type && at[1])
			return set(flag, style, at + 1, values, error);
		if (flag->kind->type && !next)
			return error_set(error, -EINVAL, "flag needs an argument: '%c' in -%.200s",
					 *at, word);
		if (flag->kind->type)
			return set(flag, style, next, values, error) ?: 1;
		code = set(flag, style, "true", values, error);
		if (code)
			return code;
	}
	return 0;
}

int flags_parse(const struct flag *flags, enum flags_style style, int argc, char **argv, json_t *values, struct error *error)
{
	int count = 0;

	for (int i = 0; i < argc; i++) {
		const char *next = i + 1 < argc ? argv[i + 1] : NULL;
		int used;

		if (argv[i][0] != '-' || !argv[i][1]) {
			argv[count++] = argv[i];
			if (style != FLAGS_FIRST)
				continue;
			next = NULL;
		} else if (strcmp(argv[i], "--")) {
			used = argv[i][1] == '-' ? parse_long(flags, style, argv[i] + 2, next, values, error)
						 : parse_short(flags, style, argv[i] + 1, next, values, error);
			if (used < 0)
				return used;
			i += used;
			continue;
		}
		while (++i < argc)
			argv[count++] = argv[i];
	}
	return count;
}

const struct flag *flags_find(const struct flag *flags, const char *word)
{
	if (word[1] != '-')
		return word[1] ? find_letter(flags, word[1]) : NULL;
	return word[2] ? find_abbreviated(flags, word + 2, strcspn(word + 2, "=")) : NULL;
}
