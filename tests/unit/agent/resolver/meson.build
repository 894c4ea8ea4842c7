# Servers by name, against name servers with faults, on a simulated clock.
resolver_driver = executable('resolver_driver', 'driver.c', dependencies: [resolver_dep, mesh_file_dep],
  link_args: '-Wl,--wrap=clock_gettime,--wrap=timerfd_create,--wrap=timerfd_settime')
foreach name : ['faults', 'history']
  test('resolver_' + name, find_program('python3'), args: [files(name + '_test.py'), resolver_driver], timeout: 600)
endforeach
