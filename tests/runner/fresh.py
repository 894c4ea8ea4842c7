# SPDX-License-Identifier: BSD-2-Clause
"""The scripts of tests/fresh. They compile, which without a warm ccache takes longer than a unittest case may."""
import functools

from . import builds, command
from .jobs import Job
from .report import Result

SCRIPTS = ("minimal-root", "compilers")
GUESS_S = 60


def jobs(choice):
    names = [f"fresh/{script}" for script in SCRIPTS]
    return [Job(name, functools.partial(_run, name), GUESS_S) for name in names if name in choice]


def _run(name):
    outcome = command.run([builds.ROOT / "tests" / name], builds.BUILD_S_MAX)
    yield Result(name, "passed" if outcome.ok else "failed", outcome.seconds, outcome.output)
