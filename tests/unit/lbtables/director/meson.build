director_bed_dep = declare_dependency(dependencies: lbtables_dep,
  link_with: static_library('director_bed', 'bed.c', 'families.c', 'forwarders.c', 'history.c', 'lenders.c', 'peers.c', 'retries.c', 'site.c',
    dependencies: lbtables_dep))
# nightly/run tries new seeds.
foreach name : ['abandoned', 'copies', 'defer', 'direct', 'ends', 'failover', 'families', 'handover', 'history',
  'loans_history', 'leases', 'outcome', 'pool', 'proof_history', 'proxy', 'race', 'retry', 'shares', 'silent_copies', 'site', 'sources', 'stale_copies', 'writer']
  test('director_' + name, executable('test_director_' + name, name + '_test.c',
    dependencies: [director_bed_dep, unit_deps]), env: tsan ? ['FL_STEPS=20000'] : [],
    timeout: 300)
endforeach
test('director_preemption', executable('test_director_preemption', 'preemption_test.c', 'bed.c', 'forwarders.c',
  c_args: ['-include', 'tests/unit/lbtables/director/preemption.h'], dependencies: [lbtables_dep, unit_deps]), timeout: 300)
