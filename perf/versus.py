#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Compares the time per packet of two builds. Both run a case of `fairlead-bench packet` at once on one CPU, so that
the machine's changes of speed hit both alike. Each start of a program places its tables anew, so the confidence interval is
over several starts. The exit status is 1 if a case has become slower.

    fairlead-bench versus old/perf/fairlead-bench new/perf/fairlead-bench --servers --only fullnat_hot,fullnat_new

Other options go to `fairlead-bench packet`, or with --connections to `fairlead-bench connections`.
"""
import argparse
import contextlib
import json
import math
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
import typing

REPEAT = 1 << 13  # packets in a round: the machine seldom changes its speed within a pair of these
CASE_S = 0.25  # of rounds, for each start
# Student's t for a 95 % interval, by the number of starts that count. A larger number takes the nearest one below it.
STUDENT = {2: 12.71, 3: 4.30, 4: 3.18, 5: 2.78, 6: 2.57, 7: 2.45, 8: 2.36, 10: 2.26, 12: 2.20, 15: 2.14, 30: 2.05}


class Failed(Exception):
    """A build has not measured."""


class Build:
    """One start of a build's `packet --paced` or `connections --paced`."""

    def __init__(self, command: list[str], stack: contextlib.ExitStack) -> None:
        self.command = command
        repeat = ["--repeat", str(REPEAT)] if command[1] == "packet" else []
        self.process = stack.enter_context(subprocess.Popen([*command[:2], *repeat, *command[2:], "--paced"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                            text=True, bufsize=1))

    def answer(self) -> str:
        assert self.process.stdout
        if line := self.process.stdout.readline():
            return line
        raise Failed(f"{' '.join(self.command)}: ended with status {self.process.wait()}")

    def cases(self) -> list[str]:
        return self.answer().split()

    def begin(self, case: str) -> None:
        print(case, file=self.process.stdin)

    def times(self) -> list[float]:
        """Of the case, and of the empty program behind the same driver."""
        return [float(word) for word in self.answer().split()]


def is_paced(program: str) -> bool:
    return "--paced" in subprocess.run([program, "packet", "--help"], capture_output=True, text=True).stderr


Pairs = dict[str, tuple[float, float]]  # each case's net times in the two builds


def log_ratio(pair: tuple[float, float]) -> float:
    return math.log(max(pair[1], 0.1) / max(pair[0], 0.1))  # a tiny net time may not be positive


def side_by_side(commands: list[list[str]], rounds: int) -> Pairs:
    """
    The round with the median ratio counts. Both builds have the same driver, so its time is the mean of theirs:
    two estimates of it would double the noise.
    """
    found: Pairs = {}
    with contextlib.ExitStack() as stack:
        builds = [Build(command, stack) for command in commands]
        first, second = (build.cases() for build in builds)
        for case in [case for case in first if case in second]:
            pairs: list[tuple[float, float]] = []
            end = time.monotonic() + CASE_S
            while len(pairs) < rounds or time.monotonic() < end:
                for build in builds[::-1 if len(pairs) % 2 else 1]:
                    build.begin(case)
                (a, a_empty), (b, b_empty) = (build.times() for build in builds)
                pairs.append((a - (a_empty + b_empty) / 2, b - (a_empty + b_empty) / 2))
            found[case] = sorted(pairs, key=log_ratio)[len(pairs) // 2]
    return found


def in_whole_runs(commands: list[list[str]], rounds: int) -> Pairs:
    """For a build without --paced. It needs far more starts for the same interval."""
    medians = []
    for command in commands:
        with tempfile.NamedTemporaryFile("r") as file:
            if subprocess.run([*command, "--no-memory", "--rounds", str(rounds), "--json", file.name], stdout=subprocess.DEVNULL).returncode:
                raise Failed(f"{' '.join(command)}: failed")
            medians.append({case["name"]: case["net_ns"]["median"] for case in json.load(file)["cases"]})
    return {case: (ns, medians[1][case]) for case, ns in medians[0].items() if case in medians[1]}


class Row(typing.NamedTuple):
    old_ns: float
    new_ns: float
    ratio: float
    low: float
    high: float

    def verdict(self, least: float) -> str:
        if self.low > 1 and self.ratio >= 1 + least:
            return "SLOWER"
        return "faster" if self.high < 1 and self.ratio <= 1 - least else ""


def summarize(starts: list[tuple[float, float]]) -> Row:
    """Of each start's old and new time. A sixth at either end does not count: Tukey and McLaughlin's interval for a trimmed mean."""
    logs = sorted(map(log_ratio, starts))
    cut = len(logs) // 6
    kept = logs[cut:len(logs) - cut]
    mean = statistics.fmean(kept)
    error = statistics.stdev([kept[0]] * cut + kept + [kept[-1]] * cut) * math.sqrt(len(logs)) / len(kept)
    margin = STUDENT[max(count for count in STUDENT if count <= len(kept))] * error
    old, new = (statistics.median(pair[side] for pair in starts) for side in (0, 1))
    return Row(old, new, math.exp(mean), math.exp(mean - margin), math.exp(mean + margin))


def measure(arguments: argparse.Namespace, options: list[str]) -> dict[str, Row]:
    commands = [[program, "connections" if arguments.connections else "packet", *options] for program in (arguments.old, arguments.new)]
    method = side_by_side if is_paced(arguments.old) and is_paced(arguments.new) else in_whole_runs
    if method is in_whole_runs:
        print("One of the builds has no `packet --paced`, so whole runs take turns. Raise --starts.", file=sys.stderr)
    starts: dict[str, list[tuple[float, float]]] = {}
    for number in range(arguments.starts):
        step = -1 if number % 2 else 1
        for case, (a, b) in method(commands[::step], arguments.rounds).items():
            starts.setdefault(case, []).append((b, a) if step < 0 else (a, b))
    return {case: summarize(found) for case, found in starts.items()}


def main() -> int:
    parser = argparse.ArgumentParser(prog="fairlead-bench versus", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", help="a build's fairlead-bench")
    parser.add_argument("new")
    parser.add_argument("--connections", action="store_true", help="compare whole connections")
    parser.add_argument("--starts", type=int, default=24, help="of both programs (default 24, with --connections 4)")
    parser.add_argument("--rounds", type=int, default=3, help="for each start and case, at least (default 3, with --connections 11)")
    parser.add_argument("--least", type=float, default=2.5, metavar="PERCENT", help="smaller changes are none (default 2.5)")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="also write the rows to a file")
    if parser.parse_known_args()[0].connections:  # each start has a long warm-up
        parser.set_defaults(starts=4, rounds=11)
    arguments, options = parser.parse_known_args()
    if arguments.starts < 2 or arguments.rounds < 1:
        parser.error("--starts is at least 2, and --rounds at least 1")
    try:
        rows = measure(arguments, options)
    except (Failed, OSError) as error:
        parser.exit(2, f"{parser.prog}: {error}\n")
    if not rows:
        parser.exit(2, f"{parser.prog}: the two builds have no case in common\n")
    verdicts = {case: row.verdict(arguments.least / 100) for case, row in rows.items()}
    title = "net ns per exchange" if arguments.connections else "net ns per packet"
    print(f"{title:<24} {'old':>8} {'new':>8} {'ratio':>7}  95 % interval")
    for case, row in rows.items():
        print(f"{case:<24} {row.old_ns:>8.1f} {row.new_ns:>8.1f} {row.ratio:>7.3f}  {row.low:.3f}..{row.high:.3f}  {verdicts[case]}".rstrip())
    if arguments.json:
        arguments.json.write_text(json.dumps({case: row._asdict() | {"verdict": verdicts[case]} for case, row in rows.items()}, indent=1))
    return 1 if "SLOWER" in verdicts.values() else 0


if __name__ == "__main__":
    sys.exit(main())
