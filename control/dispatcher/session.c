/* SPDX-License-Identifier: BSD-2-Clause */
#include "control/dispatcher/session.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "control/base/clock.h"
#include "control/base/id.h"
#include "control/dispatcher/session_finder.h"
#include "control/dispatcher/session_logs.h"
#include "control/dispatcher/session_news.h"
#include "control/dispatcher/session_reports.h"
#include "control/store/message.h"

enum {
	ASSIGNMENTS_SIZE_MAX = 256 << 20, /* that come in parts */
	RETRY_MS = 20,
	REMOVED_RETRY_MS = 5000,
	FORGET_MS = 500,       /* between two requests for all of it */
	PERIOD_MS = 200,       /* until the leader has said */
	SILENCE_MIN_MS = 1000, /* then others are asked whether they lead */
	GONE_AFTER = 4,        /* times that, and the connection is given up */
	HANDLES = 4,
};

struct session {
	uv_loop_t *loop;
	struct session_events events;
	Fl__NodeDescription *description;                           /* one block */
	char addr[LINK_ADDRESS_SIZE], raft_addr[LINK_ADDRESS_SIZE]; /* "": none */

	struct finder finder;
	struct link *link; /* to the leader; NULL: none */
	bool connected;    /* and the agent knows it */
	bool removed;      /* the node is none of the cluster's any more */
	bool closing;

	/* What the agent has. */
	char id[2 * ID_SIZE]; /* of the session whose versions these are */
	uint64_t assignments, mesh;
	bool forgets; /* all of it is to come again */
	uint64_t forgot_at;
	uint8_t *parts; /* of assignments */
	size_t parts_size;

	struct session_reports reports;
	uint64_t calls, reporting; /* the call that is not answered yet; 0: none */
	bool described;            /* the leader knows our description */
	struct session_news news;
	bool takes_attachments;

	/* Tickets of who waits for the mesh to be everywhere: given, asked for, and that call. */
	uint64_t tickets, asked, barrier;

	uint32_t period_ms;
	uint64_t heard_at;

	struct session_logs logs;

	uv_timer_t heartbeat;
	uv_prepare_t turn;
	uv_idle_t hurry;
	unsigned int handles;
};

