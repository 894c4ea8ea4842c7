# Finds the nodes and tasks of a swarm by its Engine API; `docker service create --label prometheus.port=9100` adds yours.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - rules/*.yml

scrape_configs:
  # Every node's daemon, started with --metrics-addr 0.0.0.0:9323.
  - job_name: fairlead
    dockerswarm_sd_configs:
      - host: unix:///var/run/docker.sock
        role: nodes
        port: 9323
        refresh_interval: 5s
    relabel_configs:
      - source_labels: [__meta_dockerswarm_node_hostname]
        target_label: instance

  # Nodes in static mode, from static/*.yml. Rules and dashboards know all nodes as the job "fairlead".
  - job_name: fairlead-static
    file_sd_configs:
      - files: [static/*.yml]
    relabel_configs:
      - target_label: job
        replacement: fairlead

  # Tasks on the network "metrics" whose service has the label prometheus.port.
  - job_name: services
    dockerswarm_sd_configs:
      - host: unix:///var/run/docker.sock
        role: tasks
        refresh_interval: 5s
    relabel_configs:
      - source_labels: [__meta_dockerswarm_task_desired_state, __meta_dockerswarm_network_name]
        regex: running;metrics
        action: keep
      - source_labels: [__address__, __meta_dockerswarm_service_label_prometheus_port]
        regex: ([^:]+)(?::\d+)?;(\d+)
        action: keep
      - source_labels: [__address__, __meta_dockerswarm_service_label_prometheus_port]
        regex: ([^:]+)(?::\d+)?;(\d+)
        replacement: $1:$2
        target_label: __address__
      - source_labels: [__meta_dockerswarm_service_name]
        target_label: service
      - source_labels: [__meta_dockerswarm_node_hostname]
        target_label: node
