# `fairlead status`: a node's report, and the sum of several.
status_deps = [base_dep, faults_dep, server_list_dep]
status_lib = static_library('status', 'meter.c', 'problem.c', 'rates.c', 'readings.c', 'report.c', 'report_services.c', 'roster.c',
  'screen.c', 'summary.c', 'summary_services.c', c_args: for_size, dependencies: status_deps)
status_dep = declare_dependency(link_with: status_lib, dependencies: status_deps)
