#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Fairlead's fullnat, nftables and HAProxy in front of two ordinary servers, in turn. Each has a lab of its own.
A baseline without a load balancer shows the processor time that each adds.

    client1 --> host1: the load balancer --> web1, web2: nginx. One switch joins them all.
"""
import argparse
import json
import os
import pathlib
import sys

import end_to_end
import needs
from e2e import beds, report, stop
from lab.machine import Machine
from lab.servers import VIP, Farm, Server, service

# What wrk does not report, because TCP repairs it. Each costs a connection a second.
KERNEL_TROUBLES = ("TcpExtTCPSynRetrans", "TcpExtListenDrops", "TcpExtPAWSActive")
SINK = 9001  # the servers count and drop its datagrams before their network stack
NFT_SINK = f"""table netdev sink {{
    chain count {{ type filter hook ingress device "eth0" priority 0; udp dport {SINK} counter drop; }}
}}
"""
NFT_PACKETS = "add rule ip balance in ip daddr {entry} udp dport {sink} dnat to numgen inc mod 2 map {{ 0 : {a}, 1 : {b} }}\n"
LOST_MAX = 0.01  # of the small packets
BASELINE = "direct"


class ServerBed(beds.Bed):
    hosts = 1
    kinds: tuple[str, ...] = (*beds.Bed.kinds, "packets")
    unfit: dict[str, str] = {}  # links or kinds of load that it cannot run with, and why

    def start_backend(self, number: int) -> Server:
        if number == 1:
            self.farm = Farm(self.lab)
        server: Server = self.farm.add(f"web{number}").start(echo=(), lines=())
        server.popen([sys.executable, beds.HERE / "bulk.py", "serve", beds.BULK, server.name])
        beds.wait_for(lambda: f":{beds.BULK:04X} " in server.output("cat /proc/net/tcp"), 20, "bulk.py listens", every=0.05)
        server.run(["nft", "-f", "-"], input=NFT_SINK)
        return server

    def destinations(self) -> list[Machine]:
        return [self.entry]

    def sunk(self) -> int:
        return sum(int(server.output("nft list chain netdev sink count").split("packets")[1].split()[0]) for server in self.tasks)

    def send_packets(self, seconds: int) -> dict[str, object]:
        targets = [f"{json.loads(machine.output('ip -json link show eth0'))[0]['address']}={machine.ip}" for machine in self.destinations()]
        before = self.sunk()
        done = json.loads(self.client.output([sys.executable, beds.HERE / "packets.py", seconds, self.client.ip, SINK, *targets],
                                             timeout=seconds + 30))
        arrived = self.sunk() - before
        lost = done["sent"] - arrived
        return {"value": arrived / done["seconds"], "requests": arrived, "failed": lost if lost > LOST_MAX * done["sent"] else 0}

    def places(self) -> dict[str, object]:
        return {"entry": self.entry.ip, "published": beds.PUBLISHED, "web": beds.WEB, "bulk": beds.BULK,
                "a": self.tasks[0].ip, "b": self.tasks[1].ip}

    def troubles(self) -> dict[str, int]:
        found = {machine.name: machine.snmp() for machine in (self.client, self.entry, *self.tasks)}
        return {f"{machine} {name}": counts[name] for machine, counts in found.items()
                for name in KERNEL_TROUBLES if counts.get(name)}


class Direct(ServerBed):
    """Both servers have one address, and the client has a multipath route to it."""

    def build(self) -> None:
        self.address, self.web_port = VIP, beds.WEB
        for server in self.tasks:
            server.prepare("dr")
        self.farm.route(self.tasks)

    def destinations(self) -> list[Machine]:
        return list(self.tasks)


class Fairlead(ServerBed):
    arguments: tuple[str, ...] = ()

    def build(self) -> None:
        self.lab.uplink_arguments = self.arguments
        ports = (("web", beds.PUBLISHED, beds.WEB, "tcp"), ("bulk", beds.BULK, beds.BULK, "tcp"), ("sink", SINK, SINK, "udp"))
        self.entry.start_daemon({"services": [service(name, published, target, self.tasks, (protocol,), scheduler="rr")
                                              for name, published, target, protocol in ports]}, timeout=60)

    def troubles(self) -> dict[str, int]:
        reasons = json.loads(self.entry.fairlead("counters", "--json"))
        return super().troubles() | {name: count for name, count in reasons.items()
                                     if count and name.startswith(("drop_", "server_reset", "servers_full"))}


class FairleadTc(Fairlead):
    arguments = ("--uplink-mode", "tc")


class FairleadXdp(Fairlead):
    arguments = ("--uplink-mode", "xdp")
    unfit = {"offloads": "XDP cannot complete the checksums that such veths leave open"}


class Nftables(ServerBed):
    def build(self) -> None:
        self.entry.run("cd /proc/sys/net/ipv4; echo 1 > ip_forward; echo 0 | tee conf/*/send_redirects")
        self.entry.run(["nft", "-f", "-"], input=beds.NFT.format(**self.places(), out="eth0") + NFT_PACKETS.format(**self.places(), sink=SINK))

    def troubles(self) -> dict[str, int]:
        names, *cpus = map(str.split, self.entry.output("cat /proc/net/stat/nf_conntrack").splitlines())
        counts = {name: sum(int(cpu[names.index(name)], 16) for cpu in cpus) for name in ("insert_failed", "drop", "early_drop")}
        return super().troubles() | {f"conntrack {name}": count for name, count in counts.items() if count}


class Haproxy(ServerBed):
    threads = 1
    kinds = beds.Bed.kinds
    unfit = {"packets": "a proxy forwards no packets"}

    def build(self) -> None:
        beds.start_haproxy(self.entry, self.places(), self.threads)


class HaproxyThreads(Haproxy):
    threads = len(os.sched_getaffinity(0))


CONTENDERS: dict[str, tuple[type[ServerBed], str]] = {
    BASELINE: (Direct, "no load balancer"),
    "fairlead": (Fairlead, "fairlead fullnat"),
    "fairlead-xdp": (FairleadXdp, "fairlead fullnat, XDP"),
    "fairlead-tc": (FairleadTc, "fairlead fullnat, tc"),
    "nftables": (Nftables, "nftables DNAT, masquerade"),
    "haproxy": (Haproxy, "HAProxy, TCP, one thread"),
    "haproxy-all": (HaproxyThreads, "HAProxy, TCP, all CPUs"),
}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="fairlead-bench servers", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement (default 2)")
    parser.add_argument("--patience", type=float, default=1,
                        help="seconds to wait for a quiet machine before each measurement (default 1)")
    parser.add_argument("--only", default="direct,fairlead,nftables,haproxy", help=f"of {','.join(CONTENDERS)} (default: %(default)s)")
    parser.add_argument("--kinds", default="new,keepalive,download,packets", help=f"of {','.join(report.KINDS)} (default: %(default)s)")
    parser.add_argument("--links", default="wire", choices=("wire", "offloads"))
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="everything that was measured")
    arguments = parser.parse_args()
    for name, allowed in (("only", CONTENDERS.keys()), ("kinds", report.KINDS.keys())):
        setattr(arguments, name, getattr(arguments, name).split(","))
        if set(getattr(arguments, name)) - allowed:
            parser.error(f"--{name}: not one of {', '.join(allowed)}")
    if arguments.rounds < 1 or arguments.seconds < 1:
        parser.error("--rounds and --seconds are at least 1")
    return arguments


def choose(arguments: argparse.Namespace) -> dict[str, tuple[type[ServerBed], str]]:
    """Says which contenders cannot run in this setting."""
    chosen = {name: CONTENDERS[name] for name in arguments.only}
    for bed, title in chosen.values():
        for setting in bed.unfit.keys() & {arguments.links, *arguments.kinds}:
            print(f"left out with {setting}: {title}: {bed.unfit[setting]}")
    return {name: contender for name, contender in chosen.items() if arguments.links not in contender[0].unfit}


def added_costs(results: report.Results) -> dict[str, dict[str, dict[str, float]]]:
    return {name: {kind: report.spread(added) for kind in report.KINDS if (added := results.added(name, BASELINE, kind))}
            for name in results.labels if name != BASELINE}


def print_added(results: report.Results) -> None:
    costs = added_costs(results)
    for kind, (title, _, _, unit) in report.KINDS.items():
        rows = [(results.labels[name], found[kind]) for name, found in costs.items() if kind in found]
        if rows:
            print(f"\nadded processor time, {title}: {unit}, median (p10..p90)")
        for label, cost in rows:
            print(f"  {label:<28} {cost['median']:8.2f} ({cost['p10']:.2f}..{cost['p90']:.2f})")


def main() -> int:
    arguments = parse_arguments()
    needs.require("servers")
    print(end_to_end.heading("ordinary servers"))
    stop.catch()
    run = end_to_end.Run(arguments, arguments.links, choose(arguments))
    try:
        run.build()
        if run.beds:
            run.rounds()
            run.print()
            print_added(run.results)
        troubles = {name: bed.troubles() for name, bed in run.beds.items()}
    finally:
        run.close()
    print("\ndrops and retransmitted SYNs, in all rounds")
    for name, counts in troubles.items():
        print(f"  {CONTENDERS[name][1]:<28}", ", ".join(f"{what} {count}" for what, count in counts.items()) or "none")
    if arguments.json:
        end_to_end.write_json(arguments.json, [{**run.json(), "troubles": troubles, "added_cpu_us": added_costs(run.results)}])
    return 1 if run.wrong or any(run.results.failed(name, kind) for name in run.beds for kind in arguments.kinds) else 0


if __name__ == "__main__":
    sys.exit(main())
