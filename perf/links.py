#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Sends the connections of `fairlead-bench connections` over veths through real load balancers, each on a host of its own.
The times include the generator and the links, so read them against plain routing.

    generator: all clients and servers --+-- host1: the first balancer
                                         +-- host2: the second, and so on

Other options go to `fairlead-bench connections`.
"""
import argparse
import os
import sys

import needs
from lab import Lab
from lab.host import Host

VIP, PORT = "192.0.2.1", 8000
SERVERS_MAX = 250
START_S = 600  # of a daemon, also in an interpreted guest
RUN_S = 24 * 3600
ROUTE = """set -e
echo 1 > /proc/sys/net/ipv4/ip_forward
echo 0 > /proc/sys/net/ipv4/conf/all/send_redirects
echo 0 > /proc/sys/net/ipv4/conf/eth0/send_redirects
ip neighbour add 10.99.0.254 lladdr 02:00:00:00:00:02 dev eth0
ip route replace default via 10.99.0.254
"""
MASQUERADE = "table ip hide { chain out { type nat hook postrouting priority srcnat; masquerade; }; }\n"
DNAT = """table ip balance {{
    chain in {{ type nat hook prerouting priority dstnat; tcp dport {port} dnat to numgen inc mod {count} map {{ {servers} }}; }}
}}
"""


class Balancer:
    """A host that routes everything back to the generator. Each method makes a load balancer of it."""

    def __init__(self, host: Host, arguments: argparse.Namespace) -> None:
        self.host = host
        self.servers = [f"203.0.113.{number + 1}" for number in range(arguments.servers)]
        self.limits = {"limits": {"flows": arguments.flows}} if arguments.flows else {}
        host.lab.switch.run(f"ip link set {host.name} nomaster", only_net=True)  # the switch would flood the others
        host.run(ROUTE)

    def nftables(self) -> None:
        servers = ", ".join(f"{number} : {server}" for number, server in enumerate(self.servers))
        self.host.run("nft -f -", input=MASQUERADE + DNAT.format(port=PORT, count=len(self.servers), servers=servers))

    def ipvs(self) -> None:
        rules = [f"-A -t {VIP}:{PORT} -s mh -b mh-port", *(f"-a -t {VIP}:{PORT} -r {server} -m" for server in self.servers)]
        self.host.run(f"ip address add {VIP}/32 dev lo && ipvsadm --restore", input="\n".join(rules) + "\n")

    def ipvs_masquerade(self) -> None:
        self.ipvs()
        self.host.run("echo 1 > /proc/sys/net/ipv4/vs/conntrack && nft -f -", input=MASQUERADE)

    def fairlead(self, hook: str) -> None:
        service = {"name": "web", "ports": [{"published": PORT}], "backends": [{"address": server} for server in self.servers]}
        self.host.lab.uplink_arguments = ("--uplink-mode", hook)
        self.host.start_daemon({"vips": [VIP], "services": [service], **self.limits}, timeout=START_S)


# Each one's programs, and its setup.
CONTENDERS = {
    "routing": ((), lambda balancer: None),
    "xdp": (("fairleadd",), lambda balancer: balancer.fairlead("xdp")),
    "tc": (("fairleadd",), lambda balancer: balancer.fairlead("tc")),
    "nftables": (("nft",), Balancer.nftables),
    "ipvs": (("ipvsadm",), Balancer.ipvs),
    "ipvs-masquerade": (("ipvsadm", "nft"), Balancer.ipvs_masquerade),
}


def lack(name: str) -> str:
    if name not in CONTENDERS:
        return f"is none of {', '.join(CONTENDERS)}"
    if name.startswith("ipvs") and not os.path.exists("/proc/net/ip_vs"):
        return "needs IPVS in the kernel: modprobe ip_vs"
    return needs.lack(CONTENDERS[name][0])


def parse_arguments() -> tuple[argparse.Namespace, list[str]]:
    parser = argparse.ArgumentParser(prog="fairlead-bench links", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sides", type=lambda text: text.split(","), default=[], metavar="NAME,...",
                        help=f"of {', '.join(CONTENDERS)} (default: all that this machine has)")
    parser.add_argument("--servers", type=int, default=100, metavar="N", help="behind each balancer (default 100)")
    parser.add_argument("--rate", default="2000", metavar="N", help="connections a second through each (default 2000)")
    parser.add_argument("--flows", type=int, metavar="N", help="Fairlead's limits.flows")
    arguments, options = parser.parse_known_args()
    if not 1 <= arguments.servers <= SERVERS_MAX:
        parser.error(f"--servers {arguments.servers}: give a number from 1 to {SERVERS_MAX}")
    for name in filter(lack, arguments.sides):
        parser.error(f"--sides: {name} {lack(name)}")
    return arguments, options


def available() -> list[str]:
    for name in filter(lack, CONTENDERS):
        print(f"left out: {name} {lack(name)}", flush=True)
    return [name for name in CONTENDERS if not lack(name)]


def main() -> int:
    arguments, options = parse_arguments()
    needs.require("links")
    names = arguments.sides or available()
    command = [needs.ours("fairlead-bench"), "connections", "--rate", arguments.rate, *options]
    with Lab(hosts=len(names), clients=0, watch_loops=False) as lab:
        for name, host in zip(names, lab.hosts):
            _, set_up = CONTENDERS[name]
            set_up(Balancer(host, arguments))
            command += ["--link", f"{name},{host.name},{host.output('cat /sys/class/net/eth0/address').strip()}"]
        done = lab.switch.run(command, timeout=RUN_S, only_net=True, check=False)
    sys.stdout.write(done.stdout)
    sys.stderr.write(done.stderr)
    return done.returncode


if __name__ == "__main__":
    sys.exit(main())
