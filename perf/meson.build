floors_object = custom_target('floors.bpf.o', input: 'floors.bpf.c', output: 'floors.bpf.o',
  depfile: 'floors.bpf.d',
  command: [bpf_clang, bpf_args, '-MD', '-MF', '@DEPFILE@',
            '-c', '@INPUT@', '-o', '@OUTPUT@'])
floors_skeleton = custom_target('floors.skel.h', input: floors_object, output: 'floors.skel.h',
  capture: true, command: [bpftool, 'gen', 'skeleton', '@INPUT@', 'name', 'fl_floors'])
driver_object = custom_target('driver.bpf.o', input: 'connections/driver.bpf.c', output: 'driver.bpf.o', depfile: 'driver.bpf.d',
  command: [bpf_clang, bpf_args, '-MD', '-MF', '@DEPFILE@', '-c', '@INPUT@', '-o', '@OUTPUT@'])
driver_skeleton = custom_target('driver.skel.h', input: driver_object, output: 'driver.skel.h',
  capture: true, command: [bpftool, 'gen', 'skeleton', '@INPUT@', 'name', 'fl_driver'])
# Both programs have `connections`, so that DPDK and the other sides take turns in one process.
traffic_sources = files('connections/cases.c', 'connections/segment.c', 'connections/sockets.c', 'connections/traffic.c')
connections_deps = [maps_dep, version_dep, netlink_client_dep, jansson_dep, m_dep, threads_dep]
connections_dep = declare_dependency(dependencies: connections_deps, link_with: static_library('connections', traffic_sources,
  'connections/clock.c', 'connections/command.c', 'connections/driver.c', 'connections/in_process.c', 'connections/link.c',
  'connections/node.c', 'connections/plan.c', 'connections/report.c', 'connections/side.c', 'harness.c', 'network.c', 'packet_peer.c',
  '../dataplane/kernel/load/object.c', '../dataplane/kernel/load/object_overlay6.c', '../dataplane/machine/rtnl.c',
  '../dataplane/kernel/apply/route_marks.c', driver_skeleton, bpf_skeletons, dependencies: connections_deps))
# Installed programs find each other by relative paths, so that a DESTDIR works too.
bench_libexec = get_option('libexecdir') / 'fairlead-bench'
bench_scripts = get_option('datadir') / 'fairlead-bench'
relative_to = ['realpath', '--canonicalize-missing', '--no-symlinks', '--relative-to']
configure_file(output: 'bench_paths.h', configuration: {'FL_BENCH_LIBEXEC': '"@0@"'.format(run_command(relative_to,
  get_option('prefix') / get_option('bindir'), get_option('prefix') / bench_libexec, check: true).stdout().strip())})
load_sources = files('bench_load.c', 'load_answer.c', 'load_client.c', 'load_plan.c', 'load_report.c', 'load_request.c',
  'load_result.c', 'load_run.c', 'load_stream.c', 'load_target.c')
fairlead_bench = executable('fairlead-bench', 'bench.c', 'bench_ring.c', 'bench_packet.c',
  'histogram.c', load_sources, 'packet_bed.c',
  'packet_cases.c', 'packet_director.c',
  'packet_flood.c', 'packet_ipv6.c', 'packet_memory.c', 'packet_report.c', 'packet_servers.c',
  'packet_options.c', 'packet_world.c',
  floors_skeleton, bpf_skeletons,
    dependencies: [connections_dep, ssl_dep, crypto_dep], install: true)
if dpdk_dep.found()
  fairlead_bench_dpdk = executable('fairlead-bench-dpdk', 'dpdk_bench.c', 'dpdk_cycles.c', 'dpdk_flow_side.c', 'dpdk_servers.c',
    'dpdk_pktgen.c', 'pktgen_frames.c', 'pktgen_options.c', 'pktgen_report.c', 'pktgen_run.c', 'pktgen_search.c',
    'histogram.c', 'connections/burst.c', link_args: '-Wl,--wrap=clock_gettime',
    dependencies: [dpdk_forward_dep, connections_dep, library_dep, lbtables_dep, dpdk_dep, jansson_dep, m_dep], install: true)
endif
executable('connect-cost', 'connect_cost.c')

# The commands in Python, the part of the lab that they use, and the programs that they run in it.
configure_file(input: 'lab.sh.in', output: 'fairlead-bench-lab', configuration: {'scripts': meson.current_source_dir(),
  'environment': 'FAIRLEAD_BUILD="${FAIRLEAD_BUILD:-$here/..}"'})
bench_places = {}
foreach name, place : {'bin': get_option('bindir'), 'sbin': get_option('sbindir'), 'scripts': bench_scripts}
  bench_places += {name: '$here/' + run_command(relative_to, get_option('prefix') / bench_libexec,
    get_option('prefix') / place, check: true).stdout().strip()}
endforeach
install_data(configure_file(input: 'lab.sh.in', output: 'installed-lab', configuration: {'scripts': bench_places['scripts'],
    'environment': 'PYTHONDONTWRITEBYTECODE=1 FAIRLEAD_INSTALLED="$here:@0@:@1@"'.format(bench_places['bin'], bench_places['sbin'])}),
  rename: 'fairlead-bench-lab', install_dir: bench_libexec, install_mode: 'rwxr-xr-x')
install_data('all.py', 'balancers.py', 'cluster.py', 'compare.py', 'contenders.py', 'cost.py', 'dns.py', 'end_to_end.py',
  'figures.py', 'links.py', 'needs.py', 'overlay.py', 'pages.py', 'servers.py', 'versus.py', install_dir: bench_scripts)
install_subdir('e2e', install_dir: bench_scripts, exclude_directories: '__pycache__')
foreach module : ['__init__', 'bundle', 'capture', 'cleanup', 'crashes', 'daemon', 'dockercli', 'engine', 'flows', 'group', 'host',
    'image', 'lab', 'loop_watch', 'machine', 'namespace', 'overlays', 'ports', 'screen', 'servers', 'stats', 'task', 'tools',
    'waiting']
  install_data('../tests/lab' / module + '.py', install_dir: bench_scripts / 'lab')
endforeach
bench_helper = {'install': true, 'install_dir': bench_libexec}
executable('hold', '../tests/lab/hold.c', kwargs: bench_helper)
executable('flows', '../tests/lab/flows.c', kwargs: bench_helper)
executable('tcp-load', 'tcp_load.c', kwargs: bench_helper)
executable('overlay-node', '../tests/agent/overlay_node.c', dependencies: dataplane_dep, kwargs: bench_helper)
executable('dns-load', 'dns_load.c', kwargs: bench_helper)
executable('dns-node', 'dns_node.c', dependencies: dns_dep, kwargs: bench_helper)

executable('raft-disk-bench', 'raft_disk_bench.c', dependencies: [raft_disk_dep])
# Many agents without containers against one manager. Uses a fixture of the tests.
if get_option('tests')
  executable('fairlead-agents', 'agents_sim.c', 'sim_agent.c', '../tests/unit/control/dispatcher/host.c',
    dependencies: [dispatcher_dep, session_dep])
endif
