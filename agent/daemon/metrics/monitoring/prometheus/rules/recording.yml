groups:
  - name: fairlead
    rules:
      # Counted at the tasks, where UDP flows count too.
      - record: service:fairlead_connections:rate1m
        expr: sum by (service) (rate(fairlead_task_connections_total[1m]) or rate(fairlead_vip_connections_total[1m]))
      # A name for every backend: its task's, such as web.2, or else its address.
      - record: task:fairlead_name:info
        expr: >-
          topk by (instance, service, task) (1, group by (instance, service, task, name) (fairlead_task_info))
          or on (instance, service, task)
          label_replace(group by (instance, service, task) (fairlead_task_connections_total), "name", "$1", "task", "(.*)")
      - record: task:fairlead_handshakes:rate1m
        expr: >-
          sum by (service, name, outcome)
          (rate(fairlead_task_handshakes_total[1m]) * on (instance, service, task) group_left (name) task:fairlead_name:info)
      - record: task:fairlead_failed_handshakes:ratio1m
        expr: >-
          sum by (service, name) (task:fairlead_handshakes:rate1m{outcome!="answered"})
          / (sum by (service, name) (task:fairlead_handshakes:rate1m) > 0)
      - record: task:fairlead_failing:info
        expr: >-
          group by (service, name) (task:fairlead_failed_handshakes:ratio1m > 0.2
          or label_replace(fairlead_server_up == 0, "name", "$1", "backend", "(.*)"))
      # The leader knows the ejected tasks of a cluster by name. Each node ejects servers and namespaces by itself.
      - record: task:fairlead_ejected:info
        expr: >-
          group by (service, name) (fairlead_slot_failing_task{ejected="true"} and on (instance) swarm_manager_leader == 1)
          or group by (service, name) (label_replace(fairlead_task_ejected == 1 unless on (instance, service, task) fairlead_task_info,
          "name", "$1", "task", "(.*)"))
      - record: service:fairlead_receive_bytes:rate1m
        expr: sum by (service) (rate(fairlead_task_receive_bytes_total[1m]))
      - record: service:fairlead_transmit_bytes:rate1m
        expr: sum by (service) (rate(fairlead_task_transmit_bytes_total[1m]))
      # Nodes that copy their flows each count a server's connections of all.
      - record: task:fairlead_open_connections:distinct
        expr: >-
          topk by (service, task) (1, fairlead_task_open_connections{forward!~"|local"} and on (instance) fairlead_sync_peer_up == 1)
          or (fairlead_task_open_connections unless on (instance) fairlead_sync_peer_up == 1)
          or fairlead_task_open_connections{forward=~"|local"}
      - record: service:fairlead_open_connections:sum
        expr: sum by (service) (task:fairlead_open_connections:distinct)
      # Every manager says how many there are; the leader knows first.
      - record: service:fairlead_tasks_running:leader
        expr: max by (service) (fairlead_service_tasks_running and on (instance) swarm_manager_leader == 1)
      - record: service:fairlead_tasks_wanted:leader
        expr: max by (service) (fairlead_service_tasks_wanted and on (instance) swarm_manager_leader == 1)
      - record: instance:fairlead_dropped_packets:rate1m
        expr: sum by (instance, reason) (rate(fairlead_dropped_packets_total[1m]))
      - record: cluster:swarm_raft_transaction_latency_seconds:p99
        expr: histogram_quantile(0.99, sum by (le) (rate(swarm_raft_transaction_latency_seconds_bucket[5m])))
