# SPDX-License-Identifier: BSD-2-Clause
"""
The part "networks" of tests/nightly/upgrade: the sockets of tasks that the earlier build started.

    host1: the task "asker", and a program of the node        host2: the task "echo"        client: a server outside
"""
import collections
import sys
import time

from lab import debian, releases, wait_for
from lab.meshes import found_cluster
from lab.tools import BUILD

PORT, WAIT_S = 7000, 60
UDP_FAILURES_MAX = 3  # of one socket, while a node exchanges its hooks and translates its tasks' links
PROGRAM = f"""
import os, socket, socketserver, sys, threading, time
from socket import SOCK_DGRAM, SOCK_STREAM
if sys.argv[1] == "echo":
    class Stream(socketserver.BaseRequestHandler):
        def handle(self):
            while data := self.request.recv(100):
                self.request.sendall(data)
    datagrams = socket.socket(type=SOCK_DGRAM)
    datagrams.bind(("", {PORT}))
    threading.Thread(target=socketserver.ThreadingTCPServer(("", {PORT}), Stream).serve_forever, daemon=True).start()
    while True:
        datagrams.sendto(*datagrams.recvfrom(100))
log = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
def dial(host, kind):
    made = socket.socket(type=kind)
    made.settimeout(5)
    made.connect((socket.gethostbyname(host), {PORT}))
    return made
def ask(name, host, kind, keeps):
    kept = None
    while True:
        try:
            made = kept or dial(host, kind)
            kept = made if keeps else None
            made.send(b"x")
            data, peer = made.recvfrom(100)
            outcome = "ok" if data == b"x" and peer in (None, made.getpeername()) else "wrong"
        except OSError as error:
            outcome = type(error).__name__
        os.write(log, f"{{name}} {{outcome}}\\n".encode())
        time.sleep(0.05)
for way, host in (word.split("=") for word in sys.argv[2:]):
    for protocol, kind in (("tcp", SOCK_STREAM), ("udp", SOCK_DGRAM)):
        for age in ("kept", "new"):
            threading.Thread(target=ask, args=(f"{{way}}/{{protocol}}/{{age}}", host, kind, age == "kept")).start()
"""


class Askers:
    def __init__(self, log):
        self.log, self.read = log, 0
        log.touch()

    def take(self, sockets):
        """The outcomes since the last call, once so many sockets have had ten answers from now on."""
        def lines(first):
            return [tuple(line.split()) for line in self.log.read_text().split("\n")[first:-1]]

        def answered():
            return sum(outcome == "ok" and count >= 10 for (_, outcome), count in collections.Counter(lines(now)).items())
        now, deadline = len(lines(0)), time.monotonic() + WAIT_S
        while answered() < sockets and time.monotonic() < deadline:
            time.sleep(0.2)
        found = collections.Counter(lines(self.read))
        self.read += found.total()
        return found


def play(lab, counters):
    """Returns what was wrong."""
    first, second = lab.hosts[:2]
    if releases.FIRST in first.engine.build.parts:
        return []  # the first release has no traffic on overlay networks
    found_cluster(lab, managers=1)
    image = debian.python(lab.dir / "sockets.tar", "sockets:1", PROGRAM)
    for host in (first, second):
        host.docker("load", "-i", image)
    first.docker("network", "create", "-d", "overlay", "app")
    askers, wrong = Askers(lab.dir / "outcomes"), []
    lab.client.popen([sys.executable, "-c", PROGRAM, "echo"])

    def create(name, host, options, words):
        first.docker("service", "create", "-d", "--name", name, "--network", "app", "--stop-signal=SIGKILL",
                     f"--constraint=node.hostname=={host.name}", *options, "sockets:1", "python3", "/app.py", *words)
        wait_for(lambda: first.engine.tasks(name), WAIT_S, f"{name} runs")

    def check(event):
        found = askers.take(16)
        failed = {key: count for key, count in found.items() if key[1] != "ok"}
        print(f"networks, {event}: {found.total()} rounds by {len({name for name, _ in found})} sockets, failed: {failed}", flush=True)
        too_many = any(count > UDP_FAILURES_MAX or "/tcp/" in name or outcome == "wrong" for (name, outcome), count in failed.items())
        if too_many or sum(outcome == "ok" and count >= 10 for (_, outcome), count in found.items()) != 16:
            wrong.append(f"networks, {event}: {dict(found)}")

    def upgrade(host):
        host.engine.stop()
        host.use_build(BUILD)
        host.engine.start()
        wait_for(lambda: host.engine.log_path.read_text().count("routing mesh:") == 2, WAIT_S, "it has taken over")
    create("echo", second, ["-p", f"{PORT}:{PORT}", "-p", f"{PORT}:{PORT}/udp"], ["echo"])
    create("asker", first, ["--mount", f"type=bind,source={askers.log},target=/log"],
           ["/log", "virtual-ip=echo", f"own-node={first.ip}", f"outside={lab.client.ip}"])
    first.popen([sys.executable, "-c", PROGRAM, askers.log, "localhost=127.0.0.1"])
    askers.take(16)
    check("before")
    for host in lab.hosts:
        wrong += counters.fallen_in(lambda: upgrade(host))
        check(f"{host.name} is upgraded")
    return wrong
