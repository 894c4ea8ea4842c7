# Servers by their names in DNS.
resolver_deps = [base_dep, library_dep]
resolver_dep = declare_dependency(dependencies: resolver_deps,
  link_with: static_library('resolver', 'lookup.c', 'resolver.c', dependencies: resolver_deps))
