# The Engine API's endpoints for the cluster.
cluster_api_deps = [founding_dep, quorum_dep, orchestrator_dep, api_dep, raft_node_dep, lbtables_dep]
cluster_api_lib = static_library('cluster_api',
  '../event_hub.c', 'call.c', 'events.c', 'info.c', 'logs.c', 'lookup.c', 'network_check.c', 'network_create.c',
  'network_ipv6.c', 'network_show.c', 'network_status.c', 'network_use.c', 'networks.c', 'nodes.c', 'recorded.c', 'routes.c',
  'secrets.c', 'service_balancing.c', 'service_scale.c', 'service_canary.c', 'service_check.c', 'service_settle.c', 'service_show.c', 'service_support.c', 'service_write.c',
  'services.c', 'shortage.c', 'swarm.c', 'swarm_update.c', 'tasks.c', 'unused_settings.c',
  dependencies: cluster_api_deps)
cluster_api_dep = declare_dependency(link_with: cluster_api_lib, dependencies: cluster_api_deps)
