# `fairlead`: docker's grammar over the Engine API, and this node's data plane.
cli_lib = static_library('cli',
  'api.c', 'apply.c', 'balancer.c', 'cli.c', 'container.c', 'container_change.c', 'deny.c', 'endpoint.c', 'env_file.c', 'fields.c',
  'help.c', 'history.c', 'image.c', 'import.c', 'info.c', 'inspect.c', 'inspect_any.c', 'listing.c', 'logs.c', 'network.c', 'node.c',
  'prune.c', 'resolve.c', 'route.c', 'secret.c', 'spec.c', 'status.c', 'system.c',
  'tasks.c', 'tls.c', 'volume.c', 'output/frames.c', 'output/human.c', 'output/json_lines.c', 'output/progress.c',
  'output/table.c',
  'service/balancing.c', 'service/converge.c', 'service/converge_tasks.c', 'service/flags.c', 'service/image.c', 'service/kinds.c', 'service/pretty.c',
  'service/servers.c', 'service/service.c', 'service/show.c', 'service/spec.c', 'swarm/flags.c', 'swarm/rotation.c', 'swarm/swarm.c', 'swarm/warnings.c',
  dependencies: [json_map_dep, image_dep, curl_dep, lbtables_dep, import_dep, balancer_commands_dep],
  c_args: '-Wno-missing-field-initializers') # most flags go nowhere in a spec
cli_dep = declare_dependency(link_with: cli_lib, dependencies: [json_map_dep, image_dep, curl_dep, lbtables_dep, import_dep, balancer_commands_dep])
fairlead = executable('fairlead', 'main.c', dependencies: [cli_dep, local_view_dep], install: true)
