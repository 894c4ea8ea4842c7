#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What answering a task's question for a name takes: Fairlead at 127.0.0.11, and name servers on a loopback interface.
Each has a network namespace of its own on one host of the lab, with the asker in it.

The cost of an answer is all that question and answer take, client included, less what the client alone takes to send
such a message over loopback and to take it back. So it does not matter in whose time a server, a BPF program or a
softirq works.
"""
import argparse
import pathlib
import subprocess
import sys
import typing

import needs
from cost import Costs, Meter, in_turn, machine_line, pinned, write_json
from lab import CommandError, Lab, wait_for

NAMES = 100000
QUESTIONS, QUESTIONS_CHEAP = 3200, 64000  # in one measurement: some tenths of a second of CPU
CHEAP = ("self", "fairlead")
AT_ONCE_MAX = 64  # of dns_load.c
NAMESERVERS = {"fairlead": "Fairlead", "dnsmasq": "dnsmasq", "unbound": "unbound", "knot": "Knot DNS"}
PROGRAMS = {"dnsmasq": "dnsmasq", "unbound": "unbound", "knot": "knotd"}
LEGEND = {"Fairlead": "Answers in BPF at 127.0.0.11, without waking a process.",
          "the others": "Name servers with one thread on a loopback interface. Docker's own resolver is not measured."}
KINDS = {"hot": (1, "one name of 100,000, again and again"), "all": (NAMES, "100,000 names at random")}
LEAST = 20

UNBOUND = """server:
    interface: 127.0.0.1
    do-daemonize: no
    username: ""
    chroot: ""
    directory: ""
    pidfile: ""
    use-syslog: no
    num-threads: 1
    local-zone: "bench." static
"""
KNOT = """server:
    rundir: {folder}
    listen: 127.0.0.1@53
    udp-workers: 1
    tcp-workers: 1
    background-workers: 1
database:
    storage: {folder}
zone:
  - domain: bench
    file: {folder}/bench.zone
    zonefile-sync: -1
    journal-content: none
"""
ZONE = "$TTL 0\n@ SOA ns admin 1 3600 600 86400 0\n@ NS ns\nns A 127.0.0.1\n"


def addresses() -> typing.Iterator[tuple[str, str]]:
    """As perf/names.h has them."""
    for number in range(NAMES):
        yield f"n{number:06}", f"10.{number >> 16}.{number >> 8 & 255}.{number & 255}"


def write_names(folder: pathlib.Path) -> None:
    """The names as each server reads them."""
    (folder / "hosts").write_text("".join(f"{address} {name}.bench\n" for name, address in addresses()))
    (folder / "bench.zone").write_text(ZONE + "".join(f"{name} A {address}\n" for name, address in addresses()))
    (folder / "unbound.conf").write_text(
        UNBOUND + "".join(f'    local-data: "{name}.bench. 0 A {address}"\n' for name, address in addresses()))
    (folder / "knot.conf").write_text(KNOT.format(folder=folder))


class Bench:
    def __init__(self, lab: Lab, at_once: int, names: list[str]) -> None:
        self.host, self.meter, self.at_once = lab.host(1), Meter(), at_once
        folder = self.host.folder
        write_names(folder)
        for name in ("self", *names):
            self.host.run(f"ip netns add {name}; ip -n {name} link set lo up")
        options = {"dnsmasq": ["--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--user=root",
                               "--pid-file=", "--listen-address=127.0.0.1", f"--addn-hosts={folder}/hosts"],
                   "unbound": ["-d", "-c", f"{folder}/unbound.conf"], "knot": ["-c", f"{folder}/knot.conf"]}
        self.servers = {"fairlead": self.host.popen(pinned(needs.ours("dns-node"), "/run/netns/fairlead", NAMES),
                                                    stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=self.log("fairlead"))}
        self.servers |= {name: self.serve(name, PROGRAMS[name], *options[name]) for name in names if name in PROGRAMS}
        for name in self.servers:
            self.wait(name)

    def log(self, name: str) -> typing.BinaryIO:
        return open(self.host.folder / f"{name}.log", "wb")  # the server's own from now on

    def serve(self, name: str, *command: object) -> subprocess.Popen[bytes]:
        log = self.log(name)
        return self.host.popen(pinned(*command), net=f"/run/netns/{name}", stdout=log, stderr=log)

    def wait(self, name: str) -> None:
        def answers() -> float | None:
            try:
                return self.ask(name, self.at_once, NAMES)
            except CommandError:
                if self.servers[name].poll() is None:
                    return None
                raise RuntimeError(f"{name} has ended: "
                                   f"{(self.host.folder / f'{name}.log').read_text()[-500:]}") from None
        wait_for(answers, 60, f"{name} answers", every=0.2)

    def ask(self, name: str, questions: int, names: int) -> float:
        """The asker's seconds of CPU."""
        where = {"self": "self", "fairlead": "127.0.0.11"}.get(name, "127.0.0.1")
        port = 0 if name == "self" else 53
        return float(self.host.run(pinned(needs.ours("dns-load"), where, port, questions, names, self.at_once),
                                   net=f"/run/netns/{name}").stdout)

    def measure(self, name: str, names: int) -> float:
        """us of CPU for question and answer, all ends."""
        pids = [self.servers[name].pid] if name in self.servers else []
        questions = QUESTIONS_CHEAP if name in CHEAP else QUESTIONS
        before = self.meter.seconds(*pids)
        client = self.ask(name, questions, names)
        return (client + self.meter.seconds(*pids) - before) * 1e6 / questions

    def round(self, number: int, costs: Costs) -> None:
        for kind, (names, _) in KINDS.items():
            taken = {name: self.measure(name, names) for name in in_turn(["self", *self.servers], number)}
            for name in self.servers:
                costs.add(kind, name, taken[name] - taken["self"])


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="fairlead-bench dns", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--at-once", type=int, default=1, metavar="N",
                        help="questions before the first answer is taken: 1, as programs ask (default); more: as many "
                             f"programs do, up to {AT_ONCE_MAX}")
    parser.add_argument("--goals", action="store_true", help="also print the developers' goals")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="everything that was measured")
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds is at least 1")
    if not 1 <= arguments.at_once <= AT_ONCE_MAX:
        parser.error(f"--at-once is 1 to {AT_ONCE_MAX}")
    return arguments


def main() -> int:
    arguments = parse_arguments()
    needs.require("dns")
    left_out = {NAMESERVERS[name]: lack for name, program in PROGRAMS.items() if (lack := needs.lack([program]))}
    titles = {name: title for name, title in NAMESERVERS.items() if title not in left_out}
    for title, lack in left_out.items():
        print(f"{title} is left out; it {lack}")
    print(f"dns, {machine_line()}; {arguments.rounds} rounds, questions at once: {arguments.at_once}", flush=True)
    goals = {(kind, name): LEAST for kind in KINDS for name in list(NAMESERVERS)[1:]}
    costs = Costs({kind: title for kind, (_, title) in KINDS.items()}, titles, goals, "us of CPU")
    with Lab(hosts=1, clients=0, watch_loops=False) as lab:
        bench = Bench(lab, arguments.at_once, list(titles))
        for number in range(arguments.rounds):
            bench.round(number, costs)
            print(f"  round {number + 1} of {arguments.rounds}", file=sys.stderr, flush=True)
    costs.print(arguments.goals)
    if arguments.json:
        write_json(arguments.json, [{"at_once": arguments.at_once, "left_out": left_out, "legend": LEGEND, **costs.json()}])
    return 0


if __name__ == "__main__":
    sys.exit(main())
