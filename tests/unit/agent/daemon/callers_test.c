/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * Who may call what between nodes, over loopback: a manager with all its parts, and callers with every kind of certificate.
 */
#include "tests/unit/agent/daemon/callers_bed.h"

static void has_opened(void *context, struct link *link)
{
	(void)context, (void)link;
	opened = true;
}

static void tell(struct link *link, uint32_t kind, const ProtobufCMessage *message)
{
	assert_int_equal(link_send(link, kind, 1, message), 0);
}

static void send_renewal(struct link *link)
{
	Fl__CertificateRequest request = FL__CERTIFICATE_REQUEST__INIT;
	char *key, *csr;

	assert_int_equal(csr_new_key(&key, NULL), 0);
	assert_int_equal(csr_create(key, &csr, NULL), 0);
	request.has_csr = true;
	request.csr = (ProtobufCBinaryData){strlen(csr), (uint8_t *)csr};
	tell(link, FL__KIND__CERTIFICATE_REQUEST, &request.base);
	free(key);
	free(csr);
}

/* The caller's name is the id of what it makes. */
static void send_proposal(struct link *link, const char *who)
{
	struct transaction *transaction = transaction_new(manager_now(host.manager), false);
	Fl__ProposeRequest request = FL__PROPOSE_REQUEST__INIT;
	Fl__ConfigSpec spec = FL__CONFIG_SPEC__INIT;
	Fl__Config config = FL__CONFIG__INIT;
	size_t size;

	config.id = spec.name = (char *)(uintptr_t)who;
	config.spec = &spec;
	assert_int_equal(transaction_create(transaction, &config.base), 0);
	request.has_transaction = true;
	request.transaction.data = (uint8_t *)(uintptr_t)transaction_bytes(transaction, &size);
	request.transaction.len = size;
	tell(link, FL__KIND__PROPOSE, &request.base);
	transaction_free(transaction);
}

static void send_request(struct link *link, enum request request, const char *who)
{
	const Fl__LogsRequest logs = FL__LOGS_REQUEST__INIT;
	const Fl__TaskReport report = FL__TASK_REPORT__INIT;
	const Fl__NodeAttachments places = FL__NODE_ATTACHMENTS__INIT;
	Fl__SessionOpen open = FL__SESSION_OPEN__INIT;
	Fl__LeaveRequest leave = FL__LEAVE_REQUEST__INIT;

	open.has_version = true;
	open.version = 1;
	leave.node_id = (char *)(uintptr_t)who;
	if (request == ROOT)
		tell(link, FL__KIND__ROOT_REQUEST, NULL);
	else if (request == RENEWAL)
		send_renewal(link);
	else if (request == PROPOSAL)
		send_proposal(link, who);
	else if (request == LOGS)
		tell(link, FL__KIND__LOGS_SUBSCRIBE, &logs.base);
	else if (request == SESSION)
		tell(link, FL__KIND__SESSION_OPEN, &open.base);
	else if (request == HEARTBEAT)
		tell(link, FL__KIND__HEARTBEAT, NULL);
	else if (request == REPORT)
		tell(link, FL__KIND__TASK_REPORT, &report.base);
	else if (request == PLACES)
		tell(link, FL__KIND__NODE_ATTACHMENTS, &places.base);
	else
		tell(link, FL__KIND__LEAVE_REQUEST, &leave.base);
}

static void dial(struct link_identity *identity, const struct link_events *events,
		 struct link **link)
{
	opened = false;
	assert_int_equal(
	    link_dial(&loop, host.address, identity, NODE_ROLE_MANAGERS, 5000, events, link, link),
	    0);
}

static int ask(struct link_identity *identity, enum request request, const char *who)
{
	const struct link_events events = {
	    .opened = has_opened, .received = received, .closed = closed};
	struct link *link;

	outcome = NOTHING;
	dial(identity, &events, &link);
	send_request(link, request, who);
	link_bed_wait(&loop, outcome);
	link_close(link);
	return outcome;
}

static void raft_ready(void *owner, const struct tls_identity *peer)
{
	(void)owner, (void)peer;
}

/* TLS 1.3 does not say that a certificate was accepted: the greeting does. */
static void raft_data(void *owner, const uint8_t *data, size_t size)
{
	(void)owner, (void)data, (void)size;
	outcome = ANSWERED;
}

static void raft_drained(void *owner)
{
	(void)owner;
}

static void raft_closed(void *owner, int err, const char *why)
{
	(void)err, (void)why;
	*(struct stream **)owner = NULL;
	outcome = outcome ? outcome : SHUT_OUT;
}

static int ask_raft(const struct link_identity *identity)
{
	static const struct stream_events events = {
	    .ready = raft_ready, .data = raft_data, .drained = raft_drained, .closed = raft_closed};
	struct stream_home home = {.loop = &loop};
	struct stream *stream = NULL;
	struct address address;

	outcome = NOTHING;
	assert_int_equal(raft_address_parse(host.raft_address, &address), 0);
	assert_int_equal(stream_dial(&home, (const struct sockaddr *)&address.sockaddr,
				     identity->tls, 5000, &events, &stream, &stream),
			 0);
	link_bed_wait(&loop, outcome);
	stream_close(stream);
	return outcome;
}

static struct link_identity *identity_of(const struct caller_row *row,
					 const struct cluster_ca *other)
{
	struct link_bed_node certificate = row->certificate;
	struct link_identity *identity;
	char *pem, *key;

	if (row->authority == NO_CERTIFICATE) {
		assert_int_equal(
		    link_identity_new(cluster.ca.root.certificate, NULL, NULL, &identity, NULL), 0);
		return identity;
	}
	certificate.node = row->who;
	certificate.cluster = certificate.cluster ? certificate.cluster : cluster.id;
	link_bed_issue(row->authority == OURS ? &cluster.ca : other, certificate, &pem, &key);
	assert_int_equal(link_identity_new(cluster.ca.root.certificate, pem, key, &identity, NULL),
			 0);
	free(pem);
	free(key);
	return identity;
}

