user_side_dep = declare_dependency(dependencies: user_dep,
  link_with: static_library('user_side', 'user_side.c', dependencies: user_dep))
test('user_differential', executable('test_user_differential', 'differential_test.c', bpf_skeletons,
  dependencies: [user_side_dep, bpf_dep, unit_deps]), timeout: 300)
test('user_burst', executable('test_user_burst', 'burst_test.c', dependencies: [library_dep, unit_deps]))
test('user_history', executable('test_user_history', 'history_test.c', dependencies: [library_dep, unit_deps], export_dynamic: true),
  env: ['FL_COMMITS=' + (tsan ? '10000' : '1000')], timeout: 600)
