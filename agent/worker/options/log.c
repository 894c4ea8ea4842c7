/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/worker/options/log.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/log/remote.h"
#include "control/base/boolean.h"
#include "control/base/byte_size.h"
#include "control/base/duration.h"
#include "control/base/nanoseconds.h"

/* Names with a space before and after each. */
static const char everybodys[] = " labels labels-regex env env-regex tag mode max-buffer-size ";
static const char of_files[] = " max-size max-file compress ";
/* Of the node's own log, beside what is sent away. */
static const char of_caches[] = " cache-disabled cache-max-size cache-max-file cache-compress ";

static const struct log_driver {
	const char *name;
	int64_t size_bytes_max; /* docker's defaults */
	unsigned int files_max;
	const char *options; /* of its own */
} drivers[] = {
    {"json-file", 0, 1, of_files},
    {"local", 20 << 20, 5, of_files},
    {"none", 0, 1, of_files},
    {"journald", 20 << 20, 5, " "},
    {"syslog", 20 << 20, 5, " syslog-address syslog-facility syslog-format "},
    {"gelf", 20 << 20, 5,
     " gelf-address gelf-compression-type gelf-compression-level gelf-tcp-max-reconnect "
     "gelf-tcp-reconnect-delay "},
    {"fluentd", 20 << 20, 5,
     " fluentd-address fluentd-async fluentd-async-connect fluentd-buffer-limit "
     "fluentd-max-retries fluentd-retry-wait fluentd-sub-second-precision fluentd-request-ack "
     "fluentd-async-reconnect-interval "},
};

static const struct log_driver *find(const char *name)
{
	for (size_t i = 0; i < sizeof(drivers) / sizeof(drivers[0]); i++) {
		if (!strcmp(drivers[i].name, name))
			return &drivers[i];
	}
	return NULL;
}

static bool lists(const char *names, const char *name)
{
	char word[64];

	return !strchr(name, ' ') &&
	       (size_t)snprintf(word, sizeof(word), " %s ", name) < sizeof(word) &&
	       strstr(names, word);
}

static bool takes(const struct log_driver *driver, const char *key)
{
	return lists(everybodys, key) || lists(driver->options, key) ||
	       (log_remote_is(driver->name) && lists(of_caches, key));
}

static int read_switch(const char *key, const char *value, bool *out, struct error *error)
{
	if (boolean_parse(value, out))
		return 0;
	return error_set(error, -EINVAL, "%s is true or false, not '%.100s'", key, value);
}

static int read_file_count(const char *key, const char *value, unsigned int *out,
			   struct error *error)
{
	char *end;
	const long count = strtol(value, &end, 10);

	if (end == value || *end || count > INT_MAX)
		return error_set(error, -EINVAL, "%s is a number of files, not '%.100s'", key,
				 value);
	if (count < 1)
		return error_set(error, -EINVAL, "%s cannot be less than 1: '%.100s'", key, value);
	*out = (unsigned int)count;
	return 0;
}

/* The bounds are Docker's. */
static int read_interval(const char *key, const char *value, int64_t *ms, struct error *error)
{
	int64_t ns;

	if (duration_parse(value, &ns, error) < 0 ||
	    (ns && (ns < 100 * NS_PER_MS || ns > 10 * NS_PER_S)))
		return error_set(error, -EINVAL, "%s is a duration from 100ms to 10s, not '%.100s'",
				 key, value);
	*ms = ns / NS_PER_MS;
	return 0;
}

/* Options that are not here are about how lines are written or sent, and not about what comes of
 * it: old files stay as they are, and nobody waits for a receiver that is not there. */
static int set_option(const char *key, const char *value, struct container_options *options,
		      struct error *error)
{
	const struct {
		const char *key, **out;
	} texts[] = {{"labels", &options->log.labels},
		     {"labels-regex", &options->log.labels_regex},
		     {"env", &options->log.env},
		     {"env-regex", &options->log.env_regex},
		     {"tag", &options->log.tag},
		     {"syslog-address", &options->log.address},
		     {"gelf-address", &options->log.address},
		     {"fluentd-address", &options->log.address},
		     {"syslog-facility", &options->log.facility},
		     {"syslog-format", &options->log.format}};

	if (lists(" max-size cache-max-size ", key))
		return byte_size_parse(value, &options->log_size_bytes_max, error);
	if (lists(" max-file cache-max-file ", key))
		return read_file_count(key, value, &options->log_files_max, error);
	if (!strcmp(key, "cache-disabled"))
		return read_switch(key, value, &options->no_log, error);
	if (!strcmp(key, "fluentd-sub-second-precision"))
		return read_switch(key, value, &options->log.sub_second, error);
	if (!strcmp(key, "fluentd-request-ack"))
		return read_switch(key, value, &options->log.wants_ack, error);
	if (!strcmp(key, "fluentd-async-reconnect-interval"))
		return read_interval(key, value, &options->log.reconnect_ms, error);
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		if (!strcmp(key, texts[i].key))
			*texts[i].out = value;
	}
	return 0;
}

int task_log_set(const Fl__Driver *wanted, struct container_options *options, struct error *error)
{
	const char *name = wanted && wanted->name && *wanted->name ? wanted->name : NULL;
	const struct log_driver *driver = find(name ? name : "json-file");

	if (!driver)
		return error_set(error, -EINVAL,
				 "logger: no log driver named '%.100s' is registered: there are "
				 "fluentd, gelf, journald, json-file, local, none and syslog",
				 name);
	if (!wanted)
		return 0;
	options->log.driver = name;
	options->log_size_bytes_max = driver->size_bytes_max;
	options->log_files_max = driver->files_max;
	options->no_log = !strcmp(driver->name, "none");
	for (size_t i = 0; i < wanted->n_options; i++) {
		const char *key = wanted->options[i]->key, *value = wanted->options[i]->value;

		if (!strncmp(key, "syslog-tls-", 11) && !strcmp(driver->name, "syslog"))
			return error_set(error, -EINVAL,
					 "%.100s: syslog by TLS is not supported: use tcp://, or a "
					 "receiver on each node that passes lines on",
					 key);
		if (!takes(driver, key))
			return error_set(error, -EINVAL,
					 "unknown log opt '%.100s' for %s log driver", key,
					 driver->name);
		if (set_option(key, value ? value : "", options, error) < 0)
			return error->code;
	}
	return log_remote_check(&options->log, error);
}
