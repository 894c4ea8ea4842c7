# The supervisor of servers. The commands and the managers need only its overrides and its faults, and the doctor the ways.
overrides_deps = [base_dep, library_dep]
overrides_dep = declare_dependency(dependencies: overrides_deps,
  link_with: static_library('overrides', 'overrides.c', dependencies: overrides_deps))
faults_dep = declare_dependency(dependencies: overrides_deps,
  link_with: static_library('faults', 'faults.c', dependencies: overrides_deps))
ways_deps = [faults_dep, inject_dep]
ways_dep = declare_dependency(dependencies: ways_deps,
  link_with: static_library('ways', 'ways/budget.c', 'ways/itinerary.c', 'ways/shots.c', 'ways/trial.c', 'ways/watch.c', 'ways/way.c',
    'ways/words.c', c_args: for_size, dependencies: ways_deps))
supervisor_deps = [overrides_dep, ways_dep, resolver_dep, checks_dep]
supervisor_lib = static_library('supervisor', 'commands.c', 'follow.c', 'refusals.c', 'review.c', 'room.c', 'routers.c', 'service.c',
  'supervisor.c', 'targets.c', c_args: for_size, dependencies: supervisor_deps)
supervisor_dep = declare_dependency(link_with: supervisor_lib, dependencies: supervisor_deps)
