urcu_dep = dependency('liburcu-bp')
user = static_library('user', 'apply.c', 'counters.c', 'direct.c', 'direct6.c', 'driver.c', 'entry.c', 'entry6.c', 'flows.c',
  'memory.c', 'routes.c', 'split.c', 'worker.c', '../burst/fragments.c', dependencies: [lbtables_dep, urcu_dep])
user_dep = declare_dependency(link_with: user, dependencies: [dataplane_dep, urcu_dep])
