# /metrics of a daemon: its containers and its cluster, beside what agent/metrics says of the data plane.
daemon_metrics_deps = [metrics_dep, cluster_api_dep, node_api_dep, worker_dep]
daemon_metrics_lib = static_library('daemon_metrics',
  'cluster.c', 'cluster_counters.c', 'engine.c', 'metrics.c', 'tasks.c', dependencies: daemon_metrics_deps)
daemon_metrics_dep = declare_dependency(link_with: daemon_metrics_lib, dependencies: daemon_metrics_deps)
