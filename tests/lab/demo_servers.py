# SPDX-License-Identifier: BSD-2-Clause
"""The first scene of tests/demo: one node and a short file in front of three web servers that have nothing installed."""
import collections
import json

from .lab import Lab
from .servers import HTTP, Farm
from .waiting import wait_for

PORT = 8000
REQUESTS = 60
PATIENCE_S = 30

PICTURE = """
      client1 --- host1 ---+--- web1  10.99.0.11
                10.99.0.1  +--- web2  10.99.0.12      nginx, and no Fairlead
                           +--- web3  10.99.0.13
"""


class Scene:
    def __init__(self, lab, screen):
        self.lab, self.screen, self.host, self.ok = lab, screen, lab.host(1), True
        farm = Farm(lab)
        self.servers = [farm.add(f"web{number}").start(echo=(), lines=()) for number in (1, 2, 3)]

    def show(self, line, output=""):
        print(self.screen.bold(line))
        print("".join(f"  {row}\n" for row in output.splitlines()), end="", flush=True)

    def type(self, line):
        self.show(f"host1$ fairlead {line}", self.host.fairlead(*line.split()))

    def ask(self, *expected):
        text = self.lab.client.curl(f"http://{self.host.ip}:{PORT}/whoami?[1-{REQUESTS}]", "-H", "Connection: close", check=False)
        answers = collections.Counter(line.split()[0] for line in text.splitlines())
        failed = REQUESTS - sum(answers.values())
        good = not failed and set(answers) == set(expected)
        self.ok &= good
        print(f"  client1: {REQUESTS} new connections, {(self.screen.good if good else self.screen.bad)(f'{failed} failed')}")
        for name, count in sorted(answers.items()):
            print(f"  {name}  {self.screen.block * count} {count}")
        print(flush=True)

    def wait_health(self, *states):
        wait_for(lambda: states == tuple(row["state"] for row in sorted(
            json.loads(self.host.fairlead("backends", "--json")), key=lambda row: row["address"])), PATIENCE_S, "the verdicts")

    def play(self):
        first, second, third = self.servers
        web = {"name": "web", "ports": [{"published": PORT, "target": HTTP}], "scheduler": "wrr",
               "check": {"type": "http", "path": "/whoami", "interval": "500ms"},
               "backends": [first.backend(), second.backend(), third.backend(weight=2)]}
        rows = ",\n   ".join(f'"{key}": {json.dumps(value)}' for key, value in web.items())
        self.show("host1$ cat mesh.json", f'{{"services": [\n  {{{rows}}}]}}')
        self.show("host1$ fairleadd --static mesh.json &")
        self.host.start_daemon({"services": [web]}, timeout=PATIENCE_S)
        self.ask("web1", "web2", "web3")
        self.show("nginx ends on web2")
        second.programs.stop()
        self.wait_health("active", "failed", "active")
        self.type("backends")
        self.ask("web1", "web3")
        self.show("nginx starts again on web2")
        second.start(echo=(), lines=())
        self.wait_health("active", "active", "active")
        self.type(f"drain web {third.ip}")
        self.ask("web1", "web2")


def play(screen):
    """True if the client saw what it should."""
    print(PICTURE)
    with Lab(hosts=1, clients=1, watch_loops=False) as lab:
        scene = Scene(lab, screen)
        scene.play()
    return scene.ok
