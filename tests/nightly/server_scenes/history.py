# SPDX-License-Identifier: BSD-2-Clause
"""
A random history of changes under open connections. No change waits for the one before: a reload is only signalled, a check
flaps at its own pace, and the daemon may be killed in the middle of either. After each round of changes, new connections
must go to the servers that the model names. No connection may fail at any time, because every server lives throughout.

    client1 -- router -- switch -- host1 (with a local backup), server1 ... server6
"""
import collections
import dataclasses
import ipaddress
import random
import signal
import time

from lab import Lab, wait_for
from lab.connections import Connections
from lab.servers import HTTP, LINES, VIP, Farm, Programs, service

from . import report

SERVERS, ROUND, OPEN_MAX, PROBES = 6, 10, 400, 150
FORWARDS = ("fullnat", "nat", "dr")
REACH_ALL = ("mh", "sh", "rr", "wrr")  # with so many probes
SCHEDULERS = (*REACH_ALL, "lc", "wlc", "sed", "nq", "twos", "fo")
PROBERS = ipaddress.ip_network("198.18.0.0/15")  # each probe has a new address, and so no affinity
CHECK = {"type": "http", "port": HTTP, "interval": "200ms", "timeout": "200ms", "rise": 1, "fall": 2}
WAIT_S = 60


@dataclasses.dataclass(eq=False)
class Model:
    """Of one server. overrides: by the file's keys."""
    server: object
    file: dict
    listed: bool = True
    healthy: bool = True
    overrides: dict = dataclasses.field(default_factory=dict)

    @property
    def usable(self):
        values = self.file | self.overrides
        return self.listed and self.healthy and values["state"] == "active" and values["weight"] > 0


