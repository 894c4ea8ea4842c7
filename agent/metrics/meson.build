# GET /metrics, and what it says of the data plane.
names_lib = static_library('names', '../mesh/names.c', dependencies: dataplane_dep)
names_dep = declare_dependency(link_with: names_lib)
server_list_deps = [check_spec_dep, dataplane_dep, names_dep]
server_list_lib = static_library('server_list', '../mesh/server_list.c', dependencies: server_list_deps)
server_list_dep = declare_dependency(link_with: server_list_lib, dependencies: server_list_deps)
metrics_deps = [base_dep, resolver_dep, server_list_dep]
metrics_lib = static_library('metrics', 'addresses.c', 'balancing.c', 'binder.c', 'connection_log.c', 'data_plane.c', 'ledger.c', 'mode.c', 'outcomes.c', 'outliers.c', 'page.c', 'process.c', 'resolved.c', 'server.c', 'servers.c', 'sync.c', 'verdicts.c', dependencies: metrics_deps)
metrics_dep = declare_dependency(link_with: metrics_lib, dependencies: metrics_deps)
