# The daemon. It joins control/ and the rest of agent/.
fairleadd = executable('fairleadd',
  'addresses.c', 'callers.c', 'cleanup.c', 'docker_socket.c', 'listeners.c', 'log.c', 'machine_end.c', 'main.c', 'node_record.c', 'own_addresses.c',
  'monitoring.c', 'programs.c', 'readiness.c', 'secret_file.c', 'service_trial.c', 'settings.c', 'site_report.c',
  'state_folder.c', 'static_page.c', 'this_node.c', 'this_node_fallback.c',
  'this_node_local.c', 'this_node_manager.c', 'this_node_ports.c', 'this_node_session.c', 'this_node_swarm.c',
  '../autoscale/autoscaler.c', '../autoscale/loads.c',
  dependencies: [membership_dep, joining_dep, attachments_dep, dispatcher_dep, session_dep, cluster_api_dep, node_api_dep, page_dep,
    daemon_metrics_dep,
    balancer_api_dep, status_api_dep, node_director_dep, worker_dep, static_mode_dep,
                 jemalloc_dep],
  install: true, install_dir: get_option('sbindir'))
configure_file(input: 'fairleadd.service.in', output: 'fairleadd.service',
  configuration: {'sbindir': get_option('prefix') / get_option('sbindir'), 'docdir': get_option('prefix') / doc_dir},
  install: true, install_dir: 'lib/systemd/system')
install_data('fairlead-containers.service', install_dir: 'lib/systemd/system')