class History:
    def __init__(self, lab, seed):
        self.lab, self.node, self.random = lab, lab.host(1), random.Random(seed)
        farm = Farm(lab)
        self.models = [Model(farm.add(f"server{n}").start(echo=()), {"state": "active", "weight": 1}) for n in range(1, SERVERS + 1)]
        for model in self.models:
            model.server.prepare("nat").prepare("dr")
            self.health_file(model).touch()
        self.backup = Programs(self.node, address="127.0.0.1").start(http=(), echo=(), lines=(LINES + 1,))
        farm.route([self.node])
        lab.client.own(str(PROBERS))
        lab.router.run(f"ip route add {PROBERS} via {lab.client.ip}")
        self.options, self.probed = {"scheduler": "rr"}, 0
        # The daemon may see a round's files and commands in another order, or skip files. So a round sets a value only once.
        self.touched = set()

    def health_file(self, model):
        return self.lab.static / model.server.name

    def mesh(self):
        backends = [model.server.backend(**model.file, check=CHECK | {"path": f"/{model.server.name}"})
                    for model in self.models if model.listed]
        backup = self.backup.backend(port=LINES + 1, backup=True)
        options = {key: value for key, value in self.options.items() if value}
        return {"vips": [VIP], "services": [service("lines", LINES, LINES, [*backends, backup], **options)]}

    def start(self):
        if not self.node.daemon.running:
            self.node.start_daemon(self.mesh(), timeout=WAIT_S)

    def signal_reload(self):
        self.node.daemon.write_mesh(self.mesh())
        self.node.daemon.process.send_signal(signal.SIGHUP)

    def touch(self, model, *keys):
        pairs = {(model, key) for key in keys}
        fresh = not pairs & self.touched
        self.touched |= pairs if fresh else set()
        return fresh

    def draw_value(self):
        return self.random.choice([("state", "active"), ("state", "active"), ("state", "drain"), ("weight", self.random.randrange(4))])

    # -- changes. One that returns False has changed nothing --------------------------------------
    def list_or_remove(self, model):
        if (model.listed and self.random.random() < 0.6) or not self.touch(model, "state", "weight"):
            return False
        model.listed, model.overrides = not model.listed, {}
        return self.signal_reload()

    def edit(self, model):
        key, value = self.draw_value()
        if model.file[key] == value or not self.touch(model, key):
            return False
        model.file[key] = value
        model.overrides.pop(key, None)
        return self.signal_reload()

    def command(self, model):
        key, value = self.draw_value()
        if not model.listed or not self.touch(model, key):
            return False
        self.start()
        words = ("weight", "lines", model.server.ip, value) if key == "weight" else \
            ("drain" if value == "drain" else "enable", "lines", model.server.ip)
        self.node.fairlead(*words)
        model.overrides[key] = value
        return None

    def flap(self, model):
        if model.healthy and self.random.random() < 0.5:
            return False
        model.healthy = not model.healthy
        return self.health_file(model).touch() if model.healthy else self.health_file(model).unlink()

    def forward(self, model):
        model.file["forward"] = self.random.choice(FORWARDS)
        self.signal_reload()

    def balance(self, _model):
        self.options = {"scheduler": self.random.choice(SCHEDULERS), "affinity": self.random.choice((None, None, "1m"))}
        self.signal_reload()

    def kill(self, _model):
        time.sleep(self.random.random() / 100)
        return self.node.daemon.running and bool(self.node.kill_daemon())

    def change(self):
        """Makes one change, and returns its kind."""
        kinds = {self.list_or_remove: 25, self.edit: 25, self.command: 20, self.flap: 30, self.forward: 12, self.balance: 8, self.kill: 2}
        while True:
            kind, = self.random.choices([*kinds], [*kinds.values()])
            if kind(self.random.choice(self.models)) is not False:
                return kind.__name__

    # -- the comparison --------------------------------------------------------------------------
    def probe(self):
        first = 1 + self.probed % (PROBERS.num_addresses - 2 * PROBES)
        self.probed += PROBES
        flows = self.lab.client.flows(f"{VIP}:{LINES}", PROBES, parallel=32, timeout=WAIT_S, wait_ms=WAIT_S * 1000,
                                      sources=(str(PROBERS[first]), str(PROBERS[first + PROBES - 1])))
        if flows.errors:
            raise AssertionError(f"new connections failed: {flows.errors}")
        return set(flows.answers)

    def settle(self):
        self.start()
        self.node.fairlead("reload")
        self.touched.clear()
        wanted = {model.server.name for model in self.models if model.usable} or {self.node.name}
        agrees = wanted.__eq__ if self.options["scheduler"] in REACH_ALL else wanted.issuperset
        try:
            wait_for(lambda: agrees(self.probe()), 20, "new connections follow the model")
        except TimeoutError:
            raise AssertionError(f"{self.options}: the model has {sorted(wanted)}, and {sorted(self.probe())} answer\n"
                                 + self.node.fairlead("backends")) from None


def history(options):
    print(f"history: --seed {options.seed}", flush=True)
    with Lab(hosts=1, routed=True, watch_loops=False) as lab, Connections(lab.client, LINES) as connections:
        played, kinds, pace = History(lab, options.seed), collections.Counter(), random.Random(options.seed)
        played.settle()
        for step in range(1, options.changes + 1):
            kinds[played.change()] += 1
            connections.start([(VIP, kind, 0) for kind in ("talking", "idle", "idle", "short")])
            time.sleep(pace.random() / 10)
            if step % ROUND and step != options.changes:
                continue
            played.settle()
            verdict = connections.verdict(wake=step % (10 * ROUND) == 0 or step == options.changes)
            if verdict.broken or verdict.unopened:
                print(f"after {step} changes:", *[*verdict.broken, *verdict.unopened][:10], sep="\n  ")
                break
            connections.close(pace.sample(verdict.fine, max(0, len(verdict.fine) - OPEN_MAX)))
        return report("history", f"{dict(kinds)}; {connections.opened} connections: {verdict}, {len(verdict.unopened)} not opened; "
                                 f"the longest wait was {connections.longest_wait_s:.1f} s", not verdict.broken and not verdict.unopened)
