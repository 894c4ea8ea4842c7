/* SPDX-License-Identifier: BSD-2-Clause */
#include "tests/unit/agent/show/view.h"

#include <ctype.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/command/line.h"
#include "agent/show/local_view.h"
#include "agent/show/task_view.h"
#include "dataplane/view_ipv6.h"

struct view_bed view;

/* -- in place of dataplane/ ------------------------------------------------------------------------ */
int __wrap_dp_view_open(const char *pin_dir, const char *run_dir, struct dp_view **out,
			struct error *error);
int __wrap_dp_view_open(const char *pin_dir, const char *run_dir, struct dp_view **out,
			struct error *error)
{
	(void)pin_dir;
	assert_string_equal(run_dir, view.run_dir);
	if (view.refused)
		return error_set(error, view.refused, "no data plane is attached");
	view.opened++;
	*out = (struct dp_view *)&view;
	return 0;
}

int __wrap_dp_view_glance(const char *pin_dir, const char *run_dir, struct dp_view **out,
			  struct error *error);
int __wrap_dp_view_glance(const char *pin_dir, const char *run_dir, struct dp_view **out,
			  struct error *error)
{
	return __wrap_dp_view_open(pin_dir, run_dir, out, error);
}

void __wrap_dp_view_reach_server_flows(struct dp_view *at);
void __wrap_dp_view_reach_server_flows(struct dp_view *at)
{
	(void)at;
}

int __wrap_dp_view_reach(struct dp_view *at, enum lb_part part, uint32_t count);
int __wrap_dp_view_reach(struct dp_view *at, enum lb_part part, uint32_t count)
{
	(void)at, (void)count;
	return part == LB_PART_FLOWS ? view.flows_unmapped : 0;
}

void __wrap_dp_view_close(struct dp_view *at);
void __wrap_dp_view_close(struct dp_view *at)
{
	assert_ptr_equal(at, &view);
	view.closed++;
}

const struct lb_tables *__wrap_dp_view_tables(const struct dp_view *at);
const struct lb_tables *__wrap_dp_view_tables(const struct dp_view *at)
{
	(void)at;
	return &view.node.tables;
}

bool __wrap_dp_view_dpdk(const struct dp_view *at, struct dp_dpdk *out);
bool __wrap_dp_view_dpdk(const struct dp_view *at, struct dp_dpdk *out)
{
	(void)at;
	*out = view.dpdk;
	return view.has_dpdk;
}

void __wrap_dp_view_status(const struct dp_view *at, struct dp_status *out);
void __wrap_dp_view_status(const struct dp_view *at, struct dp_status *out)
{
	(void)at;
	*out = view.status;
}

bool __wrap_dp_view_hooks(const struct dp_view *at, struct hook_counters *out);
bool __wrap_dp_view_hooks(const struct dp_view *at, struct hook_counters *out)
{
	(void)at;
	*out = view.hooks;
	return true;
}

bool __wrap_dp_view_encryption(const struct dp_view *at, struct dp_encryption_status *out);
bool __wrap_dp_view_encryption(const struct dp_view *at, struct dp_encryption_status *out)
{
	(void)at;
	*out = (struct dp_encryption_status){0};
	return false;
}

bool __wrap_dp_view_ipsec(const struct dp_view *at, struct lb_ipsec *out);
bool __wrap_dp_view_ipsec(const struct dp_view *at, struct lb_ipsec *out)
{
	(void)at;
	*out = view.ipsec;
	return out->policies;
}

__typeof__(dp_view_reasons) __wrap_dp_view_reasons;
int __wrap_dp_view_reasons(const struct dp_view *at, struct lb_reason_counters *all, struct lb_reason_counters *ipv6)
{
	(void)at;
	*all = view.reasons;
	if (ipv6)
		*ipv6 = view.reasons6;
	return view.unread;
}

__typeof__(dp_view_spilled6) __wrap_dp_view_spilled6;
void __wrap_dp_view_spilled6(const struct dp_view *at,
			     void (*each)(void *context, const struct lb_spill_key *key, const struct lb_spilled6 *flow), void *context)
{
	(void)at;
	if (view.spilled6_key.flow)
		each(context, &view.spilled6_key, &view.spilled6);
}

