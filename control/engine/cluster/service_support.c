/* SPDX-License-Identifier: BSD-2-Clause */
/* What dockerd takes and no node can do here: refused when a service is made, not by each node. */
#include <errno.h>
#include <string.h>

#include "control/engine/cluster/service_spec.h"

#define REFUSE(...) error_set(error, -EINVAL, __VA_ARGS__)

static int check_mount(const Fl__Mount *mount, struct error *error)
{
	const Fl__VolumeOptions *volume = mount->volume_options;
	const Fl__BindOptions *bind = mount->bind_options;
	const char *target = mount->target;

	switch (mount->type) {
	case FL__MOUNT__TYPE__CLUSTER:
		return REFUSE("mount %.128s: cluster volumes are not supported: use a volume whose "
			      "options mount a share, such as volume-opt=type=nfs",
			      target);
	case FL__MOUNT__TYPE__IMAGE:
		return REFUSE("mount %.128s: images cannot be mounted: use a volume, which is "
			      "filled with what the service's image has there",
			      target);
	case FL__MOUNT__TYPE__NPIPE:
		return REFUSE("mount %.128s: named pipes are Windows'", target);
	default:
		break;
	}
	if (volume && volume->subpath && *volume->subpath)
		return REFUSE("mount %.128s: volume-subpath is not supported: mount the whole "
			      "volume",
			      target);
	if (bind && bind->read_only_force_recursive &&
	    bind->propagation != FL__BIND_OPTIONS__PROPAGATION__RPRIVATE)
		return REFUSE("mount %.128s: bind-recursive=readonly goes with "
			      "bind-propagation=rprivate alone",
			      target);
	if (mount->tmpfs_options && mount->tmpfs_options->n_options)
		return REFUSE("mount %.128s: a tmpfs has its size and mode as options, and no "
			      "others",
			      target);
	return 0;
}

int service_spec_check_support(const Fl__ContainerSpec *container, struct error *error)
{
	const Fl__Privileges *privileges = container->privileges;
	int rc = 0;

	if (container->isolation != FL__CONTAINER_SPEC__ISOLATION__DEFAULT)
		return REFUSE("--isolation is for containers of Windows: leave it out");
	if (privileges && privileges->credential_spec)
		return REFUSE("--credential-spec is for containers of Windows: leave it out");
	for (size_t i = 0; !rc && i < container->n_mounts; i++)
		rc = check_mount(container->mounts[i], error);
	return rc;
}

bool service_spec_has_dead_port(const Fl__ServiceSpec *spec, struct error *warning)
{
	const Fl__EndpointSpec *endpoint = spec->endpoint_spec;

	for (size_t i = 0; endpoint && i < endpoint->n_ports; i++)
		if (endpoint->ports[i]->protocol == FL__PORT_CONFIG__PROTOCOL__SCTP)
			return error_set(warning, -EOPNOTSUPP,
					 "port %u/sctp is not published, because nodes forward only "
					 "TCP and UDP: use --network host",
					 endpoint->ports[i]->target_port);
	return false;
}

/* The target is still as its user names it. */
static bool is_host_network(const struct store_view *view, const char *target)
{
	const Fl__Network *network;

	return target && !store_find(view, STORE_NETWORK, target, (const void **)&network, NULL) &&
	       network->spec && network->spec->name && !strcmp(network->spec->name, "host");
}

int service_spec_check_host_network(const struct store_view *view, const Fl__ServiceSpec *spec,
				    struct error *error)
{
	const Fl__TaskSpec *task = spec->task_template;
	const Fl__ContainerSpec *container = task ? task->container_spec : NULL;
	size_t on_host = 0;

	for (size_t i = 0; container && i < task->n_networks; i++)
		on_host += is_host_network(view, task->networks[i]->target);
	if (!on_host)
		return 0;
	if (task->n_networks > on_host)
		return REFUSE("a service on the host network cannot be on another network: leave "
			      "out one of them");
	if (spec->endpoint_spec && service_spec_publishes(spec->endpoint_spec))
		return REFUSE(
		    "a service on the host network cannot publish ports with mode=ingress: "
		    "leave out --publish, because its tasks listen on the node itself");
	for (size_t i = 0; i < container->n_sysctls; i++)
		if (container->sysctls[i]->key && !strncmp(container->sysctls[i]->key, "net.", 4))
			return REFUSE(
			    "sysctl '%.100s' is not allowed in the host's network: set it "
			    "on the nodes",
			    container->sysctls[i]->key);
	return 0;
}
