# Messages as the Engine API's JSON.
json_map_deps = [base_dep, proto_dep]
json_map_lib = static_library('json_map', 'decode.c', 'encode.c', 'map.c', 'rules.c',
  dependencies: json_map_deps)
json_map_dep = declare_dependency(link_with: json_map_lib, dependencies: json_map_deps)
