/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/dispatcher/session_news.h"

#include <errno.h>
#include <stdlib.h>

void session_news_clear(struct session_news *news)
{
	free(news->addresses);
	free(news->attachments);
	*news = (struct session_news){0};
}

int session_news_set_addresses(struct session_news *news, const struct in_addr *addresses,
			       size_t count)
{
	uint32_t *copy = malloc((count + 1) * sizeof(*copy));

	if (!copy)
		return -ENOMEM;
	for (size_t i = 0; i < count; i++)
		copy[i] = addresses[i].s_addr;
	free(news->addresses);
	news->addresses = copy;
	news->address_count = count;
	news->addresses_told = false;
	return 0;
}

void session_news_set_in_force(struct session_news *news, uint64_t version, bool failed)
{
	news->in_force = version;
	news->in_force_failed = failed;
	news->in_force_told = false;
}

int session_news_set_attachments(struct session_news *news, const Fl__NodeAttachments *all)
{
	const size_t size = fl__node_attachments__get_packed_size(all);
	uint8_t *bytes = malloc(size + 1);

	if (!bytes)
		return -ENOMEM;
	fl__node_attachments__pack(all, bytes);
	free(news->attachments);
	news->attachments = bytes;
	news->attachments_size = size;
	news->attachments_told = false;
	return 0;
}

Fl__NodeAddresses session_news_addresses(const struct session_news *news)
{
	Fl__NodeAddresses out = FL__NODE_ADDRESSES__INIT;

	out.addresses = news->addresses;
	out.n_addresses = news->address_count;
	out.has_addresses6 = news->addresses6.count != 0;
	out.addresses6 = (ProtobufCBinaryData){address6_list_size(&news->addresses6), (uint8_t *)(uintptr_t)news->addresses6.at};
	out.has_mtu = news->mtu != 0;
	out.mtu = news->mtu;
	return out;
}

void session_news_lost(struct session_news *news)
{
	news->addresses_told = news->in_force_told = news->attachments_told = false;
}

static bool tell_in_force(const struct session_news *news, struct link *link)
{
	Fl__MeshInForce in_force = FL__MESH_IN_FORCE__INIT;

	in_force.has_version = in_force.has_failed = true;
	in_force.version = news->in_force;
	in_force.failed = news->in_force_failed;
	return !link_send(link, FL__KIND__MESH_IN_FORCE, 0, &in_force.base);
}

static bool tell_addresses(const struct session_news *news, struct link *link)
{
	const Fl__NodeAddresses addresses = session_news_addresses(news);

	return !link_send(link, FL__KIND__NODE_ADDRESSES, 0, &addresses.base);
}

void session_news_tell(struct session_news *news, struct link *link, bool takes_attachments)
{
	if (!news->addresses_told && news->addresses)
		news->addresses_told = tell_addresses(news, link);
	if (!news->in_force_told && news->in_force)
		news->in_force_told = tell_in_force(news, link);
	if (!news->attachments_told && news->attachments && takes_attachments)
		news->attachments_told = !link_send_bytes(
		    link, FL__KIND__NODE_ATTACHMENTS, 0, news->attachments, news->attachments_size);
}
