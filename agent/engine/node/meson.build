# The Engine API's endpoints for one node's containers, images and volumes.
node_api_deps = [container_dep, api_dep, json_map_dep, worker_dep, attachments_dep]
node_api_lib = static_library('node_api',
  'body_pipe.c', 'disk_usage.c', 'info.c', 'node.c', 'prune.c', 'system_df.c', 'transfer.c', 'volumes.c',
  '../container/archive.c', '../container/attach.c', '../container/cgroup_stats.c', '../container/change.c',
  '../container/containers.c', '../container/create.c', '../container/create_mounts.c',
  '../container/create_order.c', '../container/create_support.c', '../container/create_types.c', '../container/exec.c', '../container/filter.c',
  '../container/json.c', '../container/logs.c', '../container/networks.c', '../container/place.c', '../container/stats.c',
  '../container/status.c', '../container/top.c', '../container/wait.c', '../image/change.c', '../image/images.c',
  '../image/import.c', '../image/list.c', '../image/load.c', '../image/platform.c', '../image/pull.c', '../image/registry_ask.c',
  '../image/save.c', '../image/upload.c',
  dependencies: node_api_deps)
node_api_dep = declare_dependency(link_with: node_api_lib, dependencies: node_api_deps)
