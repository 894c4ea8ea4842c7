// SPDX-License-Identifier: BSD-2-Clause
/* What the history keeps, shows and costs. */
#include <time.h>

#include "control/api/redact.h"
#include "tests/unit/agent/engine/balancer/bed.h"

static json_t *web(int target, json_t *backends)
{
	return json_pack("{s[{ss s[{si si}] so*}]}", "services", "name", "web", "ports", "published", 8000, "target", target,
			 "backends", backends);
}

static void add(struct bed *bed, const char *service, const char *server)
{
	bed_do(bed, change_put_server, (struct change){.body = json_object(), .service = service, .server = server});
}

static void assert_export(const struct bed *bed, json_t *expected)
{
	AUTO_JSON json_t *is = bed_export(bed);
	AUTO_FREE char *text = json_dumps(is, 0);

	if (!json_equal(is, expected))
		fail_msg("the export is %s", text);
	json_decref(expected);
}

static void registrations_push_no_apply_out(void **state)
{
	struct bed *bed = *state;
	AUTO_JSON json_t *listed = NULL, *all = NULL;

	bed_apply(bed, web(80, json_pack("[{ss} {ss}]", "address", "10.0.0.9", "address", "10.0.0.1")), false);
	bed_apply(bed, web(81, json_array()), false);
	for (int i = 0; i < 200; i++) {
		const char *server = i ? "10.0.0.7" : "10.0.0.1";

		add(bed, "web", server);
		bed_do(bed, change_remove_server, (struct change){.service = "web", .server = server});
	}
	listed = record_list(store_now(bed->store), false);
	all = record_list(store_now(bed->store), true);
	assert_int_equal(json_array_size(listed), HISTORY_LISTED);
	assert_int_equal(json_array_size(all), HISTORY_LISTED + 2);
	bed_do(bed, change_undo_last, (struct change){0});
	assert_export(bed, web(80, json_pack("[{ss}]", "address", "10.0.0.9")));
}

static void repeated_registration_is_no_change_but_counts(void **state)
{
	struct bed *bed = *state;
	uint64_t version;

	bed_apply(bed, web(80, NULL), false);
	bed_apply(bed, web(81, json_pack("[{ss}]", "address", "10.0.0.1")), false);
	add(bed, "web", "10.0.0.1");
	version = ((const Fl__Volume *)store_get(store_now(bed->store), STORE_VOLUME, "history"))->version;
	add(bed, "web", "10.0.0.1");
	assert_int_equal(((const Fl__Volume *)store_get(store_now(bed->store), STORE_VOLUME, "history"))->version, version);
	assert_int_equal(bed_head(bed)->last, 2);
	bed_do(bed, change_undo_last, (struct change){0});
	assert_export(bed, web(80, json_pack("[{ss}]", "address", "10.0.0.1")));
}

static void callers_words_keep_printable_utf8(void **state)
{
	const char *name = "J\u00f6rg\xe2\x80\xae\x1b\xff\xc0\xaf.json"; /* an override of direction, ESC, and no UTF-8 */
	struct bed *bed = *state;
	AUTO_JSON json_t *listed = NULL;

	bed_do(bed, change_apply, (struct change){.body = web(80, NULL), .file_name = name});
	listed = record_list(store_now(bed->store), false);
	assert_string_equal(json_text(json_array_get(listed, 0), "command"), "apply -f J\u00f6rg\?\?\?\?\?.json");
}

static void order_of_servers_returns(void **state)
{
	struct bed *bed = *state;
	AUTO_JSON json_t *first = web(80, json_pack("[{ss} {ss}]", "address", "10.0.0.9", "address", "10.0.0.1"));

	bed_apply(bed, json_incref(first), false);
	bed_apply(bed, web(80, json_pack("[{ss} {ss}]", "address", "10.0.0.1", "address", "10.0.0.9")), false);
	bed_do(bed, change_undo_last, (struct change){0});
	assert_export(bed, json_incref(first));
}

