# SPDX-License-Identifier: BSD-2-Clause
"""The lab's own small programs and the tasks' root file system: built once, shared by all labs."""
import hashlib
import os
import pathlib
import platform
import re
import shutil
import subprocess
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", ROOT / "build")).resolve()
INSTALLED = os.environ.get("FAIRLEAD_INSTALLED")  # the programs' folders, set by an installed fairlead-bench
PROGRAMS = ("hold.c", "udpecho.c", "flows.c", "lineserver.c", "opener.c")
PRELOADED = ("clock.c", "held_threads.c", "late.c", "loop_watch.c", "refuse.c", "stumble.c", "wireguard.c")
LATE = os.environ.get("LAB_LATE") == "1"  # daemons and servers: late.c
NGINX = pathlib.Path("/usr/sbin/nginx")
BUSYBOX = pathlib.Path("/bin/busybox")
FOLDERS = ("bin", "data", "dev", "etc/nginx", "proc", "run", "static", "sys", "tmp", "usr/sbin",
           "var/lib/nginx", "var/log/nginx")


def program(build, name):
    """The path of one of Fairlead's programs in a build directory, or installed. Version 0.1.0 built two in control/."""
    if INSTALLED and build == BUILD:
        paths = [pathlib.Path(folder).resolve() / name for folder in INSTALLED.split(":")]
        return next((path for path in paths if path.exists()), paths[-1])
    if path := {"fairleadd": "daemon/fairleadd", "fairlead": "cli/fairlead"}.get(name):
        return build / ("agent" if (build / "agent" / path).exists() else "control") / path
    return build / ("dataplane/dpdk" if name == "fairlead-dpdk" else "perf") / name


def prepare(fallback):
    """
    Returns the folder that holds the programs (PROGRAMS), what is preloaded and rootfs/. It lies in
    the build folder under a name made from its inputs, or in `fallback` where nothing is built yet.
    """
    if INSTALLED:
        return _prepare_installed(pathlib.Path(fallback) / "tools")
    parent = BUILD if BUILD.is_dir() else pathlib.Path(fallback)
    ready = parent / f"lab-{_fingerprint()}"
    if ready.is_dir():
        return ready
    work = pathlib.Path(tempfile.mkdtemp(prefix="lab-new-", dir=parent))
    try:
        os.chmod(work, 0o755)
        _compile(work)
        _make_rootfs(work / "rootfs", (work / "udpecho", work / "lineserver"))
        _publish(work, ready)
    finally:
        shutil.rmtree(work, ignore_errors=True)
    return ready


def _prepare_installed(folder):
    """Only what the benchmarks need, and without a compiler."""
    _make_rootfs(folder / "rootfs", ())
    for name in ("hold", "flows"):
        (folder / name).symlink_to(program(BUILD, name))
    return folder


def _publish(work, ready):
    try:
        work.rename(ready)  # atomic: another lab sees all of it or nothing
    except OSError:
        if not ready.is_dir():  # else another lab was faster, with the same result
            raise


def _fingerprint():
    digest = hashlib.sha256()
    for path in (HERE / "tools.py", *(HERE / source for source in PROGRAMS + PRELOADED)):
        digest.update(path.read_bytes())
    for path in (NGINX, BUSYBOX):
        status = path.stat()
        digest.update(f"{path} {status.st_size} {status.st_mtime_ns}".encode())
    return digest.hexdigest()[:16]


def _compile(folder):
    common = ["gcc", "-O2", "-s", "-Wall", "-Wextra", "-D_GNU_SOURCE"]
    compilers = [subprocess.Popen([*common, "-static", "-o", folder / source.removesuffix(".c"), HERE / source])
                 for source in PROGRAMS]
    compilers += [subprocess.Popen([*common, "-shared", "-fPIC", "-o", folder / source.replace(".c", ".so"),
                                    HERE / source]) for source in PRELOADED]
    if any([compiler.wait() for compiler in compilers]):
        raise RuntimeError("the lab's programs do not compile")


def _make_rootfs(rootfs, servers):
    """nginx with the libraries it needs, busybox for a shell, the lab's own servers; nothing else."""
    for folder in FOLDERS:
        (rootfs / folder).mkdir(parents=True)
    for path in libraries(NGINX):
        target = rootfs / path.lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(path, target)
    shutil.copy2(NGINX, rootfs / "usr/sbin/nginx")
    for server in servers:
        shutil.copy2(server, rootfs / "bin")
    shutil.copy2(BUSYBOX, rootfs / "bin/busybox")
    for name in subprocess.check_output([BUSYBOX, "--list"], text=True).split():
        link = rootfs / "bin" / name
        if not link.exists():
            link.symlink_to("busybox")
    (rootfs / "etc/passwd").write_text("root:x:0:0:root:/:/bin/sh\nnobody:x:65534:65534:::\n")
    (rootfs / "etc/group").write_text("root:x:0:\nnogroup:x:65534:\n")
    (rootfs / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (rootfs / "etc/resolv.conf").write_text("")
    shutil.copy2("/etc/nginx/mime.types", rootfs / "etc/mime.types")


def libraries(program):
    """
    What it needs, at paths that the loader finds without this machine's ld.so.conf. That may name a GCC's own folder first.
    A script or a static program needs nothing.
    """
    environment = {"PATH": os.defpath, "LD_LIBRARY_PATH": f"/lib/{platform.machine()}-linux-gnu"}
    output = subprocess.run(["ldd", program], env=environment, capture_output=True, text=True, check=False).stdout
    return sorted(set(re.findall(r"(/\S+) \(0x", output)))
