# The command line's frame, which `fairlead` and `fairlead-balancer` share.
command_lib = static_library('command', 'command.c', 'flag_kinds.c', 'flags.c', 'help.c', 'line.c', 'table.c',
  dependencies: [base_dep, version_dep], c_args: '-Wno-missing-field-initializers')
command_dep = declare_dependency(link_with: command_lib, dependencies: [base_dep, version_dep],
  compile_args: '-Wno-missing-field-initializers') # a row of a table gives only the fields that it needs