/* Packets, bytes and connections tell their backend. */
int __wrap_dp_view_backend(const struct dp_view *at, uint32_t index,
			   struct lb_backend_counters *out);
int __wrap_dp_view_backend(const struct dp_view *at, uint32_t index,
			   struct lb_backend_counters *out)
{
	(void)at;
	*out = (struct lb_backend_counters){.packets = index,
					    .bytes = 100 * index * view.times,
					    .flows = (1000 + index) * view.times};
	return 0;
}

int __wrap_dp_view_backends(const struct dp_view *at, uint32_t first, uint32_t count,
			    struct lb_backend_counters *out);
int __wrap_dp_view_backends(const struct dp_view *at, uint32_t first, uint32_t count,
			    struct lb_backend_counters *out)
{
	for (uint32_t i = 0; i < count; i++)
		__wrap_dp_view_backend(at, first + i, &out[i]);
	return 0;
}

int __wrap_dp_view_task(const struct dp_view *at, uint32_t id, struct lb_task_counters *out);
int __wrap_dp_view_task(const struct dp_view *at, uint32_t id, struct lb_task_counters *out)
{
	(void)at;
	*out = (struct lb_task_counters){.rx_packets = id,
					 .rx_bytes = 10 * id * view.times,
					 .tx_packets = 100 * id,
					 .tx_bytes = 1000 * id * view.times,
					 .flows = 7 * id * view.times};
	return 0;
}

int __wrap_dp_view_server(const struct dp_view *at, uint32_t id, struct lb_task_counters *out);
int __wrap_dp_view_server(const struct dp_view *at, uint32_t id, struct lb_task_counters *out)
{
	return __wrap_dp_view_task(at, id, out);
}

__typeof__(dp_view_task_outcomes) __wrap_dp_view_task_outcomes, __wrap_dp_view_server_outcomes;
int __wrap_dp_view_task_outcomes(const struct dp_view *at, uint32_t id, struct lb_outcomes *out)
{
	(void)at;
	*out = view.outcomes[id % 8];
	return 0;
}

int __wrap_dp_view_server_outcomes(const struct dp_view *at, uint32_t id, struct lb_outcomes *out)
{
	return __wrap_dp_view_task_outcomes(at, id, out);
}

__typeof__(dp_view_vip_counts) __wrap_dp_view_vip_counts;
void __wrap_dp_view_vip_counts(const struct dp_view *at, dp_vip_visitor *each, void *context)
{
	(void)at;
	each(context, &view.called, 5 * view.times);
}

struct lb_floods *__wrap_dp_view_floods(struct dp_view *at);
struct lb_floods *__wrap_dp_view_floods(struct dp_view *at)
{
	(void)at;
	return view.floods ? view.floods() : NULL;
}

uint32_t __wrap_dp_view_ticks(const struct dp_view *at, double *seconds);
uint32_t __wrap_dp_view_ticks(const struct dp_view *at, double *seconds)
{
	(void)at;
	*seconds = 2;
	return 1000;
}

int __wrap_dp_watch(const char *pin_dir, struct dp_watcher *watcher, struct error *error);
int __wrap_dp_watch(const char *pin_dir, struct dp_watcher *watcher, struct error *error)
{
	const uint8_t *ip = packet_at(&view.packet, LB_ETH_LEN);

	(void)pin_dir;
	view.filter = watcher->filter;
	if (view.unread)
		return error_set(error, view.unread, "no samples");
	view.sample.length = (uint32_t)view.packet.length - LB_ETH_LEN;
	while (watcher->pause(watcher->context) && watcher->each(watcher->context, &view.sample, ip, view.sample.length))
		;
	return 0;
}

