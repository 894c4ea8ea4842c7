/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/daemon/static_page.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "agent/daemon/secret_file.h"
#include "agent/page/guard.h"
#include "agent/page/page.h"
#include "dataplane/machine/aside.h"

struct static_page {
	uv_loop_t loop;
	uv_async_t stop;
	pthread_t thread;
	struct page_options options;
	struct page *page;
	char *token;
};

static int check_options(const struct static_page_options *o, struct error *error)
{
	bool is_loopback = false;
	const int rc = o->address ? guard_read_address(o->address, &is_loopback, error)
				  : error_set(error, -EINVAL, "--page-token-file is for --page-addr, which is not given");

	if (rc || is_loopback || o->token_file)
		return rc;
	return error_set(error, -EINVAL,
			 "--page-addr %.100s would show all services and servers to any client. Add --page-token-file FILE, or "
			 "keep the page on this machine with --page-addr 127.0.0.1:9324",
			 o->address);
}

static void ignore(void *context)
{
	(void)context;
}

static void ignore_line(void *context, const char *line)
{
	(void)context, (void)line;
}

static void on_stop(uv_async_t *stop)
{
	struct static_page *p = stop->data;

	page_close(p->page, ignore, NULL);
	uv_close((uv_handle_t *)stop, NULL);
}

static void *run(void *context)
{
	struct static_page *p = context;

	uv_run(&p->loop, UV_RUN_DEFAULT);
	return NULL;
}

static int open_page(struct static_page *p, const struct static_page_options *o, struct error *error)
{
	struct error problem = {0};
	int rc = o->token_file ? secret_file_read(o->token_file, &p->token, error) : 0;

	if (!rc && o->token_file)
		rc = guard_read_token(p->token, o->token_file, error);
	if (rc)
		return rc;
	p->options = (struct page_options){
	    .loop = &p->loop, .address = o->address, .pin_dir = o->pin_dir, .run_dir = o->run_dir, .said = ignore_line};
	p->options.token = p->token;
	rc = page_open(&p->options, &p->page, &problem);
	if (rc)
		return error_set(error, rc, "--page-addr %s", problem.message);
	p->stop.data = p;
	rc = uv_async_init(&p->loop, &p->stop, on_stop);
	if (rc)
		page_close(p->page, ignore, NULL);
	else if ((rc = aside_start_thread(&p->thread, run, p)))
		on_stop(&p->stop);
	return rc ? error_set(error, rc, "cannot start the live page: %s", strerror(-rc)) : 0;
}

static void release(struct static_page *p)
{
	uv_run(&p->loop, UV_RUN_DEFAULT); /* handles that are closing */
	uv_loop_close(&p->loop);
	free(p->token);
	free(p);
}

static int start(const struct static_page_options *o, struct static_page **out, struct error *error)
{
	struct static_page *p = calloc(1, sizeof(*p));
	int rc = p ? uv_loop_init(&p->loop) : -ENOMEM;

	if (rc) {
		free(p);
		return error_set(error, rc, "cannot start the live page: %s", strerror(-rc));
	}
	rc = open_page(p, o, error);
	if (rc)
		release(p);
	else
		*out = p;
	return rc;
}

static void stop(struct static_page *p)
{
	uv_async_send(&p->stop);
	pthread_join(p->thread, NULL);
	release(p);
}

const struct static_page_ops static_page_ops = {.check = check_options, .start = start, .stop = stop};
