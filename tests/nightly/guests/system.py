# SPDX-License-Identifier: BSD-2-Clause
"""
Fairlead's Debian packages, and the root file system of the guests that install them. Both are cached below the build folder.

A guest has no route to Debian's archive, and an interpreted CPU needs minutes to unpack libraries. So apt installs the
packages' Depends, crun and nftables here, beforehand, and nothing else: no other Recommends and no -dev package. A dependency that debian/control
lacks is missing on the guest too.
"""
import contextlib
import dataclasses
import fcntl
import hashlib
import os
import pathlib
import re
import shutil
import subprocess

from kernels import archive

SOURCES = pathlib.Path(__file__).resolve().parents[3]
BASE = ("systemd-sysv", "udev", "dbus", "systemd-resolved", "apparmor", "linux-image-amd64", "qemu-guest-agent", "iproute2",
        "iputils-ping", "kmod", "procps", "curl",
        "busybox", "ethtool", "jq")  # docs/namespaces.md asks for these
# A small initramfs, because an interpreted CPU has to unpack it.
INITRAMFS = """mkdir -p "$1/etc/initramfs-tools/conf.d"
printf 'MODULES=list\\nCOMPRESS=gzip\\n' > "$1/etc/initramfs-tools/conf.d/small"
printf 'virtio_pci\\nvirtio_blk\\next4\\n' > "$1/etc/initramfs-tools/modules"
"""
# Runs in a mount namespace of its own. $1: the root; $2: what to install, in the syntax of Depends.
SATISFY = """mount -t proc proc "$1/proc"
mount --bind /dev "$1/dev"
mount -t tmpfs tmpfs "$1/run"
mkdir -p "$1/run/systemd/resolve"
cp /etc/resolv.conf "$1/run/systemd/resolve/stub-resolv.conf"
mount --bind /etc/hosts "$1/etc/hosts"
mount --bind /etc/apt/apt.conf.d "$1/etc/apt/apt.conf.d"
printf '#!/bin/sh\\nexit 101\\n' > "$1/usr/sbin/policy-rc.d"
chmod +x "$1/usr/sbin/policy-rc.d"
chroot "$1" apt-get -qq -o Acquire::Languages=none update
chroot "$1" apt-get -qq -o Dpkg::Options::=--force-unsafe-io satisfy --no-install-recommends "$2"
chroot "$1" apt-get clean
rm -r "$1/usr/sbin/policy-rc.d" "$1"/var/lib/apt/lists/*
"""
PRIVATE_MOUNTS = ("unshare", "--mount", "--propagation", "private")
DISK_GIB = 4


@dataclasses.dataclass(frozen=True)
class System:
    """A Debian that has never been started, and the .deb files whose dependencies it has."""
    folder: pathlib.Path  # disk, kernel, initrd
    debs: tuple[pathlib.Path, ...]


def build_packages(cache):
    """The folder with the .deb files of the last commit."""
    commit = subprocess.check_output(["git", "-C", SOURCES, "rev-parse", "--short=12", "HEAD"], text=True).strip()

    def build(work):
        subprocess.run([SOURCES / "packaging/release", work], check=True)
    return _cached(cache / f"packages-{commit}", build, lock=cache / "packages.lock")


def deb(folder, name):
    """The .deb file of the package `name` in a folder."""
    found = sorted(folder.glob(f"{name}_*.deb"))
    if len(found) != 1:
        raise OSError(f"{folder} has {len(found)} files {name}_*.deb; exactly one is needed")
    return found[0]


def field(path, name):
    return subprocess.check_output(["dpkg-deb", "--field", path, name], text=True).strip()


def next_version(path, folder):
    """A copy of a package in `folder`, under the same file name, which apt takes for a newer version."""
    tree, version = folder / "tree", field(path, "Version")
    subprocess.run(["dpkg-deb", "--raw-extract", path, tree], check=True)
    control = tree / "DEBIAN/control"
    control.write_text(re.sub(rf"(?m)(^Version: |fairlead\S* \(= ){re.escape(version)}", rf"\g<1>{version}+next", control.read_text()))
    subprocess.run(["dpkg-deb", "-Zgzip", "-z1", "--build", tree, folder / path.name], check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(tree)


def make_system(cache, debs, more=()):
    """A System for these .deb files. more: further packages from Debian, which a page of the manual asks for."""
    ours = {field(path, "Package") for path in debs}
    wanted = {*more, "crun", "nftables", *(relation.strip() for path in debs for relation in field(path, "Depends").split(","))}
    depends = ", ".join(sorted(relation for relation in wanted if relation and relation.split()[0] not in ours))
    base = make_base(cache)

    def make(work):
        root = work / "root"
        subprocess.run(["cp", "-a", base / "root", root], check=True)
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        subprocess.run([*PRIVATE_MOUNTS, "sh", "-ec", SATISFY, "-", root, depends], check=True, stdout=subprocess.DEVNULL,
                       env={**os.environ, "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"})
        subprocess.run(["systemctl", f"--root={root}", "enable", "systemd-networkd"], check=True, stderr=subprocess.DEVNULL)
        for number in (1, 2, 3):
            (root / f"etc/systemd/network/10-card{number}.network").write_text(
                f"[Match]\nMACAddress={mac(number)}\nType=ether\nKind=!*\n\n[Network]\nAddress=10.99.0.{number}/24\n")
        (root / "etc/hostname").unlink(missing_ok=True)
        (root / "etc/machine-id").write_text("")
        shutil.copy(root / "vmlinuz", work / "kernel")
        shutil.copy(root / "initrd.img", work / "initrd")
        subprocess.run(["mke2fs", "-q", "-t", "ext4", "-d", root, work / "disk", f"{DISK_GIB}G"], check=True, stdout=subprocess.DEVNULL)
        shutil.rmtree(root)
    return System(_cached(cache / f"system-{_digest(base.name, depends)}", make), tuple(debs))


def make_base(cache):
    def make(work):
        release, sources = archive.sources()
        subprocess.run([*PRIVATE_MOUNTS, "mmdebstrap", "--quiet", "--variant=minbase", "--mode=root",
                        '--aptopt=Acquire::Languages "none"', f"--include={','.join(BASE)}",
                        f"--essential-hook={'; '.join(INITRAMFS.splitlines())}", release, work / "root", "-"],
                       input=sources, text=True, check=True)
    return _cached(cache / f"base-{_digest(*BASE, INITRAMFS)}", make)


def mac(number, card=0):
    """The address of a guest's NIC. The first NIC of guest N gets 10.99.0.N; the system configures no other."""
    return f"52:54:00:00:{card:02x}:{number:02x}"


def _digest(*texts):
    return hashlib.sha256("\n".join(texts).encode()).hexdigest()[:12]


def _cached(ready, make, lock=None):
    """The folder `ready`, which make(folder) fills once. Several runs may share a cache."""
    if ready.is_dir():
        return ready
    ready.parent.mkdir(parents=True, exist_ok=True)
    with contextlib.closing(open(lock or f"{ready}.lock", "wb")) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        if not ready.is_dir():
            work = pathlib.Path(f"{ready}.new")
            shutil.rmtree(work, ignore_errors=True)
            work.mkdir()
            make(work)
            work.rename(ready)
    return ready
