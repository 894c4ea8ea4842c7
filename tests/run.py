#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Runs the tests (tests/all builds first, and then comes here):

    unit    what meson built: tests/unit          asan, tsan  the same under sanitizers
    lint    tests/lint                            clang       clang's warnings on everything
    lab     the lab's own                         fuzz        tests/fuzz, each for 5 s
    uplinks the main ones of e2e on uplinks without XDP
    e2e     tests/e2e: a mesh of namespaces       fault   tests/fault: real members, kill -9 and the like
    kernels the BPF programs on Debian's own kernels, under qemu

FL_LONG=1 adds the slower tests of uplinks, kernels and asan. FL_SEED (default 1) seeds the random tests.
One line per test, the output of those that fail, and last "N passed, N failed, N skipped".
"""
import argparse
import os
import pathlib
import shutil
import signal
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(TESTS))
from kernels import suite  # noqa: E402
from runner import builds, command, fuzz, pytests  # noqa: E402
from runner.ahead import Ahead  # noqa: E402
from runner.report import Report, Result  # noqa: E402

ROOT = TESTS.parent
BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", ROOT / "build")).resolve()
TOTAL_S_MAX = 85 * 60  # a busy machine is no reason to fail
JOBS = 2  # files with labs at once
SCRIPT_S_MAX = 120
WHOLE = "FL_LONG" in os.environ

ASAN = {"ASAN_OPTIONS": "detect_leaks=1:abort_on_error=0:strict_string_checks=1",
        "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1"}
TSAN = {"TSAN_OPTIONS": f"halt_on_error=1:second_deadlock_stack=1:suppressions={TESTS}/runner/tsan.supp"}


def unit(word):
    yield from builds.run_tests("unit", BUILD, word, None, builds.BUSY_SLOWER)


# What has more than one thread: the thread sanitizer has nothing to say of all else.
THREADED = ("tables_race", "raft_transport", "raft_transport_trust", "raft_node", "raft_disk", "raft_disk_writer", "spread",
            "replica", "manager", "membership", "dispatcher", "dispatcher_logs", "mesh_apply", "dns_server",
            "director_race", "user_history")


# What asks whether other tests would notice a fault, or how long something takes: minutes here, and no new code.
LONG = ("raft_mutants", "tables_room", "scheduler_scale", "orchestrator_scale", "store_scale", "packet")
# These spend their time in the verifier and in BPF programs, where no sanitizer looks.
IN_KERNEL = ("programs", "differential", "wire", "answers", "steer", "cards", "overlay_bpf")


def runs_under_asan(name):
    return name not in LONG and (WHOLE or not (name in IN_KERNEL or name.startswith("bpf_")))


SANITIZED = ("-Doptimization=1", "-Dc_args=-g1")  # reports need lines, not variables
BUILDS = {
    "asan": builds.Build(ROOT / "build-asan", ("-Db_sanitize=address,undefined", *SANITIZED), is_wanted=runs_under_asan),
    "tsan": builds.Build(ROOT / "build-tsan", ("-Db_sanitize=thread", *SANITIZED), is_wanted=lambda name: name in THREADED),
}
CLANG = next(filter(shutil.which, ("clang-16", "clang-19", "clang")), None)
if CLANG:
    # Its warnings are what is wanted, and they need no code. The fuzzers are built by it.
    BUILDS["clang"] = builds.Syntax(BUILD / "clang", (BUILD, f"ccache {CLANG}" if shutil.which("ccache") else CLANG))


def sanitizer(group, env):
    """The unit tests once more. Where -k leaves none of them, nothing need be built."""
    def run(word):
        build = BUILDS[group]
        only = [name for name in map(builds.short, builds.test_names(BUILD)) if build.is_wanted(name)]
        if not any(word in f"{group}/{name}" for name in only):
            return
        failure = builds.setup(build)
        if failure:
            yield Result(f"{group}/setup", "failed", failure.seconds, failure.output)
            return
        # gcc's TSan does not know the layout that much address randomization gives.
        wrapper = ("setarch", "-R") if group == "tsan" else ()
        yield from builds.run_tests(group, build.folder, word, env, builds.SANITIZER_SLOWER, wrapper, only)
    return run


def clang(word):
    if word not in "clang/build":
        return
    if CLANG:
        yield builds.make("clang/build", BUILDS["clang"])
    else:
        yield Result("clang/build", "skipped", 0, "no clang")


def lint(word):
    yield from pytests.run_files("lint", (TESTS / "lint").glob("*_test.py"), word)
    for path in sorted((TESTS / "lint").glob("*.sh")):
        if word in f"lint/{path.stem}":
            outcome = command.run([path], SCRIPT_S_MAX)
            status = {0: "passed", command.SKIPPED: "skipped"}.get(outcome.code, "failed")
            yield Result(f"lint/{path.stem}", status, outcome.seconds, outcome.output)


def lab(word):
    yield from pytests.run_files("lab", [TESTS / "lab/selftest.py"], word)


# Where XDP does not run the tc programs do all of it: the main tests once more. tests/lab/lab.py has the names.
# (uplink, file of e2e)
UPLINKS = (*([("tc", "swarm"), ("tc", "access")] if WHOLE else []),
           ("bridge", "published_port"), ("bridge", "edge"), ("tc", "ipv6"))

# These groups share one queue, in this order: the many short files of e2e keep both jobs busy until the end.
LABS = {
    "fault": pytests.largest_first("fault", (TESTS / "fault").glob("*_test.py")),
    "uplinks": [pytests.File(kind, TESTS / f"e2e/{name}_test.py", {"LAB_UPLINK": kind}) for kind, name in UPLINKS],
    "e2e": pytests.largest_first("e2e", (TESTS / "e2e").glob("*_test.py")),
}


def labs(names, word):
    yield from pytests.run_together([file for name in LABS if name in names for file in LABS[name]], word, JOBS)


def kernels(word):
    yield from suite.run(word, BUILD, WHOLE)


def fuzzing(word):
    yield from fuzz.run_targets(word, BUILD)


# What fails soonest and says most comes first.
GROUPS = {
    "unit": unit,
    "lint": lint,
    "kernels": kernels,
    "lab": lab,
    **dict.fromkeys(LABS),
    "asan": sanitizer("asan", ASAN),
    "tsan": sanitizer("tsan", TSAN),
    "clang": clang,
    "fuzz": fuzzing,
}
# Their tests leave a CPU idle for much of the time.
WAITING = ("lint", "kernels", "lab", *LABS)


def parse_arguments():
    parser = argparse.ArgumentParser(prog="tests/all", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("group", nargs="*", help="which kinds of tests; default: all")
    parser.add_argument("-k", metavar="NAME", default="", help="only tests with this in their name")
    arguments = parser.parse_args()
    unknown = [group for group in arguments.group if group not in GROUPS]
    if unknown:
        parser.error(f"unknown group {unknown[0]!r}; there are {', '.join(GROUPS)}")
    return arguments


def run_groups(names, word, report):
    start, ahead = time.monotonic(), None
    later = [BUILDS[name] for name in names if name in BUILDS]
    try:
        for name in names:
            if name in LABS and name != next(other for other in names if other in LABS):
                continue
            if name in WAITING and later and not ahead and not word:
                ahead = Ahead(later)
            if ahead and name in BUILDS:
                ahead.wait(BUILDS[name])
            for result in labs(names, word) if name in LABS else GROUPS[name](word):
                report.add(result)
                if time.monotonic() - start > TOTAL_S_MAX:
                    report.add(Result("time", "failed", time.monotonic() - start,
                                      f"all tests together: more than {TOTAL_S_MAX} s; stopped in {name}"))
                    return
    finally:
        if ahead:
            ahead.stop()


def interrupt(_number, _frame):
    raise KeyboardInterrupt


def main():
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, interrupt)  # the tests' labs are then taken away as after Ctrl-C
    os.environ.setdefault("FL_SEED", "1")  # the verdict depends on the commit, not on the clock; nightly/races draws others
    report = Report()
    try:
        run_groups(arguments.group or list(GROUPS), arguments.k, report)
    except KeyboardInterrupt:
        print("interrupted")
        report.finish()
        return 130
    return report.finish()


if __name__ == "__main__":
    sys.exit(main())
