# SPDX-License-Identifier: BSD-2-Clause
"""Meson's build folders, and the unit tests that meson runs."""
import dataclasses
import json
import os
import pathlib
import shutil
import typing

from . import command
from .report import Result

ROOT = pathlib.Path(command.ROOT)
CONFIGURE = ROOT / "tests/lab/configure"
SETUP_S_MAX, BUILD_S_MAX, TESTS_S_MAX = 120, 1200, 900
TESTS_AT_ONCE = os.cpu_count() + 1  # many of them wait
BUSY_SLOWER, SANITIZER_SLOWER = 3, 6  # times the limits in meson.build
STATUS = {"OK": "passed", "EXPECTEDFAIL": "passed", "SKIP": "skipped"}  # all else: failed


@dataclasses.dataclass(frozen=True)
class Build:
    """A folder beside the main one. is_wanted: of a test's name; None: all that there is to build."""
    folder: pathlib.Path
    options: tuple
    env: dict = None
    is_wanted: typing.Callable = None

    def setup_command(self):
        return [CONFIGURE, self.folder, "-Dwerror=true", *self.options]


@dataclasses.dataclass(frozen=True)
class Syntax(Build):
    """Another compiler's warnings about a finished build. options: that build's folder, and the compiler."""

    def setup_command(self):
        return [ROOT / "tests/runner/syntax.py", self.options[0], self.folder, self.options[1]]


def setup(build):
    """Makes a build folder, or switches the tests on in an existing one. None, or the Outcome of a failure."""
    is_new = not (build.folder / "build.ninja").exists()
    outcome = command.run(build.setup_command(), SETUP_S_MAX, build.env)
    if outcome.ok:
        return None
    if is_new:
        shutil.rmtree(build.folder, ignore_errors=True)  # half a folder would be taken for a whole one
    return outcome


def introspect(folder, what):
    """Meson's list of "tests" or of "targets"."""
    return json.loads(command.must(["meson", "introspect", folder, f"--{what}"], SETUP_S_MAX))


def run_one(folder, test, slower, env):
    """Runs a test of introspect's list as meson would, with more in its environment."""
    settings = [f"{name}={value}" for name, value in env.items()]
    return command.run([ROOT / "tests/runner/own-network", "env", "-C", test["workdir"] or folder, *settings, *test["cmd"]],
                       test["timeout"] * slower, test["env"])


def test_targets(build):
    """Files that the wanted tests need; none: all."""
    if not build.is_wanted:
        return []
    tests, targets = introspect(build.folder, "tests"), introspect(build.folder, "targets")
    needed = {target for test in tests if build.is_wanted(test["name"]) for target in test["depends"]}
    return [os.path.relpath(file, build.folder) for target in targets if target["id"] in needed for file in target["filename"]]


def test_names(folder):
    """Meson's tests, as it lists them: "project:suite / name"."""
    outcome = command.run(["meson", "test", "-C", folder, "--list", "--no-rebuild"], SETUP_S_MAX)
    lines = outcome.output.splitlines() if outcome.ok else []
    return [line for line in lines if line and not line.startswith(("ninja:", "No ", "Entering", "WARN"))]


def short(name):
    return name.rsplit(" / ", 1)[-1]


def run_tests(group, folder, word, env=None, slower=1, wrapper=(), only=None):
    """Runs meson's tests (those of `only`, with word in GROUP/NAME) and yields a Result for each."""
    names = [short(name) for name in test_names(folder)]
    names = [name for name in names if not only or name in only]
    names = [name for name in names if word in f"{group}/{name}"]
    if not names:
        return
    for log in (folder / "meson-logs").glob("run*.json"):
        log.unlink()
    outcome = command.run([*wrapper, "meson", "test", "-C", folder, "--print-errorlogs", "--logbase", "run",
                           "--timeout-multiplier", slower, "--num-processes", TESTS_AT_ONCE, *names],
                          BUILD_S_MAX + TESTS_S_MAX, env)
    count = 0
    for result in _read_logs(group, folder):
        count += 1
        yield result
    if count < len(names):
        yield Result(f"{group}/meson", "failed", outcome.seconds, outcome.output)


def _read_logs(group, folder):
    for log in (folder / "meson-logs").glob("run*.json"):
        for line in log.read_text().splitlines():
            test = json.loads(line)
            status = STATUS.get(test["result"], "failed")
            yield Result(f"{group}/{short(test['name'])}", status, test["duration"],
                         "" if status == "passed" else _said(test))


def _said(test):
    words = [test["result"], test.get("stdout") or "", test.get("stderr") or ""]
    return "\n".join(words) if STATUS.get(test["result"]) is None else words[1]


def make(name, build):
    """A build as a test: warnings are errors."""
    outcome = setup(build) or command.run(["ninja", "-C", build.folder], BUILD_S_MAX, build.env)
    return Result(name, "passed" if outcome.ok else "failed", outcome.seconds, outcome.output)
