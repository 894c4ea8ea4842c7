#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Compares Fairlead in XDP and in DPDK, nftables, HAProxy and nginx, in interleaved rounds of `fairlead-bench load`.
Each load balancer has a host of its own, in front of the same two nginx servers. All hosts are namespaces on one switch.

    client --> one of the load balancers --> web1, web2
"""
import argparse
import collections
import json
import pathlib
import statistics
import sys
import typing

import needs
import pages
from contenders import CONTENDERS, START_S, Contender
from cost import in_turn
from e2e import beds, machine, stop
from e2e.report import quantile
from figures import Record, part_of
from lab import CommandError, Lab, wait_for
from lab.servers import Farm

MODES = ("requests", "connections")
SERVERS = ("web1", "web2")
COUNTS = ("answered", "failed", "refused", "tls_failed", "broken", "late", "errors", "malformed", "unasked", "opened", "breaks")
TROUBLES = (RuntimeError, TimeoutError, CommandError)


def load(lab: Lab, target: str, *options: object, seconds: float) -> Record:
    """One round in one mode."""
    path = lab.dir / "load.json"
    done = lab.client.run([needs.ours("fairlead-bench"), "load", target, "--id", "body", "--rounds", 1, "--seconds", seconds,
                           "--json", path, *options], check=False, timeout=seconds + 60)
    stop.check()
    if done.returncode not in (0, 1):
        raise RuntimeError(done.stderr.strip())
    return dict(json.loads(path.read_text())[0])


def merge(rounds: list[Record]) -> Record:
    """A row with the keys of `fairlead-bench load`. Its percentiles are the medians of the rounds' percentiles."""
    def median(values: typing.Iterable[float | None]) -> float | None:
        found = list(values)
        known = [value for value in found if value is not None]
        return statistics.median(known) if len(known) == len(found) else None

    def total(key: str) -> dict[str, int]:
        return dict(sum((collections.Counter(one[key]) for one in rounds), collections.Counter()))
    rates = [one["per_second"] for one in rounds]
    costs = [one["cpu_us"] for one in rounds if one["cpu_us"]]
    latency = {name: median(one["latency_ms"][name] for one in rounds) for name in rounds[0]["latency_ms"]}
    latency["worst"] = max((one["latency_ms"]["worst"] for one in rounds if one["answered"]), default=None)
    return {"per_second": median(rates), "per_second_p10": quantile(rates, 0.1), "per_second_p90": quantile(rates, 0.9),
            "latency_ms": latency, "backends": total("backends"), "statuses": total("statuses"),
            **{key: sum(one[key] for one in rounds) for key in COUNTS},
            **{key: max(one[key] for one in rounds) for key in ("client_busy", "client_waited", "foreign_percent")},
            **{key: rounds[0][key] for key in ("seconds", "connections", "threads")},
            "cpu_us": statistics.median(costs) if costs else None, "rounds": len(rounds), "each_round": rounds}


