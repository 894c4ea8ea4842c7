/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_ENGINE_IMAGE_CHANGE_H
#define FL_AGENT_ENGINE_IMAGE_CHANGE_H
/* Lines of a Dockerfile that change how an image runs (docker import --change). Pure. */
#include <jansson.h>

#include "lbtables/error.h"

/*
 * run: the "config" member of an image's config. line: CMD, ENTRYPOINT, ENV, EXPOSE, HEALTHCHECK,
 * LABEL, ONBUILD, STOPSIGNAL, USER, VOLUME or WORKDIR. -EINVAL: it is none of these, or malformed;
 * then run may be changed in part.
 */
int image_change_apply(json_t *run, const char *line, struct error *error);
#endif
