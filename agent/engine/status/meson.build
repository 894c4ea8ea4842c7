# GET /fairlead/status.
status_api_deps = [cluster_api_dep, status_dep]
status_api_dep = declare_dependency(dependencies: status_api_deps,
  link_with: static_library('status_api', 'reporter.c', 'site.c', 'status.c', dependencies: status_api_deps))
