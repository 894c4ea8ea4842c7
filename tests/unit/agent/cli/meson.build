if cmocka_dep.found()
  foreach name : ['frames', 'human', 'swarm_flags']
    test('cli_' + name, executable('test_cli_' + name, name + '_test.c', dependencies: [cli_dep, cmocka_dep]))
  endforeach
endif
# Preloaded into `fairlead`, which then lives at the time of a recording.
fixed_clock = shared_library('fixed_clock', 'fixed_clock.c', override_options: ['b_sanitize=none'])
test('cli', find_program('python3'), args: [files('cli_test.py'), fairlead, fixed_clock],
  env: sanitize ? ['FL_SANITIZED=1'] : [], timeout: 600)
test('cli_failures', find_program('python3'), args: [files('failures_test.py'), fairlead, fixed_clock], timeout: 300)
test('import', find_program('python3'), args: [files('../import/import_test.py'), fairlead, fairleadd], timeout: 300)
test('cli_desk', find_program('python3'), args: [files('desk_test.py'), fairlead], timeout: 300)
test('cli_table', find_program('python3'), args: [files('table_test.py'), fairlead, fairlead_balancer], timeout: 300)
