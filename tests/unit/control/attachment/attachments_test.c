/* SPDX-License-Identifier: BSD-2-Clause */
/* The node's end: what a leader is told, and what a container's owner hears. */
#include "control/attachment/attachments.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static uv_loop_t loop;
static struct attachments *all;

/* "1:box@app 2:db@app=10.0.1.2!": what the leader was told last; !: it was answered. */
static char told[512];
static char line[512];

static void changed(void *context, const Fl__NodeAttachments *list)
{
	(void)context;
	told[0] = '\0';
	for (size_t i = 0; i < list->n_wishes; i++) {
		const Fl__AttachmentWish *wish = list->wishes[i];
		const size_t length = strlen(told);

		snprintf(told + length, sizeof(told) - length, "%s%u:%s@%s%s%s%s", i ? " " : "",
			 (unsigned int)wish->number, wish->name, wish->network,
			 wish->address ? "=" : "", wish->address ? wish->address : "",
			 wish->answered ? "!" : "");
	}
}

static void said(void *context, const char *text)
{
	(void)context;
	snprintf(line, sizeof(line), "%s", text);
}

static int setup(void **state)
{
	const struct attachments_options options = {
	    .loop = &loop, .changed = changed, .said = said};

	(void)state;
	told[0] = line[0] = '\0';
	if (uv_loop_init(&loop) || attachments_new(&options, &all))
		return -1;
	attachments_set_leader(all, ATTACHMENTS_LEADER);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	attachments_free(all);
	uv_run(&loop, UV_RUN_DEFAULT);
	return uv_loop_close(&loop);
}

/* A container, and what it was answered. */
struct box {
	struct attachment *attachment;
	int code; /* 1: nothing yet */
	char text[512];
};

static void answered(void *context, const Fl__NetworkAttachment *given, const struct error *error)
{
	struct box *box = context;

	assert_int_equal(box->code, 1);
	box->code = error ? error->code : 0;
	snprintf(box->text, sizeof(box->text), "%s", error ? error->message : given->addresses[0]);
	if (error)
		box->attachment = NULL;
}

static void open_box(struct box *box, const char *name, const char *address)
{
	const struct attachment_wish wish = {
	    .network = "app", .id = name, .container_id = name, .name = name, .address = address};

	*box = (struct box){.code = 1};
	assert_int_equal(attachment_open(all, &wish, answered, box, &box->attachment), 0);
	assert_int_equal(box->code, 1); /* out of the loop, not out of the call */
}

static void give(uint64_t number, const char *address)
{
	Fl__NetworkAttachment given = FL__NETWORK_ATTACHMENT__INIT;
	Fl__AttachmentAnswer answer = FL__ATTACHMENT_ANSWER__INIT;
	char *addresses[] = {(char *)(uintptr_t)address};

	given.network_id = (char *)(uintptr_t) "appid";
	given.addresses = addresses;
	given.n_addresses = 1;
	answer.number = number;
	answer.attachment = &given;
	attachments_take(all, &answer);
}

static void refuse(uint64_t number, int code, const char *why)
{
	Fl__AttachmentAnswer answer = FL__ATTACHMENT_ANSWER__INIT;
	Fl__Refusal refusal = FL__REFUSAL__INIT;

	refusal.code = code;
	refusal.message = (char *)(uintptr_t)why;
	answer.number = number;
	answer.refusal = &refusal;
	attachments_take(all, &answer);
}

static void turn(void)
{
	uv_run(&loop, UV_RUN_NOWAIT);
}

static void test_given_and_given_back(void **state)
{
	struct box a, b;

	(void)state;
	attachments_ready(all);
	open_box(&a, "a", NULL);
	open_box(&b, "b", "10.0.1.9");
	turn();
	assert_string_equal(told, "1:a@app 2:b@app=10.0.1.9");
	give(1, "10.0.1.2/24");
	give(7, "10.0.1.3/24"); /* of one that was closed meanwhile */
	assert_string_equal(a.text, "10.0.1.2/24");
	/* It asks for what it has, should the next leader not know. */
	assert_string_equal(told, "1:a@appid=10.0.1.2! 2:b@app=10.0.1.9");
	refuse(2, -EINVAL, "Address already in use");
	assert_int_equal(b.code, -EINVAL);
	assert_string_equal(b.text, "Address already in use");
	assert_string_equal(told, "1:a@appid=10.0.1.2!");
	assert_int_equal(attachment_rename(a.attachment, "c"), 0);
	assert_string_equal(told, "1:c@appid=10.0.1.2!");
	attachment_close(a.attachment);
	assert_string_equal(told, "");
}

