/* SPDX-License-Identifier: BSD-2-Clause */
#include "agent/static/mesh_file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/library/check.h"
#include "agent/static/bounds.h"
#include "agent/static/field.h"
#include "agent/static/json_place.h"
#include "agent/static/node.h"
#include "agent/static/server.h"
#include "agent/static/service.h"
#include "control/base/json_file.h"
#include "lbtables/lb_limits.h"

static void document_release(json_t **document)
{
	json_decref(*document);
}

static void bytes_release(char **bytes)
{
	free(*bytes);
}

static int read_self(struct mesh *mesh, const struct mesh_node_index *nodes,
		     const struct json_place *root, const char *node)
{
	const struct json_place place = json_place_member(root, "node");
	char name[MESH_NAME_MAX];
	int rc;

	if (!node && !json_place_given(&place) && mesh->node_count <= 1)
		return 0;
	if (!node && !json_place_given(&place))
		return json_place_error(
		    &place, -EINVAL,
		    "missing; say which node this is: add \"node\": \"...\" or use "
		    "--node NAME");
	if (json_place_given(&place)) {
		rc = mesh_field_name(&place, name);
		if (rc < 0)
			return rc;
	}
	if (!mesh->node_count) {
		snprintf(mesh->name, sizeof(mesh->name), "%s", node ? node : name);
		return 0;
	}
	return mesh_node_find(nodes, &place, node ? node : name, node ? "(from --node)" : "", &mesh->self);
}

static int read_uplink(struct mesh *mesh, const struct json_place *root, const char *uplink)
{
	const struct json_place place = json_place_member(root, "uplink");
	const char *fault;
	int rc;

	if (json_place_given(&place)) {
		rc = mesh_field_interface(&place, mesh->uplink);
		if (rc < 0)
			return rc;
	}
	if (!uplink)
		return 0;
	fault = mesh_interface_fault(uplink);
	if (fault)
		return json_place_error(&place, -EINVAL, "\"%s\" (from --uplink) %s",
					json_shown(uplink).text, fault);
	memcpy(mesh->uplink, uplink, strlen(uplink) + 1);
	return 0;
}

static int read_tunnel(struct mesh *mesh, const struct json_place *root)
{
	static const struct json_range vni_range = {
	    .min = 1, .max = MESH_VNI_MAX, .noun = "a VNI"};
	const struct json_place vni_place = json_place_member(root, "vni");
	const struct json_place port_place = json_place_member(root, "vxlan_port");
	const struct json_place key_place = json_place_member(root, "key");
	int64_t vni = MESH_VNI_DEFAULT;
	int rc = 0;

	mesh->vxlan_port = MESH_VXLAN_PORT_DEFAULT;
	if (json_place_given(&vni_place))
		rc = json_place_integer(&vni_place, &vni_range, &vni);
	if (rc == 0 && json_place_given(&port_place))
		rc = mesh_field_port(&port_place, &mesh->vxlan_port);
	mesh->has_key = json_place_given(&key_place);
	/* Nodes that tunnel to each other must hash alike. */
	if (rc == 0 && (mesh->has_key || json_array_size(json_object_get(root->value, "nodes")) > 1))
		rc = mesh_field_key(&key_place, mesh->key);
	if (rc < 0)
		return rc;
	mesh->vni = (uint32_t)vni;
	return 0;
}

static int read_sync_key(struct mesh *mesh, const struct json_place *root)
{
	static const uint8_t zeros[sizeof(mesh->sync_key)];
	const struct json_place place = json_place_member(root, "sync_key");
	int rc;

	if (!json_place_given(&place))
		return 0;
	rc = mesh_field_key(&place, mesh->sync_key);
	if (rc < 0)
		return rc;
	if (!memcmp(mesh->sync_key, zeros, sizeof(zeros)) || !memcmp(mesh->sync_key, mesh->key, sizeof(zeros)))
		return json_place_error(&place, -EINVAL,
					"must be random, and differ from \"key\"; make one with: openssl rand -hex 16");
	return 0;
}

static int read_failover(struct mesh *mesh, const struct json_place *root, bool in_cluster)
{
	const struct json_place sync = json_place_member(root, "sync"), port = json_place_member(root, "sync_port");
	const struct json_place floating = json_place_member(root, "floating");
	int rc = json_place_given(&port) ? mesh_field_port(&port, &mesh->sync_port) : 0;

	if (json_place_given(&sync) && !json_is_boolean(sync.value))
		return json_place_error(&sync, -EINVAL, "must be true or false");
	mesh->no_sync = json_is_false(sync.value);
	if (!in_cluster && !json_object_get(root->value, "nodes") && (mesh->sync_port || json_is_true(sync.value)))
		return json_place_error(mesh->sync_port ? &port : &sync, -EINVAL, "needs peers; list the balancers in \"nodes\"");
	if (json_place_given(&floating) && (!json_is_array(floating.value) || json_array_size(floating.value) > MESH_FLOATING_MAX))
		return json_place_error(&floating, -EINVAL, "must be a list of up to %d addresses", MESH_FLOATING_MAX);
	for (; rc == 0 && mesh->floating_count < json_array_size(floating.value); mesh->floating_count++) {
		const struct json_place item = json_place_item(&floating, mesh->floating_count);

		rc = mesh_field_any_address(&item, &mesh->floating[mesh->floating_count]);
	}
	return rc;
}

static int read_limit(const struct json_place *limits, const char *key, int64_t min, int64_t max,
		      uint64_t *limit)
{
	const struct json_place place = json_place_member(limits, key);
	const struct json_range range = {.min = min, .max = max, .noun = "a limit"};
	int64_t number;
	int rc;

	if (!json_place_given(&place))
		return 0;
	rc = json_place_integer(&place, &range, &number);
	if (rc == 0)
		*limit = (uint64_t)number;
	return rc;
}

