# SPDX-License-Identifier: BSD-2-Clause
"""A node of the cluster: a machine that can hold tasks and run the daemon."""
import json
import pathlib

from .daemon import Daemon
from .engine import Engine
from .group import Group
from .machine import Machine
from .task import Task
from .tools import BUILD, program

# What a node has and a client does not: cgroups as the machine has them, but without cgroup2 under
# /sys/fs/cgroup where the machine is hybrid (crun 1.8 refuses that), a bpffs, forwarding.
# The configuration of a Fairlead that is installed on the machine is hidden: it may name a real NIC.
SETUP = """
mount -t bpf bpf /sys/fs/bpf
[ ! -d /etc/fairlead ] || mount -t tmpfs -o mode=755 tmpfs /etc/fairlead
mkdir -p /run/fairlead-cgroup2 /run/netns /var/lib/fairlead
mount --bind "{state}" /var/lib/fairlead
{cgroups}
for conf in all default; do
    echo 0 > /proc/sys/net/ipv4/conf/$conf/rp_filter
    echo 0 > /proc/sys/net/ipv4/conf/$conf/send_redirects
done
echo 1 > /proc/sys/net/ipv4/ip_forward
"""


def _cgroup_mounts(group):
    """Mount commands for the machine's own kind of cgroups."""
    v1 = []
    for line in pathlib.Path("/proc/self/mounts").read_text().splitlines():
        _, path, kind, options, *_ = line.split()
        if kind == "cgroup":
            controllers = [word for word in options.split(",") if word not in ("rw", "ro", "relatime")
                           and word not in ("nosuid", "nodev", "noexec", "xattr")
                           and not word.startswith("release_agent")]
            v1.append((pathlib.Path(path).name, ",".join(controllers)))
    if not v1:
        return f"{group.mount('/sys/fs/cgroup')}\nmount --bind /sys/fs/cgroup /run/fairlead-cgroup2"
    lines = ["mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup"]
    for name, controllers in v1:
        lines += [f"mkdir '/sys/fs/cgroup/{name}'",
                  f"mount -t cgroup -o '{controllers}' cgroup '/sys/fs/cgroup/{name}'"]
    return "\n".join([*lines, group.mount("/run/fairlead-cgroup2")])


class Host(Machine):
    """number: 1..N; its tasks live in 10.<number>.0.0/24 behind the gateway 10.<number>.0.1."""

    def __init__(self, lab, number, name, ip):
        self.group = Group(lab.name, name)
        super().__init__(lab, name, ip)
        self.number, self.tasks = number, {}
        self.gateway = f"10.{number}.0.1"
        self.uplink = lab.uplink  # the interface that has its address
        self.daemon = Daemon(self)
        self.engine = Engine(self)
        self._next_task, self._build = 2, BUILD

    def use_build(self, folder):
        """The build of `fairlead` from now on, and of the daemon from its next start."""
        self._build = self.daemon.build = self.engine.build = folder

    def setup(self, extra=""):
        state = self.folder / "state"
        state.mkdir(exist_ok=True)
        return super().setup(SETUP.format(state=state, cgroups=_cgroup_mounts(self.group)) + extra)

    # -- tasks ---------------------------------------------------------------------------------
    def task(self, name, image="nginx", **options):
        """Makes and starts a task; see Task for images and options."""
        task = Task(self, name, f"10.{self.number}.0.{self._next_task}", image, **options)
        self._next_task += 1
        self.tasks[name] = task
        return task

    # -- a cluster's node: see engine.py --------------------------------------------------------
    def docker(self, *words, **options):
        """The unmodified docker command, typed at this host."""
        return self.engine.docker(*words, **options)

    def backends(self, service, state="active"):
        """A service's tasks as this host's data plane has them: [{"address", "node", ...}]."""
        found = json.loads(self.fairlead("backends", "--json"))
        return [backend for backend in found if backend["service"] == service and backend["state"] == state]

    # -- daemon --------------------------------------------------------------------------------
    def start_daemon(self, mesh, args=(), timeout=10):
        """Writes the mesh, starts fairleadd and waits until it is ready."""
        self.daemon.start(mesh, args, timeout)
        return self.daemon

    def reload(self, mesh, timeout=10):
        """Gives the running daemon another mesh and waits until it is applied."""
        self.daemon.reload(mesh, timeout)

    def kill_daemon(self, number=9):
        """Signals the daemon and waits for its end; returns its exit status."""
        return self.daemon.kill(number)

    def fairlead(self, *args, **options):
        """Runs the command line program in the host and returns what it prints."""
        return self.run([program(self._build, "fairlead"), *args], **options).stdout
