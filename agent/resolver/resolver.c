// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/resolver.h"

#include <errno.h>

#include "agent/resolver/lookup.h"
#include "agent/resolver/servers.h"
#include "control/base/cleanup.h"
#include "dataplane/clock.h"
#include "dataplane/library/run_file.h"

enum {
	INTERVAL_MS = 4000, /* leaves 3 of the promised 7 s for a name server that fails, and for new targets */
	FIRST_ANSWER_MS = 2000,
	HOLD_MS = 1500,        /* a change waits so long for the addresses of its new targets, to take effect in one step */
	QUESTIONS_PER_MS = 20, /* a review reads all answers, so it waits longer for more news when they are many */
};

struct resolver {
	const char *run_dir;
	void (*log)(void *context, const char *line);
	void *context;
	struct name_list names;
	struct name_settings settings;
	struct questions questions;
	struct poller poller;
	struct poller_timer round, review;
	bool has_changed; /* within resolver_work */
};

static void save(const struct resolver *r)
{
	struct error error, line;

	if (!r->run_dir)
		return;
	if (!run_file_write(r->run_dir, RESOLVER_FILE, name_list_print, &r->names, &error))
		return;
	error_set(&line, 0, "warning: %s", error.message);
	r->log(r->context, line.message);
}

/* False: the folder has no such file. */
static bool load(struct name_list *names, const char *folder)
{
	AUTO_FILE FILE *file = folder ? run_file_open(folder, RESOLVER_FILE) : NULL;

	if (file)
		name_list_read(file, names);
	return file;
}

/* Answers from before a boot may be months old, so they count only if DNS fails. */
static void load_saved(struct resolver *r, const char *state_dir)
{
	if (!load(&r->names, state_dir))
		return;
	for (size_t i = 0; i < r->names.count; i++)
		r->names.all[i].is_pending = true;
	save(r);
}

void resolver_read_file(const char *run_dir, void (*each)(void *context, const char *name, bool prefers_ipv6, bool fails),
			void *context)
{
	struct name_list names = {0};

	load(&names, run_dir);
	for (size_t i = 0; i < names.count; i++)
		each(context, names.all[i].text, names.all[i].prefers_ipv6, names.all[i].fault != NAME_RESOLVES);
	name_list_clear(&names);
}

void resolver_list_faults(const struct resolver *r, void (*each)(void *context, const char *text), void *context)
{
	static const char *const causes[] = {
	    [NAME_UNANSWERED] = "no name server answers, so its servers stay as they were; check those of /etc/resolv.conf",
	    [NAME_ABSENT] = "it has no address, so it stands for no server; correct the name or its records",
	    [NAME_OTHER_FAMILY] = "it has lost the records of its IP version, so its servers stay as they were; restore them",
	};
	struct error line;

	for (const struct name *name = r->names.all; name < r->names.all + r->names.count; name++) {
		if (name->fault == NAME_RESOLVES || name->fault == NAME_UNTRIED)
			continue;
		error_set(&line, 0, "cannot resolve %s: %s", name->text, causes[name->fault]);
		each(context, line.message);
	}
}

static void log_finding(const struct resolver *r, const struct name *name, const struct finding *found)
{
	struct error line;

	switch (found->fault) {
	case NAME_UNANSWERED:
		error_set(&line, 0, "warning: cannot resolve %s: no name server answers for %s; its %zu servers stay", name->text,
			  found->unanswered, found->records.count);
		break;
	case NAME_ABSENT:
		error_set(&line, 0, "warning: cannot resolve %s: %s has no address, so it stands for no server", name->text,
			  *found->full ? found->full : "it");
		break;
	case NAME_OTHER_FAMILY:
		error_set(&line, 0,
			  "warning: cannot resolve %s: it has lost its %s records; services that need them keep their servers",
			  name->text, name->prefers_ipv6 ? "AAAA" : "A");
		break;
	default:
		error_set(&line, 0, "%s stands for %zu servers", name->text, found->records.count);
	}
	r->log(r->context, line.message);
}

/* Whether the name still waits for the rest of its answer. */
static bool holds(struct resolver *r, struct name *name, const struct finding *found)
{
	const uint64_t now_ms = dp_now_ms();

	if (!found->is_partial) {
		name->hold_ms = 0;
		return false;
	}
	if (!name->hold_ms)
		name->hold_ms = now_ms + (name->is_pending ? FIRST_ANSWER_MS : HOLD_MS);
	if (name->hold_ms <= now_ms)
		return false;
	poller_timer_start(&r->poller, &r->review, name->hold_ms);
	return true;
}

