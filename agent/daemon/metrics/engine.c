/* SPDX-License-Identifier: BSD-2-Clause */
/* Names, labels and words are dockerd's, for dashboards that were made for it. */
#include <string.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>

#include "agent/metrics/page.h"
#include "control/base/json_auto.h"
#include "agent/engine/node/node.h"
#include "agent/daemon/metrics/state.h"

static void print_machine(FILE *page)
{
	AUTO_JSON json_t *os = local_os_release("PRETTY_NAME");
	struct sysinfo memory = {0};
	struct utsname host = {0};

	uname(&host);
	sysinfo(&memory);
	page_family(page, "engine_daemon_engine_info", PAGE_GAUGE,
		    "The information related to the engine and the OS it is running on.");
	page_count(page, "engine_daemon_engine_info", 1, "version", FL_VERSION, "architecture",
		   host.machine, "graphdriver", "overlay2", "kernel", host.release, "os",
		   os ? json_string_value(os) : "", "os_type", "linux", NULL);
	page_family(page, "engine_daemon_engine_cpus_cpus", PAGE_GAUGE,
		    "The number of cpus that the host system of the engine has.");
	page_count(page, "engine_daemon_engine_cpus_cpus", (uint64_t)get_nprocs(), NULL);
	page_family(page, "engine_daemon_engine_memory_bytes", PAGE_GAUGE,
		    "The number of bytes of memory that the host system of the engine has.");
	page_count(page, "engine_daemon_engine_memory_bytes",
		   (uint64_t)memory.totalram * memory.mem_unit, NULL);
}

static void print_containers(FILE *page, const struct node_state *state)
{
	static const char states[] = "engine_daemon_container_states_containers",
			  actions[] = "engine_daemon_container_actions_seconds";
	static const char *const words[RUNTIME_ACTIONS] = {"create", "start", "delete"};

	page_family(page, states, PAGE_GAUGE, "The count of containers in various states.");
	page_count(page, states, state->running, "state", "running", NULL);
	page_count(page, states, state->paused, "state", "paused", NULL);
	page_count(page, states, state->stopped, "state", "stopped", NULL);
	page_family(page, actions, PAGE_HISTOGRAM,
		    "The number of seconds it takes to process each container action.");
	for (int i = 0; i < RUNTIME_ACTIONS; i++)
		page_histogram(page, actions, &state->runtime.actions[i], "action", words[i]);
}

static void print_one(FILE *page, const char *name, enum page_type type, const char *help,
		      uint64_t value)
{
	page_family(page, name, type, help);
	page_count(page, name, value, NULL);
}

static void print_dns(FILE *page, const struct node_state *state)
{
	static const char name[] = "fairlead_dns_questions_total";
	const struct {
		const char *outcome;
		uint64_t count;
	} all[] = {
	    {"kernel", state->kernel_dns.addresses},
	    {"kernel_no_data", state->kernel_dns.no_data},
	    {"agent", state->dns.own},
	    {"cached", state->dns.cached},
	    {"forwarded", state->dns.forwarded},
	    {"failed", state->dns.failed},
	};

	page_family(
	    page, name, PAGE_COUNTER,
	    "Questions for names by tasks of this node: answered from the names of their networks "
	    "(kernel, agent), by other servers (cached, forwarded), or by nobody.");
	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		page_count(page, name, all[i].count, "outcome", all[i].outcome, NULL);
}

void engine_print(FILE *page, const struct node_state *state)
{
	print_machine(page);
	print_containers(page, state);
	print_one(page, "engine_daemon_health_checks_total", PAGE_COUNTER,
		  "The total number of health checks.", state->runtime.health_checks);
	print_one(page, "engine_daemon_health_checks_failed_total", PAGE_COUNTER,
		  "The total number of failed health checks.", state->runtime.health_checks_failed);
	print_one(page, "engine_daemon_events_total", PAGE_COUNTER, "The number of events logged.",
		  state->events);
	/* A gauge, but promtool wants nothing but counters to be called "total". */
	print_one(page, "engine_daemon_events_subscribers_total", PAGE_UNTYPED,
		  "The number of current subscribers to events.", (uint64_t)state->event_listeners);
	print_dns(page, state);
	page_family(page, "fairlead_image_pulls_total", PAGE_COUNTER,
		    "Pulls of images that had something to fetch, by how they ended.");
	page_count(page, "fairlead_image_pulls_total", state->images.pulled, "result", "pulled",
		   NULL);
	page_count(page, "fairlead_image_pulls_total", state->images.failed, "result", "failed",
		   NULL);
	page_family(page, "fairlead_loop_delay_seconds", PAGE_GAUGE,
		    "How long this scrape waited for the daemon's event loop.");
	page_number(page, "fairlead_loop_delay_seconds", state->loop_delay_s, NULL);
}