static void who_may_call_what(void **state)
{
	static const char *const names[REQUESTS] = {"root",      "renewal", "proposal", "logs",
						    "heartbeat", "report",  "places",   "raft",
						    "leave",     "session"};
	struct cluster_ca other = link_bed_authority();
	unsigned int wrong = 0;

	(void)state;
	for (size_t i = 0; i < ROWS; i++) {
		struct link_identity *identity = identity_of(&rows[i], &other);

		for (enum request request = 0; request < REQUESTS; request++) {
			const int found = request == RAFT ? ask_raft(identity)
							  : ask(identity, request, rows[i].who);

			if (found == rows[i].outcomes[request])
				continue;
			print_error("%s, %s: %d, not %d\n", rows[i].who, names[request], found,
				    rows[i].outcomes[request]);
			wrong++;
		}
		/* Who is refused has changed nothing. */
		assert_int_equal(store_get(manager_view(host.manager), STORE_CONFIG, rows[i].who) !=
				     NULL,
				 rows[i].outcomes[PROPOSAL] == ANSWERED);
		link_identity_release(identity);
	}
	assert_int_equal(wrong, 0);
	cluster_ca_clear(&other);
}

/* A node with too many connections loses its oldest one, and no other node any. */
static void who_keeps_connecting_hangs_up_on_itself(void **state)
{
	const struct link_events events = {
	    .opened = has_opened, .received = received, .closed = closed};
	struct caller_row one = {.who = "worker"}, other = {.who = "promoted"};
	struct link_identity *own = identity_of(&one, NULL), *others = identity_of(&other, NULL);
	struct link *links[CALLERS_OF_A_NODE_MAX + 1], *bystander;

	(void)state;
	outcome = NOTHING;
	dial(others, &events, &bystander);
	link_bed_wait(&loop, opened);
	for (size_t i = 0; i <= CALLERS_OF_A_NODE_MAX; i++) {
		assert_int_equal(outcome, NOTHING);
		dial(own, &events, &links[i]);
		link_bed_wait(&loop, opened);
	}
	link_bed_wait(&loop, outcome);
	assert_null(links[0]);
	assert_non_null(bystander);
	link_close(bystander);
	for (size_t i = 1; i <= CALLERS_OF_A_NODE_MAX; i++) {
		assert_non_null(links[i]);
		link_close(links[i]);
	}
	link_identity_release(own);
	link_identity_release(others);
}

/* Whoever sends it, and changes nothing. */
static void what_is_malformed_is_refused(void **state)
{
	static const uint8_t junk[] = {0x0a, 0x7f, 'j',
				       'u',  'n',  'k'}; /* a field that is longer than all */
	static const struct {
		uint32_t kind;
		int outcome;
	} cases[] = {
	    {FL__KIND__CERTIFICATE_REQUEST, -EINVAL},
	    {FL__KIND__LEAVE_REQUEST, -EINVAL},
	    {FL__KIND__PROPOSE, -EBADMSG},
	    {FL__KIND__LOGS_SUBSCRIBE, HUNG_UP},
	    {FL__KIND__SESSION_OPEN, HUNG_UP},
	    {99, HUNG_UP},
	};
	const struct link_events events = {
	    .opened = has_opened, .received = received, .closed = closed};
	struct link_identity *identity = identity_of(&rows[0], NULL);
	const size_t nodes = store_count(manager_view(host.manager), STORE_NODE);
	Fl__CertificateRequest request = FL__CERTIFICATE_REQUEST__INIT;
	Fl__ProposeRequest proposal = FL__PROPOSE_REQUEST__INIT;
	struct link *link;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		outcome = NOTHING;
		dial(identity, &events, &link);
		assert_int_equal(link_send_bytes(link, cases[i].kind, 1, junk, sizeof(junk)), 0);
		link_bed_wait(&loop, outcome);
		assert_int_equal(outcome, cases[i].outcome);
		link_close(link);
	}
	/* Messages, but what is in them is none. */
	proposal.has_transaction = request.has_csr = true;
	proposal.transaction = request.csr =
	    (ProtobufCBinaryData){sizeof(junk), (uint8_t *)(uintptr_t)junk};
	request.token = cluster.ca.worker_token;
	dial(identity, &events, &link);
	outcome = NOTHING;
	tell(link, FL__KIND__PROPOSE, &proposal.base);
	link_bed_wait(&loop, outcome);
	assert_int_equal(outcome, -EBADMSG);
	for (int renewal = 0; renewal < 2; renewal++) {
		outcome = NOTHING;
		tell(link, FL__KIND__CERTIFICATE_REQUEST, &request.base);
		link_bed_wait(&loop, outcome);
		assert_int_equal(outcome, -EINVAL);
		request.token = NULL;
	}
	link_close(link);
	link_identity_release(identity);
	assert_int_equal(store_count(manager_view(host.manager), STORE_NODE), nodes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(who_may_call_what, set_up, tear_down),
	    cmocka_unit_test_setup_teardown(who_keeps_connecting_hangs_up_on_itself, set_up,
					    tear_down),
	    cmocka_unit_test_setup_teardown(what_is_malformed_is_refused, set_up, tear_down),
	};

	signal(SIGPIPE, SIG_IGN);
	return cmocka_run_group_tests_name("callers", tests, NULL, NULL);
}
