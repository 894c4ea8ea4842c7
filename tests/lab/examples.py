# SPDX-License-Identifier: BSD-2-Clause
"""
Follows the README of a folder in examples/, as a user would who has copied that folder to each machine.

    with Example("web-proxy-protocol", hosts=3, servers=2, routed=True) as example:
        example.form_cluster()
        example.run("Set up the servers")

The servers begin with no program running. Each machine has `systemctl` (systemctl.py), with the units of the installed
packages and of fairlead-balancer. Its /etc, /run, /usr/local/bin and the folders in PRIVATE and /var/lib are its own.
"""
import dataclasses
import json
import re
import shlex
import shutil

from . import manual
from .members import START_S, make_members
from .reader import PATIENCE_S, Reader
from .tools import BUILD, ROOT
from .waiting import wait_for

EXAMPLES = ROOT / "examples"
MACHINE = re.compile(r"\b(?:(?:host|client|server)\d|router)\b")
APPLY = re.compile(r"fairlead apply -f (\S+)")
PRIVATE = ("/var/log", "/var/spool", "/var/www", "/srv", "/dev/shm")
# The folders keep their subfolders, which the packages' programs expect, and lose the real machine's files.
# The checkout and the build may lie in one of them, so they are mounted again from descriptors.
MAKE_PRIVATE = f"""set -e
exec 8< {shlex.quote(str(ROOT))} 9< {shlex.quote(str(BUILD))}
for place in {" ".join(PRIVATE)}; do
    [ -d $place ] || continue
    folders=$(find $place -type d -printf 'install -d -m %m -o %U -g %G "%p"\\n')
    mount -t tmpfs tmpfs $place
    eval "$folders"
done
mount --no-canonicalize --rbind /proc/self/fd/8 {shlex.quote(str(ROOT))}
mount --no-canonicalize --rbind /proc/self/fd/9 {shlex.quote(str(BUILD))}"""


class Step(manual.Block):
    """A block of an example, which may also run on the router."""

    @property
    def machines(self):
        first = self.text.partition("\n")[0]
        return MACHINE.findall(first) if first.startswith("# on ") else []


def steps(page):
    """The page's shell blocks. Each must say where it runs, and no block may hide in another language."""
    blocks = [Step(*dataclasses.astuple(block)) for block in manual.blocks(page)]
    stray = [str(block) for block in blocks if block.language not in manual.LANGUAGES or (block.language == "sh" and not block.machines)]
    assert not stray, f"no test can type: {', '.join(stray)}"
    return [block for block in blocks if block.language == "sh"]


class Example(Reader):
    """Leaving the context fails if a shell block of the README was not typed."""

    def __init__(self, name, hosts, **options):
        self.folder = EXAMPLES / name
        page = f"examples/{name}/README.md"
        super().__init__(page, hosts, **options)
        self.left = steps(page)

    def add_server(self, name):
        return self.farm.add(name)

    def furnish(self, machine):
        super().furnish(machine)
        shutil.copytree(self.folder, machine.folder, dirs_exist_ok=True)
        machine.run(MAKE_PRIVATE)
        machine.run(["ln", "-s", ROOT / "tests/lab/systemctl.py", "/usr/local/bin/systemctl"])
        unit = (BUILD / "agent/static/fairlead-balancer.service").read_text()
        machine.run("cat > /etc/systemd/system/fairlead-balancer.service", input=re.sub(r"=/\S+/(?=fairlead-balancer)", "=", unit))

    def power_on(self, host):
        """After lab.power_off. The host has lost its /etc, so the test installs the example's files again."""
        self.lab.power_on(host)
        self.furnish(host)

    def form_cluster(self):
        """README.md's nodes: all are managers."""
        make_members(self.lab, managers=len(self.lab.hosts))
        for host in self.lab.hosts:
            host.daemon.start()
        for host in self.lab.hosts:
            wait_for(host.daemon.is_ready, START_S, f"{host.name} is ready")

    def use_static_mode(self):
        """Changes the steps as examples/README.md says: a start for the first apply, reloads for later ones, and the small program."""
        start, reload = (block for block in steps("examples/README.md") if block.heading == "In static mode")
        first, *later = (number for number, block in enumerate(self.left) if APPLY.search(block.text))
        self.left[first] = dataclasses.replace(self.left[first], text=start.text)
        for number in later:
            text = APPLY.sub(reload.text.replace(" mesh.json", r" \1"), self.left[number].text)
            self.left[number] = dataclasses.replace(self.left[number], text=text)
        for host in self.lab.hosts:
            host.run("ln -sf fairlead-balancer /usr/local/bin/fairlead")

    def holder(self, hosts=None):
        """The one that holds the announced addresses, once there is one."""
        holder, = wait_for(lambda: [host for host in hosts or self.lab.hosts if " holder " in host.fairlead("addresses")], PATIENCE_S,
                           "a holder")
        return holder

    def wait_copied(self, client):
        """Until each node has the flow of this ADDRESS:PORT."""
        for host in self.lab.hosts:
            wait_for(lambda host=host: f"{client} " in host.fairlead("flows"), PATIENCE_S, f"{host.name} has the flow of {client}")

    def wait_states(self, service, states, hosts=None):
        """Until each node has these states for the service's servers, in the order of their addresses."""
        def found(host):
            rows = json.loads(host.fairlead("backends", "--json"))
            return [row["state"] for row in sorted(rows, key=lambda row: row["address"]) if row["service"] == service]
        for host in hosts or self.lab.hosts:
            wait_for(lambda host=host: found(host) == states, PATIENCE_S, f"the servers of {service} are {states} on {host.name}")
