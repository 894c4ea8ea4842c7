# What `fairlead` shows of this node; agent/cli makes the program.
local_view_deps = [mesh_file_dep, dataplane_dep, firewall_dep, names_dep, task_network_dep, resolv_dep]
local_view_lib = static_library('local_view', 'dial.c', 'local_view.c', 'resolve.c', 'show.c', 'tasks.c', 'trace.c',
  dependencies: local_view_deps)
local_view_dep = declare_dependency(link_with: local_view_lib, dependencies: local_view_deps)
