# SPDX-License-Identifier: BSD-2-Clause
"""The judge's findings as text. Pure. Times count from `origin`, as in the timeline."""
import collections
import itertools

EXAMPLES = 4
MOVES_MAX = 40


def lines(judge, origin):
    yield from _moves(judge.history.moves, origin)
    yield from _figures(judge)
    groups = collections.defaultdict(list)
    for excess in judge.excesses():
        groups[excess.budget, excess.suspects, excess.harm].append(excess)
    for group in groups.values():
        yield from _group(group, origin)


def _tally(words):
    return ", ".join(f"{count} {word}" for word, count in collections.Counter(words).most_common())


def _moves(moves, origin):
    runs = [list(run) for _, run in itertools.groupby(moves, key=lambda move: move.node)]
    yield f"moves of the address: {len(runs)}"
    for run in runs[:MOVES_MAX]:
        neighbours = ", ".join(f"{move.neighbour} at {move.at - origin:.2f}" for move in run)
        yield f"    to {run[0].node}: {neighbours}"


def _figures(judge):
    stalls = [ended - began for began, ended in judge.stalls.spans]
    yield f"connections: {_tally(each.kind for each in judge.clients)}"
    yield f"results: {_tally(each.result for each in judge.clients)}"
    yield f"records in the capture: {judge.history.captured_records}, at another client: {len(judge.history.misdeliveries)}"
    yield f"the control connections stalled for {sum(stalls):.2f} s, at most {max(stalls, default=0):.2f} s at once"
    if judge.history.absences:
        handshakes = [each.connected - each.opened for each in judge.clients if each.connected]
        yield f"the longest handshake took {max(handshakes, default=0):.2f} s"
    for event in judge.outages:
        ages = judge.broken_ages_s(event)
        broken = f"; {len(ages)} broke, the oldest at {max(ages) * 1000:.1f} ms" if ages else ""
        yield f"{event.name}: new connections failed or were late for {judge.gap_s(event):.2f} s{broken}"


def _suspects(events):
    if len(events) > 2:
        return f"one of the events from {events[0].name} to {events[-1].name}"
    return " or ".join(event.name for event in events) or "the start"


def _group(excesses, origin):
    first, last = excesses[0], excesses[-1]
    span = f"from {first.at - origin:.2f} to {last.at - origin:.2f}"
    yield f'EXCEEDED: budget "{first.budget.name}" ({first.budget.text}), after {_suspects(first.suspects)}'
    if not first.connection:
        yield f"    {first.harm}, {span}"
        return
    kinds = _tally(f"{excess.connection.kind} {excess.connection.result}" for excess in excesses)
    yield f"    {len(excesses)} {first.harm}, {span}: {kinds}"
    for excess in excesses[:EXAMPLES]:
        yield f"        {_connection(excess, origin)}"


def _connection(excess, origin):
    connection = excess.connection
    parts = [f"{connection.kind} from port {connection.port}", f"opened at {connection.opened - origin:.2f}"]
    if connection.connected and not connection.is_udp:
        parts.append(f"connected at {connection.connected - origin:.2f}")
    parts += [f"waited {came - due:.2f} s from {due - origin:.2f}" for due, came in connection.waits if due == excess.at]
    if connection.heard:
        parts.append(f"last heard server{connection.server} at {connection.heard - origin:.2f}")
    parts.append(f"{connection.result} at {connection.ended - origin:.2f}")
    return ", ".join(parts)
