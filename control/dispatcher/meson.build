# What the dispatcher decides: pure.
assignments_deps = [orchestrator_dep, scheduler_dep]
assignments_lib = static_library('assignments', 'assignments.c', 'presence.c', 'reports.c',
  dependencies: assignments_deps)
assignments_dep = declare_dependency(link_with: assignments_lib, dependencies: assignments_deps)
# A node's end of its session with the leader, and the leader's.
session_deps = [scheduler_dep, link_dep]
session_lib = static_library('session', 'session.c', 'session_finder.c', 'session_logs.c', 'session_news.c',
  'session_reports.c',
  dependencies: session_deps)
session_dep = declare_dependency(link_with: session_lib, dependencies: session_deps)
dispatcher_deps = [manager_dep, founding_dep, assignments_dep, attachment_plan_dep, mesh_table_dep, link_dep]
dispatcher_lib = static_library('dispatcher', 'attach.c', 'connections.c', 'dispatcher.c', 'info.c', 'logs.c', 'nodes.c', 'survey.c',
  dependencies: dispatcher_deps)
dispatcher_dep = declare_dependency(link_with: dispatcher_lib, dependencies: dispatcher_deps)
