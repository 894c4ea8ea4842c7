// SPDX-License-Identifier: BSD-2-Clause
/* A handle's life: its options, its locks and its driver. */
#include "dataplane/library/handle.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <unistd.h>

#include "dataplane/connection_log.h"
#include "dataplane/library/run_file.h"
#include "dataplane/library/values.h"
#include "dataplane/machine/fork_close.h"

_Static_assert((int)FAIRLEAD_MODE_AUTO == DP_UPLINK_AUTO && (int)FAIRLEAD_MODE_XDP == DP_UPLINK_XDP &&
		   (int)FAIRLEAD_MODE_TC == DP_UPLINK_TC,
	       "");

const struct library_agent_ops *library_agent;

static int check_limit(const char *name, uint64_t value, uint64_t least, uint64_t most)
{
	if (!value || (value >= least && value <= most))
		return 0;
	return library_refuse(-EINVAL, "options.%s: %llu is out of range; use %llu to %llu, or 0", name, (unsigned long long)value,
			      (unsigned long long)least, (unsigned long long)most);
}

static int check_connection_log(const struct fairlead_options *o)
{
	struct error why;

	if (o->mode == FAIRLEAD_MODE_IN_PROCESS)
		return library_refuse(-EINVAL,
				      "options.connection_log: in process there is no log; use fairlead_flow_events_take()");
	if (dp_log_check_destination(o->connection_log, &why))
		return library_refuse(-EINVAL, "options.connection_log: %s", why.message);
	return 0;
}

static int check_options(const struct fairlead_options *o)
{
	if (o->mode > FAIRLEAD_MODE_IN_PROCESS)
		return library_refuse(-EINVAL, "options.mode: %u is no FAIRLEAD_MODE_*", o->mode);
	if (o->flags & ~(uint32_t)FAIRLEAD_AWAIT_NETWORK)
		return library_refuse(-EINVAL, "options.flags: %#x has a flag that this release does not know", o->flags);
	if (o->mode == FAIRLEAD_MODE_IN_PROCESS && (o->uplink || o->pin_dir || o->run_dir || o->cgroup))
		return library_refuse(-EINVAL,
				      "options: uplink, pin_dir, run_dir and cgroup do not apply to FAIRLEAD_MODE_IN_PROCESS; "
				      "leave them NULL");
	if (o->mode != FAIRLEAD_MODE_IN_PROCESS &&
	    (o->addresses || o->address_count || o->min_flows || o->mtu || lb_load_mac(o->mac)))
		return library_refuse(-EINVAL, "options: addresses, min_flows, mac and mtu apply only to FAIRLEAD_MODE_IN_PROCESS; "
					       "leave them zero");
	if (o->connection_log && check_connection_log(o))
		return -EINVAL;
	if (o->uplink && mesh_interface_fault(o->uplink))
		return library_refuse(-EINVAL, "options.uplink: \"%.40s\" %s", o->uplink, mesh_interface_fault(o->uplink));
	if (check_limit("max_flows", o->max_flows, MESH_FLOWS_MIN, MESH_FLOWS_MAX) ||
	    check_limit("max_slots", o->max_slots, MESH_SLOTS_MIN, MESH_SLOTS_MAX) ||
	    check_limit("max_backends", o->max_backends, MESH_BACKENDS_MIN, MESH_BACKENDS_MAX))
		return -EINVAL;
	return 0;
}

static bool keep(const char **to, const char *text)
{
	*to = text ? strdup(text) : NULL;
	return *to || !text;
}

/* NULL: no memory. */
static struct fairlead *make_handle(const struct fairlead_options *o)
{
	struct fairlead *lb = malloc(sizeof(*lb));

	if (!lb)
		return NULL;
	*lb = (struct fairlead){
	    .dp_options = {.flows = o->max_flows, .slots = o->max_slots, .backends = o->max_backends},
	    .log = {o->log, o->log_context},
	    .await_network = o->flags & FAIRLEAD_AWAIT_NETWORK,
	    .committed = calloc(1, sizeof(*lb->committed)),
	    .events = -1,
	    .timer = -1,
	    .max_flows = o->max_flows,
	    .max_slots = o->max_slots,
	    .max_backends = o->max_backends,
	    .addresses = -1,
	    .run_lock = -1,
	    .pin_lock = -1,
	};
	if (!lb->committed || !keep(&lb->dp_options.pin_dir, o->pin_dir) || !keep(&lb->dp_options.cgroup, o->cgroup) ||
	    !keep(&lb->dp_options.connection_log, o->connection_log) ||
	    !keep(&lb->dp_options.run_dir, o->run_dir ? o->run_dir : DP_RUN_DIR)) {
		fairlead_close(lb);
		return NULL;
	}
	lb->committed->naming = MESH_BY_KEY;
	lb->committed->flows_max = o->max_flows;
	lb->committed->slots_max = o->max_slots;
	lb->committed->backends_max = o->max_backends;
	lb->committed->vni = MESH_VNI_DEFAULT;
	lb->committed->vxlan_port = MESH_VXLAN_PORT_DEFAULT;
	return lb;
}

