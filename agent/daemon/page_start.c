/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/page_start.h"

#include <string.h>

#include "control/base/cleanup.h"
#include "agent/daemon/secret_file.h"
#include "agent/daemon/this_node.h"
#include "agent/page/guard.h"

static void said(void *context, const char *line)
{
	(void)context;
	say(LOG_DEBUG, "%s", line);
}

/* Without clients' certificates where a token is asked for. TLS needs no more than the daemon's own. */
int page_start(const struct node *node, char **token, struct page **out, struct error *error)
{
	const struct settings *s = node->settings;
	AUTO_FREE char *ca = NULL, *certificate = NULL, *key = NULL;
	struct page_options options = {.loop = node->loop,
				       .address = s->page_address,
				       .pin_dir = s->pin_dir,
				       .run_dir = s->run_dir,
				       .engine = &node->engine,
				       .worker = node->worker,
				       .said = said};
	struct error problem = {0};
	bool is_loopback = false;
	int rc = guard_read_address(s->page_address, &is_loopback, error);

	if (!rc && s->page_token_file) {
		rc = secret_file_read(s->page_token_file, token, error);
		rc = rc ? rc : guard_read_token(*token, s->page_token_file, error);
	}
	if (!rc && !is_loopback && s->tls_certificate && s->tls_key) {
		rc = secret_file_read(s->tls_certificate, &certificate, error);
		rc = rc ? rc : secret_file_read(s->tls_key, &key, error);
		if (!rc && !s->page_token_file)
			rc = secret_file_read(s->tls_ca, &ca, error);
	}
	options.token = *token;
	options.ca = ca;
	options.certificate = certificate;
	options.key = key;
	if (!rc && (rc = page_open(&options, out, &problem)))
		error_set(error, rc, "--page-addr %s", problem.message);
	if (key)
		explicit_bzero(key, strlen(key));
	if (rc)
		return rc;
	say(LOG_INFO, "the live page is at http%s://%s", certificate ? "s" : "", s->page_address);
	if (!is_loopback && !certificate)
		say(LOG_WARN, "the live page and its token travel unencrypted: give the daemon a "
			      "certificate, "
			      "--tlscert FILE --tlskey FILE");
	return 0;
}
