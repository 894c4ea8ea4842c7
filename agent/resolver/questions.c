// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/questions.h"

#include <sys/param.h>
#include <sys/resource.h>

#include "control/base/cleanup.h"
#include "dataplane/clock.h"

enum {
	BURST = 32, /* of each queue; hundreds at once would overflow a name server's socket */
	PAUSE_MS = 10,
	UNDER_WAY_MAX = 512,
	KEY_SIZE = NS_MAXDNAME + sizeof("65535 "),
};

struct question {
	const char *key; /* "TYPE NAME" */
	const char *name;
	uint16_t type;
	struct questions *owner;
	struct known_answer answer;
	struct question_queue *queue; /* where it waits or is under way */
	struct list link;
	struct dns_lookup *lookup;
	uint64_t started_ms;
	bool is_used;
	bool is_due;    /* again, when its lookup has ended */
	bool is_denied; /* one answer has said that its records are gone */
	char text[];
};

static void start_soon(struct questions *questions)
{
	if (!list_is_empty(&questions->sound.waiting) || !list_is_empty(&questions->failing.waiting))
		poller_timer_start(questions->poller, &questions->pace, dp_now_ms() + PAUSE_MS);
}

static void wait_in(struct question_queue *queue, struct question *q)
{
	q->queue = queue;
	list_append(&queue->waiting, &q->link);
	start_soon(q->owner);
}

static void enqueue(struct question *q)
{
	q->is_due = q->lookup != NULL;
	if (list_is_empty(&q->link))
		wait_in(q->answer.fails ? &q->owner->failing : &q->owner->sound, q);
}

static void note_failure(struct question *q)
{
	q->owner->has_news |= !q->answer.fails;
	q->answer.fails = true;
}

static bool read_answer(const struct question *q, const uint8_t *bytes, size_t size, struct known_answer *answer)
{
	char name[NS_MAXDNAME];

	answer->is_known = true;
	answer->is_nxdomain = dns_answer_code(bytes) == ns_r_nxdomain;
	if (answer->is_nxdomain)
		return true;
	snprintf(name, sizeof(name), "%s", q->name);
	if (!records_read(&answer->records, bytes, size, q->type, name))
		return false;
	if (!answer->records.count && strcmp(name, q->name) != 0)
		answer->alias = text_pool_print(&answer->records.texts, "%s", name);
	return !answer->records.texts.failed;
}

static bool is_same(const struct known_answer *a, const struct known_answer *b)
{
	if (a->is_known != b->is_known || a->fails != b->fails || a->is_nxdomain != b->is_nxdomain)
		return false;
	if (a->alias && b->alias)
		return !strcmp(a->alias, b->alias);
	return a->alias == b->alias && records_equal(&a->records, &b->records);
}

static bool is_denial(const struct known_answer *answer)
{
	return answer->is_known && !answer->records.count && !answer->alias;
}

/*
 * A new denial is checked once, at the first name server. Many a resolv.conf ends with a public server that lacks the site's
 * names, and there one lost datagram would empty a pool.
 */
static void take_answer(struct question *q, struct known_answer *fresh)
{
	if (is_denial(fresh) && !is_denial(&q->answer) && !q->is_denied) {
		q->is_denied = true;
		q->is_due = true;
		return;
	}
	q->is_denied = false;
	q->owner->has_news |= !is_same(&q->answer, fresh);
	records_clear(&q->answer.records);
	q->answer = *fresh;
	*fresh = (struct known_answer){0};
}

static void end_lookup(struct question *q)
{
	list_remove(&q->link);
	q->lookup = NULL;
	q->queue->under_way--;
	start_soon(q->owner);
}

static void answered(void *context, const uint8_t *bytes, size_t size)
{
	struct question *q = context;
	struct known_answer fresh = {0};

	end_lookup(q);
	if (bytes && read_answer(q, bytes, size, &fresh))
		take_answer(q, &fresh);
	else
		note_failure(q);
	records_clear(&fresh.records);
	if (q->is_due)
		enqueue(q);
}

static void start_lookup(struct question *q)
{
	const unsigned int flags = q->is_denied ? LOOKUP_WHOLE | LOOKUP_LISTED_ORDER : LOOKUP_WHOLE;
	struct dns_question question;

	list_remove(&q->link);
	if (q->owner->upstream && dns_question_make(q->name, q->type, &question))
		q->lookup = dns_lookup_start(q->owner->upstream, &question, flags, answered, q);
	if (!q->lookup) {
		note_failure(q);
		return;
	}
	q->started_ms = dp_now_ms();
	list_append(&q->queue->started, &q->link);
	q->queue->under_way++;
}

