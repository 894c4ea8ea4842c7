/* SPDX-License-Identifier: BSD-2-Clause */
/*
 * A certificate is asked for -> read what the cluster says now -> sign -> write down whom it is for
 * -> answer. So whoever has a certificate is in the store, and what a lost answer leaves there is
 * found again by the request, which is the same when it comes a second time.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "control/base/nanoseconds.h"
#include "control/membership/founding.h"
#include "control/membership/internal.h"
#include "control/membership/quorum.h"
#include "control/membership/roles.h"
#include "control/proto/cluster.pb-c.h"
#include "control/store/balancing.h"
#include "control/store/data_path.h"
#include "control/store/encryption.h"

enum {
	REQUESTS_MAX = 1024,
	MANAGERS_MAX = 64, /* that an answer names */
};

struct request {
	struct list among;
	struct membership *membership;
	struct link *link; /* NULL: gone */
	uint64_t call;
	uint32_t kind;
	union {
		Fl__CertificateRequest *certificate;
		Fl__LeaveRequest *leave;
	};
	/* What is to be answered once the store has it. */
	char node_id[ID_SIZE];
	enum node_role role;
	uint64_t raft_id;
	char *signed_certificate, *trust;
};

static char *text(const char *from)
{
	return (char *)(uintptr_t)from;
}

static ProtobufCBinaryData bytes_of(const char *from)
{
	return (ProtobufCBinaryData){strlen(from), (uint8_t *)(uintptr_t)from};
}

static void free_request(struct request *request)
{
	list_remove(&request->among);
	request->membership->request_count--;
	if (request->kind == FL__KIND__CERTIFICATE_REQUEST)
		fl__certificate_request__free_unpacked(request->certificate, NULL);
	else
		fl__leave_request__free_unpacked(request->leave, NULL);
	free(request->signed_certificate);
	free(request->trust);
	free(request);
}

void membership_requests_drop(struct membership *m)
{
	while (!list_is_empty(&m->requests)) {
		struct request *request = LIST_ENTRY(m->requests.next, struct request, among);

		manager_forget(m->options.manager, request);
		free_request(request);
	}
}

void membership_gone(struct membership *m, struct link *link)
{
	for (struct list *at = m->requests.next; at != &m->requests; at = at->next) {
		struct request *request = LIST_ENTRY(at, struct request, among);

		if (request->link == link)
			request->link = NULL;
	}
}

/* -- answers ----------------------------------------------------------------------------------- */

static void refuse(struct link *link, uint32_t kind, uint64_t call, int code, const char *why)
{
	Fl__Refusal refusal = FL__REFUSAL__INIT;
	Fl__CertificateReply certificate = FL__CERTIFICATE_REPLY__INIT;
	Fl__LeaveReply leave = FL__LEAVE_REPLY__INIT;

	refusal.has_code = true;
	refusal.code = code;
	refusal.message = text(why);
	certificate.refusal = leave.refusal = &refusal;
	if (!link)
		return;
	if (kind == FL__KIND__CERTIFICATE_REQUEST)
		(void)link_send(link, FL__KIND__CERTIFICATE_REPLY, call, &certificate.base);
	else
		(void)link_send(link, FL__KIND__LEAVE_REPLY, call, &leave.base);
}

/* The request is over. */
static void refuse_request(struct request *request, const struct error *error)
{
	refuse(request->link, request->kind, request->call, error->code, error->message);
	free_request(request);
}

/* Those that raft knows, with where it finds them. */
static size_t list_managers(const struct membership *m, struct raft_status *status,
			    Fl__Manager *managers, Fl__Manager **list)
{
	struct store_iterator nodes;
	const Fl__Node *node;
	size_t count = 0;

	raft_node_get_status(manager_raft(m->options.manager), status);
	store_iterate_index(manager_view(m->options.manager), STORE_NODES_BY_ROLE,
			    store_role_key(FL__NODE_SPEC__ROLE__MANAGER), &nodes);
	while (count < MANAGERS_MAX && (node = store_next(&nodes))) {
		const uint64_t id = membership_raft_id(node);
		const struct raft_member *member =
		    id ? raft_members_find(&status->members, id) : NULL;

		if (!node->manager_status || !node->manager_status->addr || !member)
			continue;
		managers[count] = (Fl__Manager)FL__MANAGER__INIT;
		managers[count].node_id = node->id;
		managers[count].addr = node->manager_status->addr;
		managers[count].raft_addr = text(member->address);
		managers[count].has_raft_id = managers[count].has_leader = true;
		managers[count].raft_id = id;
		managers[count].leader = id == status->leader;
		list[count] = &managers[count];
		count++;
	}
	return count;
}

