/* SPDX-License-Identifier: BSD-2-Clause */
/* A file of its own, so that a program without overlay networks can define the function and leave the object out. */
#include "dataplane/kernel/load/object.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#include "bpf/overlay6.skel.h"
#pragma GCC diagnostic pop

OBJECT_OPENER(overlay6)
