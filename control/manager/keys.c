/* SPDX-License-Identifier: BSD-2-Clause */
/* What the node's certificates bring: who it is, and the keys that its log is sealed with. */
#include <openssl/crypto.h>
#include <string.h>

#include "control/manager/internal.h"

_Static_assert((int)CA_DATA_KEYS_MAX == (int)DISK_KEYS_MAX, "a ring holds all keys of the file");
_Static_assert((int)CA_KEY_SIZE == (int)DISK_KEY_SIZE, "they are the same keys");

static void copy_key(const struct data_key *from, struct disk_key *to)
{
	to->id = from->id;
	memcpy(to->bytes, from->bytes, sizeof(to->bytes));
}

int keys_open(struct manager *manager, struct disk_keyring *ring, struct error *problem)
{
	struct certificates *certificates = manager->options.certificates;
	const struct data_keys *keys = &certificates->file.data;
	const int err = keys->count ? 0 : certificates_add_data_key(certificates, problem);

	if (err)
		return err;
	*ring = (struct disk_keyring){.active = keys->active, .count = keys->count};
	for (uint32_t i = 0; i < keys->count; i++)
		copy_key(&keys->keys[i], &ring->keys[i]);
	return 0;
}

void keys_tidy(struct manager *manager)
{
	struct certificates *certificates = manager->options.certificates;
	uint32_t ids[DISK_KEYS_MAX];
	const int count = raft_node_keys_needed(replica_node(manager->replica), ids);
	struct error problem;

	if (count <= 0 || (uint32_t)count >= certificates->file.data.count)
		return;
	if (certificates_keep_data_keys(certificates, ids, (size_t)count, &problem))
		manager_say(manager, "warning: old keys of the log are kept: %s", problem.message);
}

void manager_rotate_key(struct manager *manager)
{
	const struct data_keys *keys = &manager->options.certificates->file.data;
	struct disk_key key = {0};
	int err;

	for (uint32_t i = 0; i < keys->count; i++)
		if (keys->keys[i].id == keys->active)
			copy_key(&keys->keys[i], &key);
	err = raft_node_rotate_key(replica_node(manager->replica), &key);
	OPENSSL_cleanse(&key, sizeof(key));
	if (err)
		manager_say(manager, "warning: another key for the log: %s", strerror(-err));
}

void manager_set_identity(struct manager *manager, struct link_identity *identity)
{
	const struct certificates *certificates = manager->options.certificates;
	const struct tls_pem pem = {certificates->trust, certificates->certificate,
				    certificates->file.key};
	struct raft_error error = {0};

	link_identity_release(manager->options.identity);
	manager->options.identity = link_identity_hold(identity);
	if (raft_node_set_pem(replica_node(manager->replica), &pem, &error))
		manager_say(manager, "warning: the renewed certificate: %s", error.text);
}
