// SPDX-License-Identifier: BSD-2-Clause
#include "control/store/scale.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "control/base/duration.h"
#include "control/base/nanoseconds.h"

#define TARGETS "connections=N, rate=N or cpu=CORES for each task, or several with commas"

const char *const scale_metric_names[SCALE_METRICS] = {"connections", "rate", "cpu"};

/* A positive number of these characters, which it steps over; else 0. */
static double take_number(const char **text, const char *characters)
{
	const char *start = *text;
	char *end;
	const double number = strtod(start, &end);

	*text += strspn(start, characters);
	if (end != *text)
		return 0;
	return number >= 0.001 && number <= 1e9 ? number : 0;
}

static bool parse_bounds(const char *text, struct scale_rule *rule)
{
	rule->min = (uint32_t)take_number(&text, "0123456789");
	if (*text != '-')
		return false;
	text++;
	rule->max = (uint32_t)take_number(&text, "0123456789");
	if (*text)
		return false;
	return rule->min && rule->min <= rule->max && rule->max <= SCALE_REPLICAS_MAX;
}

/* SCALE_METRICS: there is none of this name. */
static enum scale_metric find_metric(const char *name, size_t length)
{
	for (enum scale_metric m = 0; m < SCALE_METRICS; m++)
		if (strlen(scale_metric_names[m]) == length && !strncmp(name, scale_metric_names[m], length))
			return m;
	return SCALE_METRICS;
}

static bool parse_targets(const char *text, struct scale_rule *rule)
{
	for (;;) {
		const size_t length = strcspn(text, "=");
		const enum scale_metric m = find_metric(text, length);

		if (m == SCALE_METRICS || !text[length] || rule->targets[m] > 0)
			return false;
		text += length + 1;
		rule->targets[m] = take_number(&text, "0123456789.");
		if (rule->targets[m] <= 0)
			return false;
		if (*text != ',')
			return *text == '\0';
		text++;
	}
}

/* NULL, or what the label needs instead. */
static const char *parse_label(const char *suffix, const char *text, struct scale_rule *rule)
{
	int64_t ns;

	if (!*suffix)
		return parse_bounds(text, rule) ? NULL : "the least and the most replicas from 1 to 10000, such as 2-20";
	if (!strcmp(suffix, ".target"))
		return parse_targets(text, rule) ? NULL : TARGETS;
	if (strcmp(suffix, ".down-after") != 0)
		return "the labels " SCALE_LABEL ", " SCALE_LABEL ".target and " SCALE_LABEL ".down-after";
	if (duration_parse(text, &ns, &(struct error){0}) || ns < 0 || ns > SCALE_DOWN_AFTER_S_MAX * NS_PER_S)
		return "a duration from 0s to 1h, such as 5m";
	rule->down_after_s = (uint32_t)(ns / NS_PER_S);
	return NULL;
}

int scale_rule_read(const Fl__ServiceSpec *spec, struct scale_rule *rule, struct error *error)
{
	struct scale_rule read = {.down_after_s = SCALE_DOWN_AFTER_S};
	bool has_label = false;

	*rule = (struct scale_rule){0};
	for (size_t i = 0; spec && i < spec->n_labels; i++) {
		const char *key = spec->labels[i]->key ?: "";
		const char *text = spec->labels[i]->value ?: "";
		const char *cure;

		if (strncmp(key, SCALE_LABEL, strlen(SCALE_LABEL)) != 0)
			continue;
		has_label = true;
		cure = parse_label(key + strlen(SCALE_LABEL), text, &read);
		if (cure)
			return error_set(error, -EINVAL, "label %.64s=%.64s is not valid; use %s", key, text, cure);
	}
	if (!has_label)
		return 0;
	if (!read.max)
		return error_set(error, -EINVAL,
				 "the label " SCALE_LABEL " is missing; add bounds such as " SCALE_LABEL
				 "=2-20, or remove all labels " SCALE_LABEL ".*");
	if (read.targets[SCALE_CONNECTIONS] + read.targets[SCALE_RATE] + read.targets[SCALE_CPU] <= 0)
		return error_set(error, -EINVAL, "the label " SCALE_LABEL ".target is missing; set it to " TARGETS);
	if (!spec->mode || !spec->mode->replicated)
		return error_set(error, -EINVAL, "label " SCALE_LABEL " needs a service with --mode replicated");
	*rule = read;
	return 0;
}

bool scale_is_automatic(const Fl__ServiceSpec *spec)
{
	struct scale_rule rule;

	return !scale_rule_read(spec, &rule, NULL) && rule.max;
}

Fl__ServiceSpec *scale_spec(const Fl__ServiceSpec *spec, uint64_t replicas, struct scaled_spec *copy)
{
	*copy = (struct scaled_spec){*spec, *spec->mode, *spec->mode->replicated};
	copy->replicated.has_replicas = true;
	copy->replicated.replicas = replicas;
	copy->mode.replicated = &copy->replicated;
	copy->spec.mode = &copy->mode;
	return &copy->spec;
}

Fl__ServiceSpec *scale_keep_replicas(const Fl__ServiceSpec *current, Fl__ServiceSpec *next, struct scaled_spec *copy)
{
	const uint64_t replicas = current->mode && current->mode->replicated ? current->mode->replicated->replicas : 0;
	struct scale_rule rule;

	if (scale_rule_read(next, &rule, NULL) || !rule.max)
		return next;
	if (replicas < rule.min)
		return scale_spec(next, rule.min, copy);
	return scale_spec(next, MIN(replicas, rule.max), copy);
}
