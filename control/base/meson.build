# What control/ and agent/ both stand on.
base_deps = [jansson_dep, uv_dep, threads_dep, m_dep]
base_lib = static_library('base',
  'base64.c', 'durable.c', 'duration.c', 'histogram.c', 'host_port.c', 'id.c', 'id_map.c', 'json_file.c', 'log.c', 'log_nodes.c', 'moment.c', 'netns.c', 'notify.c', 'random_name.c',
  'rfc3339.c', 'rooted.c', 'template/functions.c', 'template/pipeline.c', 'template/printf.c', 'template/template.c',
  'byte_size.c', 'kept_file.c', 'text_file.c', 'text_pool.c', 'utf16.c', 'watchdog.c', cluster ? 'loop_queue.c' : [],
  dependencies: base_deps)
base_dep = declare_dependency(link_with: base_lib, dependencies: base_deps)
