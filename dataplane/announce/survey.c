// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/announce/survey.h"

#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/machine/echo.h"

enum {
	ROUNDS_MAX = 10,
	PINGS_A_ROUND = 96,
	PINGS_A_TARGET = 32,
	READS_MAX = 4 * PINGS_A_ROUND, /* a raw socket gets the node's other ICMP too */
	BUFFER_BYTES = 1 << 20,        /* a reply may take a page */
};

void survey_add_target(struct survey_targets *targets, struct survey_target target)
{
	for (uint32_t i = 0; i < targets->count; i++)
		if (ip_address_equals(targets->at[i].address, target.address))
			return;
	if (ip_address_is_set(target.address) && targets->count < SURVEY_TARGETS_MAX)
		targets->at[targets->count++] = target;
}

static int open_socket(int family, int protocol)
{
	const int fd = socket(family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);

	if (fd >= 0)
		(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){BUFFER_BYTES}, sizeof(int));
	return fd;
}

static void begin(struct survey *survey, const struct survey_targets *targets)
{
	survey->targets = *targets;
	survey->sockets[0] = open_socket(AF_INET, IPPROTO_ICMP);
	survey->sockets[1] = open_socket(AF_INET6, IPPROTO_ICMPV6);
	survey->id = (uint16_t)dp_clock_ns(CLOCK_MONOTONIC);
}

/* A ping that cannot be sent counts as lost. Its sequence number names the target. */
static void ping(struct survey *survey, uint32_t index)
{
	const struct survey_target *target = &survey->targets.at[index];
	const bool ipv6 = ip_address_is6(target->address);
	const struct icmphdr request = echo_request(ipv6, survey->id, (uint16_t)index);
	struct sockaddr_storage to;
	const socklen_t length = ip_address_socket(target->address, 0, &to);

	if (ipv6)
		((struct sockaddr_in6 *)&to)->sin6_scope_id = target->ifindex;
	survey->unanswered[index]++;
	(void)sendto(survey->sockets[ipv6], &request, sizeof(request), 0, (const struct sockaddr *)&to, length);
}

/* A target that has lost a ping gets no more, so its count stays. */
void survey_send(struct survey *survey, const struct survey_targets *targets)
{
	if (!targets->count || survey->rounds == ROUNDS_MAX)
		return;
	if (!survey->rounds)
		begin(survey, targets);
	survey->rounds++;
	for (uint32_t i = 0; i < survey->targets.count; i++) {
		const uint32_t share = survey->unanswered[i] ? 0 : PINGS_A_ROUND / survey->targets.count;

		for (uint32_t sent = 0; sent < share && sent < PINGS_A_TARGET; sent++)
			ping(survey, i);
	}
}

static void read_replies(struct survey *survey, bool ipv6)
{
	for (int i = 0; i < READS_MAX; i++) {
		uint8_t bytes[128];
		const ssize_t size = recv(survey->sockets[ipv6], bytes, sizeof(bytes), 0);
		int index;

		if (size < 0)
			return;
		index = echo_read_reply(ipv6, survey->id, bytes, (size_t)size);
		if (index >= 0 && index < (int)survey->targets.count && survey->unanswered[index])
			survey->unanswered[index]--;
	}
}

uint8_t survey_count_lossy(struct survey *survey)
{
	uint8_t count = 0;

	if (!survey->rounds)
		return 0;
	read_replies(survey, false);
	read_replies(survey, true);
	for (uint32_t i = 0; i < survey->targets.count; i++)
		if (survey->unanswered[i])
			count++;
	return count;
}

void survey_end(struct survey *survey)
{
	if (!survey->rounds)
		return;
	for (int ipv6 = 0; ipv6 <= 1; ipv6++)
		if (survey->sockets[ipv6] >= 0)
			close(survey->sockets[ipv6]);
	*survey = (struct survey){0};
}
