# `fairlead-balancer`. `fairlead` has its commands too.
balancer_commands_deps = [local_view_dep, mesh_file_dep, overrides_dep, static_control_dep, status_dep]
balancer_commands_dep = declare_dependency(dependencies: balancer_commands_deps,
  link_with: static_library('balancer_commands', 'commands.c', 'status.c', dependencies: balancer_commands_deps))
fairlead_balancer = executable('fairlead-balancer', 'main.c', 'no_overlay.c',
  dependencies: [balancer_commands_dep, static_mode_dep, local_view_dep],
  link_args: cc.get_supported_link_arguments('-Wl,--gc-sections', '-Wl,-z,pack-relative-relocs', '-Wl,--hash-style=gnu'), # for size
  install: true, install_dir: get_option('sbindir'))
