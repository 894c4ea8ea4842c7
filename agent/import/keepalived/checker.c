/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/import/keepalived/checker.h"

#include <ctype.h>
#include <string.h>

#include "agent/import/import_limits.h"
#include "agent/static/health.h"
#include "control/base/cleanup.h"
#include "control/base/json_auto.h"

#define BY_TYPE UINT32_MAX

struct checker {
	struct job *job;
	const struct kind *kind;
	struct rule_endpoint server;
	struct checker_settings settings;
	json_t *keys; /* all but the type and the timing */
	unsigned int required_lines;
};

struct kind {
	const char *keyword, *type;
	uint32_t retry, retry_delay_ms; /* keepalived's defaults; a delay of 0 is the interval */
	/* Reads a keyword that only this kind has. False: it is none. */
	bool (*read)(struct checker *checker, const struct statement *line);
	const char *required; /* a keyword that must come, or NULL */
};

struct checker_settings checker_defaults(struct place service, const struct statement *user)
{
	return (struct checker_settings){service, 60000, 5000, BY_TYPE, BY_TYPE, NULL, user};
}

static void read_timer(struct job *job, const struct statement *line, uint32_t min_ms, uint32_t *ms)
{
	const char *text = line->words[1];
	double value;
	char *end;

	if (!statement_takes(job, line, 1, 1))
		return;
	value = strtod(text, &end) * 1000 + 0.5;
	if (!*text || *end || text[strspn(text, "0123456789.")] || value < min_ms || value >= CHECK_INTERVAL_MS_MAX + 1)
		job_error(job, line->place, "%s: \"%.60s\" is not valid; use seconds from %g to %d", line->words[0], text,
			  min_ms / 1000.0, CHECK_INTERVAL_MS_MAX / 1000);
	else
		*ms = (uint32_t)value;
}

bool checker_setting(struct job *job, const struct statement *line, struct checker_settings *to)
{
	if (statement_is(line, "delay_loop"))
		read_timer(job, line, CHECK_INTERVAL_MS_MIN, &to->interval_ms);
	else if (statement_is(line, "connect_timeout"))
		read_timer(job, line, CHECK_TIMEOUT_MS_MIN, &to->timeout_ms);
	else if (statement_is(line, "delay_before_retry"))
		read_timer(job, line, 0, &to->retry_delay_ms);
	else if (statement_is(line, "retry"))
		statement_number(job, line, 0, CHECK_STREAK_MAX - 1, &to->retry);
	else if (statement_is(line, "virtualhost"))
		to->host = statement_takes(job, line, 1, 1) ? line : NULL;
	else /* Fairlead checks a server at once, and the first result decides. */
		return statement_is(line, "alpha warmup");
	return true;
}

/* Asks the mesh file's own reader about the key, so that an error has its line. Steals value. */
static void set(struct checker *checker, const struct statement *line, const char *key, json_t *value)
{
	AUTO_JSON json_t *trial = job_need(json_pack("{ss}", "type", checker->kind->type));
	AUTO_FREE struct check_spec *spec = NULL;
	struct error error;
	const struct json_place place = json_place_root(trial, line->words[0], &error);

	if (!strcmp(checker->kind->type, "command"))
		json_object_set_new(trial, "command", json_pack("[s]", "/"));
	if (json_object_set_new(trial, key, value))
		job_error(checker->job, line->place, "%s is not UTF-8; save the file as UTF-8", line->words[0]);
	else if (mesh_health_read(&place, NULL, &spec))
		job_error(checker->job, line->place, "%s", error.message + (strcmp(key, line->words[0]) ? 0 : strlen(key) + 2));
	else
		json_object_set(checker->keys, key, value);
}

static void set_text(struct checker *checker, const struct statement *line, const char *key)
{
	if (statement_takes(checker->job, line, 1, 1))
		set(checker, line, key, json_string(line->words[1]));
}

static void refuse(const struct checker *checker, const struct statement *line, const char *cure)
{
	job_error(checker->job, line->place, "%s is not supported; %s", line->words[0], cure);
}

