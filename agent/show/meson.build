# What `fairlead` shows of this node; agent/cli makes the program.
local_view_deps = [command_dep, mesh_file_dep, dataplane_dep, firewall_dep, server_list_dep, task_network_dep, version_dep, ways_dep,
  cc.find_library('resolv', required: false)]
local_view_lib = static_library('local_view', 'access.c', 'addresses.c', 'dial.c', 'directors.c', 'family.c', 'flows.c', 'local_view.c', 'outcomes.c', 'resolve.c', 'show.c', 'task_view.c', 'tasks.c', 'trace.c',
  'dataplane.c', 'doctor/doctor.c', 'doctor/findings.c', 'doctor/findings_nics.c', 'doctor/findings_peers.c', 'doctor/host.c',
  'doctor/paths.c', 'doctor/uplink.c', 'doctor/findings_servers.c', 'doctor/servers.c', 'servers.c', 'trace_floods.c', 'trace_servers.c',
  'doctor/findings_ipv6.c', 'doctor/ipv6.c', 'doctor/findings_log.c', 'doctor/findings_sync.c', 'doctor/settings.c', 'doctor/ways.c',
  'doctor/findings_ways.c',
  'usage.c', 'watch/filter.c', 'watch/packet.c', 'watch/pcapng.c', 'watch/watch.c', dependencies: local_view_deps,
  c_args: for_size)
local_view_dep = declare_dependency(link_with: local_view_lib, dependencies: local_view_deps)
