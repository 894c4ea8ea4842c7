#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Runs the benchmarks one after the other. Writes each one's JSON into a directory, and one report as report.html, report.txt
and report.json. `fairlead-bench compare` compares two such directories. The exit status is 1 if a benchmark failed or could
not run.
"""
import argparse
import json
import os
import pathlib
import subprocess
import sys

import needs
import pages
from e2e import machine
from figures import SUITES, Part, part_of


def command_of(name: str) -> list[object]:
    return [sys.executable, needs.HERE / "end_to_end.py"] if name == "paths" else [needs.ours("fairlead-bench"), name]


def run(name: str, command: list[object], out: pathlib.Path) -> Part:
    """Shows the benchmark's output as it comes, and keeps it for the report."""
    print(f"\n== {name}", flush=True)
    path, lines, busy = out / f"{name}.json", [], machine.busy_percent()
    with machine.CpuMeter() as cpu, subprocess.Popen([*map(str, command), "--json", path], stdout=subprocess.PIPE,
                                                     stderr=subprocess.STDOUT, text=True, errors="replace") as process:
        for line in process.stdout or ():
            print(line, end="", flush=True)
            lines.append(line)
    try:
        found = json.loads(path.read_text())
    except (OSError, ValueError):
        found = None
    part = part_of(name, found, {"busy_before_percent": busy, "foreign_percent": cpu.foreign_percent})
    part.output = "".join(lines)
    if process.returncode or not part.figures:
        last = f" Its last line: {lines[-1].strip()}" if lines and not part.figures else ""
        part.failure = f"Failed with exit status {process.returncode}.{last}"
    return part


def left_out(name: str, lack: str) -> Part:
    part = part_of(name, None, {})
    part.failure = f"Left out; it {lack}"
    return part


def main() -> int:
    parser = argparse.ArgumentParser(prog="fairlead-bench all", description=__doc__)
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path("bench"), help="the directory (default: bench)")
    parser.add_argument("--rounds", type=int, help="of each benchmark (default: its own)")
    parser.add_argument("--only", default=",".join(SUITES), help="comma-separated (default: %(default)s)")
    arguments = parser.parse_args()
    if unknown := set(arguments.only.split(",")) - set(SUITES):
        parser.error(f"--only: unknown: {', '.join(sorted(unknown))}")
    if arguments.rounds is not None and arguments.rounds < 1:
        parser.error("--rounds is at least 1")
    if os.geteuid():
        sys.exit("fairlead-bench all: must be root")
    lacks = {name: needs.lack(needs.COMMANDS[name]) for name in SUITES if name in arguments.only.split(",")}
    try:
        arguments.out.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        parser.error(f"--out {arguments.out}: {error.strerror}")
    for name, lack in lacks.items():
        (arguments.out / f"{name}.json").unlink(missing_ok=True)  # an earlier run's figures must not pass for this one's
        if lack:
            print(f"{name} is left out; it {lack}", flush=True)
    about, rounds = pages.about(), ["--rounds", arguments.rounds] if arguments.rounds else []
    parts = [left_out(name, lack) if lack else run(name, [*command_of(name), *rounds], arguments.out) for name, lack in lacks.items()]
    for suffix, form in (("html", pages.page), ("txt", pages.text), ("json", pages.as_json)):
        (arguments.out / f"report.{suffix}").write_text(form(about, parts) + "\n", encoding="utf-8")
    failed = [part.name for part in parts if part.failure]
    print(f"\n{arguments.out / 'report.html'}" + (f"; failed or left out: {', '.join(failed)}" if failed else ""))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
