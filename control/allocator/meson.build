allocator_lib = static_library('allocator',
  'address.c', 'allocator.c', 'claim.c', 'network.c', 'pool.c', 'port.c', 'range.c', 'reserve.c', 'service.c',
  'site.c', 'subnet.c', 'survey.c', 'task.c',
  dependencies: store_balancing_dep)
allocator_dep = declare_dependency(link_with: allocator_lib, dependencies: store_balancing_dep)
