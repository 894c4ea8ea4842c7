# SPDX-License-Identifier: BSD-2-Clause
"""
What the same work costs in processor time when it is done in several ways, which are measured in turn, round by round.

All of it runs on one processor. What the kernel does there for a packet, softirqs and BPF programs included, it does in
the time of the process that runs, or of this processor's ksoftirqd. So these together are all that the work takes, and
what others do on the machine is not in it. (e2e/machine.py counts the whole machine, in ticks: for seconds of load.)
"""
import json
import os
import pathlib
import re
import statistics
import time
import typing

from e2e.machine import CORES, TICKS, kernel, processor
from e2e.report import quantile

CPU = min(os.sched_getaffinity(0))  # Knot DNS binds its first worker to the first one
SOFTIRQ = 7  # field of a processor's line in /proc/stat

Row = dict[str, typing.Any]
Goals = typing.Mapping[tuple[str, str], float]


def pinned(*command: object) -> list[object]:
    return ["taskset", "-c", CPU, *command]


def _ksoftirqd() -> int:
    for path in pathlib.Path("/proc").glob("[0-9]*/comm"):
        try:
            if path.read_text().strip() == f"ksoftirqd/{CPU}":
                return int(path.parent.name)
        except OSError:
            continue  # it has just ended
    raise RuntimeError(f"no ksoftirqd/{CPU}: other PID namespaces than the machine's own cannot measure")


def _counts_softirqs_apart() -> bool:
    """Such kernels take them out of the processes' time."""
    paths = [pathlib.Path(f"/boot/config-{kernel()}"), pathlib.Path("/proc/config.gz")]
    if paths[0].exists():
        return "CONFIG_IRQ_TIME_ACCOUNTING=y" in paths[0].read_text()
    if paths[1].exists():
        import gzip
        return b"CONFIG_IRQ_TIME_ACCOUNTING=y" in gzip.decompress(paths[1].read_bytes())
    return False


class Meter:
    """seconds(pids): what the kernel and these processes have used so far."""

    def __init__(self) -> None:
        self._ksoftirqd, self._apart = _ksoftirqd(), _counts_softirqs_apart()

    def seconds(self, *pids: int) -> float:
        threads = [thread for pid in (self._ksoftirqd, *pids)
                   for thread in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")]
        used = sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9
        if self._apart:
            line = re.findall(rf"^cpu{CPU} .*$", pathlib.Path("/proc/stat").read_text(), re.M)[0]
            used += int(line.split()[SOFTIRQ]) / TICKS
        return used


class Costs:
    """
    A table: kinds {key: title}, names {key: label}, of which the first is ours; goals {(kind, name): least ratio}: how
    many times as much as ours the other one costs.
    """

    def __init__(self, kinds: dict[str, str], names: dict[str, str], goals: Goals, unit: str) -> None:
        self.kinds, self.names, self.goals, self.unit = kinds, names, goals, unit
        self.rounds: dict[str, dict[str, list[float]]] = {kind: {name: [] for name in names} for kind in kinds}

    def add(self, kind: str, name: str, value: float) -> None:
        self.rounds[kind][name].append(value)

    def rows(self, kind: str) -> typing.Iterator[Row]:
        ours = statistics.median(next(iter(self.rounds[kind].values())))
        for name, values in self.rounds[kind].items():
            median, least = statistics.median(values), self.goals.get((kind, name))
            ratio = median / ours if ours > 0 else None
            yield {"name": name, "title": self.names[name], "median": median, "p10": quantile(values, 0.1), "p90": quantile(values, 0.9),
                   "ratio": ratio, "goal": least, "met": None if least is None or ratio is None else ratio >= least,
                   "rounds": values}

    def print(self, goals: bool = False) -> None:
        for kind, title in self.kinds.items():
            print(f"\n{title + ': ' + self.unit:<58}{'median':>9}{'p10..p90':>18}{'ratio':>8}{'  goal' if goals else ''}")
            for row in self.rows(kind):
                between = f"{row['p10']:.2f}..{row['p90']:.2f}"
                ratio = f"{row['ratio']:.2f}" if row["ratio"] is not None else "-"
                goal = f"  >= {row['goal']:.2f} {'met' if row['met'] else 'MISSED'}" if goals and row["goal"] else ""
                print(f"  {self.names[row['name']]:<56}{row['median']:>9.2f}{between:>18}{ratio:>8}{goal}")

    def json(self) -> Row:
        return {"unit": self.unit, "titles": self.kinds, "kinds": {kind: list(self.rows(kind)) for kind in self.kinds}}


def machine_line() -> str:
    return (f"{time.strftime('%Y-%m-%d')}, Linux {kernel()}, CPU {CPU} of {CORES} x {processor()}; "
            f"load {os.getloadavg()[0]:.1f}")


def write_json(path: pathlib.Path, tables: list[Row]) -> None:
    path.write_text(json.dumps({"date": time.strftime("%Y-%m-%dT%H:%M:%S"), "kernel": kernel(),
                                "processor": processor(), "cores": CORES, "tables": tables}, indent=1))


def in_turn(names: typing.Iterable[str], round_: int) -> list[str]:
    """Each round begins with another one, so that none always follows the same."""
    names = list(names)
    start = round_ % len(names)
    return names[start:] + names[:start]
