# `fairlead import`: a mesh file from the configuration of IPVS or keepalived.
import_lib = static_library('import',
  'import.c', 'ipvsadm.c', 'job.c', 'mesh.c', 'print.c', 'rules.c', 'text.c',
  'keepalived/checker.c', 'keepalived/group.c', 'keepalived/keepalived.c', 'keepalived/lines.c', 'keepalived/tree.c', 'keepalived/vrrp.c',
  dependencies: mesh_file_dep)
import_dep = declare_dependency(link_with: import_lib, dependencies: mesh_file_dep)
