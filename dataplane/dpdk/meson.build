# -march=native comes after what DPDK's pkg-config says.
dpdk_forward = static_library('dpdk-forward', 'direct.c', '../burst/fragments.c', 'forward.c', 'forward6.c', 'next_hop.c', 'pool.c',
  'spread.c', 'worker.c', 'devargs.c',
  c_args: dpdk_args, dependencies: [lbtables_dep, dpdk_dep])
dpdk_forward_dep = declare_dependency(link_with: dpdk_forward,
  compile_args: dpdk_args, dependencies: [lbtables_dep, dpdk_dep])
# The driver's plug-in must see the xsk_socket__create() of xsk.c.
fairlead_dpdk = executable('fairlead-dpdk', 'fairlead-dpdk.c', 'cores.c', 'device.c', 'eal.c', 'options.c', 'resolve.c',
  'tap.c', 'telemetry.c', 'xsk.c', link_args: '-Wl,--export-dynamic-symbol=xsk_socket__create',
  dependencies: [dpdk_forward_dep, dataplane_dep, lbtables_dep, bpf_dep, version_dep,
    dependency('libxdp', include_type: 'system')],
  install: true, install_dir: get_option('sbindir'))
install_data('dpdk.conf', install_dir: 'lib/systemd/system/fairlead-balancer.service.d')
