/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_DAEMON_PAGE_START_H
#define FL_AGENT_DAEMON_PAGE_START_H
#include "agent/page/page.h"

struct node;

/* The live page as the settings want it: --page-addr, --page-token-file, and the daemon's certificates. token: its
 * readers', new, which must outlive the page; NULL: none is asked for. */
int page_start(const struct node *node, char **token, struct page **out, struct error *error);
#endif
