// SPDX-License-Identifier: BSD-2-Clause
#include "dataplane/kernel/tunnel/encryption.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/clock.h"
#include "dataplane/kernel/load/pins.h"
#include "dataplane/kernel/tunnel/key_devices.h"
#include "dataplane/kernel/tunnel/rotation.h"
#include "dataplane/kernel/xdp.h"
#include "dataplane/machine/routes.h"
#include "lbtables/overlay/lb_overlay_types.h"
#include "lbtables/packet/lb_encryption.h"

enum {
	FLAGS = LB_CONFIG_ENCRYPTS | LB_CONFIG_ENCRYPTED_INGRESS,
	ROTATION_S_MAX = 60, /* a rotation that takes longer is stuck */
	RETRY_S = 10,
};
_Static_assert(sizeof(struct dp_encryption_status) == LB_ENCRYPTION_STATUS_SIZE, "as it is pinned");

uint64_t encryption_now_s(void)
{
	return dp_clock_ns(CLOCK_BOOTTIME) / 1000000000;
}

/* -- the marks --------------------------------------------------------------------------------- */

static int add_mark(struct mirror *marks, uint32_t vni, struct in_addr first, unsigned int prefix, uint32_t value)
{
	const uint32_t mask_be = prefix ? htonl(~0U << (32 - prefix)) : 0;
	const struct lb_encrypted_key key = {LB_ENCRYPTED_BITS + prefix, LB_VNI_BE(vni), first.s_addr & mask_be};

	return mirror_add(marks, &key, &value);
}

static bool is_encrypted(const struct dp_encryption *encryption, uint32_t vni)
{
	for (uint32_t i = 0; i < encryption->network_count; i++)
		if (encryption->networks[i].vni == vni)
			return true;
	return false;
}

static int collect_marks(const struct dp_mesh *mesh, struct mirror *marks)
{
	const struct dp_encryption *encryption = mesh->encryption;
	int err = 0;

	if (!encryption)
		return 0;
	if (encryption->ingress)
		err = add_mark(marks, mesh->vni, (struct in_addr){0}, 0, LB_ENCRYPTED_NETWORK);
	for (uint32_t i = 0; !err && i < encryption->network_count; i++) {
		const struct dp_encrypted_network *network = &encryption->networks[i];

		err = add_mark(marks, network->vni, (struct in_addr){0}, 0, LB_ENCRYPTED_NETWORK)
			  ?: add_mark(marks, network->vni, network->gateway, 32, LB_ENCRYPTED_NETWORK);
	}
	for (uint32_t i = 0; mesh->overlay && i < mesh->overlay->space_count; i++) {
		const struct dp_space *space = &mesh->overlay->spaces[i];

		for (const struct dp_subnet *s = space->subnets; !err && s < space->subnets + space->subnet_count; s++)
			if (is_encrypted(encryption, s->vni))
				err = add_mark(marks, s->vni, s->first, s->prefix, LB_ENCRYPTED_SUBNET);
	}
	return err;
}

static int write_marks(struct dataplane *dp, const struct dp_mesh *mesh, bool with_old)
{
	const int map = dp->maps.fd[XDP_MAP_ENCRYPTED];
	struct mirror *now = &dp->encryption.marks, wanted = mirror_like(now);
	int err = mirror_read(now, map) ?: collect_marks(mesh, &wanted);

	for (uint32_t i = 0; !err && with_old && i < now->count; i++)
		err = mirror_add(&wanted, mirror_at(now, i), (char *)mirror_at(now, i) + now->key_size);
	if (!err)
		err = mirror_apply(now, map, LB_ENCRYPTED_MAX, &wanted);
	mirror_free(&wanted);
	return err;
}

static uint16_t flags_of(const struct dp_mesh *mesh)
{
	if (!mesh->encryption)
		return 0;
	return mesh->encryption->ingress ? FLAGS : LB_CONFIG_ENCRYPTS;
}

/* -- the status -------------------------------------------------------------------------------- */

int dp_encryption_read(const char *pin_dir, struct dp_encryption_status *out)
{
	const uint32_t key = 0;
	const int fd = pins_open_map(pin_dir ? pin_dir : DP_PIN_DIR, XDP_MAP_ENCRYPTION, NULL);
	int err;

	if (fd < 0)
		return fd;
	err = bpf_map_lookup_elem(fd, &key, out);
	close(fd);
	return err;
}

static bool is_stuck(const struct encryption *encryption)
{
	return encryption->awaited.s_addr && encryption_now_s() - encryption->status.made_s > ROTATION_S_MAX;
}

