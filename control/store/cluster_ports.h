/* SPDX-License-Identifier: BSD-2-Clause */
#ifndef FL_CONTROL_STORE_CLUSTER_PORTS_H
#define FL_CONTROL_STORE_CLUSTER_PORTS_H
/* Refuses a service that would take one of the cluster's own ports (lbtables/rules/own_ports.h). Pure; 0 or -EINVAL. */
#include "control/store/store.h"
#include "lbtables/error.h"

int cluster_ports_check_service(const struct store_view *view, const Fl__ServiceSpec *spec, struct error *error);
/* Refuses settings that move the port of the copies to one of the view's services. */
int cluster_ports_check_settings(const struct store_view *view, const Fl__ClusterSpec *was, const Fl__ClusterSpec *is,
				 struct error *error);
#endif
