/* SPDX-License-Identifier: BSD-2-Clause */
/* Tasks' port 53 and its names outlive the daemon, and a look from outside shows them: dns_port.c,
 * dns_names.c, overlay_view.c. */
#include "tests/unit/bpf/dns_task.h"

#include <bpf/bpf.h>
#include <errno.h>
#include <poll.h>

#include "dataplane/kernel/load/pins.h"
#include "dataplane/overlay_view.h"
#include "tests/unit/refusal.h"

static const struct in_addr addresses[2] = {{0x0100000a}, {0x0200000a}}; /* 10.0.0.1, .2 */

static bool is_answered(const char *text)
{
	const struct message question = message(0, text, A, 0, false);
	struct pollfd who[] = {{.fd = asker, .events = POLLIN}, {.fd = agent, .events = POLLIN}};
	struct message got;

	assert_int_equal(send(asker, question.bytes, question.size, 0), question.size);
	assert_int_equal(poll(who, 2, 10000), 1);
	got = heard_by(who[0].revents ? asker : agent);
	return got.bytes[7] == 1;
}

static void reopen(void)
{
	dp_dns_close(dns);
	assert_int_equal(dp_dns_open(NULL, &dns, &error), 0);
}

static void names_are_answered_while_no_daemon_runs(void **state)
{
	uint64_t again;

	(void)state;
	name(101, "web", addresses, 1);
	dp_dns_close(dns);
	assert_true(is_answered("web"));
	assert_int_equal(dp_dns_open(NULL, &dns, &error), 0);
	assert_true(is_answered("web"));
	/* The next daemon finds the task by its namespace: no second entry, and another port. */
	assert_int_equal(dp_dns_add(dns, &task, &again, &error), 0);
	assert_true(again == cookie);
	assert_true(is_answered("web"));
}

static bool stays(void *context, uint32_t vni, const char *text)
{
	char *seen = context;

	snprintf(seen + strlen(seen), 100, "%u %s\n", vni, text);
	return vni == 101 && !strcmp(text, "api.v1");
}

/* Also an earlier daemon's. */
static void names_that_nobody_wants_any_more_go(void **state)
{
	char seen[1000] = "";

	(void)state;
	name(101, "web", addresses, 1);
	name(101, "api.v1", addresses, 1);
	name(103, "api.v1", addresses, 1);
	reopen();
	dp_dns_keep_names(dns, stays, seen);
	assert_non_null(strstr(seen, "101 web\n"));
	assert_non_null(strstr(seen, "101 api.v1\n"));
	assert_non_null(strstr(seen, "103 api.v1\n"));
	assert_int_equal(strlen(seen), strlen("101 web\n101 api.v1\n103 api.v1\n"));
	assert_true(is_answered("api.v1"));
	assert_false(is_answered("web"));
	dp_dns_keep_names(dns, stays, seen);
	assert_true(is_answered("api.v1"));
}

/* Whose namespace is gone, or has others' port 53 again. */
static void a_task_that_is_removed_is_left_alone(void **state)
{
	const struct message question = message(0, "web", A, 0, false);
	char byte;

	(void)state;
	name(101, "web", addresses, 1);
	dp_dns_remove(dns, cookie + 1); /* nobody's */
	assert_true(is_answered("web"));
	dp_dns_remove(dns, cookie);
	assert_int_equal(send(asker, question.bytes, question.size, 0), question.size);
	assert_int_equal(recv(asker, &byte, 1, 0), -1);
	assert_int_equal(errno, ECONNREFUSED); /* nobody listens at port 53 */
	assert_int_equal(dp_dns_add(dns, &task, &cookie, &error), 0);
	assert_true(is_answered("web"));
}

/* Each has a number of its own, the lowest that is free. */
static void tasks_do_not_share_a_number(void **state)
{
	const int back = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	static const uint32_t other_network[] = {102};
	const struct dp_dns_task other = {AGENT, other_network, 1};
	uint32_t vnis[OVERLAY_VIEW_NETWORKS];
	struct overlay_view *view;
	uint64_t cookies[3];

	(void)state;
	for (int i = 0; i < 3; i++) {
		assert_int_equal(unshare(CLONE_NEWNET), 0);
		if (i == 2) /* its number is free again */
			dp_dns_remove(dns, cookies[0]);
		assert_int_equal(dp_dns_add(dns, &other, &cookies[i], &error), 0);
	}
	assert_int_equal(setns(back, CLONE_NEWNET), 0);
	close(back);
	reopen();
	assert_int_equal(overlay_view_open(NULL, &view, &error), 0);
	assert_int_equal(overlay_view_asker(view, cookie, vnis), 2);
	assert_true(vnis[0] == 101 && vnis[1] == 103);
	assert_int_equal(overlay_view_asker(view, cookies[0], vnis), 0);
	for (int i = 1; i < 3; i++) {
		assert_int_equal(overlay_view_asker(view, cookies[i], vnis), 1);
		assert_int_equal(vnis[0], 102);
		dp_dns_remove(dns, cookies[i]);
		assert_int_equal(overlay_view_asker(view, cookies[i], vnis), 0);
	}
	overlay_view_close(view);
	name(101, "web", addresses, 1);
	assert_true(is_answered("web"));
}