static bool read_connection(struct checker *checker, const struct statement *line)
{
	struct job *job = checker->job;
	struct rule_endpoint at = checker->server;

	if (statement_is(line, "connect_ip")) {
		if (statement_takes(job, line, 1, 1) && rules_address(job, line->place, line->words[1], &at.address) &&
		    !ip_address_equals(at.address, checker->server.address))
			set(checker, line, "address", json_string(ip_address_text(at.address).text));
	} else if (statement_is(line, "connect_port")) {
		if (statement_takes(job, line, 1, 1) && rules_port(job, line->place, line->words[1], &at.port))
			set(checker, line, "port", json_integer(at.port));
	} else if (statement_is(line, "bindto")) {
		if (statement_takes(job, line, 1, 1) && rules_address(job, line->place, line->words[1], &at.address))
			set(checker, line, "source", json_string(ip_address_text(at.address).text));
	} else if (statement_is(line, "bind_port bind_if fwmark")) {
		refuse(checker, line, "remove it, and the check follows the node's route to the server");
	} else if (statement_is(line, "nb_get_retry")) {
		job_note(job, line->place, "nb_get_retry is left out: keepalived reads it only in HTTP_GET and SSL_GET");
	} else {
		return statement_is(line, "log_all_failures") || checker_setting(job, line, &checker->settings);
	}
	return true;
}

static void read_statuses(struct checker *checker, const struct statement *line)
{
	AUTO_JSON json_t *list = job_need(json_array());

	if (!statement_takes(checker->job, line, 1, IMPORT_WORDS_MAX))
		return;
	for (const char *const *word = line->words + 1; *word; word++)
		json_array_append_new(list, (*word)[strspn(*word, "0123456789")] ? json_string(*word) ?: json_null()
										 : json_integer(strtol(*word, NULL, 10)));
	set(checker, line, "status", json_incref(line->count == 2 ? json_array_get(list, 0) : list));
}

static void read_url(struct checker *checker, const struct statement *block)
{
	if (!statement_opens(checker->job, block, 0, 0))
		return;
	set(checker, block, "path", json_string("/"));
	set(checker, block, "status", json_string("200-299"));
	STATEMENTS_FOR_EACH (line, block) {
		if (statement_is(line, "path regex digest virtualhost"))
			set_text(checker, line, statement_is(line, "virtualhost") ? "host" : line->words[0]);
		else if (statement_is(line, "status_code"))
			read_statuses(checker, line);
		else if (statement_is(line, "regex_no_match regex_options regex_min_offset regex_max_offset"))
			refuse(checker, line, "put it into the regex, such as (?i) for caseless");
		else if (!statement_is(line, "regex_stack tls_compliant"))
			statement_unknown(checker->job, line, block);
	}
}

static bool read_http(struct checker *checker, const struct statement *line)
{
	if (statement_is(line, "url"))
		read_url(checker, line);
	else if (statement_is(line, "nb_get_retry"))
		statement_number(checker->job, line, 0, CHECK_STREAK_MAX - 1, &checker->settings.retry);
	else if (statement_is(line, "sni_name"))
		refuse(checker, line, "use virtualhost, which sets both Host and SNI");
	else
		return statement_is(line, "http_protocol enable_sni fast_recovery tls_compliant");
	return true;
}

/* Old files put the address into a block `host`. */
static bool read_smtp(struct checker *checker, const struct statement *block)
{
	if (!statement_is(block, "host"))
		return statement_is(block, "helo_name");
	if (statement_opens(checker->job, block, 0, 0))
		STATEMENTS_FOR_EACH (line, block)
			if (!read_connection(checker, line))
				statement_unknown(checker->job, line, block);
	return true;
}

static bool read_dns(struct checker *checker, const struct statement *line)
{
	if (statement_is(line, "name type"))
		set_text(checker, line, statement_is(line, "type") ? "record" : "name");
	return statement_is(line, "name type");
}

/* In keepalived the last digit of an odd word is a byte of its own: "12f" is 12 0f. */
static void set_hex(struct checker *checker, const struct statement *line, const char *key)
{
	char hex[2 * IMPORT_LINE_SIZE], *at = hex;

	for (const char *const *word = line->words + 1; *word; word++)
		for (size_t i = 0; (*word)[i]; i++) {
			if (i % 2 == 0 && !(*word)[i + 1])
				*at++ = '0';
			*at++ = (*word)[i];
		}
	set(checker, line, key, json_stringn(hex, (size_t)(at - hex)));
}

