container_deps = [image_dep, oci_dep, container_log_dep]
container_lib = static_library('container',
  'attach.c', 'bundle.c', 'bundle_check.c', 'child.c', 'command.c', 'events.c', 'exec.c', 'exec_spec.c', 'health.c', 'inspect.c', 'monitors.c', 'process.c',
  'record.c', 'runtime.c', 'runtime_adopt.c', 'runtime_change.c', 'runtime_probe.c', 'runtime_renew.c', 'runtime_run.c',
  'runtime_start.c', 'sealed.c', 'teardown.c', 'files/container_root.c', 'files/copy.c', 'files/diff.c', 'files/host_files.c', 'files/rootfs.c',
  'files/volume_mount.c', 'files/volumes.c', 'shim/files.c',
  dependencies: container_deps)
container_dep = declare_dependency(link_with: container_lib, dependencies: container_deps)

# One beside each container: it must stay small, and start quickly; half of that would be linking.
fairlead_shim = executable('fairlead-shim', 'shim/fairlead-shim.c', 'shim/attach.c', 'monitors.c', 'process.c', '../log/entry.c', '../log/sender.c',
  '../log/wire.c', '../log/writer.c', '../../control/base/durable.c',
  dependencies: dependency('jansson', static: true), link_args: ['-static'], pie: false,
  override_options: ['b_sanitize=none'], install: true, install_dir: get_option('libexecdir') / 'fairlead')
# Runs inside of images, whatever these hold: static.
fairlead_init = executable('fairlead-init', 'shim/fairlead-init.c', link_args: ['-static'], pie: false,
  override_options: ['b_sanitize=none'], install: true, install_dir: get_option('libexecdir') / 'fairlead')
