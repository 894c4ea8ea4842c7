/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/monitoring.h"

#include <string.h>

#include "control/base/cleanup.h"
#include "agent/daemon/metrics/metrics.h"
#include "agent/daemon/secret_file.h"
#include "agent/page/guard.h"
#include "agent/page/page.h"

static void said(void *context, const char *line)
{
	(void)context;
	say(LOG_DEBUG, "%s", line);
}

/* Without clients' certificates where a token is asked for. TLS needs no more than the daemon's own. */
static int start_page(const struct node *node, char **token, struct page **out, struct error *error)
{
	const struct settings *s = node->settings;
	AUTO_FREE char *ca = NULL, *certificate = NULL, *key = NULL;
	struct page_options options = {.loop = node->loop,
				       .address = s->page_address,
				       .pin_dir = s->pin_dir,
				       .run_dir = s->run_dir,
				       .engine = &node->engine,
				       .worker = node->worker,
				       .status_api = node->status_api,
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

static int open_page(void *context, struct error *error)
{
	struct monitoring *monitoring = context;

	free(steal_ptr(&monitoring->page_token)); /* of the try before */
	return start_page(monitoring->node, &monitoring->page_token, &monitoring->page, error);
}

static int open_metrics(void *context, struct error *error)
{
	struct monitoring *monitoring = context;
	const struct node *node = monitoring->node;
	const struct settings *s = node->settings;
	const struct metrics_options options = {.loop = node->loop,
						.address = s->metrics_address,
						.data_plane = {.pin_dir = s->pin_dir, .run_dir = s->run_dir},
						.engine = &node->engine,
						.cluster_id = node->who.cluster,
						.counters = &node->counters,
						.worker = node->worker};

	return metrics_open(&options, &monitoring->metrics, error);
}

int monitoring_open(struct monitoring *monitoring, const struct node *node, struct listeners *listeners, struct error *error)
{
	int rc = 0;

	*monitoring = (struct monitoring){.node = node};
	if (node->settings->page_address)
		rc = listeners_open(listeners, (struct binder_listener){"--page-addr", open_page, monitoring}, error);
	if (!rc && node->settings->metrics_address)
		rc = listeners_open(listeners, (struct binder_listener){"--metrics-addr", open_metrics, monitoring}, error);
	return rc;
}

void monitoring_close(struct monitoring *monitoring, void (*closed)(void *context), void *context)
{
	metrics_close(monitoring->metrics);
	if (monitoring->page)
		page_close(monitoring->page, closed, context);
	else
		closed(context);
}
