# The DNS client, which every node has, and the name server of a cluster's tasks.
dns_client_dep = declare_dependency(dependencies: base_dep,
  link_with: static_library('dns_client', 'entries.c', 'exchange.c', 'lookup.c', 'message.c', 'poller.c', 'resolver.c', 'upstream.c',
    dependencies: base_dep))
if not cluster
  subdir_done()
endif
# Tests read messages with libc's parser; other libcs have it in themselves.
resolv_dep = cc.find_library('resolv', required: false)
dns_deps = [dns_client_dep, lbtables_dep, dataplane_dep, resolv_dep]
dns_lib = static_library('dns',
  'answer.c', 'cache.c', 'fair_share.c', 'forward.c', 'listener.c', 'server.c', 'sockets.c', 'stream.c', 'zone.c',
  dependencies: dns_deps)
dns_dep = declare_dependency(link_with: dns_lib, dependencies: dns_deps)
