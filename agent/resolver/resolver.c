// SPDX-License-Identifier: BSD-2-Clause
#include "agent/resolver/resolver.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>

#include "agent/resolver/lookup.h"
#include "control/base/cleanup.h"
#include "dataplane/clock.h"
#include "dataplane/library/rules.h"
#include "dataplane/library/run_file.h"
#include "lbtables/array.h"

enum { INTERVAL_MS = 5000, FIRST_ANSWER_MS = 2000, MISSES_MAX = 3, THREADS_MAX = 32 };

struct name {
	struct name_answer known; /* its records are sorted */
	uint64_t due_ms;          /* UINT64_MAX: a thread is looking it up */
	uint64_t pending_ms;
	bool is_wanted;
};

struct resolver {
	const char *run_dir;
	void (*log)(void *context, const char *line);
	void *context;
	struct name *names;
	size_t count, next;
	int sockets[2]; /* a thread sends its answer to the first */
	unsigned int threads;
};

struct lookup {
	struct name_answer answer;
	int socket;
};

static struct name *find(const struct resolver *r, const char *name, bool prefers_ipv6)
{
	for (size_t i = 0; i < r->count; i++)
		if (r->names[i].known.prefers_ipv6 == prefers_ipv6 && !strcmp(r->names[i].known.name, name))
			return &r->names[i];
	return NULL;
}

static struct name *add(struct resolver *r, const char *name, bool prefers_ipv6, uint64_t pending_ms)
{
	if (!ARRAY_ROOM(r->names, r->count))
		return NULL;
	r->names[r->count] = (struct name){.known.prefers_ipv6 = prefers_ipv6, .pending_ms = pending_ms};
	snprintf(r->names[r->count].known.name, HOST_SIZE, "%s", name);
	return &r->names[r->count++];
}

static void print_names(FILE *file, const void *context)
{
	const struct resolver *r = context;

	for (size_t i = 0; i < r->count; i++) {
		const struct name_answer *a = &r->names[i].known;

		fprintf(file, "name %s %s %s\n", a->name, a->prefers_ipv6 ? "ipv6" : "ipv4", a->error ? "fails" : "resolves");
		for (size_t j = 0; j < a->count; j++)
			fprintf(file, "%s %u %u %u\n", ip_address_text(a->records[j].address).text, a->records[j].port,
				a->records[j].weight, a->records[j].priority);
	}
}

static void save(const struct resolver *r)
{
	struct error error;

	if (r->run_dir && run_file_write(r->run_dir, RESOLVER_FILE, print_names, r, &error))
		r->log(r->context, error.message);
}

/* False: the folder has no such file. */
static bool load(struct resolver *r, const char *folder)
{
	AUTO_FILE FILE *file = folder ? run_file_open(folder, RESOLVER_FILE) : NULL;
	char words[4][HOST_SIZE];
	struct name *last = NULL;

	while (file && fscanf(file, "%254s %254s %254s %254s", words[0], words[1], words[2], words[3]) == 4) {
		struct name_record record = {.port = (uint16_t)strtoul(words[1], NULL, 10),
					     .weight = (uint16_t)strtoul(words[2], NULL, 10),
					     .priority = (uint16_t)strtoul(words[3], NULL, 10)};

		if (!strcmp(words[0], "name") && (last = add(r, words[1], !strcmp(words[2], "ipv6"), 0)))
			last->known.error = strcmp(words[3], "fails") ? NULL : "";
		else if (last && ip_address_parse(words[0], &record.address) && ARRAY_ROOM(last->known.records, last->known.count))
			last->known.records[last->known.count++] = record;
	}
	return file;
}

/* Answers from before a boot may be months old. They count only if DNS fails, and the first answer replaces them. */
static void load_saved(struct resolver *r, const char *state_dir)
{
	if (!load(r, state_dir))
		return;
	for (size_t i = 0; i < r->count; i++) {
		struct name *n = &r->names[i];

		n->pending_ms = dp_now_ms() + FIRST_ANSWER_MS;
		for (size_t j = 0; j < n->known.count; j++)
			n->known.records[j].misses = MISSES_MAX - 1;
	}
	save(r);
}

static void free_names(struct resolver *r)
{
	for (size_t i = 0; i < r->count; i++)
		free(r->names[i].known.records);
	free(r->names);
}