/* -- the node -------------------------------------------------------------------------------------- */
static void put_services(struct node *n)
{
	static const uint32_t from[] = {BACKEND(0, 1), BACKEND(1, 1), BACKEND(2, 1), BACKEND(3, 1)};
	static const uint32_t web[] = {0, 0, 1, 2}, one[] = {0};

	for (uint32_t i = 0; i < 4; i++)
		n->tables.backends[WEB_BACKENDS + i] = n->tables.backends[from[i]];
	node_backend_kind(n, WEB_BACKENDS + 2, LB_BACKEND_UNRESOLVED);
	node_backend_kind(n, WEB_GONE, LB_BACKEND_DOWN);
	n->tables.backends[ONE_BACKENDS] = n->tables.backends[BACKEND(1, 1)];
	node_ring(n, 1, 0, web, 4);
	node_ring(n, 2, 1, web, 4);
	node_ring(n, 3, 0, one, 1);
	n->tables.rings[1].backends = n->tables.rings[2].backends = WEB_BACKENDS;
	n->tables.rings[1].backend_count = n->tables.rings[2].backend_count = 4;
	n->tables.rings[2].checksum = 0xabc;
	n->tables.rings[3].backends = ONE_BACKENDS;
	n->tables.rings[3].backend_count = 1;
	node_port(n, 8000, false, 2, 80, 0);
	node_port(n, 9000, true, 3, 53, LB_PORT_DSR);
}

static void name_backend(FILE *names, const char *service, unsigned int node, unsigned int weight,
			 const char *state)
{
	uint8_t m[6];

	task_mac(m, node, 1);
	fprintf(names, "backend %s host%u %x %02x%02x%02x%02x%02x%02x %u %s\n", service, node,
		BE32(TASK_ADDR(node, 1)), m[0], m[1], m[2], m[3], m[4], m[5], weight, state);
}

static int leave_names(void)
{
	char path[80];
	FILE *names;

	snprintf(path, sizeof(path), "%s/names", view.run_dir);
	names = fopen(path, "w");
	if (!names)
		return -1;
	for (unsigned int i = 0; i < 3; i++)
		fprintf(names, "node host%u %x %x\n", i, BE32(NODE_VTEP(i)), BE32(NODE_ADDR(i)));
	fputs("port web 6 8000\nport one 17 9000\nnetwork back 4097\nnonsense\n", names);
	name_backend(names, "web", 0, 2, "active");
	name_backend(names, "web", 1, 1, "drain");
	name_backend(names, "one", 1, 1, "active");
	return fclose(names);
}

int view_set_up(void **state)
{
	(void)state;
	view = (struct view_bed){.run_dir = "/tmp/view-test-XXXXXX", .times = 1};
	node_start(&view.node, 0, 16);
	put_services(&view.node);
	return !mkdtemp(view.run_dir) || leave_names();
}

int view_tear_down(void **state)
{
	char command[96];

	(void)state;
	node_stop(&view.node);
	snprintf(command, sizeof(command), "rm -r %s", view.run_dir);
	return view.opened != view.closed || system(command);
}

/* -- the program ------------------------------------------------------------------------------------- */
static void squeeze(char *text)
{
	char *to = text;

	for (const char *at = text; *at; at++)
		if (*at != ' ' || (to > text && !isspace((unsigned char)to[-1])))
			*to++ = *at;
	*to = '\0';
}

const char *view_show(const char *words, int *code)
{
	static struct command_table table;
	static char text[64 << 10];
	char copy[512], *argv[24] = {(char *)(uintptr_t) "fairlead"}, *rest = copy;
	const int out = dup(STDOUT_FILENO), err = dup(STDERR_FILENO);
	FILE *file = tmpfile();
	int argc = 1;
	size_t length;

	assert_non_null(file);
	snprintf(copy, sizeof(copy), "%s --run-dir %s", words, view.run_dir);
	while ((argv[argc] = strsep(&rest, " ")))
		argc++;
	fflush(NULL);
	dup2(fileno(file), STDOUT_FILENO);
	dup2(fileno(file), STDERR_FILENO);
	if (!table.rows->name)
		command_table_make(&table, (const struct command *[]){local_view_commands, task_view_commands, NULL}, NULL);
	*code = line_main("fairlead", &table, argc - 1, argv + 1);
	fflush(NULL);
	dup2(out, STDOUT_FILENO);
	dup2(err, STDERR_FILENO);
	close(out);
	close(err);
	rewind(file);
	length = fread(text, 1, sizeof(text) - 1, file);
	text[length] = '\0';
	fclose(file);
	squeeze(text);
	return text;
}
