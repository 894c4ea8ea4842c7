# SPDX-License-Identifier: BSD-2-Clause
"""Programs that the runner starts: each with a time limit, and none left behind."""
import contextlib
import dataclasses
import os
import signal
import subprocess
import threading
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SKIPPED = 77  # exit status of a test that cannot run here, as automake and meson have it
LONG = "FL_LONG" in os.environ
STOP = threading.Event()  # the run ends early: each thread ends its programs
LOOK_S = 0.5  # between two looks at STOP


@dataclasses.dataclass
class Outcome:
    code: int
    output: str
    seconds: float

    @property
    def ok(self):
        return self.code == 0


def run(command, limit_s, env=None):
    """Runs a program to its end, at most limit_s seconds; its two outputs come back as one text."""
    start = time.monotonic()
    process = subprocess.Popen(list(map(str, command)), cwd=ROOT, text=True, errors="replace",
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, start_new_session=True,
                               env={**os.environ, **(env or {})})
    try:
        output = _output(process, start + limit_s)
        if output is None:
            output = _end(process) + f"\nended after its limit of {limit_s} s"
    except BaseException:
        _end(process)
        raise
    return Outcome(process.returncode, output, time.monotonic() - start)


def _output(process, deadline):
    """None if the program has not ended in time."""
    while time.monotonic() < deadline and not STOP.is_set():
        try:
            return process.communicate(timeout=LOOK_S)[0]
        except subprocess.TimeoutExpired:
            pass
    return None


def must(command, limit_s, env=None):
    """The same for what nothing goes on without; its output."""
    outcome = run(command, limit_s, env)
    if not outcome.ok:
        raise SystemExit(f"{' '.join(map(str, command))}: {outcome.output}")
    return outcome.output


@contextlib.contextmanager
def stopping():
    """An exception in the block, such as Ctrl-C, ends the programs of all threads."""
    try:
        yield
    except BaseException:
        STOP.set()
        raise


def _end(process):
    """Ends a program and what it started (its session is its own); what it had said comes back."""
    os.killpg(process.pid, signal.SIGKILL)
    return process.communicate()[0]
