# BPF objects and their skeletons. Any clang from 16 to 21 builds them.
bpf_clang = [find_program(get_option('bpf_clang'))]
ccache = find_program('ccache', required: false) # as meson does for C: the objects are the same in every build folder
if ccache.found()
  bpf_clang = [ccache] + bpf_clang
endif
bpftool = find_program('bpftool', '/usr/sbin/bpftool')
llvm_strip = find_program('llvm-strip-16', 'llvm-strip-19', 'llvm-strip-21', 'llvm-strip-20', 'llvm-strip-18', 'llvm-strip-17',
  'llvm-strip')
skeleton_py = find_program('skeleton.py')
multiarch = run_command(cc, '-print-multiarch', check: false).stdout().strip()
bpf_args = ['-target', 'bpf', '-mcpu=v3', '-std=gnu2x', '-O2', '-g', '-Wall', '-Wextra', '-Werror',
  '-Wno-unused-function', '-ffreestanding',
  '-Wno-constant-logical-operand', # in C23, clang 16 takes a macro that is 0 or 1 for a mask
  '-fno-strict-aliasing', # as for the host: checksums read in 32 bits what was written in 16
  '-ftrivial-auto-var-init=zero', # clang may spill a variable that has no value yet, and the verifier refuses that
  # clang then finds no source text for the line info, of which the kernel would keep half a MiB.
  '-fdebug-compilation-dir=/nonexistent', '-fdebug-prefix-map=' + source_root + '=',
  '-iquote' + source_root]
if host_machine.cpu_family() == 'x86_64'
  bpf_args += '-D__TARGET_ARCH_x86' # needs no instructions for memory order (lbtables/packet/lb_bytes.h)
endif
foreach dir : [multiarch, host_machine.cpu_family() + '-linux-gnu']
  if dir != ''
    bpf_args += '-I/usr/include/' + dir
  endif
endforeach

bpf_args += '-idirafter/usr/include' # for a clang with a sysroot of its own

bpf_skeletons = []
foreach path : ['maps', 'xdp', 'tc', 'ipv6/xdp6', 'ipv6/tc6', 'ipv6/overlay6', 'ipv6/director_xdp6', 'ipv6/director_tc6',
    'socket', 'probe', 'dns', 'announce', 'announce6', 'link']
  name = path.split('/')[-1]
  object = custom_target(name + '.bpf.o', input: path + '.bpf.c', output: name + '.bpf.o',
    depfile: name + '.bpf.d',
    command: [bpf_clang, bpf_args, '-MD', '-MF', '@DEPFILE@', '-c', '@INPUT@', '-o', '@OUTPUT@'])
  bpf_skeletons += custom_target(name + '.skel.h', input: object, output: name + '.skel.h',
    capture: true, command: [skeleton_py, bpftool, llvm_strip, '@INPUT@', 'fl_' + name])
endforeach
bpf_skel_dep = declare_dependency(sources: bpf_skeletons,
  dependencies: bpf_dep, compile_args: ['-Wno-conversion', '-Wno-sign-conversion'])
