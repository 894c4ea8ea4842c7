# SPDX-License-Identifier: BSD-2-Clause
"""The harm that a failing server may do: the budget SERVER. Pure."""
from .budgets import AT_ONCE_S, CHECK_S, HANDSHAKE_S, LATE_S, RETRY_S
from .history import Symptom


class Allowance:
    """
    Of one Absence. A connection that has had no answer may be any server's.

    the server  a handshake takes up to 3.5 s  the connections that it has accepted  its UDP flows
    REFUSES     in the first 200 ms            break                                 are refused, wait, or move
    IGNORES     until the repair               wait; on_down may reset them          wait, or move
    HANGS       never                          wait                                  wait
    """

    def __init__(self, absence, stalls):
        self.absence = absence
        self.stalls = stalls
        self.symptom = absence.symptom
        self.in_effect = stalls.after(absence.struck, AT_ONCE_S)
        # A neighbour's entry that has failed is asked for again within a second.
        self.back = stalls.after(absence.repaired, RETRY_S if self.symptom is Symptom.IGNORES else AT_ONCE_S)

    def lets_fail(self, connection):
        if connection.server not in (0, self.absence.server) or connection.ended < self.absence.began:
            return False
        if connection.heard > self.back or not self._has_got(connection):
            return False
        return connection.result in self._endings(connection)

    def lets_wait(self, connection, due, came):
        if came < self.absence.began:
            return False
        is_first = due == connection.opened
        if is_first and connection.is_udp:  # the answer may be another server's, after a move
            return self._has_got(connection) and self._is_pause(due, came)
        if is_first:
            if not self._lets_handshake(connection):
                return False
            due = connection.connected
        if came <= self.stalls.after(due, LATE_S):
            return True
        if self.symptom is Symptom.REFUSES and not connection.is_udp:  # a kernel limits only its ICMP errors
            return False
        return connection.server == self.absence.server and self._has_got(connection) and self._is_pause(due, came)

    def _has_got(self, connection):
        """Can the server have got it, before or while it failed? Only the check keeps UDP flows away."""
        if self.symptom is Symptom.HANGS:
            return 0 < connection.connected <= self.back
        if connection.is_udp:
            return connection.opened <= min(self.back, self.stalls.after(self.absence.struck, CHECK_S))
        if self.symptom is Symptom.IGNORES and self.absence.repaired - AT_ONCE_S <= connection.connected <= self.back:
            return True  # a check that began before the repair can still fail
        return 0 < connection.connected <= self.in_effect

    def _endings(self, connection):
        """The client gives up on a first answer after 5 s, which is a timeout."""
        if self.symptom is Symptom.HANGS:
            return ("timeout",)
        if self.symptom is Symptom.REFUSES:
            return ("refused", "timeout", "moved") if connection.is_udp else ("closed", "reset")
        if connection.is_udp:
            return ("timeout", "unreachable", "moved")
        return ("timeout", "reset") if self.absence.resets else ("timeout",)

    def _lets_handshake(self, connection):
        last = {Symptom.REFUSES: self.in_effect, Symptom.IGNORES: self.back, Symptom.HANGS: 0}[self.symptom]
        is_retried = self.absence.began - AT_ONCE_S <= connection.opened <= last
        return connection.connected <= self.stalls.after(connection.opened, HANDSHAKE_S if is_retried else LATE_S)

    def _is_pause(self, due, came):
        """TCP doubles its pauses, so it may notice the end of a silence only after as long again."""
        if self.stalls.after(due, LATE_S) < self.absence.began:
            return False
        backoff_s = self.back - self.absence.began if self.symptom is Symptom.IGNORES else 0
        return came <= self.stalls.after(self.back, backoff_s + LATE_S)
