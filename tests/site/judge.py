# SPDX-License-Identifier: BSD-2-Clause
"""Holds a History against the budgets. Pure: it uses no clock, file or lab."""
import bisect
import dataclasses
import math

from .absences import Allowance
from .budgets import AT_ONCE_S, CALM, COMMAND, LATE_S, POWER, RESET_S, RETRY_S, TAKEOVER_S, Budget, Outage
from .history import Connection

SAMPLE = 30     # so many new connections miss one of two servers once in a billion times
HANDOVER_S = 1  # before and after a move, a packet may be ahead of its flow's copy
BOUNCE_S = 0.3  # no handover follows another so soon


@dataclasses.dataclass
class Excess:
    """Harm outside the budgets. suspects: the events that can have done it; several, if the connection slept through them."""
    harm: str
    at: float
    budget: Budget
    suspects: tuple
    connection: Connection | None = None


def _meets_absence(control, since, until, absences):
    return any(each.server == control.server and since <= each.repaired + AT_ONCE_S and each.began <= until for each in absences)


class Stalls:
    """The times in which a control connection waited for a server that was well, and so the machine itself was late."""

    def __init__(self, controls, absences=()):
        self.spans = []
        waits = [wait for control in controls for wait in control.waits if not _meets_absence(control, *wait, absences)]
        for began, ended in sorted(waits):
            if self.spans and began <= self.spans[-1][1]:
                self.spans[-1][1] = max(self.spans[-1][1], ended)
            else:
                self.spans.append([began, ended])

    def after(self, start, seconds):
        """The moment at which the machine has run for so many seconds since `start`."""
        moment = start + seconds
        for began, ended in self.spans:
            if began < moment and ended > start:
                moment += ended - max(began, start)
        return moment


