# SPDX-License-Identifier: BSD-2-Clause
"""Runs steps in turns, within a time budget. A file remembers each step's last result, so the next run goes on from there."""
import contextlib
import dataclasses
import json
import os
import random
import signal
import subprocess
import time

GOODBYE_S = 60      # for a step that is stopped to remove its labs
STOPPED_MORE = 1.1  # a stopped step needs more than the time that it had


@dataclasses.dataclass(frozen=True)
class Step:
    """command: for bash. times: how often it runs, with FL_SEED counting up."""
    name: str
    command: str
    times: int = 1


@dataclasses.dataclass
class Record:
    """Of a step's last complete run. seconds is also raised by a run that the budget stopped."""
    turn: int = 0
    status: str = "not run"
    commit: str = ""
    seed: int = 0
    seconds: float = 0


class Rota:
    def __init__(self, steps, path, commit, clock=time.monotonic):
        self._steps, self._path, self._commit, self._clock = steps, path, commit, clock
        stored = json.loads(path.read_text()) if path.exists() else {}
        self.records = {step.name: Record(**stored.get(step.name, {})) for step in steps}

    def run(self, budget_s=None, prefixes=("",), seed=None):
        """
        Runs each step at most once, first the one that has waited longest. A step keeps its turn if its last run took longer
        than the time that is left, or if the budget ends while it runs. Returns the names of those that failed.
        """
        start, failed = self._clock(), []
        for step in sorted(self._steps, key=lambda step: self.records[step.name].turn):
            left_s = None if budget_s is None else budget_s - (self._clock() - start)
            if step.name.startswith(tuple(prefixes)) and (left_s is None or self.records[step.name].seconds < left_s):
                status = self._take_turn(step, seed or random.randrange(1, 1 << 30), left_s)
                if status == "stopped":
                    break
                if status == "failed":
                    failed.append(step.name)
        return failed

    def table(self):
        rows = [f"{name:28} {record.status:8} {record.commit:15} {record.seconds / 60:6.1f} min  "
                f"{f'FL_SEED={record.seed}' if record.seed else ''}".rstrip() for name, record in self.records.items()]
        passed = sum((record.status, record.commit) == ("passed", self._commit) for record in self.records.values())
        return "\n".join([*rows, f"{passed} of {len(rows)} steps have passed at {self._commit}"])

    def _take_turn(self, step, seed, left_s):
        print(f"== {step.name}: FL_SEED={seed} at {self._commit}", flush=True)
        start = self._clock()
        status, seconds = _play(step, seed, left_s), self._clock() - start
        print(f"== {step.name}: {status} after {seconds:.0f} s", flush=True)
        if status == "stopped":
            self.records[step.name].seconds = left_s * STOPPED_MORE
        else:
            turn = max(record.turn for record in self.records.values()) + 1
            self.records[step.name] = Record(turn, status, self._commit, seed, seconds)
        new = self._path.with_suffix(".new")
        new.write_text(json.dumps({name: dataclasses.asdict(record) for name, record in self.records.items()}, indent=1))
        new.replace(self._path)
        return status


def _play(step, seed, limit_s):
    """With the trap, bash outlives the command that it waits for, so its end means that the labs are gone."""
    script = f"trap exit TERM; export FL_SEED; for FL_SEED in {{{seed}..{seed + step.times - 1}}}; do {step.command}; done"
    with subprocess.Popen(["bash", "-euo", "pipefail", "-c", script], stdin=subprocess.DEVNULL, start_new_session=True) as shell:
        try:
            return "failed" if shell.wait(limit_s) else "passed"
        except subprocess.TimeoutExpired:
            return "stopped"
        finally:
            for number in (signal.SIGTERM, signal.SIGKILL):
                with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                    os.killpg(shell.pid, number)
                    shell.wait(GOODBYE_S)
