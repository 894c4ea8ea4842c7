/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_BENCH_VERSION_H
#define FL_PERF_BENCH_VERSION_H
/* "0.2.0 (commit 1a2b3c4d)". The commit is "unknown" outside a git checkout. */
extern const char bench_version[];
#endif
