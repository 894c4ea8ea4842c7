# SPDX-License-Identifier: BSD-2-Clause
"""A guest's root: an initramfs with this build's programs, their libraries, busybox, and the modules they need."""
import lzma
import pathlib
import re
import shutil
import subprocess

from lab import tools

HERE = pathlib.Path(__file__).resolve().parent
BUILT = ("agent/daemon/fairleadd", "agent/cli/fairlead")
OBJECTS = "bpf/*.bpf.o"
FEATURES = ("fl_directs", "fl_ipv6", "fl_knows_tasks", "fl_reorders", "fl_steers", "fl_vlan_be")  # constants of those
TOOLS = ("busybox", "dash", "ip", "ethtool", "bpftool", "nsenter", "setpriv")  # busybox's own shell would take its own ip
DATA = ("/usr/lib/*/bpf/xdp-dispatcher.o",)  # libxdp loads it
# The kernel asks for the rest by itself, as on a machine.
MODULES = ("virtio_pci", "virtio_net", "e1000e", "veth", "bridge", "sch_ingress", "cls_bpf", "nf_tables", "crc32c_generic",
           "8021q", "bonding", "vxlan")
FOLDERS = ("bin", "dev", "etc", "lib", "proc", "run", "sbin", "sys", "tmp", "usr/bin", "var/lib", "var/run")


class System:
    """Where a guest's programs and libraries come from: this machine. Dictionaries are {path in the guest: file}."""

    def which(self, name):
        return _which(name)

    def flows(self, folder):
        return tools.prepare(folder) / "flows"

    def data(self):
        return {path.relative_to("/"): path for pattern in DATA for path in pathlib.Path("/").glob(pattern.lstrip("/"))}

    def copy_program(self, program, target):
        shutil.copy2(program, target)
        subprocess.run(["strip", target], check=True)

    def libraries(self, program):
        return {library.lstrip("/"): library for library in tools.libraries(program)}


def make(kernel, build, folder, more=(), system=System(), objects=None):
    """Writes folder/initramfs for the unpacked kernel package and returns its path. more: as BUILT; objects: another build."""
    root, image = folder / "root", folder / "initramfs"
    for name in FOLDERS:
        (root / name).mkdir(parents=True)
    programs = [*(build / name for name in (*BUILT, *more)), *map(system.which, TOOLS), system.flows(folder)]
    files = system.data()
    for program in programs:
        system.copy_program(program, root / "bin" / program.name)
        files.update(system.libraries(program))
    for target, path in files.items():
        _copy(path, root / target)
    copy_objects(objects or build, root / "objects")
    for path in (HERE / "guest").iterdir():
        _copy(path, root / ("" if path.name == "init" else "bin") / path.name)
    for name in subprocess.check_output([_which("busybox"), "--list"], text=True).split():
        if not (root / "bin" / name).exists():
            (root / "bin" / name).symlink_to("dash" if name == "sh" else "busybox")
    (root / "sbin/modprobe").symlink_to("/bin/busybox")  # where the kernel looks for it
    _copy_modules(kernel, root)
    with open(image, "wb") as out:  # plain: an interpreted CPU would have to unpack it
        names = "\n".join(str(path.relative_to(root)) for path in sorted(root.rglob("*")))
        subprocess.run([_which("busybox"), "cpio", "-o", "-H", "newc"], cwd=root, input=names.encode(), stdout=out,
                       stderr=subprocess.DEVNULL, check=True)
    shutil.rmtree(root)
    return image


def copy_objects(build, folder):
    """With all features switched on."""
    for path in build.glob(OBJECTS):
        _copy(path, folder / path.name)
        for constant in FEATURES:
            _switch_on(folder / path.name, constant)


def _which(name):
    found = shutil.which(name, path="/usr/sbin:/usr/bin:/sbin:/bin")
    if not found:
        raise FileNotFoundError(f"{name} is not installed")
    return pathlib.Path(found)


def _copy(path, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy2(path, target)


def _switch_on(path, constant):
    """Sets a boolean in a BPF object's .rodata, if the object has it. The verifier skips the code of a false one."""
    listing = subprocess.check_output([_which("readelf"), "--wide", "--sections", "--symbols", path], text=True)
    if symbol := re.search(rf"^ *\d+: ([0-9a-f]+) .* {constant}$", listing, re.MULTILINE):
        section = re.search(r"\] \.rodata +PROGBITS +[0-9a-f]+ ([0-9a-f]+)", listing)
        with open(path, "r+b") as file:
            file.seek(int(section[1], 16) + int(symbol[1], 16))
            file.write(b"\1")


def _copy_modules(kernel, root):
    """MODULES and what they stand on; modules.dep and the aliases are made for these alone."""
    folder, = (kernel / "lib/modules").iterdir()
    _depmod(kernel, folder.name)
    needs = {}
    for line in (folder / "modules.dep").read_text().splitlines():
        path, others = line.split(":")
        needs[pathlib.Path(path).name.split(".")[0].replace("-", "_")] = [path, *others.split()]
    for path in {path for name in MODULES for path in needs.get(name, ())}:
        target = root / "lib/modules" / folder.name / path.removesuffix(".xz")
        _copy(folder / path, target)
        if path.endswith(".xz"):
            target.write_bytes(lzma.decompress(target.read_bytes()))
    for name in ("modules.builtin", "modules.order", "modules.builtin.modinfo"):
        _copy(folder / name, root / "lib/modules" / folder.name / name)
    _depmod(root, folder.name)


def _depmod(root, version):
    subprocess.run([_which("depmod"), "-b", root, version], check=True)