void resolver_read_file(const char *run_dir, void (*each)(void *context, const char *name, bool prefers_ipv6, bool fails),
			void *context)
{
	struct resolver r = {.run_dir = run_dir};

	load(&r, run_dir);
	for (size_t i = 0; i < r.count; i++)
		each(context, r.names[i].known.name, r.names[i].known.prefers_ipv6, r.names[i].known.error);
	free_names(&r);
}

struct resolver *resolver_open(const char *run_dir, const char *state_dir, void (*log)(void *context, const char *line),
			       void *context)
{
	AUTO_FREE struct resolver *r = malloc(sizeof(*r));

	if (!r)
		return NULL;
	*r = (struct resolver){.run_dir = run_dir, .log = log, .context = context};
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, r->sockets))
		return NULL;
	if (!load(r, run_dir))
		load_saved(r, state_dir);
	return steal_ptr(&r);
}

static bool receive(const struct resolver *r, struct name_answer *answer)
{
	return recv(r->sockets[0], answer, sizeof(*answer), MSG_DONTWAIT) == sizeof(*answer);
}

void resolver_close(struct resolver *r)
{
	if (!r)
		return;
	shutdown(r->sockets[0], SHUT_RD);
	for (struct name_answer answer; receive(r, &answer);)
		free(answer.records);
	close(r->sockets[0]);
	close(r->sockets[1]);
	free_names(r);
	free(r);
}

/* A lookup cannot be cancelled, so its thread shares nothing with the resolver, and may outlive it. */
static void *look_up(void *context)
{
	AUTO_FREE struct lookup *lookup = context;

	name_look_up(&lookup->answer);
	if (send(lookup->socket, &lookup->answer, sizeof(lookup->answer), MSG_NOSIGNAL) < 0)
		free(lookup->answer.records);
	close(lookup->socket);
	return NULL;
}

/* In turn, so that names that time out cannot keep all threads. */
static void start_lookups(struct resolver *r)
{
	for (size_t left = r->count; left && r->threads < THREADS_MAX; left--) {
		struct name *n = &r->names[r->next++ % r->count];
		struct lookup *lookup = n->is_wanted && n->due_ms <= dp_now_ms() ? malloc(sizeof(*lookup)) : NULL;
		pthread_t thread;

		if (!lookup)
			continue;
		*lookup = (struct lookup){.answer.prefers_ipv6 = n->known.prefers_ipv6,
					  .socket = fcntl(r->sockets[1], F_DUPFD_CLOEXEC, 0)};
		memcpy(lookup->answer.name, n->known.name, HOST_SIZE);
		if (lookup->socket < 0 || pthread_create(&thread, NULL, look_up, lookup)) {
			cleanup_fd(&lookup->socket);
			free(lookup);
			return;
		}
		pthread_detach(thread);
		r->threads++;
		n->due_ms = UINT64_MAX;
	}
}

static bool prefers_ipv6(const struct mesh *mesh, const struct static_service *s)
{
	return s->source_count ? ip_address_is6(*s->sources) : balancing_families(&s->balancing, mesh->families) == BALANCING_IPV6;
}

int resolver_set(struct resolver *r, const struct mesh *mesh, bool drops_others)
{
	size_t kept = 0;

	for (size_t i = 0; drops_others && i < r->count; i++)
		r->names[i].is_wanted = false;
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++) {
		for (uint32_t i = 0; i < s->named_count; i++) {
			const bool ipv6 = prefers_ipv6(mesh, s);
			struct name *n =
			    find(r, s->named[i].name, ipv6) ?: add(r, s->named[i].name, ipv6, dp_now_ms() + FIRST_ANSWER_MS);

			if (!n)
				return -ENOMEM;
			n->is_wanted = true;
		}
	}
	for (size_t i = 0; i < r->count; i++)
		if (r->names[i].is_wanted)
			r->names[kept++] = r->names[i];
		else
			free(r->names[i].known.records);
	if (kept != r->count) {
		r->count = kept;
		save(r);
	}
	start_lookups(r);
	return 0;
}

bool resolver_is_pending(const struct resolver *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (r->names[i].pending_ms > dp_now_ms())
			return true;
	return false;
}

int resolver_fd(const struct resolver *r)
{
	return r->sockets[0];
}

