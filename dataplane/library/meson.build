# The rules are pure, so the parser of mesh files and the fuzzers link them without a driver.
mesh_rules = static_library('mesh_rules', 'check.c', 'failover.c', 'mesh.c', 'position.c', 'rules.c', 'values.c',
  c_args: for_size, dependencies: lbtables_dep)
mesh_rules_dep = declare_dependency(link_with: mesh_rules, dependencies: lbtables_dep)

library_sources = files('abi.c', 'capacity.c', 'commit.c', 'convert.c', 'counters.c', 'describe.c', 'entries.c', 'fit.c', 'flaws.c', 'flow_events.c', 'flows.c', 'handle.c', 'host.c', 'in_process.c', 'pinned.c',
  'idle_keys.c', 'kept_ports.c', 'partial.c', 'quiet.c', 'read_back.c', 'run_file.c', 'saved.c', 'stage.c', 'trace.c', 'work.c')
library_deps = [mesh_rules_dep, user_dep, dataplane_dep, threads_dep]
library = static_library('library', library_sources,
  c_args: ['-DFL_HAVE_LIBXDP=' + (xdp_dep.found() ? '1' : '0')], dependencies: library_deps)
library_dep = declare_dependency(link_with: library, dependencies: library_deps)

library_linking = {'version': meson.project_version(), 'soversion': '0',
  'link_args': ['-Wl,--version-script=' + meson.current_source_dir() / 'libfairlead.map', '-Wl,--gc-sections',
    '-Wl,--undefined=fairlead_burst'],
  'link_depends': files('libfairlead.map'), 'override_options': sanitize ? ['b_lundef=false'] : [],
  'install': true, 'install_tag': 'libfairlead'}
libfairlead = shared_library('fairlead', 'unforked.c', link_whole: library, dependencies: library_deps, kwargs: library_linking)
install_headers('fairlead.h')
import('pkgconfig').generate(name: 'fairlead', description: 'Layer 4 load balancer for Linux',
  libraries: ['-L${libdir}', '-lfairlead'])
install_subdir('examples', install_dir: get_option('datadir') / 'fairlead', install_tag: 'devel')
