# SPDX-License-Identifier: BSD-2-Clause
"""Puts faults under a budget. Scenes and drawn histories are both made of these events."""
import time
from contextlib import contextmanager

from .budgets import YOUNG_S
from .history import Event

WATCH_S = YOUNG_S + 0.5  # of traffic, to see the effect of a repair or a command


@contextmanager
def event(site, name, budget, nodes=None):
    """The body strikes and repairs. The event lasts until these nodes, or all, have settled and been watched."""
    name = f"#{len(site.history.events) + 1} {name}"
    record = Event(name, budget, site.note(f"{name} (budget: {budget.name})"))
    record.struck = record.began
    site.history.events.append(record)
    yield record
    record.repaired = time.monotonic()
    time.sleep(WATCH_S)
    site.settle(nodes)
    record.ended = time.monotonic()


def suffer(site, name, budget, fault, seconds, nodes=None):
    """An event of one fault, which lasts so long."""
    with event(site, name, budget, nodes) as record, fault as struck:
        record.struck = struck
        time.sleep(seconds)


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
