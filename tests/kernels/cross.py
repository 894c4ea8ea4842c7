# SPDX-License-Identifier: BSD-2-Clause
"""
Builds for arm64 in a chroot of this Debian release. This machine gets no foreign architecture and no binfmt_misc entry.

    FOLDER/builder    the chroot, with the cross compiler, qemu-user and a ccache
        packages/     the packages; fairlead/ is a copy of the checkout, and fairlead/obj-tests a build with tests
    FOLDER/tools      arm64 programs for a guest, only unpacked
"""
import json
import pathlib
import re
import shlex
import shutil
import subprocess

from lab.tools import ROOT

from . import chroot, root

TRIPLET = "aarch64-linux-gnu"
SOURCES, TESTS = "/packages/fairlead", "obj-tests"
# Besides the Build-Depends of debian/control.
BUILDER = ("build-essential", "crossbuild-essential-arm64", "libc6-dev:arm64", "libstdc++-12-dev:arm64", "ccache", "qemu-user",
           "clang-19", "libcmocka-dev:arm64", "liburcu-dev:arm64")
TOOLS = ("busybox-static", "dash", "iproute2", "ethtool", "bpftool", "util-linux")
ENVIRONMENT = {"PATH": "/usr/lib/ccache:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C.UTF-8",
               "DEBIAN_FRONTEND": "noninteractive", "CCACHE_NOHASHDIR": "1", "CCACHE_DIR": "/root/.cache/ccache"}
ENTER = 'mount --bind "$1" "$1" && mount -t proc proc "$1/proc" && mount --bind -o ro /sys "$1/sys" && exec chroot "$1" sh -ec "$2"'
OFFLINE = ("--net", "sh", "-c", f"ip link set lo up && {ENTER}")


class Builder:
    """The chroot, with the checkout's files as they are now and their build dependencies."""

    def __init__(self, folder):
        self.folder = folder
        self.root = chroot.bootstrap(folder / "builder", "--variant=apt", "--architectures=amd64,arm64", f"--include={','.join(BUILDER)}")
        self.sources = self.root / SOURCES.lstrip("/")
        self.build = self.sources / TESTS
        self._copy_sources()
        if self.run("dpkg-checkbuilddeps -a arm64 -P cross", check=False).returncode:
            self.run("apt-get update && apt-get build-dep -y --no-install-recommends -a arm64 -P cross ./", network=True)

    def _copy_sources(self):
        """With their times, so that ninja builds only what has changed."""
        self.sources.mkdir(parents=True, exist_ok=True)
        subprocess.run(["find", self.sources, "-mindepth", "1", "-maxdepth", "1", "!", "-name", TESTS, "-exec", "rm", "-rf", "{}", "+"],
                       check=True)
        listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True)
        for name in listed.split("\0"):
            if (ROOT / name).is_file():
                (self.sources / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy2(ROOT / name, self.sources / name, follow_symlinks=False)

    def run(self, script, check=True, network=False):
        """Runs a script in the sources. check: it must succeed, and no compiler may warn."""
        done = subprocess.run(["unshare", "--mount", "--pid", "--kill-child", *(("sh", "-c", ENTER) if network else OFFLINE), "enter",
                               self.root, f"cd {SOURCES}; {script}"], env=ENVIRONMENT, text=True, errors="replace",
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        if check and (done.returncode or re.search(r"^\S+:\d+:\d+: warning: ", done.stdout, re.MULTILINE)):
            (self.folder / "log").write_text(done.stdout)
            complaints = re.findall(r"^.*(?:error|ERROR|warning|E): .*$", done.stdout, re.MULTILINE)
            raise OSError("\n".join([f"{script}: failed; all output is in {self.folder / 'log'}", *complaints[:50]]))
        return done

    def make(self, *targets):
        """Builds with the packages' flags, so that both builds share the ccache."""
        if not (self.build / "build.ninja").exists():
            self.run('eval "$(DEB_BUILD_MAINT_OPTIONS=hardening=+all dpkg-architecture -a arm64 -c dpkg-buildflags --export=sh)"; '
                     "/usr/share/meson/debcrossgen --arch arm64 -o ../arm64.ini; "
                     f"meson setup {TESTS} --cross-file ../arm64.ini --cross-file debian/cross-arm64.ini "
                     "--buildtype=plain --prefix=/usr -Dtests=true -Ddpdk=enabled")
        self.run(f"ninja -C {TESTS} -k 0 {shlex.join(targets)}")

    def introspect(self, what):
        return json.loads((self.build / f"meson-info/intro-{what}.json").read_text())


class System(root.System):
    """Where an arm64 guest's programs and libraries come from."""

    def __init__(self, builder):
        self._builder = builder
        self._tools = chroot.bootstrap(builder.folder / "tools", "--variant=extract", "--architectures=arm64", f"--include={','.join(TOOLS)}")

    def which(self, name):
        paths = [self._tools / folder / name for folder in ("usr/sbin", "usr/bin", "sbin", "bin")]
        return next(path for path in paths if path.is_file() and not path.is_symlink())  # a link may lead to this machine's

    def flows(self, folder):
        self._builder.run(f"{TRIPLET}-gcc -O2 -static -D_GNU_SOURCE -o {TESTS}/flows tests/lab/flows.c")
        return self._builder.build / "flows"

    def data(self):
        return {path.relative_to(self._builder.root): path for path in self._builder.root.glob(f"usr/lib/{TRIPLET}/bpf/xdp-dispatcher.o")}

    def copy_program(self, program, target):
        shutil.copy2(program, target)

    def libraries(self, program):
        found, waiting = {}, [program]
        while waiting:
            said = subprocess.check_output(["readelf", "--dynamic", waiting.pop()], text=True)
            for name in re.findall(r"\(NEEDED\).*\[(.*)\]", said):
                target = pathlib.Path("lib") / ("" if name.startswith("ld-") else TRIPLET) / name
                if target not in found:
                    found[target] = self._library(name)
                    waiting.append(found[target])
        return found

    def _library(self, name):
        folders = [self._builder.build / "dataplane/library",
                   *(tree / folder / TRIPLET for tree in (self._builder.root, self._tools) for folder in ("lib", "usr/lib"))]
        return next(folder / name for folder in folders if (folder / name).is_file())
