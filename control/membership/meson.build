# What a new cluster begins with.
founding_deps = [scheduler_dep, ca_dep]
founding_lib = static_library('founding', 'founding.c', dependencies: founding_deps)
founding_dep = declare_dependency(link_with: founding_lib, dependencies: founding_deps)
# Managers that answer, and how many may be lost.
quorum_lib = static_library('quorum', 'quorum.c', dependencies: store_dep)
quorum_dep = declare_dependency(link_with: quorum_lib, dependencies: store_dep)
# A manager's side of joining, roles and certificates, and a node's.
membership_deps = [manager_dep, founding_dep, quorum_dep, store_balancing_dep, link_dep]
membership_lib = static_library('membership', 'membership.c', 'requests.c', 'roles.c', 'rotation.c',
  dependencies: membership_deps)
membership_dep = declare_dependency(link_with: membership_lib, dependencies: membership_deps)
joining_lib = static_library('joining', 'joining.c', dependencies: link_dep)
joining_dep = declare_dependency(link_with: joining_lib, dependencies: link_dep)
