# Health checks of servers. Readers of the mesh file and of the verdicts need only the first library.
check_spec_lib = static_library('check_spec', 'pattern.c', 'spec.c', 'verdicts.c', dependencies: lbtables_dep)
check_spec_dep = declare_dependency(link_with: check_spec_lib, dependencies: lbtables_dep)
