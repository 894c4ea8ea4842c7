// SPDX-License-Identifier: BSD-2-Clause
#include "agent/cli/swarm/rotation.h"

#include <string.h>
#include <unistd.h>

#include "agent/image/digest.h"
#include "control/base/json_auto.h"
#include "agent/cli/api.h"
#include "agent/cli/output/progress.h"

enum { POLL_US = 200000 };

#define DIGEST       "desired root digest"
#define CERTIFICATES "  rotated TLS certificates"
#define ROOTS        "  rotated CA certificates"

static bool same(const json_t *node, const json_t *wanted, const char *field)
{
	const json_t *own = json_object_get(json_object_get(node, "Description"), "TLSInfo");

	return json_equal(json_object_get(own, field), json_object_get(wanted, field));
}

/* One look; *done: nothing is left to wait for. */
static int look(struct cli *cli, struct progress *progress, bool quiet, bool *done)
{
	AUTO_JSON json_t *swarm = NULL, *nodes = NULL;
	int certificates = 0, roots = 0, all;
	const json_t *tls, *node;
	const char *root;
	struct digest digest;
	size_t i;

	if (api_get(cli->api, NULL, &swarm, "swarm") || api_get(cli->api, NULL, &nodes, "nodes"))
		return -1;
	tls = json_object_get(swarm, "TLSInfo");
	json_array_foreach (nodes, i, node) {
		const bool issuer =
		    same(node, tls, "CertIssuerSubject") && same(node, tls, "CertIssuerPublicKey");

		certificates += issuer;
		roots += same(node, tls, "TrustRoot");
	}
	all = (int)json_array_size(nodes);
	*done = !json_is_true(json_object_get(swarm, "RootRotationInProgress"));
	root = json_text(tls, "TrustRoot") ?: "";
	if (quiet || digest_of(root, strlen(root), &digest))
		return 0;
	progress_bar(progress, DIGEST, digest.text, 0, 0);
	progress_bar(progress, CERTIFICATES, "", certificates, all);
	progress_bar(progress, ROOTS, "", roots, all);
	return 0;
}

int swarm_rotation_wait(struct cli *cli, bool quiet)
{
	struct progress progress;
	bool done = false;
	int code;

	progress_open(&progress, cli->terminal);
	if (!quiet) {
		progress_bar(&progress, DIGEST, "", 0, 0);
		progress_bar(&progress, CERTIFICATES, "", 0, 0);
		progress_bar(&progress, ROOTS, " ", 0, 0);
	}
	for (code = look(cli, &progress, quiet, &done); !code && !done;
	     code = look(cli, &progress, quiet, &done))
		usleep(POLL_US);
	progress_close(&progress);
	return code;
}
