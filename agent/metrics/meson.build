# GET /metrics, and what it says of the data plane.
names_lib = static_library('names', '../mesh/names.c', dependencies: lbtables_dep)
names_dep = declare_dependency(link_with: names_lib)
metrics_deps = [base_dep, dataplane_dep, names_dep, mhd_dep]
metrics_lib = static_library('metrics', 'addresses.c', 'balancing.c', 'data_plane.c', 'mode.c', 'page.c', 'server.c', dependencies: metrics_deps)
metrics_dep = declare_dependency(link_with: metrics_lib, dependencies: metrics_deps)
