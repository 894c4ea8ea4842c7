# A cluster's node as a director of ordinary servers.
director_deps = [static_mode_dep, worker_dep]
node_director_dep = declare_dependency(dependencies: director_deps,
  link_with: static_library('node_director', 'answers.c', 'compose.c', 'director.c', 'plan.c', 'pools.c', 'source_groups.c', 'verdicts.c',
    dependencies: director_deps))