static int compare_records(const void *a, const void *b)
{
	const struct name_record *x = a, *y = b;

	return ip_address_compare(x->address, y->address) ?: x->port - y->port;
}

/* A name server may answer with a changing part of the addresses, so each stays for a few answers. True: they have changed. */
static bool merge(struct name_answer *known, const struct name_answer *answer)
{
	bool changed = false;
	size_t kept = 0;

	for (size_t i = 0; i < known->count; i++)
		known->records[i].misses++;
	for (const struct name_record *now = answer->records; now < answer->records + answer->count; now++) {
		size_t i = 0;

		while (i < known->count && compare_records(&known->records[i], now))
			i++;
		if (i < known->count ? !known->records[i].misses : !ARRAY_ROOM(known->records, known->count))
			continue;
		changed |=
		    i == known->count || known->records[i].weight != now->weight || known->records[i].priority != now->priority;
		known->count += i == known->count;
		known->records[i] = *now;
	}
	for (size_t i = 0; i < known->count; i++)
		if (known->records[i].misses < MISSES_MAX)
			known->records[kept++] = known->records[i];
	changed |= kept != known->count;
	known->count = kept;
	if (kept)
		qsort(known->records, kept, sizeof(*known->records), compare_records);
	return changed;
}

bool resolver_work(struct resolver *r)
{
	bool changed = false;

	for (struct name_answer answer; receive(r, &answer); free(answer.records)) {
		struct name *n = find(r, answer.name, answer.prefers_ipv6);
		struct error line;

		r->threads--;
		if (!n)
			continue;
		n->due_ms = dp_now_ms() + INTERVAL_MS;
		n->pending_ms = 0;
		if ((answer.error || !merge(&n->known, &answer)) && answer.error == n->known.error)
			continue;
		n->known.error = answer.error;
		if (answer.error)
			error_set(&line, 0, "cannot resolve %s: %s; its %zu servers stay", answer.name, answer.error,
				  n->known.count);
		else
			error_set(&line, 0, "%s stands for %zu servers", answer.name, n->known.count);
		r->log(r->context, line.message);
		changed = true;
	}
	if (changed)
		save(r);
	start_lookups(r);
	return changed;
}

static void add_servers(const struct fit *fit, struct static_service *s, const struct static_backend *entry,
			const struct name_answer *a)
{
	uint16_t best = UINT16_MAX;
	struct error warning;

	if (!array_resize((void *)&s->backends, s->backend_count + a->count, sizeof(*s->backends)))
		return;
	for (size_t i = 0; i < a->count; i++)
		best = a->records[i].priority < best ? a->records[i].priority : best;
	for (const struct name_record *record = a->records; record < a->records + a->count; record++) {
		const uint32_t weight = (uint32_t)entry->file_weight * (record->weight ?: 1);
		struct static_backend *b = &s->backends[s->backend_count];
		const char *fault;

		*b = *entry;
		b->address = record->address;
		b->port = record->port ?: b->port;
		b->weight = b->file_weight = weight < LB_WEIGHT_MAX ? (uint16_t)weight : LB_WEIGHT_MAX;
		b->state = b->file_state;
		b->backup |= record->priority > best;
		fault = mesh_resolved_fault(fit->mesh, s, s->backend_count);
		s->backend_count += !fault;
		if (fault && *fault &&
		    error_set(&warning, -EINVAL, "service %s: server %s is left out: %s", s->name,
			      ip_endpoint_text(b->address, b->port).text, fault))
			fit->warn(fit->context, &warning);
	}
}

void resolver_expand(const struct resolver *r, const struct fit *fit, struct static_service *s)
{
	struct error warning;
	uint32_t listed;

	while (s->backend_count && s->backends[s->backend_count - 1].name)
		s->backend_count--;
	listed = s->backend_count;
	for (uint32_t i = 0; i < s->named_count; i++) {
		const struct name *n = find(r, s->named[i].name, prefers_ipv6(fit->mesh, s));

		if (n && n->known.count)
			add_servers(fit, s, &s->named[i], &n->known);
		else if (error_set(&warning, -ENOENT, "service %s: %s does not resolve, so it stands for no server yet", s->name,
				   s->named[i].name))
			fit->warn(fit->context, &warning);
	}
	if (s->backend_count > listed)
		fit_remove_servers(fit, s, listed);
}
