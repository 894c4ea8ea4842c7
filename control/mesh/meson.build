# The routing mesh and the overlay networks, as the leader tells every node.
mesh_table_deps = [scheduler_dep, orchestrator_dep, lbtables_dep]
mesh_table_lib = static_library('mesh_table',
  'access.c', 'canaries.c', 'copiers.c', 'ejections.c', 'items.c', 'nodes.c', 'overlay.c', 'pool.c', 'ports.c', 'ring.c', 'service.c', 'slow_start.c', 'sync_key.c', 'table.c', 'teams.c', 'told.c', 'update.c',
  dependencies: mesh_table_deps)
mesh_table_dep = declare_dependency(link_with: mesh_table_lib, dependencies: mesh_table_deps)
