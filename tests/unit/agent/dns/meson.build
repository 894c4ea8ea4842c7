# The tasks' name server: agent/dns, bpf/dns.bpf.c.
test('dns_server', executable('test_dns_server', 'server_test.c', 'node.c', 'name_server.c', dependencies: [dns_dep,
  unit_deps]), timeout: 300)
test('dns_differential', executable('test_dns_differential', 'differential_test.c', 'node.c', bpf_skeletons,
  dependencies: [dns_dep, bpf_dep, unit_deps]), timeout: 300)
foreach name : ['zone', 'cache', 'message']
  test('dns_' + name, executable('test_dns_' + name, name + '_test.c',
    dependencies: [dns_dep, unit_deps]), timeout: 300)
endforeach
test('dns_resolver', executable('test_dns_resolver', 'resolver_test.c', alone,
  dependencies: [dns_dep, unit_deps]))
