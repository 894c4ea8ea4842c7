// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/endpoint.h"

#include <errno.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "control/base/boolean.h"

#define UNIX "unix://"
#define TCP  "tcp://"

const char endpoint_usage[] = "  -H, --host string        The daemon: unix://PATH or tcp://HOST:PORT (FAIRLEAD_HOST, DOCKER_HOST)\n"
			      "      --tlsverify          Use TLS, and verify the daemon's certificate (DOCKER_TLS_VERIFY)\n"
			      "      --tls                Use TLS, and believe whoever answers (DOCKER_TLS)\n"
			      "      --tlscacert string   The daemon's CA (default: ca.pem in DOCKER_CERT_PATH or ~/.docker)\n"
			      "      --tlscert string     The client's certificate (default: cert.pem there)\n"
			      "      --tlskey string      Its key (default: key.pem there)\n";

enum option { HOST, TLS, VERIFY, CA, CERTIFICATE, KEY, OPTIONS };

static const char *const names[OPTIONS] = {"--host", "--tls", "--tlsverify", "--tlscacert", "--tlscert", "--tlskey"};

/* NULL: it is not set, or empty. */
static const char *variable(const char *name)
{
	const char *value = getenv(name);

	return value && *value ? value : NULL;
}

static bool begins_with(const char *text, const char *prefix)
{
	return !strncmp(text, prefix, strlen(prefix));
}

/* OPTIONS: the word is none of them. *value is NULL unless the word has one in it. */
static enum option find_option(const char *word, const char **value)
{
	const size_t length = strcspn(word, "=");

	*value = NULL;
	if (begins_with(word, "-H")) {
		if (word[2])
			*value = word + 2 + (word[2] == '=');
		return HOST;
	}
	if (word[length])
		*value = word + length + 1;
	for (enum option option = HOST; option < OPTIONS; option++)
		if (strlen(names[option]) == length && begins_with(word, names[option]))
			return option;
	return OPTIONS;
}

static bool is_switch(enum option option)
{
	return option == TLS || option == VERIFY;
}

int endpoint_option_words(const char *word)
{
	const char *value;
	const enum option option = find_option(word, &value);

	if (option == OPTIONS)
		return 0;
	return value || is_switch(option) ? 1 : 2;
}

/* The index of the first other word, or -EINVAL. */
static int read_options(int argc, char **argv, const char *given[OPTIONS], struct error *error)
{
	int next = 1;

	while (next < argc) {
		const char *word = argv[next], *value;
		const enum option option = find_option(word, &value);

		if (option == OPTIONS)
			break;
		next++;
		if (!value && is_switch(option))
			value = "true";
		else if (!value && next < argc)
			value = argv[next++];
		if (!value)
			return error_set(error, -EINVAL, "flag needs an argument: %s", word);
		if (strlen(value) >= PATH_MAX - sizeof(TCP "localhost:2376"))
			return error_set(error, -EINVAL, "the value of %s is longer than a path may be (%d bytes)", names[option],
					 PATH_MAX);
		if (option == HOST && given[HOST])
			return error_set(error, -EINVAL, "specify only one -H");
		given[option] = value;
	}
	return next;
}

static int read_switch(const char *const given[OPTIONS], enum option option, const char *name, bool *is_on, struct error *error)
{
	*is_on = variable(name);
	if (given[option] && !boolean_parse(given[option], is_on))
		return error_set(error, -EINVAL, "%s=%.64s: write true or false", names[option], given[option]);
	return 0;
}

/* "10.0.0.1" and "tcp://10.0.0.1" become "tcp://10.0.0.1:2376". */
static void set_host(struct endpoint *endpoint, const char *host)
{
	const char *address = begins_with(host, TCP) ? host + strlen(TCP) : host;
	const int length = (int)strcspn(address, "/");
	const char *bracket = strchr(address, ']');
	const bool has_port = strchr(bracket ?: address, ':');
	const bool has_name = length && *address != ':';
	const char *port = endpoint->has_tls ? ":2376" : ":2375";

	if (!strcmp(host, UNIX))
		snprintf(endpoint->host, sizeof(endpoint->host), "%s", ENDPOINT_STANDARD);
	else if (strstr(address, "://") || *host == '/')
		snprintf(endpoint->host, sizeof(endpoint->host), "%s", host);
	else
		snprintf(endpoint->host, sizeof(endpoint->host), TCP "%s%.*s%s%s", has_name ? "" : "localhost", length, address,
			 has_port ? "" : port, strcmp(address + length, "/") ? address + length : "");
}

