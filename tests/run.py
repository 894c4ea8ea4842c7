#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Builds and runs the tests (tests/all installs and configures first, and then comes here). The groups:

    unit    tests/unit, in the release build      asan, tsan  the same under sanitizers
    lint    tests/lint                            clang       clang's warnings on everything
    lab     the lab's own                         fuzz        tests/fuzz, each for 5 s
    uplinks the main ones of e2e on uplinks without XDP
    e2e     tests/e2e: a mesh of namespaces       fault   tests/fault: real members, kill -9 and the like
    fresh   tests/fresh: a build with only the listed packages, and the BPF programs of a second clang
    kernels the BPF programs on Debian's own kernels, under qemu

"quick" in place of the groups checks only the files that differ from the upstream branch.

A run leaves out the tests in tests/runner/night.py, and runs each unit test in one build only. FL_LONG=1 and -k leave
out nothing. FL_SEED (default 1) seeds the random tests.
One line per test, the output of those that fail, the seconds by group, and last "N passed, N failed, N skipped".
"""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import shutil
import signal
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(TESTS))
from kernels import suite  # noqa: E402
from lab import dockercli  # noqa: E402
from runner import builds, command, fresh, fuzz, jobs, night, pytests, quick, syntax, units  # noqa: E402
from runner.choice import Choice, is_listed  # noqa: E402
from runner.report import Report, Result  # noqa: E402
from runner.timings import Timings  # noqa: E402

BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", TESTS.parent / "build")).resolve()
GROUPS = ("unit", "lint", "fresh", "kernels", "lab", "fault", "uplinks", "e2e", "asan", "tsan", "clang", "fuzz")
TOTAL_S_MAX = (240 if command.LONG else 85) * 60  # a busy machine is no reason to fail
LABS_AT_ONCE = 3  # two leave a third of two CPUs idle; with more, the daemons' own timeouts would have to stretch
UNITS_AT_ONCE = os.cpu_count() + 1  # many of them wait
# Where XDP does not run the tc programs do all of it: files of e2e once more. tests/lab/lab.py has the uplinks' names.
UPLINKS = {"tc": ("swarm", "access", "ipv6"), "bridge": ("published_port", "edge")}


def parse_arguments():
    parser = argparse.ArgumentParser(prog="tests/all", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("group", nargs="*", help="which kinds of tests, or quick; default: all")
    parser.add_argument("-k", metavar="NAME", default="", help="only tests with this in their name")
    arguments = parser.parse_args()
    unknown = [group for group in arguments.group if group not in GROUPS]
    if unknown and arguments.group != ["quick"]:
        parser.error(f"unknown group {unknown[0]!r}; there are {', '.join(GROUPS)}, or quick alone")
    return arguments


def choose(groups, word):
    """The Choice, and the parts of the build that may stay out of date. A group of the night also runs if it is named."""
    sources = builds.test_sources(BUILD)
    if groups == ["quick"]:
        os.environ["FL_LINT_SINCE"] = base = quick.base()
        changed = quick.changed_files(base)
        return dataclasses.replace(quick.choice(changed, sources), word=word), quick.unbuilt(changed)
    without = () if command.LONG or word else tuple(entry for entry in night.entries(sources) if entry not in groups)
    return Choice(tuple(groups or GROUPS), without, word), ()


def lab_jobs(choice):
    found = [*suite.jobs(choice, BUILD), *fresh.jobs(choice), *pytests.jobs("lab", [TESTS / "lab/selftest.py"], choice)]
    for group in ("lint", "fault", "e2e"):
        found += pytests.jobs(group, (TESTS / group).glob("*_test.py"), choice)
    for kind, names in UPLINKS.items():
        found += pytests.jobs(f"uplinks/{kind}", [TESTS / f"e2e/{name}_test.py" for name in names], choice, {"LAB_UPLINK": kind})
    return found


def run(groups, word, timings):
    """Yields the Results. The sanitizers' builds fill the time that the labs leave, so the unit tests come last."""
    choice, unbuilt = choose(groups, word)
    if not shutil.which("docker"):  # some tests take the machine's own client, which is often newer
        os.environ["PATH"] += f":{dockercli.program().parent}"
    release, sanitized = units.batches(BUILD, choice, is_once=not (command.LONG or word))
    targets = [file for file in builds.lab_targets(BUILD) if not is_listed(file, unbuilt)]
    yield (made := builds.make("build/release", BUILD, targets + suite.programs(choice) + release.targets()))
    if made.status == "failed":
        return
    with concurrent.futures.ThreadPoolExecutor(1) as builder, command.stopping():
        compiled = [builder.submit(batch.make, () if groups or word else builds.LOW_PRIORITY) for batch in sanitized]
        # The release build's unit tests take the places that the last labs leave.
        first = jobs.longest_first(lab_jobs(choice), timings) + jobs.longest_first(release.jobs(), timings)
        yield from jobs.run_together(first, LABS_AT_ONCE)
        ready = []
        for batch, future in zip(sanitized, compiled):
            yield (made := future.result())
            ready += batch.jobs() if made.status == "built" else []
        yield from jobs.run_together(jobs.longest_first(ready, timings), UNITS_AT_ONCE)
    if "clang/build" in choice:
        yield syntax.check("clang/build", BUILD)
    yield from fuzz.run_targets(choice, BUILD)


def interrupt(_number, _frame):
    raise KeyboardInterrupt


def main():
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, interrupt)  # the tests' labs are then taken away as after Ctrl-C
    os.environ.setdefault("FL_SEED", "1")  # the verdict depends on the commit, not on the clock; nightly/races draws others
    report, timings, start = Report(), Timings(BUILD), time.monotonic()
    try:
        with contextlib.closing(run(arguments.group, arguments.k, timings)) as results:
            for result in results:
                report.add(result)
                if time.monotonic() - start > TOTAL_S_MAX:
                    report.add(Result("time", "failed", 0, f"all tests together: more than {TOTAL_S_MAX} s"))
                    break
    except KeyboardInterrupt:
        report.add(Result("interrupted", "failed", 0))
    except SystemExit as problem:  # of command.must
        report.add(Result("build/setup", "failed", 0, str(problem)))
    timings.save(report.results)
    report.print_groups(time.monotonic() - start)
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
