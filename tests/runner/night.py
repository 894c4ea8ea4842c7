# SPDX-License-Identifier: BSD-2-Clause
"""
The tests that CI leaves out. FL_LONG=1 runs them, as tests/nightly/run does. choice.py explains the entries.

Each feature keeps a test in CI. A test belongs here if it repeats another one in a second build, driver or mode, or
tries the same feature for longer. build/timings.txt shows which ones are worth it.
"""
from .choice import is_listed

OTHER_BUILDS = ("tsan", "clang", "fuzz", "fresh/compilers")

# CI runs the unit tests of these folders in the release build, which saves a second compilation of their code.
RELEASE_FOLDERS = ("tests/unit/agent", "tests/unit/control", "tests/unit/perf", "tests/conformance")
# These parse input from the network, and stay under the sanitizer.
PARSERS = ("tests/unit/agent/dns", "tests/unit/agent/image", "tests/unit/control/api", "tests/unit/control/base")
# CI also runs these in the release build. The sanitized one has fewer cases, or is four times as slow.
SANITIZED_AGAIN = tuple(f"asan/{name}" for name in (
    "api", "director_site", "raft_disk", "raft_disk_crash", "raft_disk_recover", "raft_linear", "tables", "tables_given", "tables_kill",
    "tables_regions", "director_abandoned", "director_failover", "director_handover", "director_leases", "director_loans_history",
    "director_proof_history", "director_race", "director_stale_copies",
    "election", "election_histories", "events_reader", "mesh_cluster", "schedulers", "user_history"))

# Tests of the tests, and of benchmarks.
UNITS = ("unit/raft_mutants", "unit/raft_mutations", "unit/packet", "unit/bench_connections")

# CI loads all programs on the oldest kernel, and on the machine's own.
KERNELS = ("kernels/6.12", *(f"kernels/*.{test}" for test in (
    "differential", "director", "cards", "xdp", "dispatched6", "confined", "packets6", "e1000e", "bridge")))

NETWORKS_AS_THEY_ARE = ("both_roles", "check_ways", "failover", "flow_ends", "host_changes", "node_sockets", "offers", "servers_to_tasks")

OTHER_UPLINKS = (
    "uplinks/tc",
    *(f"e2e/{name}_test.*TcTest" for name in NETWORKS_AS_THEY_ARE),
    "e2e/failing_servers_test.*Tc*",
    "e2e/failover_local_test.ServersOnNodesXdpTest",
    "e2e/forged_handshakes_test.*TcTest",
    "e2e/overlay_test.OverlayByTc",
    "e2e/own_clients_test.StaticTcTest",
    "e2e/proxy_bursts_test.TcTest",
    *(f"e2e/{name}_test.*TcIpv6Test" for name in ("connection_log", "takeover", "watch")),
    "e2e/proxy_differential_test.TcTest",
    "uplinks/bridge/edge_test",
    "uplinks/bridge/published_port_test.*DsrTest",
    "uplinks/bridge/published_port_test.RoutedSymmetricTest",
    "e2e/tunnel_test.KernelVxlanOtherNumbersTest",
    "e2e/uplink_test.TcTest",
)

OTHER_RETURN_PATHS = (
    "e2e/change_test.Dsr*",
    "e2e/edge_test.*DsrTest",
    "e2e/edge_test.RoutedTest",
    "e2e/published_port_test.DsrTest",
    "e2e/published_port_test.RoutedSymmetricTest",
)

# CI has DpdkSymmetricTest, DpdkLifeTest, OwnDeviceSpreadTest and dpdk_servers_test, and compares DPDK's packets with BPF's.
DPDK_AGAIN = (
    *(f"e2e/{name}_test.*DpdkTest" for name in (*NETWORKS_AS_THEY_ARE, "capacity", "failing_servers", "forged_handshakes", "own_clients")),
    *(f"e2e/{name}_test.*DpdkTest" for name in ("connection_log", "takeover", "watch")),
    "e2e/access_test.AccessDpdkTest",
    "e2e/dpdk_servers_test.OwnDeviceServersTest",
    "e2e/dpdk_test.DpdkDsrTest",
    "e2e/dpdk_test.DpdkSpreadTest",
    "e2e/dpdk_test.DpdkVethQueuesTest",
    "e2e/dpdk_test.DpdkLifeTest.test_a_task_of_its_own",
    "e2e/dpdk_test.DpdkLifeTest.test_backends_change",
    "e2e/dpdk_test.DpdkLifeTest.test_change_of_driver",
    "e2e/dpdk_test.DpdkLifeTest.test_forwarder_stands_still",
    "e2e/dpdk_test.DpdkLifeTest.test_other_arguments",
    "e2e/dpdk_test.OwnDeviceTest",
    "e2e/dpdk_test.OwnDeviceJumboTest",
    "e2e/dpdk_test.OwnDeviceQueuesTest",
    "e2e/ipv6_dpdk_test",
    *(f"e2e/proxy_{name}_test.DpdkTest" for name in ("bursts", "differential", "protocol")),
)

