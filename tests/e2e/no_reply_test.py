#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""`udp_no_reply` on README.md's three nodes, before one syslog server."""
import json
import os
import signal
import socket
import struct
import time
import unittest

from balancers import Cluster
from failover import FRONT, SOURCE_PORTS
from premises import WAIT_S
from support import IS_ALONE, inside, make_socket, reasons, wait_for
from lab import releases
from lab.servers import service
from lab.tools import BUILD

SYSLOG = 514
WITHOUT_KEY = "9bc188d2"
CLIENTS = "10.200.0.0/24"
RATE, BURST = 20000, 100
IS_LONG = bool(os.environ.get("FL_LONG"))
COUNT = 100000 if IS_LONG else 2000


class NoReplyTest(Cluster, unittest.TestCase):
    servers = ("one",)

    def send_lines(self, server):
        """Each from a new port. Returns the sources that the server has seen."""
        senders = [self.enterContext(socket.socket(type=socket.SOCK_RAW, proto=socket.IPPROTO_UDP)) for _ in range(2)]
        for number, sender in enumerate(senders, 1):  # raw, because a socket for each line would be too slow
            sender.bind((f"10.200.0.{number}", 0))
        if IS_ALONE:  # a real client has a CPU of its own; here the nodes are still loading programs on the same ones
            os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))  # of this thread
        sources = set()
        start = time.monotonic()
        for first in range(0, COUNT, BURST):
            time.sleep(max(0, start + first / RATE - time.monotonic()))
            numbers = range(first, first + BURST)
            for number in numbers:
                address, port = divmod(number, SOURCE_PORTS)
                header = struct.pack("!4H", 1024 + port, SYSLOG, 16, 0)
                senders[address].sendto(header + b"%08d" % number, (FRONT, 0))
            lines = dict(server.recvfrom(100) for _ in numbers)
            self.assertEqual(set(map(int, lines)), set(numbers))
            sources.update(lines.values())
        if IS_LONG:
            rate = COUNT / (time.monotonic() - start)
            print(f"{COUNT} datagrams, {rate:.0f} a second, from {len(sources)} source ports")
            if IS_ALONE:
                self.assertGreater(rate, 0.95 * RATE)
        return sources

    def test_syslog_from_new_ports(self):
        self.client.own(CLIENTS)
        self.add(self.router, "route", f"{CLIENTS} via {self.client.ip}")
        server = self.enterContext(make_socket(self.one, socket.SOCK_DGRAM, SYSLOG))
        self.apply([service("syslog", SYSLOG, SYSLOG, [self.one], ("udp",), addresses=[FRONT], announce="arp", sources=[FRONT],
                            udp_no_reply=True)])
        self.assertIs(self.export()["services"][0]["udp_no_reply"], True)
        holder = self.holder()

        client = self.udp(FRONT, SYSLOG)
        client.send(b"hello")
        server.sendto(*server.recvfrom(100))
        wait_for(lambda: reasons(holder).get("drop_no_reply") == 1, WAIT_S, "the reply is counted")
        client.setblocking(False)
        self.assertRaises(BlockingIOError, client.recv, 100)

        sources = inside(self.client, lambda: self.send_lines(server))
        self.assertEqual({address for address, _ in sources}, {FRONT})
        self.assertLess(len(sources), COUNT / 2)
        self.assertFalse(reasons(holder).get("drop_source_ports"))
        self.assertLess(self.metric(holder, "service_source_ports_used_ratio"), 0.01)


@unittest.skipIf(releases.why_missing(WITHOUT_KEY), "the release is not in this checkout")
class OlderNodeTest(Cluster, unittest.TestCase):
    hosts, managers, servers = 2, 2, ("one",)

    @classmethod
    def start(cls, host):
        host.use_build(BUILD if host is cls.node or host.daemon.has_joined else releases.build(WITHOUT_KEY))
        super().start(host)

    def test_key_is_refused_until_all_nodes_know_it(self):
        syslog = service("syslog", SYSLOG, SYSLOG, [self.one], ("udp",), udp_no_reply=True)
        self.assertIn("udp-no-reply: node host2 runs an older release", self.apply([syslog], refused=True))
        self.lab.host(2).kill_daemon(signal.SIGINT)
        self.revive()
        file = json.dumps({"services": [syslog]})
        wait_for(lambda: not self.run_on(None, "apply", "-f", "-", input=file).returncode, WAIT_S, "the cluster takes the key")


if __name__ == "__main__":
    unittest.main()