/* Without those that are to go and still lead, or help to. */
static size_t list_removed(const struct membership *m, const struct raft_status *status,
			   uint64_t removed[NODE_LOST_MAX])
{
	const Fl__Cluster *cluster = store_cluster(manager_view(m->options.manager));
	size_t count = 0;

	for (size_t i = 0; cluster && i < cluster->n_removed_managers && count < NODE_LOST_MAX; i++)
		if (!raft_members_find(&status->members, cluster->removed_managers[i]))
			removed[count++] = cluster->removed_managers[i];
	return count;
}

static void hand_over(struct request *request)
{
	Fl__Manager managers[MANAGERS_MAX], *list[MANAGERS_MAX];
	uint64_t removed[NODE_LOST_MAX];
	Fl__CertificateReply reply = FL__CERTIFICATE_REPLY__INIT;
	struct raft_status status;

	reply.node_id = request->node_id;
	reply.has_role = reply.has_certificate = reply.has_trust = true;
	reply.role = request->role == NODE_MANAGER ? FL__NODE_SPEC__ROLE__MANAGER
						   : FL__NODE_SPEC__ROLE__WORKER;
	reply.certificate = bytes_of(request->signed_certificate);
	reply.trust = bytes_of(request->trust);
	reply.has_raft_id = request->raft_id != 0;
	reply.raft_id = request->raft_id;
	reply.n_managers = list_managers(request->membership, &status, managers, list);
	reply.managers = list;
	if (request->role == NODE_MANAGER)
		reply.n_removed_managers = list_removed(request->membership, &status, removed);
	reply.removed_managers = removed;
	if (request->link)
		(void)link_send(request->link, FL__KIND__CERTIFICATE_REPLY, request->call,
				&reply.base);
	free_request(request);
}

static void was_written(void *context, const struct manager_outcome *outcome)
{
	struct request *request = context;
	struct error error;

	if (outcome->err) {
		manager_explain(request->membership->options.manager, outcome->err, &error);
		refuse_request(request, &error);
	} else if (outcome->outcomes[0] != STORE_DONE) {
		/* The node has changed meanwhile: who asks again gets what follows from that. */
		error_set(&error, -EAGAIN, "rpc error: code = Aborted desc = %s",
			    store_outcome_text((enum store_outcome)outcome->outcomes[0]));
		refuse_request(request, &error);
	} else if (request->kind == FL__KIND__CERTIFICATE_REQUEST) {
		hand_over(request);
	} else {
		const Fl__LeaveReply reply = FL__LEAVE_REPLY__INIT;

		if (request->link)
			(void)link_send(request->link, FL__KIND__LEAVE_REPLY, request->call,
					&reply.base);
		free_request(request);
	}
}

/* -- certificates ------------------------------------------------------------------------------ */

static int64_t life_of(const Fl__Cluster *cluster)
{
	const Fl__CAConfig *config = cluster->spec ? cluster->spec->ca_config : NULL;
	const int64_t life = config ? config->node_cert_expiry / NS_PER_S : 0;

	return !life ? CA_NODE_LIFE_S : life < CA_NODE_LIFE_MIN_S ? CA_NODE_LIFE_MIN_S : life;
}

static int sign(struct request *request, const Fl__Cluster *cluster, const struct cluster_ca *ca,
		struct error *error)
{
	const ProtobufCBinaryData *csr = &request->certificate->csr;
	const struct signer_order order = {.cluster = cluster->id,
					   .node = request->node_id,
					   .role = request->role,
					   .raft_id = request->raft_id,
					   .now_s = time(NULL),
					   .life_s = life_of(cluster)};
	struct signer *signer;
	int err = cluster_ca_signer(ca, &signer, error);

