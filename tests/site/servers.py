# SPDX-License-Identifier: BSD-2-Clause
"""Servers that fail, as context managers like those of faults.py. The budget SERVER holds for fullnat."""
import signal
import time
from contextlib import contextmanager

from lab import switch

from .history import Absence, Symptom


def _begin(site, number, symptom):
    """The server need not get the clients that an earlier command has promised it."""
    absence = Absence(number, symptom, time.monotonic(), resets=site.plan.reset)
    site.history.absences.append(absence)
    for promise in site.history.promises:
        if promise.is_used:
            promise.ended = min(promise.ended, absence.began)
    return absence


@contextmanager
def _down(site, number, ending):
    program = site.programs[number - 1]
    absence = _begin(site, number, Symptom.REFUSES)
    program.stop(ending)
    absence.struck = site.note(f"  server{number} has ended by {ending.name}")
    yield absence.struck
    program.start()
    absence.repaired = site.note(f"  server{number} listens")


def killed(site, number):
    return _down(site, number, signal.SIGKILL)


def restarted(site, number):
    return _down(site, number, signal.SIGTERM)


@contextmanager
def silent(site, number):
    name = f"server{number}"
    matches = [*switch.between(None, name, switch.EVERYTHING), *switch.between(name, None, switch.EVERYTHING)]
    absence = _begin(site, number, Symptom.IGNORES)
    with switch.dropping(site.lab, matches):
        absence.struck = site.note(f"  {name} loses all frames")
        yield absence.struck
    absence.repaired = site.note(f"  {name}'s loss of frames ends")


@contextmanager
def hung(site, number):
    process = site.programs[number - 1].process
    absence = _begin(site, number, Symptom.HANGS)
    process.send_signal(signal.SIGSTOP)
    absence.struck = site.note(f"  server{number} hangs")
    yield absence.struck
    process.send_signal(signal.SIGCONT)
    absence.repaired = site.note(f"  server{number} goes on")


def restart_all(site, seconds):
    """Each is down for so long, from the moment at which the one before it listens. No check may fail meanwhile."""
    for number in range(1, len(site.programs) + 1):
        with restarted(site, number):
            time.sleep(seconds)
