#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A task asks its own node's published UDP port, and shares an overlay network with the server.

    host1 (manager): echo, client
"""
import unittest

from swarm_support import Swarm, wait_for

from lab import debian

PROGRAM = """
import socket, sys
made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
if sys.argv[1] == "echo":
    made.bind(("", 53))
    while True:
        made.sendto(*made.recvfrom(9000))
routes = [line.split() for line in open("/proc/net/route")]
gateway = next(socket.inet_ntoa(bytes.fromhex(route[2])[::-1]) for route in routes if route[1] == route[7] == "00000000")
made.settimeout(0.2)
with open("/log", "a") as log:
    for size, address in enumerate((sys.argv[1], gateway, sys.argv[1]), 3000):
        answer = b""
        while len(answer) != size:
            made.sendto(bytes(size), (address, 5353))
            try:
                answer, sender = made.recvfrom(9000)
            except TimeoutError:
                pass
        print("right" if sender == (address, 5353) else f"{sender} for {address}", file=log, flush=True)
"""


class OwnPort(Swarm):
    hosts = 1

    def test_answers_come_from_the_address_that_was_asked(self):
        log = self.lab.dir / "answers"
        log.touch()
        self.manager.docker("load", "-i", debian.python(self.lab.dir / "udp.tar", "udp:1", PROGRAM))
        self.docker("network", "create", "-d", "overlay", "app")
        create, program = ("service", "create", "-d", "--network", "app"), ("udp:1", "python3", "/app.py")
        self.docker(*create, "--name", "echo", "--publish=5353:53/udp", *program, "echo")
        self.docker(*create, "--name", "client", "--restart-condition=none", "--mount", f"type=bind,source={log},target=/log",
                    *program, self.manager.ip)
        wait_for(lambda: log.read_text().count("\n") == 3, 30, "three answers")
        self.assertEqual(log.read_text(), "right\n" * 3)

    def tearDown(self):
        """The lab ends with the only test."""


if __name__ == "__main__":
    unittest.main()
