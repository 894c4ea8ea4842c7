#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""`fairlead watch` on the busy holder of README.md's three nodes. tshark and tcpdump read what it writes."""
import collections
import contextlib
import signal
import subprocess
import unittest

from arrivals import Arrivals
from dpdk_test import needs_dpdk
from premises import WAIT_S
from readme_examples import ClusterExample
from support import make_socket, wait_for
from lab.machine import endpoint, twin
from lab.tools import BUILD, program

WATCHERS_MAX = 4
FIELDS = ("frame.packet_flags_direction", "_ws.col.Source", "tcp.srcport", "_ws.col.Destination", "tcp.dstport", "tcp.flags", "tcp.payload",
          "frame.comment")
Packet = collections.namedtuple("Packet", "direction source source_port destination destination_port flags payload comment")
SYN, FIN = 2, 1


class WatchTest(ClusterExample, unittest.TestCase):
    def setUp(self):
        super().setUp()
        self.wait_states(active=2)
        self.holder = self.serving_node()
        self.watched = self.family(self.client.ip.rpartition(".")[0] + ".77")
        secondary = "/64 dev eth0 nodad preferred_lft 0" if ":" in self.watched else "/24 dev eth0"
        self.add(self.client, "address", self.watched + secondary)
        self.path = self.holder.folder / f"{self._testMethodName}.pcapng"

    def start_watch(self, *words, path=None, under=()):
        path = path or self.path
        path.unlink(missing_ok=True)
        process = self.holder.popen([*under, program(BUILD, "fairlead"), "watch", "-w", path, *words],
                                    stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.stderr.close)
        self.addCleanup(process.kill)
        wait_for(lambda: process.poll() is not None or (path.exists() and path.stat().st_size), WAIT_S, "the watch begins")
        return process

    @contextlib.contextmanager
    def watching(self, *words):
        process = self.start_watch(*words)
        yield
        process.send_signal(signal.SIGINT)
        self.assertEqual((process.wait(WAIT_S), process.stderr.read()), (0, ""))

    def tshark(self, *words):
        return subprocess.run(["tshark", "-n", "-r", "-", *words], input=self.path.read_bytes(), capture_output=True, check=True).stdout.decode()

    def packets(self):
        text = self.tshark("-T", "fields", *(word for field in FIELDS for word in ("-e", field)))
        return [Packet(*line.split("\t")) for line in text.splitlines()]

    def fetch(self, path):
        """From the watched address. Returns the client's port, the request, and the whole answer."""
        request = f"GET {path} HTTP/1.0\r\n\r\n".encode()
        with make_socket(self.client, port=0, address=self.watched) as made:
            made.connect((self.address, self.port))
            made.sendall(request)
            return made.getsockname()[1], request, b"".join(iter(lambda: made.recv(65536), b""))

    def wait_closed(self):
        wait_for(lambda: not self.client.output(f"ss -Htn state last-ack src [{self.watched}]"), WAIT_S, "the last ACK has come")

    def test_tshark_reads_one_clients_connection_on_both_legs(self):
        with Arrivals(self.client, self.address, self.port, 500) as others:
            wait_for(lambda: len(others.all) > 50, WAIT_S, "other clients come")
            with self.watching("--client", self.watched):
                before = len(others.all)
                port, request, answer = self.fetch("/whoami")
                self.wait_closed()
                wait_for(lambda: len(others.all) > before + 200, WAIT_S, "more clients come")
        _, source, server = answer.partition(b"\r\n\r\n")[2].decode().split()
        client, frontend = f"{self.watched}:{port}", f"{self.address}:{self.port}"
        ways = collections.defaultdict(list)
        for each in self.packets():
            ways[f"{each.source}:{each.source_port}", f"{each.destination}:{each.destination_port}"].append(each)
        payloads = {way: bytes.fromhex("".join(each.payload for each in packets)) for way, packets in ways.items()}
        self.assertEqual(payloads, {(client, frontend): request, (source, server): request, (server, source): answer, (frontend, client): answer})
        for way, packets in ways.items():
            self.assertTrue(int(packets[0].flags, 0) & SYN and any(int(each.flags, 0) & FIN for each in packets), way)
        self.assertEqual({each.comment.partition(":")[0] for each in ways[client, frontend]}, {"server_request"})
        self.assertEqual({each.comment.partition(":")[0] for each in ways[server, source]}, {"server_reply"})
        dumped = subprocess.run(["tcpdump", "-n", "-Z", "root", "-r", self.path], capture_output=True, check=True, text=True).stdout
        self.assertEqual(len(dumped.splitlines()), sum(map(len, ways.values())))

    def test_server_filter(self):
        server = self.family(self.one.ip)
        for name in (server, endpoint(server, 80)):
            with self.watching("--service", "web", "--server", name):
                names = self.names(self.address, 30)
            syns = [each for each in self.packets() if int(each.flags, 0) == SYN]
            self.assertEqual(collections.Counter(each.destination for each in syns),
                             {self.address: names.count("one"), server: names.count("one")})

    def test_nohup_keeps_it_through_a_logout(self):
        process = self.start_watch("--client", self.watched, under=["nohup"])
        process.send_signal(signal.SIGHUP)
        for _ in range(2):
            size = self.path.stat().st_size
            self.fetch("/")
            self.wait_closed()
            wait_for(lambda: self.path.stat().st_size > size, WAIT_S, "the file grows")
        self.assertIsNone(process.poll())
        process.terminate()
        process.wait(WAIT_S)

    def test_dropped_filter(self):
        with self.changed(allow=[self.family(self.client.ip)]), self.watching("--dropped"):
            self.names(self.address)
            with make_socket(self.client, port=0, address=self.watched) as made:
                made.settimeout(0.5)
                self.assertRaises(TimeoutError, made.connect, (self.address, self.port))
        self.assertEqual({(each.source, each.comment.partition(":")[0]) for each in self.packets()}, {(self.watched, "drop_access")})

    def test_lines_show_the_flags(self):
        self.repeat(lambda: self.fetch("/"), 0.1)
        self.assertRegex(self.holder.fairlead("watch", "--client", self.watched, "--limit", "60"), r":80 +\[S\] .* server_request ")

    def test_killed_commands_leave_nothing_behind(self):
        def buffers():
            return self.holder.output("bpftool map dump pinned /sys/fs/bpf/fairlead/maps/fl_buffers").count("key")
        before = buffers()
        watchers = [self.start_watch(path=self.path.with_suffix(f".{n}")) for n in range(WATCHERS_MAX)]
        self.assertEqual(buffers(), before + WATCHERS_MAX)
        self.assertEqual(self.start_watch().wait(WAIT_S), 1)
        for process in watchers:
            process.kill()
        wait_for(lambda: buffers() == before, WAIT_S, "the daemon frees the buffers")
        with self.watching():
            self.names(self.address, 1)
        self.assertTrue(self.packets())

    def test_z_detach_ends_it(self):
        """It runs last, because its holder does not return."""
        process = self.start_watch()
        self.holder.daemon.kill(signal.SIGTERM, WAIT_S)
        self.holder.fairlead("detach")
        self.assertEqual(process.wait(WAIT_S), 1)
        self.assertIn("the data plane was detached", process.stderr.read())


class WatchTcIpv6Test(WatchTest):
    mode, family = "tc", staticmethod(twin)


@needs_dpdk
class WatchDpdkTest(WatchTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
