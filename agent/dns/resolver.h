/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DNS_RESOLVER_H
#define FL_AGENT_DNS_RESOLVER_H
/*
 * What a task is given of the node's resolv.conf(5), where its service says nothing. A task cannot
 * reach the node's loopback. Hence, in this order:
 *
 *	/etc/resolv.conf			without servers on the loopback
 *	/run/systemd/resolve/resolv.conf	what systemd-resolved (127.0.0.53), NetworkManager's
 *	/run/NetworkManager/no-stub-resolv.conf dnsmasq or resolvconf's dnsmasq ask themselves
 *	/run/dnsmasq/resolv.conf
 *	8.8.8.8, 8.8.4.4			as Docker has it
 */
#include <stdint.h>

#include "control/base/text_pool.h"

struct resolver {
	const char *const *nameservers, *const *search,
					    *const *options; /* lists that end with NULL */
	bool is_public; /* none of the node's own can be reached */
	const char *const *problems; /* a line for the log about each entry that was left out */
};

/* shares_network: the task has the node's own, loopback included. What *out points to lives in
 * texts. */
void resolver_of_node(bool shares_network, struct text_pool *texts, struct resolver *out);
/* What libc would use in this process: /etc/resolv.conf, LOCALDOMAIN and RES_OPTIONS, by default 127.0.0.1 and the host name's
 * domain. False: no memory, or the file exists and cannot be read. */
bool resolver_of_process(struct text_pool *texts, struct resolver *out);
/* Logs the problems, unless they are those of the last call with this *reported, which begins as 0.
 * said may be NULL. */
void resolver_report(const struct resolver *resolver, uint32_t *reported,
		     void (*said)(void *context, const char *line), void *context);
#endif
