/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_AGENT_STATUS_METER_H
#define FL_AGENT_STATUS_METER_H
/*
 * A daemon's thread that keeps the node's readings (readings.h). It reads counters that exist anyway, so it costs a packet nothing.
 * It looks once a second, and less often where that would take more than a fiftieth of a core.
 */
struct meter;

/* The folders must outlive it; pin_dir may be NULL. 0 or a negative errno. */
int meter_start(const char *pin_dir, const char *run_dir, struct meter **meter);
/* Removes the readings. Takes NULL. */
void meter_stop(struct meter *meter);
#endif
