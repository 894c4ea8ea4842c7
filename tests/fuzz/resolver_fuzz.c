// SPDX-License-Identifier: BSD-2-Clause
/*
 * libFuzzer over DNS answers as the client reads them, by UDP and TCP: the real resolver follows a mesh's names and SRV records,
 * and a task's question is forwarded beside it. The target plays two name servers. resolver_answer.h has the input.
 *
 * The servers that the answers give make a mesh that passes its check. The file of names reads back as it was written. An answer
 * with another ID changes nothing. The client's queries are well-formed, and a task gets a well-formed reply to its own question.
 */
#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <unistd.h>

#include "agent/dns/lookup.h"
#include "agent/dns/resolver.h"
#include "agent/resolver/hosts.h"
#include "agent/resolver/name.h"
#include "agent/resolver/resolver.h"
#include "agent/static/mesh_file.h"
#include "dataplane/library/check.h"
#include "dataplane/library/run_file.h"
#include "tests/fuzz/need.h"
#include "tests/fuzz/offline.h"
#include "tests/fuzz/resolver_answer.h"

enum { ANSWERS_MAX = 12, ANSWER_SIZE_MAX = 2047, QUERIES_MAX = 256, LENGTH = 2, OVERSIZE = 5000 };
enum { STEP_MS = 200, ROUND_MS = 4200, FIXED_SIZE = 8 /* the flags and three counts */ };

static const char mesh_text[] =
    "{\"services\": ["
    "{\"name\": \"host\", \"ports\": [{\"published\": 80}], \"forward\": \"nat\", \"backends\": [{\"address\": \"web\"}]},"
    "{\"name\": \"srv\", \"ports\": [{\"published\": 81}], \"backends\": [{\"address\": \"_http._tcp.example.test.\"}]},"
    "{\"name\": \"dr\", \"ports\": [{\"published\": 82}], \"forward\": \"dr\","
    " \"backends\": [{\"address\": \"_http._tcp.example.test.\", \"weight\": 300}]}]}";
static const char *const name_servers[] = {"192.0.2.53", "2001:db8::53", NULL};

struct query {
	struct offline_call call;
	enum asker asker;
	bool is_read, is_answered;
	struct dns_question question;
};

static struct {
	struct mesh *mesh;
	struct resolver *resolver;
	bool has_changed;     /* a name */
	struct poller poller; /* the forwarder's */
	struct upstream *upstream;
	struct dns_lookup *lookup;
	struct dns_question asked;
	struct query queries[QUERIES_MAX]; /* the oldest first */
	size_t query_count;
} node;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* -- the machine: its resolv.conf, no hosts file, and routes to everywhere ---------------------- */

bool resolver_of_process(struct text_pool *texts, struct resolver *out)
{
	static const char *const domains[] = {"example.test", NULL}, *const none[] = {NULL};

	(void)texts;
	*out = (struct resolver){.nameservers = name_servers, .search = domains, .options = none};
	return true;
}

void hosts_refresh(struct hosts *hosts)
{
	(void)hosts;
}

bool hosts_find(const struct hosts *hosts, const char *name, bool ipv6, struct records *records)
{
	(void)hosts, (void)name, (void)ipv6, (void)records;
	return false;
}

void hosts_clear(struct hosts *hosts)
{
	(void)hosts;
}

void fit_remove_servers(const struct fit *fit, struct static_service *service, uint32_t first)
{
	(void)fit, (void)service, (void)first;
}

FILE *run_file_open(const char *dir, const char *name)
{
	(void)dir, (void)name;
	errno = ENOENT;
	return NULL;
}

static char *print_names(const struct name_list *names)
{
	char *text = NULL;
	size_t size;
	FILE *file = open_memstream(&text, &size);

	NEED(file);
	name_list_print(file, names);
	NEED(!fclose(file));
	return text;
}

int run_file_write(const char *dir, const char *name, void (*print)(FILE *file, const void *context), const void *context,
		   struct error *error)
{
	char *text = print_names(context), *again;
	FILE *file = fmemopen(text, strlen(text), "r");
	struct name_list names = {0};

	(void)dir, (void)name, (void)error;
	NEED(print == name_list_print && file);
	name_list_read(file, &names);
	again = print_names(&names);
	NEED(!strcmp(text, again));
	name_list_clear(&names);
	fclose(file);
	free(again);
	free(text);
	return 0;
}

/* -- the node ----------------------------------------------------------------------------------- */

