/* SPDX-License-Identifier: BSD-2-Clause */
/* Images for tasks: whether a registry is asked, for whom, and which image is taken then. */
#include "tests/unit/agent/worker/bed.h"

#include <stdio.h>

#include "agent/image/platform.h"

#define DIGEST "sha256:1111111111111111111111111111111111111111111111111111111111111111"
#define OTHER  "sha256:2222222222222222222222222222222222222222222222222222222222222222"

static char *text(const char *from)
{
	return (char *)(uintptr_t)from;
}

static struct task *want(const char *id, const char *image)
{
	struct task *task;

	bed.order.container.image = text(image);
	task = bed_task(id);
	bed_run();
	return task;
}

static void here(const char *name, const char *digests)
{
	const struct platform host = platform_of_host();
	static char json[512];

	snprintf(json, sizeof(json),
		 "{\"Os\": \"%s\", \"Architecture\": \"%s\", \"RepoDigests\": [%s]}", host.os,
		 host.architecture, digests);
	bed.images[0][0] = name;
	bed.images[0][1] = json;
}

static bool asks(const char *image, const char *what)
{
	bool asked;

	bed_forget();
	want("t", image);
	asked = bed_has(what);
	if (bed.worker.fetches)
		bed_pulled(-ECANCELED, "");
	task_find(&bed.worker, "t")->removed = true;
	task_push(task_find(&bed.worker, "t"));
	bed_run();
	if (bed.worker.first) { /* it runs */
		bed_exit(bed.worker.first->container, 0);
		bed_run();
	}
	assert_null(bed.worker.first);
	bed.container_count = 0;
	return asked;
}

static void who_is_asked(void **state)
{
	(void)state;
	/* Loaded from an archive: no registry is known to have it. */
	here("app", "");
	assert_false(asks("app", "refresh"));
	/* A tag may mean something new. */
	here("app", "\"app@" DIGEST "\"");
	assert_true(asks("app", "refresh app:latest"));
	here("app", "\"another@" DIGEST "\"");
	assert_false(asks("app", "refresh"));
	here("registry.example/app:1", "");
	assert_true(asks("registry.example/app:1", "refresh registry.example/app:1"));
	/* A digest or an ID means one image. */
	here("app@" DIGEST, "\"app@" DIGEST "\"");
	assert_false(asks("app@" DIGEST, "refresh"));
	here(DIGEST, "\"app@" DIGEST "\"");
	assert_false(asks(DIGEST, "refresh"));
	assert_true(asks("unknown:2", "pull unknown:2"));
	/* But a digest may stand for images of several platforms. */
	bed.images[0][0] = "app@" DIGEST;
	bed.images[0][1] = "{\"Os\": \"linux\", \"Architecture\": \"s390x\", "
			   "\"RepoDigests\": [\"app@" DIGEST "\"]}";
	assert_true(asks("app@" DIGEST, "refresh app@" DIGEST));
}

/* As a registry told the cluster; `docker load` knows no digests. */
static void a_tag_with_a_digest(void **state)
{
	const struct task *task;

	(void)state;
	here("docker.io/library/app:1", "");
	task = want("t1", "app:1@" DIGEST);
	assert_false(bed_has("pull"));
	assert_string_equal(task->image, "docker.io/library/app:1");
	here("docker.io/library/app:1", "\"app@" OTHER "\"");
	task = want("t2", "app:1@" DIGEST);
	assert_true(bed_has("pull app:1@" DIGEST));
	assert_string_equal(task->image, "");
	bed_forget();
	want("t3", "app@" DIGEST);
	assert_true(bed_has("pull app@" DIGEST));
}

static void pulled_once_for_all(void **state)
{
	const struct task *first = want("t1", "new"), *second;

	(void)state;
	bed_asked("t1 is ACCEPTED; t1 is PREPARING; pull new:latest");
	second = want("t2", "new");
	bed_asked("t2 is ACCEPTED; t2 is PREPARING");
	bed.worker.options.events.happened = bed_happened;
	here("new", "");
	bed_pulled(0, NULL);
	assert_true(bed_has("event image pull new name=new; "));
	assert_string_equal(first->image, "new");
	assert_int_equal(first->status.state, FL__TASK_STATE__RUNNING);
	assert_int_equal(second->status.state, FL__TASK_STATE__RUNNING);
	assert_null(bed.worker.fetches);
}

