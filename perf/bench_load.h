/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_PERF_BENCH_LOAD_H
#define FL_PERF_BENCH_LOAD_H
/* `fairlead-bench load`: servers, or load balancers in front of them, in one table. */
int bench_load(int argc, char **argv);
#endif
