#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A seeded history on three balancers under 300 connections. One thread for each service gives commands and holds the export against
a model, one kills servers, and one kills leaders, cuts a director's power and takes the quorum away. FL_LONG runs 1,000 events.
"""
import collections
import concurrent.futures
import contextlib
import json
import os
import random
import threading
import time
import unittest

from balancers import Cluster
from failover import FRONT, SOURCES
from support import wait_for
from lab.connections import Connections
from lab.members import START_S
from lab.servers import LINES

SEED = int(os.environ.get("FL_SEED", time.time_ns() % 1_000_000))
EVENTS, CONNECTIONS = 1000 if os.environ.get("FL_LONG") else 60, 300
PORTS = {"fullnat": LINES, "dr": LINES + 1}
DEFAULTS = {"weight": 1, "state": "active"}
DETECTION_S, COPY_S, TAKEOVER_S = 10, 3, 10  # the default check needs 6 s, and a copy 2 s


class Model:
    """One service: each server's weight in the file, and its overrides."""

    def __init__(self):
        self.weights, self.overrides = {}, collections.defaultdict(dict)

    def set_weights(self, weights):
        for address in self.weights:
            if address not in weights:
                self.overrides[address].clear()
            elif weights[address] != self.weights[address]:
                self.overrides[address].pop("weight", None)
        self.weights = weights

    def running(self):
        return {address: DEFAULTS | {"weight": weight} | self.overrides[address] for address, weight in self.weights.items()}


