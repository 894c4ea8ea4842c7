groups:
  - name: fairlead
    rules:
      - record: service:fairlead_connections:rate1m
        expr: sum by (service) (rate(fairlead_backend_connections_total[1m]))
      - record: service:fairlead_receive_bytes:rate1m
        expr: sum by (service) (rate(fairlead_task_receive_bytes_total[1m]))
      - record: service:fairlead_transmit_bytes:rate1m
        expr: sum by (service) (rate(fairlead_task_transmit_bytes_total[1m]))
      - record: service:fairlead_open_connections:sum
        expr: sum by (service) (fairlead_task_open_connections)
      # Every manager says how many there are; the leader knows first.
      - record: service:fairlead_tasks_running:leader
        expr: max by (service) (fairlead_service_tasks_running and on (instance) swarm_manager_leader == 1)
      - record: service:fairlead_tasks_wanted:leader
        expr: max by (service) (fairlead_service_tasks_wanted and on (instance) swarm_manager_leader == 1)
      - record: instance:fairlead_dropped_packets:rate1m
        expr: sum by (instance, reason) (rate(fairlead_dropped_packets_total[1m]))
      - record: cluster:swarm_raft_transaction_latency_seconds:p99
        expr: histogram_quantile(0.99, sum by (le) (rate(swarm_raft_transaction_latency_seconds_bucket[5m])))
