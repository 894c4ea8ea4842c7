# The name server of this node's tasks, and what the node itself knows of name servers.
cares_dep = dependency('libcares', version: '>=1.18')
# libc's parser of DNS messages; other libcs have it in themselves
resolv_dep = cc.find_library('resolv', required: false)
dns_deps = [image_dep, lbtables_dep, dataplane_dep, cares_dep, resolv_dep]
dns_lib = static_library('dns',
  'answer.c', 'cache.c', 'forward.c', 'inner_sockets.c', 'listener.c', 'message.c', 'resolver.c', 'server.c',
  'sockets.c', 'stream.c', 'upstream.c', 'zone.c',
  # c-ares 1.28 deprecates two functions whose successors Debian 12's 1.18 lacks.
  c_args: '-DCARES_NO_DEPRECATED',
  dependencies: dns_deps)
dns_dep = declare_dependency(link_with: dns_lib, dependencies: dns_deps)