class Comparison:
    def __init__(self, arguments: argparse.Namespace) -> None:
        self.arguments = arguments
        self.running: dict[str, Contender] = {}
        self.descriptions: dict[str, str] = {}
        self.rounds: dict[tuple[str, str], list[Record]] = collections.defaultdict(list)
        self.missing = {name: lack for name in arguments.only if (lack := needs.lack(CONTENDERS[name].programs))}
        self.broken: dict[str, str] = {}

    def fail(self, name: str, error: Exception) -> None:
        stop.check()
        self.running.pop(name, None)
        self.broken[name] = f"failed: {error}"
        say(f"{CONTENDERS[name].title} {self.broken[name]}")

    def start(self, lab: Lab, names: list[str]) -> None:
        lab.uplink_arguments = ()
        beds.plain_switch(lab)
        farm = Farm(lab)
        servers = [farm.add(name).start(echo=(), lines=()) for name in SERVERS]
        for name, host in zip(names, lab.hosts):
            contender = self.running[name] = CONTENDERS[name](host, servers, self.arguments.dpdk)

            def serves() -> bool:
                row = load(lab, contender.target, "--mode", "connections", "--connections", 2, "--timeout", 1, seconds=0.1)
                return not row["failed"] and set(row["backends"]) == set(SERVERS)
            try:
                contender.start()
                self.descriptions[name] = contender.description()
                with contender.turn():
                    wait_for(serves, START_S / 3, "responses from both servers")
            except TROUBLES as error:
                self.fail(name, error)

    def measure(self, lab: Lab, name: str) -> None:
        contender, arguments = self.running[name], self.arguments
        with contender.turn():
            for mode in MODES:
                with machine.CpuMeter() as cpu:
                    row = load(lab, contender.target, "--mode", mode, "--connections", arguments.connections,
                               "--threads", arguments.threads, seconds=arguments.seconds)
                # The CPU time is the machine's minus that of other programs, which is too coarse if they use much.
                is_known = row["answered"] and cpu.seconds and cpu.foreign_percent < machine.FOREIGN_PERCENT
                self.rounds[name, mode].append(row | {"target": name, "foreign_percent": cpu.foreign_percent,
                                                      "cpu_us": cpu.seconds * 1e6 / row["answered"] if is_known else None})

    def run(self) -> None:
        names = [name for name in self.arguments.only if name not in self.missing]
        with beds.QuietLab(hosts=len(names), clients=1, watch_loops=False) as lab:
            self.start(lab, names)
            for number in range(self.arguments.rounds):
                for name in in_turn(self.running, number) if self.running else ():
                    try:
                        self.measure(lab, name)
                    except TROUBLES as error:
                        self.fail(name, error)
                say(f"round {number + 1} of {self.arguments.rounds}")

    def rows(self, run: Record) -> typing.Iterator[Record]:
        left_out = self.missing | self.broken
        for mode in MODES:
            for name in self.arguments.only:
                figures = {"left_out": left_out[name]} if name in left_out else merge(self.rounds[name, mode])
                yield {"target": name, "mode": mode, "title": CONTENDERS[name].title,
                       "description": self.descriptions.get(name, ""), "run": run, **figures}


def say(line: str) -> None:
    print(f"  {line}", file=sys.stderr, flush=True)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="fairlead-bench balancers", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=7, help="(default 7)")
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement (default 3)")
    parser.add_argument("--connections", type=int, default=50, help="open at once (default 50)")
    parser.add_argument("--threads", type=int, default=1, help="of the client (default 1)")
    parser.add_argument("--only", type=lambda text: list(dict.fromkeys(text.split(","))), default=list(CONTENDERS),
                        help=f"comma-separated, of {','.join(CONTENDERS)} (default: all)")
    parser.add_argument("--dpdk", default="--idle 20", metavar="OPTIONS",
                        help="of the forwarder; --dpdk='--cores 3' gives it a CPU to poll on (default: %(default)s)")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="also write every round's figures as JSON")
    parser.add_argument("--html", type=pathlib.Path, metavar="FILE", help="also write the report as a web page")
    arguments = parser.parse_args()
    if set(arguments.only) - set(CONTENDERS):
        parser.error(f"--only takes {','.join(CONTENDERS)}")
    if arguments.rounds < 1 or not 0.1 <= arguments.seconds <= 3600:
        parser.error("--rounds is at least 1, and --seconds 0.1 to 3600")
    if not 1 <= arguments.threads <= min(arguments.connections, 256) or arguments.connections > 4000:
        parser.error("--connections is 1 to 4000, and --threads 1 to 256 and at most --connections")
    for path in (arguments.json, arguments.html):
        if path and (path.is_dir() or not path.parent.is_dir()):
            parser.error(f"{path} must be a file in a directory that exists")
    return arguments


def main() -> int:
    arguments = parse_arguments()
    needs.require("balancers")
    comparison = Comparison(arguments)
    for name, lack in comparison.missing.items():
        say(f"{CONTENDERS[name].title} is left out; it {lack}")
    if len(comparison.missing) == len(arguments.only):
        sys.exit("fairlead-bench balancers: no load balancer is left to measure")
    stop.catch()
    about, busy = pages.about(), machine.busy_percent()
    with machine.CpuMeter() as cpu:
        comparison.run()
    run = {"busy_before_percent": busy, "foreign_percent": cpu.foreign_percent}
    rows = list(comparison.rows(about | run))
    parts = [part_of("balancers", rows, run)]
    print(pages.text(about, parts))
    if arguments.json:
        arguments.json.write_text(json.dumps(rows, indent=1) + "\n")
    if arguments.html:
        arguments.html.write_text(pages.page(about, parts), encoding="utf-8")
    return 1 if comparison.broken or any(row.get("answered") == 0 for row in rows) else 0


if __name__ == "__main__":
    sys.exit(main())
