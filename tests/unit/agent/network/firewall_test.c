/* SPDX-License-Identifier: BSD-2-Clause */
/* The rules for tasks, applied by nft and shown by it: step by step, and beside others' chains. */
#include "agent/network/firewall.h"

#include "tests/unit/shell.h"

#include <arpa/inet.h>
#include <errno.h>
#include <unistd.h>

#include "agent/network/source_ports.h"
#include "tests/unit/alone.h"

#define LIST "nft list table ip fairlead"

static struct firewall_plan plan;
static struct firewall_sets sets;
static struct error error;

static int tear_down(void **state)
{
	(void)state;
	firewall_sets_free(&sets);
	return system("nft flush ruleset");
}

static struct in_addr at(unsigned int d)
{
	return (struct in_addr){htonl(10U << 24 | d)};
}

/* One step: what is to be done, and nft does it. */
static void step(const struct firewall_want *want)
{
	assert_int_equal(firewall_plan(want, &plan), 0);
	if (*plan.script)
		shell("nft '%s' 2>&1", plan.script);
}

/* Until nothing is left to do; how many steps it took. */
static unsigned int stand(struct firewall_want want)
{
	unsigned int steps = 0;

	want.sets = &sets;
	for (step(&want); *plan.script; step(&want)) {
		want.known |= plan.makes_rules;
		want.renews &= !plan.makes_rules;
		assert_true(++steps < 10);
	}
	return steps;
}

static void sets_come_before_rules(void **state)
{
	const struct firewall_want want = {.tasks = true, .sets = &sets, .uplink = "up0"};

	(void)state;
	firewall_sets_outgoing(&sets, at(5));
	step(&want);
	assert_true(plan.makes_sets && plan.lacks_rules && !plan.makes_rules);
	assert_hides(LIST, "chain");
	step(&want);
	assert_true(plan.makes_rules && !plan.makes_sets);
	assert_shows("nft list set ip fairlead outgoing", "10.0.0.5");
	assert_shows(LIST, "chain inside");
	step(&want);
	assert_false(plan.lacks_rules);
	assert_true(plan.makes_rules); /* they may be an older program's */
	step(&(struct firewall_want){.tasks = true, .sets = &sets, .known = true});
	assert_string_equal(plan.script, "");
}

/* Somebody has flushed a part of them. */
static void rules_that_are_gone(void **state)
{
	const struct firewall_want want = {.tasks = true, .sets = &sets, .known = true};

	(void)state;
	stand((struct firewall_want){.tasks = true});
	shell("nft flush chain ip fairlead inside");
	step(&want);
	assert_true(plan.lacks_rules && plan.makes_rules);
	assert_int_equal(stand(want), 0);
	shell("nft flush ruleset");
	assert_int_equal(stand(want), 2);
	/* Nobody wants them any more. */
	assert_int_equal(stand((struct firewall_want){0}), 1);
	assert_hides("nft list tables", "fairlead");
}

/* Their forward chains drop what they do not know: two rules at the end of each. */
static void chains_of_others(void **state)
{
	(void)state;
	shell("nft 'table ip filter { chain FORWARD { type filter hook forward priority 0; policy "
	      "drop; "
	      "ip saddr 192.0.2.1 drop; }; chain INPUT { type filter hook input priority 0; policy "
	      "drop; }; }; "
	      "table inet fw { chain forward { type filter hook forward priority 5; policy drop; "
	      "}; }; "
	      "table ip open { chain forward { type filter hook forward priority 7; }; }; "
	      "table ip6 six { chain forward { type filter hook forward priority 7; policy drop; "
	      "}; }; "
	      "table ip n { chain forward { type nat hook postrouting priority 7; }; }'");
	stand((struct firewall_want){.tasks = true});
	assert_shows(
	    "nft list chain ip filter FORWARD | tr -s '\\n\\t' ' '",
	    "ip saddr 192.0.2.1 drop iifname \"fl*\" counter packets 0 bytes 0 accept comment "
	    "\"fairlead: from tasks\" oifname \"fl*\" counter packets 0 bytes 0 accept comment "
	    "\"fairlead: to tasks\"");
	assert_shows("nft list chain inet fw forward", "fairlead: to tasks");
	assert_hides("nft list chain ip filter INPUT", "fairlead");
	assert_hides("nft list table ip open", "fairlead");
	assert_hides("nft list table ip6 six", "fairlead");
	/* One of them alone. */
	shell("nft delete rule inet fw forward handle $(nft -a list chain inet fw forward | sed -n "
	      "'s/.*to tasks.*handle //p')");
	assert_int_equal(stand((struct firewall_want){.tasks = true, .known = true}), 1);
	assert_shows("nft list chain inet fw forward | grep -c fairlead", "2");
	assert_int_equal(firewall_remove(&error), 0);
	assert_hides("nft list ruleset", "fairlead");
	assert_shows("nft list chain ip filter FORWARD", "192.0.2.1");
	assert_int_equal(firewall_remove(&error), 0);
}

static void ipv6_table(void **state)
{
	struct firewall_want want = {.guard = true};
	FILE *nft;

	(void)state;
	shell("nft 'table ip6 six { chain forward { type filter hook forward priority 7; policy drop; }; }'");
	assert_int_equal(firewall_plan_ipv6(&want, 4789, &plan), 0);
	nft = popen("nft -f -", "w");
	fprintf(nft, "%s\n", plan.script);
	assert_int_equal(pclose(nft), 0);
	assert_shows("nft list table ip6 six", "fairlead: to tasks");
	assert_true(firewall_guards_ipv6());
	want.known = true;
	assert_int_equal(firewall_plan_ipv6(&want, 4789, &plan), 0);
	assert_string_equal(plan.script, "");
	assert_int_equal(firewall_remove(&error), 0);
	assert_hides("nft list ruleset", "fairlead");
}

