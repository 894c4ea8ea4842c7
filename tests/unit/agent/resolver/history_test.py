#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Random histories of a zone, of faults, restarts and boots, against a model. FL_SEED replays one; FL_LONG=1 plays more.

Each step changes the zone and the faults: one of the name servers and one record misbehave. At every moment a pool has only
servers that its name gave before or after the step, and keeps those that both have. After 7 s it is the model's.
"""
import os
import random
import unittest

from world import ADDRESSES, PROMISE_S, World, main
from lab.name_server import ALL, FAILURES, QUIRKS, STRANGER, Alias, Srv

SEED = int(os.environ.get("FL_SEED", random.randrange(1 << 30)))
HISTORIES = 150 if os.environ.get("FL_LONG") else 3
STEPS = 50
HOSTS = [f"h{i}.test" for i in range(24)]
WEB = "_web._tcp.test"
SERVICES = {"web": WEB, "short": "short", "long": "long.test"}
NAMES = [WEB, "short.test", "long.test"]


class History:
    def __init__(self, world, seed):
        self.world, self.random, self.count = world, random.Random(seed), 0
        self.servers = world.servers[:self.random.choice((2, 3))]
        self.broken, self.believed = None, {}
        world.configure("search empty test lan", ADDRESSES[:len(self.servers)])
        world.zone["*.lan"] = [STRANGER, Srv("any.lan", 80)]
        for name in *HOSTS, *NAMES:
            world.zone[name] = self.records_for(name)

    def records_for(self, name):
        if name == WEB:
            targets = self.random.sample([*HOSTS, "."], self.random.randint(1, len(HOSTS)))
            return [Srv(target, 80, self.random.choice((0, 10, 20, 30)), self.random.randrange(4)) for target in targets]
        self.count += 1
        prefixes = f"10.{self.count // 250}.{self.count % 250}.", f"fd00:{self.count}::"
        size = self.random.choice((1, 1, 2, 5, 40 if name in NAMES else 1))
        return [f"{prefix}{i + 1}" for prefix in self.random.sample(prefixes, self.random.choice((1, 2, 2))) for i in range(size)]

    def change_zone(self):
        zone = self.world.zone
        for name in self.random.sample(HOSTS, 3) + self.random.sample(NAMES, 2):
            change = self.random.choice(("records", "records", "records", "alias", "empty", "vanish"))
            if change == "records":
                zone[name] = self.records_for(name)
            elif change == "alias":
                zone.update({name: Alias(f"real.{name}"), f"real.{name}": self.records_for(name)})
            elif change == "empty":
                zone[name] = []
            else:
                zone.pop(name, None)

    def change_faults(self):
        for server in self.world.servers:
            server.faults.clear()
        self.random.choice(self.servers).faults[ALL] = self.random.choice((*FAILURES, *QUIRKS))
        self.broken = self.random.choice(self.random.choice((HOSTS, NAMES, [self.broken or WEB])))
        fault = self.random.choice(FAILURES)
        self.world.fail(self.broken, fault)
        self.world.fail(f"real.{self.broken}", fault)

    def model(self):
        """The pools, as World has them. A broken record stays as it was, for as long as a name leads to it."""
        before, self.believed = self.believed, {}

        def records(name):
            found = self.world.zone.get(name, [])
            if isinstance(found, Alias):
                found = self.world.zone[found.target]
            self.believed[name] = before.get(name, []) if name == self.broken else found
            return self.believed[name]

        def addresses(name):
            return [address for address in records(name) if "." in address] or records(name)

        targets = {f"[{address}]:80" if ":" in address else f"{address}:80": srv for srv in records(WEB) for address in addresses(srv.target)}
        priorities = sorted({srv.priority for srv in targets.values()})
        return {"web": {server: (srv.weight or 1, priorities.index(srv.priority)) for server, srv in targets.items()},
                "short": dict.fromkeys(addresses("short.test"), (1, 0)), "long": dict.fromkeys(addresses("long.test"), (1, 0))}


class HistoryTest(unittest.TestCase):
    maxDiff = None

    def step(self, world, history):
        def check(service, pool):
            self.assertLessEqual(before[service].keys() & after[service].keys(), pool.keys())
            self.assertLessEqual({server.removesuffix(":80").strip("[]") if service == "web" else server for server in pool}, given[service])

        before, believed = dict(world.pools), history.believed
        history.change_zone()
        history.change_faults()
        after = history.model()
        given = {}
        for service, hosts in ("web", HOSTS), ("short", ["short.test"]), ("long", ["long.test"]):
            hosts = {*believed, *history.believed}.intersection(hosts)
            sets = [source.get(name, []) for host in hosts for name in (host, f"real.{host}") for source in (believed, world.zone)]
            given[service] = set().union(*sets)
        world.on_pool = check
        end_ms = world.now_ms + PROMISE_S * 1000
        if history.random.random() < 0.2:
            world.run(history.random.uniform(0, 4))
            history.random.choice((world.restart, world.boot))()
        world.run((end_ms - world.now_ms) / 1000)
        self.assertEqual(world.pools, after, [server.faults for server in history.servers])
        world.run(history.random.uniform(0, 4))

    def test_histories(self):
        print(f"FL_SEED={SEED}")
        for seed in range(SEED, SEED + HISTORIES):
            with self.subTest(FL_SEED=seed), World() as world:
                history = History(world, seed)
                world.serve(**SERVICES)
                self.assertEqual(world.pools, history.model())
                for _ in range(STEPS):
                    self.step(world, history)


if __name__ == "__main__":
    main()
