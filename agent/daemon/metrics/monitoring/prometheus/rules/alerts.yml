groups:
  - name: fairlead-nodes
    rules:
      - alert: FairleadMetricsMissing
        expr: up{job="fairlead"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gives no metrics"
          description: Its daemon is down, runs without --metrics-addr 0.0.0.0:9323, or a firewall closes 9323/tcp. Forwarding may go on.
      - alert: FairleadNodeDown
        expr: max(swarm_manager_nodes{state="down"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} nodes are down"
          description: "`fairlead status` says which. Other nodes take their addresses, and their tasks where there is room."
      - alert: FairleadDataPlaneDetached
        expr: fairlead_dataplane_attached == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} answers no published port"
          description: "`fairlead doctor` on it says why."
      - alert: FairleadProgramRefused
        expr: fairlead_dataplane_refused_programs > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The kernel of {{ $labels.instance }} refuses a BPF program"
          description: "`fairlead doctor` on it names the program and the verifier's reason."
      - alert: FairleadDpdkDown
        expr: fairlead_dpdk_up == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The DPDK forwarder of {{ $labels.instance }} does not run"
          description: >-
            `fairlead dataplane show` on that node gives the reason. With AF_XDP the kernel forwards meanwhile.
            A dedicated device receives nothing.
      - alert: FairleadDpdkLosesFrames
        expr: rate(fairlead_dpdk_lost_frames_total[1m]) > 0.001 * rate(fairlead_dpdk_received_frames_total[1m])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The DPDK forwarder of {{ $labels.instance }} loses {{ $value | humanize }} frames/s"
          description: Its queues are full. `fairlead dataplane show` gives each CPU's load. Add cores, or nodes.
      - alert: FairleadTunnelDown
        expr: fairlead_tunnel_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} finds no way to {{ $labels.node }}"
          description: That node, or the router before it, does not answer ARP. Check its power and its link.
      - alert: FairleadConnectionsNearlyFull
        expr: >-
          (sum by (instance) (fairlead_task_open_connections{forward=""}) - on (instance) fairlead_ipv6_open_connections
           or sum by (instance) (fairlead_task_open_connections{forward=""})) / on (instance) fairlead_connections_max > 0.8
          or fairlead_ipv6_open_connections / on (instance) fairlead_ipv6_connections_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A flow table of {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          description: >-
            When it is full, the node refuses new connections; established ones continue.
            Spread the tasks over more nodes, or make the servers close idle connections.
      - alert: FairleadFlowTableFull
        expr: increase(fairlead_dropped_packets_total{reason="flow_full"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses new connections because its flow table is full"
          description: >-
            Established connections continue. Spread the tasks over more nodes, or make the servers close idle
            connections. In the mesh file, limits.flows sets the size of a new table.
      # The window bridges TCP's longest retransmission interval, 2 minutes. "for" outlasts the window, so that the burst
      # between a node's death and its mark stays quiet.
      - alert: FairleadSearchFails
        expr: rate(fairlead_dropped_packets_total{reason="search"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot ask all nodes for unknown connections, so their clients get no reset"
          description: >-
            A node is dead and not marked down, or the nodes have different node lists. In a cluster, check that there
            is a leader and that every daemon runs. In static mode, set the dead node's "state" to "down", give all
            nodes the same list, and reload.
      - alert: FairleadSearchBudgetExhausted
        expr: increase(fairlead_dropped_packets_total{reason="search_budget"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops packets that need a search, so moved connections may stall"
          description: >-
            A burst after a large change ends by itself. If it lasts, stray TCP packets flood a published port: find
            their sources with `fairlead watch`, and block them in access.rules or upstream.
      - alert: FairleadAddressUnannounced
        expr: sum by (address, announce) (fairlead_address_announced) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node announces {{ $labels.address }}"
          description: >-
            Clients may not reach the address. `fairlead addresses` shows each node's reason. The alert also fires if the
            holder gives no metrics.
      - alert: FairleadAddressConflict
        expr: max by (address) (fairlead_address_conflict) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Another machine answers ARP for {{ $labels.address }}"
          description: "`fairlead addresses` shows its MAC. Remove the address there."
      - alert: FairleadFailoverNotReady
        expr: >-
          fairlead_failover_ready == 0 unless on (instance)
          (fairlead_failover_obstacle{reason="alone"} == 1 and on (instance) max_over_time(fairlead_failover_ready[1d]) == 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Connections would not survive the loss of {{ $labels.instance }}"
          description: "`fairlead_failover_obstacle` has the reason, and `fairlead doctor` the cure."
      - alert: FairleadFlowsNotCopied
        expr: >-
          group by (instance, peer)
          (fairlead_sync_peer_up == 0 or fairlead_sync_lag_seconds > 5 or rate(fairlead_sync_dropped_copies_total[2m]) > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} and {{ $labels.peer }} lack each other's flows"
          description: "Neither can stand in for the other. `fairlead doctor` shows the cause."
      - alert: FairleadSynFlood
        expr: rate(fairlead_packets_total{verdict=~"syn_cookie_sent|syn_cookie_declined"}[5m]) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} counts {{ $value | humanize }} SYNs/s as {{ $labels.verdict }}"
          description: >-
            Sent: a task's SYN queue is full, and the node answers with SYN cookies. Declined: the node cannot make them
            for a task. The manual has the reasons: floods.md#why-the-node-declines-a-cookie
      - alert: FairleadPacketsDropped
        expr: sum by (instance, reason) (rate(fairlead_dropped_packets_total{reason!~"access|rate|flow_full|search|search_budget|source_ports|server_flows|server_stale"}[5m])) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops {{ $value | humanize }} packets/s: {{ $labels.reason }}"
          description: "The manual explains each reason and its cure: counters.md#counters-that-need-action"
      - alert: FairleadLoopBusy
        expr: fairlead_daemon_answers == 0 or fairlead_loop_delay_seconds > 0.25
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The daemon of {{ $labels.instance }} answers late
          description: The machine has too little CPU time or memory for it, or its disk hangs.
      - alert: FairleadPullsFail
        expr: increase(fairlead_image_pulls_total{result="failed"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot pull an image"
          description: "`docker service ps SERVICE --no-trunc` has the registry's words."

  - name: fairlead-services
    rules:
      - alert: FairleadServiceDown
        expr: service:fairlead_tasks_running:leader == 0 and service:fairlead_tasks_wanted:leader > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No task of {{ $labels.service }} runs
          description: "`docker service ps {{ $labels.service }} --no-trunc` says why."
      - alert: FairleadServiceShort
        expr: service:fairlead_tasks_running:leader < service:fairlead_tasks_wanted:leader
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} has {{ $value }} tasks, and is to have more"
          description: "`docker service ps {{ $labels.service }} --no-trunc` says why."
      - alert: FairleadServiceAtMaximum
        expr: >-
          service:fairlead_tasks_wanted:leader >= max by (service) (fairlead_service_scale_replicas{bound="max"})
          > max by (service) (fairlead_service_scale_replicas{bound="min"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} stays at its maximum of {{ $value }} replicas"
          description: Raise its label fairlead.scale, unless a slow database or a flood causes the load.
      # By slot, so that a long rolling update stays quiet.
      - alert: FairleadTaskMissing
        expr: max by (service, name) (fairlead_slot_missing_task and on (instance) swarm_manager_leader == 1)
        for: 40s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} is short of tasks: {{ $labels.name }} does not run"
          description: "`docker service ps {{ $labels.service }} --no-trunc` says why."
      - alert: FairleadTaskCrashLoop
        expr: max by (service, name) (fairlead_slot_recent_failures) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} has ended at least {{ $value }} times in 5 minutes"
          description: "`docker service ps {{ $labels.service }} --no-trunc` has the errors, and `docker service logs` the output."
      - alert: FairleadBackendFailing
        expr: >-
          task:fairlead_failed_handshakes:ratio1m > 0.2
          and sum by (service, name) (task:fairlead_handshakes:rate1m{outcome!="answered"}) * 60 >= 5
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.name }} of {{ $labels.service }} refuses or ignores {{ $value | humanizePercentage }} of its new connections"
          description: >-
            Its program has ended or hangs, or does not listen on a target port. A health check, or the option eject,
            takes such a backend out.
      - alert: FairleadBackendEjected
        expr: task:fairlead_ejected:info
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} of {{ $labels.service }} is ejected"
          description: It refuses or ignores new connections, so the other backends get them. It returns when it passes a probe.
      - alert: FairleadServiceRestarts
        expr: sum by (service) (increase(fairlead_service_task_restarts_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: Tasks of {{ $labels.service }} end again and again
          description: "`docker service logs {{ $labels.service }}` may say why."

  - name: fairlead-servers
    rules:
      - alert: FairleadServerDown
        expr: fairlead_server_up == 0 unless on (instance, service, backend) fairlead_server_info{state=~"drain|down"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Server {{ $labels.backend }} of {{ $labels.service }} is down, as {{ $labels.instance }} sees it"
          description: "`fairlead backends --service {{ $labels.service }}` on that node gives the reason."
      - alert: FairleadNoUsableServer
        expr: sum by (instance, service) (fairlead_service_usable_servers) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses new connections to {{ $labels.service }}, because no server is usable"
          description: "`fairlead backends --service {{ $labels.service }}` on that node gives each server's state."
      - alert: FairleadServiceOnBackup
        expr: fairlead_service_usable_servers{role="backup"} > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sends {{ $labels.service }} to its backup servers"
          description: "No other server is usable. `fairlead backends --service {{ $labels.service }}` gives the reasons."
      - alert: FairleadSourcePortsNearlyExhausted
        expr: fairlead_service_source_ports_used_ratio > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} uses {{ $value | humanizePercentage }} of the source ports of {{ $labels.instance }}"
          description: "Add addresses to the service's `sources`, or add servers: counters.md#source-ports-are-exhausted"
      - alert: FairleadSourcePortsExhausted
        expr: increase(fairlead_dropped_packets_total{reason="source_ports"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} drops new connections because no source port towards a server is free"
          description: >-
            Established connections continue. `fairlead doctor` names the server. Add addresses to the service's
            `sources`, or add servers: counters.md#source-ports-are-exhausted
      # Inactive entries give way to new flows.
      - alert: FairleadServerFlowsNearlyFull
        expr: fairlead_server_flow_entries{state="active"} / on (instance) fairlead_server_flow_entries_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The servers' flow table of {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          description: "Lower timeouts.tcp in the mesh file, or raise limits.flows and reboot: counters.md#the-flow-table-is-full"
      - alert: FairleadServerFlowsFull
        expr: increase(fairlead_dropped_packets_total{reason="server_flows"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} drops new connections to servers because its flow table is full"
          description: >-
            Established connections continue. Lower timeouts.tcp in the mesh file, or raise limits.flows and reboot:
            counters.md#the-flow-table-is-full

  - name: fairlead-clients
    rules:
      - alert: FairleadBackendsFull
        expr: increase(fairlead_packets_total{verdict=~"servers_full|tasks_full"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses clients because all backends of a service are at their limit"
          description: "`fairlead backends` shows which. Add backends, or raise max_connections."
      - alert: FairleadClientsRefused
        expr: >-
          increase(fairlead_packets_total{verdict=~"icmp_unreachable|socket_refused|vip_refused|vip_no_task"}[1m]) > 0
          or increase(fairlead_dropped_packets_total{reason=~"no_backend|server_route|vip_full|flow_conflict"}[1m]) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} finds no backend for clients: {{ $labels.verdict }}{{ $labels.reason }}"
          description: "`fairlead backends` gives the states, and the manual the cure: troubleshooting.md#connections-are-refused"
      - alert: FairleadClientsBlocked
        expr: rate(fairlead_dropped_packets_total{reason=~"access|rate"}[1m]) > 10
        for: 5m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} blocks {{ $value | humanize }} packets/s by your rules: {{ $labels.reason }}"
          description: "`fairlead watch` shows the sources. If they are clients, allow them or raise the rate."
      - alert: FairleadConnectionsReset
        expr: rate(fairlead_packets_total{verdict=~"server_reset|vip_no_flow|awaits_copy"}[1m]) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} ends {{ $value | humanize }} unknown connections/s"
          description: "Unless it is a scan, raise timeouts.tcp, or run `fairlead doctor` for the copies of flows."
      - alert: FairleadServerSynFlood
        expr: >-
          sum by (instance, service) (rate(fairlead_task_connections_total{forward!=""}[1m]) unless on (instance, service) fairlead_service_udp_info
          or sum without (outcome) (rate(fairlead_task_handshakes_total{forward!=""}[1m])))
          > 10 + 2 * sum by (instance, service) (rate(fairlead_task_handshakes_completed_total[1m]))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Most handshakes with {{ $labels.service }} at {{ $labels.instance }} are never completed"
          description: "It is a SYN flood, or replies do not reach the clients. Run `fairlead doctor`, and turn on the servers' SYN cookies."
      - alert: FairleadServerNameFails
        expr: fairlead_server_name_resolves == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot resolve {{ $labels.name }}"
          description: "The daemon's log has the error. Correct the name or the resolver."

  - name: fairlead-managers
    rules:
      - alert: FairleadNoLeader
        expr: sum(swarm_manager_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader
          description: >-
            Too few managers are up. Forwarding and failover go on, but the cluster takes no change and replaces no lost task.
            Bring the managers back, or restore: maintenance.md#restore
      - alert: FairleadNewLeader
        expr: swarm_manager_leader == 1 and on (instance) increase(fairlead_raft_leader_changes_total[5m]) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} has become the leader"
          description: Forwarding is not affected. Unless this was planned, find out why the previous leader was lost.
      - alert: FairleadLeaderChanges
        expr: max(increase(fairlead_raft_leader_changes_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: The leader changes again and again
          description: The managers' network or disks are slow, or they have too little CPU time.
      - alert: FairleadManagerBehind
        expr: scalar(max(fairlead_raft_commit_index)) - fairlead_raft_applied_index > 1000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value }} changes that the other managers have"
          description: If another manager is lost, this one may not be able to take its place at once.
      - alert: FairleadCommitsSlow
        expr: cluster:swarm_raft_transaction_latency_seconds:p99 > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A change of the cluster takes {{ $value | humanizeDuration }}
          description: Most often a manager's disk is slow to sync.
