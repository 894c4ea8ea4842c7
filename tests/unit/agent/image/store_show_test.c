/* SPDX-License-Identifier: BSD-2-Clause */
/* Images as the Engine API shows them. */
#include "tests/unit/agent/image/archives.h"

#include <time.h>

static const char *text_of(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key));
}

static json_int_t number_of(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

static void listed(void **state)
{
	json_t *list = image_store_list(store), *times = image_store_times(store);
	const json_t *image = json_array_get(list, 0);
	const time_t now = time(NULL);

	(void)state;
	assert_int_equal(json_array_size(list), 1);
	assert_string_equal(text_of(image, "Id"), web.text);
	assert_int_equal(json_array_size(json_object_get(image, "RepoTags")), 2);
	assert_string_equal(
	    json_string_value(json_array_get(json_object_get(image, "RepoTags"), 0)), "web:1");
	assert_int_equal(json_array_size(json_object_get(image, "RepoDigests")), 0);
	assert_in_range(number_of(image, "Created"), now - 600, now + 1); /* time() lags a tick */
	assert_int_equal(number_of(times, web.text) / 1000000000, number_of(image, "Created"));
	assert_true(number_of(image, "Size") > 0);
	assert_int_equal(number_of(image, "SharedSize"), -1);
	json_decref(list);
	json_decref(times);
}

static void inspected(void **state)
{
	const struct platform host = platform_of_host();
	static const char *const names[] = {"web:1", "web:2", "docker.io/library/web:1"};
	json_t *image = NULL;
	char beginning[13];

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(image_store_inspect(store, names[i], &image, &error), 0);
		assert_string_equal(text_of(image, "Id"), web.text);
		json_decref(image);
	}
	snprintf(beginning, sizeof(beginning), "%s", digest_hex(&web));
	assert_int_equal(image_store_inspect(store, beginning, &image, &error), 0);
	assert_string_equal(text_of(image, "Architecture"), host.architecture);
	assert_string_equal(text_of(image, "Os"), "linux");
	assert_string_equal(text_of(image, "Comment"), "Imported from -");
	assert_string_equal(text_of(json_object_get(image, "RootFS"), "Type"), "layers");
	assert_int_equal(
	    json_array_size(json_object_get(json_object_get(image, "RootFS"), "Layers")), 1);
	/* What the image says, and what dockerd gives besides. */
	assert_string_equal(json_string_value(json_array_get(
				json_object_get(json_object_get(image, "Config"), "Cmd"), 0)),
			    "true");
	assert_true(json_is_null(json_object_get(json_object_get(image, "Config"), "Env")));
	assert_true(json_is_false(json_object_get(json_object_get(image, "Config"), "Tty")));
	assert_string_equal(text_of(json_object_get(image, "Config"), "User"), "");
	json_decref(image);
	assert_int_equal(image_store_inspect(store, "web", &image, &error), -ENOENT);
	assert_string_equal(error.message, "No such image: web:latest");
}

static void how_it_was_made(void **state)
{
	json_t *steps = NULL;
	const json_t *step;

	(void)state;
	assert_int_equal(image_store_history(store, "web:1", &steps, &error), 0);
	assert_int_equal(json_array_size(steps), 1);
	step = json_array_get(steps, 0);
	assert_string_equal(text_of(step, "Id"), web.text);
	assert_string_equal(text_of(step, "Comment"), "Imported from -");
	assert_true(number_of(step, "Size") > 0);
	assert_int_equal(json_array_size(json_object_get(step, "Tags")), 2);
	json_decref(steps);
	assert_int_equal(image_store_history(store, "nothing", &steps, &error), -ENOENT);
}

static void what_images_take(void **state)
{
	json_t *usage = image_store_disk_usage(store), *run = json_pack("{s:[s]}", "Cmd", "false");
	const json_int_t size = number_of(usage, "LayersSize");
	struct digest other;

	(void)state;
	assert_true(size > 0);
	assert_int_equal(
	    number_of(json_array_get(json_object_get(usage, "Images"), 0), "SharedSize"), 0);
	json_decref(usage);
	import("layer.tar", "db:1", run, &other);
	json_decref(run);
	usage = image_store_disk_usage(store);
	assert_int_equal(number_of(usage, "LayersSize"), size); /* they share it */
	for (size_t i = 0; i < 2; i++)
		assert_int_equal(
		    number_of(json_array_get(json_object_get(usage, "Images"), i), "SharedSize"),
		    size);
	json_decref(usage);
}

/* The next daemon finds them. */
static void kept(void **state)
{
	json_t *list;

	(void)state;
	open_store("images");
	list = image_store_list(store);
	assert_int_equal(json_array_size(json_object_get(json_array_get(list, 0), "RepoTags")), 2);
	json_decref(list);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
	    CASE(listed),           CASE(inspected), CASE(how_it_was_made),
	    CASE(what_images_take), CASE(kept),
	};

	return cmocka_run_group_tests_name("store_show", tests, NULL, NULL);
}