static void strangers(void **state)
{
	(void)state;
	assert_int_equal(
	    stand((struct firewall_want){.tasks = true, .guard = true, .uplink = "flip0"}), 2);
	assert_shows("nft list chain ip fairlead strangers",
		     "iifname \"fl*\" iifname != \"flip0\" accept");
	assert_shows("nft list chain ip fairlead strangers",
		     "oifname \"fl*\" oifname != \"flip0\" accept");
	assert_shows("nft list chain ip fairlead source", "iifname != \"flip0\"");
	/* The node is a router now. */
	assert_int_equal(stand((struct firewall_want){.tasks = true, .known = true}), 1);
	assert_hides(LIST, "strangers");
	assert_shows(LIST, "chain inside");
	assert_int_equal(stand((struct firewall_want){.tasks = true, .known = true, .guard = true}),
			 1);
	assert_shows("nft list chain ip fairlead strangers", "iifname \"fl*\" accept");
	assert_hides("nft list chain ip fairlead strangers", "!=");
}

static void tunnels_of_a_cluster(void **state)
{
	(void)state;
	firewall_sets_tunnel(&sets, at(7), 4789);
	assert_int_equal(stand((struct firewall_want){.in_cluster = true}), 2);
	assert_shows("nft list set ip fairlead tunnels", "10.0.0.7 . 4789");
	assert_hides(LIST, "chain inside");
	/* Rules for tasks flush those: they come again in the same step. */
	assert_int_equal(stand((struct firewall_want){.in_cluster = true, .tasks = true}), 1);
	assert_shows("nft list chain ip fairlead tunnels", "counter packets 0 bytes 0 drop");
	/* Another node. */
	firewall_sets_tunnel(&sets, at(8), 4789);
	assert_int_equal(
	    stand((struct firewall_want){.in_cluster = true, .tasks = true, .known = true}), 0);
	assert_hides("nft list set ip fairlead tunnels", "10.0.0.8");
	step(&(struct firewall_want){
	    .in_cluster = true, .tasks = true, .known = true, .renews = true, .sets = &sets});
	assert_string_equal(plan.script, "");
	assert_shows("nft list set ip fairlead tunnels", "10.0.0.8 . 4789");
	assert_int_equal(stand((struct firewall_want){.tasks = true, .known = true}), 1);
	assert_hides(LIST, "chain tunnels");
}

static void assert_masquerades(const uint64_t *published, const char *words)
{
	char rule[SOURCE_PORTS_RULE_MAX];

	source_ports_rule(published, rule);
	step(&(struct firewall_want){.tasks = true, .known = true, .source_ports = rule, .renews_ports = true});
	assert_shows("nft list chain ip fairlead translate", words);
	assert_shows("nft list chain ip fairlead translate | grep -c masquerade", "2");
}

static void publish(uint64_t *published, unsigned int first, unsigned int last, unsigned int step)
{
	for (unsigned int port = first; port <= last; port += step)
		published[port / 64] |= 1ULL << port % 64;
}

static void masquerade_avoids_published_ports(void **state)
{
	uint64_t published[SOURCE_PORTS_WORDS] = {0};

	(void)state;
	stand((struct firewall_want){.tasks = true});
	assert_masquerades(published, "32768-65535 masquerade to :32768-65535");
	publish(published, 53, 53, 1);
	publish(published, 8000, 8002, 1);
	publish(published, 50000, 51000, 1);
	assert_masquerades(published, "{ 53, 8000-8002, 32768-65535 } masquerade to :32768-49999");
	publish(published, 32000, 65535, 1000); /* no room among the ephemeral ones */
	assert_masquerades(published, "32000, 32768-65535 } masquerade to :8003-31999");
	publish(published, 10000, 20000, 2); /* more than the list has room for */
	assert_masquerades(published, "-65535 } masquerade to :20001-31999");
}

/* -- changes ---------------------------------------------------------------------------------------- */
static void others_change_rules(void **state)
{
	const int fd = firewall_watch();

	(void)state;
	assert_true(fd >= 0);
	assert_false(firewall_heard(fd));
	stand((struct firewall_want){.tasks = true});
	assert_true(firewall_heard(fd));
	assert_false(firewall_heard(fd)); /* all is read */
	/* Elements come and go with tasks. */
	firewall_sets_outgoing(&sets, at(5));
	assert_int_equal(firewall_sets_add(&sets), 0);
	assert_int_equal(firewall_sets_remove(&sets), 0);
	assert_false(firewall_heard(fd));
	shell("nft flush ruleset");
	assert_true(firewall_heard(fd));
	close(fd);
}

static void a_kernel_without_it(void **state)
{
	(void)state;
	assert_true(firewall_is_missing(-EPROTONOSUPPORT) && firewall_is_missing(-EOPNOTSUPP) &&
		    firewall_is_missing(-EINVAL));
	assert_false(firewall_is_missing(0) || firewall_is_missing(-EPERM));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_teardown(name, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(sets_come_before_rules), CASE(rules_that_are_gone),
	    CASE(chains_of_others),       CASE(strangers),
	    CASE(tunnels_of_a_cluster),   CASE(others_change_rules),
	    CASE(a_kernel_without_it),    CASE(masquerade_avoids_published_ports),
	    CASE(ipv6_table),
	};

	alone_enter();
	return cmocka_run_group_tests_name("firewall", tests, NULL, NULL);
}