class HistoryTest(Cluster, unittest.TestCase):
    servers = ()

    def setUp(self):
        self.all = [self.farm.add(f"server{number}").prepare("dr", vip=FRONT) for number in range(4)]
        for server in self.all:
            self.start_server(server)
        self.models, self.events, self.over = {name: Model() for name in PORTS}, [], threading.Event()
        self.excuses, self.deaths, self.outages = [], [], []

    @staticmethod
    def start_server(server):
        server.start(http=(), echo=(), lines=[*PORTS.values()])

    def insist(self, *words, **options):
        """A command that fails may yet have been stored, so it is repeated until it succeeds."""
        def done():
            result = self.run_on(random.choice(self.lab.hosts), *words, **options)
            return (not result.returncode or (words[1:2] == ("rm",) and "has no backend" in result.stderr)) and (result.stdout or " ")
        return wait_for(done, 2 * START_S, f"{words} succeeds")

    def deploy(self, draw, name, weights):
        entry = {"name": name, "ports": [{"published": PORTS[name]}], "addresses": [FRONT], "announce": "arp", "forward": name,
                 "scheduler": draw.choice(("mh", "wrr", "wlc")), "check": {"type": "tcp"}, **({"sources": SOURCES[:1]} if name == "fullnat" else {}),
                 "backends": [{"address": address, "weight": weight} for address, weight in weights.items()]}
        self.insist("apply", "-f", "-", input=json.dumps({"floating": SOURCES[:1], "services": [entry]}))
        self.models[name].set_weights(weights)

    def command(self, draw, name):
        """The first server always serves."""
        model, address, weight = self.models[name], draw.choice(self.all[1:]).ip, draw.randint(1, 4)
        verb = draw.choice(("apply", "add", "rm", "drain", "drain", "enable", "enable", "weight") if address in model.weights else ("add",))
        if verb == "apply":
            self.deploy(draw, name, {server.ip: draw.randint(1, 2) for server in self.all if server is self.all[0] or draw.random() < 0.8})
        elif verb in ("add", "rm"):
            self.insist("server", verb, name, address, *(("--weight", weight) if verb == "add" else ()))
            model.set_weights({at: each for at, each in (model.weights | {address: weight}).items() if verb == "add" or at != address})
        else:
            self.insist(verb, name, address, *((weight,) if verb == "weight" else ()))
            model.overrides[address] |= {"weight": weight} if verb == "weight" else {"state": "drain" if verb == "drain" else "active"}
        self.events.append(verb)

        def stored():  # a manager without a leader exports what it last knew
            entry = next(each for each in json.loads(self.insist("export"))["services"] if each["name"] == name)
            return {backend.pop("address"): DEFAULTS | backend for backend in entry["backends"]}
        wait_for(lambda: stored() == model.running(), START_S, f"{name} is as its model after {verb} {address}: {model.running()}")
        self.over.wait(draw.random() / 2)

    def kill_server(self, draw):
        self.over.wait(draw.uniform(2, 40))
        server, began = draw.choice(self.all[1:]), time.monotonic()
        server.programs.stop()
        self.over.wait(draw.uniform(0, 2 * DETECTION_S))
        self.start_server(server)
        self.deaths.append((began, time.monotonic()))
        self.excuses.append((began - 1, min(began + DETECTION_S, time.monotonic())))
        self.events.append("server dies")

    def fail_nodes(self, draw):
        for kind in draw.sample(("leader killed", "power off", "no quorum"), 3):
            for each in self.lasting:
                each.close(each.all()[:CONNECTIONS // 20])
                each.start([(FRONT, ("talking", "idle")[i % 2], 0) for i in range(CONNECTIONS // len(PORTS) - len(each.all()))])
            wait_for(lambda: all(self.metric(host, "sync_peer_up") == 2 for host in self.lab.hosts) and
                     all(one.task for each in self.lasting for one in each.all()), START_S, "all peers are up, and all connections open")
            time.sleep(COPY_S)  # younger connections have no promise
            leader = wait_for(lambda: next((host for host in self.lab.hosts if self.metric(host, "manager_leader")), None), START_S, "a leader")
            victims = {"leader killed": [leader], "power off": [self.holder()], "no quorum": draw.sample(self.lab.hosts, 2)}[kind]
            began = time.monotonic()
            for host in victims:
                if kind == "power off" or (host is not victims[0] and draw.random() < 0.5):
                    self.cut_power(host)
                    self.wipe(host)
                    self.excuses.append((began - COPY_S, time.monotonic() + TAKEOVER_S))
                else:
                    host.kill_daemon()
            time.sleep(draw.uniform(0, 6))
            self.revive()
            self.insist("apply", "-f", "-", input='{"services": []}')
            self.outages.append((began, time.monotonic() + DETECTION_S))
            self.events.append(kind)
        if len(self.events) >= EVENTS:
            self.over.set()

    def knock(self, _):
        for each in self.short:
            each.start([(FRONT, "short", 0)])
        self.over.wait(0.1)

    def play(self, step, *arguments):
        draw = random.Random(f"{SEED} {step.__name__} {arguments}")
        try:
            while not self.over.is_set():
                step(draw, *arguments)
        finally:
            self.over.set()

    def is_explained(self, moment):
        """A node without its daemon does not notice a dead server."""
        def during(spans):
            return any(began <= moment <= ended for began, ended in spans)
        return during(self.excuses) or (during(self.deaths) and during(self.outages))

    def test_history(self):
        print("FL_SEED", SEED)
        for name in PORTS:
            self.deploy(random.Random(SEED), name, {server.ip: 1 for server in self.all})
        self.holder()
        wait_for(lambda: self.node.fairlead("server", "ls").count("3 of 3") == 8, START_S, "all servers are up")
        self.lasting, self.short = ([self.enterContext(Connections(self.client, port)) for port in PORTS.values()] for _ in range(2))
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            lanes = [pool.submit(self.play, *lane) for lane in (*((self.command, name) for name in PORTS), (self.kill_server,), (self.fail_nodes,), (self.knock,))]
        for lane in lanes:
            lane.result()
        seconds = range(int(began), int(time.monotonic()))
        verdicts = [each.verdict() for each in self.lasting + self.short]
        unopened = [connection for verdict in verdicts for connection in verdict.unopened]
        print(f"{len(self.events)} events: {dict(collections.Counter(self.events))}; {len(unopened)} of {sum(each.opened for each in self.short)} new "
              f"connections failed; events excuse {sum(map(self.is_explained, seconds))} of {len(seconds)} s;", *verdicts[:2], sep="\n")
        self.assertEqual([str(connection) for verdict in verdicts for connection in verdict.broken], [])
        self.assertEqual([f"{each} at {each.asked_at - began:.1f} s" for each in unopened
                          if not self.is_explained(each.asked_at) and not self.is_explained(each.failed_at)], [])

        def tables():
            return [{name: {row["address"]: {"weight": row["weight"], "state": row["state"]} for row in json.loads(host.fairlead("backends", "--json"))
                            if row["service"] == name and row["state"] != "removed"} for name in PORTS} for host in self.lab.hosts]
        wanted = [{name: model.running() for name, model in self.models.items()}] * 3
        with contextlib.suppress(TimeoutError):
            wait_for(lambda: tables() == wanted, START_S, "all servers pass their checks")
        self.assertEqual(tables(), wanted)


if __name__ == "__main__":
    unittest.main()
