# A library of its own, because agent/network and the benchmarks use it without the driver.
netlink_client_dep = declare_dependency(dependencies: mnl_dep,
  link_with: static_library('netlink_client', 'machine/netlink_client.c', dependencies: mnl_dep))
# Likewise, for the benchmarks and tests that load BPF objects by themselves.
maps_dep = declare_dependency(dependencies: [lbtables_dep, bpf_dep],
  link_with: static_library('maps', 'kernel/load/earlier.c', 'kernel/load/entries.c', 'kernel/load/event_ring.c', 'kernel/load/map_rows.c', 'kernel/load/maps.c', 'kernel/load/pins.c', 'kernel/load/sizes.c',
    dependencies: [lbtables_dep, bpf_dep]))
# Likewise, for the health checks.
inject_dep = declare_dependency(link_with: static_library('inject', 'machine/inject.c', dependencies: lbtables_dep))
capabilities_dep = declare_dependency(link_with: static_library('own_capabilities', 'machine/capabilities.c'))
# Likewise, so that a commit relinks only the programs that print it.
version_dep = declare_dependency(link_with: static_library('version', vcs_tag(input: 'version.c.in', output: 'version.c',
  command: [meson.project_source_root() / 'packaging/version', meson.project_version()])))
dry_run = static_library('dry_run', 'dry_run.c', c_args: for_size, dependencies: lbtables_dep)
dataplane = static_library('dataplane',
  'mesh_parts.c', 'slow_start.c', 'announce/addresses.c', 'announce/announcer.c', 'announce/filter.c', 'announce/list.c', 'announce/pinned.c',
  'log.c', 'plan.c', 'announce/speaker.c', 'machine/groups6.c', 'machine/routes.c', 'machine/subnets.c',
  'machine/conntrack.c', 'machine/cutter.c', 'machine/fork_close.c', 'machine/grace.c', 'machine/interfaces.c', 'machine/lower.c',
  'machine/neighbours.c', 'machine/offloads.c', 'machine/orphans.c',
  'machine/probe.c', 'machine/reserve.c', 'machine/rtnl.c', 'machine/uplink.c', 'kernel/apply/apply.c', 'kernel/load/attach.c', 'kernel/apply/compiled.c',
  'kernel/overlay/dns_names.c', 'kernel/overlay/dns_port.c', 'kernel/apply/flow_room.c', 'kernel/overlay/links.c', 'kernel/apply/liveness.c', 'kernel/apply/mirror.c', 'kernel/apply/namespaces.c', 'kernel/overlay/networks.c',
  'kernel/view/outcomes.c', 'kernel/apply/outgoing.c', 'kernel/view/overlay_view.c', 'kernel/apply/peers.c', 'kernel/load/programs.c', 'kernel/apply/seen.c',
  'kernel/apply/recount.c', 'kernel/apply/services.c', 'kernel/apply/sockets.c', 'kernel/overlay/spaces.c', 'kernel/apply/sweep.c', 'kernel/apply/task_links.c', 'kernel/apply/tasks.c', 'kernel/tunnel/tunnel_port.c',
  'machine/xfrm.c', 'kernel/tunnel/ipsec.c', 'kernel/view/ipsec_view.c', 'kernel/tunnel/policy_map.c', 'kernel/tunnel/tunnel6.c',
  'machine/wireguard.c', 'kernel/tunnel/encryption.c', 'kernel/tunnel/key_devices.c', 'kernel/tunnel/rotation.c',
  'kernel/load/ipv6.c', 'machine/routes6.c', 'kernel/apply/hairpin.c', 'kernel/apply/old_sources.c', 'kernel/apply/servers.c',
  'announce/cut_off.c', 'announce/fitness.c', 'announce/witnesses.c', 'kernel/apply/old_flows.c', 'kernel/apply/survival.c',
  'survival.c', 'sync/board.c', 'kernel/apply/inner_links.c', 'announce/routing.c', 'announce/survey.c',
  'kernel/apply/old_frontends.c', 'kernel/apply/old_ports.c', 'kernel/apply/route_marks.c',
  'announce/offers.c', 'kernel/apply/routing.c', 'kernel/apply/server_routes.c', 'kernel/apply/sysctls.c', 'kernel/apply/tickles.c',
  'rehearsal.c', 'table_memory.c', 'sync/channel.c', 'sync/peers.c', 'sync/pinned.c', 'sync/roster.c', 'sync/sync.c',
  'sync/fitness.c', 'sync/intake.c', 'sync/lending.c', 'sync/probes.c', 'sync/sources.c', 'sync/succession.c',
  'kernel/load/buffers.c', 'kernel/apply/flow_events.c', 'kernel/view/watch.c',
  'connection_log/connection_log.c', 'connection_log/destination.c', 'connection_log/names.c',
  'connection_log/status.c', 'connection_log/writer.c',
  'kernel/load/loader.c', 'kernel/load/object.c', 'kernel/load/object_overlay6.c', 'kernel/load/stages.c',
  'kernel/load/dispatcher.c', 'kernel/load/ownership.c', 'kernel/load/program_pins.c', 'kernel/load/tc_filter.c',
  'kernel/load/verifier.c',
  'kernel/load/carry.c', 'kernel/load/demand.c', 'kernel/load/growth.c', 'kernel/load/held.c',
  'kernel/view/view.c', 'kernel/overlay/vip_counts.c', 'kernel/xdp.c', 'dpdk/driver.c', 'dpdk/process.c', 'dpdk/state.c', 'dpdk/status.c', bpf_skeletons,
  'self_test/bed.c', 'self_test/exchange.c', 'self_test/self_test.c', 'kernel/load/refusal.c', 'kernel/view/status.c',
  'outliers/counters.c', 'outliers/filter.c', 'outliers/outliers.c', 'outliers/probe.c', 'outliers/probes.c', 'outliers/report.c', 'outliers/rounds.c',
  'outliers/background.c', 'outliers/log.c', 'outliers/raw_probe.c', 'outliers/source.c', 'outliers/spares.c', 'outliers/states.c',
  c_args: ['-DFL_HAVE_LIBXDP=' + (xdp_dep.found() ? '1' : '0')], link_with: dry_run,
  dependencies: [maps_dep, xdp_dep, netlink_client_dep, inject_dep, capabilities_dep, cc.find_library('elf'), threads_dep])
dataplane_dep = declare_dependency(link_with: dataplane,
  dependencies: [maps_dep, xdp_dep, netlink_client_dep])
subdir('user')
subdir('library')
install_data('../examples/ecmp-bird/bird.conf', '../examples/ecmp-bird/frr.conf',
  install_dir: get_option('datadir') / 'fairlead/examples')
if dpdk_dep.found()
  subdir('dpdk')
endif