static void old_applies_are_out_of_reach(void **state)
{
	struct bed *bed = *state;

	for (int i = 1; i <= 60; i++)
		bed_apply(bed, web(i, json_array()), false);
	assert_int_equal(bed_change(bed, change_return, (struct change){.target = 9}), -ENOENT);
	assert_non_null(strstr(bed->error.message, "the earliest to return to is 10"));
	bed_do(bed, change_return, (struct change){.target = 10});
	assert_export(bed, web(10, json_array()));
}

static json_t *one_server(const char *service, const char *host, int port)
{
	return json_pack("{s[{ss s[{si si}] s[{ss so*}]}]}", "services", "name", service, "ports", "published", 8000, "target", 80,
			 "backends", "address", host, "port", port ? json_integer(port) : NULL);
}

static void drain(struct bed *bed, const char *service, const char *server)
{
	AUTO_JSON json_t *no_rows = json_array();
	json_t *body = json_pack("{ss}", "state", "drain");

	bed_do(bed, change_override, (struct change){.body = body, .service = service, .server = server, .servers = no_rows});
}

static void deny(struct bed *bed, const char *service, const char *client)
{
	bed_do(bed, change_deny, (struct change){.body = json_pack("{s[s]}", "add", client), .service = service});
}

static void assert_warning(const struct bed *bed, const char *words)
{
	if (!strstr(bed->warnings, words))
		fail_msg("the warnings are %s", bed->warnings);
}

static void what_is_not_carried_over_is_named(void **state)
{
	struct bed *bed = *state;

	bed_apply(bed, one_server("web", "10.0.0.1", 0), false);
	bed_apply(bed, one_server("www", "10.0.0.1", 0), true);
	add(bed, "www", "10.0.0.2");
	drain(bed, "www", "10.0.0.2");
	drain(bed, NULL, "10.0.0.1");
	deny(bed, "www", "192.0.2.1");
	deny(bed, NULL, "192.0.2.2");
	bed_do(bed, change_undo_last, (struct change){0});
	assert_warning(bed, "`server add www 10.0.0.2` is not carried over");
	assert_warning(bed, "`drain www 10.0.0.2` is not carried over");
	assert_warning(bed, "`deny www 192.0.2.1` is not carried over");
	assert_warning(bed, "removes service www, which change 2 has created; to bring it back: fairlead rollback 7");
	assert_null(strstr(bed->warnings, "10.0.0.1"));
	assert_null(strstr(bed->warnings, "192.0.2.2"));

	bed_apply(bed, one_server("web", "10.0.0.1", 81), false);
	drain(bed, "web", "10.0.0.1:81");
	bed_do(bed, change_remove_server, (struct change){.service = "web", .server = "10.0.0.1:81"});
	bed_do(bed, change_undo_last, (struct change){0});
	assert_warning(bed, "`server rm web 10.0.0.1:81` is not carried over");
}

static void drain_holds_for_a_name_that_returns(void **state)
{
	struct bed *bed = *state;

	bed_apply(bed, one_server("web", "web.example", 8080), false);
	bed_apply(bed, one_server("web", "10.0.0.1", 81), false);
	drain(bed, "web", "10.0.0.1");
	bed_do(bed, change_undo_last, (struct change){0});
	assert_non_null(strstr(service_named(store_now(bed->store), "web")->server_overrides, "web 10.0.0.1 8080 state - drain\n"));
}

static void rollback_after_a_failed_verify_changes_nothing(void **state)
{
	struct bed *bed = *state;

	for (int target = 79; target <= 81; target++)
		bed_apply(bed, web(target, json_array()), false);
	bed_do(bed, change_take_back, (struct change){.target = 3});
	deny(bed, NULL, "192.0.2.1");
	assert_int_equal(bed_change(bed, change_undo_last, (struct change){0}), -EALREADY);
	assert_string_equal(bed->error.message, "change 3 is already undone; to go further back: fairlead rollback 1");
	bed_apply(bed, web(82, json_array()), false);
	bed_do(bed, change_undo_last, (struct change){0});
}

