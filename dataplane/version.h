/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_DATAPLANE_VERSION_H
#define FL_DATAPLANE_VERSION_H
/* For --version: "0.2.0" in the build of a release's tag, else "0.2.0 (commit 1a2b3c4d)". FL_VERSION is the number alone. */
extern const char build_version[];
#endif
