# SPDX-License-Identifier: BSD-2-Clause
"""
Long TCP connections from one machine, and a verdict on them.

A connection is *broken* if, while its task lives, it is reset or closed, is answered by another task, or stays unanswered
for STALL_S. It has *ended* if its task has. Retransmissions are no fault.
"""
import collections
import contextlib
import dataclasses
import fcntl
import os
import select
import socket
import struct
import threading
import time

from . import bundle
from .namespace import inside
from .ports import check_bindable
from .waiting import wait_for

PERIOD_S = 0.2  # between the questions of a talking connection
STALL_S = 45    # TCP doubles its pauses: this allows for an outage of 25 s
FLOCK = struct.Struct("hhqqi")


class LineServer:
    """The protocol of lineserver.c. A task is (host name, the byte that it has locked)."""
    question = b"?"

    def __init__(self, lab):
        self._lock_path = lab.static / bundle.LOCK_FILE

    @staticmethod
    def parse(line):
        """(task, whether the server pushed the line unasked); None for a line that names no task."""
        name, byte, *push = line.split()
        return (name, int(byte)), bool(push)

    def lives(self, task):
        with open(self._lock_path, "rb") as file:
            holder = fcntl.fcntl(file, fcntl.F_GETLK, FLOCK.pack(fcntl.F_WRLCK, os.SEEK_SET, task[1], 1, 0))
        return FLOCK.unpack(holder)[0] != fcntl.F_UNLCK


@dataclasses.dataclass(eq=False)
class Connection:
    socket: socket.socket
    address: str
    port: int                # the client's
    kind: str                # "talking", "idle", or "short": closed after its first answer
    asked_at: float
    task: tuple = None
    connected: bool = False
    asked: int = 1
    answered: int = 0
    pushed: int = 0          # lines that the server sent unasked
    failure: str = None
    failed_at: float = None
    task_lived: bool = None  # when it failed
    unparsed: bytes = b""

    @property
    def waiting(self):
        return self.answered < self.asked

    @property
    def retransmissions(self):
        """Of the oldest unacknowledged segment (tcpi_retransmits)."""
        return self.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 8)[2]

    def __str__(self):
        return f"{self.kind} connection from port {self.port} through {self.address}" \
               f"{f' to {self.task[0]}' if self.task else ''}: {self.failure or 'open'}"


@dataclasses.dataclass
class Verdict:
    """Lists of Connection, since the start."""
    fine: list
    broken: list
    ended: list
    unopened: list  # failed before any task had answered

    def __str__(self):
        causes = collections.Counter(connection.failure for connection in self.broken)
        return f"{len(self.broken)} broken{f' {dict(causes)}' if causes else ''}, {len(self.fine)} fine, " \
               f"{len(self.ended)} ended with their task"