/* Keeps out a handle with another run_dir. The directory exists only while a data plane does. */
static int lock_pins(struct fairlead *lb, struct error *error)
{
	const char *dir = lb->dp_options.pin_dir ? lb->dp_options.pin_dir : DP_PIN_DIR;

	if (lb->pin_lock >= 0 || lb->file || lb->host.unknown)
		return 0;
	lb->pin_lock = fork_close_add(open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	if (lb->pin_lock < 0 || !flock(lb->pin_lock, LOCK_EX | LOCK_NB))
		return 0;
	fork_close_now(lb->pin_lock);
	lb->pin_lock = -1;
	return error_set(error, -EBUSY, "another handle of libfairlead writes the tables in %s; close it first", dir);
}

/* A child of the caller may still have the descriptor, so closing it is not enough. */
static void unlock_pins(struct fairlead *lb)
{
	if (lb->pin_lock < 0)
		return;
	flock(lb->pin_lock, LOCK_UN);
	fork_close_now(lb->pin_lock);
	lb->pin_lock = -1;
}

static int claim_machine(struct fairlead *lb, struct error *error)
{
	const char *run_dir = lb->dp_options.run_dir;
	char path[PATH_MAX];

	if (!if_nametoindex(lb->dp_options.uplink))
		return error_set(error, -ENODEV, "options.uplink: there is no interface %s", lb->dp_options.uplink);
	lb->run_lock = run_file_claim(run_dir, error);
	if (lb->run_lock < 0)
		return lb->run_lock;
	snprintf(path, sizeof(path), "%s/dpdk.state", run_dir);
	if (!access(path, F_OK))
		return error_set(error, -EBUSY,
				 "this node forwards with fairlead-dpdk, which the library cannot drive; remove it with: "
				 "fairlead detach");
	return lock_pins(lb, error);
}

static int open_on_machine(struct fairlead *lb, const struct fairlead_options *o, const struct library_daemon *daemon,
			   struct error *error)
{
	char *uplink = lb->committed->uplink;

	lb->ops = daemon->ops;
	lb->view_ops = &library_view_pinned;
	lb->file = daemon->file;
	lb->state_dir = daemon->state_dir;
	lb->no_probes = daemon->no_probes;
	lb->committed->file_name = daemon->file;
	if (daemon->file)
		lb->committed->naming = MESH_BY_INDEX;
	lb->dp_options.uplink_mode = (enum dp_uplink_mode)o->mode;
	lb->dp_options.grows = true;
	lb->dp_options.self_test = daemon->file;
	lb->dp_options.dpdk_arguments = daemon->dpdk_arguments;
	if (o->uplink)
		snprintf(uplink, IF_NAMESIZE, "%s", o->uplink);
	else if (host_find_uplink((struct in_addr){0}, false, uplink, error))
		return error->code;
	if (!keep(&lb->dp_options.uplink, uplink))
		return error_set(error, -ENOMEM, "out of memory");
	return library_open_events(lb, error) ?: daemon->file ? 0 : claim_machine(lb, error);
}

int library_open_for_daemon(const struct fairlead_options *options, const struct library_daemon *daemon, struct fairlead **out)
{
	struct fairlead_options o = {0};
	struct fairlead *lb;
	struct error error;
	int err = options ? library_copy_in(&o, sizeof(o), options, "options") : 0;

	if (!out)
		return library_refuse_null("lb");
	*out = NULL;
	if (!err)
		err = check_options(&o);
	if (err)
		return err;
	lb = make_handle(&o);
	if (!lb)
		return library_out_of_memory();
	if (o.mode == FAIRLEAD_MODE_IN_PROCESS ? daemon->open_in_process(lb, &o, &error)
					       : open_on_machine(lb, &o, daemon, &error)) {
		fairlead_close(lb);
		return library_fail(&error);
	}
	*out = lb;
	return 0;
}

void library_drop_view(struct fairlead *lb)
{
	if (lb->view)
		lb->view_ops->close(lb->view);
	lb->view = NULL;
	free(lb->servers);
	lb->servers = NULL;
	free(lb->corrections);
	lb->corrections = NULL;
}

static int driver_fd(const struct fairlead *lb)
{
	return lb->ops->fd ? lb->ops->fd(lb->dp) : -1;
}

/* The kernel goes on forwarding. */
static void close_driver(struct fairlead *lb)
{
	library_drop_view(lb);
	if (!lb->dp)
		return;
	epoll_ctl(lb->events, EPOLL_CTL_DEL, driver_fd(lb), NULL);
	lb->ops->close(lb->dp);
	lb->dp = NULL;
	lb->flow_events = (struct event_reader){0};
}

static bool has_only_servers(const struct mesh *mesh)
{
	for (const struct static_service *s = mesh->services; s < mesh->services + mesh->service_count; s++)
		if (!s->has_servers || !s->backend_count)
			return false;
	return true;
}

int library_attach(struct fairlead *lb, const struct mesh *mesh, struct error *error)
{
	const bool servers = lb->host.unknown || mesh_has_servers(mesh);
	struct dataplane *dp;
	int err;

	if (lb->dp && (lb->dp_options.servers || !servers))
		return 0;
	close_driver(lb);
	lb->dp_options.servers = servers;
	lb->dp_options.servers_only = has_only_servers(mesh);
	lb->dp_options.servers_alone = lb->dp_options.servers_only && mesh->node_count < 2;
	err = lock_pins(lb, error) ?: lb->ops->open(&lb->dp_options, &dp, error);
	if (err)
		return err;
	lb->dp = dp;
	err = lock_pins(lb, error);
	if (!err && driver_fd(lb) >= 0 &&
	    epoll_ctl(lb->events, EPOLL_CTL_ADD, driver_fd(lb), &(struct epoll_event){.events = EPOLLIN}))
		err = error_set(error, -errno, "cannot wait for the data plane's events: %s", strerror(errno));
	if (err)
		close_driver(lb);
	return err;
}

int fairlead_detach(struct fairlead *lb)
{
	LIBRARY_CALL(lb);
	struct error error;
	int err;

	if (lb->host.unknown)
		return library_refuse(-EOPNOTSUPP, "FAIRLEAD_MODE_IN_PROCESS attaches nothing; fairlead_close() frees its tables");
	if (lock_pins(lb, &error))
		return library_fail(&error);
	library_enter(lb);
	close_driver(lb);
	err = lb->ops->detach(lb->dp_options.pin_dir, lb->dp_options.run_dir, &error);
	library_leave(lb);
	if (lb->agent)
		library_agent->close(lb);
	library_unsave(lb);
	lb->has_committed = lb->stale = lb->outliers_are_stale = false;
	(void)outliers_commit(lb->outliers); /* none is left to watch */
	outliers_applied(lb->outliers);
	unlock_pins(lb);
	return err ? library_refuse(err, "%s", error.message) : 0;
}

static void close_fd(int fd)
{
	if (fd >= 0)
		close(fd);
}

void fairlead_close(struct fairlead *lb)
{
	if (!lb)
		return;
	library_enter(lb);
	close_driver(lb);
	library_leave(lb);
	unlock_pins(lb);
	if (lb->agent)
		library_agent->close(lb);
	outliers_close(lb->outliers);
	run_file_release(lb->run_lock);
	close_fd(lb->events);
	close_fd(lb->timer);
	close_fd(lb->addresses);
	library_forget_names(lb);
	mesh_free(lb->staged);
	mesh_free(lb->committed);
	mesh_free(lb->spare);
	for (int i = 0; i < LIBRARY_RESULTS; i++)
		dp_plan_free(&lb->results[i]);
	host_free(&lb->host);
	ramps_free(&lb->ramps);
	free(lb->copies);
	free((void *)lb->dp_options.uplink);
	free((void *)lb->dp_options.pin_dir);
	free((void *)lb->dp_options.run_dir);
	free((void *)lb->dp_options.cgroup);
	free((void *)lb->dp_options.connection_log);
	free(lb);
}

const char *fairlead_error(const struct fairlead *lb)
{
	return lb ? lb->error.message : fairlead_last_error();
}

const struct mesh *library_committed(const struct fairlead *lb)
{
	return lb->has_committed ? lb->committed : NULL;
}

const struct host *library_host(const struct fairlead *lb)
{
	return &lb->host;
}

const char *library_description(const struct fairlead *lb)
{
	if (!lb->dp || !lb->has_committed)
		return NULL;
	return lb->ops->describe(lb->dp) ?: "";
}