static int take_name(void *context, const struct dp_name *found)
{
	char *seen = context;

	snprintf(seen + strlen(seen), 100, "%u %s %u%s\n", found->vni, found->name,
		 found->address_count, found->addresses ? "" : " too many");
	if (found->addresses)
		assert_memory_equal(found->addresses, addresses,
				    found->address_count * sizeof(addresses[0]));
	return !strcmp(found->name, "stop") ? 7 : 0;
}

static void a_look_from_outside_shows_the_names(void **state)
{
	struct in_addr many[17] = {{1}};
	struct overlay_view *view;
	char seen[1000] = "";

	(void)state;
	name(101, "one.two.three", addresses, 2);
	name(103, "many", many, 17);
	assert_int_equal(overlay_view_open(NULL, &view, &error), 0);
	assert_int_equal(overlay_view_names(view, take_name, seen), 0);
	assert_non_null(strstr(seen, "101 one.two.three 2\n"));
	assert_non_null(strstr(seen, "103 many 17 too many\n"));
	dp_dns_remove_name(dns, 101, "one.two.three");
	dp_dns_remove_name(dns, 103, "many");
	name(101, "stop", addresses, 1);
	assert_int_equal(overlay_view_names(view, take_name, seen), 7);
	overlay_view_close(view);
}

/* An older release's, of another layout. */
static void tables_of_another_version_are_made_anew(void **state)
{
	int map;

	(void)state;
	dp_dns_close(dns);
	dp_dns_detach(DP_PIN_DIR);
	assert_int_equal(dp_dns_read_counters(DP_PIN_DIR).addresses, 0);
	assert_int_equal(pins_make_folder(DP_PIN_DIR, "dns", &error), 0);
	map = bpf_map_create(BPF_MAP_TYPE_HASH, "fl_dns_names", 4, 4, 16,
			     &(struct bpf_map_create_opts){.sz = sizeof(struct bpf_map_create_opts),
							   .map_flags = BPF_F_NO_PREALLOC});
	assert_int_equal(bpf_obj_pin(map, DP_PIN_DIR "/dns/fl_dns_names"), 0);
	close(map);
	assert_int_equal(dp_dns_open(NULL, &dns, &error), 0);
	assert_int_equal(dp_dns_add(dns, &task, &cookie, &error), 0);
	name(101, "web", addresses, 1);
	assert_true(is_answered("web"));
	assert_int_equal(dp_dns_read_counters(DP_PIN_DIR).addresses, 1);
}

static int add_again(void)
{
	return dp_dns_add(dns, &task, &cookie, &error);
}

static const char *answers_after_another_try(int err)
{
	if (err != -refusal_errno())
		return "the caller is not told the kernel's reason";
	return !add_again() && is_answered("web") ? NULL : "the task gets no answer";
}

static void what_the_kernel_refuses_is_told(void **state)
{
	struct dp_dns *other;

	(void)state;
	assert_int_equal(dp_dns_open("/proc/fairlead", &other, &error), -ENODEV);
	name(101, "web", addresses, 1);
	refuse_each_call(&(struct trial){NULL, add_again, answers_after_another_try});
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, end)
	const struct CMUnitTest tests[] = {
	    TEST(names_are_answered_while_no_daemon_runs),
	    TEST(names_that_nobody_wants_any_more_go),
	    TEST(a_task_that_is_removed_is_left_alone),
	    TEST(tasks_do_not_share_a_number),
	    TEST(a_look_from_outside_shows_the_names),
	    TEST(tables_of_another_version_are_made_anew),
	    TEST(what_the_kernel_refuses_is_told),
	};

	if (!make_task()) {
		printf("1..0 # SKIP bpf() and network namespaces need root\n");
		return 77;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
