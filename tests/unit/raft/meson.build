raft_pki = files('transport/pki.c')

if cmocka_dep.found()
  foreach name : ['wire', 'wire_check', 'address', 'handshake_queue', 'outbox']
    test('raft_' + name, executable('test_raft_' + name, 'transport' / name + '_test.c',
      dependencies: [raft_transport_dep, unit_deps]), timeout: 300)
  endforeach
  test('raft_stream', executable('test_raft_stream', 'transport/stream_test.c', 'transport/ends.c', raft_pki,
    link_args: '-Wl,--wrap=uv_try_write', dependencies: [raft_transport_dep, unit_deps]))
  foreach name, source : {'transport': 'transport_test.c', 'transport_trust': 'trust_test.c', 'listener': 'listener_test.c'}
    test('raft_' + name, executable('test_raft_' + name, 'transport' / source, 'transport/ends.c', raft_pki,
      dependencies: [raft_transport_dep, unit_deps]), timeout: 300)
  endforeach
  foreach name, wraps : {'node': ['-Wl,--wrap=uv_hrtime,--wrap=raft_tick,--wrap=raft_step'], 'snapshot': []}
    test('raft_' + name, executable('test_raft_' + name, 'node' / name + '_test.c', '../../fault/raft/kv/kv_store.c',
      raft_pki, link_args: wraps, dependencies: [raft_node_dep, unit_deps]), timeout: 600)
  endforeach
  test('raft_node_refused', executable('test_raft_node_refused', 'node/refused_test.c', '../../fault/raft/kv/kv_store.c',
    raft_pki, dependencies: [refusal_dep, raft_node_dep, unit_deps]), timeout: 300)
  # Parts of a member, and which of their neighbours the test stands in for.
  foreach name, others : {'apply': [], 'send': ['raft_send_chunk', 'raft_unreachable', 'raft_get_progress', 'transport_peer_address'],
      'disk_writer': ['disk_write', 'disk_compact', 'uv_cond_timedwait', 'uv_thread_create']}
    wraps = ['disk_reader_open', 'disk_reader_snapshot', 'disk_reader_read', 'disk_reader_close'] + others
    test('raft_' + name, executable('test_raft_' + name, 'node' / name + '_test.c', 'node/parts.c',
      link_args: '-Wl,--wrap=' + ',--wrap='.join(wraps), dependencies: [raft_node_dep, unit_deps]))
  endforeach

  # The log and the snapshots, on a disk in memory that loses what was not synced.
  raft_story = static_library('raft_story', 'disk/fake_disk.c', 'disk/story.c', dependencies: [raft_disk_dep])
  test('raft_disk_refused', executable('test_raft_disk_refused', 'disk/refused_test.c', alone,
    link_with: raft_story, dependencies: [refusal_dep, raft_disk_dep, base_dep, unit_deps]), timeout: 300)
  test('raft_disk_format', executable('test_raft_disk_format', 'disk/format_test.c', alone, link_with: raft_story,
    dependencies: [raft_disk_dep, base_dep, unit_deps]), args: files('disk/53aaa27.tar.gz'))
  disk_tests = {'disk': 'disk_test.c'}
  if not tsan
    disk_tests += {'record': 'record_test.c', 'replay': 'replay_test.c', 'disk_recover': 'recover_test.c',
      'disk_crash': 'crash_test.c', 'disk_full': 'full_test.c', 'disk_folder': 'folder_test.c',
      'disk_headers': 'headers_test.c', 'disk_snapshots': 'snapshots_test.c'}
  endif
  foreach name, source : disk_tests
    test('raft_' + name, executable('test_raft_' + name, 'disk' / source,
      link_with: raft_story, dependencies: [raft_disk_dep, unit_deps]), timeout: 300)
  endforeach
endif

# The core. Stories (golden scripts) run against it, and against each bug of raft/core/mutation.h.
if cmocka_dep.found() and not tsan
  foreach name : ['types', 'log', 'progress', 'batches', 'open', 'step']
    test('raft_' + name, executable('test_raft_' + name, 'core' / name + '_test.c',
      dependencies: [raft_dep, unit_deps]), timeout: 300)
  endforeach
  test('raft_core', executable('test_raft_core', 'core/core_test.c', 'core/describe.c',
    link_args: ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc'],
    dependencies: [raft_dep, unit_deps]), timeout: 300)
  raft_scripts = meson.current_source_dir() / 'core/scripts'
  raft_script_sources = files('core/script_test.c', 'core/script.c', 'core/words.c', 'core/cluster.c',
    'core/describe.c')
  test('raft_script', executable('test_raft_script', raft_script_sources, dependencies: [raft_dep, unit_deps]),
    args: raft_scripts, timeout: 300)
  test('raft_mutants', executable('test_raft_mutants', raft_script_sources,
    dependencies: [raft_mutable_dep, unit_deps]), args: raft_scripts, timeout: 600)
endif
