#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""`fairlead-bench load` against servers on loopback whose answers are known. load_test.py FAIRLEAD-BENCH"""
import asyncio
import json
import os
import pathlib
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from load_servers import CLOSE, RESET, SILENCE, Server, UdpServer, after, ok, status

BENCH = None
FAILURES = ("refused", "tls_failed", "broken", "late", "errors", "unasked")
HUNDRED = ("--rate", 1000, "--seconds", 0.1)  # requests
# For a connection each. The client gives up a second after the last one was due, and a busy server may need longer.
HUNDRED_SLOWLY = ("--rate", 50, "--seconds", 2)


def load(*options, exits=0):
    """The rows of the JSON, and the finished process."""
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder) / "load.json"
        done = subprocess.run([BENCH, "load", "--rounds", "1", "--seconds", "0.1", "--connections", "4", "--json", path,
                               *map(str, options)], capture_output=True, text=True, timeout=60)
        if done.returncode != exits:
            raise AssertionError(f"exit status {done.returncode}, not {exits}:\n{done.stdout}{done.stderr}")
        return json.loads(path.read_text()) if path.exists() else None, done


def one(server, *options, mode="requests", url="127.0.0.1:{}", exits=0):
    with server:
        rows, done = load("--target", url.format(server.port), "--mode", mode, *options, exits=exits)
    for note in rows[0]["notes"]:
        assert note in done.stdout, "the table has each note of the JSON"
    return rows[0]


def planted(faults, otherwise=lambda request: ok()):
    """faults: {number of the request: its answer}"""
    return lambda _, number, request: faults[number] if number in faults else otherwise(request)


def failures(row):
    return {key: row[key] for key in FAILURES if row[key]}


def notes(row):
    return "\n".join(row["notes"])