	if (err)
		return err;
	err = signer_issue(signer, (struct pem){(const char *)csr->data, csr->len}, &order,
			   &request->signed_certificate, error);
	signer_free(signer);
	request->trust = err ? NULL : cluster_ca_trust(ca);
	return err || request->trust ? err : error_set(error, -ENOMEM, "no memory");
}

/* Never used before, by anybody. */
static int draw_raft_id(const struct membership *m, uint64_t *id)
{
	struct raft_status status;
	int err;

	raft_node_get_status(manager_raft(m->options.manager), &status);
	do
		err = id_random_system(NULL, id, sizeof(*id));
	while (!err && (!*id || raft_members_find(&status.members, *id)));
	return err;
}

/* What the store keeps of whom a certificate is for. */
static void describe(const struct request *request, Fl__Certificate *certificate)
{
	certificate->has_role = certificate->has_raft_id = true;
	certificate->role = request->role == NODE_MANAGER ? FL__NODE_SPEC__ROLE__MANAGER
							  : FL__NODE_SPEC__ROLE__WORKER;
	certificate->raft_id = request->raft_id;
	certificate->addr = certificate->raft_addr = NULL;
	if (request->role != NODE_MANAGER)
		return;
	certificate->addr = request->certificate->addr;
	certificate->raft_addr = request->certificate->raft_addr;
}

static void propose(struct request *request, const Fl__Node *node, bool create)
{
	struct manager *manager = request->membership->options.manager;
	struct transaction *transaction = transaction_new(manager_now(manager), false);
	int err = !transaction ? -ENOMEM
		  : create     ? transaction_create(transaction, &node->base)
			       : transaction_update(transaction, &node->base);
	struct error error;

	if (err) {
		error_set(&error, err, "the node's object: %s", strerror(-err));
		refuse_request(request, &error);
	} else {
		manager_propose(manager, transaction, was_written, request);
	}
	transaction_free(transaction);
}

/* A node whose answer was lost asks again with the same request. */
static const Fl__Node *find_same(const struct store_view *view, const struct request *request)
{
	const ProtobufCBinaryData *csr = &request->certificate->csr;
	struct store_iterator nodes;
	const Fl__Node *node;

	store_iterate(view, STORE_NODE, &nodes);
	while ((node = store_next(&nodes))) {
		const Fl__Certificate *certificate = node->certificate;

		if (certificate && certificate->csr.len == csr->len &&
		    !memcmp(certificate->csr.data, csr->data, csr->len) &&
		    roles_wants_manager(node) == (request->role == NODE_MANAGER))
			return node;
	}
	return NULL;
}

static void create_node(struct request *request)
{
	Fl__Node node = FL__NODE__INIT;
	Fl__NodeSpec spec = FL__NODE_SPEC__INIT;
	Fl__NodeStatus status = FL__NODE_STATUS__INIT;
	Fl__Certificate certificate = FL__CERTIFICATE__INIT;
	char host[sizeof(link_peer(request->link)->host)];

	spec.has_role = spec.has_availability = true;
	spec.role = request->role == NODE_MANAGER ? FL__NODE_SPEC__ROLE__MANAGER
						  : FL__NODE_SPEC__ROLE__WORKER;
	spec.availability = request->certificate->availability;
	strcpy(host, link_peer(request->link)->host);
	status.has_state = true;
	status.state = FL__NODE_STATUS__STATE__UNKNOWN;
	status.addr = host;
	describe(request, &certificate);
	certificate.has_csr = certificate.has_state = true;
	certificate.csr = request->certificate->csr;
	certificate.state = FL__CERTIFICATE__STATE__ISSUED;

	node.id = request->node_id;
	node.spec = &spec;
	node.description = request->certificate->description;
	node.status = &status;
	node.has_membership = node.has_role = true;
	node.membership = FL__NODE__MEMBERSHIP__ACCEPTED;
	node.role = FL__NODE_SPEC__ROLE__WORKER; /* until raft has it */
	node.certificate = &certificate;
	propose(request, &node, true);
}