/* While others wait, a question that no server has answered in its first turn begins anew among the failing ones. */
static void make_room(struct questions *questions)
{
	struct question *oldest = LIST_ENTRY(questions->sound.started.next, struct question, link);
	const uint64_t due_ms = oldest->started_ms + (uint64_t)questions->upstream->list.count * LOOKUP_WHOLE_TURN_MS;

	if (dp_now_ms() < due_ms) {
		poller_timer_start(questions->poller, &questions->pace, due_ms);
		return;
	}
	dns_lookup_cancel(oldest->lookup);
	end_lookup(oldest);
	wait_in(&questions->failing, oldest);
}

static void start_burst(struct questions *questions, struct question_queue *queue)
{
	for (int i = 0; i < BURST; i++) {
		if (list_is_empty(&queue->waiting))
			return;
		if (queue == &questions->sound && queue->under_way >= questions->under_way_max)
			make_room(questions);
		if (queue->under_way >= questions->under_way_max)
			return;
		start_lookup(LIST_ENTRY(queue->waiting.next, struct question, link));
	}
	start_soon(questions);
}

static void start_bursts(void *context)
{
	struct questions *questions = context;

	start_burst(questions, &questions->sound);
	start_burst(questions, &questions->failing);
}

void questions_init(struct questions *questions, struct poller *poller)
{
	struct rlimit files = {.rlim_cur = RLIM_INFINITY};
	rlim_t lookups;

	(void)getrlimit(RLIMIT_NOFILE, &files);
	lookups = files.rlim_cur / 8 / LOOKUP_SOCKETS_MAX + 1; /* both queues together take a quarter of the descriptors */
	*questions = (struct questions){.poller = poller, .under_way_max = MIN(lookups, UNDER_WAY_MAX)};
	list_init(&questions->sound.waiting);
	list_init(&questions->sound.started);
	list_init(&questions->failing.waiting);
	list_init(&questions->failing.started);
	poller_timer_init(&questions->pace, start_bursts, questions);
}

static void free_question(struct question *q)
{
	list_remove(&q->link);
	if (q->lookup) {
		dns_lookup_cancel(q->lookup);
		end_lookup(q);
	}
	records_clear(&q->answer.records);
	free(q);
}

void questions_clear(struct questions *questions)
{
	struct question *q;

	for (size_t slot = 0; (q = id_map_next(&questions->all, &slot));)
		free_question(q);
	id_map_clear(&questions->all);
	upstream_release(steal_ptr(&questions->upstream));
	poller_timer_stop(&questions->pace);
}

void questions_set_servers(struct questions *questions, const struct upstream_list *servers)
{
	if (questions->upstream && upstream_is_for(questions->upstream, servers, 0))
		return;
	questions_clear(questions);
	questions->upstream = upstream_open(&(struct upstream){.poller = questions->poller, .list = *servers}, -1);
}

static struct question *add_question(struct questions *questions, const char *key, uint16_t type)
{
	const size_t size = strlen(key) + 1;
	AUTO_FREE struct question *q = calloc(1, sizeof(*q) + size);

	if (!q)
		return NULL;
	q->key = memcpy(q->text, key, size);
	q->name = strchr(q->key, ' ') + 1;
	q->type = type;
	q->owner = questions;
	list_init(&q->link);
	if (id_map_add(&questions->all, q))
		return NULL;
	enqueue(q);
	return steal_ptr(&q);
}

const struct known_answer *questions_get(struct questions *questions, const char *name, uint16_t type)
{
	static const struct known_answer no_memory = {.fails = true};
	char key[KEY_SIZE];
	struct question *q;

	snprintf(key, sizeof(key), "%u %s", type, name);
	q = id_map_get(&questions->all, key);
	if (!q)
		q = add_question(questions, key, type);
	if (!q)
		return &no_memory;
	q->is_used = true;
	return &q->answer;
}

void questions_sweep(struct questions *questions)
{
	struct list unused;
	struct question *q;

	list_init(&unused);
	for (size_t slot = 0; (q = id_map_next(&questions->all, &slot));) {
		if (!q->is_used) {
			list_remove(&q->link);
			list_append(&unused, &q->link);
		}
		q->is_used = false;
	}
	for (struct list *link = unused.next, *next; link != &unused; link = next) {
		next = link->next;
		q = LIST_ENTRY(link, struct question, link);
		free_question(id_map_remove(&questions->all, q->key));
	}
}

void questions_ask_again(struct questions *questions)
{
	struct question *q;

	for (size_t slot = 0; (q = id_map_next(&questions->all, &slot));)
		enqueue(q);
}
