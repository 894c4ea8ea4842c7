orchestrator_lib = static_library('orchestrator',
  'autoscale.c', 'global.c', 'job.c', 'last_task.c', 'orchestrator.c', 'reaper.c', 'replicated.c', 'restart.c', 'roster.c', 'succession.c',
  'scale_in.c', 'task.c', 'updater.c', 'write.c',
  dependencies: allocator_dep)
orchestrator_dep = declare_dependency(link_with: orchestrator_lib, dependencies: allocator_dep)
