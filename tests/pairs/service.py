# SPDX-License-Identifier: BSD-2-Clause
"""One service at a site, as its probe uses it: a row, or the row's control, which lacks the probed key."""
import asyncio
import collections
import contextlib
import itertools
import socket
import time
import uuid

from . import backends, cover, entry, network, rules
from .keys import KEYS
from .traffic import ANSWER_S, Flow

Ports = collections.namedtuple("Ports", "published target of_server range_first range_last")
FIRST_PORT = 10000
WAIT_S = 60
PAUSE_S = 0.5
SILENCE_S = 1.5  # a lost SYN is repeated within it


class Failure(Exception):
    """The service does not behave as it should with or without the key."""


class Service:
    """
    serving   the labels of the backends that may get clients
    backends  their programs, by label
    changes   keys that a probe has set since, under "service" or a backend's label
    original  of a control: the service with the key
    """

    def __init__(self, site, row, original=None):
        self.site, self.row, self.original = site, row, original
        self.is_control = original is not None
        self.is_meant_to_work = row.expected == cover.WORKS
        self.number = next(site.numbers)
        self.name = f"s{self.number:04}"
        self.ports = Ports(*(FIRST_PORT + self.number * len(Ports._fields) + i for i in range(len(Ports._fields))))
        self.family = row.value(rules.FAMILIES)
        self.forward = row.value(rules.FORWARDS) or "fullnat"
        self.is_direct = self.forward in rules.DIRECT.split("|")
        self.is_announced = self.has("announce") and not (self.is_control and row.key == "announce")
        self.drops_replies = self.has("udp_no_reply") and not (self.is_control and row.key == "udp_no_reply")
        self.front4 = self._choose_front()
        self.front = self.at(self.front4)
        self.serving = KEYS[row.key].backends
        self.kind = backends.KINDS[row.value(rules.KINDS)](self)
        self.backends, self.changes = {}, {}
        self.awaits_failover = asyncio.Event()
        self.is_done = False
        self.flows = contextlib.ExitStack()

    def has(self, *facts):
        return self.row.facts.issuperset(facts)

    def at(self, ipv4):
        return network.in_family(self.family, ipv4)

    def _choose_front(self):
        if not self.has("announce"):
            return network.VIPS[0]
        if not self.is_announced:
            return network.UNANNOUNCED
        if self.row.key in ("announce", "constraints"):  # no other service may announce it
            return next(self.site.free_addresses)
        return network.DIRECT_FRONT if self.is_direct else network.FRONT

    @property
    def sources(self):
        if self.has("announced-source"):
            return [self.front]
        if not self.has("floating-source"):
            return [self.at(address) for address in network.OWN]
        if self.is_announced:
            return [self.at(network.FLOATING)]
        return [self.at(address) for address in network.FLOATING_OF_NODES]

    @property
    def survives(self):
        """Does failover.md promise that its connections outlive the holder?"""
        if self.row.key in ("forward", "server.forward", "sources") and self.is_control:
            return False
        if self.has("?forward", "server.forward"):
            return False
        return not self.has("fullnat") or self.has("announced-source") or self.has("floating-source")

    # -- clients ---------------------------------------------------------------------------------
    def new_client(self, family=None):
        return network.client_address(family or self.family, next(self.site.clients))

    def dial(self, client=None, client_port=0, front=None, port=None, udp=False, machine=None):
        """By default from a new client, so that neither affinity nor a rate limit counts. It stays open until the probe ends."""
        flow = Flow((machine or self.site.lab.client).network, socket.SOCK_DGRAM if udp else socket.SOCK_STREAM,
                    (client or self.new_client(), client_port), (front or self.front, port or self.ports.published))
        return self.flows.enter_context(flow)

    async def open(self, patience_s=ANSWER_S, **way):
        """A flow with its first answer."""
        flow = self.dial(**way)
        try:
            answer = await flow.ask(patience_s)
        except OSError:
            flow.socket.close()
            raise
        if answer.backend not in self.serving:
            raise Failure(f"the backend {answer.backend}, which drains or is a backup, has got a client")
        return flow

    async def try_open(self, **way):
        """None if it is refused or ignored."""
        with contextlib.suppress(OSError):
            return await self.open(SILENCE_S, **way)
        return None

    async def ask(self, **way):
        with await self.open(**way) as flow:
            return flow.answer

    async def open_to(self, label):
        """A connection to that backend."""
        for _ in range(400):
            flow = await self.open()
            if flow.answer.backend == label:
                return flow
            flow.socket.close()
        raise Failure(f"the backend {label} gets no client")

    async def tell(self, flow):
        """Sends a datagram, and needs no reply. Returns the label of the backend that has got it, or None."""
        text = uuid.uuid4().hex.encode()
        deadline = time.monotonic() + SILENCE_S
        flow.socket.send(text)
        while time.monotonic() < deadline:
            await asyncio.sleep(0.02)
            for label, backend in self.backends.items():
                if text in backend.datagrams:
                    return label
        return None

    async def count_connected(self, flows, after_s=SILENCE_S):
        """A later client's answer shows that the node has had the time."""
        await asyncio.sleep(after_s)
        await self.ask()
        return sum(flow.is_connected() for flow in flows)

    # -- waiting ---------------------------------------------------------------------------------
    async def eventually(self, attempt):
        """Repeats it until it succeeds. A control's last attempt begins after the original has ended."""
        deadline = time.monotonic() + WAIT_S
        while True:
            is_last = self.original.is_done if self.is_control else time.monotonic() > deadline
            if await attempt():
                return True
            if is_last:
                return False
            await asyncio.sleep(PAUSE_S)

    async def wait_serving(self, count, **way):
        """Until so many backends have answered. A backup may stand in while the others are not yet checked or resolved."""
        deadline = time.monotonic() + WAIT_S
        seen, last = set(), None
        for attempts in itertools.count(1):
            if len(seen) >= count:
                return
            if time.monotonic() > deadline:
                raise Failure(f"only the backends {sorted(seen)} answer; the last error: {last!r}")
            try:
                answer = await self.ask(**way)
                seen.add(answer.backend)
            except (OSError, Failure) as error:
                last = error
                await asyncio.sleep(PAUSE_S)
            if attempts % 20 == 0:
                await asyncio.sleep(PAUSE_S)

    # -- events ----------------------------------------------------------------------------------
    def entry(self):
        return entry.write(self)

    async def change(self, where, **keys):
        self.changes[where] = keys
        await self.kind.update()

    async def add_a(self):
        self.serving += "a"
        await self.kind.update()
        await self.wait_serving(len(self.serving))

    async def failover(self):
        """In a row for the time after a failover, waits for that."""
        if self.has("after"):
            self.awaits_failover.set()
            await self.site.has_failed_over.wait()
