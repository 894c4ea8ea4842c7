# SPDX-License-Identifier: BSD-2-Clause
"""A server that listens on some addresses alone, which the lab's programs cannot."""
import contextlib
import select
import socket
import threading

from support import TIMEOUT_S, any_address, make_socket

KINDS = (socket.SOCK_STREAM, socket.SOCK_DGRAM)
DATAGRAM_BYTES_MAX = 65535
REUSE_PORT = (socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)


class BoundProgram:
    """Answers each message, by TCP and UDP, with the machine's name and the address at which it arrived."""

    def __init__(self, machine, addresses, port):
        self._name = machine.name
        self._sockets = [make_socket(machine, kind, port, address, [REUSE_PORT]) for address in addresses for kind in KINDS]
        self._listeners = [made for made in self._sockets if made.type == socket.SOCK_STREAM]
        self._over, self._thread = threading.Event(), threading.Thread(target=self._serve)

    def __enter__(self):
        for listener in self._listeners:
            listener.listen()
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._over.set()
        self._thread.join()
        for made in self._sockets:
            made.close()

    def _serve(self):
        while not self._over.is_set():
            for ready in select.select(self._sockets, [], [], 0.02)[0]:
                with contextlib.suppress(ConnectionError):
                    self._answer(ready)

    def _answer(self, ready):
        if ready in self._listeners:
            self._sockets.append(ready.accept()[0])
            return
        message, sender = ready.recvfrom(DATAGRAM_BYTES_MAX)
        answer = f"{self._name} {ready.getsockname()[0]}".encode()
        if sender:
            ready.sendto(answer, sender)
        elif message:
            ready.send(answer)
        else:
            self._sockets.remove(ready)
            ready.close()


def open_flows(test, machine, address, port, count=1, kinds=KINDS):
    """So many connected sockets of each kind, until the test ends."""
    flows = [test.enterContext(make_socket(machine, kind, address=any_address(address))) for kind in kinds for _ in range(count)]
    for flow in flows:
        flow.connect((address, port))
    return flows


def ask_as_process(machine, address, port, protocol):
    """A node's socket hooks see its processes, but not the test's sockets."""
    script = f"exec 3<>/dev/{protocol}/{address}/{port} && echo >&3 && dd count=1 status=none <&3"
    return machine.output(["timeout", str(TIMEOUT_S), "bash", "-c", script])


def answers(flows, size=1):
    found = []
    for flow in flows:
        flow.send(b"x" * size)
        found.append(flow.recv(DATAGRAM_BYTES_MAX).decode())
    return found
