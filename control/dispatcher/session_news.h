/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_DISPATCHER_SESSION_NEWS_H
#define FL_CONTROL_DISPATCHER_SESSION_NEWS_H
/* What a node has to say of itself beside its tasks: each leader is told how it is now, and nobody how it
 * was. */
#include <netinet/in.h>

#include "control/base/address6_list.h"
#include "control/link/link.h"

#include "control/proto/cluster.pb-c.h"

struct session_news {
	uint32_t *addresses; /* its own; NULL: nobody has said */
	size_t address_count;
	struct address6_list addresses6;
	uint32_t mtu; /* of its tunnel's interface; 0: not known */
	bool addresses_told;
	uint64_t in_force; /* version of the mesh */
	bool in_force_failed, in_force_told;
	uint8_t *attachments; /* packed NodeAttachments; NULL: nobody has said */
	size_t attachments_size;
	bool attachments_told;
};
void session_news_clear(struct session_news *news);

int session_news_set_addresses(struct session_news *news, const struct in_addr *addresses,
			       size_t count); /* copied; -ENOMEM */
void session_news_set_in_force(struct session_news *news, uint64_t version, bool failed);
int session_news_set_attachments(struct session_news *news,
				 const Fl__NodeAttachments *all); /* same */

/* For a message; lends the list. */
Fl__NodeAddresses session_news_addresses(const struct session_news *news);
/* Another leader has heard nothing of it. */
void session_news_lost(struct session_news *news);
/* What the leader lacks, as far as the link has room. takes_attachments: it knows what they are. */
void session_news_tell(struct session_news *news, struct link *link, bool takes_attachments);
#endif