static int let_in(struct request *request, const Fl__Cluster *cluster, const struct cluster_ca *ca,
		  struct error *error)
{
	const struct membership *m = request->membership;
	const Fl__Node *same;
	int err = join_token_admit(request->certificate->token, ca->worker_token, ca->manager_token,
				   &request->role, NULL);

	if (err)
		return error_set(error, err,
				   "rpc error: code = InvalidArgument desc = A valid join token is "
				   "necessary to join this cluster");
	err = balancing_admit_node(manager_view(m->options.manager), request->certificate->description, error);
	if (!err)
		err = encryption_admit_node(manager_view(m->options.manager), request->certificate->description, error);
	if (!err)
		err = data_path_admit_node(manager_view(m->options.manager), NULL, request->certificate->description, error);
	if (err)
		return err;
	same = find_same(manager_view(m->options.manager), request);
	if (same)
		strcpy(request->node_id, same->id);
	else
		err = id_generate(id_random_system, NULL, request->node_id);
	request->raft_id = same ? membership_raft_id(same) : 0;
	if (!err && request->role == NODE_MANAGER && !request->raft_id)
		err = draw_raft_id(m, &request->raft_id);
	if (err)
		return error_set(error, err, "no randomness for an id");
	err = sign(request, cluster, ca, error);
	if (err)
		return err;
	if (same)
		hand_over(request);
	else
		create_node(request);
	return 0;
}

static bool same_text(const char *a, const char *b)
{
	return !strcmp(a ? a : "", b ? b : "");
}

/* Its raft id and where it is, as far as the store lacks them. */
static void update_node(struct request *request, const Fl__Node *node)
{
	Fl__Certificate certificate = FL__CERTIFICATE__INIT;
	Fl__Node update = *node;

	if (node->certificate)
		certificate = *node->certificate;
	if (request->role != NODE_MANAGER ||
	    (certificate.raft_id == request->raft_id &&
	     same_text(certificate.addr, request->certificate->addr) &&
	     same_text(certificate.raft_addr, request->certificate->raft_addr))) {
		hand_over(request);
		return;
	}
	describe(request, &certificate);
	update.certificate = &certificate;
	propose(request, &update, false);
}

static int renew(struct request *request, const Fl__Cluster *cluster, const struct cluster_ca *ca,
		 struct error *error)
{
	const struct membership *m = request->membership;
	const struct node_identity *peer = &link_peer(request->link)->identity;
	const Fl__Node *node = store_get(manager_view(m->options.manager), STORE_NODE, peer->node);
	bool manages;
	int err = 0;

	if (!node)
		return error_set(
		    error, -EACCES,
		    "rpc error: code = PermissionDenied desc = node %s is not part of "
		    "this swarm any more",
		    peer->node);
	strcpy(request->node_id, node->id);
	manages = roles_wants_manager(node) || node->role == FL__NODE_SPEC__ROLE__MANAGER;
	request->raft_id = manages ? membership_raft_id(node) : 0;
	/* Who was a manager and is to be one again is a worker first: what it has of raft is
	 * another member's. */
	if (peer->role == NODE_MANAGER && peer->raft_id != request->raft_id)
		manages = false;
	request->role = manages ? NODE_MANAGER : NODE_WORKER;
	if (!manages)
		request->raft_id = 0;
	else if (!request->raft_id)
		err = draw_raft_id(m, &request->raft_id);
	if (err)
		return error_set(error, err, "no randomness for an id");
	err = sign(request, cluster, ca, error);
	if (!err)
		update_node(request, node);
	return err;
}

static void certify(struct request *request)
{
	const Fl__Cluster *cluster =
	    store_cluster(manager_view(request->membership->options.manager));
	struct cluster_ca ca = {0};
	struct error error;
	int err = cluster ? founding_read_ca(cluster, &ca) : -EAGAIN;

	if (err)
		error_set(&error, err, "this manager does not know the cluster yet");
	else if (request->certificate->token)
		err = let_in(request, cluster, &ca, &error);
	else if (link_peer(request->link)->identified)
		err = renew(request, cluster, &ca, &error);
	else
		err = error_set(&error, -EACCES,
				  "rpc error: code = InvalidArgument desc = A valid join token is "
				  "necessary to join this cluster");
	cluster_ca_clear(&ca);
	if (err)
		refuse_request(request, &error);
}

