# Servers by their names in DNS.
resolver_deps = [base_dep, dns_client_dep, library_dep]
resolver_dep = declare_dependency(dependencies: resolver_deps,
  link_with: static_library('resolver', 'hosts.c', 'lookup.c', 'name.c', 'questions.c', 'records.c', 'resolver.c', 'servers.c',
    'settings.c', c_args: for_size, dependencies: resolver_deps))
