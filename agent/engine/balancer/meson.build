# The API below /fairlead.
balancer_api_deps = [cluster_api_dep, mesh_file_dep, mesh_table_dep, overrides_dep, zlib_dep]
balancer_api_dep = declare_dependency(dependencies: balancer_api_deps,
  link_with: static_library('balancer_api', 'answers.c', 'balancer.c', 'change.c', 'deny.c', 'facts.c', 'file.c', 'intents.c', 'job.c',
    'record.c', 'rollback.c', 'serving.c', 'trials.c', 'verdicts.c', 'verify.c', 'write.c', dependencies: balancer_api_deps))