static void later_change_is_named(void **state)
{
	struct bed *bed = *state;
	struct error error;

	bed_apply(bed, web(80, NULL), false);
	bed_apply(bed, web(81, NULL), false);
	add(bed, "web", "10.0.0.1");
	assert_int_equal(change_check_in_force(&(struct change){.view = store_now(bed->store)}, 2, &error), 0);
	bed_do(bed, change_undo_last, (struct change){0});
	assert_int_equal(change_check_in_force(&(struct change){.view = store_now(bed->store)}, 2, &error), -EBUSY);
	assert_non_null(strstr(error.message, "change 4 (rollback of 2, by tester)"));
}

static void intents_are_bounded(void **state)
{
	struct bed *bed = *state;
	struct history history;
	size_t bytes = 0;

	bed_apply(bed, web(80, NULL), false);
	for (int round = 0; round < 4; round++) {
		AUTO_JSON json_t *clients = json_array();

		for (int i = 0; i < 3000; i++)
			json_array_append_new(clients, json_sprintf("10.%d.%d.%d", round, i / 100, i % 100 * 2));
		bed_do(bed, change_deny, (struct change){.body = json_pack("{sO}", "add", clients)});
		bed_do(bed, change_deny, (struct change){.body = json_pack("{sO}", "remove", clients)});
	}
	history = history_of(store_now(bed->store));
	for (size_t i = 0; i < history.intent_count; i++) {
		assert_non_null(strstr(history.intents[i], "=false"));
		bytes += strlen(history.intents[i]);
	}
	assert_in_range(bytes, HISTORY_INTENTS_BYTES_MAX - 100, HISTORY_INTENTS_BYTES_MAX);
	assert_string_equal(history.intents[history.intent_count - 1], "9 deny * 10.3.29.198=false");
}

static void reader_sees_no_secret(void **state)
{
	static const char *const checks[] = {
	    "{\"type\": \"http\", \"headers\": {\"Authorization\": \"sesame\"}, \"path\": \"/up?token=sesame\"}",
	    "{\"type\": \"tcp\", \"send\": \"AUTH sesame\", \"notify_up\": [\"/bin/tell\", \"sesame\"]}",
	    "{\"type\": \"tcp\", \"send\": \"AUTH sesame2\", \"notify_up\": [\"/bin/tell\", \"sesame\"]}",
	    "{\"type\": \"tcp\", \"also\": [{\"type\": \"command\", \"command\": [\"/bin/ask\", \"sesame\"]}]}",
	};
	struct bed *bed = *state;
	AUTO_JSON json_t *list = NULL, *shown = NULL;
	AUTO_FREE char *text = NULL;

	bed_apply(bed, web(80, json_pack("[{ss}]", "address", "10.0.0.1")), false);
	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
		json_t *check = json_loads(checks[i], 0, NULL);
		json_t *file = web(80, json_pack("[{ss sO}]", "address", "10.0.0.1", "check", check));

		json_object_set_new(json_array_get(json_object_get(file, "services"), 0), "check", check);
		bed_apply(bed, file, false);
	}
	list = record_list(store_now(bed->store), true);
	shown = api_redact_mesh(list);
	text = json_dumps(shown, 0);
	assert_null(strstr(text, "sesame"));
	for (size_t i = 1; i < 5; i++)
		assert_int_equal(json_array_size(json_object_get(json_array_get(shown, i), "changes")), 2);
}

