# SPDX-License-Identifier: BSD-2-Clause
"""What happened in a run, as plain data for the judge. Times are seconds of time.monotonic(); servers count from 1."""
import collections
import dataclasses
import enum
import math

from .budgets import Budget


@dataclasses.dataclass
class Connection:
    """As traffic/client.c reports it. waits: (due, came) of each answer that was not prompt."""
    kind: str
    port: int
    result: str
    server: int
    opened: float
    answered: float
    heard: float
    ended: float
    waits: list = dataclasses.field(default_factory=list)
    connected: float = 0
    number: int = 0

    @property
    def is_udp(self):
        return self.kind in ("udp", "call")


@dataclasses.dataclass(eq=False)
class Event:
    """The fault takes effect between `began` and `struck`. At `ended` the site has settled after the repair."""
    name: str
    budget: Budget
    began: float
    struck: float = math.inf
    repaired: float = math.inf
    ended: float = math.inf


@dataclasses.dataclass
class Promise:
    """A command has returned 0, so in this time the server gets new connections, or gets none."""
    server: int
    is_used: bool
    began: float
    ended: float = math.inf


@dataclasses.dataclass
class Removal:
    """
    The server may be out of the file in this time, which moves its UDP flows (docs/changes.md).
    It surely is from `confirmed` to `revoked`. resets: the service has on_down: reset.
    """
    server: int
    began: float
    ended: float = math.inf
    confirmed: float = math.inf
    revoked: float = math.inf
    resets: bool = False


class Symptom(enum.Enum):
    """What a SYN meets. The kernel of a server that hangs still accepts."""
    REFUSES = enum.auto()
    IGNORES = enum.auto()
    HANGS = enum.auto()


@dataclasses.dataclass
class Absence:
    """A server fails, from a moment between `began` and `struck`. resets: the service has on_down: reset."""
    server: int
    symptom: Symptom
    began: float
    struck: float = math.inf
    repaired: float = math.inf
    resets: bool = False


@dataclasses.dataclass
class Move:
    """A neighbour of the nodes sends the address's packets to another node from now on."""
    at: float
    neighbour: str
    node: str


@dataclasses.dataclass
class Misdelivery:
    """A record of this connection was sent to another port of the client."""
    at: float
    connection: Connection


@dataclasses.dataclass
class History:
    connections: list = dataclasses.field(default_factory=list)
    events: list = dataclasses.field(default_factory=list)
    promises: list = dataclasses.field(default_factory=list)
    removals: list = dataclasses.field(default_factory=list)
    absences: list = dataclasses.field(default_factory=list)
    moves: list = dataclasses.field(default_factory=list)
    misdeliveries: list = dataclasses.field(default_factory=list)
    captured_records: int = 0


def parse_connections(text):
    """From the client's output."""
    waits = collections.defaultdict(list)
    connections = []
    for word, number, *fields in map(str.split, text.splitlines()):
        if word == "wait":
            waits[number].append(tuple(map(float, fields)))
        else:
            kind, port, result, server, *times, connected = fields
            connections.append(Connection(kind, int(port), result, int(server), *map(float, times), waits.pop(number, []),
                                          float(connected), int(number)))
    return sorted(connections, key=lambda connection: connection.opened)
