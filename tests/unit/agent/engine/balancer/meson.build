foreach name : ['record', 'rollback']
  test('balancer_' + name, executable('test_balancer_' + name, name + '_test.c', dependencies: [balancer_api_dep, unit_deps]), timeout: 300)
endforeach