static bool read_udp(struct checker *checker, const struct statement *line)
{
	if (statement_is(line, "payload")) {
		set_hex(checker, line, "send_hex");
		if (!json_object_get(checker->keys, "require_reply"))
			set(checker, line, "require_reply", json_false());
	} else if (statement_is(line, "require_reply")) {
		if (line->count > 1)
			set_hex(checker, line, "expect_hex");
		set(checker, line, "require_reply", json_true());
	} else if (statement_is(line, "min_reply_length max_reply_length")) {
		refuse(checker, line, "give require_reply the bytes that a reply must have");
	} else {
		return false;
	}
	return true;
}

/* Splits the command as keepalived does: at blanks, with quotes and backslashes. */
static void read_command(struct checker *checker, const struct statement *line, const char *key)
{
	AUTO_JSON json_t *words = job_need(json_array());
	char word[IMPORT_LINE_SIZE], quote = 0;

	if (strcmp(key, "command") != 0 &&
	    line->words[1][strspn(line->words[1], TEXT_BLANKS "'")] != '/') /* keepalived searches the PATH */
		json_array_append_new(words, json_string("/usr/bin/env"));
	for (const char *at = line->words[1]; *(at += strspn(at, TEXT_BLANKS));) {
		size_t length = 0;

		for (; *at && (quote || !strchr(TEXT_BLANKS, *at)); at++) {
			if (*at == '\\' && isalnum((unsigned char)at[1]))
				job_error(checker->job, line->place, "the escape \\%c is not supported; move it into a script",
					  at[1]);
			/* keepalived 1.2 gave the command to a shell, and later releases do not. */
			if (!quote && strchr("<>|;`", *at))
				job_error(checker->job, line->place,
					  "no shell runs the command; move it into a script, or "
					  "quote the %c",
					  *at);
			if (quote ? *at == quote : *at == '\'' || *at == '"')
				quote = quote ? 0 : *at;
			else
				word[length++] = *at == '\\' && at[1] ? *++at : *at;
		}
		json_array_append_new(words, json_stringn(word, length) ?: json_null());
	}
	if (quote)
		job_error(checker->job, line->place, "a quote is not closed; add a %c", quote);
	set(checker, line, key, json_incref(words));
}

static bool read_misc(struct checker *checker, const struct statement *line)
{
	if (statement_is(line, "misc_path")) {
		if (statement_takes(checker->job, line, 1, 1))
			read_command(checker, line, "command");
	} else if (statement_is(line, "misc_timeout")) {
		read_timer(checker->job, line, 0, &checker->settings.timeout_ms);
	} else if (statement_is(line, "user")) {
		checker->settings.user = line;
	} else if (statement_is(line, "misc_dynamic")) {
		refuse(checker, line, "let the script exit with 0 or 1, and set weights with fairlead weight");
	} else {
		return false;
	}
	return true;
}

static const struct kind kinds[] = {
    {"TCP_CHECK", "tcp", 1, 1000, NULL, NULL},       {"HTTP_GET", "http", 1, 3000, read_http, "url"},
    {"SSL_GET", "https", 1, 3000, read_http, "url"}, {"SMTP_CHECK", "tcp", 1, 1000, read_smtp, NULL},
    {"DNS_CHECK", "dns", 3, 0, read_dns, NULL},      {"UDP_CHECK", "udp", 1, 1000, read_udp, NULL},
    {"PING_CHECK", "ping", 1, 1000, NULL, NULL},     {"MISC_CHECK", "command", 0, 1000, read_misc, "misc_path"},
};

static const struct kind *kind_of(const struct statement *line)
{
	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (statement_is(line, kinds[i].keyword))
			return &kinds[i];
	return NULL;
}

bool checker_is(const struct statement *line)
{
	return kind_of(line) || statement_is(line, "BFD_CHECK FILE_CHECK");
}

