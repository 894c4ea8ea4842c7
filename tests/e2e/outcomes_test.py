#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The outcomes of handshakes, with exact counts: one backend answers, one refuses and one hangs.

    client1 --+-- host1: the namespaces good, closed and hung      "tasks", by rr
              +-- web1: the ports 81 (good), 82 (closed) and 83    "servers", by rr
"""
import contextlib
import ctypes
import json
import select
import signal
import socket
import struct
import sys
import unittest

from support import make_socket, start_lab, wait_for
from metrics_test import PORT, Page
from lab.servers import Farm, service

TASKS, SERVERS, TARGET = 8000, 8001, 81
EACH = 4  # connections for each backend and family
WAIT_S = 30
SO_ATTACH_FILTER = 26
DROP_ALL = ctypes.create_string_buffer(struct.pack("HBBI", 0x06, 0, 0, 0))  # BPF_RET 0
HANGS = [(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(DROP_ALL)))]
DIAL_FIVE = f"""
import socket
for _ in range(5):
    socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK).connect_ex(("127.0.0.1", {TASKS}))
"""


class OutcomesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=1, ipv6=True)
        cls.node, cls.web1 = cls.lab.host(1), Farm(cls.lab).add("web1")
        cls.tasks = [cls.node.task(name) for name in ("good", "closed", "hung")]
        cls.mesh = cls.lab.mesh([{**cls.lab.service("tasks", TASKS, TARGET, cls.tasks), "scheduler": "rr"}])
        cls.mesh["services"].append(service("servers", SERVERS, TARGET, [cls.web1.backend(port=TARGET + i) for i in range(3)],
                                            scheduler="rr", retries=0, eject="off"))
        for each in cls.mesh["services"]:
            each["families"] = ["ipv4", "ipv6"]
        cls.start()

    @classmethod
    def start(cls):
        cls.node.start_daemon(cls.mesh, ["--metrics-addr", f"127.0.0.1:{PORT}"], WAIT_S)

    def listen(self, where, port, options=()):
        listener = self.enterContext(make_socket(where, port=port, address="::", options=options))
        listener.listen()
        return listener

    def dial(self, address, port):
        made = self.enterContext(make_socket(self.lab.client, address="::" if ":" in address else "0.0.0.0"))
        made.setblocking(False)
        made.connect_ex((address, port))

    def counts(self, name, backends):
        """For each backend: answered, refused, unanswered, completed, timed and resets."""
        page = Page(self.node)
        return [(*(page.sum("fairlead_task_handshakes_total", name, backend, outcome)
                   for outcome in ("answered", "refused", "unanswered")),
                 *(page.sum(f"fairlead_task_{family}", name, backend)
                   for family in ("handshakes_completed_total", "handshake_seconds_count", "resets_total")))
                for backend in backends]

    def test_each_outcome_is_counted_once(self):
        listeners = [self.listen(self.tasks[0], TARGET), self.listen(self.web1, TARGET)]
        self.listen(self.tasks[2], TARGET, HANGS)
        self.listen(self.web1, TARGET + 2, HANGS)
        # The neighbours are known before anything is counted: ARP and ND may lose a first packet.
        self.node.run(f"ping -c1 -w{WAIT_S} {self.web1.ip}; ping -c1 -w{WAIT_S} {self.lab.client.ip6}")
        for port in (TASKS, SERVERS):
            for address in (self.node.ip, self.node.ip6):
                for _ in range(3 * EACH):
                    self.dial(address, port)
        for listener in listeners:
            self.assertTrue(select.select([listener], [], [], WAIT_S)[0])
            with listener.accept()[0] as aborted:
                aborted.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        backends = {"tasks": [task.address for task in self.tasks], "servers": [f"{self.web1.ip}:{TARGET + i}" for i in range(3)]}
        n = 2 * EACH
        wanted = [(n, 0, 0, n, n, 1), (0, n, 0, 0, 0, 0), (0, 0, n, 0, 0, 0)]

        def check():
            for name, addresses in backends.items():
                found = self.counts(name, addresses)
                self.assertIn(found[0][4], range(1, n + 1))  # two SYNs may share a slot for their times
                self.assertEqual([(*found[0][:4], n, found[0][5]), *found[1:]], wanted, name)

        def fits():
            with contextlib.suppress(AssertionError):
                return check() is None
            return False
        with contextlib.suppress(TimeoutError):  # the next line says what differs
            wait_for(fits, WAIT_S, "all are counted")
        check()
        self.assertEqual(Page(self.node).check(), "")
        self.assertRegex(self.node.fairlead("backends"), rf"{self.tasks[1].address} .*\(0 answered, {n} refused, 0 unanswered, 0 reset\)")
        self.assertEqual({row["name"]: row["handshakes"] for row in json.loads(self.node.fairlead("services", "--json"))},
                         dict.fromkeys(backends, {"answered": n, "refused": n, "unanswered": n, "completed": n, "resets": 1}))

        # The clients of the hung backends go on repeating their SYNs.
        self.assertEqual(self.node.kill_daemon(signal.SIGINT), 0)
        self.start()
        check()

        before = Page(self.node).sum("fairlead_task_connections_total", "tasks")
        self.node.run([sys.executable, "-c", DIAL_FIVE])  # only the node's own processes pass its socket hooks
        wait_for(lambda: Page(self.node).sum("fairlead_task_connections_total", "tasks") == before + 5, WAIT_S,
                 "connections to localhost are counted")


if __name__ == "__main__":
    unittest.main()
