# A library of its own, because agent/network and the benchmarks use it without the driver.
netlink_client_dep = declare_dependency(dependencies: mnl_dep,
  link_with: static_library('netlink_client', 'machine/netlink_client.c', dependencies: mnl_dep))
# Likewise, for the benchmarks and tests that load BPF objects by themselves.
maps_dep = declare_dependency(dependencies: [lbtables_dep, bpf_dep],
  link_with: static_library('maps', 'xdp/earlier.c', 'xdp/entries.c', 'xdp/map_rows.c', 'xdp/maps.c', 'xdp/pins.c', 'xdp/sizes.c',
    dependencies: [lbtables_dep, bpf_dep]))
dataplane = static_library('dataplane',
  'mesh_parts.c', 'announce/addresses.c', 'announce/announcer.c', 'announce/filter.c', 'announce/list.c', 'announce/pinned.c',
  'dry_run.c', 'log.c', 'plan.c', 'announce/speaker.c', 'machine/groups6.c', 'machine/routes.c', 'machine/subnets.c',
  'machine/conntrack.c', 'machine/cutter.c', 'machine/grace.c', 'machine/interfaces.c', 'machine/lower.c',
  'machine/neighbours.c', 'machine/offloads.c', 'machine/orphans.c',
  'machine/probe.c', 'machine/reserve.c', 'machine/rtnl.c', 'machine/uplink.c', 'xdp/apply.c', 'xdp/attach.c', 'xdp/compiled.c',
  'xdp/dns_names.c', 'xdp/dns_port.c', 'xdp/flow_room.c', 'xdp/links.c', 'xdp/liveness.c', 'xdp/mirror.c', 'xdp/namespaces.c', 'xdp/networks.c',
  'xdp/outcomes.c', 'xdp/outgoing.c', 'xdp/overlay_view.c', 'xdp/peers.c', 'xdp/programs.c', 'xdp/seen.c',
  'xdp/recount.c', 'xdp/services.c', 'xdp/sockets.c', 'xdp/spaces.c', 'xdp/sweep.c', 'xdp/task_links.c', 'xdp/tasks.c', 'xdp/tunnel_port.c',
  'machine/xfrm.c', 'xdp/ipsec.c', 'xdp/ipsec_view.c', 'xdp/policy_map.c', 'xdp/tunnel6.c',
  'machine/wireguard.c', 'xdp/encryption.c', 'xdp/key_devices.c', 'xdp/rotation.c',
  'xdp/ipv6.c', 'machine/routes6.c', 'xdp/hairpin.c', 'xdp/servers.c',
  'xdp/loader.c', 'xdp/object.c', 'xdp/object_overlay6.c', 'xdp/stages.c',
  'xdp/carry.c', 'xdp/demand.c', 'xdp/growth.c',
  'xdp/view.c', 'xdp/vip_counts.c', 'xdp/xdp.c', 'dpdk/driver.c', 'dpdk/process.c', 'dpdk/state.c', 'dpdk/status.c', bpf_skeletons,
  'self_test/bed.c', 'self_test/exchange.c', 'self_test/self_test.c', 'xdp/refusal.c', 'xdp/status.c',
  'outliers/counters.c', 'outliers/filter.c', 'outliers/outliers.c', 'outliers/probe.c', 'outliers/report.c', 'outliers/rounds.c',
  c_args: ['-DFL_HAVE_LIBXDP=' + (xdp_dep.found() ? '1' : '0')],
  dependencies: [maps_dep, xdp_dep, netlink_client_dep, cc.find_library('elf'), threads_dep])
dataplane_dep = declare_dependency(link_with: dataplane,
  dependencies: [maps_dep, xdp_dep, netlink_client_dep])
subdir('user')
subdir('library')
install_data('announce/examples/bird.conf', 'announce/examples/frr.conf',
  install_dir: get_option('datadir') / 'fairlead/examples')
if dpdk_dep.found()
  subdir('dpdk')
endif
