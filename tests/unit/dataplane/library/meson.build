test('library_commit', executable('test_library_commit', 'commit_test.c', alone, dependencies: [library_dep, base_dep, unit_deps]), timeout: 300)
test('library_kernel', executable('test_library_kernel', 'kernel_test.c', '../../../../dataplane/dry_run.c', alone,
  link_with: libfairlead, dependencies: [bpf_dep, base_dep, unit_deps]), timeout: 300)
if not sanitize
  test('library_exports', find_program('exports_test.py'), args: libfairlead)
  test('library_compatible', find_program('compatible_test.py'), args: libfairlead)
endif
test('library_changes', executable('test_library_changes', '../../agent/library/changes_test.c', alone,
  c_args: '-DFIXTURES="@0@"'.format(meson.project_source_root() / 'tests/unit/agent/library'),
  link_with: libfairlead_agent, dependencies: [base_dep, unit_deps]), timeout: 300)
