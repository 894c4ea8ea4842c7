# SPDX-License-Identifier: BSD-2-Clause
"""README.md's two examples as fixtures: real nginx behind them, clients that keep arriving, and ways to make a server fail."""
import collections
import contextlib
import json
import time

from arrivals import Arrivals
from failover import METRICS
from premises import WAIT_S, Premises
from support import IS_ALONE, wait_for
from lab import manual
from lab.announced import announced
from lab.machine import twin
from lab.members import START_S, make_members

RATE = 1000 if IS_ALONE else 200
LONGEST_WAIT_S, NOTICE_S = 3.5, 0.2


class Example(Premises):
    """A subclass says which example it runs."""
    watch_loops = False
    family, keys = staticmethod(str), {}

    @classmethod
    def example(cls, number):
        mesh = manual.mesh_files("README.md")[number]
        service = mesh["services"][0]
        service.update(cls.keys)
        for key in {"addresses", "sources"} & service.keys():
            service[key] = [cls.family(address) for address in service[key]]
        for backend in service["backends"]:
            backend["address"] = cls.family(backend["address"])
        if cls.family is twin and "addresses" not in service:
            service["families"] = ["ipv6"]
        cls.address, cls.port = service.get("addresses", [cls.family(cls.node.ip)])[0], service["ports"][0]["published"]
        return mesh

    def listen_options(self):
        return "backlog=511" + (" proxy_protocol" if self.keys.get("proxy_protocol") else "")

    def start(self, server):
        server.start(echo=(), lines=(), listen=self.listen_options())

    def setUp(self):
        for server in self.farm.servers:
            server.programs.stop()
            self.start(server)
        self.faults = []

    def serving_node(self):
        return self.node

    def states(self):
        return [row["state"] for _, row in sorted(self.rows(self.serving_node()).items())]

    @contextlib.contextmanager
    def changed(self, **keys):
        self.node.reload({"services": [self.mesh["services"][0] | keys]}, WAIT_S)
        try:
            yield
        finally:
            self.node.reload(self.mesh, WAIT_S)

    def wait_states(self, **counts):
        def states():
            rows = json.loads(self.serving_node().fairlead("backends", "--json"))
            return collections.Counter(row["state"] for row in rows if row["state"] != "removed")
        wait_for(lambda: states() == collections.Counter(counts), WAIT_S, f"the servers' states are {counts}")

    def wait_ejected(self, count, of):
        self.wait_states(active=of - count, ejected=count)

    def wait_both_serve(self, arrivals):
        wait_for(lambda: self.states() == ["active"] * 2, START_S, "both servers are in")
        now = time.monotonic()
        wait_for(lambda: arrivals.served_since(now) == {"one", "two"}, WAIT_S, "both servers answer")

    @contextlib.contextmanager
    def clients(self, address=None, port=None, rate=RATE):
        self.wait_served(self.address, port=self.port, within=START_S)
        with Arrivals(self.client, address or self.address, port or self.port, rate) as arrivals:
            self.wait_both_serve(arrivals)
            yield arrivals
            self.wait_both_serve(arrivals)

    @contextlib.contextmanager
    def fault(self):
        began = time.monotonic()
        yield
        self.faults.append((began, time.monotonic()))

    def kill(self, server):
        with self.fault():
            server.programs.kill()

    @contextlib.contextmanager
    def filtered(self, server, rule):
        with self.fault():
            server.run(f"nft 'table inet test {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}'")
        try:
            yield
        finally:
            server.run("nft delete table inet test")

    def wait_out(self, *states):
        wait_for(lambda: self.states()[0] in states, WAIT_S, f"the first server is {' or '.join(states)}")

    def is_accepted_before_fault(self, arrival):
        return arrival.connected and any(arrival.began <= struck and began <= arrival.ended for began, struck in self.faults)

    def judge(self, arrivals, refuses=False, longest_s=LONGEST_WAIT_S):
        failed = [each for each in arrivals.all if not each.is_served]
        repeated = [each for each in arrivals.all if each.repeated_syn]
        slowest_s = max(each.wait_s for each in arrivals.all)
        after_s = [each.began - max((struck for began, struck in self.faults if began <= each.ended), default=0) for each in repeated]
        print(f"{self.id()}: {len(arrivals.all)} clients, {len(failed)} failed, {len(repeated)} repeated a SYN, the last "
              f"{max(after_s, default=0):.3f} s after a fault; the longest handshake took {slowest_s:.3f} s")
        lost = [each for each in failed if not self.is_accepted_before_fault(each)]
        self.assertEqual(collections.Counter(each.result for each in lost), {}, f"the first: {lost[:3]}; the faults: {self.faults}")
        if IS_ALONE:
            self.assertLessEqual(slowest_s, longest_s)
        if IS_ALONE and refuses:
            self.assertLessEqual(max(after_s, default=0), NOTICE_S)

    def kill_and_restart(self, server, seconds):
        self.kill(server)
        time.sleep(seconds)
        self.start(server)

    def restart_all(self):
        for server in self.farm.servers * 2:
            self.kill_and_restart(server, 0.3)

    def restart_slowly(self, second_s=1):
        """The second server stops before the first has passed its checks again."""
        self.kill(self.one)
        self.wait_out("failed")
        self.start(self.one)
        self.kill_and_restart(self.two, second_s)


class ClusterExample(Example):
    hosts, arguments = 3, ()

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        make_members(cls.lab, cls.hosts, arguments=("--metrics-addr", METRICS, *cls.arguments))
        for host in cls.lab.hosts:
            host.daemon.start()
        wait_for(lambda: all(host.daemon.is_ready() for host in cls.lab.hosts), START_S, "all nodes are ready")
        cls.mesh = cls.example(1)
        cls.node.reload(cls.mesh)

    def serving_node(self):
        def holder():
            return next((host for host in self.lab.hosts
                         if host.daemon.running and announced(host).get(self.address, {}).get("state") == "holder"), None)
        return wait_for(holder, START_S, "a node holds the address")
