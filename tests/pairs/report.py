# SPDX-License-Identifier: BSD-2-Clause
"""From the rows' results to those of the pairs; pure."""
import collections

from . import cover
from .trial import FAILED


def outcomes(results):
    """By pair. One failed row fails all its pairs."""
    found = {}
    for result in sorted(results, key=lambda result: result.outcome == FAILED):
        for partner in result.row.partners:
            found[result.row.key, partner] = result.outcome
    return found


def failures(results):
    return [f"FAILED: tests/pairs/run --row '{result.row}'\n  {result.detail}" for result in results if result.outcome == FAILED]


def messages(results):
    return sorted(f"{result.outcome}: {result.row.key} + {' '.join(sorted(result.row.partners))}: {result.detail}"
                  for result in results if result.outcome in (cover.REFUSED, cover.WARNED))


def unobservable(array):
    by_reason = collections.defaultdict(list)
    for pair, reason in array.unobservable.items():
        by_reason[reason].append(" + ".join(pair))
    return [f"unobservable, because {reason}: {', '.join(pairs)}" for reason, pairs in by_reason.items()]


def summary(array, results):
    required = sum(len(cover.partners_of(key)) for key in cover.KEYS)
    counts = collections.Counter(outcomes(results).values())
    left_out = required - counts.total() - len(array.unobservable)
    return (f"pairs: {required} required, {counts.total()} run in {len(results)} rows "
            f"({counts[cover.WORKS]} work, {counts[cover.REFUSED]} refused, {counts[cover.WARNED]} warned, {counts[FAILED]} failed), "
            f"{len(array.unobservable)} unobservable, {left_out} not chosen")
