orchestrator_lib = static_library('orchestrator',
  'global.c', 'job.c', 'orchestrator.c', 'reaper.c', 'replicated.c', 'restart.c', 'roster.c', 'succession.c',
  'task.c', 'updater.c', 'write.c',
  dependencies: store_dep)
orchestrator_dep = declare_dependency(link_with: orchestrator_lib, dependencies: store_dep)
