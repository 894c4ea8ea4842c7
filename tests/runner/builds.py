# SPDX-License-Identifier: BSD-2-Clause
"""Meson's build folders: their tests, and the targets that those need."""
import json
import os
import pathlib
import shutil

from . import command
from .report import Result

ROOT = pathlib.Path(command.ROOT)
CONFIGURE = ROOT / "tests/lab/configure"
SETUP_S_MAX, BUILD_S_MAX = 300, 3600
BUSY_SLOWER, SANITIZER_SLOWER = 3, 6  # times the limits in meson.build
# The scheduler compares niceness only within a session (autogroup), and each of the runner's programs has its own.
LOW_PRIORITY = ("sh", "-c", 'echo 15 > /proc/self/autogroup; exec nice -n 15 "$@"', "sh")


def setup(folder, options):
    """Makes a build folder, or switches the tests on in an existing one."""
    is_new = not (folder / "build.ninja").exists()
    try:
        command.must([CONFIGURE, folder, "-Dwerror=true", *options], SETUP_S_MAX)
    except BaseException:
        if is_new:
            shutil.rmtree(folder, ignore_errors=True)  # half a folder would be taken for a whole one
        raise


def make(name, folder, targets, wrapper=()):
    """Builds these files, or everything if there are none; a Result that counts only if it fails."""
    outcome = command.run([*wrapper, "ninja", "-C", folder, *targets], BUILD_S_MAX)
    return Result(name, "built" if outcome.ok else "failed", outcome.seconds, outcome.output)


def introspect(folder, what):
    """Meson's list of "tests" or of "targets"."""
    return json.loads(command.must(["meson", "introspect", folder, f"--{what}"], SETUP_S_MAX))


def run_one(folder, test, slower, env, wrapper=()):
    """Runs a test of introspect's list as meson would, with more in its environment."""
    settings = [f"{name}={value}" for name, value in env.items()]
    return command.run([*wrapper, ROOT / "tests/runner/own-network", "env", "-C", test["workdir"] or folder, *settings,
                        *test["cmd"]], test["timeout"] * slower, test["env"])


def test_targets(folder, tests):
    """The files that these tests of introspect's list need."""
    needed = {target for test in tests for target in test["depends"]}
    return _files(folder, lambda target: target["id"] in needed)


def test_sources(folder):
    """{unit test: its main source file}"""
    first = {target["filename"][0]: target["target_sources"][0]["sources"][:1]
             for target in introspect(folder, "targets") if target["type"] == "executable"}
    found = {}
    for test in introspect(folder, "tests"):
        sources = [*(word for word in test["cmd"] if word.endswith(".py")), *first.get(test["cmd"][0], ())]
        found[test["name"]] = pathlib.Path(os.path.relpath(sources[0], ROOT))
    return found


def lab_targets(folder):
    """The product, the lab's programs, and the generated headers that clang-tidy reads: all but the unit tests."""
    of_units = {target for test in introspect(folder, "tests") for target in test["depends"]}

    def is_wanted(target):
        if pathlib.Path(target["defined_in"]).is_relative_to(ROOT / "tests"):
            return target["name"].endswith(".h") or (target["type"] == "executable" and target["id"] not in of_units)
        return target["build_by_default"]
    return _files(folder, is_wanted)


def _files(folder, is_wanted):
    return [os.path.relpath(file, folder) for target in introspect(folder, "targets") if is_wanted(target)
            for file in target["filename"]]
