# The Engine API's HTTP layer: README.md. It stands alone.
mhd_dep = dependency('libmicrohttpd', version: '>=0.9.75')
api_pure_lib = static_library('api_pure', 'version.c', 'escape.c', 'path.c', 'query.c', 'frame.c',
  'json_text.c', 'filters.c', 'pattern.c', 'route.c', 'fields.c', 'media_type.c', 'redact.c', dependencies: base_dep)
api_pure_dep = declare_dependency(link_with: api_pure_lib,
  dependencies: base_dep)
api_lib = static_library('api', 'listen.c', 'server.c', 'request.c', 'reply.c', 'errors.c', 'watch.c',
  'upload.c', 'stream.c', 'hijack.c', 'json_body.c', 'system.c', 'endpoints.c', 'remote.c', 'caller.c', 'printable.c',
  'rights.c', 'gate.c',
  dependencies: [api_pure_dep, mhd_dep, uv_dep, raft_transport_dep])
# Without raft's headers, which share names with others.
api_dep = declare_dependency(link_with: api_lib, dependencies: [api_pure_dep, mhd_dep, uv_dep])
