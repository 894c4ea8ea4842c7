/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/own_addresses.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "agent/network/network.h"
#include "dataplane/machine/netlink_client.h"
#include "lbtables/rules/balancing.h"

enum {
	GATHER_MS = 5, /* an interface comes with all its addresses */
	PAUSE_MIN_MS = 100,
	PAUSE_MAX_MS = 5000,
	HANDLES = 3,
};

struct own_addresses {
	struct own_addresses_list list, told;
	struct mnl_socket *heard;
	struct own_addresses_events events;
	uv_loop_t *loop;
	uv_poll_t poll;
	uv_timer_t reading, telling;
	uint64_t told_at, pause_ms; /* others, after what they were told last, nothing for so long */
	unsigned int handles;
};

/* -- reading ---------------------------------------------------------------------------------- */

static bool is_loopback(uint32_t address_be)
{
	return ntohl(address_be) >> 24 == IN_LOOPBACKNET;
}

static bool is_listed(const struct own_addresses_list *list, uint32_t address_be)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->address[i].s_addr == address_be)
			return true;
	return false;
}

struct found {
	uint32_t address, local; /* the latter is ours; it is missing where there is no other end */
	const struct in6_addr *address6, *local6;
	const char *label;       /* the interface's name, and maybe more */
};

static int take_attribute(const struct nlattr *attribute, void *context)
{
	struct found *found = context;
	const uint16_t type = mnl_attr_get_type(attribute);

	if (type == IFA_LABEL && !mnl_attr_validate(attribute, MNL_TYPE_NUL_STRING))
		found->label = mnl_attr_get_str(attribute);
	if (type == IFA_LOCAL && !mnl_attr_validate(attribute, MNL_TYPE_U32))
		found->local = mnl_attr_get_u32(attribute);
	if (type == IFA_ADDRESS && !mnl_attr_validate(attribute, MNL_TYPE_U32))
		found->address = mnl_attr_get_u32(attribute);
	if (type == IFA_LOCAL && mnl_attr_get_payload_len(attribute) == sizeof(struct in6_addr))
		found->local6 = mnl_attr_get_payload(attribute);
	if (type == IFA_ADDRESS && mnl_attr_get_payload_len(attribute) == sizeof(struct in6_addr))
		found->address6 = mnl_attr_get_payload(attribute);
	return MNL_CB_OK;
}

static uint32_t read_mtu(unsigned int index)
{
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq data = {0};
	uint32_t mtu = 0;

	if (fd < 0)
		return 0;
	if (if_indextoname(index, data.ifr_name) && !ioctl(fd, SIOCGIFMTU, &data))
		mtu = (uint32_t)data.ifr_mtu;
	close(fd);
	return mtu;
}

static void take_address6(struct own_addresses_list *list, const struct ifaddrmsg *about, const struct in6_addr *address)
{
	char name[IF_NAMESIZE];

	if (!address || !balancing_is_unicast6(address) || about->ifa_flags & (IFA_F_TENTATIVE | IFA_F_TEMPORARY) ||
	    !if_indextoname(about->ifa_index, name) || network_is_interface(name))
		return;
	for (size_t i = 0; i < list->count6; i++)
		if (IN6_ARE_ADDR_EQUAL(&list->address6[i], address))
			return;
	if (list->count6 == OWN_ADDRESSES_MAX) {
		list->left_out++;
		return;
	}
	list->mtu6[list->count6] = read_mtu(about->ifa_index);
	list->address6[list->count6++] = *address;
}

static int take_address(const struct nlmsghdr *message, void *context)
{
	const struct ifaddrmsg *about = mnl_nlmsg_get_payload(message);
	struct own_addresses_list *list = context;
	struct found found = {.label = ""};
	uint32_t address;

	if (message->nlmsg_type != RTM_NEWADDR)
		return MNL_CB_OK;
	mnl_attr_parse(message, sizeof(struct ifaddrmsg), take_attribute, &found);
	if (about->ifa_family == AF_INET6)
		take_address6(list, about, found.local6 ? found.local6 : found.address6);
	if (about->ifa_family != AF_INET)
		return MNL_CB_OK;
	address = found.local ? found.local : found.address;
	if (!address || is_loopback(address) || network_is_interface(found.label) ||
	    is_listed(list, address))
		return MNL_CB_OK;
	if (list->count == OWN_ADDRESSES_MAX) {
		list->left_out++;
		return MNL_CB_OK;
	}
	list->mtu[list->count] = read_mtu(about->ifa_index);
	list->address[list->count++].s_addr = address;
	return MNL_CB_OK;
}

/* The kernel has answered when the request was sent: this waits for nothing. */
static int read_addresses(struct own_addresses_list *list)
{
	char bytes[256] __attribute__((aligned(8)));
	struct nlmsghdr *request = mnl_nlmsg_put_header(bytes);
	struct ifaddrmsg *about = mnl_nlmsg_put_extra_header(request, sizeof(*about));

	*list = (struct own_addresses_list){0};
	request->nlmsg_type = RTM_GETADDR;
	request->nlmsg_flags = NLM_F_DUMP;
	about->ifa_family = AF_UNSPEC;
	return netlink_client_request_once(NETLINK_ROUTE, request, take_address, list);
}