class Connections:
    """
    with Connections(machine, port) as connections:
        connections.open(addresses, 300); ...; connections.verdict().broken

    One thread serves all of them. server: the protocol, like LineServer. replace: a long connection that fails is opened
    again.
    """

    def __init__(self, machine, port, server=None, replace=False):
        self._machine, self._port, self._replace = machine, port, replace
        self._server = server or LineServer(machine.lab)
        self._open, self._failed, self._to_replace = {}, [], []
        self._epoll, self._lock, self._closing = select.epoll(), threading.RLock(), threading.Event()
        self._thread, self._error = threading.Thread(target=self._run, daemon=True), None
        self.opened, self.longest_wait_s = 0, 0.0
        self.accepting = {}  # task: (when its first connection began, when its last one did)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *exception):
        self._closing.set()
        self._thread.join()
        for connection in self.all():
            self._close(connection)
        self._epoll.close()

    # -- actions ---------------------------------------------------------------------------------
    def open(self, addresses, count, kinds=("talking", "idle"), source_ports=None):
        """
        Opens connections to the addresses in turn, and returns them when all are answered. Each round of addresses takes the
        next of the kinds, and the next of the source ports, if given.
        """
        if source_ports:
            check_bindable(self._machine, min(source_ports), max(source_ports))
        plan = [(addresses[i % len(addresses)], kinds[i // len(addresses) % len(kinds)],
                 source_ports[i // len(addresses)] if source_ports else 0) for i in range(count)]
        opened = self.start(plan)
        self._wait(lambda: all(connection.task or connection.failure for connection in opened), "new connections are answered")
        if failed := [str(connection) for connection in opened if not connection.task]:
            raise AssertionError(f"{len(failed)} of {count} connections did not open: {failed[:5]}")
        return opened

    def start(self, plan):
        """Connects without waiting. plan: [(address, kind, source port or 0)]."""
        with self._lock:
            return inside(self._machine.network, lambda: [self._connect(*each) for each in plan])

    def wake(self, connections):
        """Each of these asks once, unless it is waiting for an answer."""
        with self._lock:
            for connection in connections:
                if not connection.waiting and not connection.failure:
                    connection.asked, connection.asked_at = connection.asked + 1, time.monotonic()
                    self._send(connection, self._server.question)

    def close(self, connections):
        """An orderly close by the client; these take no part in a verdict."""
        with self._lock:
            for connection in connections:
                if not connection.failure:
                    self._close(connection)

    def reset(self, connections):
        """As close(), but by RST, which the server does not answer."""
        for connection in connections:
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close(connections)

    def stream(self, connections=None):
        """The servers send on these connections, or on all, from now on, and the client only acknowledges."""
        with self._lock:
            for connection in connections or self.all():
                self._send(connection, b">")

    def push(self):
        """Each server sends a line on all its connections. One connection to each carries the command."""
        with self._lock:
            for connection in {connection.task: connection for connection in self.all()}.values():
                self._send(connection, b"!")

    # -- results ---------------------------------------------------------------------------------
    def all(self, kind=None):
        """The open connections."""
        with self._lock:
            return [connection for connection in self._open.values() if kind in (None, connection.kind)]

    def verdict(self, wake=True):
        """Waits until each talking connection, and with wake each idle one, has an answer to a question asked from now on."""
        with self._lock:
            wanted = {connection: connection.asked + 1 for connection in self.all(None if wake else "talking")
                      if connection.kind != "short"}

        def settled():
            late = self._living([connection for connection, count in wanted.items() if connection.answered < count])
            self.wake(late)
            return not late
        self._wait(settled, "each connection is answered or has failed")
        return self.so_far()

    def so_far(self):
        """The verdict without any question or wait."""
        with self._lock:
            known = [connection for connection in self.all() if connection.task]
            fine = self._living(known)
            return Verdict(fine=fine, broken=[connection for connection in self._failed if connection.task_lived],
                           ended=[*(connection for connection in self._failed if connection.task and not connection.task_lived),
                                  *set(known).difference(fine)],
                           unopened=[connection for connection in self._failed if not connection.task])

    def deaf(self, action, lines=1):
        """Runs action(), and returns the connections that do not get so many pushed lines from then on. No client speaks."""
        wanted = {connection: connection.pushed + lines for connection in self.all()}
        action()

        def late():
            return [connection for connection, count in wanted.items() if connection.pushed < count]
        with contextlib.suppress(TimeoutError):
            wait_for(lambda: all(connection.failure for connection in late()), STALL_S, "each connection hears its server")
        return late()

    def failures(self, connections):
        """Wakes connections whose task has ended, and waits until each has failed: {failure: count}."""
        self.wake(connections)
        self._wait(lambda: all(connection.failure for connection in connections), "each connection has failed")
        return dict(collections.Counter(connection.failure for connection in connections))

    def _living(self, connections):
        lives = {task: self._server.lives(task) for task in {connection.task for connection in connections} if task}
        return [connection for connection in connections if not connection.failure and lives.get(connection.task, True)]

    def _wait(self, condition, what):
        """The thread fails a connection that has stalled, so the limit here is never the cause of a verdict."""
        wait_for(lambda: self._error or condition(), 3 * STALL_S, what)
        if self._error:
            raise self._error

    # -- the thread ------------------------------------------------------------------------------
    def _run(self):
        try:
            next_round = 0
            while not self._closing.is_set():
                self._epoll.poll(PERIOD_S / 4)
                with self._lock:
                    # Until the lock was taken, a new socket could get the number of a closed one.
                    for fd, _ in self._epoll.poll(0):
                        if fd in self._open:
                            self._serve(self._open[fd])
                    if time.monotonic() >= next_round:
                        self._round()
                        next_round = time.monotonic() + PERIOD_S
        except Exception as error:  # the next wait raises it
            self._error = error

    def _round(self):
        for connection in self.all():
            if connection.waiting and time.monotonic() - connection.asked_at > STALL_S:
                self._fail(connection, "stalled")
        self.wake(self.all("talking"))
        if self._to_replace:
            plan, self._to_replace = self._to_replace, []
            self.start(plan)

    def _connect(self, address, kind, source_port):
        made = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        if source_port:
            made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            made.bind(("", source_port))
        with contextlib.suppress(BlockingIOError):
            made.connect((address, self._port))
        connection = self._open[made.fileno()] = Connection(made, address, made.getsockname()[1], kind, time.monotonic())
        self._epoll.register(made, select.EPOLLOUT)
        self.opened += 1
        return connection

    def _serve(self, connection):
        if not connection.connected:
            connection.connected = True
            # An ICMP error that arrives during connect() is a soft error, which send() would not report.
            if error := connection.socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                self._fail(connection, os.strerror(error))
                return
            self._epoll.modify(connection.socket, select.EPOLLIN)
            self._send(connection, self._server.question)
            return
        try:
            data = connection.socket.recv(65536)
        except BlockingIOError:
            return
        except OSError as error:
            self._fail(connection, error.strerror)
            return
        *lines, connection.unparsed = (connection.unparsed + data).split(b"\n")
        for line in lines:
            if not connection.failure and (parsed := self._server.parse(line.decode())):
                self._take(connection, *parsed)
        if not data:
            self._fail(connection, "closed")

    def _take(self, connection, task, pushed):
        if not connection.task:
            first, last = self.accepting.get(task, (connection.asked_at,) * 2)
            connection.task, self.accepting[task] = task, (first, max(last, connection.asked_at))
        if task != connection.task:
            self._fail(connection, "answered by another task")
        elif pushed:
            connection.pushed += 1
        else:
            connection.answered += 1
            self.longest_wait_s = max(self.longest_wait_s, time.monotonic() - connection.asked_at)
            if connection.kind == "short":
                self._close(connection)

    def _send(self, connection, data):
        try:
            connection.socket.send(data)
        except OSError as error:
            self._fail(connection, error.strerror)

    def _fail(self, connection, failure):
        connection.task_lived = bool(connection.task) and self._server.lives(connection.task)
        connection.failure, connection.failed_at = failure, time.monotonic()
        self._close(connection)
        self._failed.append(connection)
        if self._replace and connection.kind != "short":
            self._to_replace.append((connection.address, connection.kind, 0))

    def _close(self, connection):
        del self._open[connection.socket.fileno()]
        self._epoll.unregister(connection.socket)
        connection.socket.close()
