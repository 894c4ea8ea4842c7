# Containers: agent/container. Most run in a machine of their own (alone.h), those with bed.h with the real crun.
crun_bare = executable('crun-bare', 'crun_bare.c', link_args: ['-static'], pie: false, override_options: ['b_sanitize=none'])
container_programs = [crun_bare, fairlead_shim, fairlead_init]
container_bed_dep = declare_dependency(dependencies: [container_dep, unit_deps],
  link_with: static_library('container_bed', alone, 'bed.c', dependencies: [container_dep, unit_deps]))

foreach name : ['attach', 'bundle', 'exec', 'runtime', 'runtime_adopt', 'runtime_change', 'runtime_probe', 'runtime_renew',
    'runtime_run', 'runtime_start']
  test('container_' + name, executable('test_container_' + name, name + '_test.c', dependencies: container_bed_dep),
    depends: container_programs, timeout: 120)
endforeach
test('container_refused', executable('test_container_refused', 'refused_test.c',
  dependencies: [refusal_dep, container_bed_dep]), depends: container_programs, timeout: 300)
test('container_monitor', executable('test_container_monitor', 'shim/monitor_test.c', dependencies: container_bed_dep),
  depends: container_programs, timeout: 120)
foreach name : ['command', 'events', 'exec_spec', 'health', 'inspect', 'monitors', 'process', 'sealed', 'files/container_root',
    'files/copy', 'files/diff', 'files/host_files', 'files/rootfs', 'files/volume_mount', 'files/volumes', 'shim/files']
  word = name.replace('files/', '').replace('shim/', 'shim_')
  test('container_' + word, executable('test_container_' + word, name + '_test.c',
    dependencies: [word == 'volume_mount' ? refusal_dep : [], container_bed_dep]))
endforeach
test('container_init', executable('test_container_init', 'shim/init_test.c', dependencies: container_bed_dep),
  args: fairlead_init)
# Files of an agent that is killed, or loses its power.
test('container_record', executable('test_container_record', 'record_test.c', power, dependencies: [container_dep, unit_deps],
  link_args: power_cut))
test('container_bundle_power', executable('test_container_bundle_power', 'bundle_power_test.c', power,
  dependencies: container_bed_dep, link_args: power_cut), depends: container_programs)
