# SPDX-License-Identifier: BSD-2-Clause
"""Types the shell blocks of a page into the lab's machines, unchanged and in their order."""
import re

from . import dockercli, manual
from .lab import Lab
from .servers import Farm
from .tools import BUILD
from .waiting import wait_for

PATIENCE_S = 60
PROGRAMS = ("agent/daemon/fairleadd", "agent/cli/fairlead", "agent/balancer/fairlead-balancer")


class Reader:
    """Follows one page in a lab. Leaving the context fails if a block for the lab was not run."""

    def __init__(self, page, hosts, **options):
        self.left = [block for block in manual.blocks(page) if block.machines]
        self.variables = {}
        self.new_lab(hosts, **options)

    def new_lab(self, hosts, servers=0, **options):
        if hasattr(self, "lab"):
            self.lab.close()
        self.lab = Lab(hosts=hosts, clients=1, **options)
        self.farm = Farm(self.lab)
        self.machines = {machine.name: machine for machine in [*self.lab.hosts, self.lab.client, self.lab.router] if machine}
        for name in (f"server{number + 1}" for number in range(servers)):
            self.machines[name] = self.add_server(name)
        for machine in self.machines.values():
            self.furnish(machine)

    def add_server(self, name):
        return self.farm.add(name).start(echo=(), lines=())

    def furnish(self, machine):
        """The pages write scripts to /usr/local/bin and files to /etc/fairlead. Both are the machine's own."""
        programs = " ".join(map(str, [dockercli.program(), *(BUILD / name for name in PROGRAMS)]))
        machine.run(f"set -e; mount -t tmpfs tmpfs /usr/local/bin; ln -s {programs} /usr/local/bin; rm -rf /etc/fairlead")

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.lab.close()
        if not kind and self.left:
            raise AssertionError(f"not run: {', '.join(map(str, self.left))}")

    def run(self, heading, count=1):
        """Runs the next blocks, which must stand under this heading. Returns the output of the last."""
        for _ in range(count):
            block = self.left.pop(0)
            assert block.heading == heading, f'the next block is {block}, not one of "{heading}"'
            output = "".join(self.shell(self.machines[name], block.text, block) for name in block.machines)
        return output

    def shell(self, machine, text, source):
        """The output goes to a file, because a daemon that the block starts would keep a pipe open."""
        since = len(self.log(machine))
        environment = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(machine.folder), **self.variables}
        with open(machine.folder / "terminal", "a") as terminal:
            done = machine.run(["bash", "-e", "-o", "pipefail", "-c", text], check=False, timeout=2 * PATIENCE_S,
                               stdout=terminal, stderr=terminal, env=environment, cwd=machine.folder)
        output = self.log(machine)[since:]
        assert done.returncode == 0, f"{source} on {machine.name}: exit {done.returncode}\n{output}"
        return output

    @staticmethod
    def log(machine):
        path = machine.folder / "terminal"
        path.touch()
        return path.read_text(errors="replace")

    def wait_ready(self):
        for host in self.lab.hosts:
            wait_for(lambda host=host: re.search(r" ready$", self.log(host), re.MULTILINE), PATIENCE_S, f"{host.name} is ready")

    def reload(self, heading):
        """Runs a block that edits the mesh file, and waits until its nodes have applied the file."""
        hosts = [self.machines[name] for name in self.left[0].machines]
        before = {host: self.log(host).count("applied") for host in hosts}
        self.run(heading)
        wait_for(lambda: all(self.log(host).count("applied") > before[host] for host in hosts), PATIENCE_S, "the reload")

    def backends_at(self, address):
        """The answers to 100 connections. They miss a backend that has a quarter of the ring once in 10^12 runs."""
        return set(self.lab.client.curl(f"http://{address}:8000/?[1-100]", "-H", "Connection: close").split())

    def servers_at(self, place):
        """The pairs of a server and the client's address as it sees it, in 100 connections."""
        text = self.lab.client.curl(f"http://{place}/whoami?[1-100]", "-H", "Connection: close", check=False)
        return set(re.findall(r"^(\S+) ([\d.]+):", text, re.MULTILINE))

    def create_cluster(self, heading):
        self.variables["TOKEN"] = re.search(r"SWMTKN-\S+", self.run(heading))[0]
        self.run(heading)

    def wait_served(self, host, text):
        wait_for(lambda: text in self.lab.client.curl(f"http://{host.ip}:8000/", check=False, timeout=3), PATIENCE_S,
                 f"{host.name} answers with {text}")