static int read_limits(struct mesh *mesh, const struct json_place *root)
{
	static const char *const keys[] = {"flows", "slots", "backends", NULL};
	const struct json_place place = json_place_member(root, "limits");
	int rc;

	if (!json_place_given(&place))
		return 0;
	rc = json_place_object(&place, keys);
	if (rc == 0)
		rc = read_limit(&place, "flows", MESH_FLOWS_MIN, MESH_FLOWS_MAX, &mesh->flows_max);
	if (rc == 0)
		rc = read_limit(&place, "slots", MESH_SLOTS_MIN, MESH_SLOTS_MAX, &mesh->slots_max);
	if (rc == 0)
		rc = read_limit(&place, "backends", MESH_BACKENDS_MIN, MESH_BACKENDS_MAX, &mesh->backends_max);
	return rc;
}

static int read_timeouts(struct mesh *mesh, const struct json_place *root)
{
	const struct json_place place = json_place_member(root, "timeouts");
	bool used = !mesh->service_count;

	if (!json_place_given(&place))
		return 0;
	for (uint32_t i = 0; i < mesh->service_count; i++)
		used |= mesh->services[i].has_servers || !mesh->services[i].backend_count;
	if (!used)
		return json_place_error(&place, -EINVAL, "applies only to servers, and no service has any; remove it");
	return mesh_servers_read_timeouts(&place, &mesh->tcp_timeout_s, &mesh->udp_timeout_s);
}

static int read_mesh(struct mesh *mesh, const struct json_place *root, const char *node, const char *uplink, bool in_cluster)
{
	static const char *const keys[] = {"node",  "uplink",    "vni",      "vxlan_port", "key",      "vips",
					   "nodes", "services",  "limits",   "timeouts",   "families", "floating",
					   "sync",  "sync_port", "sync_key", "$schema",    NULL};
	__attribute__((cleanup(mesh_node_index_close))) struct mesh_node_index index = {0};
	const struct json_place vips = json_place_member(root, "vips");
	const struct json_place families = json_place_member(root, "families");
	const struct json_place nodes = json_place_member(root, "nodes");
	const struct json_place services = json_place_member(root, "services");
	struct mesh_service_reader reader = {.nodes = &index, .in_cluster = in_cluster};
	int rc = json_place_object(root, keys);

	if (rc == 0)
		rc = read_uplink(mesh, root, uplink);
	if (rc == 0)
		rc = read_tunnel(mesh, root) ?: read_failover(mesh, root, in_cluster);
	if (rc == 0)
		rc = read_sync_key(mesh, root);
	if (rc == 0 && json_place_given(&vips))
		rc = mesh_field_any_addresses(&vips, &mesh->vips, &mesh->vip_count, &mesh->vips6);
	if (rc == 0 && json_place_given(&families))
		rc = mesh_field_families(&families, &mesh->families);
	if (rc == 0)
		rc = read_limits(mesh, root);
	if (rc == 0 && json_place_given(&nodes))
		rc = mesh_nodes_read(&nodes, mesh, &index);
	if (rc == 0)
		rc = read_self(mesh, &index, root, node);
	if (rc < 0)
		return rc;
	reader.backends_max = mesh->backends_max ? mesh->backends_max : LB_BACKENDS_DEFAULT;
	rc = mesh_services_read(&services, &reader, mesh);
	return rc < 0 ? rc : read_timeouts(mesh, root);
}

static int read_and_check(const struct json_place *root, const char *node, const char *uplink, bool in_cluster, struct mesh **mesh)
{
	AUTO_MESH struct mesh *read = calloc(1, sizeof(*read));
	struct error fault;
	int rc;

	if (!read)
		return json_place_error(root, -ENOMEM, "not enough memory to read it");
	rc = read_mesh(read, root, node, uplink, in_cluster);
	if (rc < 0)
		return rc;
	if (mesh_check(read, &fault))
		return json_place_error(root, fault.code, "%s", fault.message);
	*mesh = read;
	read = NULL;
	return 0;
}

int mesh_read_for_cluster(json_t *document, const char *name, struct mesh **mesh, struct error *error)
{
	const struct json_place root = json_place_root(document, name, error);

	return read_and_check(&root, NULL, NULL, true, mesh);
}

int mesh_parse(const char *bytes, size_t length, const char *name, const char *node,
	       const char *uplink, struct mesh **mesh, struct error *error)
{
	const struct json_file_name file = json_file_name(name);
	__attribute__((cleanup(document_release))) json_t *document = NULL;
	struct json_place root;
	int rc;

	if (length > MESH_FILE_BYTES_MAX)
		return error_set(error, -EFBIG, "%s: is larger than %d MiB, the most that is read",
				 file.text, MESH_FILE_BYTES_MAX >> 20);
	rc = mesh_bounds_parse(bytes, length, file.text, MESH_OF_NODE, &document, error);
	if (rc < 0)
		return rc;
	root = json_place_root(document, file.text, error);
	return read_and_check(&root, node, uplink, false, mesh);
}

int mesh_load(const char *path, const char *node, const char *uplink, struct mesh **mesh,
	      struct error *error)
{
	__attribute__((cleanup(bytes_release))) char *bytes = NULL;
	size_t length;
	int rc = json_file_read(path, MESH_FILE_BYTES_MAX, &bytes, &length, error);

	if (rc < 0)
		return rc;
	return mesh_parse(bytes, length, path, node, uplink, mesh, error);
}
