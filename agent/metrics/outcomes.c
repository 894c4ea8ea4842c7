/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/outcomes.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "agent/metrics/page.h"
#include "dataplane/outcomes.h"

#define SECONDS    "fairlead_task_handshake_seconds"
#define LABELS(b)  "service", (b)->service, "task", (b)->name
#define FORWARD(b) (b)->forward ? "forward" : NULL, (b)->forward
#define FOR_EACH_WITH(b, all, count, least)                                   \
	for (const struct backend *(b) = (all); (b) < (all) + (count); (b)++) \
		if ((b)->sight >= (least))

static void print_histogram(FILE *page, const struct backend *b)
{
	const struct lb_outcomes *o = &b->counts->outcomes;
	uint64_t count = 0;
	char bound[32];

	for (uint32_t i = 0; i < LB_ANSWER_BUCKETS; i++) {
		count += o->answer_times[i];
		snprintf(bound, sizeof(bound), "%g", lb_answer_bound_us(i) / 1e6);
		page_count(page, SECONDS "_bucket", count, LABELS(b), "le", i + 1 < LB_ANSWER_BUCKETS ? bound : "+Inf", FORWARD(b),
			   NULL);
	}
	page_number(page, SECONDS "_sum", (double)o->answer_us / 1e6, LABELS(b), FORWARD(b), NULL);
	page_count(page, SECONDS "_count", count, LABELS(b), FORWARD(b), NULL);
}

void outcome_metrics_print(FILE *page, const struct backend *tasks, size_t count, bool has_histograms)
{
	static const char handshakes[] = "fairlead_task_handshakes_total", completed[] = "fairlead_task_handshakes_completed_total",
			  resets[] = "fairlead_task_resets_total", retries[] = "fairlead_server_retries_total";

	page_family(page, handshakes, PAGE_COUNTER,
		    "Clients' first SYNs that the task answered, refused by a reset, or left unanswered for 1 to 2 s.");
	FOR_EACH_WITH (b, tasks, count, BACKEND_SEES_REPLIES) {
		const struct lb_outcomes *o = &b->counts->outcomes;

		page_count(page, handshakes, o->answered, LABELS(b), "outcome", "answered", FORWARD(b), NULL);
		page_count(page, handshakes, o->refused, LABELS(b), "outcome", "refused", FORWARD(b), NULL);
		page_count(page, handshakes, o->unanswered, LABELS(b), "outcome", "unanswered", FORWARD(b), NULL);
	}
	page_family(page, completed, PAGE_COUNTER, "Handshakes with the task that the client's ACK completed.");
	FOR_EACH_WITH (b, tasks, count, BACKEND_SEES_CLIENTS)
		page_count(page, completed, b->counts->outcomes.completed, LABELS(b), FORWARD(b), NULL);
	page_family(page, resets, PAGE_COUNTER, "Connections that the task answered, and reset before the client closed them.");
	FOR_EACH_WITH (b, tasks, count, BACKEND_SEES_REPLIES)
		page_count(page, resets, b->counts->outcomes.resets, LABELS(b), FORWARD(b), NULL);
	page_family(page, retries, PAGE_COUNTER,
		    "Handshakes that the server refused or ignored, and that the node scheduled anew.");
	FOR_EACH_WITH (b, tasks, count, BACKEND_SEES_REPLIES)
		if (b->forward)
			page_count(page, retries, b->counts->outcomes.retries, LABELS(b), FORWARD(b), NULL);
	if (!has_histograms)
		return;
	page_family(page, SECONDS, PAGE_HISTOGRAM,
		    "Time from a client's first SYN to the task's SYN-ACK. Sampled above 64 handshakes a second and CPU.");
	FOR_EACH_WITH (b, tasks, count, BACKEND_SEES_REPLIES)
		print_histogram(page, b);
}

void task_info_print(FILE *page, const struct names *names)
{
	static const char name[] = "fairlead_task_info";
	size_t count;
	const struct names_task *all = names_tasks(names, &count);

	if (count)
		page_family(page, name, PAGE_GAUGE, "The name and ID of a task of this node, for each of its addresses.");
	for (const struct names_task *t = all; count && t < all + count; t++)
		page_count(page, name, 1, "service", t->backend.service, "task", ip_address_text(t->backend.address).text, "name",
			   t->name, "task_id", t->id, NULL);
}

struct vip_printing {
	FILE *page;
	const struct names *names;
	struct ledger *ledger;
};

static const char VIP_CONNECTIONS[] = "fairlead_vip_connections_total";

static void print_member(void *context, const struct lb_member_key *member, uint64_t connections)
{
	const struct vip_printing *p = context;
	const uint32_t vni = ntohl(member->vip.vni_be) >> 8;
	const struct names_vip *vip = names_vip_of(p->names, vni, member->vip.addr_be);
	const char *network = names_network(p->names, vni);
	char address[INET_ADDRSTRLEN];

	if (!vip || !network)
		return;
	inet_ntop(AF_INET, &member->index_be, address, sizeof(address));
	if (ledger_book(p->ledger, ledger_series(network, vip->service, address), (uint64_t)vni << 32 | member->vip.addr_be,
			&connections, 1))
		page_count(p->page, VIP_CONNECTIONS, connections, "service", vip->service, "network", network, "backend", address,
			   NULL);
}

void vip_metrics_print(FILE *page, const struct dp_view *view, const struct names *names, struct ledger *ledger)
{
	size_t count;

	names_vips(names, &count);
	if (!count)
		return;
	page_family(page, VIP_CONNECTIONS, PAGE_COUNTER,
		    "TCP connections and UDP flows from this node's tasks to the service's virtual IP, by the task that got them.");
	dp_view_vip_counts(view, print_member, &(struct vip_printing){page, names, ledger});
}