/* -- leaving ----------------------------------------------------------------------------------- */

/* It is to be no manager any more: the rest is the leader's loop. */
static void let_go(struct request *request)
{
	const struct membership *m = request->membership;
	const struct node_identity *peer = &link_peer(request->link)->identity;
	const char *id = request->leave->node_id;
	const Fl__Node *node =
	    id ? store_get(manager_view(m->options.manager), STORE_NODE, id) : NULL;
	Fl__NodeSpec spec = FL__NODE_SPEC__INIT;
	struct error error;
	Fl__Node update;

	if (!node || !link_peer(request->link)->identified || peer->role != NODE_MANAGER ||
	    strcmp(peer->node, id)) {
		error_set(&error, -EACCES,
			    "rpc error: code = PermissionDenied desc = a manager can take its own "
			    "leave alone");
		refuse_request(request, &error);
		return;
	}
	if (membership_may_leave(m, id, &error)) {
		refuse_request(request, &error);
		return;
	}
	update = *node;
	if (node->spec)
		spec = *node->spec;
	spec.has_role = true;
	spec.role = FL__NODE_SPEC__ROLE__WORKER;
	update.spec = &spec;
	propose(request, &update, false);
}

/* -- requests ---------------------------------------------------------------------------------- */

/* The store holds what was true when the request came: a token that was changed lets nobody in. */
static void was_read(void *context, int err)
{
	struct request *request = context;
	struct error error;

	if (!request->link) {
		free_request(request);
	} else if (err) {
		manager_explain(request->membership->options.manager, err, &error);
		refuse_request(request, &error);
	} else if (request->kind == FL__KIND__CERTIFICATE_REQUEST) {
		certify(request);
	} else {
		let_go(request);
	}
}

static void show_root(struct membership *m, struct link *link, uint64_t call)
{
	const Fl__Cluster *cluster = store_cluster(manager_view(m->options.manager));
	Fl__RootReply reply = FL__ROOT_REPLY__INIT;

	if (cluster && cluster->root_ca) {
		reply.has_ca_cert = true;
		reply.ca_cert = cluster->root_ca->ca_cert;
	}
	(void)link_send(link, FL__KIND__ROOT_REPLY, call, &reply.base);
}

/* One at a time from each, so that nobody takes the place, or the loop's time, of all others. */
static bool may_ask(const struct membership *m, const struct link *link)
{
	if (m->request_count == REQUESTS_MAX)
		return false;
	for (const struct list *at = m->requests.next; at != &m->requests; at = at->next)
		if (LIST_ENTRY(at, struct request, among)->link == link)
			return false;
	return true;
}

void membership_take(struct membership *m, struct link *link, uint32_t kind, uint64_t call,
		     const uint8_t *bytes, size_t size)
{
	struct request *request;
	bool good;

	if (kind == FL__KIND__ROOT_REQUEST) {
		show_root(m, link, call);
		return;
	}
	if (!may_ask(m, link) || !(request = calloc(1, sizeof(*request)))) {
		refuse(link, kind, call, -EAGAIN,
		       "rpc error: code = ResourceExhausted desc = too many nodes ask at once");
		return;
	}
	*request = (struct request){.membership = m, .link = link, .call = call, .kind = kind};
	list_append(&m->requests, &request->among);
	m->request_count++;
	if (kind == FL__KIND__CERTIFICATE_REQUEST) {
		request->certificate = fl__certificate_request__unpack(NULL, size, bytes);
		good = request->certificate && request->certificate->has_csr;
	} else {
		request->leave = fl__leave_request__unpack(NULL, size, bytes);
		good = request->leave;
	}
	if (good) {
		manager_read(m->options.manager, was_read, request);
	} else {
		const struct error error = {-EINVAL, "not a request"};

		refuse_request(request, &error);
	}
}
