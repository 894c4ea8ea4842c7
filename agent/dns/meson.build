# The name server of this node's tasks, and what the node itself knows of name servers.
# libc's parser of DNS messages; other libcs have it in themselves
resolv_dep = cc.find_library('resolv', required: false)
dns_deps = [image_dep, lbtables_dep, dataplane_dep, resolv_dep]
dns_lib = static_library('dns',
  'answer.c', 'cache.c', 'entries.c', 'exchange.c', 'fair_share.c', 'forward.c', 'listener.c', 'lookup.c', 'message.c',
  'resolver.c', 'server.c', 'sockets.c', 'stream.c', 'upstream.c', 'zone.c',
  dependencies: dns_deps)
dns_dep = declare_dependency(link_with: dns_lib, dependencies: dns_deps)
