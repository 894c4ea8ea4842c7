#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Holds what `fairlead-bench all` left in two folders against each other, the older one first. A figure counts as changed where
its median has left what lay between the other's 10th and 90th percentiles, and by more than --least percent. The exit status is 1
where anything became worse.
"""
import argparse
import pathlib
import sys

from figures import Figure, read


def worse(before: Figure, after: Figure, least: float) -> int:
    """1: worse, -1: better, 0: neither, as far as the rounds can tell."""
    if before.median is None or after.median is None or before.p10 is None or before.p90 is None:
        return 0
    change = after.median / before.median - 1 if before.median else 0.0
    if abs(change) * 100 < least or before.p10 <= after.median <= before.p90:
        return 0
    return -1 if (change > 0) == before.more_is_better else 1


def main() -> int:
    parser = argparse.ArgumentParser(prog="fairlead-bench compare", description=__doc__)
    parser.add_argument("before", type=pathlib.Path)
    parser.add_argument("after", type=pathlib.Path)
    parser.add_argument("--least", type=float, default=5, metavar="PERCENT", help="smaller changes are none (default 5)")
    arguments = parser.parse_args()
    figures = {(figure.group, figure.name): figure for figure in read(arguments.before)}
    pairs = [(figures[key], figure) for figure in read(arguments.after) if (key := (figure.group, figure.name)) in figures]
    if not pairs:
        sys.exit(f"fairlead-bench compare: {arguments.before} and {arguments.after} have no figure in common: both are folders "
                 "that `fairlead-bench all --out FOLDER` makes")
    verdicts = [worse(before, after, arguments.least) for before, after in pairs]
    width = max(len(after.heading + after.title) + 2 for _, after in pairs)
    print(f"{'':<{width}} {'before':>10} {'after':>10} {'':<20} ratio")
    for (before, after), verdict in zip(pairs, verdicts):
        ratio = (after.median or 0) / before.median if before.median else float("nan")
        print(f"{after.heading + ': ' + after.title:<{width}} {before.median:>10.1f} {after.median:>10.1f} {after.unit:<20} {ratio:>5.2f}  "
              f"{('', 'WORSE', 'better')[verdict]}")
    for key in sorted(figures.keys() - {(after.group, after.name) for _, after in pairs}):
        print(f"not measured in {arguments.after}: {figures[key].heading}: {figures[key].title}")
    print(f"\n{len(pairs)} figures, {verdicts.count(1)} worse, {verdicts.count(-1)} better")
    return 1 if 1 in verdicts else 0


if __name__ == "__main__":
    sys.exit(main())
