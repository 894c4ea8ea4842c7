# SPDX-License-Identifier: BSD-2-Clause
"""The unit tests, which meson lists, in the release build and under the sanitizers."""
import dataclasses
import functools
import pathlib
import re

from . import builds, command
from .choice import is_listed
from .jobs import Job
from .report import Result

LINES = "-Dc_args=-g1"  # reports need lines, not variables
# Only these have more than one thread.
THREADED = ("tables_race", "raft_transport", "raft_transport_trust", "raft_node", "raft_disk", "raft_disk_writer", "spread",
            "replica", "manager", "membership", "dispatcher", "dispatcher_logs", "mesh_apply", "dns_server",
            "director_race", "user_history")
# These ask whether other tests would notice a fault, or how long something takes: minutes under a sanitizer, and no new code.
UNSANITIZED = ("raft_mutants", "tables_room", "scheduler_scale", "orchestrator_scale", "store_scale", "packet")
STATUS = {0: "passed", command.SKIPPED: "skipped"}
SKIPPED_CASE = re.compile(r"^\[  SKIPPED \] (\w+)$", re.MULTILINE)  # cmocka's skip()
PERTURB = {"MALLOC_PERTURB_": "165"}  # glibc fills new and freed memory


@dataclasses.dataclass(frozen=True)
class Variant:
    """A build of the unit tests. options: of meson, for a new folder; only, without: its tests."""
    group: str
    folder: pathlib.Path
    options: tuple
    slower: int
    env: dict
    wrapper: tuple = ()
    only: tuple = ("*",)
    without: tuple = ()

    def chosen(self, tests, choice):
        """Of introspect's list."""
        return [test for test in tests if f"{self.group}/{test['name']}" in choice
                and is_listed(test["name"], self.only) and not is_listed(test["name"], self.without)]


@dataclasses.dataclass(frozen=True)
class Batch:
    """The chosen tests of a Variant, from introspect's list of its folder."""
    variant: Variant
    tests: list

    def targets(self):
        return builds.test_targets(self.variant.folder, self.tests)

    def make(self, wrapper):
        return builds.make(f"build/{self.variant.group}", self.variant.folder, self.targets(), wrapper)

    def jobs(self):
        """A test with a wide limit in meson.build is likely to be long."""
        return [Job(self._name(test), functools.partial(self._run, test), test["timeout"] / 100) for test in self.tests]

    def _name(self, test):
        return f"{self.variant.group}/{test['name']}"

    def _run(self, test):
        variant = self.variant
        outcome = builds.run_one(variant.folder, test, variant.slower, PERTURB | variant.env | test["env"], variant.wrapper)
        yield Result(self._name(test), STATUS.get(outcome.code, "failed"), outcome.seconds, outcome.output)
        for case in dict.fromkeys(SKIPPED_CASE.findall(outcome.output)):
            yield Result(f"{self._name(test)}.{case}", "skipped", 0)


# -Og and -fno-inline, because inlining triples the compiler's time for the tests of the packet path.
ASAN = Variant("asan", builds.ROOT / "build-asan", ("-Db_sanitize=address,undefined", "-Doptimization=g", f"{LINES} -fno-inline -fno-sanitize-recover=all"),
               builds.SANITIZER_SLOWER,
               {"ASAN_OPTIONS": "detect_leaks=1:abort_on_error=0:strict_string_checks=1",
                "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1"}, without=UNSANITIZED)
TSAN = Variant("tsan", builds.ROOT / "build-tsan", ("-Db_sanitize=thread", "-Doptimization=1", LINES), builds.SANITIZER_SLOWER,
               {"TSAN_OPTIONS": f"halt_on_error=1:second_deadlock_stack=1:suppressions={command.ROOT}/tests/runner/tsan.supp"},
               wrapper=("setarch", "-R"),  # gcc's TSan does not know the layout that much address randomization gives
               only=THREADED)


def batches(build, choice, is_once):
    """The release build's Batch, and a list of the sanitizers'. is_once: the first leaves out the tests that ASan runs."""
    everything, sanitized = builds.introspect(build, "tests"), []
    for variant in (ASAN, TSAN):
        if variant.chosen(everything, choice):
            builds.setup(variant.folder, variant.options)
            if tests := variant.chosen(builds.introspect(variant.folder, "tests"), choice):
                sanitized.append(Batch(variant, tests))
    done = {test["name"] for batch in sanitized if batch.variant is ASAN and is_once for test in batch.tests}
    release = Variant("unit", build, (), builds.BUSY_SLOWER, {})
    return Batch(release, [test for test in release.chosen(everything, choice) if test["name"] not in done]), sanitized