static void set_standard_file(char path[PATH_MAX], const char *name)
{
	const char *folder = variable("DOCKER_CERT_PATH") ?: variable("DOCKER_CONFIG");
	const char *home = variable("HOME");

	if (folder) {
		snprintf(path, PATH_MAX, "%s/%s", folder, name);
		return;
	}
	if (!home) {
		const struct passwd *user = getpwuid(geteuid());

		home = user ? user->pw_dir : "";
	}
	snprintf(path, PATH_MAX, "%s/.docker/%s", home, name);
}

static void set_file(char path[PATH_MAX], const char *given, const char *name)
{
	if (given)
		snprintf(path, PATH_MAX, "%s", given);
	else
		set_standard_file(path, name);
}

static bool is_missing(const char *path)
{
	return access(path, F_OK) && errno == ENOENT;
}

static void set_files(struct endpoint *endpoint, const char *const given[OPTIONS])
{
	if (endpoint->verifies)
		set_file(endpoint->ca, given[CA], "ca.pem");
	else if (given[CA])
		fputs("warning: --tlscacert has no effect without --tlsverify, so whoever answers is believed\n", stderr);
	set_file(endpoint->certificate, given[CERTIFICATE], "cert.pem");
	set_file(endpoint->key, given[KEY], "key.pem");
	/* A server may ask for no certificate. One of the two files alone is a mistake, which the first request names. */
	if (!given[CERTIFICATE] && !given[KEY] && is_missing(endpoint->certificate) && is_missing(endpoint->key))
		endpoint->certificate[0] = endpoint->key[0] = '\0';
}

/* The name of the first given option that takes TLS; NULL: there is none. */
static const char *find_tls_option(const char *const given[OPTIONS], bool has_tls)
{
	for (enum option option = has_tls ? TLS : CA; option < OPTIONS; option++)
		if (given[option])
			return names[option];
	return NULL;
}

int endpoint_parse(int argc, char **argv, struct endpoint *endpoint, struct error *error)
{
	const char *given[OPTIONS] = {0}, *host, *tls_option;
	const int next = read_options(argc, argv, given, error);
	struct endpoint found = {0};

	if (next < 0)
		return next;
	if (read_switch(given, TLS, "DOCKER_TLS", &found.has_tls, error) ||
	    read_switch(given, VERIFY, "DOCKER_TLS_VERIFY", &found.verifies, error))
		return -EINVAL;
	found.has_tls |= found.verifies || given[VERIFY];
	tls_option = find_tls_option(given, found.has_tls);
	if (tls_option && !found.has_tls)
		return error_set(error, -EINVAL, "%s has no effect without TLS; add --tlsverify", tls_option);
	if (given[CA] && !*given[CA] && found.verifies)
		return error_set(error, -EINVAL,
				 "--tlscacert is empty; name the file of the CA that signed the daemon's certificate");

	host = given[HOST] && *given[HOST] ? given[HOST] : NULL;
	host = host ?: variable("FAIRLEAD_HOST") ?: variable("DOCKER_HOST");
	set_host(&found, host ?: tls_option ? TCP : ENDPOINT_STANDARD);
	if (begins_with(found.host, UNIX)) {
		if (tls_option)
			return error_set(error, -EINVAL, "%s has no effect on %.200s; name the daemon as -H tcp://HOST:2376",
					 tls_option, found.host);
		found.has_tls = found.verifies = false;
	}
	if (found.has_tls)
		set_files(&found, given);
	*endpoint = found;
	return next;
}

bool endpoint_is_standard(const struct endpoint *endpoint)
{
	return !strcmp(endpoint->host, ENDPOINT_STANDARD);
}
