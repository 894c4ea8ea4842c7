# `fairlead-balancer`. `fairlead` has its commands too.
balancer_commands_dep = declare_dependency(dependencies: [mesh_file_dep, overrides_dep, static_control_dep],
  link_with: static_library('balancer_commands', 'commands.c', dependencies: [mesh_file_dep, overrides_dep, static_control_dep]))
fairlead_balancer = executable('fairlead-balancer', 'main.c', 'no_overlay.c',
  dependencies: [balancer_commands_dep, static_mode_dep, local_view_dep],
  link_args: cc.get_supported_link_arguments('-Wl,--gc-sections', '-Wl,-z,pack-relative-relocs'), # for size
  install: true, install_dir: get_option('sbindir'))
