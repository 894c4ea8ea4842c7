# SPDX-License-Identifier: BSD-2-Clause
"""Puts faults under a budget. Scenes and drawn histories are both made of these events."""
import time
from contextlib import contextmanager

from .budgets import YOUNG_S
from .history import Event

WATCH_S = YOUNG_S + 0.5  # of traffic, to see the effect of a repair or a command


def _begin(site, name, budget):
    name = f"#{len(site.history.events) + 1} {name}"
    began = site.note(f"{name} (budget: {budget.name})")
    record = Event(name, budget, began, struck=began)
    site.history.events.append(record)
    return record


def _end(site, nodes=None):
    """Ends all open events, once these nodes, or all, have been watched and have settled."""
    time.sleep(WATCH_S)
    site.settle(nodes)
    now = time.monotonic()
    for record in site.history.events:
        record.ended = min(record.ended, now)


@contextmanager
def event(site, name, budget, nodes=None):
    """The body strikes and repairs. nodes: those that run afterwards, if not all do."""
    record = _begin(site, name, budget)
    yield
    record.repaired = time.monotonic()
    _end(site, nodes)


def strike(site, name, budget, fault, seconds):
    """An event of one fault inside another event, with which it ends."""
    record = _begin(site, name, budget)
    with fault as struck:
        record.struck = struck
        time.sleep(seconds)
    record.repaired = time.monotonic()


def suffer(site, name, budget, fault, seconds):
    """An event of one fault, which lasts so long."""
    strike(site, name, budget, fault, seconds)
    _end(site)


def overlap(spans):
    """Plays faults side by side. spans: (fault, seconds until it strikes, seconds that it lasts)."""
    def play(fault):
        with fault:
            yield

    steps = []
    for fault, delay, seconds in spans:
        player = play(fault)
        steps += [(delay, player), (delay + seconds, player)]
    began = time.monotonic()
    for offset, player in sorted(steps, key=lambda step: step[0]):
        time.sleep(max(0, began + offset - time.monotonic()))
        next(player, None)
