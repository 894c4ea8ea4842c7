#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Servers by name and by SRV record, from dnsmasq and from a name server with faults, in both modes. And `fairlead export` in static mode."""
import json
import os
import signal
import socket
import subprocess
import time
import unittest

from failover import METRICS, Balancers
from premises import QUICK_CHECK, Premises, body_of
from support import make_socket, wait_for
from lab import manual
from lab.dnsmasq import start_dnsmasq
from lab.connections import Connections
from lab.machine import twin
from lab.name_server import NameServer, Srv
from lab.servers import HTTP, LINES, VIP, VIP6, service

LEAVES_S = 40
PROMISE_S = 7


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
        records = [f"--host-record=pool.test,{address}" for address in addresses]
        self.dnsmasq = start_dnsmasq(self.router, "--domain-needed", *options, *records)

    def serve(self, services):
        mesh = {"vips": [VIP, VIP6], "services": services}
        self.node.reload(mesh, LEAVES_S) if self.node.daemon.running else self.node.start_daemon(mesh, ("--metrics-addr", METRICS), LEAVES_S)

    def wait_pool(self, *servers):
        wait_for(lambda: set(self.rows()) == {server.ip for server in servers}, LEAVES_S, "the pool follows the answer")

    def wait_ports(self, name, ports):
        def found():
            return {row["port"] for row in json.loads(self.node.fairlead("backends", "--json", "--service", name)) if row["state"] == "active"}
        wait_for(lambda: found() == set(ports), LEAVES_S, "the pool has all targets")

    def start_name_server(self, zone):
        server = NameServer(*(make_socket(self.router, kind, 53, self.router.ip) for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM)), zone)
        self.addCleanup(server.close)
        self.repeat(lambda: server.work(time.monotonic()), 0.01)
        return server

    def test_answer_changes_and_times_out(self):
        web = service("web", HTTP, HTTP, [{"address": "Pool"}], scheduler="rr")
        web["ports"].append({"published": LINES})
        self.answer(self.one.ip, "224.0.0.1", self.node.ip)  # the last would make a loop
        self.serve([web])
        with Connections(self.client, LINES) as connections:
            connections.open([VIP], 6)
            self.answer(self.one.ip, self.two.ip)
            self.wait_pool(self.one, self.two)
            self.node.fairlead("drain", "web", self.one.ip)
            self.assertEqual(set(self.names(VIP)), {"two"})
            self.assertIn("still has 6 open", self.node.fairlead("drain", "--timeout", "1ms", "pool", check=False, stderr=subprocess.STDOUT))
            self.assertIsNone(body_of(self.client, VIP))
            self.node.fairlead("enable", "pool")
            self.answer(self.two.ip)
            self.wait_pool(self.two)
            connections.open([VIP], 6)
            since = len(self.node.daemon.log())
            self.dnsmasq.send_signal(signal.SIGSTOP)
            wait_for(lambda: "cannot resolve pool: no name server answers" in self.node.daemon.log()[since:], LEAVES_S, "the node reports it")
            for command in "status", "doctor":
                wait_for(lambda command=command: "cannot resolve pool: no name server" in self.node.fairlead(command, check=False), LEAVES_S, command)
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

    def test_hundred_targets_all_serve(self):
        def targets(first):
            ports = range(first, first + 100)
            self.answer(options=[option for port in ports for option in (
                f"--host-record=t{port}.test,{self.one.ip}", f"--srv-host=_many._tcp.test,t{port}.test,{port},1,1")])
            return ports

        def assert_all_serve(ports):
            asking = [self.udp(VIP, 8000) for _ in ports]
            for each in asking:
                each.send(b"hello")
            self.assertEqual([listeners[port].recv(100) for port in ports], [b"hello"] * 100)

        listeners = {port: self.listen(self.one, port, socket.SOCK_DGRAM) for port in range(9000, 9150)}
        ports = targets(9000)
        self.serve([service("many", 8000, 1, [{"address": "_many._tcp.test"}], ("udp",), scheduler="rr", check={"type": "none"})])
        self.wait_ports("many", ports)
        assert_all_serve(ports)
        if os.environ.get("FL_LONG"):
            self.node.run(f"sed -i '1i nameserver {self.two.ip}' /etc/resolv.conf")
            self.listen(self.two, 53, socket.SOCK_DGRAM)  # silent
            ports, begin = targets(9050), time.monotonic()
            self.wait_ports("many", ports)
            self.assertLess(time.monotonic() - begin, PROMISE_S)
            assert_all_serve(ports)

    def test_faults_concern_only_their_own_records(self):
        """Each service meets one fault. "two" is the stranger, or the server that must not serve."""
        one, two = self.one.ip, self.two.ip
        zone = {"one.test": [one], "two.test": [two], "*.lan": [two], "moves.test": [two],
                "_consul.test": [Srv("one.test", port) for port in range(1, 13)],
                "servfail.test": [one],
                "_target.test": [Srv("broken.test", HTTP), Srv("moves.test", HTTP)],
                "direct.test": [one, twin(one)],
                "gone.test": [two],
                "_tiers.test": [Srv("one.test", 9, 1), Srv("one.test", HTTP, 2), Srv("two.test", HTTP, 3)]}
        server = self.start_name_server(zone)
        server.faults.update({"_consul.test": "consul", "broken.test": "servfail"})
        self.node.run("echo search lan >> /etc/resolv.conf")
        self.one.prepare("dr")
        self.addCleanup(self.one.reset)
        services = [service("servfail", 8001, HTTP, [{"address": "servfail.test"}], scheduler="rr"),
                    service("target", 8002, HTTP, [{"address": "_target.test"}], scheduler="rr"),
                    service("direct", HTTP, HTTP, [{"address": "direct.test."}], forward="dr"),
                    service("gone", 8003, HTTP, [{"address": "gone.test."}, self.one.backend(backup=True)], scheduler="rr"),
                    service("tiers", 8004, HTTP, [{"address": "_tiers.test"}], scheduler="rr", check={"type": "tcp", **QUICK_CHECK})]
        self.serve([*services, service("consul", 8005, HTTP, [{"address": "_consul.test"}], check={"type": "none"})])
        self.wait_served(VIP, port=8003, within=LEAVES_S)
        server.faults["servfail.test"] = "servfail"
        zone.update({"moves.test": [one], "direct.test": [twin(one)]})
        del zone["gone.test"]
        server.asked.clear()
        rounds = 4 if os.environ.get("FL_LONG") else 2
        wait_for(lambda: server.asked["_tiers.test"] >= rounds, LEAVES_S, "the node has asked again")
        for each in services:
            with self.subTest(each["name"]):
                port = each["ports"][0]["published"]
                wait_for(lambda: body_of(self.client, VIP, port) and set(self.names(VIP, port=port)) == {"one"}, PROMISE_S, "only one serves")
        with self.subTest("consul"):
            self.wait_ports("consul", range(1, 13))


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
