store_lib = static_library('store',
  'history.c', 'message.c', 'object.c', 'scale.c', 'snapshot.c', 'stop_delay.c', 'store.c', 'transaction.c', 'tree.c', 'view.c',
  dependencies: json_map_dep)
store_dep = declare_dependency(link_with: store_lib, dependencies: json_map_dep)
# The balancing options in its labels, and encrypted networks.
store_balancing_deps = [store_dep, lbtables_dep]
store_balancing_lib = static_library('store_balancing', 'balancing.c', 'cluster_ports.c', 'data_path.c', 'encryption.c', 'older_nodes.c', 'servers.c',
  dependencies: store_balancing_deps)
store_balancing_dep = declare_dependency(link_with: store_balancing_lib, dependencies: store_balancing_deps)