class Judge:
    def __init__(self, history, takeover_s=TAKEOVER_S):
        self.history = history
        self.takeover_s = takeover_s
        self.controls = [each for each in history.connections if each.kind == "control"]
        self.clients = [each for each in history.connections if each.kind != "control"]
        self.stalls = Stalls(self.controls, history.absences)
        self.allowances = [Allowance(absence, self.stalls) for absence in history.absences]
        self.outages = [event for event in history.events if event.budget.outage is not Outage.NONE]
        self._handshakes = sorted(each.connected for each in self.clients if each.connected and not each.is_udp)

    def excesses(self):
        found = [*self._failures(), *self._delays(), *self._moves(), *self._bounces(), *self._broken_promises(), *self._survivors(),
                 *self._misdeliveries()]
        return sorted(found, key=lambda excess: excess.at)

    def is_sound(self):
        """False if the lab itself has failed, so that the run says nothing about the balancers."""
        failed = [each for each in self.controls if each.result != "ok"]
        are_explained = all(_meets_absence(each, each.heard or each.opened, each.ended, self.history.absences) for each in failed)
        return bool(self.clients) and len(failed) < len(self.controls) and are_explained

    def _outage_end(self, event):
        if event.budget.outage is Outage.UNTIL_STRUCK:
            return self.stalls.after(event.struck, self.takeover_s)
        return self.stalls.after(event.repaired, self.takeover_s)

    def _recovery_end(self, event):
        """TCP doubles its pauses, so it may notice the end of an outage only after as long again."""
        end = self._outage_end(event)
        return self.stalls.after(end, end - event.began + LATE_S)

    def _excess(self, harm, since, at, connection=None):
        """The harm was done between `since` and `at`."""
        earlier = [event for event in self.history.events if event.began <= at]
        suspects = [event for event in earlier if event.ended >= since]
        if not suspects:
            return Excess(harm, at, CALM, tuple(earlier[-1:]), connection)
        innermost = [event for event in suspects if event.ended == suspects[0].ended][-1]
        return Excess(harm, at, innermost.budget, tuple(suspects), connection)

    # -- connections that broke, or never opened ---------------------------------------------------
    def _failures(self):
        for each in self.clients:
            if each.result == "ok" or self._may_fail(each):
                continue
            if each.answered:
                yield self._excess("broke", max(each.heard, each.answered), each.ended, each)
            else:
                yield self._excess("did not open", each.opened, each.opened, each)

    def _may_fail(self, connection):
        if connection.result == "foreign-data":
            return False
        if any(self._left_with_server(connection, removal) for removal in self.history.removals):
            return True
        if any(allowance.lets_fail(connection) for allowance in self.allowances):
            return True
        return any(self._lost_in(connection, event) for event in self.outages)

    def _left_with_server(self, connection, removal):
        if connection.ended < removal.began or connection.heard > removal.ended:
            return False
        if connection.is_udp:
            return (connection.result, connection.server) == ("moved", removal.server)
        if not removal.resets or connection.result != "reset" or connection.server not in (0, removal.server):
            return False
        return 0 < connection.connected <= min(self.stalls.after(removal.confirmed, AT_ONCE_S), removal.ended)

    def _cut(self, event):
        """The command that cuts the power takes longer than the window. The last handshake tells when it took effect."""
        handshakes_before = bisect.bisect_right(self._handshakes, event.struck)
        if event.budget is not POWER or not handshakes_before:
            return event.began
        return max(event.began, self._handshakes[handshakes_before - 1])

    def _is_young(self, connection, event):
        return self._cut(event) - event.budget.may_break_s <= connection.opened <= self._outage_end(event)

    def _lost_in(self, connection, event):
        failed_before = connection.ended < event.began
        has_survived = connection.heard > self._recovery_end(event)
        return self._is_young(connection, event) and not failed_before and not has_survived

    def _misdeliveries(self):
        """No budget allows one."""
        return [self._excess("reached another client", each.at, each.at, each.connection) for each in self.history.misdeliveries]

    # -- answers that came late --------------------------------------------------------------------
    def _delays(self):
        for each in self.clients:
            late = [(due, came) for due, came in each.waits if not self._may_wait(each, due, came)]
            for due, _ in late:
                yield self._excess("waited", due, due, each)

    def _may_wait(self, connection, due, came):
        if came <= self.stalls.after(due, LATE_S):
            return True
        if came <= self.stalls.after(due, RETRY_S) and self._is_at_handover(due):
            return True
        if any(allowance.lets_wait(connection, due, came) for allowance in self.allowances):
            return True
        return any(self._delayed_by(connection, due, came, event) for event in self.outages)

    def _is_at_handover(self, moment):
        return any(abs(move.at - moment) <= HANDOVER_S and self._may_move(move) for move in self.history.moves)

    def _delayed_by(self, connection, due, came, event):
        if connection.opened > self._outage_end(event):
            return False
        if self.stalls.after(due, LATE_S) < event.began:
            return False
        if event.budget.outage is Outage.UNTIL_REPAIRED:  # random loss inflates TCP's estimate of the round trip
            return due <= self._recovery_end(event)
        if self._is_young(connection, event):  # it may break, and so also rest until the old holder brings its flow
            return due <= max(self._recovery_end(event), event.ended)
        if due > self._outage_end(event):
            return came <= self._recovery_end(event)
        return came <= max(self._recovery_end(event), due + self._inherited_timeout_s(connection, due))

    @staticmethod
    def _inherited_timeout_s(connection, moment):
        """TCP can take an earlier outage for the round trip, and then repeats a segment only after three times that (RFC 6298)."""
        return 3 * max((came - due for due, came in connection.waits if came <= moment), default=0)

    # -- the address -------------------------------------------------------------------------------
    def _moves(self):
        for move in self.history.moves:
            if not self._may_move(move):
                yield self._excess("the address moved", move.at, move.at)

    def _bounces(self):
        """Only a lossy link can leave two nodes in dispute."""
        last = {}
        for move in sorted(self.history.moves, key=lambda move: move.at):
            if move.at - last.get(move.neighbour, -math.inf) < BOUNCE_S and not self._is_in_lossy_event(move):
                yield self._excess("the address bounced", move.at, move.at)
            last[move.neighbour] = move.at

    def _is_in_lossy_event(self, move):
        return any(event.budget.outage is Outage.UNTIL_REPAIRED and event.began <= move.at <= event.ended for event in self.outages)

    def _may_move(self, move):
        return any(event.budget.may_move and event.began <= move.at <= event.ended for event in self.history.events)

    # -- commands ----------------------------------------------------------------------------------
    def _broken_promises(self):
        for promise in self.history.promises:
            for excess in self._against(promise):
                yield dataclasses.replace(excess, budget=COMMAND)

    def _against(self, promise):
        new = [each for each in self.clients if promise.began <= each.opened and 0 < each.answered <= promise.ended]
        if not promise.is_used:
            return [self._excess(f"reached server{promise.server}", each.opened, each.opened, each)
                    for each in new if each.server == promise.server]
        if len(new) >= SAMPLE and all(each.server != promise.server for each in new[:SAMPLE]):
            return [self._excess(f"server{promise.server} stayed unused", promise.began, promise.began)]
        return []

    def _survivors(self):
        """on_down: reset must end a removed server's connections, also the idle ones. In an outage a reset may be lost."""
        for removal in self.history.removals:
            deadline = self.stalls.after(removal.confirmed, RESET_S)
            has_outage = any(event.began <= deadline and removal.began <= event.ended for event in self.outages)
            if not removal.resets or deadline >= removal.revoked or has_outage:
                continue
            for each in self.clients:
                if each.server == removal.server and not each.is_udp and each.answered <= deadline < each.ended:
                    yield dataclasses.replace(self._excess(f"stayed with server{each.server}", deadline, deadline, each), budget=COMMAND)

    # -- figures -----------------------------------------------------------------------------------
    def broken_ages_s(self, event):
        """How old the connections were that the fault broke."""
        cut, recovered = self._cut(event), self._recovery_end(event)
        earlier = [other for other in self.outages if other.began < event.began]
        broken = [each for each in self.clients
                  if each.result != "ok" and each.opened <= cut and event.began <= each.ended and each.heard <= recovered]
        return [cut - each.opened for each in broken if not any(self._lost_in(each, other) for other in earlier)]

    def gap_s(self, event):
        """For how long after the fault new connections failed or were late. Where servers fail, UDP flows do so anyway."""
        counted = [each for each in self.clients if not (each.is_udp and self.allowances)]
        harmed = [each.opened for each in counted
                  if event.began <= each.opened <= event.ended and (each.answered or math.inf) > self.stalls.after(each.opened, LATE_S)]
        return max(0, max(harmed, default=0) - event.struck)
