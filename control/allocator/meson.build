allocator_lib = static_library('allocator',
  'address.c', 'allocator.c', 'claim.c', 'network.c', 'port.c', 'range.c', 'service.c', 'task.c',
  dependencies: store_balancing_dep)
allocator_dep = declare_dependency(link_with: allocator_lib, dependencies: store_balancing_dep)
