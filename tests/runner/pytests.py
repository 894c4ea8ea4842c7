# SPDX-License-Identifier: BSD-2-Clause
"""Files of unittest cases: each file is a child process, so that one that hangs can be ended."""
import dataclasses
import functools
import json
import os
import pathlib
import select
import signal
import subprocess
import sys
import tempfile
import time

from . import command
from .jobs import Job
from .report import Result

CHILD = pathlib.Path(__file__).with_name("child.py")
SILENCE_S_MAX = 180  # a test, or the set-up of a class: much longer than any should take
NIGHT_SILENCE_S_MAX = 900  # some of the night's tests build an old release, or wait for a timeout of five minutes
GOODBYE_S = 30  # for what it made, after SIGTERM
BYTES_PER_S = 400  # of a file's text, for a guess at its time
SMALL_BUT_SLOW_S = {"upgrade_test": 180, "autoscale_test": 90, "apply_history_test": 45, "access_swarm_test": 60, "empty_slots_test": 35,
                    "slow_start_test": 35, "server_names_test": 35, "artifacts_test": 30, "site_faults_test": 60,
                    "connections_test": 60, "exchange_test": 60, "restart_rings_test": 40, "raft_test": 40, "pairs_test": 40,
                    "modes_test": 35}


def jobs(group, paths, choice, env=None):
    """One for each file. env: added to the environment."""
    names = {f"{group}/{path.stem}": path for path in sorted(paths)}
    return [Job(name, functools.partial(_run, path, f"{name}.", choice, env or {}),
                SMALL_BUT_SLOW_S.get(path.stem, path.stat().st_size / BYTES_PER_S))
            for name, path in names.items() if choice.reaches(name)]


def _run(path, prefix, choice, env):
    """Runs one file's tests and yields a Result as each ends."""
    read_end, write_end = os.pipe()
    with tempfile.TemporaryFile() as output:
        child = subprocess.Popen(
            [sys.executable, CHILD, str(write_end), path, prefix, json.dumps(dataclasses.asdict(choice))],
            cwd=command.ROOT, env={**os.environ, **env},
            stdin=subprocess.DEVNULL, stdout=output, stderr=output, pass_fds=(write_end,))
        os.close(write_end)
        try:
            yield from _results(child, read_end, prefix, output, SILENCE_S_MAX if choice.without else NIGHT_SILENCE_S_MAX)
        finally:
            os.close(read_end)
            _end(child)


def _results(child, read_end, prefix, output, limit_s):
    """Until the child closes its end of the pipe; a last Result where it ended as it should not."""
    current, since, failed = prefix + "*", time.monotonic(), False
    for event in _events(read_end, limit_s):
        if event is None:
            child.send_signal(signal.SIGUSR1)  # where it hangs, for the report
            time.sleep(0.2)
            _end(child)
            yield Result(current, "failed", time.monotonic() - since,
                         f"no end after {limit_s} s; the rest of the file was not run\n" + _text(output))
            return
        if "start" in event:
            current = event["start"]
        else:
            failed |= event["status"] == "failed"
            yield Result(**event)
            current = prefix + "*"
        since = time.monotonic()
    code = child.wait()
    if code and not failed:
        yield Result(current, "failed", time.monotonic() - since, f"exit {code}\n" + _text(output))


def _events(read_end, limit_s):
    """The child's events; None when nothing came for too long, or the run stops."""
    rest, since = b"", time.monotonic()
    while time.monotonic() - since < limit_s and not command.STOP.is_set():
        if not select.select([read_end], [], [], command.LOOK_S)[0]:
            continue
        data, since = os.read(read_end, 65536), time.monotonic()
        if not data:
            return
        *lines, rest = (rest + data).split(b"\n")
        yield from map(json.loads, lines)
    yield None


def _text(output):
    output.seek(0)
    return output.read().decode(errors="replace")


def _end(child):
    """SIGTERM first: a lab then takes away what it made."""
    if child.poll() is None:
        child.terminate()
        try:
            child.wait(GOODBYE_S)
        except subprocess.TimeoutExpired:
            child.kill()
            child.wait()
