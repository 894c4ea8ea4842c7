#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The connection log of README.md's three nodes, against nginx's own. With FL_LONG=1 there are 100,000 connections.
tests/unit/lbtables/events/tracker_test.c has each way in which a flow can end.
"""
import collections
import datetime
import json
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import time
import unittest

from dpdk_test import needs_dpdk
from failing_servers_test import IS_LONG
from failover import VIP, Balancers
from growth_peers_test import has_full_table
from growth_test import FIRST_ENTRIES
from premises import WAIT_S
from readme_examples import ClusterExample
from support import Http, connect, make_socket, wait_for
from lab.forger import Forger
from lab.machine import endpoint, twin
from lab.members import START_S
from lab.tools import BUILD, program

FOLDER = "/run/connections"
LOG = f"{FOLDER}/log"
CONNECTIONS = 100_000 if IS_LONG else 3000
OTHER_CLIENT, SINK_PORT = "198.51.100.77", 9000
LOOKS_S = 2.5  # in which the daemon logs a flow whose end no event has told of
QUEUE_LINES = 80_000  # more than the daemon keeps for a reader that is stuck


class Logging(ClusterExample):
    keys, arguments = {"log": "all"}, ("--connection-log", LOG)

    def start(self, server):
        (server.programs.data / "access.log").unlink(missing_ok=True)
        server.start(echo=(), lines=(), logs=True)

    def setUp(self):
        super().setUp()
        self.wait_states(active=2)
        self.holder = self.serving_node()
        for host in self.lab.hosts:
            host.run(f"mkdir -p {FOLDER}; rm -f {FOLDER}/*")
        wait_for(lambda: self.path().exists(), WAIT_S, "the daemon makes its file")
        self.client.run("sysctl -qw net.ipv4.tcp_max_tw_buckets=1000")

    def path(self, name=LOG, host=None):
        return pathlib.Path(f"/proc/{(host or self.holder).spaces.pid}/root{name}")

    def lines(self, name=LOG, host=None):
        """The whole ones."""
        path = self.path(name, host)
        return [json.loads(line) for line in path.read_text().split("\n")[:-1]] if path.exists() else []

    def line_of(self, own, host=None):
        """own: the client's end of a connection."""
        found = wait_for(lambda: [line for line in self.lines(host=host) if line.get("client") == own], WAIT_S, f"{own} is logged")
        self.assertEqual(len(found), 1, found)
        return found[0]

    def ask(self, seconds=0):
        with Http(self.client, self.address, self.port) as http:
            http.whoami()
            time.sleep(seconds)
            return endpoint(*http.socket.getsockname()[:2])

    def load(self, count, **options):
        flows = self.client.flows(endpoint(self.address, self.port), count, parallel=32, timeout=120, **options)
        self.assertEqual(flows.errors, {})

    def counted(self, name):
        return Balancers.metric(self.holder, f"connection_log_{name}")


