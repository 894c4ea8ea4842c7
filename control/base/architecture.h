/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_BASE_ARCHITECTURE_H
#define FL_CONTROL_BASE_ARCHITECTURE_H
/* What this build runs on, by the name that both Docker and Debian use. */
#if defined(__x86_64__)
#define ARCHITECTURE "amd64"
#elif defined(__aarch64__)
#define ARCHITECTURE "arm64"
#endif
#endif
