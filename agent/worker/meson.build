# A node's part in the cluster: assignments in, reports out; its part in the mesh.
worker_deps = [names_dep, container_dep, dns_dep, dataplane_dep, proto_dep, firewall_dep, task_network_dep, zlib_dep]
worker_lib = static_library('worker',
  'adopt.c', 'allow.c', 'alone.c', 'assign.c', 'describe.c', 'drain.c', 'encryption.c', 'end.c', 'events.c', 'fetch.c', 'finish.c', 'logs.c',
  'message_files.c', 'names.c', 'older_links.c', 'outside.c', 'outside6.c', 'standalone.c', 'prepare.c', 'publish.c', 'ready.c', 'steps.c', 'task.c', 'task_files.c',
  'worker.c', 'options/log.c', 'options/mounts.c', 'options/options.c', 'options/template.c',
  '../mesh/apply.c', '../mesh/apply_plan.c', '../mesh/encryption.c', '../mesh/ipv6.c', '../mesh/journal.c', '../mesh/names_file.c', '../mesh/leader.c', '../mesh/node_names.c',
  '../mesh/saving.c',
  '../mesh/overlay_change.c', '../mesh/overlay_plan.c', '../mesh/plan.c', '../mesh/state.c', '../mesh/tasks.c',
  '../mesh/failing.c', '../mesh/inside.c', '../mesh/this_node.c', '../mesh/thread.c',
  dependencies: worker_deps)
worker_dep = declare_dependency(link_with: worker_lib, dependencies: worker_deps)