static void say(const struct session *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void say(const struct session *s, const char *format, ...)
{
	char line[512];
	va_list args;

	if (!s->events.said)
		return;
	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	s->events.said(s->events.context, line);
}

static uint32_t with_jitter(uint32_t ms)
{
	uint8_t random = 0;

	id_random_system(NULL, &random, sizeof(random));
	return ms - ms * random / (4 * 256);
}

/* -- the connection */

/* The connection is gone, or to go. */
static void disconnect(struct session *s)
{
	const bool was_connected = s->connected;

	if (s->link)
		link_close(s->link);
	s->link = NULL;
	s->connected = false;
	s->reporting = s->barrier = 0;
	session_reports_lost(&s->reports);
	free(s->parts);
	s->parts = NULL;
	s->parts_size = 0;
	uv_timer_stop(&s->heartbeat);
	if (!s->closing)
		session_logs_lost(&s->logs);
	if (was_connected && !s->closing && s->events.connected)
		s->events.connected(s->events.context, false);
}

/* Where there are many nodes, and heartbeats rare, they do not come back all at once. */
static void reconnect(struct session *s)
{
	uint8_t random = 0;

	id_random_system(NULL, &random, sizeof(random));
	disconnect(s);
	if (!s->closing)
		finder_seek(&s->finder, s->removed
					    ? REMOVED_RETRY_MS
					    : RETRY_MS + (s->period_ms - PERIOD_MS) * random / 512);
}

static int open_session(struct session *s, struct link *link)
{
	Fl__NodeAddresses addresses = session_news_addresses(&s->news);
	Fl__SessionOpen open = FL__SESSION_OPEN__INIT;

	open.description = s->description;
	open.session_id = s->id[0] ? s->id : NULL;
	open.has_assignments = open.has_mesh = open.has_version = true;
	open.assignments = s->assignments;
	open.mesh = s->mesh;
	open.version = 1;
	open.addr = s->addr[0] ? s->addr : NULL;
	open.raft_addr = s->raft_addr[0] ? s->raft_addr : NULL;
	open.addresses = s->news.addresses ? &addresses : NULL;
	return link_send(link, FL__KIND__SESSION_OPEN, 0, &open.base);
}

static int greet(void *context, struct link *link)
{
	return open_session(context, link);
}

/* A manager reaches itself by loopback. */
static void log_leader(const struct session *s, const char *address)
{
	if (!strncmp(address, "127.", strlen("127.")) || !strncmp(address, "[::1]", strlen("[::1]")))
		say(s, "this node is the leader");
	else
		say(s, "the leader is node %s", address);
}

/* A leader that is silent may be busy: it stays ours until another one answers, or for long. */
static void beat(uv_timer_t *timer)
{
	struct session *s = timer->data;
	const uint64_t silence = uv_now(s->loop) - s->heard_at;
	const uint64_t patience =
	    3 * s->period_ms > SILENCE_MIN_MS ? 3 * s->period_ms : SILENCE_MIN_MS;

	if (silence > GONE_AFTER * patience) {
		say(s, "warning: the leader, node %s, is silent", link_peer(s->link)->address);
		reconnect(s);
		return;
	}
	if (silence > patience)
		finder_seek(&s->finder, RETRY_MS);
	link_send(s->link, FL__KIND__HEARTBEAT, ++s->calls, NULL);
	uv_timer_start(timer, beat, with_jitter(s->period_ms), 0);
}

static void closed(void *context, struct link *link, int code, const char *why)
{
	struct session *s = context;

	(void)code;
	if (!s->removed)
		say(s, "warning: the leader, node %s, is gone: %s", link_peer(link)->address, why);
	s->link = NULL;
	reconnect(s);
}

/* -- what the leader says */

static void note_managers(struct session *s, const Fl__SessionInfo *info)
{
	const char *leader = link_peer(s->link)->address;

	if (!info->n_managers)
		return;
	s->finder.count = s->finder.next = 0;
	/* Should this one go, others are asked first. */
	for (size_t i = 0; i < info->n_managers; i++) {
		if (info->managers[i]->addr && strcmp(info->managers[i]->addr, leader) != 0)
			finder_add_manager(&s->finder, info->managers[i]->addr);
	}
	finder_add_manager(&s->finder, leader);
}

static void take_info(struct session *s, const Fl__SessionInfo *info)
{
	const bool begins = !s->connected && !info->removed;

	if (info->session_id && strlen(info->session_id) < sizeof(s->id))
		strcpy(s->id, info->session_id);
	note_managers(s, info);
	if (info->heartbeat_period >= PERIOD_MS * INT64_C(1000000) &&
	    info->heartbeat_period < INT64_C(60000000000))
		s->period_ms = (uint32_t)(info->heartbeat_period / 1000000);
	s->removed = info->removed;
	s->takes_attachments = info->takes_attachments;
	s->connected |= begins;
	if (begins && s->link)
		log_leader(s, link_peer(s->link)->address);
	if (s->events.told)
		s->events.told(s->events.context, info);
	if (begins && !s->closing && s->events.connected)
		s->events.connected(s->events.context, true);
}

/* Whether a change is of what we have; else all of it is asked for. */
static bool fits(struct session *s, bool complete, uint64_t since, uint64_t have)
{
	if (complete || (since == have && have))
		return true;
	s->forgets = have != 0; /* else all of it is on its way */
	return false;
}

static void take_assignments(struct session *s, const Fl__Assignments *assignments)
{
	if (s->forgets || !fits(s, assignments->complete, assignments->since, s->assignments))
		return;
	s->assignments = assignments->version;
	if (s->events.assigned)
		s->events.assigned(s->events.context, assignments);
}

static void take_mesh(struct session *s, const Fl__MeshUpdate *update)
{
	if (s->forgets || !fits(s, update->complete, update->since, s->mesh))
		return;
	s->mesh = update->version;
	if (s->events.mesh)
		s->events.mesh(s->events.context, update);
}

static int take_part(struct session *s, const uint8_t *bytes, size_t size)
{
	uint8_t *parts;

	if (s->parts_size + size > ASSIGNMENTS_SIZE_MAX)
		return -EMSGSIZE;
	parts = realloc(s->parts, s->parts_size + size + 1);
	if (!parts)
		return -ENOMEM;
	memcpy(parts + s->parts_size, bytes, size);
	s->parts = parts;
	s->parts_size += size;
	return 0;
}

static void take_answer(struct session *s, const Fl__AttachmentAnswer *answer)
{
	if (s->events.attached)
		s->events.attached(s->events.context, answer);
}

static void take_survey(struct session *s, const Fl__Survey *survey)
{
	if (s->events.surveyed && survey->from)
		s->events.surveyed(s->events.context, survey);
}

void session_survey(struct session *s, const Fl__Survey *survey)
{
	if (s->connected)
		(void)link_send(s->link, FL__KIND__SURVEY, 0, &survey->base);
}

/* -- logs */

static void take_subscription(struct session *s, const Fl__AgentLogsRequest *request)
{
	session_logs_subscribe(&s->logs, s->link, request);
}

static void take_cancel(struct session *s, const Fl__AgentLogsRequest *request)
{
	session_logs_cancel(&s->logs, request->subscription);
}

static void take_receipt(struct session *s, const Fl__LogsMessage *receipt)
{
	session_logs_receipt(&s->logs, receipt);
}

static void drained(void *context, struct link *link)
{
	struct session *s = context;

	(void)link;
	session_logs_drained(&s->logs);
}

int session_send_logs(struct session *s, const Fl__LogsMessage *message)
{
	return session_logs_send(&s->logs, s->link, ++s->calls, message);
}

/* -- messages */

/* Hands a message over and frees it. What cannot be read ends the connection. */
#define TAKE(unpacked, take)                                                                       \
	do {                                                                                       \
		void *message = unpacked;                                                          \
                                                                                                   \
		if (!message)                                                                      \
			return -EBADMSG;                                                           \
		take(s, message);                                                                  \
		protobuf_c_message_free_unpacked(message, NULL);                                   \
		return 0;                                                                          \
	} while (0)

static int take_whole_assignments(struct session *s, const uint8_t *bytes, size_t size)
{
	if (s->parts) {
		const int rc = take_part(s, bytes, size);
		uint8_t *parts = s->parts;
		Fl__Assignments *all;

		if (rc)
			return rc;
		all = fl__assignments__unpack(NULL, s->parts_size, parts);
		free(parts);
		s->parts = NULL;
		s->parts_size = 0;
		if (!all)
			return -EBADMSG;
		take_assignments(s, all);
		fl__assignments__free_unpacked(all, NULL);
		return 0;
	}
	TAKE(fl__assignments__unpack(NULL, size, bytes), take_assignments);
}

static int take(struct session *s, uint32_t kind, uint64_t call, const uint8_t *bytes, size_t size)
{
	switch (kind) {
	case FL__KIND__SESSION_INFO:
		TAKE(fl__session_info__unpack(NULL, size, bytes), take_info);
	case FL__KIND__REDIRECT: /* it leads no more */
		reconnect(s);
		return 0;
	case FL__KIND__PART:
		return take_part(s, bytes, size);
	case FL__KIND__ASSIGNMENTS:
		return take_whole_assignments(s, bytes, size);
	case FL__KIND__MESH_UPDATE:
		TAKE(fl__mesh_update__unpack(NULL, size, bytes), take_mesh);
	case FL__KIND__TASK_REPORT_REPLY:
		if (call == s->reporting) {
			s->reporting = 0;
			session_reports_done(&s->reports, call);
		}
		return 0;
	case FL__KIND__MESH_BARRIER:
		if (call == s->barrier) {
			s->barrier = 0;
			if (s->events.mesh_everywhere)
				s->events.mesh_everywhere(s->events.context, s->asked);
		}
		return 0;
	case FL__KIND__ATTACHMENT_ANSWER:
		TAKE(fl__attachment_answer__unpack(NULL, size, bytes), take_answer);
	case FL__KIND__SURVEY:
		TAKE(fl__survey__unpack(NULL, size, bytes), take_survey);
	case FL__KIND__AGENT_LOGS_SUBSCRIBE:
		TAKE(fl__agent_logs_request__unpack(NULL, size, bytes), take_subscription);
	case FL__KIND__AGENT_LOGS_CANCEL:
		TAKE(fl__agent_logs_request__unpack(NULL, size, bytes), take_cancel);
	case FL__KIND__LOGS_MESSAGE:
		TAKE(fl__logs_message__unpack(NULL, size, bytes), take_receipt);
	default:
		return 0; /* a heartbeat's answer, or of a newer version */
	}
}

static void received(void *context, struct link *link, uint32_t kind, uint64_t call,
		     const uint8_t *bytes, size_t size)
{
	struct session *s = context;
	int rc;

	s->heard_at = uv_now(s->loop);
	if (s->finder.seeks)
		finder_rest(&s->finder);
	rc = take(s, kind, call, bytes, size);
	if (!rc || s->closing)
		return;
	say(s, "warning: the leader, node %s, cannot be understood: %s", link_peer(link)->address, strerror(-rc));
	reconnect(s);
}

static void found(void *context, struct link *link, const uint8_t *bytes, size_t size)
{
	static const struct link_events link_events = {
	    .received = received, .drained = drained, .closed = closed};
	struct session *s = context;

	if (s->link)
		disconnect(s); /* the one before was silent */
	if (s->closing) {
		link_close(link);
		return;
	}
	s->link = link;
	s->described = true;
	s->forgets = false;
	session_news_lost(&s->news); /* its addresses may be others since it was asked */
	link_set_context(link, &link_events, s);
	uv_timer_start(&s->heartbeat, beat, with_jitter(s->period_ms), 0);
	received(s, link, FL__KIND__SESSION_INFO, 0, bytes, size);
}

static void wake(uv_idle_t *idle)
{
	uv_idle_stop(idle);
}

/* There is something to say, and the loop may be about to sleep. */
static void hurry(struct session *s)
{
	if (s->connected && !s->closing)
		uv_idle_start(&s->hurry, wake);
}

/* Which the worker's times are from. */
/* One at a time: who comes meanwhile is asked for with the next. */
static void ask_barrier(struct session *s)
{
	if (link_send(s->link, FL__KIND__MESH_BARRIER, s->calls + 1, NULL))
		return;
	s->barrier = ++s->calls;
	s->asked = s->tickets;
}

/* What one turn of the loop has brought goes out together. */
static void turn(uv_prepare_t *prepare)
{
	struct session *s = prepare->data;
	uint8_t *bytes;
	size_t size;

	if (!s->connected)
		return;
	if (s->forgets && uv_now(s->loop) >= s->forgot_at + FORGET_MS) {
		s->assignments = s->mesh = 0;
		s->forgot_at = uv_now(s->loop);
		s->forgets = open_session(s, s->link) != 0;
	}
	if (!s->described)
		s->described = !link_send(s->link, FL__KIND__NODE_REPORT, 0, &s->description->base);
	session_news_tell(&s->news, s->link, s->takes_attachments);
	if (s->asked != s->tickets && !s->barrier)
		ask_barrier(s);
	if (s->reporting ||
	    !(bytes = session_reports_pack(&s->reports, s->calls + 1, clock_wall_ns(), &size)))
		return;
	s->reporting = ++s->calls;
	if (link_send_bytes(s->link, FL__KIND__TASK_REPORT, s->reporting, bytes, size)) {
		s->reporting = 0;
		session_reports_lost(&s->reports);
	}
	free(bytes);
}

/* -- its life */

static void handle_closed(uv_handle_t *handle)
{
	struct session *s = handle->data;

	if (--s->handles)
		return;
	session_reports_clear(&s->reports);
	free(s->description);
	session_news_clear(&s->news);
	free(s);
}

static int set_description(struct session *s, const Fl__NodeDescription *description)
{
	static const Fl__NodeDescription none = FL__NODE_DESCRIPTION__INIT;
	const Fl__NodeDescription *from = description ? description : &none;
	void *block = malloc(message_block_size(&from->base));

	if (!block)
		return -ENOMEM;
	free(s->description);
	s->description = (Fl__NodeDescription *)message_block_copy(&from->base, block);
	s->described = false;
	return 0;
}

int session_describe(struct session *s, const Fl__NodeDescription *description)
{
	hurry(s);
	return set_description(s, description);
}

int session_set_addresses(struct session *s, const struct in_addr *addresses, size_t count)
{
	hurry(s);
	return session_news_set_addresses(&s->news, addresses, count);
}

void session_set_addresses6(struct session *s, const struct in6_addr *addresses, size_t count)
{
	address6_list_set(&s->news.addresses6, addresses, count * sizeof(*addresses));
}

void session_set_mtu(struct session *s, uint32_t mtu)
{
	if (s->news.mtu == mtu)
		return;
	s->news.mtu = mtu;
	s->news.addresses_told = false;
	hurry(s);
}

int session_set_attachments(struct session *s, const Fl__NodeAttachments *all)
{
	hurry(s);
	return session_news_set_attachments(&s->news, all);
}

int session_open(const struct session_options *options, struct session **out)
{
	struct session *s = calloc(1, sizeof(*s));
	const struct finder_events finding = {greet, found, s};

	if (!s)
		return -ENOMEM;
	s->loop = options->loop;
	s->events = options->events;
	s->logs.events = &s->events;
	s->period_ms = PERIOD_MS;
	if (set_description(s, options->description)) {
		free(s);
		return -ENOMEM;
	}
	snprintf(s->addr, sizeof(s->addr), "%s", options->addr ? options->addr : "");
	snprintf(s->raft_addr, sizeof(s->raft_addr), "%s",
		 options->raft_addr ? options->raft_addr : "");
	finder_init(&s->finder, s->loop, options->identity, &finding);
	if (options->addr && options->own_addr)
		finder_set_own(&s->finder, options->addr, options->own_addr);
	for (size_t i = 0; i < options->manager_count; i++)
		finder_add_manager(&s->finder, options->managers[i]);
	session_reports_init(&s->reports);
	s->handles = HANDLES;
	uv_timer_init(s->loop, &s->heartbeat);
	uv_prepare_init(s->loop, &s->turn);
	uv_idle_init(s->loop, &s->hurry);
	s->finder.timer.data = s->heartbeat.data = s->turn.data = s->hurry.data = s;
	uv_prepare_start(&s->turn, turn);
	finder_seek(&s->finder, 0);
	*out = s;
	return 0;
}

void session_close(struct session *s, bool orderly)
{
	s->closing = true;
	if (orderly && s->connected)
		link_send(s->link, FL__KIND__SESSION_CLOSE, 0, NULL);
	disconnect(s);
	finder_close(&s->finder);
	uv_close((uv_handle_t *)&s->finder.timer, handle_closed);
	uv_close((uv_handle_t *)&s->heartbeat, handle_closed);
	uv_close((uv_handle_t *)&s->turn, handle_closed);
	uv_close((uv_handle_t *)&s->hurry, handle_closed);
}

int session_report(struct session *s, const char *task_id, const Fl__TaskStatus *status)
{
	hurry(s);
	return session_reports_put(&s->reports, task_id, status);
}

void session_mesh_in_force(struct session *s, uint64_t version, bool failed)
{
	session_news_set_in_force(&s->news, version, failed);
	hurry(s);
}

uint64_t session_await_mesh(struct session *s)
{
	if (!s->connected)
		return 0;
	hurry(s);
	return ++s->tickets;
}

void session_forget(struct session *s)
{
	s->forgets = true;
	hurry(s);
}

void session_set_identity(struct session *s, struct link_identity *identity)
{
	finder_set_identity(&s->finder, identity);
}

bool session_is_connected(const struct session *s)
{
	return s->connected;
}
