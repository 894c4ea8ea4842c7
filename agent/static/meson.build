# A mesh out of a file: static mode.
mesh_file_deps = [base_dep, mesh_rules_dep, access_file_dep, check_spec_dep]
mesh_file_lib = static_library('mesh_file',
  'balancing.c', 'bounds.c', 'difference.c', 'field.c', 'health.c', 'health_keys.c', 'json_place.c', 'mesh_file.c', 'node.c', 'server.c', 'service.c',
  c_args: for_size, dependencies: mesh_file_deps)
mesh_file_dep = declare_dependency(link_with: mesh_file_lib, dependencies: mesh_file_deps)
static_control_dep = declare_dependency(link_with: static_library('static_control', 'control.c', dependencies: base_dep))
static_mode_deps = [mesh_file_dep, supervisor_dep, library_dep, metrics_dep, status_dep, static_control_dep, version_dep]
static_mode_lib = static_library('static_mode',
  'agent.c', 'daemon.c', 'journal.c', 'mode.c', 'log.c', 'running.c', 'saving.c', 'stage.c', 'uses.c',
  c_args: for_size, dependencies: static_mode_deps)
static_mode_dep = declare_dependency(link_with: static_mode_lib, dependencies: static_mode_deps)
configure_file(input: 'fairlead-balancer.service.in', output: 'fairlead-balancer.service',
  configuration: {'sbindir': get_option('prefix') / get_option('sbindir'), 'docdir': get_option('prefix') / doc_dir},
  install: true, install_dir: 'lib/systemd/system')

# -B: Python writes no cache among the sources.
reference_python = [find_program('python3', native: true), '-B']
reference_sources = files('reference/keys.toml', 'reference/mesh_keys.py', 'reference/mesh_page.py')
custom_target(input: 'reference/mesh_schema.py', output: 'mesh.schema.json', depend_files: reference_sources,
  command: [reference_python, '@INPUT@'], capture: true, install: true, install_dir: get_option('datadir') / 'fairlead')
custom_target(input: 'reference/mesh_man.py', output: 'fairlead-mesh.json.5', depend_files: reference_sources,
  command: [reference_python, '@INPUT@', meson.project_version()], capture: true,
  install: true, install_dir: get_option('mandir') / 'man5')