# Benchmarks, and large programs of others: Prometheus, Chromium, databases, HAProxy, tshark.
TOOLS = (
    "e2e/balancers_test.BalancersTest.test_report",
    "e2e/balancer_dashboards_test",
    "e2e/connections_test.StaticTest.test_haproxy_*",
    "e2e/failing_servers_test.HaproxyTest",
    "e2e/metrics_stack_test.MonitoringTest",
    "e2e/one_writer_test.OneWriterTest",
    "e2e/page_test.BrowserTest",
    "e2e/pktgen_test",
    "e2e/servers_test",
    "e2e/stack_test.StackTest.test_database_*",
    "e2e/stack_test.StackTest.test_updates_fail_no_request",
    "e2e/tunnel_test.DecodeTest",
)

# The comment names the test in CI that has the same feature.
LONGER = (
    "e2e/access_swarm_test",  # access_test, unit test worker_allow
    "e2e/access_test.AccessTest.test_a_thousand_prefixes",  # test_service, unit test tables_access
    "e2e/access_test.AccessTest.test_no_moment_of_openness",  # test_open_connections
    "e2e/addresses_test.ApartTest",  # TranslatedTest
    "e2e/addresses_test.HalfTranslatedTest",
    "e2e/addresses_test.OwnAddressesTest.test_many_addresses",  # test_another_address_of_the_uplink
    "e2e/announce6_test",  # announce_test, failover_test.PairTest
    "e2e/apply_history_test",  # site_faults_test, apply_test
    "e2e/artifacts_test.BundlesTest",  # small_node_test, fresh/minimal-root
    "e2e/attached_test",  # run_test.Networks
    "e2e/autoscale_test.C*",  # LabelsTest
    "e2e/autoscale_test.LabelsTest.test_deployments_*",  # test_rate_at_a_virtual_ip
    "e2e/autoscale_test.LabelsTest.test_only_work_*",
    "e2e/boot_test.DiskTest",  # unit tests mesh_journal and mesh_saving
    "e2e/boot_test.*.test_first_answer*",  # the other tests of their classes
    "e2e/boot_test.StaticTest.test_damaged_file*",
    *(f"e2e/boot_test.ManagerTest.test_{name}" for name in (
        "clock_behind", "expired_certificate", "damaged_certificate", "damaged_record", "log_fails_under_way",
        "lost_certificates", "late_address_of_a_named_uplink", "api_over_tcp_*")),
    "e2e/boot_test.LateAddressTest",  # ManagerTest.test_late_address
    "e2e/boot_test.NoQuorumTest",  # ManagerTest, unit test mesh_journal
    "e2e/busy_site_test.BusySiteTest.test_table_grows_*",  # growth_test
    "e2e/capacity_test.AgreementTest",  # modes_test.SameFilesTest
    "e2e/capacity_test.ClusterLimitsTest",  # RangesTest
    "e2e/capacity_test.LimitsTest",  # RangesTest
    "e2e/change_test.BackendsTest.test_all_orders",  # unit test mesh_cluster
    "e2e/change_test.BackendsTest.test_from_task_to_task",  # its other cases
    "e2e/check_groups_test.GroupsTest.test_seeded_history_*",  # its other cases
    *(f"e2e/cluster_scenes_test.{name}Test" for name in (  # ForwardFullnatTest, and each scene in static mode
        "BothRoles", "CheckWays", "Ecmp", "FlowEnds", "ForwardDr", "ForwardLocal", "ForwardNat", "Offers", "Pair")),
    "e2e/connection_log_test.GrowthTest",  # LogTest, growth_test
    "e2e/connection_log_test.CopiesTest",  # LogTest
    "e2e/connection_log_test.LogTest.test_connection_from_before_*",  # its other cases
    "e2e/connection_log_test.LogTest.test_stuck_*",  # test_full_disk_costs_no_connection
    "e2e/connection_log_test.LogTest.test_errors_has_*",  # its other cases
    "e2e/connections_test.ClusterTest.test_restarting_all_managers_*",  # swarm_test.LoadTest
    "e2e/connections_test.StaticTest.test_adding_backends_*",  # change_test
    "e2e/connections_test.StaticTest.test_connections_from_one_client_port_*",  # test_one_client_port_reaches_a_task_*
    "e2e/connections_test.StaticTest.test_dead_node_*",  # ClusterTest.test_node_that_is_declared_down_keeps_its_connections
    "e2e/connections_test.StaticTest.test_flood_*",  # unit test budget
    "e2e/connections_test.StaticTest.test_moved_idle_*",  # change_test.EntryTest
    "e2e/connections_test.StaticTest.test_streams_*",  # FloatingAddressTest
    "e2e/daemon_test.AdoptionTest",  # DeathTest, upgrade_test
    "e2e/daemon_test.BadFileTest.test_reload_of_a_mesh_that_*",  # test_reload_of_a_bad_file_changes_nothing
    "e2e/daemon_test.DeathTest.test_downloads_end_without_any_daemon",  # test_kill_9_breaks_no_download
    "e2e/daemon_test.DeathTest.test_sigterm_*",
    "e2e/edge_test.NodeTest.test_neighbours_*",  # unit test neighbours
    "e2e/ejection_test",  # balancing_test
    "e2e/empty_slots_test.EmptySlots.test_arrays_*",  # test_each_slot
    *(f"e2e/example_{name}_test" for name in (  # example_web_proxy_protocol_test, examples_test
        "dns_syslog", "ecmp_bird", "keepalived_pair", "kubernetes_api", "nat_gateway", "postgresql", "quic")),
    "e2e/example_web_proxy_protocol_test.WebTest.test_static_mode",  # test_cluster
    "e2e/failing_servers_test.*Ipv6*",  # ClusterTest
    "e2e/failing_servers_test.ClusterTest.test_probes_whose_*",  # test_server_admits_the_nodes_but_not_the_source
    "e2e/failing_servers_test.ClusterTest.test_server_returns_although_*",  # unit test outlier
    "e2e/failing_servers_test.StaticTest",  # ClusterTest, unit test director_retry
    "e2e/flow_ends_test.OldFrontendsTest",  # FlowEndsTest
    "e2e/flow_ends_test.DeadNodeTest",  # FlowEndsTest, site_faults_test
    "e2e/growth_peers_test",  # growth_test, upgrade_test, unit test growth
    "e2e/fault_costs_test",  # faults_test.StaticTest
    *(f"e2e/faults_test.{name}Test" for name in ("Cures", "CuresDpdk", "Naming", "Site", "*Ipv6")),  # StaticTest, server_views_test
    *(f"e2e/faults_test.StaticTest.test_{name}_*" for name in ("narrow", "random", "seeded", "server", "sound", "tunnel")),  # test_holes
    "e2e/in_force_test",  # site_faults_test
    "e2e/ipv6_nodes_test.ClusterTest",  # StaticPairTest
    "e2e/ipv6_test.Ipv6Test.test_bulk_each_way_over_a_narrow_path",  # ipv6_nodes_test.StaticPairTest
    "e2e/large_cluster_test",  # unit test mesh_copiers
    "e2e/load_test",  # unit tests daemon_sizes and daemon_clients
    "e2e/localhost_swarm_test",  # localhost_test, own_udp_test
    "e2e/localhost_test.LifeTest.test_daemon_is_killed_*",  # daemon_test.DeathTest
    "e2e/failover_test.BadPeersTest",  # unit tests director_copies and sync_channel
    "e2e/failover_local_test.*ContainersTest",  # ServersOnNodesTest
    "e2e/failover_local_test.ServersOnNodesTest.test_connections_survive_each_*",  # test_successors_own_server_*
    "e2e/failover_local_test.VpnClientsTest",
    "e2e/failover_test.EcmpTest",  # PairTest, unit test director_failover
    "e2e/access_swarm_test.AccessSwarmTest.test_deny",  # test_label, deny_test.ClusterTest
    "e2e/deny_test.ClusterTest.test_longest_lists",  # access6
    "e2e/deny_test.OlderNodeTest",  # mesh_balancing
    "e2e/deny_test.StaticTest",  # ClusterTest
    "e2e/log_test.StaticPairTest",  # ClusterTest, static_mode
    "e2e/lost_leader_test",  # unit test manager
    "e2e/failover_test.OldPeerTest",  # upgrade_test
    "e2e/failover_test.PairTest.test_nodes_reboot_*",  # test_holder_loses_power
    "e2e/failover_test.PairTest.test_router_stays_*",  # test_orderly_stop_loses_no_new_connection
    "e2e/failover_test.PairTest.test_server_stays_*",  # unit test director_stale_copies
    "e2e/failover_test.PairTest.test_standby_reaches_*",  # own_clients_test
    "e2e/failover_test.TiedFamiliesTest",  # PairTest, unit test election
    "e2e/ipv6_test.Ipv6Test.test_connections_outlive_*",  # real_servers6_test.RestartTest, ipv6_nodes_test
    "e2e/ipv6_views_test",  # unit test show_ipv6
    "e2e/maintenance_test.BackupTest.test_2_*",  # test_1_at_the_same_address
    "e2e/mesh_values_test.DefaultsTest",  # mesh_reference_test
    "e2e/mesh_reference_test.ReferenceTest.test_schema_and_daemon_*",  # test_reference_and_daemon_have_the_same_keys
    "e2e/modes_test.LimitsTest",  # SmallTablesTest, capacity_test
    "e2e/mesh_values_test.ValuesTest.test_most_services",  # test_each_bound_is_the_last_good_value
    "e2e/metrics_test.ScaleTest",  # MeshFileTest
    "e2e/mtu_test.MixedSwarmTest",  # MixedTest
    "e2e/mtu_test.NetworkOptionTest",  # MixedTest
    "e2e/offers_test.OffersTest.test_address_leaves_*",  # test_addresses_of_nat_move_with_the_servers_gateway
    "e2e/no_reply_test.OlderNodeTest",  # unit test mesh_balancing
    "e2e/node_sockets_test.SocketsTest.test_tcp_sockets_before_*",  # test_program_is_refused_a_flows_port
    "e2e/node_sockets_test.SocketsTest.test_widened_*",  # host_changes_test.FormsTest
    "e2e/offers_test.OffersTest.test_broadcasts_*",  # unit test election
    "e2e/one_writer_test.ClusterDrainTest",  # StaticDrainTest
    "e2e/outcomes_test",  # unit tests outcome and director_outcome
    "e2e/overlay_change_test",  # overlay_swarm_test, proxies_test
    "e2e/overlay_start_test",  # overlay_swarm_test
    "e2e/overlay_swarm_test.IsolationTest",  # ReachTest, overlay_test
    "e2e/overloaded_servers_test",  # unit test overload
    "e2e/own_clients_test.ClusterTest",  # StaticTest
    "e2e/own_ports_test",  # apply_test
    "e2e/rollback_test.InterruptionsTest",  # RollbackTest, unit tests balancer_record and balancer_rollback
    "e2e/rollback_test.FullTransactionTest",  # RollbackTest
    "e2e/port_shares_test",  # unit test director_loans_history
    "e2e/proxy_bursts_test.XdpTest.test_nginx_stalls_before_*",  # test_nginx_stalls
    "e2e/proxy_differential_test.XdpTest",  # proxy_protocol_test, unit test director_proxy
    "e2e/proxy_protocol_test.OffloadsTest",  # XdpTest
    "e2e/privileges_test.PrivilegesTest.test_a_history_*",  # its other cases
    "e2e/remote_api_test.RemoteApi.test_a_reader_that_stops_*",  # unit test daemon_clients
    "e2e/removal_test.Removal.test_a_node_of_a_cluster",  # maintenance_test.RemovalTest
    "e2e/restart_rings_test",  # swarm_test.LoadTest, boot_test.ManagerTest
    "e2e/run_test.Run.test_ports_in_a_swarm_and_in_none",  # test_ports_at_one_address
    "e2e/scale_test",  # connections_test.ClusterTest
    "e2e/server_names_test.StaticNamesTest",  # ClusterNamesTest
    "e2e/shared_sources_test.BesideTasksTest",  # SharedSourcesTest, servers_to_tasks_test
    "e2e/shared_sources_test.OwnSourcesTest",  # SharedSourcesTest
    "e2e/shared_sources_test.SharedSourcesTest.test_random_*",  # its other cases
    "e2e/shared_sources_test.SharedSourcesTest.test_upgrade_*",  # failover_test.OldPeerTest
    "e2e/commands_test.ClusterTest.test_no_option_*",  # test_examples_as_text_and_json, unit test cli_table
    "e2e/commands_test.ClusterTest.test_one_grammar",  # StaticTest
    "e2e/commands_test.ClusterTest.test_a_dead_server_*",  # the same in StaticTest
    "e2e/commands_test.StaticTest.test_detach_*",  # small_node_test
    "e2e/commands_test.StaticTest.test_examples_*",  # the same in ClusterTest
    "e2e/commands_test.StaticTest.test_no_option_*",  # test_examples_as_text_and_json, unit test cli_table
    "e2e/shortage_test",  # the unit tests named refused
    "e2e/slow_start_test.ClusterServersTest",  # ServersTest
    "e2e/sources_test.EcmpTest",  # SourcesTest
    "e2e/survival_test",  # status_test
    "e2e/server_names_test.ClusterNamesTest.test_faults_*",  # the unit tests of agent/resolver
    "e2e/shared_sources_test.SharedSourcesTest.test_loss_of_*",  # offers_test
    "e2e/slow_start_test.TasksTest",  # ServersTest
    *(f"e2e/status_test.{name}Test" for name in ("Faults", "Healthy", "ManyServers", "StaticPair")),  # StatusTest, server_views_test
    "e2e/swarm_secure_test.ExpiredTest",  # SecureTest.test_certificate_expiry_and_ca_rotation
    "e2e/swarm_test.LoadTest.test_a_daemon_that_is_away_*",  # test_killed_daemons_fail_no_request
    "e2e/swarm_test.LoadTest.test_a_worker_that_has_another_*",  # test_killed_daemons_fail_no_request
    "e2e/swarm_test.LoadTest.test_update_and_rollback_*",  # replace_test, proxies_test, conformance_test
    "e2e/swarm_test.NewClusterTest",  # swarm_secure_test
    "e2e/swarm_test.RefusalTest",  # conformance_test, unit test handlers
    "e2e/swarm_test.TakenPortTest",  # unit test handlers
    "e2e/sync_key_test",  # site_faults_test, manual_test
    "e2e/systemd_test.Hanging",  # Notify, Failing
    *(f"e2e/takeover_test.{name}Test" for name in (  # TakeoverTest, unit test director_proof_history
        "Cookie", "Download", "Ecmp", "Firewall", "HalfClosed", "Listening", "LostReset", "OtherForwarding", "SilentClient",
        "StaleHolder", "Unfinished", "VanishedClient")),
    "e2e/udp_sender_test",  # localhost_test.LifeTest
    "e2e/upgrade_test.ServersInClusterTest",  # unit test mesh_balancing
    "e2e/upgrade_test.UpgradeTest.test_servers_beside_tasks",  # test_servers, test_cluster
    "e2e/walkthrough_test",  # manual_test, conformance_test
    "e2e/weights_test",  # balancing_test, schedulers_test
    "fault/cluster_test",  # swarm_test.LoadTest
    "fault/node_test.CertificateTest",  # swarm_secure_test
    "fault/node_test.ClockTest",  # unit test daemon_clock
    "fault/node_test.CutOffTest",  # LeaderTest
    "fault/node_test.FullDiskTest.test_a_worker",  # test_the_manager
)

TESTS = (*OTHER_BUILDS, *SANITIZED_AGAIN, *UNITS, *KERNELS, *OTHER_UPLINKS, *OTHER_RETURN_PATHS, *DPDK_AGAIN, *TOOLS, *LONGER)


def entries(sources):
    """TESTS, and the sanitized runs of RELEASE_FOLDERS. sources: of builds.test_sources."""
    return (*TESTS, *(f"asan/{name}" for name, source in sources.items()
                      if is_listed(str(source), RELEASE_FOLDERS) and not is_listed(str(source), PARSERS)))