static void set_user(struct checker *checker)
{
	const struct statement *line = checker->settings.user;

	if (!line)
		job_note(checker->job, checker->settings.service,
			 "MISC_CHECK names no user, so it will run as nobody; add \"user\" if it "
			 "needs more rights");
	else if (statement_takes(checker->job, line, 1, 2))
		set(checker, line, "user", json_string(line->words[1]));
	if (line && line->count > 2)
		job_note(checker->job, line->place, "checks run with the group of their user");
}

/* Keys that come from the kind, or from outside the checker's block. */
static void set_implied(struct checker *checker, const struct statement *block)
{
	const struct kind *kind = checker->kind;

	if (kind->read == read_http && checker->settings.host && !json_object_get(checker->keys, "host"))
		set_text(checker, checker->settings.host, "host");
	if (kind->read == read_misc)
		set_user(checker);
	if (kind->read == read_smtp) {
		set(checker, block, "regex", json_string("^220"));
		job_note(checker->job, checker->settings.service,
			 "SMTP_CHECK becomes a check of the server's greeting, without HELO");
	}
}

static json_t *duration(uint32_t ms)
{
	return ms % 1000 ? json_sprintf("%ums", ms) : json_sprintf("%us", ms / 1000);
}

/* A longer interval only delays a verdict. A shorter timeout would fail slow, healthy servers. */
static json_t *timing(const struct checker *checker)
{
	const struct checker_settings *from = &checker->settings;
	const uint32_t timeout_ms = from->timeout_ms ?: from->interval_ms;
	const uint32_t interval_ms = from->interval_ms > timeout_ms ? from->interval_ms : timeout_ms;
	const uint32_t retry = from->retry == BY_TYPE ? checker->kind->retry : from->retry;
	const uint32_t delay_ms =
	    from->retry_delay_ms == BY_TYPE ? checker->kind->retry_delay_ms ?: from->interval_ms : from->retry_delay_ms;
	json_t *delay =
	    retry && delay_ms != interval_ms ? duration(delay_ms > CHECK_INTERVAL_MS_MIN ? delay_ms : CHECK_INTERVAL_MS_MIN) : NULL;

	if (interval_ms != from->interval_ms)
		job_note(checker->job, from->service, "the interval becomes %g s, because it cannot be shorter than the timeout",
			 interval_ms / 1000.0);
	return json_pack("{so so si si so*}", "interval", duration(interval_ms), "timeout", duration(timeout_ms), "rise", 1, "fall",
			 (int)retry + 1, "retry_interval", delay);
}

/* Each of these blocks becomes a request of its own. */
static bool is_request(const struct kind *kind, const struct statement *line)
{
	return statement_is(line, kind->read == read_http ? "url" : kind->read == read_smtp ? "host" : "");
}

/* request: the one to read; may be NULL. */
static json_t *read_checker(struct checker *checker, const struct statement *block, const struct statement *request)
{
	const struct kind *kind = checker->kind;
	json_t *check;

	if (kind->read == read_misc)
		checker->settings.timeout_ms = 0;
	STATEMENTS_FOR_EACH (line, block) {
		if (is_request(kind, line))
			continue;
		if (kind->required && statement_is(line, kind->required) && checker->required_lines++)
			job_error(checker->job, line->place, "a check has one %s; keep one", kind->required);
		if (!(kind->read && kind->read(checker, line)) && !read_connection(checker, line))
			statement_unknown(checker->job, line, block);
	}
	if (request && kind->read)
		kind->read(checker, request);
	else if (kind->required && !checker->required_lines)
		job_error(checker->job, block->place, "%s has no %s; add one", kind->keyword, kind->required);
	set_implied(checker, block);
	check = job_keep(checker->job, json_pack("{ss}", "type", kind->type));
	json_object_update(check, checker->keys);
	json_object_update_new(check, timing(checker));
	return check;
}

