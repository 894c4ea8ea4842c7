# Health checks of servers. Readers of the mesh file and of the verdicts need only the first library.
check_spec_deps = [lbtables_dep, dependency('libpcre2-8')]
check_spec_lib = static_library('check_spec', 'pattern.c', 'spec.c', 'verdicts.c', dependencies: check_spec_deps)
check_spec_dep = declare_dependency(link_with: check_spec_lib, dependencies: check_spec_deps)
checks_deps = [check_spec_dep, inject_dep, capabilities_dep,
  dependency('libcurl', version: '>=7.85').partial_dependency(compile_args: true),
  dependency('libmd').partial_dependency(compile_args: true)]
checks_lib = static_library('checks',
  'attempt.c', 'checks.c', 'command.c', 'delivery.c', 'http.c', 'notices.c', 'plan.c', 'probe.c', 'quorum.c', 'roster.c', 'runner.c', 'socket.c',
  c_args: for_size, dependencies: checks_deps)
checks_dep = declare_dependency(link_with: checks_lib, dependencies: checks_deps)