/* After a restart nobody is to lose its place because its name comes late. */
static void test_nothing_is_told_before_all_are_known(void **state)
{
	struct box a, b;

	(void)state;
	open_box(&a, "a", "10.0.1.2");
	open_box(&b, "b", "10.0.1.3");
	turn();
	assert_string_equal(told, "");
	attachments_ready(all);
	assert_string_equal(told, "1:a@app=10.0.1.2 2:b@app=10.0.1.3");
	attachment_close(a.attachment);
	attachment_close(b.attachment);
}

static void test_who_cannot_answer(void **state)
{
	struct box a;

	(void)state;
	attachments_ready(all);
	attachments_set_leader(all, ATTACHMENTS_OLD_LEADER);
	open_box(&a, "a", NULL);
	turn();
	assert_int_equal(a.code, -EOPNOTSUPP);
	assert_non_null(strstr(a.text, "the swarm's leader runs an older release"));
	attachments_set_leader(all, ATTACHMENTS_NO_SWARM);
	open_box(&a, "a", NULL);
	turn();
	assert_int_equal(a.code, -ENOENT);
	assert_string_equal(a.text, "network app not found");
	assert_string_equal(told, "");
	/* A leader may be there in a moment. */
	attachments_set_leader(all, ATTACHMENTS_NO_LEADER);
	open_box(&a, "a", NULL);
	turn();
	assert_int_equal(a.code, 1);
	attachments_set_leader(all, ATTACHMENTS_LEADER);
	turn();
	give(3, "10.0.1.2/24");
	assert_int_equal(a.code, 0);
	/* It runs, and goes on. */
	assert_null(attachment_lost(a.attachment));
	attachment_set_runs(a.attachment, true);
	refuse(3, -ENOENT, "network appid not found");
	assert_int_equal(a.code, 0);
	assert_string_equal(attachment_lost(a.attachment), "network appid not found");
	assert_string_equal(line, "warning: container a is on its network no more: network appid not found");
	attachments_set_leader(all, ATTACHMENTS_NO_SWARM);
	assert_string_equal(attachment_lost(a.attachment), "this node has left the swarm");
	attachment_close(a.attachment);
}

/* It runs on after the daemon's restart, and needs nobody for that. */
static void test_one_that_has_its_place(void **state)
{
	const struct attachment_wish wish = {.network = "appid",
					     .id = "a",
					     .container_id = "a",
					     .name = "a",
					     .address = "10.0.1.2",
					     .has_address = true};
	struct attachment *attachment;

	(void)state;
	attachments_set_leader(all, ATTACHMENTS_NO_LEADER);
	assert_int_equal(attachment_open(all, &wish, NULL, NULL, &attachment), 0);
	attachments_ready(all);
	attachments_set_leader(all, ATTACHMENTS_OLD_LEADER);
	turn();
	assert_string_equal(told, "1:a@appid=10.0.1.2!");
	assert_null(attachment_lost(attachment));
	refuse(1, -EINVAL, "Address already in use");
	assert_string_equal(attachment_lost(attachment), "Address already in use");
	/* Another leader may know better. */
	attachments_set_leader(all, ATTACHMENTS_LEADER);
	assert_null(attachment_lost(attachment));
	attachment_close(attachment);
}

static void test_its_end(void **state)
{
	struct box a;

	(void)state;
	attachments_ready(all);
	open_box(&a, "a", NULL);
	attachments_free(all);
	uv_run(&loop, UV_RUN_DEFAULT);
	assert_string_equal(told, "1:a@app"); /* the container goes on */
	attachment_close(a.attachment);
	assert_int_equal(a.code, 1);
	assert_int_equal(attachments_new(&(struct attachments_options){.loop = &loop}, &all), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(test_given_and_given_back),
	    TEST(test_nothing_is_told_before_all_are_known),
	    TEST(test_who_cannot_answer),
	    TEST(test_one_that_has_its_place),
	    TEST(test_its_end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