/* *check: the server's so far, or NULL. */
static void add_request(struct checker checker, const struct statement *block, const struct statement *request, json_t **check)
{
	AUTO_JSON json_t *keys = job_need(json_object());
	json_t *made;

	checker.keys = keys;
	if (json_array_size(json_object_get(*check, "also")) + 1 == CHECK_REQUESTS_MAX) {
		job_error(checker.job, block->place, "a server has at most %d checks and URLs; remove some", CHECK_REQUESTS_MAX);
		return;
	}
	made = read_checker(&checker, block, request);
	if (!*check) {
		*check = made;
		return;
	}
	if (json_object_get(*check, "retry_interval") && !json_object_get(made, "retry_interval")) /* it would inherit that */
		json_object_set(made, "retry_interval", json_object_get(made, "interval"));
	if (!json_object_get(*check, "also"))
		json_object_set_new(*check, "also", json_array());
	json_array_append(json_object_get(*check, "also"), made);
}

/* KEYWORD COMMAND [USER [GROUP]] */
static void read_notify(struct job *job, const struct statement *line, const struct checker_settings *settings, json_t *keys)
{
	const char *user = line->count > 2 ? line->words[2] : settings->user ? settings->user->words[1] : NULL;

	if (!statement_takes(job, line, 1, 3))
		return;
	read_command(&(struct checker){.job = job, .kind = kinds, .keys = keys}, line, line->words[0]);
	if (!user)
		job_note(job, settings->service,
			 "%s names no user, so it will run as nobody; set \"notify_user\" if it needs more rights", line->words[0]);
	if (line->count > 3)
		job_note(job, line->place, "commands run with the group of their user");
	if (json_text(keys, "notify_user") && strcmp(json_text(keys, "notify_user"), user ?: CHECK_USER) != 0)
		job_error(job, line->place, "the commands of a service share one user; name %s here too",
			  json_text(keys, "notify_user"));
	json_object_set_new(keys, "notify_user", json_string(user ?: CHECK_USER));
}

json_t *checker_read(struct job *job, const struct statement *block, struct rule_endpoint server,
		     const struct checker_settings *settings)
{
	const size_t errors = job->errors;
	json_t *check = NULL;

	STATEMENTS_FOR_EACH (line, block) {
		const struct checker checker = {job, kind_of(line), server, *settings, NULL, 0};
		size_t requests = 0;

		if (!checker_is(line) || !job_spend(job, line->place, 16 * IMPORT_STEP_BYTES))
			continue;
		if (!checker.kind) {
			refuse(&checker, line, "use TCP_CHECK, or a MISC_CHECK script");
			continue;
		}
		/* A TCP_CHECK without braces is valid. */
		if (line->has_block ? !statement_opens(job, line, 0, 0) : !statement_takes(job, line, 0, 0))
			continue;
		STATEMENTS_FOR_EACH (request, line)
			if (is_request(checker.kind, request) && requests++ <= CHECK_REQUESTS_MAX)
				add_request(checker, line, request, &check);
		if (!requests)
			add_request(checker, line, NULL, &check);
	}
	STATEMENTS_FOR_EACH (line, block)
		if (statement_is(line, "notify_up notify_down") && check)
			read_notify(job, line, settings, check);
		else if (statement_is(line, "notify_up notify_down"))
			job_note(job, line->place, "%s is left out: the server has no check, so its state never changes",
				 line->words[0]);
	return job->errors == errors ? check : NULL;
}

json_t *checker_read_quorum(struct job *job, const struct statement *block, const struct checker_settings *settings,
			    const json_t *first)
{
	json_t *keys = job_keep(job, json_pack("{sO*}", "notify_user", json_object_get(first, "notify_user")));
	uint32_t quorum = 1, hysteresis = 0;

	STATEMENTS_FOR_EACH (line, block)
		if (statement_is(line, "quorum_up quorum_down"))
			read_notify(job, line, settings, keys);
		else if (statement_is(line, "quorum hysteresis"))
			statement_number(job, line, 0, INT32_MAX, statement_is(line, "quorum") ? &quorum : &hysteresis);
	if (quorum > 1)
		json_object_set_new(keys, "quorum", json_integer(quorum));
	if (quorum > 1 && hysteresis) /* keepalived lowers it too */
		json_object_set_new(keys, "hysteresis", json_integer(hysteresis < quorum ? hysteresis : quorum - 1));
	return keys;
}