static void follow_devices(struct dataplane *dp, const struct dp_mesh *mesh)
{
	struct encryption *encryption = &dp->encryption;
	struct dp_encryption_status *status = &encryption->status;
	char address[INET_ADDRSTRLEN];
	struct error why = {0};
	const uint32_t key = 0;

	if (!key_devices_follow(dp, mesh, &why) && is_stuck(encryption))
		error_set(&why, -ETIMEDOUT, "node %s does not answer to the new key: open UDP port %u between the nodes",
			  inet_ntop(AF_INET, &encryption->awaited, address, sizeof(address)),
			  dp_encryption_port(mesh->vxlan_port, dp_key_slot(dp_keys_newest(&status->keys))));
	snprintf(status->problem, sizeof(status->problem), "%.*s", DP_ENCRYPTION_TEXT_MAX - 1, why.message);
	if (!mesh->encryption)
		*status = (struct dp_encryption_status){0};
	(void)bpf_map_update_elem(dp->maps.fd[XDP_MAP_ENCRYPTION], &key, status, BPF_ANY); /* an array has room */
	encryption->applied_s = encryption_now_s();
}

void encryption_describe(const struct encryption *encryption, char text[DP_ENCRYPTION_TEXT_MAX])
{
	const struct dp_encryption_status *status = &encryption->status;
	const uint16_t port = (uint16_t)status->vxlan_port;

	*text = 0;
	if (dp_keys_newest(&status->keys))
		snprintf(text, DP_ENCRYPTION_TEXT_MAX, "WireGuard on UDP ports %u and %u, key %u%s", dp_encryption_port(port, 0),
			 dp_encryption_port(port, 1), dp_keys_newest(&status->keys),
			 encryption->flags & LB_CONFIG_ENCRYPTED_INGRESS
			     ? "; the ingress network is encrypted, so tc forwards all packets"
			     : "");
}

/* -- the driver's calls ------------------------------------------------------------------------ */

void encryption_open(struct dataplane *dp)
{
	struct encryption *encryption = &dp->encryption;
	const uint32_t key = 0;

	encryption->marks = (struct mirror){.key_size = sizeof(struct lb_encrypted_key), .value_size = sizeof(uint32_t)};
	encryption->ways = (struct mirror){.key_size = sizeof(uint32_t), .value_size = sizeof(struct lb_key_way)};
	encryption->flags = dp->maps.tables.config->flags & FLAGS;
	(void)bpf_map_lookup_elem(dp->maps.fd[XDP_MAP_ENCRYPTION], &key, &encryption->status);
}

void encryption_close(struct encryption *encryption)
{
	mirror_free(&encryption->marks);
	mirror_free(&encryption->ways);
}

int encryption_begin(struct dataplane *dp, const struct dp_mesh *mesh, struct error *error)
{
	int err;

	if (!mesh->encryption)
		return 0;
	err = write_marks(dp, mesh, true);
	if (err)
		return error_set(error, err, "cannot tell the kernel of encrypted networks: %s", strerror(-err));
	dp->encryption.flags |= flags_of(mesh);
	follow_devices(dp, mesh);
	return 0;
}

void encryption_end(struct dataplane *dp, const struct dp_mesh *mesh)
{
	struct encryption *encryption = &dp->encryption;
	struct lb_config config = *dp->maps.tables.config;

	if (!encryption->flags || write_marks(dp, mesh, false)) /* stale marks stay until the next apply */
		return;
	if (!mesh->encryption)
		follow_devices(dp, mesh);
	/* The next apply tries again. Without the route only the node's own connections to remote tasks fail. */
	if (flags_of(mesh) & LB_CONFIG_ENCRYPTED_INGRESS)
		(void)routes_add(ip_address_of4((struct in_addr){LB_ENTRY_ADDRESS_BE}), ROUTE_INWARD);
	else if (encryption->flags & LB_CONFIG_ENCRYPTED_INGRESS)
		(void)routes_delete(ip_address_of4((struct in_addr){LB_ENTRY_ADDRESS_BE}), ROUTE_INWARD);
	if (encryption->flags == flags_of(mesh))
		return;
	encryption->flags = flags_of(mesh);
	config.flags = (uint16_t)((config.flags & ~FLAGS) | encryption->flags);
	(void)tables_set_config(dp->tables, &config); /* fails only for the first config */
}

bool encryption_work(const struct encryption *encryption)
{
	const struct dp_encryption_status *status = &encryption->status;
	const uint64_t now_s = encryption_now_s(), since_s = now_s - encryption->applied_s;

	if (!encryption->flags || !since_s)
		return false;
	if (encryption->applied_s <= encryption->flushed_s)
		return true;
	if (key_devices_are_lost(status) || (status->peers_on_old_key && now_s - status->made_s <= ROTATION_S_MAX))
		return true;
	return since_s >= RETRY_S &&
	       (*status->problem || encryption->awaited.s_addr || now_s - status->made_s >= ROTATION_PERIOD_S);
}
