#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Servers by name and by SRV record, from dnsmasq, in both modes. And `fairlead export` in static mode."""
import json
import signal
import subprocess
import unittest

from failover import METRICS, Balancers
from premises import Premises, body_of
from support import wait_for
from lab import manual
from lab.connections import Connections
from lab.machine import twin
from lab.servers import HTTP, LINES, VIP, VIP6, service

LEAVES_S = 40  # three answers, 5 s apart


class Names(Premises):
    mode, dnsmasq = "tc", None

    def setUp(self):
        self.node.run(f"printf 'nameserver {self.router.ip}\\nsearch test\\noptions timeout:1 attempts:1\\n' > /etc/resolv.conf")
        self.addCleanup(self.stop_answering)

    def stop_answering(self):
        if self.dnsmasq:
            self.dnsmasq.kill()
            self.dnsmasq.wait()

    def answer(self, *addresses, options=()):
        self.stop_answering()
        self.dnsmasq = self.router.popen(["dnsmasq", "-d", "-C", "/dev/null", "--no-resolv", "--no-hosts", "--local=/test/", "--domain-needed", *options,
                                          *(f"--host-record=pool.test,{address}" for address in addresses)], stderr=subprocess.DEVNULL)
        wait_for(lambda: self.router.output("ss -Hlun sport = :53"), LEAVES_S, "dnsmasq listens")

    def serve(self, services):
        mesh = {"vips": [VIP, VIP6], "services": services}
        self.node.reload(mesh, LEAVES_S) if self.node.daemon.running else self.node.start_daemon(mesh, ("--metrics-addr", METRICS), LEAVES_S)

    def wait_pool(self, *servers):
        wait_for(lambda: set(self.rows()) == {server.ip for server in servers}, LEAVES_S, "the pool follows the answer")

    def test_answer_changes_is_empty_and_times_out(self):
        web = service("web", HTTP, HTTP, [{"address": "Pool"}], scheduler="rr")
        web["ports"].append({"published": LINES})
        self.answer(self.one.ip, "224.0.0.1", self.node.ip)  # the last would make a loop
        self.serve([web])
        with Connections(self.client, LINES) as connections:
            connections.open([VIP], 6)
            self.answer(self.two.ip)
            self.wait_pool(self.one, self.two)
            self.node.fairlead("drain", "web", self.one.ip)
            self.assertEqual(set(self.names(VIP)), {"two"})
            self.assertIn("still has 6 open", self.node.fairlead("drain", "--timeout", "1ms", "pool", check=False, stderr=subprocess.STDOUT))
            self.assertIsNone(body_of(self.client, VIP))
            self.node.fairlead("enable", "pool")
            self.wait_pool(self.two)
            connections.open([VIP], 6)
            for fault, words in (self.answer, "it has no address"), (lambda: self.dnsmasq.send_signal(signal.SIGSTOP), "Temporary failure"):
                since = len(self.node.daemon.log())
                fault()
                wait_for(lambda: f"cannot resolve pool: {words}" in self.node.daemon.log()[since:], LEAVES_S, words)
                self.assertEqual(set(self.names(VIP)), {"two"})
            self.node.kill_daemon()
            self.serve([web])
            self.assertIn('fairlead_server_name_resolves{name="pool",family="ipv4"} 0', self.node.curl(f"http://{METRICS}/metrics"))
            self.assertEqual(set(self.names(VIP)), {"two"})
            self.assertEqual(len(connections.verdict().fine), 12)

    def test_srv_records_have_ports_weights_and_priorities(self):
        self.answer(options=[*(f"--host-record={server.name}.test,{server.ip},{twin(server.ip)}" for server in (self.one, self.two)),
                             *(f"--srv-host=_http._tcp.test,{record}" for record in (
                                 f"one.test,{HTTP},5,1", f"two.test,{HTTP},5,3", "one.test,9,6,1", f"gone.test,{HTTP},5,1"))])
        self.serve([service(family, 8000, 1, [{"address": "_http._tcp.test"}], scheduler="wrr", families=[family]) for family in ("ipv4", "ipv6")])
        self.assertEqual([self.names(address, 16, 8000).count("two") for address in (VIP, VIP6)], [12, 12])
        self.assertIn(twin(self.two.ip), self.rows())
        self.assertEqual(Balancers.metric(self.node, "server_name_resolves"), 2)


class ClusterNamesTest(Names, unittest.TestCase):
    managers = 1


class StaticNamesTest(Names, unittest.TestCase):
    def difference(self, text):
        return self.node.fairlead("apply", "--dry-run", "-f", "-", input=text)

    def test_export_has_the_overrides(self):
        self.serve([service("web", HTTP, HTTP, [self.one, self.two])])
        self.node.fairlead("weight", self.two.ip, 5)
        mesh = json.loads(self.node.fairlead("export"))
        self.assertEqual(mesh["services"][0]["backends"], [self.one.backend(), self.two.backend(weight=5)])
        self.assertEqual(self.difference(json.dumps(mesh)), "no difference\n")
        mesh["services"][0]["backends"] = [self.two.backend(weight=2)]
        self.assertEqual(self.difference(json.dumps(mesh)), f"- web: backend {self.one.ip}\n~ web: backend {self.two.ip}: weight: 5 -> 2\n")

    def test_files_of_the_manual_come_back(self):
        self.serve([])
        for mesh in (mesh for mesh in manual.mesh_files() if "constraints" not in json.dumps(mesh)):
            with self.subTest(mesh=mesh):
                if mesh.get("nodes"):
                    mesh = json.loads(json.dumps(mesh).replace(json.dumps(mesh["nodes"][0]["name"]), '"host1"'))
                self.node.reload(mesh, LEAVES_S)
                self.assertEqual(json.loads(self.node.fairlead("export")), mesh)
                self.assertEqual(self.difference(self.node.fairlead("export")), "no difference\n")


if __name__ == "__main__":
    unittest.main()