class LogTest(Logging, unittest.TestCase):
    def nginx_lines(self):
        """(server, source) of each request."""
        return [(endpoint(self.family(server.ip), 80), endpoint(*line.split()[:2]))
                for server in self.farm.servers for line in (server.programs.data / "access.log").read_text().splitlines()]

    def test_log_agrees_with_nginx(self):
        began = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)
        self.load(CONNECTIONS)
        wait_for(lambda: len(self.lines()) >= CONNECTIONS, WAIT_S, "all connections are logged", every=0.5)
        lines = self.lines()
        self.assertEqual(len(lines), CONNECTIONS)
        self.assertEqual(collections.Counter((line["server"], line["source"]) for line in lines), collections.Counter(self.nginx_lines()))
        self.assertEqual({(line["service"], line["frontend"], line["end"]) for line in lines},
                         {("web", endpoint(self.address, self.port), "server_closed")})
        self.assertTrue(began <= datetime.datetime.fromisoformat(lines[0]["time"]) <= datetime.datetime.now(datetime.timezone.utc))
        self.assertEqual([self.lines(host=host) for host in self.lab.hosts if host is not self.holder], [[], []])

    def test_line_tells_how_the_connection_ended(self):
        line = self.line_of(self.ask(seconds=0.3))
        self.assertEqual((line["end"], line["retries"], line["protocol"]), ("client_closed", 0, "tcp"))
        self.assertGreaterEqual(line["duration_ms"], 300)
        with connect(self.client, self.address, self.port) as made:
            made.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            own = endpoint(*made.getsockname()[:2])
        self.assertEqual(self.line_of(own)["end"], "client_reset")

    def test_connection_from_before_the_log_has_one_line(self):
        with self.changed(log="off"):
            http = self.enterContext(Http(self.client, self.address, self.port))
            _, source = http.whoami()
        own = endpoint(*http.socket.getsockname()[:2])
        self.load(1000, rate=500)  # meanwhile the daemon looks for open connections
        http.close()
        line = self.line_of(own)
        self.assertEqual((re.sub(r"[][]", "", line["source"]), line["end"], line["duration_ms"]), (source, "client_closed", None))
        time.sleep(LOOKS_S)
        self.assertEqual(len(self.lines()), 1001)

    def test_errors_has_only_the_retried_and_the_refused(self):
        with self.changed(log="errors"):
            self.load(100)
            self.one.programs.kill()
            self.load(20)
            wait_for(self.lines, WAIT_S, "a retry is logged")
            self.assertEqual({(line["retries"] > 0, line["server"]) for line in self.lines()}, {(True, endpoint(self.family(self.two.ip), 80))})
        with self.changed(log="errors", allow=[self.family("192.0.2.1")]):
            self.assertRaises(TimeoutError, connect, self.client, self.address, self.port, 4242)
            refused = [line for line in self.lines() if line["client"] == endpoint(self.family(self.client.ip), 4242)]
            self.assertEqual({(line["end"], line["server"]) for line in refused}, {("denied", None)})

    def test_rotation_loses_no_line(self):
        self.repeat(lambda: self.path().rename(self.path(f"{LOG}.{time.monotonic()}")), 0.4)
        self.load(2000, rate=1000)

        def count():
            return sum(len(self.lines(f"{FOLDER}/{path.name}")) for path in self.path(FOLDER).iterdir())
        wait_for(lambda: count() == 2000, WAIT_S, "the files have all lines")
        self.assertGreater(len(list(self.path(FOLDER).iterdir())), 2)

    def test_full_disk_costs_no_connection(self):
        self.holder.run(f"mount -t tmpfs -o size=64k none {FOLDER}")
        self.addCleanup(self.holder.run, f"umount -l {FOLDER}")
        wait_for(lambda: self.path().exists(), WAIT_S, "the daemon makes its file")
        written, lost = self.counted("lines_total"), self.counted("lost_total")
        self.load(2000)
        wait_for(lambda: self.counted("lines_total") - written + self.counted("lost_total") - lost == 2000, WAIT_S, "each line is counted")
        self.assertIn("No space left on device; make room", self.holder.fairlead("doctor", check=False))
        kept = len(self.lines())
        self.holder.run(f"mount -o remount,size=1m {FOLDER}")
        self.line_of(self.ask())
        loss, = wait_for(lambda: [line for line in self.lines() if "lost_lines" in line], WAIT_S, "the log tells of its loss")
        self.assertEqual(kept + loss["lost_lines"], 2000)

    def test_stuck_reader_costs_no_connection_and_no_copy(self):
        self.holder.run(f"mkfifo {LOG}.new")
        reader = os.open(self.path(f"{LOG}.new"), os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        self.path(f"{LOG}.new").rename(self.path())
        lost = self.counted("lost_total")
        self.load(2 * QUEUE_LINES if IS_LONG else 3000)
        if IS_LONG:
            wait_for(lambda: self.counted("lost_total") > lost, WAIT_S, "the loss is counted")
        with Http(self.client, self.address, self.port) as http:
            http.whoami()
            for host in self.lab.hosts:
                wait_for(lambda: any(row["active"] for row in self.rows(host).values()), WAIT_S, f"{host.name} has the connection")
        self.holder.daemon.kill(signal.SIGTERM, WAIT_S)
        self.path().unlink()
        self.holder.daemon.start()
        wait_for(self.holder.daemon.is_ready, START_S, "the node is ready")

    def test_z_successor_logs_the_connections_that_it_inherits(self):
        """It runs last, because its holder does not return."""
        wait_for(lambda: Balancers.metric(self.holder, "failover_ready"), START_S, "a successor is ready")
        with Http(self.client, self.address, self.port) as http:
            _, source = http.whoami()
            own = endpoint(*http.socket.getsockname()[:2])
            wait_for(lambda: all(any(row["active"] for row in self.rows(host).values()) for host in self.lab.hosts), WAIT_S, "it is copied")
            Balancers.cut_power(self.holder)
            successor = self.serving_node()
            http.socket.settimeout(WAIT_S)
            http.whoami()
        line = self.line_of(own, successor)
        self.assertEqual((re.sub(r"[][]", "", line["source"]), line["end"], line["duration_ms"]), (source, "client_closed", None))


class CopiesTest(Logging, unittest.TestCase):
    def test_node_logs_no_connection_of_which_it_has_only_a_copy(self):
        """A node looks for its own flows in the table at its start, at a growth and at each apply."""
        forwarder, *others = self.lab.hosts
        self.one.prepare("dr", vip=VIP)
        self.lab.router.run(f"ip route replace {VIP} via {forwarder.ip}")
        listener = self.listen(self.one, SINK_PORT)
        direct = {"name": "direct", "forward": "dr", "addresses": [VIP], "ports": [{"published": SINK_PORT}],
                  "check": {"type": "none"}, "backends": [{"address": self.one.ip}]}
        self.node.reload({"services": [direct | {"log": "errors"}]}, WAIT_S)

        def count_active():
            return [sum(row["active"] for row in json.loads(host.fairlead("backends", "--json"))) for host in self.lab.hosts]
        with connect(self.client, VIP, SINK_PORT) as client, listener.accept()[0]:
            own = endpoint(*client.getsockname())
            wait_for(lambda: all(count_active()), WAIT_S, "it is copied")
            for sync in ({"sync": False}, {}):
                self.node.reload({"services": [direct | {"log": "all"}]} | sync, WAIT_S)
                time.sleep(LOOKS_S)
        self.line_of(own, forwarder)
        wait_for(lambda: not any(count_active()), WAIT_S, "its close is copied")
        time.sleep(LOOKS_S)
        self.assertEqual([line for host in others for line in self.lines(host=host)], [])


class GrowthTest(Logging, unittest.TestCase):
    arguments = (*Logging.arguments, "--no-containers")

    def test_log_and_watch_go_on_while_the_table_grows(self):
        self.assertFalse(has_full_table(self.holder))
        http = self.enterContext(Http(self.client, self.address, self.port))
        http.whoami()
        own = endpoint(*http.socket.getsockname()[:2])
        watch = self.holder.popen([program(BUILD, "fairlead"), "watch", "--client", OTHER_CLIENT, "--limit", "1"], stdout=subprocess.DEVNULL)
        self.addCleanup(watch.kill)
        self.add(self.client, "address", f"{OTHER_CLIENT}/24 dev eth0")
        self.node.reload({"services": [self.mesh["services"][0], self.sink()]}, WAIT_S)
        with Forger(self.one, self.holder) as forger:
            forger.send(self.client.ip, self.address, ((10000 + n, SINK_PORT) for n in range(FIRST_ENTRIES // 6)), 0)
        count = 0
        while not has_full_table(self.holder):
            self.assertLess(count, 100_000, "the table grows")
            self.load(500, rate=1000)
            count += 500
        self.assertIsNone(watch.poll())
        with make_socket(self.client, port=0, address=OTHER_CLIENT) as made:
            made.connect((self.address, self.port))
        self.assertEqual(watch.wait(WAIT_S), 0)
        http.close()
        self.assertIsNotNone(self.line_of(own)["duration_ms"])
        time.sleep(LOOKS_S)
        self.assertEqual(collections.Counter(line["end"] for line in self.lines()), {"server_closed": count, "client_closed": 2})

    def sink(self):
        return self.mesh["services"][0] | {"name": "sink", "ports": [{"published": SINK_PORT, "protocol": "udp"}], "log": "off",
                                           "check": {"type": "none"}}


class LogTcIpv6Test(LogTest):
    mode, family = "tc", staticmethod(twin)


@needs_dpdk
class LogDpdkTest(LogTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
