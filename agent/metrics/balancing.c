/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/metrics/balancing.h"

#include <stdlib.h>
#include <string.h>

#include "agent/metrics/page.h"
#include "agent/metrics/servers.h"
#include "lbtables/rules/ring.h"

struct row {
	const struct names_backend *backend;
	double share;
};

static int compare_rows(const void *a, const void *b)
{
	const struct names_backend *x = ((const struct row *)a)->backend, *y = ((const struct row *)b)->backend;
	const int order = strcmp(x->service, y->service);

	return order ? order : memcmp(&x->address, &y->address, sizeof(x->address));
}

/* The shares of one service's backends, by the weights that its ring is built from. */
static void share_out(struct row *rows, uint32_t count, uint32_t scheduler, struct ring_backend *scratch)
{
	double total = 0;

	for (uint32_t i = 0; i < count; i++) {
		const struct names_backend *b = rows[i].backend;

		scratch[i] = (struct ring_backend){ring_name(b->mac, sizeof(b->mac)),
						   (uint16_t)(strcmp(b->state, "active") == 0 ? b->weight : 0)};
	}
	ring_weigh(scratch, count, scheduler);
	for (uint32_t i = 0; i < count; i++)
		total += scratch[i].weight;
	for (uint32_t i = 0; i < count; i++)
		rows[i].share = scratch[i].weight ? scratch[i].weight / total : 0;
}

static void print_options(FILE *page, const struct names *names)
{
	static const char name[] = "fairlead_service_option_info";
	char text[BALANCING_TEXT_SIZE];
	const char *service;

	page_family(page, name, PAGE_GAUGE, "A balancing option that the service sets, and its value.");
	for (size_t i = 0; (service = names_service_with_options(names, i)); i++)
		BALANCING_FOR_EACH (option)
			if (balancing_format(option, names_options_of(names, service), text))
				page_count(page, name, 1, "service", service, "option", option->name, "value", text, NULL);
}

static void print_row(FILE *page, const char *name, const struct names_backend *b, double value)
{
	page_number(page, name, value, "service", b->service, "backend", ip_address_text(b->address).text, "node", b->node,
		    *b->canary ? "canary" : NULL, b->canary, NULL);
}

static void print_server(FILE *page, const char *name, const struct server_row *server, double value)
{
	if (!lb_server_is_removed(server->entry.state) && server_has_series(server))
		page_number(page, name, value, "service", server->service, "backend", server->name, NULL);
}

static void print_rows(FILE *page, const struct row *rows, size_t count, const struct server_list *servers)
{
	static const char weight[] = "fairlead_backend_weight", share[] = "fairlead_backend_share_ratio";

	page_family(page, weight, PAGE_GAUGE, "The backend's weight among those of the service.");
	for (size_t i = 0; i < count; i++)
		print_row(page, weight, rows[i].backend, rows[i].backend->weight);
	for (uint32_t i = 0; i < servers->count; i++)
		print_server(page, weight, &servers->rows[i], servers->rows[i].entry.weight);
	page_family(page, share, PAGE_GAUGE, "The backend's intended share of the service's new connections.");
	for (size_t i = 0; i < count; i++)
		print_row(page, share, rows[i].backend, rows[i].share);
	for (uint32_t i = 0; i < servers->count; i++)
		print_server(page, share, &servers->rows[i], servers->rows[i].share);
}

/* Equal weights without options tell nothing, and would double the page of a large cluster. */
static bool is_plain(const struct names *names, const struct names_backend *b)
{
	static const struct balancing none;

	return b->weight == 1 && !*b->canary && !memcmp(names_options_of(names, b->service), &none, sizeof(none));
}

/* Fills rows with the backends of the services that have any backend that is not plain. Returns their number. */
static size_t collect_rows(const struct names *names, struct row *rows, struct ring_backend *scratch)
{
	size_t count, kept = 0;
	const struct names_backend *backends = names_backends(names, &count);
	bool plain = true;

	for (size_t i = 0; i < count; i++) {
		rows[i].backend = &backends[i];
		plain = plain && is_plain(names, &backends[i]);
	}
	if (plain)
		return 0;
	qsort(rows, count, sizeof(*rows), compare_rows);
	for (size_t first = 0, end = 0; first < count; first = end) {
		const char *service = rows[first].backend->service;

		for (plain = true; end < count && strcmp(rows[end].backend->service, service) == 0; end++)
			plain = plain && is_plain(names, rows[end].backend);
		if (plain)
			continue;
		memmove(&rows[kept], &rows[first], (end - first) * sizeof(*rows));
		share_out(&rows[kept], (uint32_t)(end - first), names_options_of(names, service)->scheduler, scratch);
		kept += end - first;
	}
	return kept;
}

void balancing_metrics_print(FILE *page, const struct names *names, const struct server_list *servers)
{
	struct ring_backend *scratch;
	struct row *rows;
	size_t count;

	names_backends(names, &count);
	rows = calloc(count + 1, sizeof(*rows));
	scratch = calloc(count + 1, sizeof(*scratch));
	print_options(page, names);
	if (rows && scratch)
		print_rows(page, rows, collect_rows(names, rows, scratch), servers);
	free(scratch);
	free(rows);
}