/* A name in an answer must not forge lines of the log. */
static void judge_line(void *context, const char *line)
{
	(void)context;
	for (; *line; line++)
		NEED(*line >= ' ' && *line <= '~');
}

static void judge_warning(void *context, struct error *warning)
{
	judge_line(context, warning->message);
}

static void judge_servers(void)
{
	const struct fit fit = {.mesh = node.mesh, .warn = judge_warning};
	struct static_service *const end = node.mesh->services + node.mesh->service_count;
	struct error error = {0};

	for (struct static_service *s = node.mesh->services; s < end; s++) {
		resolver_expand(node.resolver, &fit, s);
		for (uint32_t i = 0; i < s->backend_count; i++)
			NEED(s->backends[i].weight && !mesh_is_name(&s->backends[i]));
	}
	if (mesh_check(node.mesh, &error))
		need_fail(__FILE__, __LINE__, error.message);
	for (struct static_service *s = node.mesh->services; s < end; s++)
		s->backend_count = 0;
}

/* As agent/dns/forward.c. */
static void reply_to_task(void *context, const uint8_t *answer, size_t size)
{
	uint8_t reply[NS_PACKETSZ];
	const size_t length = answer ? dns_answer_relay(answer, size, 0, &node.asked, reply, sizeof(reply)) : 0;

	(void)context;
	node.lookup = NULL;
	NEED(!length || dns_answer_matches(reply, length, &node.asked, node.asked.id));
}

static void work(void)
{
	node.has_changed |= resolver_work(node.resolver);
	poller_work(&node.poller);
}

/* As the supervisor does. Each service has a name and no other server. */
static struct mesh *read_mesh(void)
{
	struct error error = {0};
	struct mesh *mesh;

	if (mesh_parse(mesh_text, strlen(mesh_text), "fuzz", NULL, "lo", &mesh, &error))
		need_fail(__FILE__, __LINE__, error.message);
	for (struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		s->named = s->backends;
		s->named_count = s->backend_count;
		s->backends = NULL;
		s->backend_count = 0;
	}
	return mesh;
}

static void start_node(void)
{
	struct upstream options = {.poller = &node.poller, .log.said = judge_line};

	if (!node.mesh)
		node.mesh = read_mesh();
	node.resolver = resolver_create("", NULL, judge_line, NULL);
	NEED(node.resolver && !resolver_set(node.resolver, node.mesh, true));
	NEED(!poller_open(&node.poller) && dns_question_make(TASKS_NAME, ns_t_a, &node.asked));
	upstream_list_read(name_servers, &options.list);
	node.upstream = upstream_open(&options, -1);
	NEED(node.upstream);
	work();
}

static void stop_node(void)
{
	resolver_close(node.resolver);
	if (node.lookup)
		dns_lookup_cancel(node.lookup);
	node.lookup = NULL;
	upstream_release(node.upstream);
	poller_close(&node.poller);
	while (node.query_count)
		close(node.queries[--node.query_count].call.fd);
	offline_reset();
}

/* -- the name servers --------------------------------------------------------------------------- */

static void forget(struct query *q)
{
	close(q->call.fd);
	node.query_count--;
	memmove(q, q + 1, (size_t)(node.queries + node.query_count - q) * sizeof(*q));
}

static void read_query(struct query *q)
{
	const size_t skipped = q->call.is_stream ? LENGTH : 0;
	uint8_t bytes[NS_PACKETSZ];
	const ssize_t got = read(q->call.fd, bytes, sizeof(bytes));

	if (got <= 0)
		return;
	NEED(dns_question_read(bytes + skipped, (size_t)got - skipped, &q->question) == ns_r_noerror);
	q->is_read = true;
	if (q->question.asked_size == node.asked.asked_size && !memcmp(q->question.asked, node.asked.asked, node.asked.asked_size))
		q->asker = FOR_TASK;
	else if (q->question.type == ns_t_srv)
		q->asker = FOR_SRV;
	else
		q->asker = q->question.type == ns_t_a ? FOR_A : FOR_AAAA;
}

/* Has the client closed its socket? */
static bool is_abandoned(const struct query *q)
{
	return poll(&(struct pollfd){.fd = q->call.fd}, 1, 0) == 1;
}

