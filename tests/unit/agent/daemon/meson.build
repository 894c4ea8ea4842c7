# What fairleadd is made of, as far as it stands alone.
test('daemon_settings', executable('test_daemon_settings', 'settings_test.c',
  '../../../../agent/daemon/settings.c', dependencies: [access_file_dep, image_dep, metrics_dep, page_pure_dep, cmocka_dep]))
test('daemon_addresses', executable('test_daemon_addresses', 'addresses_test.c',
  '../../../../agent/daemon/addresses.c', dependencies: cmocka_dep))
test('daemon_node_record', executable('test_daemon_node_record', 'node_record_test.c',
  '../../../../agent/daemon/node_record.c', dependencies: [base_dep, cmocka_dep]))
test('daemon_programs', executable('test_daemon_programs', 'programs_test.c',
  '../../../../agent/daemon/programs.c', dependencies: cmocka_dep))
test('daemon_own_addresses', executable('test_daemon_own_addresses', 'own_addresses_test.c',
  '../../../../agent/daemon/own_addresses.c',
  dependencies: [uv_dep, netlink_client_dep, lbtables_dep, cmocka_dep]))
test('daemon_state_folder', executable('test_daemon_state_folder', 'state_folder_test.c',
  '../../../../agent/daemon/state_folder.c',
  dependencies: [image_dep, cmocka_dep]))
foreach name : ['callers', 'impostor']
  test('daemon_' + name, executable('test_daemon_' + name, name + '_test.c', '../../control/dispatcher/host.c',
    '../../../../agent/daemon/callers.c', '../../../../perf/sim_agent.c',
    dependencies: [dispatcher_dep, membership_dep, joining_dep, session_dep, unit_deps]), timeout: 300)
endforeach
# Preloaded into fairleadd.
moved_clock = shared_library('moved_clock', 'moved_clock.c', override_options: ['b_sanitize=none'])
test('daemon_clock', find_program('python3'), args: [files('clock_test.py'), fairleadd, moved_clock],
  depends: [fairlead_shim, fairlead_init], env: box_env, timeout: 300)
