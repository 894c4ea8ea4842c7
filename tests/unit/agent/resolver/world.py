# SPDX-License-Identifier: BSD-2-Clause
"""
A resolver (driver.c) and three name servers, in namespaces with only loopback and an /etc of their own.

The sockets are real, and the clock is not: it moves only while nothing is under way. So a bound on time holds on any machine.
"""
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3]))
from lab.name_server import NameServer  # noqa: E402

DRIVER = os.path.abspath(sys.argv.pop(1))
ADDRESSES = ("127.0.0.1", "127.0.0.2", "::1")
PROMISE_S = 7
INSIDE = "FL_IN_A_WORLD"


def main():
    if os.geteuid():
        sys.exit(77)  # skipped
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--propagation", "private", "--net", "--uts", sys.executable, *sys.orig_argv[1:]])
    subprocess.run("ip link set lo up && mount -t tmpfs tmpfs /etc", shell=True, check=True)
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})  # for World._await_packets
    unittest.main()


def bound(address, kind, port=53):
    made = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
    made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    made.bind((address, port))
    return made


class World:
    def __init__(self):
        self.zone, self.log, self.files_max = {}, [], 4096
        self.pools = {}  # {service: {server: (weight, tier)}}
        self.on_pool = lambda service, pool: None
        self.now_ms, self.due_ms, self.is_pending = 1000, 0, False
        self.servers = [NameServer(bound(at, socket.SOCK_DGRAM), bound(at, socket.SOCK_STREAM), self.zone) for at in ADDRESSES]
        self.folder = pathlib.Path(tempfile.mkdtemp(dir="/etc"))
        self._echo = bound(ADDRESSES[0], socket.SOCK_DGRAM, 7)
        self._driver = self._mesh = None
        socket.sethostname("node")
        self.hosts("")
        self.configure()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for each in *self.servers, self._echo:
            each.close()
        self.stop()

    @staticmethod
    def configure(more="", servers=ADDRESSES[:1]):
        pathlib.Path("/etc/resolv.conf").write_text("".join(f"nameserver {address}\n" for address in servers) + more)

    @staticmethod
    def hosts(text):
        pathlib.Path("/etc/hosts.new").write_text(text)
        os.rename("/etc/hosts.new", "/etc/hosts")

    def fail(self, key, fault):
        """At all name servers."""
        for server in self.servers:
            server.faults[key] = fault

    def serve(self, **services):
        """Each is a name, or a service's keys. Returns when a daemon would apply the mesh."""
        self._mesh = {"services": []}
        for port, (name, keys) in enumerate(services.items(), 1000):
            if isinstance(keys, str):
                keys = {"backends": [{"address": keys}]}
            self._mesh["services"].append({"name": name, "ports": [{"published": port}], **keys})
        self._apply()

    def stop(self):
        if self._driver:
            self._driver.communicate()
            assert self._driver.returncode == 0
        self._driver = None

    def restart(self):
        self.stop()
        self._apply()

    def boot(self):
        self.stop()
        shutil.rmtree(self.folder / "state", ignore_errors=True)
        (self.folder / "run").rename(self.folder / "state")
        self._apply()

    def descriptors(self):
        return len(os.listdir(f"/proc/{self._driver.pid}/fd")) - 3

    def run(self, seconds=PROMISE_S, until=lambda: False):
        end_ms = self.now_ms + round(seconds * 1000)
        self._settle()
        while self.now_ms < end_ms and not until():
            replies_ms = [int(reply[0] * 1000) + 1 for server in self.servers for reply in server.delayed]
            self.now_ms = min(end_ms, self.due_ms or end_ms, *replies_ms)
            self._settle()

    def _apply(self):
        if not self._driver:
            self._driver = subprocess.Popen(["prlimit", f"--nofile={self.files_max}", DRIVER, self.folder / "run", self.folder / "state"],
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            self._tell(self.now_ms)
        self._tell(json.dumps(self._mesh))
        self.run(2, until=lambda: not self.is_pending)
        assert not self.is_pending

    def _await_packets(self):
        """A CPU delivers its loopback packets in order, but a busy one does so later. A handshake has three."""
        for _ in range(3):
            self._echo.sendto(b"", self._echo.getsockname())
            self._echo.recv(1)

    def _settle(self):
        is_busy = True
        while is_busy:
            self._await_packets()
            is_busy = self._tell(self.now_ms)
            self._await_packets()
            for server in self.servers:
                is_busy |= server.work(self.now_ms / 1000)

    def _tell(self, line):
        print(line, file=self._driver.stdin, flush=True)
        for kind, *words in map(str.split, self._driver.stdout):
            if kind == "idle":
                self.due_ms, self.is_pending, has_worked = map(int, words)
                return has_worked
            if kind == "log":
                self.log.append(" ".join(words))
            else:
                rows = (word.split(",") for word in words[1:])
                self.pools[words[0]] = {server: (int(weight), int(tier)) for server, weight, tier in rows}
                self.on_pool(words[0], self.pools[words[0]])
        raise AssertionError("the driver has ended")
