# SPDX-License-Identifier: BSD-2-Clause
"""One queue for all that the runner starts: files of tests, programs, guests."""
import concurrent.futures
import dataclasses
import queue
import traceback
import typing

from . import command
from .report import Result


@dataclasses.dataclass(frozen=True)
class Job:
    """name: the beginning of its Results' names; run: yields them; guess_s: its time, until a run has recorded one."""
    name: str
    run: typing.Callable
    guess_s: float = 0


def longest_first(jobs, timings):
    """So that no long job is left for the end."""
    return sorted(jobs, key=lambda job: -(timings.seconds(job.name) or job.guess_s))


def run_together(jobs, at_once):
    """Starts the jobs in this order, and yields their Results as they come. Closing it early ends all programs."""
    results = queue.Queue()

    def work(job):
        try:
            for result in () if command.STOP.is_set() else job.run():
                results.put(result)
        except BaseException:  # a missing tool, a full disk: tests that were not tried
            results.put(Result(f"{job.name}.*", "failed", 0, traceback.format_exc()))
        results.put(None)

    with concurrent.futures.ThreadPoolExecutor(at_once) as pool, command.stopping():
        for job in jobs:
            pool.submit(work, job)
        for _ in jobs:
            yield from iter(results.get, None)
