# Who may reach published ports, by the node's own file.
access_file_deps = [base_dep, lbtables_dep]
access_file_lib = static_library('access_file', 'access_file.c', dependencies: access_file_deps)
access_file_dep = declare_dependency(link_with: access_file_lib, dependencies: access_file_deps)
# The way in and out of tasks, beside others' firewalls.
firewall_deps = [base_dep, lbtables_dep, netlink_client_dep]
firewall_lib = static_library('firewall', 'firewall.c', 'firewall_sets.c', 'source_ports.c',
  dependencies: firewall_deps)
firewall_dep = declare_dependency(link_with: firewall_lib, dependencies: firewall_deps)
# A task's links and routes.
task_network_deps = [base_dep, dataplane_dep]
task_network_lib = static_library('task_network', 'forwarding.c', 'forwarding6.c', 'links6.c', 'listeners.c', 'netlink.c', 'network.c',
  'site.c', 'task_ipv6.c', 'task_routes.c', dependencies: task_network_deps)
task_network_dep = declare_dependency(link_with: task_network_lib, dependencies: task_network_deps)
