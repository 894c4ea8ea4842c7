# SPDX-License-Identifier: BSD-2-Clause
"""The harm that each class of event may do. Whatever no budget allows fails the test."""
import dataclasses
import enum
import math

YOUNG_S = 2             # a younger connection may have no copy yet
WINDOW_S = 0.01         # the same on a quiet machine
TAKEOVER_S = 1.5
LENIENT_TAKEOVER_S = 6  # where other tests compete with the daemons for the CPUs
LATE_S = 0.9            # a lost SYN takes longer; two losses of another segment do not
RETRY_S = 1.5           # enough to repeat one SYN
HANDSHAKE_S = 3.5       # enough to repeat it twice
AT_ONCE_S = 0.2         # in which a node ejects a server that refuses
CHECK_S = 8             # in which the default check fails
RESET_S = 2             # in which on_down resets the connections of a server that has left


class Outage(enum.Enum):
    """For how long clients may go unserved. The time for a takeover is added to it."""
    NONE = enum.auto()
    UNTIL_STRUCK = enum.auto()
    UNTIL_REPAIRED = enum.auto()


@dataclasses.dataclass(frozen=True)
class Budget:
    """may_break_s: an outage may break the connections that are younger than this at its beginning."""
    name: str
    text: str
    may_move: bool = False
    outage: Outage = Outage.NONE
    may_break_s: float = 0


CALM = Budget("calm", "nothing breaks or fails, and the address stays")
STANDBY = Budget("standby", CALM.text)
ORDERLY = Budget("orderly", "nothing breaks or fails", may_move=True)
DEATH = Budget("death", f"new connections within {TAKEOVER_S} s; none older than {YOUNG_S} s breaks",
               may_move=True, outage=Outage.UNTIL_STRUCK, may_break_s=YOUNG_S)
POWER = Budget("power", f"new connections within {TAKEOVER_S} s; none older than {WINDOW_S * 1000:.0f} ms breaks",
               may_move=True, outage=Outage.UNTIL_STRUCK, may_break_s=WINDOW_S)
LOSSY = Budget("lossy", f"delays until the repair; no connection breaks that was {YOUNG_S} s old before",
               may_move=True, outage=Outage.UNTIL_REPAIRED, may_break_s=YOUNG_S)
BLACKOUT = Budget("blackout", "no node has the flows, so all may break; the first node that boots serves",
                  may_move=True, outage=Outage.UNTIL_REPAIRED, may_break_s=math.inf)
SERVER = Budget("server", f"only what that server has accepted fails or waits; no handshake takes over {HANDSHAKE_S} s")
COMMAND = Budget("command", "after exit status 0 the change is in force at the node that serves")
