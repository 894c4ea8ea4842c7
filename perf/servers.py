#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Fairlead's fullnat, nftables and HAProxy in front of two ordinary servers, in turn. Each has a lab of its own.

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
from lab.servers import Farm, Server, service

# What wrk does not report, because TCP repairs it. Each costs a connection a second.
KERNEL_TROUBLES = ("TcpExtTCPSynRetrans", "TcpExtListenDrops", "TcpExtPAWSActive")


class ServerBed(beds.Bed):
    hosts = 1

    def start_backend(self, number: int) -> Server:
        if number == 1:
            self.farm = Farm(self.lab)
        server: Server = self.farm.add(f"web{number}").start(echo=(), lines=())
        server.popen([sys.executable, beds.HERE / "bulk.py", "serve", beds.BULK, server.name])
        beds.wait_for(lambda: f":{beds.BULK:04X} " in server.output("cat /proc/net/tcp"), 20, "bulk.py listens", every=0.05)
        return server

    def places(self) -> dict[str, object]:
        return {"entry": self.entry.ip, "published": beds.PUBLISHED, "web": beds.WEB, "bulk": beds.BULK,
                "a": self.tasks[0].ip, "b": self.tasks[1].ip}

    def troubles(self) -> dict[str, int]:
        found = {machine.name: machine.snmp() for machine in (self.client, self.entry, *self.tasks)}
        return {f"{machine} {name}": counts[name] for machine, counts in found.items()
                for name in KERNEL_TROUBLES if counts.get(name)}


class Fairlead(ServerBed):
    mode = "xdp"

    def build(self) -> None:
        self.lab.uplink_arguments = ("--uplink-mode", self.mode)
        self.entry.start_daemon({"services": [
            service(name, published, target, self.tasks, scheduler="rr")
            for name, published, target in (("web", beds.PUBLISHED, beds.WEB), ("bulk", beds.BULK, beds.BULK))]}, timeout=60)

    def troubles(self) -> dict[str, int]:
        reasons = json.loads(self.entry.fairlead("counters", "--json"))
        return super().troubles() | {name: count for name, count in reasons.items()
                                     if count and name.startswith(("drop_", "server_reset", "servers_full"))}


class FairleadTc(Fairlead):
    mode = "tc"


class Nftables(ServerBed):
    def build(self) -> None:
        self.entry.run("cd /proc/sys/net/ipv4; echo 1 > ip_forward; echo 0 | tee conf/*/send_redirects")
        self.entry.run(["nft", "-f", "-"], input=beds.NFT.format(**self.places(), out="eth0"))

    def troubles(self) -> dict[str, int]:
        names, *cpus = map(str.split, self.entry.output("cat /proc/net/stat/nf_conntrack").splitlines())
        counts = {name: sum(int(cpu[names.index(name)], 16) for cpu in cpus) for name in ("insert_failed", "drop", "early_drop")}
        return super().troubles() | {f"conntrack {name}": count for name, count in counts.items() if count}


class Haproxy(ServerBed):
    threads = 1

    def build(self) -> None:
        beds.start_haproxy(self.entry, self.places(), self.threads)


class HaproxyThreads(Haproxy):
    threads = len(os.sched_getaffinity(0))


CONTENDERS = {
    "fairlead": (Fairlead, "fairlead fullnat"),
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
    parser.add_argument("--only", default="fairlead,nftables,haproxy", help=f"of {','.join(CONTENDERS)} (default: %(default)s)")
    parser.add_argument("--kinds", default="new,keepalive,download", help=f"of {','.join(report.KINDS)} (default: %(default)s)")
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


def main() -> int:
    arguments = parse_arguments()
    needs.require("servers")
    print(end_to_end.heading("ordinary servers"))
    stop.catch()
    run = end_to_end.Run(arguments, arguments.links, {name: CONTENDERS[name] for name in arguments.only})
    try:
        run.build()
        if run.beds:
            run.rounds()
            run.print()
        troubles = {name: bed.troubles() for name, bed in run.beds.items()}
    finally:
        run.close()
    print("\ndrops and retransmitted SYNs, in all rounds")
    for name, counts in troubles.items():
        print(f"  {CONTENDERS[name][1]:<28}", ", ".join(f"{what} {count}" for what, count in counts.items()) or "none")
    if arguments.json:
        end_to_end.write_json(arguments.json, [{**run.json(), "troubles": troubles}])
    return 1 if run.wrong or any(run.results.failed(name, kind) for name in run.beds for kind in arguments.kinds) else 0


if __name__ == "__main__":
    sys.exit(main())