class HttpTest(unittest.TestCase):
    def test_framing(self):
        chunked = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nal\r\n7;x\r\npha xyz\r\n0\r\nTrailer: 1\r\n\r\n"
        for name, answer, opened in (
                ("length", b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nalpha", 4), ("chunked", chunked, 4),
                ("early hints", b"HTTP/1.1 103 Hints\r\n\r\n" + ok(), 4), ("until the end", (b"HTTP/1.0 200 OK\r\n\r\nalpha", CLOSE), 100),
                ("close", b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 6\r\n\r\nalpha\n", 100)):
            with self.subTest(name):
                pace = HUNDRED_SLOWLY if opened > 4 else HUNDRED
                row = one(Server(lambda *_, answer=answer: answer), "--id", "body", *pace, "--connections", 4)
                self.assertEqual((row["backends"], failures(row), row["opened"], row["breaks"]), ({"alpha": 100}, {}, opened, 0))
                self.assertEqual("the server ended connections" in notes(row), opened > 4)

    def test_planted_faults_are_counted_exactly(self):
        faults = {3: status(404), 5: status(429), 7: status(400), 11: status(503), 13: status(301), 17: CLOSE, 19: RESET,
                  23: (ok()[:-3], CLOSE), 29: b"SSH-2.0\r\n", 31: b"\0\0\x12\x04", 37: ok() + b"surplus",
                  41: b"HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n"}
        row = one(Server(planted(faults)), *HUNDRED, "--threads", 3, "--connections", 7)
        self.assertEqual(row["statuses"], {"2xx": 88, "3xx": 1, "4xx": 3, "5xx": 1})
        self.assertEqual((row["answered"], row["malformed"], row["failed"]), (89, 4, 11))
        self.assertEqual(failures(row), {"errors": 8, "broken": 3})

    def test_only_errors(self):
        row = one(Server(lambda *_: status(400)), exits=1)
        self.assertEqual((row["answered"], row["per_second"], set(row["latency_ms"].values())), (0, 0, {None}))
        self.assertRegex(notes(row), r"all failed: \d+ status 4xx. First error: status 400")

    def test_losses_spoil_neither_rate_nor_latency(self):
        row = one(Server(planted({10: SILENCE, 20: SILENCE})), "--rate", 200, "--seconds", 0.5, "--timeout", 1.5)
        self.assertEqual((row["answered"], failures(row)), (98, {"late": 2}))
        self.assertLess(row["latency_ms"]["worst"], 1500)
        self.assertGreater(row["per_second"], 70, "dividing by the timeout too gives 61")
        self.assertLessEqual(row["per_second"], 196)

    def test_a_stall_counts_for_each_request_that_it_delays(self):
        """At 200 requests a second, 60 are due in a stall of 300 ms. The 11th worst of them waits 250 ms."""
        def stalls(_, number, request):
            return after(0.3, ok()) if number == 5 else ok()
        row = one(Server(stalls), "--connections", 1, "--rate", 200, "--seconds", 0.5)
        self.assertEqual((row["answered"], failures(row)), (100, {}))
        self.assertGreaterEqual(row["latency_ms"]["p90"], 250)
        self.assertGreaterEqual(row["latency_ms"]["worst"], 300)
        self.assertGreaterEqual(row["queued"], 59)
        self.assertIn("waited for a free connection", notes(row))

    def test_overload(self):
        """The server takes 50 ms for one request at a time. Its queue drains after the end, which is not its rate."""
        lock = asyncio.Lock()

        async def slow(*_):
            async with lock:
                return await after(0.05, ok())
        row = one(Server(slow), "--rate", 1000, "--seconds", 0.2, "--connections", 2)
        self.assertEqual(row["answered"] + row["unasked"], 200)
        self.assertGreater(row["answered"], 6)
        self.assertLess(row["per_second"] * 0.2, row["answered"] - 1)
        self.assertRegex(notes(row), r"fell behind --rate: \d+ requests were never sent")

    def test_a_rate_uses_all_connections(self):
        server = Server(lambda connection, *_: ok(b"%d" % connection))
        row = one(server, "--connections", 50, "--rate", 500, "--seconds", 0.1, "--id", "x-backend", "--threads", 3)
        self.assertEqual((server.connections, len(row["backends"]), row["share"]), (50, 50, {"least": 1, "most": 1}))

    def test_new_connections(self):
        server = Server(lambda connection, *_: ok(b"alpha" if connection % 4 else b"beta"))
        row = one(server, *HUNDRED_SLOWLY, "--id", "x-backend", mode="connections")
        self.assertEqual((server.connections, row["backends"]), (100, {"alpha": 75, "beta": 25}))
        self.assertEqual(row["share"], {"least": 0.5, "most": 1.5})

    def test_unknown_figures(self):
        row = one(Server(planted({1: status(204)})), "--rate", 500, "--id", "x-backend")
        self.assertEqual([name for name, value in row["latency_ms"].items() if value is None], ["p99", "p99.9"])
        self.assertEqual((row["share"], row["moves"]), ({"least": None, "most": None}, None))
        self.assertIn("too few samples for p99: 50 of 100", notes(row))
        self.assertIn("the spread is unknown: 1 responses had no id", notes(row))

    def test_refused(self):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            with Server(lambda *_: ok()) as server:
                rows, _ = load(f"127.0.0.1:{server.port}", f"127.0.0.1:{closed.getsockname()[1]}", "--mode", "connections",
                               *HUNDRED, exits=1)
        self.assertEqual([(row["answered"], failures(row)) for row in rows], [(100, {}), (0, {"refused": 100})])

    def test_request(self):
        server = Server(lambda *_: ok())
        one(server, "-H", "host: shop.example", "--header", "X-One: 1", "--body", "a=b", "--rate", 10, url="http://127.0.0.1:{}/a?b=c#d")
        self.assertEqual(server.last, b"POST /a?b=c HTTP/1.1\r\nhost: shop.example\r\nX-One: 1\r\nContent-Length: 3\r\n\r\na=b")
        server = Server(lambda *_: b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", address="::1")
        self.assertEqual(one(server, "--method", "HEAD", "--path", "/p", *HUNDRED, url="six=[::1]:{}")["answered"], 100)
        self.assertEqual(server.last, b"HEAD /p HTTP/1.1\r\nHost: [::1]:%d\r\n\r\n" % server.port)

    def test_long_connections(self):
        """One breaks during a request, one between two, and one ends with notice. Another changes its backend."""
        faults = {10: RESET, 20: (ok(), CLOSE), 30: ok().replace(b"OK\r\n", b"OK\r\nConnection: close\r\n"), 6: ok(b"beta")}
        row = one(Server(planted(faults)), "--connections", 1, "--rate", 100, "--seconds", 0.4, "--id", "body", mode="long")
        self.assertEqual((row["breaks"], row["opened"], row["moves"]), (2, 4, 2))
        self.assertIn("2 of 4 connections broke", notes(row))

    def test_a_client_that_is_paused_and_interrupted(self):
        asked = threading.Event()
        with Server(lambda *_: asked.set() or ok()) as server, subprocess.Popen(
                [BENCH, "load", "--mode", "long", f"127.0.0.1:{server.port}"], stdout=subprocess.PIPE, text=True) as process:
            self.assertTrue(asked.wait(30))
            process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, process.pid, os.WSTOPPED)
            time.sleep(0.1)  # 5 requests become due
            process.send_signal(signal.SIGINT)
            process.send_signal(signal.SIGCONT)
            self.assertRegex(process.communicate(timeout=30)[0], r"(?s)the client itself sent \d+ requests .* late.*interrupted")
        self.assertEqual((process.returncode, server.connections), (0, 50))

    def test_table(self):
        with Server(lambda *_: ok(b"a")) as first, Server(lambda *_: ok(b"b")) as other:
            rows, done = load("--target", f"one=127.0.0.1:{first.port}", "--target", f"other=127.0.0.1:{other.port}")
        self.assertEqual([(row["target"], row["mode"]) for row in rows],
                         [("one", "requests"), ("other", "requests"), ("one", "connections"), ("other", "connections")])
        self.assertRegex(done.stdout, r"(?m)^other +\d+ ")

    def test_mistakes(self):
        web, echo = "127.0.0.1:9", "tcp://127.0.0.1:9"
        for options, said in (
                ((), "--target HOST:PORT is missing"), (("--target", "here"), "HOST:PORT"), (("::1:80",), "brackets"),
                (("ftp://127.0.0.1",), "scheme"), (("http://127.0.0.1:99999",), "port"), (("udp://127.0.0.1",), "HOST:PORT"),
                (("http://me@127.0.0.1",), "Authorization"), ((web, "--http2"), "h2load"), (("h2c://127.0.0.1",), "HTTP/2"),
                ((web, "--connections", 0), "not a value for --connections"), ((web, "--path", "x"), "not a value"),
                ((web, "--rounds", 1.5), "whole"), ((web, "--threads", 5), "--connections"), ((web, "-H", "a b"), "Name: value"),
                ((web, "-H", "A: b\r\nC: d"), "one line"), ((web, "-H", "Content-Length: 1"), "--body"),
                ((web + "/a", "--path", "/b"), "path of its own"), ((web, "-k"), "https://"), ((web, "--size", 99), "udp://"),
                ((echo, "--body", "x"), "HTTP target"), ((echo, "--id", "body"), "names no backend"),
                ((web, "--body-file", "/nowhere"), "No such file"), ((web, "--json", "/nowhere/x"), "No such file"),
                (("https://127.0.0.1:9", "--cacert", __file__), "PEM")):
            with self.subTest(options):
                self.assertIn(said, load(*options, exits=2)[1].stderr)


class TlsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.certificate, key = cls.folder / "certificate.pem", cls.folder / "key.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=test", "-keyout", key, "-out",
                        cls.certificate, "-addext", "subjectAltName=DNS:shop.example"], check=True, capture_output=True)
        cls.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        cls.tls.load_cert_chain(cls.certificate, key)
        cls.tls.sni_callback = lambda _, name, __: setattr(cls, "name", name)

    def one(self, server, *options, exits=0):
        return one(server, "--rate", 20, "--connections", 1, *options, url="https://127.0.0.1:{}", exits=exits)

    def test_verified_with_large_bodies(self):
        body = self.folder / "body"
        body.write_bytes(bytes(range(256)) * 20000)
        server = Server(lambda *_: ok(b"x" * 100000), self.tls)
        row = self.one(server, "--cacert", self.certificate, "--sni", "shop.example", "--method", "PUT", "--body-file", body, "--rate", 10)
        self.assertEqual((row["answered"], failures(row), self.name), (1, {}, "shop.example"))
        self.assertTrue(server.last.endswith(b"\r\n\r\n" + body.read_bytes()))

    def test_not_verified(self):
        for options, said in (((), "self-signed certificate; use --cacert"), (("--cacert", self.certificate), "mismatch; use --sni"),
                              (("--cacert", self.certificate, "--sni", "other.example"), "hostname mismatch")):
            with self.subTest(options):
                server = Server(lambda *_: ok(), self.tls)
                row = self.one(server, *options, exits=1)
                self.assertEqual((list(failures(row)), server.requests), (["tls_failed"], 0))
                self.assertIn(said, notes(row))
        self.assertEqual(self.one(Server(lambda *_: ok(), self.tls), "--insecure")["answered"], 2)


class EchoTest(unittest.TestCase):
    def test_tcp(self):
        faults = {10: b"y" * 65000, 20: CLOSE}
        row = one(Server(planted(faults, bytes), echo=True), "--rate", 300, "--size", 65000, url="tcp://127.0.0.1:{}")
        self.assertEqual((row["answered"], failures(row)), (28, {"errors": 1, "broken": 1}))

    def test_udp(self):
        """A duplicate does not answer the next request, and a flow keeps its port after a loss."""
        ports = set()

        def answer(port, number, request):
            ports.add(port)
            return {10: (b"alpha " + request,) * 2, 20: SILENCE, 30: SILENCE, 40: b"wrong"}.get(number, b"alpha " + request)
        row = one(UdpServer(answer), *HUNDRED, "--timeout", 1, "--id", "body", url="udp://127.0.0.1:{}")
        self.assertEqual((row["backends"], failures(row), row["stale"]), ({"alpha": 97}, {"late": 2, "errors": 1}, 1))
        self.assertEqual(len(ports), 4)


if __name__ == "__main__":
    BENCH = sys.argv.pop(1)
    unittest.main()
