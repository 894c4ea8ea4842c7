# SPDX-License-Identifier: BSD-2-Clause
"""The faults that a daemon lists and that `doctor` names, for faults_test.py and fault_costs_test.py."""
import contextlib
import json
import re
import time

from failover import Balancers
from premises import WAIT_S, body_of
from readme_examples import ClusterExample
from support import Http, wait_for
from lab.announced import announced
from lab.machine import twin
from lab.members import START_S
from lab.tools import BUILD, program

UNCHECKED = {"type": "none"}
PASSES_S = 7  # the daemon screens twice, and could have ended a trial


def standing(host):
    """The rows of agent/supervisor/faults.h."""
    return json.loads(host.run("cat /run/fairlead/faults", check=False).stdout or "[]")


def findings(host, *levels):
    found = json.loads(host.fairlead("doctor", "--json", check=False, timeout=120))["findings"]
    return [finding for finding in found if finding["level"] in levels]


def counters(server):
    """Of the rules that `filtered` has given it."""
    return [int(count) for count in re.findall(r"counter packets (\d+)", server.output("nft list table inet test"))]


class Faults:
    def web(self, **keys):
        """README.md's service. A key that is None is left out."""
        return {key: value for key, value in (self.mesh["services"][0] | keys).items() if value is not None}

    def wait_standing(self, host, check, words):
        began = time.monotonic()
        row = wait_for(lambda: next((row for row in standing(host) if row["check"] == check and re.search(words, row["text"])), None),
                       WAIT_S, f"{host.name} lists '{words}'")
        print(f"{self.id()}: {check} is listed after {time.monotonic() - began:.1f} s")
        return row

    def wait_sound(self):
        began = time.monotonic()
        wait_for(lambda: not any(map(standing, self.lab.hosts)), WAIT_S, "no node lists a fault")
        print(f"{self.id()}: none is listed after {time.monotonic() - began:.1f} s")

    def only_fault(self, host, check, words):
        faults = findings(host, "fault")
        self.assertEqual([fault["check"] for fault in faults], [check], faults)
        self.assertRegex(faults[0]["message"], words)
        return faults[0]

    def assert_stays_sound(self):
        until = time.monotonic() + PASSES_S
        while time.monotonic() < until:
            self.assertEqual([row for host in self.lab.hosts for row in standing(host)], [])
            time.sleep(0.2)

    @contextlib.contextmanager
    def narrowed(self, server):
        """Its switch port drops long frames in both directions, and no ICMP error says so."""
        self.lab.switch.run(f"ip link set {server.name} mtu 1400")
        try:
            yield
        finally:
            self.lab.switch.run(f"ip link set {server.name} mtu 1500")
            server.run("ip link set eth0 mtu 1500")

    def pings(self):
        return f"{'icmpv6' if self.family is twin else 'icmp'} type echo-request"

    def transfers(self):
        """Do full-size packets pass in both directions?"""
        body = body_of(self.client, self.address, self.port, "/large", timeout=2, padding=3000)
        return body is not None and len(body) == 100000

    @classmethod
    def make_large_file(cls):
        (cls.lab.static / "large").write_text("x" * 100000)


class Cluster(Faults, ClusterExample):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.make_large_file()

    def setUp(self):
        self.faults = []
        self.addCleanup(self.wait_sound)
        self.addCleanup(self.apply, self.mesh)
        for server in self.farm.servers:
            self.addCleanup(server.reset)

    def apply(self, mesh):
        """Returns all that it says."""
        done = self.node.run([program(BUILD, "fairlead"), "apply", "--prune", "-f", "-"], input=json.dumps(mesh), check=False,
                             timeout=START_S)
        self.assertRegex(self.node.fairlead("export"), mesh["services"][0]["addresses"][0], done.stderr)
        return done.stdout + done.stderr

    def serve_from_one(self, floating=(), **keys):
        self.apply({"floating": list(floating), "services": [self.web(backends=[{"address": self.family(self.one.ip)}], **keys)]})
        return self.serving_node()

    def holder_among(self, hosts):
        return wait_for(lambda: next((host for host in hosts if announced(host)[self.address]["state"] == "holder"), None),
                        WAIT_S, "another node holds the address")

    @contextlib.contextmanager
    def cable_pulled(self):
        """The holder's. Yields that node and its successor, after a connection has survived."""
        self.wait_served(self.address, port=self.port, within=WAIT_S)
        holder = self.serving_node()
        with Http(self.client, self.address, self.port) as http:
            server = http.whoami()[0]
            wait_for(lambda: Balancers.metric(holder, "failover_ready"), START_S, "a successor is ready")
            holder.link(False)
            try:
                successor = self.holder_among([host for host in self.lab.hosts if host is not holder])
                self.assertEqual(http.whoami()[0], server)
                wait_for(self.transfers, WAIT_S, "new clients are served")
                yield holder, successor
            finally:
                holder.link(True)
        wait_for(lambda: announced(holder)[self.address]["state"] == "standby" and all(host.daemon.is_ready() for host in self.lab.hosts),
                 START_S, "the node is back")

    def fail_over(self):
        with self.cable_pulled():
            pass
