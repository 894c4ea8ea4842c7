# SPDX-License-Identifier: BSD-2-Clause
"""Overlay networks without a control plane: tasks are network namespaces, data planes hear of them from overlay-node."""
import subprocess

from .tools import BUILD, program

LINK = """set -e
ip netns add {name}
ip link add {interface} mtu {mtu} type veth peer name eth0 mtu {mtu} address {mac} netns {name}
ip link set {interface} up
echo 1 > /proc/sys/net/ipv4/conf/{interface}/forwarding
ip -n {name} link set lo up
ip -n {name} link set eth0 up
ip -n {name} address add {address}/24 dev eth0
ip -n {name} route add default via {gateway}
nsenter --net=/run/netns/{name} ethtool -K eth0 gro on
"""


class Member:
    """A task on one overlay network. Its neighbours are on its link, as it sees it: it asks for them by ARP."""

    def __init__(self, host, name, vni, address, mtu=1450, interface=None):
        self.host, self.name, self.vni, self.address = host, name, vni, address
        self.interface = interface or f"veth-{name}"
        self.mac = "02:42:" + ":".join(f"{int(byte):02x}" for byte in address.split("."))
        host.run(LINK.format(name=name, interface=self.interface, mac=self.mac, mtu=mtu, address=address,
                             gateway=address.rsplit(".", 1)[0] + ".254"))

    @property
    def network(self):
        """Its namespace, as this process sees it."""
        return f"/proc/{self.host.spaces.pid}/root/run/netns/{self.name}"

    def run(self, command, **options):
        return self.host.run(command, net=f"/run/netns/{self.name}", **options)

    def popen(self, command, **options):
        return self.host.popen(command, net=f"/run/netns/{self.name}", **options)

    def remove(self):
        self.host.run(f"ip netns delete {self.name}; ip link delete {self.interface} 2>/dev/null || true")


class Plane:
    """A host's data plane."""

    def __init__(self, host, peers, environment=()):
        self.host = host
        with open(host.folder / "overlay-node.log", "ab") as log:
            self._process = host.popen(["env", *environment, program(BUILD, "overlay-node"), "eth0", host.ip, "",
                                        "/run/netns", *peers], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                       stderr=log, text=True, bufsize=1)

    def say(self, *words):
        print(*words, file=self._process.stdin, flush=True)

    def apply(self, members, vips=(), last="apply"):
        """members: all that there are; vips: (vni, address, [members' addresses])"""
        for member in sorted(members, key=lambda one: (one.vni, [int(byte) for byte in one.address.split(".")])):
            here = member.host is self.host
            self.say("here" if here else "there", member.vni, member.address, member.mac,
                     member.interface if here else member.host.ip)
        for vni, address, behind in vips:
            self.say("vip", vni, address, *behind)
        for member in sorted(members, key=lambda one: one.name):
            if member.host is self.host:
                self.say("space", member.name, member.vni, member.address.rsplit(".", 1)[0] + ".0", 24)
        self.say(last)
        answer = self._process.stdout.readline().strip()
        if answer != "applied":
            log = (self.host.folder / "overlay-node.log").read_text()
            raise RuntimeError(f"{self.host.name}: {answer or 'overlay-node has ended'}\n{log}")

    def kill(self):
        self._process.kill()
        self._process.wait(10)
        self._process.stdin.close()
        self._process.stdout.close()
