#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Outlier ejection and the counters, in a seeded random history under traffic. Backends refuse, hang and recover, while the
configuration changes and daemons are killed. Each round has up to three such events at once.

At every scrape, no counter has fallen. After each round, the ejected backends are the failing ones, up to half of those
that serve, and every open connection still reaches its backend.

FL_SEED repeats a history and its scheduler, and FL_ROUNDS sets its length. tests/nightly/ejection has more variants.
"""
import collections
import contextlib
import dataclasses
import json
import os
import random
import re
import threading
import time
import unittest

from support import Http, start_lab, wait_for
from metrics_test import PORT, Page
from lab import CommandError
from lab.flows import run_flows
from lab.servers import HTTP, Farm, service

SEED = int(os.environ.get("FL_SEED", time.time_ns() % 1_000_000))
ROUNDS = int(os.environ.get("FL_ROUNDS", "6"))
SCHEDULER = ("mh", "rr")[SEED % 2]  # lc may send a hung backend too few connections to eject it
METRICS = ("--metrics-addr", f"127.0.0.1:{PORT}")
EJECT, BACKENDS, NODES, WAIT_S = "3,1s", 5, 3, 90
FAULTS = {"refuse": "tcp flags == syn reject with tcp reset", "hang": "tcp flags == syn drop", None: "accept"}
# The data plane's counters. The daemon's own start anew with its process.
COUNTER = re.compile(r"fairlead_(task_(?!placement)|backend_|vip_|packets|dropped).*(_total|_bucket|_sum|_count)")


@dataclasses.dataclass
class Backend:
    """The model of one backend. run: runs a command in its network namespace."""
    name: str
    address: str
    run: callable
    state: str = "active"  # or "drain", or None: not listed
    weight: int = 1
    fault: str = None


class History:
    """A subclass sets `services` to {name: [Backend]} and `ports` to {name: published port}, and adds its own events."""
    ipv6 = False  # of the client and the servers

    @property
    def entry(self):
        return self.lab.host(1).ip6 if self.ipv6 else self.lab.host(1).ip

    def play(self, events):
        self.random, self.story, self.held = random.Random(SEED), [f"FL_SEED={SEED}"], []
        self.highest, self.fallen, self.scrapes, self.ejections = {}, [], 0, 0
        with contextlib.ExitStack() as self.stack:
            for work in (self.scrape, *(lambda port=port: self.dial(port, 40, wait_ms=300) for port in self.ports.values())):
                self.stack.enter_context(self.repeated(work))
            self.settle()
            for name in self.services:
                self.fail_one(name)
            self.settle()
            for _ in range(ROUNDS):
                for _ in range(self.random.randint(1, 3)):
                    self.random.choice([self.fail_one, self.fail_one, self.recover, *events])(self.random.choice([*self.services]))
                    time.sleep(self.random.choice([0, 0, 0.1, 0.4]))
                self.settle()
        self.assertFalse(self.fallen, self.story)
        self.assertGreater(min(self.scrapes, self.ejections), 0)

    @contextlib.contextmanager
    def repeated(self, work):
        done, errors = threading.Event(), []

        def loop():
            try:
                while not done.wait(0.05):
                    work()
            except Exception as error:  # noqa: BLE001
                errors.append(error)
        thread = threading.Thread(target=loop)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
        self.assertEqual(errors, [])

    def dial(self, port, count, wait_ms):
        target = f"[{self.entry}]:{port}" if self.ipv6 else f"{self.entry}:{port}"
        return run_flows(self.lab.client, target, count, rate=200, wait_ms=wait_ms, timeout=WAIT_S)

    def scrape(self):
        for host in self.lab.hosts:
            try:
                page = Page(host)
            except CommandError:  # its daemon is down
                continue
            self.scrapes += 1
            for key, value in page.values.items():
                if COUNTER.fullmatch(key[0]):
                    if value < self.highest.get((host.name, key), 0):
                        self.fallen.append((host.name, key, self.highest[host.name, key], value, self.story[-1]))
                    self.highest[host.name, key] = value

    def set_fault(self, backend, fault):
        self.story.append(f"{backend.name}: {fault or 'recover'}")
        backend.fault = fault
        backend.run(["nft", "add table inet fault; delete table inet fault; "
                     f"table inet fault {{ chain input {{ type filter hook input priority 0; {FAULTS[fault]}; }}; }}"])

    def fail_one(self, name):
        backend, fault = self.random.choice(self.services[name]), self.random.choice(["refuse", "hang"])
        if backend.name not in self.recovered:  # else its return might still be pending when the tables match the model
            self.set_fault(backend, fault)

    def recover(self, name):
        for backend in self.services[name]:
            if backend.fault and self.random.random() < 0.8:
                self.set_fault(backend, None)
                self.recovered.add(backend.name)

    def serving(self, name):
        return [backend for backend in self.services[name] if backend.state == "active"]

    @staticmethod
    def rows(host, name):
        return [row for row in json.loads(host.fairlead("backends", "--json")) if row["service"] == name]

    def views(self, name):
        return {host.name: self.rows(host, name) for host in self.lab.hosts}

    def differences(self, name):
        """Between the model and each node's tables."""
        serving = self.serving(name)
        failing = {backend.address for backend in serving if backend.fault}
        wanted = min(len(failing), len(serving) // 2)
        found = []
        for viewer, rows in self.views(name).items():
            states = collections.defaultdict(set)
            for row in rows:
                states[row["state"]].add(row["address"])
            others = {backend.address for backend in serving} - states["ejected"]
            if len(states["ejected"]) != wanted or not states["ejected"] <= failing or states["active"] != others:
                found.append(f"{viewer} has {dict(states)}; the model ejects {wanted} of {failing}")
            # The state is the daemon's, which a restarted one shows before it has loaded the data plane. The share is the ring's.
            if stale := [row["address"] for row in rows if row["state"] != "active" and row.get("share")]:
                found.append(f"the ring of {viewer} still has {stale}")
        return found

    def settle(self):
        self.story.append("settle")
        self.recovered = set()
        for name, port in self.ports.items():
            try:
                wait_for(lambda name=name: not self.differences(name), WAIT_S, f"the ejections of {name} match the model")
            except TimeoutError as error:
                self.fail(f"{error}: {self.differences(name)} after {self.story}")
            serving = self.serving(name)
            failing = sum(bool(backend.fault) for backend in serving)
            self.ejections += min(failing, len(serving) // 2)
            if failing <= len(serving) // 2:
                self.assert_serves(port, {backend.name: backend for backend in serving if not backend.fault})
        for http, backend in self.held:
            self.assertEqual(http.whoami()[0], backend.name, self.story)

    def assert_serves(self, port, healthy):
        flows = self.dial(port, 30, wait_ms=30000)
        self.assertEqual(flows.errors, {}, (port, self.story))
        self.assertLessEqual(set(flows.answers), set(healthy), self.story)
        for _ in range(4):
            http = self.stack.enter_context(Http(self.lab.client, self.entry, port))
            self.held.append((http, healthy[http.whoami()[0]]))

    def forget(self, backend):
        """Its open connections may end."""
        self.held = [(http, other) for http, other in self.held if other is not backend]


class StaticTest(History, unittest.TestCase):
    """client1 -- three nodes that share five namespaces -- five servers, which get their connections from host1"""
    arguments, reloaded = METRICS, False

    def test_history(self):
        self.lab = start_lab(type(self), hosts=NODES, ipv6=self.ipv6)
        farm = Farm(self.lab)
        servers = [farm.add(f"server{i}").start(echo=(), lines=()) for i in range(BACKENDS)]
        tasks = [self.lab.hosts[i % NODES].task(f"task{i}") for i in range(BACKENDS)]
        self.entries = {task.name: task.backend() for task in tasks}
        self.entries |= {server.name: {"address": server.ip6 if self.ipv6 else server.ip} for server in servers}
        self.services = {"servers": [Backend(server.name, self.entries[server.name]["address"], server.run) for server in servers],
                         "tasks": [Backend(task.name, task.address, task.namespace_run) for task in tasks]}
        self.ports = {"servers": 8000, "tasks": 8001}
        for host in self.lab.hosts:
            host.start_daemon(self.mesh(), self.arguments, WAIT_S)
        self.play([self.reconfigure, self.reconfigure, self.restart, self.fail_all])

    def views(self, name):
        """A server's state is the entry node's, and a namespace's is that of its own node."""
        owners = {backend.address: self.entries[backend.name].get("node", "host1") for backend in self.services[name]}
        return {"the mesh": [row for host in self.lab.hosts for row in self.rows(host, name) if owners.get(row["address"]) == host.name]}

    def assert_serves(self, port, healthy):
        """After a reload, two nodes may release the same excess one after the other, and match the model in between."""
        if self.reloaded and port == self.ports["tasks"]:
            wait_for(lambda: not self.dial(port, 30, wait_ms=300).errors and not self.differences("tasks"), WAIT_S, "the nodes agree")
            self.reloaded = False
        super().assert_serves(port, healthy)

    def fail_all(self, name):
        for backend in self.services[name]:
            if backend.name not in self.recovered:
                self.set_fault(backend, "refuse")

    def mesh(self):
        def entries(name):
            return [self.entries[backend.name] | {"state": backend.state, "weight": backend.weight}
                    for backend in self.services[name] if backend.state]
        options = {"eject": EJECT, "scheduler": SCHEDULER, "families": ["ipv4", "ipv6"] if self.ipv6 else ["ipv4"]}
        return self.lab.mesh() | {"services": [service(name, port, HTTP, entries(name), **options) for name, port in self.ports.items()]}

    def reconfigure(self, name):
        backend = self.random.choice(self.services[name][1:])
        backend.state, backend.weight = self.random.choice(["active", "active", "drain", None]), self.random.randint(1, 2)
        self.story.append(f"{backend.name}: state {backend.state}, weight {backend.weight}")
        if not backend.state:
            self.forget(backend)
        for host in self.lab.hosts:
            host.reload(self.mesh(), WAIT_S)
        self.reloaded = True

    def restart(self, _name):
        host = self.random.choice(self.lab.hosts)
        self.story.append(f"kill the daemon of {host.name}")
        host.kill_daemon()
        host.start_daemon(self.mesh(), self.arguments, WAIT_S)


if __name__ == "__main__":
    unittest.main()
