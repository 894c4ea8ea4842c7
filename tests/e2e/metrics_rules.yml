# promtool test rules: each alert fires when it is to, and is quiet before.
rule_files: [../../agent/daemon/metrics/monitoring/prometheus/rules/*.yml]
evaluation_interval: 15s
tests:
  - name: FairleadMetricsMissing
    interval: 15s
    input_series:
      - {series: 'up{job="fairlead",instance="host1"}', values: 1x3 0x20}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{labels: '{alertname="FairleadMetricsMissing"}', value: 1}]
  - name: FairleadNodeDown
    interval: 15s
    input_series:
      - {series: 'swarm_manager_nodes{state="down",instance="host1"}', values: 0x3 1x20}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadNodeDown"}', value: 1}]
  - name: FairleadDataPlaneDetached
    interval: 15s
    input_series:
      - {series: 'fairlead_dataplane_attached{instance="host1"}', values: 1x3 0x20}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadDataPlaneDetached"}', value: 1}]
  - name: FairleadProgramRefused
    interval: 15s
    input_series:
      - {series: 'fairlead_dataplane_refused_programs{instance="host1"}', values: 0x3 1x20}
      - {series: 'fairlead_dataplane_refused_programs{instance="host2"}', values: 0x24}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m15s, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadProgramRefused",instance="host1"}', value: 1}]
  # host2's forwarder is only restarted.
  - name: FairleadDpdkDown
    interval: 15s
    input_series:
      - {series: 'fairlead_dpdk_up{instance="host1"}', values: 1x3 0x20}
      - {series: 'fairlead_dpdk_up{instance="host2"}', values: 1x9 0 1x13}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m15s, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 2m30s
        exp_samples: [{labels: '{alertname="FairleadDpdkDown",instance="host1"}', value: 1}]
  - name: FairleadTunnelDown
    interval: 15s
    input_series:
      - {series: 'fairlead_tunnel_ready{instance="host1",node="host2"}', values: 1x3 0x20}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadTunnelDown"}', value: 1}]
  - name: FairleadConnectionsNearlyFull
    interval: 15s
    input_series:
      - {series: 'fairlead_task_open_connections{instance="host1",service="web",task="10.0.0.2"}', values: 100x3 500x40}
      - {series: 'fairlead_task_open_connections{instance="host1",service="db",task="10.0.0.3"}', values: 400x43}
      - {series: 'fairlead_connections_max{instance="host1"}', values: 1000x43}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples: [{labels: '{alertname="FairleadConnectionsNearlyFull"}', value: 1}]
  # Each family has its own table. host1 fills the IPv6 one, host2 the IPv4 one, and host3 half of each.
  - name: FairleadConnectionsNearlyFull
    interval: 15s
    input_series:
      - {series: 'fairlead_task_open_connections{instance="host1",task="10.0.0.2"}', values: 900x43}
      - {series: 'fairlead_task_open_connections{instance="host2",task="10.0.0.3"}', values: 950x43}
      - {series: 'fairlead_task_open_connections{instance="host3",task="10.0.0.4"}', values: 1000x43}
      - {series: 'fairlead_ipv6_open_connections{instance="host1"}', values: 900x43}
      - {series: 'fairlead_ipv6_open_connections{instance="host2"}', values: 50x43}
      - {series: 'fairlead_ipv6_open_connections{instance="host3"}', values: 500x43}
      - {series: 'fairlead_connections_max{instance="host1"}', values: 1000x43}
      - {series: 'fairlead_connections_max{instance="host2"}', values: 1000x43}
      - {series: 'fairlead_connections_max{instance="host3"}', values: 1000x43}
      - {series: 'fairlead_ipv6_connections_max{instance="host1"}', values: 1000x43}
      - {series: 'fairlead_ipv6_connections_max{instance="host2"}', values: 1000x43}
      - {series: 'fairlead_ipv6_connections_max{instance="host3"}', values: 1000x43}
    promql_expr_test:
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="FairleadConnectionsNearlyFull",instance="host1"}', value: 1}
          - {labels: '{alertname="FairleadConnectionsNearlyFull",instance="host2"}', value: 1}
  # A single refusal is enough, and the alert ends by itself.
  - name: FairleadFlowTableFull
    interval: 15s
    input_series:
      - {series: 'fairlead_dropped_packets_total{instance="host1",reason="flow_full"}', values: 0x7 1x60}
    promql_expr_test:
      - {expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadFlowTableFull",instance="host1"}', value: 1}]
      - {expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})', eval_time: 10m, exp_samples: []}
  # host1: one client retransmits every 2 minutes. host2: a burst while a node dies, then probes and searches that succeed.
  - name: FairleadSearchFails
    interval: 15s
    input_series:
      - {series: 'fairlead_dropped_packets_total{instance="host1",reason="search"}', values: 0x7 1x7 2x7 3x7 4x7 5x7 6x7 7x7}
      - {series: 'fairlead_dropped_packets_total{instance="host2",reason="search"}', values: 0x3 0+9999x4 39996x55}
      - {series: 'fairlead_packets_total{instance="host2",verdict="tunnel_probe"}', values: 0+9999x63}
      - {series: 'fairlead_packets_total{instance="host2",verdict="search_walk"}', values: 0+9999x63}
      - {series: 'fairlead_packets_total{instance="host2",verdict="search_unknown"}', values: 0+9999x63}
      - {series: 'fairlead_packets_total{instance="host2",verdict="reset_withheld"}', values: 0+9999x63}
    promql_expr_test:
      - {expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})', eval_time: 5m30s, exp_samples: []}
      - {expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})', eval_time: 11m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 14m
        exp_samples: [{labels: '{alertname="FairleadSearchFails",instance="host1"}', value: 1}]
  # FairleadPacketsDropped does not repeat it.
  - name: FairleadSearchBudgetExhausted
    interval: 15s
    input_series:
      - {series: 'fairlead_dropped_packets_total{instance="host1",reason="search_budget"}', values: 0x7 0+9999x60}
    promql_expr_test:
      - {expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadSearchBudgetExhausted",instance="host1"}', value: 1}]
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples: [{labels: '{alertname="FairleadSearchBudgetExhausted",instance="host1"}', value: 1}]
  - name: FairleadAddressUnannounced
    interval: 15s
    input_series:
      - {series: 'fairlead_address_announced{instance="host1", address="10.0.0.8", announce="arp"}', values: 1 1 0x10}
      - {series: 'fairlead_address_announced{instance="host2", address="10.0.0.8", announce="arp"}', values: 0 0 0 1x9}
      - {series: 'fairlead_address_announced{instance="host1", address="10.0.0.9", announce="arp"}', values: 1 1 0x10}
      - {series: 'fairlead_address_announced{instance="host2", address="10.0.0.9", announce="arp"}', values: 0x12}
    promql_expr_test:
      - expr: count by (alertname, address) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadAddressUnannounced",address="10.0.0.9"}', value: 1}]
  - name: FairleadAddressConflict
    interval: 15s
    input_series:
      - {series: 'fairlead_address_conflict{instance="host1", address="10.0.0.8", announce="arp"}', values: 1 1 0x14}
      - {series: 'fairlead_address_conflict{instance="host1", address="10.0.0.9", announce="arp"}', values: 1x16}
    promql_expr_test:
      - expr: count by (alertname, address) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadAddressConflict",address="10.0.0.9"}', value: 1}]
  - name: FairleadFailoverNotReady
    interval: 1m
    input_series:
      - {series: 'fairlead_failover_ready{instance="blocked"}', values: 0x6}
      - {series: 'fairlead_failover_ready{instance="peer-reboots"}', values: 1x3 0 0 1}
      - {series: 'fairlead_failover_ready{instance="single"}', values: 0x6}
      - {series: 'fairlead_failover_obstacle{instance="single", reason="alone"}', values: 1x6}
      - {series: 'fairlead_failover_ready{instance="left-alone"}', values: 1 0x5}
      - {series: 'fairlead_failover_obstacle{instance="left-alone", reason="alone"}', values: 0 1x5}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="FairleadFailoverNotReady",instance="blocked"}', value: 1}
          - {labels: '{alertname="FairleadFailoverNotReady",instance="left-alone"}', value: 1}
  - name: FairleadFlowsNotCopied
    interval: 1m
    input_series:
      - {series: 'fairlead_sync_peer_up{instance="host1", peer="rebooted"}', values: 0 0 0 1x9}
      - {series: 'fairlead_sync_peer_up{instance="host1", peer="down"}', values: 0x12}
      - {series: 'fairlead_sync_peer_up{instance="host2", peer="full"}', values: 1x12}
      - {series: 'fairlead_sync_dropped_copies_total{instance="host2", peer="full", reason="table_full"}', values: 0+5x12}
      - {series: 'fairlead_task_open_connections{instance="host1", service="web", task="a", forward="dr"}', values: 7x12}
      - {series: 'fairlead_task_open_connections{instance="host2", service="web", task="a", forward="dr"}', values: 6x12}
      - {series: 'fairlead_task_open_connections{instance="host3", service="web", task="a", forward="dr"}', values: 10x12}
    promql_expr_test:
      - expr: count by (alertname, peer) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="FairleadFlowsNotCopied",peer="down"}', value: 1}
          - {labels: '{alertname="FairleadFlowsNotCopied",peer="full"}', value: 1}
      - expr: sum(service:fairlead_open_connections:sum)
        eval_time: 10m
        exp_samples: [{labels: '{}', value: 17}]
  - name: FairleadSynFlood
    interval: 1m
    input_series:
      - {series: 'fairlead_packets_total{instance="host1", verdict="syn_cookie_sent"}', values: 0+60000x6}
      - {series: 'fairlead_packets_total{instance="host1", verdict="syn_cookie_declined"}', values: 0+60x6}
    promql_expr_test:
      - expr: count by (alertname, verdict) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{alertname="FairleadSynFlood",verdict="syn_cookie_sent"}', value: 1}]
  - name: FairleadPacketsDropped
    interval: 15s
    input_series:
      - {series: 'fairlead_dropped_packets_total{instance="host1",reason="unknown_node"}', values: 0x3 0+1500x40}
      - {series: 'fairlead_dropped_packets_total{instance="host2",reason="access"}', values: 0+9999x43}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples: [{labels: '{alertname="FairleadPacketsDropped"}', value: 1}, {labels: '{alertname="FairleadClientsBlocked"}', value: 1}]
  - name: FairleadLoopBusy
    interval: 15s
    input_series:
      - {series: 'fairlead_loop_delay_seconds{instance="host1"}', values: 0.001x3 0.9x20}
      - {series: 'fairlead_daemon_answers{instance="host1"}', values: 1x23}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadLoopBusy"}', value: 1}]
  - name: FairleadPullsFail
    interval: 15s
    input_series:
      - {series: 'fairlead_image_pulls_total{instance="host1",result="failed"}', values: 0x7 3x20}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{labels: '{alertname="FairleadPullsFail"}', value: 1}]
  - name: FairleadServiceDown
    interval: 15s
    input_series:
      - {series: 'fairlead_service_tasks_running{instance="host1",service="web"}', values: 2x3 0x20}
      - {series: 'fairlead_service_tasks_wanted{instance="host1",service="web"}', values: 2x23}
      - {series: 'fairlead_service_tasks_running{instance="host2",service="web"}', values: 2x23}
      - {series: 'swarm_manager_leader{instance="host1"}', values: 1x23}
      - {series: 'swarm_manager_leader{instance="host2"}', values: 0x23}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadServiceDown"}', value: 1}]
  - name: FairleadServiceShort
    interval: 15s
    input_series:
      - {series: 'fairlead_service_tasks_running{instance="host1",service="web"}', values: 3x3 2x40}
      - {series: 'fairlead_service_tasks_wanted{instance="host1",service="web"}', values: 3x43}
      - {series: 'swarm_manager_leader{instance="host1"}', values: 1x43}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples: [{labels: '{alertname="FairleadServiceShort"}', value: 1}]
  - name: FairleadServiceRestarts
    interval: 15s
    input_series:
      - {series: 'fairlead_service_task_restarts_total{instance="host1",service="web"}', values: 0x7 0+1x20}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{labels: '{alertname="FairleadServiceRestarts"}', value: 1}]
  - name: FairleadNoLeader
    interval: 15s
    input_series:
      - {series: 'swarm_manager_leader{instance="host1"}', values: 1x3 0x20}
      - {series: 'swarm_manager_leader{instance="host2"}', values: 0x23}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadNoLeader"}', value: 1}]
  - name: FairleadLeaderChanges
    interval: 15s
    input_series:
      - {series: 'fairlead_raft_leader_changes_total{instance="host1"}', values: 0x7 0+1x20}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{labels: '{alertname="FairleadLeaderChanges"}', value: 1}]
  - name: FairleadManagerBehind
    interval: 15s
    input_series:
      - {series: 'fairlead_raft_commit_index{instance="host1"}', values: 5000x40}
      - {series: 'fairlead_raft_applied_index{instance="host1"}', values: 5000x40}
      - {series: 'fairlead_raft_applied_index{instance="host2"}', values: 5000x3 100x37}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{labels: '{alertname="FairleadManagerBehind"}', value: 1}]
  - name: FairleadCommitsSlow
    interval: 15s
    input_series:
      - {series: 'swarm_raft_transaction_latency_seconds_bucket{instance="host1",le="0.01"}', values: 0+10x3 30x40}
      - {series: 'swarm_raft_transaction_latency_seconds_bucket{instance="host1",le="1"}', values: 0+10x43}
      - {series: 'swarm_raft_transaction_latency_seconds_bucket{instance="host1",le="+Inf"}', values: 0+10x43}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: 'sum by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples: [{labels: '{alertname="FairleadCommitsSlow"}', value: 1}]
  # The operator has drained the second server, and then stopped it.
  - name: FairleadServerDown
    interval: 15s
    input_series:
      - {series: 'fairlead_server_up{instance="host1",service="web",backend="10.0.0.11"}', values: 1x3 0x20}
      - {series: 'fairlead_server_info{instance="host1",service="web",backend="10.0.0.11",state="failed"}', values: 1x24}
      - {series: 'fairlead_server_up{instance="host1",service="web",backend="10.0.0.12"}', values: 0x24}
      - {series: 'fairlead_server_info{instance="host1",service="web",backend="10.0.0.12",state="drain"}', values: 1x24}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m30s, exp_samples: []}
      - expr: 'sum by (alertname, backend) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadServerDown",backend="10.0.0.11"}', value: 1}]
  - name: FairleadNoUsableServer
    interval: 15s
    input_series:
      - {series: 'fairlead_service_usable_servers{instance="host1",service="web",role="primary"}', values: 2x3 0x20}
      - {series: 'fairlead_service_usable_servers{instance="host1",service="web",role="backup"}', values: 0x24}
      - {series: 'fairlead_service_usable_servers{instance="host1",service="db",role="primary"}', values: 1x24}
      - {series: 'fairlead_service_usable_servers{instance="host1",service="db",role="backup"}', values: 0x24}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: 'sum by (alertname, service) (ALERTS{alertstate="firing"})'
        eval_time: 2m
        exp_samples: [{labels: '{alertname="FairleadNoUsableServer",service="web"}', value: 1}]
  - name: FairleadServiceOnBackup
    interval: 15s
    input_series:
      - {series: 'fairlead_service_usable_servers{instance="host1",service="web",role="primary"}', values: 2x3 0x20}
      - {series: 'fairlead_service_usable_servers{instance="host1",service="web",role="backup"}', values: 0x3 1x20}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: 'sum by (alertname, service) (ALERTS{alertstate="firing"})'
        eval_time: 2m
        exp_samples: [{labels: '{alertname="FairleadServiceOnBackup",service="web"}', value: 1}]
  - name: FairleadSourcePortsNearlyExhausted
    interval: 15s
    input_series:
      - {series: 'fairlead_service_source_ports_used_ratio{instance="host1",service="web"}', values: 0.5+0x3 0.9+0x40}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'sum by (alertname, service) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples: [{labels: '{alertname="FairleadSourcePortsNearlyExhausted",service="web"}', value: 1}]
  # FairleadPacketsDropped stays quiet.
  - name: FairleadSourcePortsExhausted
    interval: 15s
    input_series:
      - {series: 'fairlead_dropped_packets_total{instance="host1",reason="source_ports"}', values: 0x7 1000+1000x60}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 12m
        exp_samples: [{labels: '{alertname="FairleadSourcePortsExhausted",instance="host1"}', value: 1}]
  # Connections to servers do not fill the tasks' table.
  - name: FairleadServerFlowsNearlyFull
    interval: 15s
    input_series:
      - {series: 'fairlead_server_flow_entries{instance="host1",state="active"}', values: 100x3 900x40}
      - {series: 'fairlead_server_flow_entries{instance="host2",state="inactive"}', values: 900x43}
      - {series: 'fairlead_server_flow_entries_max{instance="host1"}', values: 1000x43}
      - {series: 'fairlead_server_flow_entries_max{instance="host2"}', values: 1000x43}
      - {series: 'fairlead_task_open_connections{instance="host1",task="10.0.0.11",forward="dr"}', values: 900x43}
      - {series: 'fairlead_connections_max{instance="host1"}', values: 1000x43}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples: [{labels: '{alertname="FairleadServerFlowsNearlyFull",instance="host1"}', value: 1}]
  - name: FairleadServerFlowsFull
    interval: 15s
    input_series:
      - {series: 'fairlead_dropped_packets_total{instance="host1",reason="server_flows"}', values: 0x7 1x60}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples: [{labels: '{alertname="FairleadServerFlowsFull",instance="host1"}', value: 1}]
  # From 2m on, a task refuses and a server hangs. 10.0.0.4 fails a few connections, and 10.0.0.5 gets hardly any.
  - name: FairleadBackendFailing
    interval: 15s
    input_series:
      - {series: 'fairlead_task_connections_total{instance="host1",service="web",task="10.0.0.2"}', values: 0+150x20}
      - {series: 'fairlead_task_handshakes_total{instance="host1",service="web",task="10.0.0.2",outcome="answered"}', values: 0+150x8 1200x12}
      - {series: 'fairlead_task_handshakes_total{instance="host1",service="web",task="10.0.0.2",outcome="refused"}', values: 0x8 150+150x11}
      - {series: 'fairlead_task_info{instance="host1",service="web",task="10.0.0.2",name="web.2",task_id="a"}', values: 1x20}
      - {series: 'fairlead_task_connections_total{instance="lb1",service="web",task="10.0.0.3"}', values: 0+150x20}
      - {series: 'fairlead_task_handshakes_total{instance="lb1",service="web",task="10.0.0.3",outcome="answered"}', values: 0+150x8 1200x12}
      - {series: 'fairlead_task_handshakes_total{instance="lb1",service="web",task="10.0.0.3",outcome="unanswered"}', values: 0x8 150+150x11}
      - {series: 'fairlead_task_connections_total{instance="host1",service="web",task="10.0.0.4"}', values: 0+150x20}
      - {series: 'fairlead_task_handshakes_total{instance="host1",service="web",task="10.0.0.4",outcome="answered"}', values: 0+150x20}
      - {series: 'fairlead_task_handshakes_total{instance="host1",service="web",task="10.0.0.4",outcome="refused"}', values: 0+10x20}
      - {series: 'fairlead_task_connections_total{instance="host1",service="web",task="10.0.0.5"}', values: 0+150x20}
      - {series: 'fairlead_task_handshakes_total{instance="host1",service="web",task="10.0.0.5",outcome="answered"}', values: 0x20}
      - {series: 'fairlead_task_handshakes_total{instance="host1",service="web",task="10.0.0.5",outcome="refused"}', values: 0x8 1x11}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname, name) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="FairleadBackendFailing",name="web.2"}', value: 1}
          - {labels: '{alertname="FairleadBackendFailing",name="10.0.0.3"}', value: 1}
  # A task has one alert, by its name. lb1 is in static mode.
  - name: FairleadBackendEjected
    interval: 15s
    input_series:
      - {series: 'swarm_manager_leader{instance="host1"}', values: 1x20}
      - {series: 'fairlead_task_info{instance="host2",service="web",task="10.0.0.2"}', values: 1x20}
      - {series: 'fairlead_task_ejected{instance="host2",service="web",task="10.0.0.2"}', values: 0x7 1x12}
      - {series: 'fairlead_slot_failing_task{instance="host1",service="web",name="web.2",ejected="true"}', values: _x8 1x12}
      - {series: 'fairlead_slot_failing_task{instance="host1",service="web",name="web.3",ejected="false"}', values: 1x20}
      - {series: 'fairlead_task_ejected{instance="lb1",service="shop",task="10.99.0.11"}', values: 0x7 1x12}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m45s, exp_samples: []}
      - expr: 'sum by (alertname, name) (ALERTS{alertstate="firing"})'
        eval_time: 2m45s
        exp_samples:
          - {labels: '{alertname="FairleadBackendEjected",name="web.2"}', value: 1}
          - {labels: '{alertname="FairleadBackendEjected",name="10.99.0.11"}', value: 1}
  # web.1 is only being updated, and host2 lags.
  - name: FairleadTaskMissing
    interval: 15s
    input_series:
      - {series: 'swarm_manager_leader{instance="host1"}', values: 1x20}
      - {series: 'swarm_manager_leader{instance="host2"}', values: 0x20}
      - {series: 'fairlead_slot_missing_task{instance="host1",service="web",name="web.1"}', values: _x4 1 1 stale}
      - {series: 'fairlead_slot_missing_task{instance="host1",service="web",name="web.2"}', values: _x8 1x12}
      - {series: 'fairlead_slot_missing_task{instance="host2",service="web",name="web.3"}', values: 1x20}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m30s, exp_samples: []}
      - expr: 'sum by (alertname, name) (ALERTS{alertstate="firing"})'
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="FairleadTaskMissing",name="web.2"}', value: 1}
  # web.1 has failed twice.
  - name: FairleadTaskCrashLoop
    interval: 15s
    input_series:
      - {series: 'fairlead_slot_recent_failures{instance="host1",service="web",name="web.1"}', values: 2x20}
      - {series: 'fairlead_slot_recent_failures{instance="host1",service="web",name="web.2"}', values: _x8 1 3 4x10}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname, name) (ALERTS{alertstate="firing"})'
        eval_time: 2m30s
        exp_samples:
          - {labels: '{alertname="FairleadTaskCrashLoop",name="web.2"}', value: 1}
  # host2 takes over from host1.
  - name: FairleadNewLeader
    interval: 15s
    input_series:
      - {series: 'swarm_manager_leader{instance="host1"}', values: 1x7 0x12}
      - {series: 'swarm_manager_leader{instance="host2"}', values: 0x7 1x12}
      - {series: 'fairlead_raft_leader_changes_total{instance="host1"}', values: 0x7 1x12}
      - {series: 'fairlead_raft_leader_changes_total{instance="host2"}', values: 0x7 1x12}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m45s, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 2m15s
        exp_samples:
          - {labels: '{alertname="FairleadNewLeader",instance="host2"}', value: 1}
  # host2 loses one frame in a million.
  - name: FairleadDpdkLosesFrames
    interval: 15s
    input_series:
      - {series: 'fairlead_dpdk_received_frames_total{instance="host1"}', values: 0+1000000x30}
      - {series: 'fairlead_dpdk_lost_frames_total{instance="host1"}', values: 0x7 0+50000x22}
      - {series: 'fairlead_dpdk_received_frames_total{instance="host2"}', values: 0+1000000x30}
      - {series: 'fairlead_dpdk_lost_frames_total{instance="host2"}', values: 0+1x30}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 3m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="FairleadDpdkLosesFrames",instance="host1"}', value: 1}
  # api has room to grow.
  - name: FairleadServiceAtMaximum
    interval: 15s
    input_series:
      - {series: 'service:fairlead_tasks_wanted:leader{service="web"}', values: 5x70}
      - {series: 'service:fairlead_tasks_wanted:leader{service="api"}', values: 4x70}
      - {series: 'fairlead_service_scale_replicas{service="web",bound="min"}', values: 2x70}
      - {series: 'fairlead_service_scale_replicas{service="web",bound="max"}', values: 5x70}
      - {series: 'fairlead_service_scale_replicas{service="api",bound="min"}', values: 2x70}
      - {series: 'fairlead_service_scale_replicas{service="api",bound="max"}', values: 5x70}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 14m, exp_samples: []}
      - expr: 'sum by (alertname, service) (ALERTS{alertstate="firing"})'
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="FairleadServiceAtMaximum",service="web"}', value: 1}
  - name: FairleadBackendsFull
    interval: 15s
    input_series:
      - {series: 'fairlead_packets_total{instance="host1",verdict="servers_full"}', values: 0x7 0+900x40}
      - {series: 'fairlead_packets_total{instance="host2",verdict="servers_full"}', values: 9x48}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="FairleadBackendsFull",instance="host1"}', value: 1}
  - name: FairleadClientsRefused
    interval: 15s
    input_series:
      - {series: 'fairlead_packets_total{instance="host1",verdict="icmp_unreachable"}', values: 0x7 0+900x40}
      - {series: 'fairlead_packets_total{instance="host2",verdict="icmp_unreachable"}', values: 9x48}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="FairleadClientsRefused",instance="host1"}', value: 1}
  - name: FairleadClientsBlocked
    interval: 15s
    input_series:
      - {series: 'fairlead_dropped_packets_total{instance="host1",reason="rate"}', values: 0x7 0+900x40}
      - {series: 'fairlead_dropped_packets_total{instance="host2",reason="rate"}', values: 9x48}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="FairleadClientsBlocked",instance="host1"}', value: 1}
  - name: FairleadConnectionsReset
    interval: 15s
    input_series:
      - {series: 'fairlead_packets_total{instance="host1",verdict="server_reset"}', values: 0x7 0+900x40}
      - {series: 'fairlead_packets_total{instance="host2",verdict="server_reset"}', values: 9x48}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="FairleadConnectionsReset",instance="host1"}', value: 1}
  - name: FairleadServerSynFlood
    interval: 15s
    input_series:
      - {series: 'fairlead_task_connections_total{instance="host1",service="web",forward="dr"}', values: 0x7 0+900x40}
      - {series: 'fairlead_task_handshakes_completed_total{instance="host1",service="web",forward="dr"}', values: 0x48}
      - {series: 'fairlead_task_connections_total{instance="host2",service="web",forward="dr"}', values: 0+900x48}
      - {series: 'fairlead_task_handshakes_completed_total{instance="host2",service="web",forward="dr"}', values: 0+800x48}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="FairleadServerSynFlood",instance="host1"}', value: 1}
  - name: FairleadServerNameFails
    interval: 15s
    input_series:
      - {series: 'fairlead_server_name_resolves{instance="host1",name="web.example"}', values: 1x7 0x40}
    promql_expr_test:
      - {expr: 'sum by (alertname) (ALERTS{alertstate="firing"})', eval_time: 2m, exp_samples: []}
      - expr: 'sum by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="FairleadServerNameFails",instance="host1"}', value: 1}
