#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
TCP and UDP between tasks on two hosts, through Fairlead's overlay network and through a model of Docker's: its bridge,
VXLAN device and netfilter rules are set up by hand, and no dockerd runs.

    host1                                    host2
      task 10.0.1.1                            task 10.0.1.2, behind the virtual IP 10.0.1.200
        | eth0                                   | eth0
      (how each does it) -- eth0 ==== eth0 -- (how each does it)
"""
import argparse
import contextlib
import pathlib
import subprocess
import sys
import typing

import needs
from cost import Costs, Goals, Meter, in_turn, machine_line, pinned, write_json
from lab import Lab, wait_for
from lab.overlays import Member, Plane

VNI, PORT, MTU = 4097, 5000, 1450
ADDRESSES, VIP = ("10.0.1.1", "10.0.1.2"), "10.0.1.200"
WIRE_FRAME = 1500

# How often, in one measurement: a tenth of a second of CPU, so that rounds are many.
COUNTS = {"stream": 2000, "ask": 3200, "connect": 800, "udp": 3200}
KINDS = {"stream": "TCP stream, 64 KiB", "ask": "request and reply", "connect": "connection by a virtual IP",
         "udp": "UDP by a virtual IP"}
GOALS = {("stream", "docker"): 1.25, ("ask", "docker"): 1.25, ("connect", "docker"): 1.2, ("udp", "docker"): 1.0}

# What crosses a cable, with checksums by the card as all have them. Virtual uplinks hand on what the other end sends in
# one piece.
CABLES = {"wire": "tso off gso off tx-udp-segmentation off tx-udp_tnl-segmentation off tx-gso-list off gro on "
                  "tx-udp_tnl-csum-segmentation off tx-tcp-accecn-segmentation off",
          "virtual": "gro on"}
CABLE = """set -e
nsenter --net=/proc/{peer}/ns/net ip link delete eth0
ip link delete eth0
ip link add eth0 type veth peer name eth0 netns /proc/{peer}/ns/net
"""
PLUG = "set -e; ethtool -K eth0 {features}; ip address add {ip}/24 dev eth0; ip link set eth0 up"

TASK = """set -e
ip netns add task
ip link add veth-task mtu {mtu} {into} type veth peer name eth0 mtu {mtu} address 02:42:0a:00:01:0{number} netns task
ip -n task link set lo up
ip -n task link set eth0 up
"""
# As dockerd makes a network: a namespace of its own with bridge and tunnel (its device has learning, proxy and misses).
# The peer's entries are those that it would put there when asked.
BRIDGE = """
ip link add vx0 mtu {mtu} type vxlan id {vni} dstport 4789 learning proxy l2miss l3miss
ip link set vx0 netns network
ip -n network link add br0 mtu {mtu} type bridge
ip -n network link set vx0 master br0 up
ip -n network link set veth-task master br0 up
ip -n network link set br0 up
ip -n network address add 10.0.1.25{number}/24 dev br0
ip -n task address add {address}/24 dev eth0
bridge -n network fdb append 02:42:0a:00:01:0{peer} dev vx0 dst {peer_ip} self permanent
ip -n network neighbour replace {peer_address} lladdr 02:42:0a:00:01:0{peer} dev vx0 nud permanent
nsenter --net=/run/netns/task nft -f - <<END
table ip services {{
    chain out {{
        type nat hook output priority -100
        ip daddr {vip} dnat to {server}
    }}
}}
END
"""
NO_BRIDGE_FILTER = """
for file in /proc/sys/net/bridge/bridge-nf-call-*; do
    [ ! -e $file ] || nsenter --net=/run/netns/network sh -c "echo 0 > $file"
done
"""
# Where tasks may leave the node, by Docker and by Fairlead.
WAY_OUT = """
nft -f - <<END
table ip way_out {{
    chain out {{
        type nat hook postrouting priority srcnat
        ip saddr 172.18.0.0/16 masquerade
    }}
}}
END
"""
ROUTES = """
ip address add 169.254.1.1/32 dev veth-task
ip link set veth-task up
ip route add {address} dev veth-task
ip route add {peer_address} via {peer_ip}
ip -n task address add {address}/32 dev eth0
ip -n task route add 169.254.1.1 dev eth0
ip -n task route add default via 169.254.1.1
"""


class Task(typing.NamedTuple):
    host: typing.Any
    name: str


Tasks = list[typing.Any]  # each has a host and a name


class Bed:
    """Two hosts joined by a cable, and a task on each."""
    virtual_ip = VIP

    def __init__(self, lab: Lab, cable: str) -> None:
        self.lab = lab
        one, two = lab.hosts
        one.run(CABLE.format(peer=two.spaces.pid), only_net=True)
        for host in lab.hosts:
            host.run(PLUG.format(features=CABLES[cable], ip=host.ip))
        self.client, self.server = self.join()
        self.process = self.start(self.server, "serve", ADDRESSES[1], PORT)
        wait_for(lambda: f":{PORT:04X} " in self.run(self.server, "cat", "/proc/net/tcp"), 10, "the server listens")
        self.echo = self.start(self.server, "echo", ADDRESSES[1], PORT)
        wait_for(lambda: f":{PORT:04X} " in self.run(self.server, "cat", "/proc/net/udp"), 10, "the UDP server is bound")

    def join(self) -> Tasks:
        """Makes the tasks and the way between them."""
        raise NotImplementedError

    def by_hand(self, script: str, into: str = "") -> Tasks:
        for number, (host, other) in enumerate(zip(self.lab.hosts, reversed(self.lab.hosts)), 1):
            host.run((TASK + script).format(
                number=number, peer=3 - number, peer_ip=other.ip, address=ADDRESSES[number - 1],
                peer_address=ADDRESSES[2 - number], server=ADDRESSES[1], vip=VIP, vni=VNI, mtu=MTU, into=into))
        return [Task(host, "task") for host in self.lab.hosts]

    @staticmethod
    def run(task: typing.Any, *command: str) -> str:
        return str(task.host.run(command, net=f"/run/netns/{task.name}").stdout)

    @staticmethod
    def start(task: typing.Any, *words: object) -> subprocess.Popen[bytes]:
        return task.host.popen(pinned(needs.ours("tcp-load"), *words), net=f"/run/netns/{task.name}")

    def received(self) -> tuple[int, int]:
        """(bytes, packets) at the server's task"""
        words = self.run(self.server, "grep", "eth0:", "/proc/net/dev").split()
        return int(words[1]), int(words[2])

    def measure(self, meter: Meter, kind: str) -> tuple[float, float]:
        """(us of CPU for each, bytes per packet as the server's task got them)"""
        where = self.virtual_ip if kind in ("connect", "udp") else ADDRESSES[1]
        server = self.echo if kind == "udp" else self.process
        before, (size, packets) = meter.seconds(server.pid), self.received()
        client = self.run(self.client, *map(str, pinned(needs.ours("tcp-load"), kind, where, PORT, COUNTS[kind])))
        used, (more, count) = meter.seconds(server.pid) - before, self.received()
        return (used + float(client)) * 1e6 / COUNTS[kind], (more - size) / (count - packets)


