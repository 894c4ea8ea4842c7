floors_object = custom_target('floors.bpf.o', input: 'floors.bpf.c', output: 'floors.bpf.o',
  depfile: 'floors.bpf.d',
  command: [bpf_clang, bpf_args, '-MD', '-MF', '@DEPFILE@',
            '-c', '@INPUT@', '-o', '@OUTPUT@'])
floors_skeleton = custom_target('floors.skel.h', input: floors_object, output: 'floors.skel.h',
  capture: true, command: [bpftool, 'gen', 'skeleton', '@INPUT@', 'name', 'fl_floors'])
bench_version = vcs_tag(input: 'bench_version.c.in', output: 'bench_version.c', fallback: 'unknown',
  command: ['git', '-C', meson.project_source_root(), '--git-dir=.git', 'describe', '--always', '--dirty', '--exclude=*'])
load_sources = files('bench_load.c', 'load_answer.c', 'load_client.c', 'load_plan.c', 'load_report.c', 'load_request.c',
  'load_result.c', 'load_run.c', 'load_stream.c', 'load_target.c')
fairlead_bench = executable('fairlead-bench', 'bench.c', 'bench_ring.c', 'bench_packet.c', 'harness.c',
  'histogram.c', load_sources, bench_version, 'packet_bed.c',
  'packet_cases.c', 'packet_flood.c', 'packet_ipv6.c', 'packet_memory.c', 'packet_peer.c', 'packet_report.c', 'packet_servers.c',
  'packet_options.c', 'packet_world.c', '../dataplane/machine/rtnl.c', '../dataplane/xdp/director_maps.c',
  floors_skeleton, bpf_skeletons,
    dependencies: [lbtables_dep, bpf_dep, netlink_client_dep, jansson_dep, m_dep, ssl_dep, crypto_dep, threads_dep], install: true)
if dpdk_dep.found()
  fairlead_bench_dpdk = executable('fairlead-bench-dpdk', 'dpdk_bench.c', 'dpdk_cycles.c', 'dpdk_flow_side.c',
    'dpdk_pktgen.c', 'pktgen_frames.c', 'histogram.c', 'harness.c',
    dependencies: [dpdk_forward_dep, lbtables_dep, dpdk_dep, m_dep], install: true)
endif
configure_file(input: 'lab.sh.in', output: 'fairlead-bench-lab',
  configuration: {'source': meson.current_source_dir(), 'build': meson.project_build_root()})
executable('connect-cost', 'connect_cost.c')
# What `fairlead-bench overlay` and `fairlead-bench dns` run in the lab.
executable('tcp-load', 'tcp_load.c')
executable('dns-load', 'dns_load.c')
executable('dns-node', 'dns_node.c', dependencies: dns_dep)
executable('raft-disk-bench', 'raft_disk_bench.c', dependencies: [raft_disk_dep])
# Many agents without containers against one manager. Uses a fixture of the tests.
if get_option('tests')
  executable('fairlead-agents', 'agents_sim.c', 'sim_agent.c', '../tests/unit/control/dispatcher/host.c',
    dependencies: [dispatcher_dep, session_dep])
endif
