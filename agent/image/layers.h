/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_IMAGE_LAYERS_H
#define FL_AGENT_IMAGE_LAYERS_H
/*
 * Unpacked layers, shared by all images and containers:
 *
 *	FOLDER/layers/<24 hex of the chain ID>/root/	what overlayfs mounts, read only
 *					       chain	the whole chain ID and the size of the files
 *					       split.gz	how its tar is made again (tar/split.h); layers of
 *							earlier releases have none
 *
 * The names are short because overlayfs takes up to 127 of them in one page. `chain` tells two
 * apart that begin alike (the second is then refused). A layer's folder gets its name when
 * everything in it is on disk. Any thread may call; the caller (store.c) sees to it that nothing is
 * removed while it is unpacked or mounted.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "agent/image/digest.h"
#include "lbtables/error.h"

enum { LAYER_NAME = 24 };
#define LAYER_SPLIT "split.gz"

struct layers {
	char *folder; /* the store's; borrowed */
};

struct layer_name {
	char text[LAYER_NAME + 1];
};

int layers_open(struct layers *layers, char *folder, struct error *error);

struct layer_name layer_name_of(const struct digest *chain);

/* 0 and its size (may be NULL); -ENOENT: it is not there; another errno: that is not known. */
int layers_find(const struct layers *layers, const struct digest *chain, uint64_t *size_bytes);

/*
 * Unpacks blob as the layer `chain`, whose tar must have the digest diff_id (-EBADMSG). There
 * already: 0. *left_out: how many devices of it cannot be made here.
 */
int layers_add(const struct layers *layers, const struct digest *chain,
	       const struct digest *diff_id, int blob, const atomic_bool *cancel,
	       uint64_t *left_out, struct error *error);
#endif