class Fairlead(Bed):
    """At tc alone, as the data plane chooses for virtual uplinks: for XDP a veth copies frames, as no card does."""

    def join(self) -> Tasks:
        members = [Member(host, "task", VNI, address, MTU) for host, address in zip(self.lab.hosts, ADDRESSES)]
        self.planes = [Plane(host, [other.ip], ("OVERLAY_TC=1",))
                       for host, other in zip(self.lab.hosts, reversed(self.lab.hosts))]
        for plane in self.planes:
            plane.host.run(WAY_OUT.format())
            plane.apply(members, vips=[(VNI, VIP, [ADDRESSES[1]])])
        return members


class Docker(Bed):
    more = WAY_OUT

    def join(self) -> Tasks:
        for host in self.lab.hosts:
            host.run("ip netns add network")
        return self.by_hand(BRIDGE + self.more, "netns network")


class Bare(Docker):
    more = NO_BRIDGE_FILTER


class Routed(Bed):
    virtual_ip = ADDRESSES[1]

    def join(self) -> Tasks:
        return self.by_hand(ROUTES)


BEDS = {"fairlead": (Fairlead, "Fairlead"),
        "docker": (Docker, "model of Docker: bridge, vxlan, DNAT"),
        "bare": (Bare, "the model without netfilter on bridge and host"),
        "routed": (Routed, "routed: no tunnel, no virtual IP")}
LEGEND = {BEDS[name][1]: words for name, words in {
    "fairlead": "Fairlead's data plane in tc, without its control plane.",
    "docker": "A model, not Docker itself: the bridge, VXLAN device and br_netfilter that dockerd sets up, built by hand. "
              "nftables DNAT stands in for IPVS.",
    "bare": "The same model without br_netfilter and masquerading: a lower bound for that design.",
    "routed": "A baseline without an overlay network."}.items()}


def compare(cable: str, kinds: list[str], rounds: int) -> tuple[Costs, dict[str, float]]:
    """(costs, {name: bytes per packet of a stream})"""
    names = {name: label for name, (_, label) in BEDS.items()}
    goals: Goals = GOALS if cable == "wire" else {}
    costs, meter = Costs({kind: KINDS[kind] for kind in kinds}, names, goals, "us of CPU"), Meter()
    sizes: dict[str, float] = {}
    with contextlib.ExitStack() as labs:
        beds = {name: kind(labs.enter_context(Lab(hosts=2, clients=0, watch_loops=False)), cable)
                for name, (kind, _) in BEDS.items()}
        for round_ in range(-1, rounds):  # the first one warms up
            for kind in kinds:
                for name in in_turn(beds, round_):
                    cost, size = beds[name].measure(meter, kind)
                    if round_ >= 0:
                        costs.add(kind, name, cost)
                    if kind == "stream":
                        sizes[name] = size
            print(f"  {cable}: round {round_ + 1} of {rounds}", file=sys.stderr, flush=True)
    return costs, sizes


def main() -> int:
    parser = argparse.ArgumentParser(prog="fairlead-bench overlay", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=21)
    parser.add_argument("--goals", action="store_true", help="also print the developers' goals")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="everything that was measured")
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds is at least 1")
    needs.require("overlay")
    print(f"overlay, {machine_line()}; {arguments.rounds} rounds", flush=True)
    costs, _ = compare("wire", list(KINDS), arguments.rounds)
    print("\n== frames of MTU size between the hosts")
    costs.print(arguments.goals)
    virtual, sizes = compare("virtual", ["stream"], arguments.rounds)
    print("\n== virtual uplinks")
    virtual.print(arguments.goals)
    ours, least = sizes["fairlead"], 10 * WIRE_FRAME
    print(f"\nbytes per packet, as the task gets the stream: {ours:.0f} (model of Docker {sizes['docker']:.0f})"
          + (f"  >= {least} {'met' if ours >= least else 'MISSED'}" if arguments.goals else ""))
    if arguments.json:
        write_json(arguments.json, [{"links": "wire", "legend": LEGEND, **costs.json()},
                                    {"links": "virtual", **virtual.json(), "packet_bytes": sizes}])
    return 0


if __name__ == "__main__":
    sys.exit(main())
