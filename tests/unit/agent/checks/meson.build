checks_test_deps = [mesh_file_dep, checks_dep, unit_deps]
test('checks_spec', executable('test_checks_spec', 'spec_test.c', dependencies: [checks_test_deps, supervisor_dep]))
test('checks_servers', executable('test_checks_servers', 'servers_test.c', alone,
  dependencies: [checks_test_deps, resolv_dep]), timeout: 300)
if not tsan
  test('checks_history', executable('test_checks_history', 'history_test.c', dependencies: checks_test_deps,
    link_args: '-Wl,--wrap=clock_gettime,--wrap=timerfd_settime'), timeout: 300)
endif
