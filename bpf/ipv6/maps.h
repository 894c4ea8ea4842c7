/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
#ifndef FL_BPF_IPV6_MAPS_H
#define FL_BPF_IPV6_MAPS_H
/* The IPv6 tables as BPF maps. The driver sets max_entries of the flow and spill tables. */
FL_ARRAY(fl_config6, 1, struct lb_config6);
FL_ARRAY(fl_ports6, LB_PORTS_MAX, struct lb_port);
FL_ARRAY(fl_settings6, LB_RINGS_DEFAULT, struct lb_settings6);
FL_ARRAY(fl_addresses6, LB_ADDRESSES6_MAX, struct lb_address6);
FL_ARRAY(fl_tasks6, LB_TASKS_MAX, struct lb_addr6);
FL_ARRAY(fl_flows6, LB_FLOW_BUCKETS_DEFAULT, struct lb_flow_bucket6);
FL_MAP(fl_spill6, BPF_MAP_TYPE_HASH, LB_SPILL_DEFAULT, struct lb_spill_key, struct lb_spilled6, BPF_F_NO_PREALLOC);
FL_MAP(fl_reasons6, BPF_MAP_TYPE_PERCPU_ARRAY, 1, uint32_t, struct lb_reason_counters, 0);
#endif
