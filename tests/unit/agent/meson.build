# Unit tests of agent/.
subdir('cli')

# fairleadd as it is, in a box: box.py. What its threads have in hand at the end would look like a leak, and a test may
# preload a library.
box_env = sanitize ? ['ASAN_OPTIONS=detect_leaks=0:verify_asan_link_order=0'] : []
foreach test : [['containers_shown', 'engine/container/show'], ['containers_changed', 'engine/container/life'],
  ['containers_networks', 'engine/container/networks'], ['containers_streams', 'engine/container/streams'],
  ['round_trip', 'engine/container/round_trip'],
  ['images', 'engine/image/images'], ['node', 'engine/node/node'], ['daemon', 'daemon/daemon'], ['daemon_swarm', 'daemon/swarm'],
  ['daemon_sizes', 'daemon/sizes'], ['daemon_times', 'daemon/times'], ['daemon_clients', 'daemon/clients'],
  ['page', 'page/page'], ['metrics_cluster', 'daemon/metrics/cluster']]
  test(test[0], find_program('python3'), args: [files(test[1] + '_test.py'), fairleadd],
    depends: [fairlead_shim, fairlead_init], env: box_env, timeout: 300)
endforeach
if cmocka_dep.found()
  subdir('checks')
  subdir('daemon')
  subdir('engine/balancer')
  test('container_status', executable('test_container_status', 'engine/container/status_test.c',
    dependencies: [node_api_dep, unit_deps]))
  test('create_order', executable('test_create_order', 'engine/container/create_order_test.c',
    dependencies: [node_api_dep, unit_deps]))
  test('cgroup_stats', executable('test_cgroup_stats', 'engine/container/cgroup_stats_test.c',
    dependencies: [node_api_dep, unit_deps]))
  test('cgroup_v2', executable('test_cgroup_v2', 'engine/container/cgroup_v2_test.c', alone,
    dependencies: [node_api_dep, unit_deps]))
  test('image_change', executable('test_image_change', 'engine/image/change_test.c',
    dependencies: [node_api_dep, unit_deps]))
  foreach name : ['board', 'describe', 'guard']
    test('page_' + name, executable('test_page_' + name, 'page' / name + '_test.c',
      dependencies: [page_pure_dep, unit_deps]))
  endforeach
  test('status_summary', executable('test_status_summary', 'status/summary_test.c', dependencies: [status_dep, unit_deps]))
  subdir('container')
  subdir('dns')
  subdir('resolver')
  foreach name : ['reference', 'platform', 'manifest', 'layer']
    test(name, executable('test_' + name, 'image' / name + '_test.c', dependencies: [image_dep, unit_deps]))
  endforeach
  foreach name, dependency : {'image': image_dep, 'worker': worker_dep}
    test(name + '_refused', executable('test_' + name + '_refused', name / 'refused_test.c', alone,
      dependencies: [refusal_dep, dependency, unit_deps]), timeout: 300)
  endforeach
  test('tar_split', executable('test_tar_split', 'image/tar/split_test.c', dependencies: [image_dep, unit_deps]))
  test('image_blobs', executable('test_image_blobs', 'image/blobs_test.c', power, dependencies: [image_dep, unit_deps],
    link_args: power_cut))
  foreach name : ['challenge', 'link', 'pace', 'retry', 'insecure']
    test('registry_' + name, executable('test_registry_' + name, 'image/registry' / name + '_test.c',
      dependencies: [image_dep, unit_deps]))
  endforeach
  test('registry_redirect', executable('test_registry_redirect', 'image/registry/redirect_test.c', raft_pki,
    dependencies: [image_dep, ssl_dep, unit_deps]))
  foreach name : ['load', 'save', 'store_remove', 'store_show']
    test('image_' + name, executable('test_image_' + name, 'image' / name + '_test.c', dependencies: [image_dep, unit_deps]))
  endforeach
  # Looks at the store's lock when files are deleted.
  test('image_store', executable('test_image_store', 'image/store_test.c', dependencies: [image_dep, unit_deps],
    link_args: '-Wl,--wrap=tree_delete'))
  test('image_jobs', executable('test_image_jobs', 'image/jobs_test.c', dependencies: [image_dep, unit_deps],
    link_args: ['-Wl,--wrap=image_pull', '-Wl,--wrap=image_load', '-Wl,--wrap=pthread_create']))
  foreach name : ['apparmor', 'capabilities', 'mounts', 'passwd', 'spec']
    test(name, executable('test_' + name, 'oci' / name + '_test.c', dependencies: [container_dep, unit_deps]))
  endforeach
  foreach name : ['apparmor_load', 'cgroup', 'host_devices']
    test(name, executable('test_' + name, 'oci' / name + '_test.c', alone, dependencies: [container_dep, unit_deps]))
  endforeach
  test('seccomp', executable('test_seccomp', 'oci/seccomp_test.c', dependencies: [container_dep, unit_deps]),
    args: files('oci/moby_seccomp.json'))
  test('log', executable('test_log', 'log/log_test.c', dependencies: [container_dep, unit_deps]))
  test('log_attributes', executable('test_log_attributes', 'log/attributes_test.c', dependencies: [container_dep, unit_deps]))
  test('log_remote', executable('test_log_remote', 'log/remote_test.c', dependencies: [container_dep, unit_deps]))
  test('log_wire', executable('test_log_wire', 'log/wire_test.c', dependencies: [container_dep, unit_deps]))
  test('metrics_page', executable('test_metrics_page', 'metrics/page_test.c', dependencies: [metrics_dep, unit_deps]))
  foreach name : ['describe', 'task']
    test('worker_' + name, executable('test_worker_' + name, 'worker' / name + '_test.c',
      dependencies: [worker_dep, unit_deps]))
  endforeach
  foreach name : ['log', 'mounts', 'options', 'template']
    test('worker_' + name, executable('test_worker_' + name, 'worker/options' / name + '_test.c',
      dependencies: [worker_dep, unit_deps]))
  endforeach
  # Files of an agent that is killed, or loses its power.
  test('mesh_journal', executable('test_mesh_journal', 'mesh/journal_test.c', power, dependencies: [worker_dep, unit_deps],
    link_args: power_cut))
  test('message_files', executable('test_message_files', 'worker/message_files_test.c', power,
    dependencies: [worker_dep, unit_deps], link_args: power_cut))
  test('worker_drain', executable('test_worker_drain', 'worker/drain_test.c', dependencies: [worker_dep, unit_deps],
    link_args: '-Wl,--wrap=task_push'))
  # Of tables that stand in for the kernel's.
  view_wraps = ['-Wl,--wrap=dp_watch']
  foreach name : ['backend', 'backends', 'close', 'dpdk', 'glance', 'open', 'reach', 'reach_server_flows',
                  'reasons', 'tables', 'task',
      'ticks', 'status', 'hooks', 'ipsec', 'encryption', 'floods', 'server',
      'spilled6', 'task_outcomes', 'server_outcomes', 'vip_counts']
    view_wraps += '-Wl,--wrap=dp_view_' + name
  endforeach
  foreach name : ['local_view', 'show', 'trace_floods']
    test('show_' + name, executable('test_show_' + name, 'show' / name + '_test.c', 'show/view.c',
      dependencies: [local_view_dep, unit_deps], link_args: view_wraps))
  endforeach
  test('show_servers', executable('test_show_servers', 'show/servers_test.c', 'show/view.c',
    dependencies: [metrics_dep, local_view_dep, unit_deps], link_args: view_wraps))
  test('show_ipv6', executable('test_show_ipv6', 'show/ipv6_test.c', 'show/view.c',
    dependencies: [metrics_dep, page_dep, local_view_dep, unit_deps], link_args: view_wraps))
  test('show_doctor', executable('test_show_doctor', 'show/doctor/findings_test.c', dependencies: [local_view_dep, unit_deps]))
  overlay_view_wraps = []
  foreach name : ['asker', 'close', 'cookie', 'endpoint', 'link', 'member', 'names', 'near', 'open', 'subnet']
    overlay_view_wraps += '-Wl,--wrap=overlay_view_' + name
  endforeach
  test('show_dial', executable('test_show_dial', 'show/dial_test.c', 'show/view.c', alone,
    dependencies: [local_view_dep, unit_deps], link_args: view_wraps + overlay_view_wraps))
  test('metrics_data_plane', executable('test_metrics_data_plane', 'metrics/data_plane_test.c', 'show/view.c',
    dependencies: [metrics_dep, local_view_dep, unit_deps], link_args: view_wraps))
  test('page_traffic', executable('test_page_traffic', 'page/traffic_test.c', 'show/view.c',
    dependencies: [page_dep, local_view_dep, unit_deps], link_args: view_wraps + ['-Wl,--wrap=uv_hrtime']))
  test('metrics_server', executable('test_metrics_server', 'metrics/server_test.c', dependencies: [metrics_dep, unit_deps]))
  # As the kernel has it, in a machine of their own.
  foreach name : ['firewall', 'firewall_sets', 'forwarding', 'listeners', 'network']
    test('network_' + name, executable('test_network_' + name, 'network' / name + '_test.c', alone,
      dependencies: [firewall_dep, task_network_dep, unit_deps]))
  endforeach
  test('access_file', executable('test_access_file', 'network/access_file_test.c',
    dependencies: [access_file_dep, unit_deps]))
  # With neighbours that note what they are asked.
  worker_bed_wraps = []
  foreach name : ['command_run', 'container_create', 'container_delete', 'container_renew', 'container_set_refusal', 'container_set_restarts',
      'container_start', 'container_stop', 'container_view', 'dns_add_task', 'dns_open', 'dns_remove_task',
      'dns_set_log',
      'dns_set_overlay', 'firewall_heard', 'firewall_plan', 'firewall_sets_add', 'firewall_sets_address',
      'firewall_sets_member', 'firewall_sets_outgoing', 'firewall_sets_published', 'firewall_sets_remove',
      'firewall_sets_tunnel', 'firewall_watch', 'forwarding_heard', 'forwarding_is_wanted', 'forwarding_set',
      'forwarding_set_outside', 'forwarding_watch', 'getrandom', 'image_job_cancel', 'image_jobs_pull',
      'image_jobs_refresh', 'image_store_inspect', 'mesh_apply_current', 'mesh_apply_drain_task', 'mesh_apply_encryption',
      'mesh_apply_disable_ipv6', 'mesh_apply_name_task', 'mesh_apply_failing_tasks', 'mesh_apply_families',
      'mesh_apply_has_names', 'mesh_apply_hurry_names',
      'mesh_apply_join', 'mesh_apply_mark_ports', 'mesh_apply_problem', 'mesh_apply_publish_here', 'mesh_apply_publishes',
      'mesh_apply_remove_task', 'mesh_apply_set_node', 'mesh_apply_set_task', 'mesh_apply_set_tunnel',
      'mesh_apply_way', 'network_is_sending', 'network_make', 'network_remove', 'network_uplink',
      'resolver_of_node', 'runtime_each', 'runtime_find', 'uv_close', 'uv_is_active', 'uv_now',
      'uv_queue_work', 'uv_timer_start', 'uv_timer_stop']
    worker_bed_wraps += '-Wl,--wrap=' + name
  endforeach
  worker_bed = static_library('worker_bed', 'worker/bed.c', 'worker/bed_containers.c', 'worker/bed_loop.c',
    'worker/bed_neighbours.c', dependencies: [worker_dep, unit_deps])
  foreach name : ['adopt', 'allow', 'assign', 'end', 'events', 'fetch', 'finish', 'logs', 'names', 'outside', 'standalone', 'prepare',
      'publish', 'ready', 'steps', 'stop_delay', 'task_files']
    test('worker_' + name, executable('test_worker_' + name, 'worker' / name + '_test.c', link_whole: worker_bed,
      dependencies: [worker_dep, unit_deps], link_args: worker_bed_wraps))
  endforeach
  # Opened as the daemon does.
  test('worker', executable('test_worker', 'worker/worker_test.c', alone, dependencies: [worker_dep, unit_deps]))
  test('worker_alone', executable('test_worker_alone', 'worker/alone_test.c', link_whole: worker_bed,
    dependencies: [worker_dep, unit_deps],
    link_args: worker_bed_wraps + ['-Wl,--wrap=connect', '-Wl,--wrap=freeifaddrs', '-Wl,--wrap=getifaddrs']))
  foreach name : ['mesh_file', 'faults', 'limits', 'bounds']
    test('static_' + name, executable('test_static_' + name, 'static' / name + '_test.c',
      dependencies: [mesh_file_dep, unit_deps]), timeout: 300)
  endforeach
  test('static_convert', executable('test_static_convert', 'static/convert_test.c',
    dependencies: [static_mode_dep, mesh_file_dep, unit_deps]))
  test('static_servers', executable('test_static_servers', 'static/servers_test.c', dependencies: [static_mode_dep, unit_deps]))
  test('static_running', executable('test_static_running', 'static/running_test.c', alone,
    dependencies: [static_mode_dep, unit_deps]), timeout: 300)
  test('static_mode', executable('test_static_mode', 'static/mode_test.c', dependencies: [static_mode_dep, unit_deps],
    link_args: '-Wl,--wrap=dataplane_xdp,--wrap=dp_addresses_hand_over_and_wait'))
  foreach name : ['apply', 'saving', 'trouble']
    test('mesh_' + name, executable('test_mesh_' + name, 'mesh' / name + '_test.c',
      dependencies: [worker_dep, mesh_table_dep, unit_deps]))
  endforeach
  foreach name : ['plan', 'state', 'tasks']
    test('mesh_' + name, executable('test_mesh_' + name, 'mesh' / name + '_test.c', dependencies: [worker_dep, unit_deps]))
  endforeach
  test('overlay_plan', executable('test_overlay_plan', 'mesh/overlay_plan_test.c',
    dependencies: [worker_dep, unit_deps]))
endif