static void adopt(struct resolver *r, struct name *name, struct finding *found)
{
	const bool has_same_state = found->fault == name->fault && !strcmp(found->full, name->full);

	r->has_changed |= name->is_pending;
	name->is_pending = false;
	if (found->records.texts.failed || found->targets.texts.failed)
		return;
	if (has_same_state && records_equal(&found->records, &name->records) && records_equal(&found->targets, &name->targets))
		return;
	log_finding(r, name, found);
	name_clear_records(name);
	name->records = found->records;
	name->targets = found->targets;
	name->fault = found->fault;
	memcpy(name->full, found->full, HOST_SIZE);
	*found = (struct finding){0};
	r->has_changed = true;
}

static void review_names(void *context)
{
	struct resolver *r = context;

	name_settings_refresh(&r->settings);
	questions_set_servers(&r->questions, &r->settings.servers);
	r->questions.has_news = false;
	for (size_t i = 0; i < r->names.count; i++) {
		struct name *name = &r->names.all[i];
		struct finding found;

		name_look_up(name, &r->settings, &r->questions, &found);
		if (!holds(r, name, &found))
			adopt(r, name, &found);
		finding_clear(&found);
	}
	questions_sweep(&r->questions);
}

/* Reviews the names now, for the sake of new ones and of changed files, and keeps the rounds going. */
static void start_timers(struct resolver *r)
{
	poller_timer_start(&r->poller, &r->review, dp_now_ms());
	poller_timer_start(&r->poller, &r->round, dp_now_ms() + INTERVAL_MS);
}

static void begin_round(void *context)
{
	struct resolver *r = context;

	start_timers(r);
	questions_ask_again(&r->questions);
}

static void rest(struct resolver *r)
{
	poller_timer_stop(&r->round);
	poller_timer_stop(&r->review);
	questions_clear(&r->questions);
	r->questions.has_news = false;
	name_settings_clear(&r->settings);
}

struct resolver *resolver_create(const char *run_dir, const char *state_dir, void (*log)(void *context, const char *line),
				 void *context)
{
	AUTO_FREE struct resolver *r = malloc(sizeof(*r));

	if (!r)
		return NULL;
	*r = (struct resolver){.run_dir = run_dir, .log = log, .context = context};
	if (poller_open(&r->poller))
		return NULL;
	questions_init(&r->questions, &r->poller);
	poller_timer_init(&r->round, begin_round, r);
	poller_timer_init(&r->review, review_names, r);
	if (!load(&r->names, run_dir))
		load_saved(r, state_dir);
	return steal_ptr(&r);
}

void resolver_close(struct resolver *r)
{
	if (!r)
		return;
	rest(r);
	poller_close(&r->poller);
	name_list_clear(&r->names);
	free(r);
}

static int want_names(struct resolver *r, const struct mesh *mesh, const struct static_service *s)
{
	for (uint32_t i = 0; i < s->named_count; i++) {
		const bool ipv6 = mesh_names_are_ipv6(mesh, s);
		struct name *name = name_list_find(&r->names, s->named[i].name, ipv6);

		if (!name) {
			name = name_list_add(&r->names, s->named[i].name, ipv6);
			if (!name)
				return -ENOMEM;
			name->is_pending = true;
		}
		name->is_wanted = true;
		name->needs_family |= named_needs_family(s, &s->named[i]);
	}
	return 0;
}

static void drop_unwanted(struct resolver *r)
{
	size_t kept = 0;

	for (size_t i = 0; i < r->names.count; i++)
		if (r->names.all[i].is_wanted)
			r->names.all[kept++] = r->names.all[i];
		else
			name_clear_records(&r->names.all[i]);
	if (kept == r->names.count)
		return;
	r->names.count = kept;
	save(r);
}

int resolver_set(struct resolver *r, const struct mesh *mesh, bool drops_others)
{
	int err = 0;

	for (size_t i = 0; drops_others && i < r->names.count; i++) {
		r->names.all[i].is_wanted = false;
		r->names.all[i].needs_family = false;
	}
	for (uint32_t i = 0; !err && i < mesh->service_count; i++)
		err = want_names(r, mesh, &mesh->services[i]);
	if (!err)
		drop_unwanted(r);
	if (r->names.count)
		start_timers(r);
	else
		rest(r);
	return err;
}

bool resolver_is_pending(const struct resolver *r)
{
	for (size_t i = 0; i < r->names.count; i++)
		if (r->names.all[i].is_pending && r->names.all[i].is_wanted)
			return true;
	return false;
}

int resolver_fd(const struct resolver *r)
{
	return r->poller.fd;
}

bool resolver_work(struct resolver *r)
{
	r->has_changed = false;
	poller_work(&r->poller);
	if (r->questions.has_news)
		poller_timer_start(&r->poller, &r->review, dp_now_ms() + r->questions.all.count / QUESTIONS_PER_MS);
	if (r->has_changed)
		save(r);
	return r->has_changed;
}

void resolver_expand(const struct resolver *r, const struct fit *fit, struct static_service *service)
{
	named_expand(&r->names, fit, service);
}
