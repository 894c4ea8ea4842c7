# SPDX-License-Identifier: BSD-2-Clause
"""The programs that each benchmark needs, and their Debian packages. Importing it makes the lab importable."""
import os
import pathlib
import shutil
import sys
import typing

HERE = pathlib.Path(__file__).resolve().parent
if not (HERE / "lab").is_dir():  # a source tree
    sys.path.insert(1, str(HERE.parent / "tests"))
from lab.tools import BUILD, BUSYBOX, INSTALLED, NGINX, program  # noqa: E402

os.environ["PATH"] = os.environ.get("PATH", os.defpath) + ":/usr/sbin:/sbin"  # su leaves them out

STREAM = "/usr/lib/nginx/modules/ngx_stream_module.so"
OURS = {"fairleadd": "fairlead", "fairlead": "fairlead", "fairlead-dpdk": "fairlead-dpdk"}
PACKAGES = {"ip": "iproute2", "ethtool": "ethtool", "nsenter": "util-linux", "pgrep": "procps", "nft": "nftables", "crun": "crun",
            "wrk": "wrk", "haproxy": "haproxy", "dnsmasq": "dnsmasq-base", "unbound": "unbound", "ipvsadm": "ipvsadm", "knotd": "knot",
            str(NGINX): "nginx-light", STREAM: "libnginx-mod-stream", str(BUSYBOX): "busybox-static", **OURS}
LAB = ("ip", "ethtool", "nsenter", str(NGINX), str(BUSYBOX))
DAEMON = ("fairleadd", "fairlead")
# balancers, dns and links leave out each contender whose own programs are missing.
COMMANDS = {"packet": (), "balancers": LAB, "dns": LAB, "links": LAB, "overlay": (*LAB, "nft"),
            "servers": (*LAB, *DAEMON, "wrk", "nft", "haproxy"), "paths": (*LAB, *DAEMON, "wrk", "nft", "haproxy", "crun"),
            "cluster": (*LAB, *DAEMON, "nft", "crun", "pgrep")}


def ours(name: str) -> pathlib.Path:
    """The path of one of Fairlead's programs: installed, or in the build directory."""
    return pathlib.Path(program(BUILD, name))


def _exists(name: str) -> bool:
    if name in OURS:
        return ours(name).exists()
    return os.path.exists(name) if name.startswith("/") else bool(shutil.which(name))


def lack(names: typing.Iterable[str]) -> str:
    """The missing programs and the cure; "" if none is missing."""
    missing = [name for name in names if not _exists(name)]
    packages = dict.fromkeys(PACKAGES[name] for name in missing if INSTALLED or name not in OURS)
    cures = [f"apt-get install {' '.join(packages)}"] if packages else []
    cures += [f"build Fairlead in {BUILD}"] if not INSTALLED and OURS.keys() & missing else []
    return f"needs {', '.join(map(os.path.basename, missing))}: {'; '.join(cures)}" if missing else ""


def require(command: str) -> None:
    """Exits before anything starts if the command cannot run."""
    if problem := lack(COMMANDS[command]) or ("must be root" if os.geteuid() else ""):
        sys.exit(f"fairlead-bench {command}: {problem}")