static void what_is_said_of_a_failure(void **state)
{
	(void)state;
	want("t1", "new");
	bed_forget();
	bed_pulled(-EACCES, "denied");
	bed_asked("say warning: pulling new: denied; say warning: task t1 of web: denied; t1 is REJECTED: denied");
	/* As a real swarm has it where no registry answers. */
	want("t2", "new");
	bed_forget();
	bed_pulled(-EHOSTUNREACH, "no route");
	bed_asked("say warning: pulling new: no route; say warning: task t2 of web: No such image: new; "
		  "t2 is REJECTED: No such image: new");
	/* It came, and is gone again. */
	want("t3", "new");
	bed_forget();
	bed_pulled(0, NULL);
	bed_asked("say warning: task t3 of web: No such image: new; t3 is REJECTED: No such image: new");
	bed_fail("pull", -EAGAIN);
	want("t4", "new");
	assert_true(bed_has("t4 is REJECTED: pulling new: Resource temporarily unavailable"));
	want("t5", "New");
	assert_true(bed_has("t5 is REJECTED: invalid reference format: repository name "
			    "(library/New) must be lowercase"));
}

/* What is here is better than nothing. */
static void no_news_in_time(void **state)
{
	const struct task *task;

	(void)state;
	here("app", "\"app@" DIGEST "\"");
	task = want("t1", "app");
	bed_forget();
	bed_pass(4999);
	bed_asked("");
	bed_pass(1);
	assert_true(bed_has("say warning: task t1: no news of app in time; taking the image that is here; "
			    "cancel; create t1"));
	assert_int_equal(task->status.state, FL__TASK_STATE__RUNNING);
	/* What nobody waits for any more is not joined. */
	bed_forget();
	want("t2", "app");
	assert_true(bed_has("refresh app:latest"));
	bed_forget();
	bed_pulled(-EHOSTUNREACH, "no route");
	assert_true(bed_has("say warning: pulling app: no route; create t2"));
	/* Nor is it asked for again. */
	bed_fail("refresh", -EAGAIN);
	want("t3", "app");
	assert_int_equal(task_find(&bed.worker, "t3")->status.state, FL__TASK_STATE__RUNNING);
}

/* The registry has answered: then it may take long. */
static void something_new_comes(void **state)
{
	const struct image_event event = {.status = "Pulling"};

	(void)state;
	here("app", "\"app@" DIGEST "\"");
	want("t1", "app");
	bed_pass(1000);
	bed.job.progress(bed.job.arg, &event);
	want("t2", "app");
	bed_forget();
	bed_pass(3600000);
	bed_asked("");
	bed_pulled(0, NULL);
	assert_int_equal(task_find(&bed.worker, "t1")->status.state, FL__TASK_STATE__RUNNING);
	assert_int_equal(task_find(&bed.worker, "t2")->status.state, FL__TASK_STATE__RUNNING);
}

static void a_registry_that_is_far_too_slow(void **state)
{
	(void)state;
	want("t1", "new");
	bed_forget();
	bed.job.slow(bed.job.arg); /* there is nothing else to take */
	bed_run();
	bed_asked("");
	bed_pulled(-ECANCELED, "canceled");
	here("app", "\"app@" DIGEST "\"");
	want("t2", "app");
	bed_forget();
	bed.job.slow(bed.job.arg);
	bed_run();
	assert_true(bed_has("taking the image that is here; create t2")); /* and it goes on */
	bed_forget();
	want("t3", "app");
	assert_true(bed_has("t3 is PREPARING; create t3"));
}

static void who_goes_does_not_end_it_for_others(void **state)
{
	struct task *first = want("t1", "new"), *second = want("t2", "new");

	(void)state;
	bed_forget();
	first->desired = FL__TASK_STATE__SHUTDOWN;
	task_push(first);
	bed_run();
	bed_asked("t1 is SHUTDOWN");
	second->desired = FL__TASK_STATE__SHUTDOWN;
	task_push(second);
	bed_run();
	bed_asked("cancel; t2 is SHUTDOWN");
	bed_pulled(-ECANCELED, "canceled");
	bed_asked("");
}

/* Its user's client pulls it, and asks again. */
static void docker_run_waits_for_no_registry(void **state)
{
	(void)state;
	bed.order.container.image = text("new");
	bed_own("c1");
	bed_run();
	assert_true(bed_has("done ENOENT: No such image: new"));
	assert_false(bed_has("pull"));
	here("app", "\"app@" DIGEST "\"");
	bed.order.container.image = text("app");
	bed_own("c2");
	bed_run();
	assert_true(bed_has("done 0"));
	assert_false(bed_has("refresh"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    BED_TEST(who_is_asked),
	    BED_TEST(a_tag_with_a_digest),
	    BED_TEST(pulled_once_for_all),
	    BED_TEST(what_is_said_of_a_failure),
	    BED_TEST(no_news_in_time),
	    BED_TEST(something_new_comes),
	    BED_TEST(a_registry_that_is_far_too_slow),
	    BED_TEST(who_goes_does_not_end_it_for_others),
	    BED_TEST(docker_run_waits_for_no_registry),
	};

	return cmocka_run_group_tests_name("fetch", tests, NULL, NULL);
}