/* Ten services, with addresses and weights that compress badly. */
static json_t *ten_thousand_servers(unsigned int *random)
{
	json_t *services = json_array();

	for (int s = 0; s < 10; s++) {
		json_t *backends = json_array();

		for (int i = 0; i < 1000; i++)
			json_array_append_new(backends, json_pack("{so si}", "address",
								  json_sprintf("10.%d.%d.%d", rand_r(random) % 256, i / 4,
									       1 + i % 4 * 60 + rand_r(random) % 60),
								  "weight", 1 + rand_r(random) % 1000));
		json_array_append_new(services, json_pack("{so s[{si}] so}", "name", json_sprintf("web%d", s), "ports", "published",
							  8000 + s, "backends", backends));
	}
	return json_pack("{so}", "services", services);
}

static size_t history_bytes(const struct bed *bed)
{
	struct store_iterator objects;
	const Fl__Volume *object;
	size_t bytes = 0;

	store_iterate(store_now(bed->store), STORE_VOLUME, &objects);
	while ((object = store_next(&objects)))
		bytes += fl__volume__get_packed_size(object);
	return bytes;
}

static double cpu_ms(void)
{
	return (double)clock() * 1000 / CLOCKS_PER_SEC;
}

/* Each apply replaces all servers, until the history drops one for its size. */
static void size_is_bounded_at_ten_thousand_servers(void **state)
{
	enum { LINES_BYTES = HISTORY_KEPT_MAX * (HISTORY_LINES_MAX + 3) * HISTORY_LINE_BYTES_MAX };
	struct bed *bed = *state;
	AUTO_JSON json_t *before = NULL;
	unsigned int random = 1;
	double began_ms;

	while (!bed_head(bed)->earliest) {
		json_decref(before);
		before = bed_export(bed);
		bed_apply(bed, ten_thousand_servers(&random), false);
		assert_in_range(history_bytes(bed), 1, HISTORY_UNDOS_BYTES_MAX + LINES_BYTES);
	}
	print_message("%zu applies of 10,000 new servers take %zu bytes\n", history_of(store_now(bed->store)).count,
		      history_bytes(bed));
	began_ms = cpu_ms();
	bed_do(bed, change_undo_last, (struct change){0});
	print_message("a rollback is planned in %.0f ms\n", cpu_ms() - began_ms);
	assert_export(bed, json_incref(before));
	began_ms = cpu_ms();
	add(bed, "web0", "192.0.2.1");
	print_message("a server is added in %.0f ms\n", cpu_ms() - began_ms);
}

static void marks_are_bounded(void **state)
{
	struct bed *bed = *state;

	bed_apply(bed, web(80, NULL), false);
	for (uint64_t round = 0; round < 3; round++) {
		struct transaction *transaction = transaction_new(1, true);
		struct history_draft draft = {.marks = calloc(HISTORY_MARKS_MAX, sizeof(uint64_t))};
		uint64_t number;

		while (draft.mark_count < HISTORY_MARKS_MAX / 2) {
			draft.marks[draft.mark_count] = round << 32 | draft.mark_count;
			draft.mark_count++;
		}
		assert_int_equal(history_append(store_now(bed->store), &draft, transaction, &number), 0);
		bed_commit(bed, transaction);
		transaction_free(transaction);
		history_draft_clear(&draft);
	}
	assert_int_equal(bed_head(bed)->n_marks, HISTORY_MARKS_MAX);
	assert_int_equal(bed_head(bed)->marks[0], UINT64_C(1) << 32);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, bed_open, bed_close)
	const struct CMUnitTest tests[] = {
	    TEST(registrations_push_no_apply_out),
	    TEST(repeated_registration_is_no_change_but_counts),
	    TEST(callers_words_keep_printable_utf8),
	    TEST(order_of_servers_returns),
	    TEST(old_applies_are_out_of_reach),
	    TEST(what_is_not_carried_over_is_named),
	    TEST(drain_holds_for_a_name_that_returns),
	    TEST(rollback_after_a_failed_verify_changes_nothing),
	    TEST(later_change_is_named),
	    TEST(intents_are_bounded),
	    TEST(reader_sees_no_secret),
	    TEST(marks_are_bounded),
	    TEST(size_is_bounded_at_ten_thousand_servers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
