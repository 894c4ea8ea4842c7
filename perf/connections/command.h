/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_CONNECTIONS_COMMAND_H
#define FL_PERF_CONNECTIONS_COMMAND_H
/* `fairlead-bench connections`. */
struct burst_stage;

enum { CONNECTIONS_NEED_DPDK = -1 };

/* Returns the exit status. Without dpdk it may return CONNECTIONS_NEED_DPDK, and has then done nothing. */
int connections_command(int argc, char **argv, const struct burst_stage *dpdk);
#endif