/* -- following -------------------------------------------------------------------------------- */

static bool is_same4(const struct own_addresses_list *a, const struct own_addresses_list *b)
{
	return a->count == b->count &&
	       !memcmp(a->address, b->address, a->count * sizeof(*a->address)) &&
	       !memcmp(a->mtu, b->mtu, a->count * sizeof(*a->mtu));
}

static bool is_same6(const struct own_addresses_list *a, const struct own_addresses_list *b)
{
	return a->count6 == b->count6 && !memcmp(a->address6, b->address6, a->count6 * sizeof(*a->address6)) &&
	       !memcmp(a->mtu6, b->mtu6, a->count6 * sizeof(*a->mtu6));
}

static void tell(uv_timer_t *timer)
{
	struct own_addresses *own = timer->data;
	const uint64_t now = uv_now(own->loop);

	if (is_same4(&own->list, &own->told) && is_same6(&own->list, &own->told))
		return;
	own->pause_ms = now - own->told_at > 4 * own->pause_ms ? PAUSE_MIN_MS : 2 * own->pause_ms;
	if (own->pause_ms > PAUSE_MAX_MS)
		own->pause_ms = PAUSE_MAX_MS;
	own->told_at = now;
	own->told = own->list;
	own->events.tell(own->events.context);
}

static void look(uv_timer_t *timer)
{
	struct own_addresses *own = timer->data;
	const uint64_t now = uv_now(own->loop), next = own->told_at + own->pause_ms;
	struct own_addresses_list list;
	bool same4, same6;

	/* Interrupted by a change, or no memory: it is read again. */
	if (read_addresses(&list)) {
		uv_timer_start(timer, look, GATHER_MS, 0);
		return;
	}
	same4 = is_same4(&list, &own->list);
	same6 = is_same6(&list, &own->list);
	if (same4 && same6)
		return;
	own->list = list;
	if (!same4)
		own->events.changed(own->events.context);
	if (!same6 && own->events.changed6)
		own->events.changed6(own->events.context);
	if (next <= now)
		tell(&own->telling);
	else if (!uv_is_active((const uv_handle_t *)&own->telling))
		uv_timer_start(&own->telling, tell, next - now, 0);
}

/* What was said is read, and then looked at as a whole: some of it may be lost (ENOBUFS). */
static void heard(uv_poll_t *poll, int status, int events)
{
	struct own_addresses *own = poll->data;
	char bytes[1 << 13];

	(void)status;
	(void)events;
	while (recv(mnl_socket_get_fd(own->heard), bytes, sizeof(bytes), MSG_DONTWAIT) >= 0 ||
	       errno == ENOBUFS || errno == EINTR)
		continue;
	if (!uv_is_active((const uv_handle_t *)&own->reading))
		uv_timer_start(&own->reading, look, GATHER_MS, 0);
}

static void closed(uv_handle_t *handle)
{
	struct own_addresses *own = handle->data;

	if (--own->handles)
		return;
	mnl_socket_close(own->heard);
	free(own);
}

int own_addresses_open(uv_loop_t *loop, const struct own_addresses_events *events,
		       struct own_addresses **out)
{
	struct own_addresses *own = calloc(1, sizeof(*own));
	int rc;

	if (!own)
		return -ENOMEM;
	*own = (struct own_addresses){
	    .loop = loop, .events = *events, .pause_ms = PAUSE_MIN_MS, .handles = HANDLES};
	own->heard = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC | SOCK_NONBLOCK);
	/* Listens before it reads, so that nothing is missed between the two. */
	rc = !own->heard || mnl_socket_bind(own->heard, RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR | RTMGRP_LINK,
					    MNL_SOCKET_AUTOPID)
		 ? -errno
		 : read_addresses(&own->list);
	if (rc) {
		if (own->heard)
			mnl_socket_close(own->heard);
		free(own);
		return rc;
	}
	own->told = own->list;
	uv_timer_init(loop, &own->reading);
	uv_timer_init(loop, &own->telling);
	uv_poll_init(loop, &own->poll, mnl_socket_get_fd(own->heard));
	own->reading.data = own->telling.data = own->poll.data = own;
	uv_poll_start(&own->poll, UV_READABLE, heard);
	*out = own;
	return 0;
}

const struct own_addresses_list *own_addresses(const struct own_addresses *own)
{
	return &own->list;
}

uint32_t own_addresses_mtu(const struct own_addresses *own, struct in_addr address)
{
	for (size_t i = 0; i < own->list.count; i++)
		if (own->list.address[i].s_addr == address.s_addr)
			return own->list.mtu[i];
	return 0;
}

uint32_t own_addresses_mtu6(const struct own_addresses *own, const struct in6_addr *address)
{
	for (size_t i = 0; i < own->list.count6; i++)
		if (IN6_ARE_ADDR_EQUAL(&own->list.address6[i], address))
			return own->list.mtu6[i];
	return 0;
}

void own_addresses_close(struct own_addresses *own)
{
	if (!own)
		return;
	uv_close((uv_handle_t *)&own->poll, closed);
	uv_close((uv_handle_t *)&own->reading, closed);
	uv_close((uv_handle_t *)&own->telling, closed);
}
