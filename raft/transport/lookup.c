/* SPDX-License-Identifier: BSD-2-Clause */
#include "raft/transport/lookup.h"

#include <errno.h>
#include <netdb.h>
#include <stdlib.h>

struct lookup {
	uv_getaddrinfo_t request;
	lookup_done *done; /* NULL: cancelled */
	void *owner;
	unsigned int attempt;
};

static const struct sockaddr *choose(const struct addrinfo *found, unsigned int attempt)
{
	unsigned int count = 1;

	for (const struct addrinfo *other = found->ai_next; other; other = other->ai_next)
		count++;
	for (unsigned int i = 0; i < attempt % count; i++)
		found = found->ai_next;
	return found->ai_addr;
}

static void looked_up(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
	struct lookup *lookup = (struct lookup *)request;

	if (lookup->done)
		lookup->done(lookup->owner, status, status ? NULL : choose(found, lookup->attempt));
	uv_freeaddrinfo(found);
	free(lookup);
}

int lookup_start(uv_loop_t *loop, const struct address *address, unsigned int attempt, lookup_done *done, void *owner,
		 struct lookup **out)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct lookup *lookup = calloc(1, sizeof(*lookup));
	int err;

	if (!lookup)
		return -ENOMEM;
	lookup->done = done;
	lookup->owner = owner;
	lookup->attempt = attempt;
	err =
	    uv_getaddrinfo(loop, &lookup->request, looked_up, address->host, address->port, &hints);
	if (err)
		free(lookup);
	else
		*out = lookup;
	return err;
}

void lookup_cancel(struct lookup *lookup)
{
	if (!lookup)
		return;
	lookup->done = NULL; /* its callback comes, cancelled or not */
	uv_cancel((uv_req_t *)&lookup->request);
}