static void take_queries(void)
{
	for (struct offline_call call; offline_take_call(&call);) {
		if (node.query_count == QUERIES_MAX)
			forget(node.queries);
		node.queries[node.query_count++] = (struct query){.call = call};
	}
	for (size_t i = node.query_count; i--;) {
		if (is_abandoned(&node.queries[i]))
			forget(&node.queries[i]);
		else if (!node.queries[i].is_read)
			read_query(&node.queries[i]);
	}
}

static void pass_time(uint32_t ms)
{
	offline_now_ms += ms;
	work();
}

/* NULL: none is open. */
static struct query *find_query(const struct answer_head *head)
{
	struct query *found = NULL;

	take_queries();
	for (struct query *q = node.queries; q < node.queries + node.query_count; q++) {
		if (!q->is_read || q->is_answered || q->asker != head->asker % ASKERS)
			continue;
		if (!found || (head->manner & TO_NEWEST))
			found = q;
	}
	return found;
}

static size_t compose(const struct query *q, uint8_t manner, const uint8_t *answer, size_t size, uint8_t *message)
{
	size_t length = size;

	if ((manner & AS_IT_IS) || size < FIXED_SIZE) {
		memcpy(message, answer, size);
	} else {
		length = dns_question_write(&q->question, 0, false, message);
		memcpy(message + 2, answer, 2);
		memcpy(message + 6, answer + 2, FIXED_SIZE - 2);
		memcpy(message + length, answer + FIXED_SIZE, size - FIXED_SIZE);
		length += size - FIXED_SIZE;
	}
	ns_put16(q->question.id, message);
	return length;
}

static void send_bytes(const struct query *q, const uint8_t *bytes, size_t size)
{
	(void)send(q->call.fd, bytes, size, MSG_NOSIGNAL); /* the client may have its answer from elsewhere by now */
	work();
}

/* The client must stay as it is, and so must go on listening. */
static void send_forgery(const struct query *q, uint8_t *message, size_t length)
{
	work();
	if (is_abandoned(q))
		return;
	message[0] ^= 1;
	send_bytes(q, message, length);
	message[0] ^= 1;
	NEED(!is_abandoned(q));
}

static void answer_query(struct query *q, uint8_t manner, const uint8_t *answer, size_t size)
{
	uint8_t bytes[LENGTH + OVERSIZE] = {0}, *message = bytes + LENGTH;
	const size_t length = compose(q, manner, answer, size, message);
	const size_t first = manner & IN_PIECES ? 1 + length % 3 * length / 3 : 0;

	ns_put16((unsigned int)length, bytes);
	if (q->call.is_stream) {
		send_bytes(q, bytes, first);
		send_bytes(q, bytes + first, LENGTH + length - first - (manner & HANGS_UP ? 1 : 0));
		shutdown(q->call.fd, SHUT_WR);
	} else {
		send_forgery(q, message, length);
		send_bytes(q, message, manner & OVERSIZED ? OVERSIZE : length);
	}
	q->is_answered = true;
	work();
}

/* It waits for a round of the resolver at most. */
static void give_answer(const struct answer_head *head, const uint8_t *answer, size_t size)
{
	if (head->asker % ASKERS == FOR_TASK && !node.lookup)
		node.lookup = dns_lookup_start(node.upstream, &node.asked, 0, reply_to_task, NULL);
	if (head->manner & AFTER_A_TURN)
		pass_time(head->asker % ASKERS == FOR_TASK ? LOOKUP_DEADLINE_MS / 4 : LOOKUP_WHOLE_TURN_MS);
	for (uint32_t ms = 0, turns = 0; ms <= ROUND_MS && turns < QUERIES_MAX; turns++) {
		struct query *q = find_query(head);

		if (q) {
			answer_query(q, head->manner, answer, size);
			if (!(head->manner & LASTING))
				return;
		} else {
			pass_time(STEP_MS);
			ms += STEP_MS;
		}
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *const end = data + size;

	start_node();
	for (int i = 0; i < ANSWERS_MAX && (size_t)(end - data) >= sizeof(struct answer_head); i++) {
		const struct answer_head *head = (const void *)data;
		const uint8_t *answer = data + sizeof(*head);
		const size_t length = MIN((head->size[0] | head->size[1] << 8) & ANSWER_SIZE_MAX, end - answer);

		give_answer(head, answer, length);
		data = answer + length;
		if (node.has_changed)
			judge_servers();
		node.has_changed = false;
	}
	for (int i = 0; i < 3; i++) /* a change waits for the addresses of its targets */
		pass_time(1000);
	judge_servers();
	stop_node();
	return 0;
}
