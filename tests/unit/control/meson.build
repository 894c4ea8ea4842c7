# Unit tests of control/.
nomem = ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc', '-Wl,--wrap=reallocarray']
subdir('api')
subdir('engine/cluster')

if cmocka_dep.found()
  subdir('ca')
  test('event_hub', executable('test_event_hub', 'engine/event_hub_test.c', dependencies: [cluster_api_dep, unit_deps]))

  foreach name : ['codecs', 'moment', 'notify']
    test(name, executable('test_' + name, 'base' / name + '_test.c', dependencies: [base_dep, unit_deps]))
  endforeach
  test('clock', executable('test_clock', 'base/clock_test.c', link_args: '-Wl,--wrap=clock_gettime', dependencies: [base_dep, unit_deps]))
  test('daemon_log', executable('test_daemon_log', 'base/log_test.c', dependencies: [base_dep, unit_deps]))
  # A disk that loses what was not synced: control/base/power.h.
  power = files('base/power.c')
  power_cut = '-Wl,--wrap=fsync,--wrap=syncfs,--wrap=rename,--wrap=renameat'
  test('durable', executable('test_durable', 'base/durable_test.c', power, dependencies: [base_dep, unit_deps],
    link_args: power_cut))
  test('base_refused', executable('test_base_refused', 'base/refused_test.c', alone,
    dependencies: [refusal_dep, base_dep, unit_deps]), timeout: 300)
  test('template', executable('test_template', 'base/template/template_test.c', dependencies: [base_dep, unit_deps]))
  test('rooted', executable('test_rooted', 'base/rooted_test.c', dependencies: [base_dep, unit_deps]))
  test('json_map', executable('test_json_map', 'json/map_test.c', dependencies: [json_map_dep, api_pure_dep, unit_deps]),
    args: files('json/golden/objects.json', 'json/golden/requests.json'))

  foreach name : ['tree', 'store', 'snapshot']
    test(name, executable('test_' + name, 'store' / name + '_test.c', dependencies: [store_dep, unit_deps]),
      timeout: 300)
  endforeach
  store_format = executable('test_store_format', 'store/format_test.c', dependencies: [store_dep, unit_deps])
  foreach commit, fields : {'6699dbd': '987', 'c1a4dab5': '1086', '9bc188d2': '1091'}
    test('store_format_' + commit, store_format, args: [fields, files('store' / commit + '.entry', 'store' / commit + '.snapshot')])
  endforeach
  foreach name : ['random', 'scale', 'nomem']
    test('store_' + name, executable('test_store_' + name, 'store' / name + '_test.c',
      dependencies: [store_dep, unit_deps], link_args: name == 'nomem' ? nomem : []), timeout: 300)
  endforeach

  foreach name : ['pool', 'random', 'range']
    test('allocator_' + name, executable('test_allocator_' + name, 'allocator' / name + '_test.c',
      dependencies: [scheduler_dep, unit_deps]), timeout: 300)
  endforeach
  test('allocator', executable('test_allocator', 'allocator/allocator_test.c',
    dependencies: [scheduler_dep, unit_deps]), timeout: 300)
  foreach name : ['constraint', 'enforcer', 'random', 'scale']
    test('scheduler_' + name, executable('test_scheduler_' + name, 'scheduler' / name + '_test.c',
      dependencies: [scheduler_dep, unit_deps]), timeout: 300)
  endforeach
  test('scheduler', executable('test_scheduler', 'scheduler/scheduler_test.c',
    dependencies: [scheduler_dep, unit_deps]), timeout: 300)

  # The orchestrators, in a simulated cluster: stories, and random histories.
  sim_sources = files('orchestrator/sim_agents.c', 'orchestrator/sim_cluster.c', 'orchestrator/sim_tell.c',
    'orchestrator/sim_users.c')
  test('orchestrator_script', executable('test_orchestrator_script', 'orchestrator/script_test.c',
    'orchestrator/sim_script.c', sim_sources, dependencies: [orchestrator_dep, unit_deps]),
    args: meson.current_source_dir() / 'orchestrator/stories', timeout: 300)
  test('orchestrator_random', executable('test_orchestrator_random', 'orchestrator/random_test.c', sim_sources,
    dependencies: [orchestrator_dep, unit_deps]), timeout: 600)
  test('orchestrator_nomem', executable('test_orchestrator_nomem', 'orchestrator/nomem_test.c',
    dependencies: [orchestrator_dep, unit_deps], link_args: nomem))
  test('orchestrator_scale', executable('test_orchestrator_scale', 'orchestrator/scale_test.c',
    dependencies: [orchestrator_dep, unit_deps]), timeout: 300)
  test('succession', executable('test_succession', 'orchestrator/succession_test.c',
    dependencies: [orchestrator_dep, scheduler_dep, unit_deps]), timeout: 300)
  test('autoscale', executable('test_autoscale', 'orchestrator/autoscale_test.c', dependencies: [orchestrator_dep, m_dep, unit_deps]))
  test('scale_in', executable('test_scale_in', 'orchestrator/scale_in_test.c', dependencies: [orchestrator_dep, unit_deps]))
  test('restart', executable('test_restart', 'orchestrator/restart_test.c', dependencies: [orchestrator_dep, unit_deps]))

  test('link', executable('test_link', 'link/link_test.c', dependencies: [link_dep, unit_deps]), timeout: 300)
  test('machine_probe', executable('test_machine_probe', 'link/machine_probe_test.c', dependencies: [link_dep, unit_deps]))
  test('replica', executable('test_replica', 'manager/replica_test.c', raft_pki, dependencies: [replica_dep, unit_deps]),
    timeout: 300)
  test('manager', executable('test_manager', 'manager/manager_test.c', dependencies: [manager_dep, founding_dep, unit_deps]),
    timeout: 300)
  test('force', executable('test_force', 'manager/force_test.c', dependencies: [manager_dep, unit_deps]))
  test('leader_nomem', executable('test_leader_nomem', 'manager/leader_nomem_test.c',
    dependencies: [scheduler_dep, unit_deps], link_args: nomem), timeout: 300)
  test('founding', executable('test_founding', 'membership/founding_test.c', dependencies: [founding_dep, unit_deps]))
  test('membership', executable('test_membership', 'membership/membership_test.c',
    dependencies: [membership_dep, joining_dep, unit_deps]), timeout: 300)
  foreach name : ['roles', 'rotation']
    test('membership_' + name, executable('test_membership_' + name, 'membership' / name + '_test.c',
      dependencies: [membership_dep, unit_deps]))
  endforeach

  test('attachment_plan', executable('test_attachment_plan', 'attachment/plan_test.c',
    dependencies: [attachment_plan_dep, scheduler_dep, unit_deps]))
  test('attachments', executable('test_attachments', 'attachment/attachments_test.c',
    dependencies: [attachments_dep, unit_deps]))

  # The leader's mesh, told to what agents keep of it.
  agent_mesh = files('../../../agent/mesh/state.c', '../../../agent/mesh/overlay_change.c')
  foreach name : ['table', 'rolling', 'overlay', 'balancing', 'copiers', 'random', 'scale', 'refused']
    test('mesh_' + name, executable('test_mesh_' + name, 'mesh' / name + '_test.c', agent_mesh,
      dependencies: [name == 'refused' ? refusal_dep : [], mesh_table_dep, attachment_plan_dep, unit_deps]))
  endforeach
  test('mesh_encryption', executable('test_mesh_encryption', 'mesh/encryption_test.c', agent_mesh,
    '../../../agent/mesh/encryption.c', '../../../dataplane/plan.c', dependencies: [mesh_table_dep, attachment_plan_dep, unit_deps]))

  foreach name : ['assignments', 'presence', 'reports']
    test(name, executable('test_' + name, 'dispatcher' / name + '_test.c',
      dependencies: [assignments_dep, unit_deps]), timeout: 300)
  endforeach
  test('session_reports', executable('test_session_reports', 'dispatcher/session_reports_test.c',
    dependencies: [session_dep, unit_deps]))
  foreach name, source : {'dispatcher': 'dispatcher_test.c', 'dispatcher_logs': 'logs_test.c'}
    test(name, executable('test_' + name, 'dispatcher' / source, 'dispatcher/host.c',
      '../../../perf/sim_agent.c', dependencies: [dispatcher_dep, session_dep, unit_deps]), timeout: 300)
  endforeach
endif
