#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Faults of addresses and of the way to a server, on README.md's three nodes (premises.py has the site). The daemon must list each
one without any client, `doctor` must name it, and a connection must survive a failover after the cure that it prints.
"""
import contextlib
import json
import os
import random
import re
import signal
import time
import unittest

from arrivals import Arrivals
from dpdk_test import needs_dpdk
from fault_lists import PASSES_S, UNCHECKED, Cluster, Faults, counters, findings, standing
from premises import WAIT_S, body_of
from readme_examples import Example
from support import wait_for
from lab import switch
from lab.machine import twin
from lab.members import START_S
from lab.servers import HTTP, VIP
from lab.tools import BUILD, program

FLOATING = "10.99.0.210"


class CuresTest(Cluster, unittest.TestCase):
    def test_nat_without_a_route_back(self):
        gateway = self.family(FLOATING)
        holder = self.serve_from_one([gateway], forward="nat", sources=None)
        row = self.wait_standing(holder, "replies", f"server {self.family(self.one.ip)} .* through {gateway}$")
        self.assertIsNone(body_of(self.client, self.address, self.port, timeout=3))  # its flow is copied to the standbys
        fault = self.only_fault(holder, "replies", re.escape(row["text"]))
        self.assertEqual(fault["cure"], f"ip route replace default via {gateway}   # on the server")
        self.one.run(fault["cure"])
        self.wait_sound()
        for host in self.lab.hosts:
            self.assertEqual([found for found in findings(host, "fault", "warning") if found["check"] == "replies"], [])
        with self.cable_pulled() as (lost, successor):
            wait_for(lambda: findings(successor, "fault"), WAIT_S, "doctor misses the node")
            self.only_fault(successor, "tunnel", f"^{lost.name} .* offline; check its power, its cable")
            self.assertEqual([found for found in findings(successor, "fault", "warning") if "nft" in (found["cure"] or "")], [])
            self.assertIn("Link detected: no", lost.output(self.only_fault(lost, "uplink", "has no carrier")["cure"]))

    def test_hole_before_a_server(self):
        holder = self.serve_from_one()
        wait_for(self.transfers, WAIT_S, "large packets pass")
        with self.narrowed(self.one):
            self.wait_standing(holder, "server-mtu", f"server {self.family(self.one.ip)} carries 1400 bytes and drops packets of 1500")
            self.assertFalse(self.transfers())
            self.one.run(self.only_fault(holder, "server-mtu", "carries 1400 bytes")["cure"])
            self.wait_sound()
            self.assertEqual(findings(holder, "fault"), [])
            self.fail_over()

    def test_dr_without_the_address_and_with_a_hole(self):
        holder = self.serve_from_one([self.family(FLOATING)], forward="dr", sources=None, check=UNCHECKED)
        self.wait_standing(holder, "replies", f"not at {self.address} by dr")
        self.one.run(self.only_fault(holder, "replies", "by dr")["cure"])
        self.wait_sound()
        with switch.dropping(self.lab, switch.between(None, self.one.name, switch.LARGE)):
            self.wait_standing(holder, "server-mtu", "carries 14.. bytes")
            self.assertFalse(self.transfers())
            cure = self.only_fault(holder, "server-mtu", "carries")["cure"]
            for host in self.lab.hosts:
                host.run(cure)
                self.addCleanup(host.run, f"ip route delete {self.family(self.one.ip)}")
            self.wait_sound()
            self.fail_over()

    def serve_by_dr(self):
        for server in self.one, self.two:
            server.prepare("dr", vip=self.address) if self.family is str else server.run(f"ip address add {self.address} dev lo")
        self.apply({"services": [self.web(forward="dr", sources=None, scheduler="rr")]})
        wait_for(self.transfers, WAIT_S, "clients are served")
        return self.serving_node()

    def test_dr_server_that_admits_only_the_nodes(self):
        def warnings():
            return [found["message"] for found in findings(holder, "fault", "warning") if found["check"] == "replies"]
        clients = f"{'ip6' if self.family is twin else 'ip'} saddr {self.family(self.client.ip)}"
        self.two.run(f"nft 'table inet test {{ chain in {{ type filter hook input priority 0; {clients} drop; }}; }}'")
        self.addCleanup(self.two.run, "nft delete table inet test", check=False)
        holder = self.serve_by_dr()
        for _ in range(12):
            body_of(self.client, self.address, self.port)
        warning, = wait_for(warnings, WAIT_S, "doctor names a server")
        self.assertIn(f"server {self.family(self.two.ip)} answers this node, but none of its", warning)
        self.two.run("nft delete table inet test")
        wait_for(lambda: self.transfers() and not warnings(), WAIT_S, "a client has reached it")

    def test_dr_server_that_answers_arp(self):
        if self.family is twin:
            self.skipTest("Linux answers for no IPv6 address on lo")
        holder = self.serve_by_dr()
        self.two.run("sysctl -qw net.ipv4.conf.all.arp_ignore=0")
        row = self.wait_standing(holder, "address", "in use by another machine")
        self.assertRegex(holder.output("ip neighbour"), f"{self.two.ip} .*{re.search('MAC ([0-9a-f:]+)', row['text'])[1]}")
        self.two.run(re.search("`(sysctl .*)`", row["text"])[1])
        self.wait_sound()


class CuresIpv6Test(CuresTest):
    family = staticmethod(twin)


@needs_dpdk
class CuresDpdkTest(CuresTest):
    mode = "dpdk"


class NamingTest(Cluster, unittest.TestCase):
    def cases(self):
        both = {self.client_neighbour(): "in use by another machine", "10.77.0.200": "on no subnet of the nodes",
                self.lab.host(2).ip: "a node's own address", self.two.ip: "a server's address", "10.99.0.0": "network address",
                self.lab.router.ip: "default gateway's address"}
        return {self.family(address): words for address, words in both.items()} | (
            {"10.99.0.255": "broadcast address"} if self.family is str else {})

    def client_neighbour(self):
        """A further address of the first server."""
        address = self.family("10.99.0.77")
        self.add(self.one, "address", f"{address}/64 dev eth0 nodad" if ":" in address else f"{address}/24 dev eth0")
        return "10.99.0.77"

    def test_addresses_that_cannot_work(self):
        cases = self.cases()
        self.assertNotIn("warning", self.apply(self.mesh))
        for address, words in cases.items():
            with self.subTest(words):
                address = address.removesuffix("0") if address.endswith("::0") else address
                bad = self.web(name="bad", addresses=[address], sources=None, ports=[{"published": 8080, "target": HTTP}])
                self.assertRegex(self.apply({"services": [self.web(), bad]}), f"warning: .*{address} is .*{words}")
                row = self.wait_standing(self.node, "address", f"^bad: {address} is .*{words}")
                self.assertEqual((row["service"], row["address"]), ("bad", address))
                self.assertIn(row["text"], [fault["message"] for fault in findings(self.node, "fault")])

    def test_floating_addresses_that_cannot_work(self):
        for address, words in ((self.client_neighbour(), "in use by another machine"), (self.lab.router.ip, "default gateway's")):
            with self.subTest(words):
                address = self.family(address)
                said = self.apply({"floating": [address], "services": [self.web(sources=[address])]})
                self.assertRegex(said, f"warning: .*floating: {address} is .*{words}")
                self.wait_standing(self.node, "address", f"^floating: {address} is .*{words}")

    def test_wrong_target(self):
        wrong = [{"published": 80, "target": 81}]
        holder = self.serve_from_one(ports=wrong)
        wait_for(lambda: any("connection refused at port 81" in found["message"] for found in findings(holder, "warning")),
                 WAIT_S, "the check names the port")
        cure = self.only_fault(holder, "servers", "no server takes new connections")["cure"]
        self.assertIn("connection refused at port 81", holder.fairlead(*cure.split()[1:]))
        self.serve_from_one(ports=wrong, check=UNCHECKED)
        self.only_fault(holder, "server-port", 'connection refused at port 81; correct "target"')
        self.serve_from_one(ports=[{"published": 80}, {"published": 443}])
        self.wait_standing(holder, "server-port", "connection refused at port 443")

    def test_port_that_closes_later(self):
        self.one.programs.stop()
        self.one.start(http=(80, 443), echo=(), lines=())
        holder = self.serve_from_one(ports=[{"published": 80}, {"published": 443}])
        self.assert_stays_sound()
        self.one.programs.stop()
        self.start(self.one)
        wait_for(lambda: body_of(self.client, self.address, 443, timeout=1) is None and standing(holder), WAIT_S, "a fault is listed")
        self.wait_standing(holder, "server-port", "connection refused at port 443")

    def connects(self):
        return body_of(self.client, self.address, self.port, timeout=1) is not None

    @contextlib.contextmanager
    def restarted_server(self):
        """Yields the holder, which lists the port. The server goes on refusing the daemon's SYNs, which have no timestamp."""
        holder = self.serve_from_one(check=UNCHECKED)
        self.wait_served(self.address, port=self.port, within=WAIT_S)
        with self.filtered(self.one, f"tcp dport {self.port} tcp flags syn tcp option timestamp missing reject with tcp reset"):
            self.one.programs.stop()
            wait_for(lambda: not self.connects() and standing(holder), WAIT_S, "a fault is listed")
            self.start(self.one)
            yield holder

    def test_clients_end_the_fault_of_a_port(self):
        with self.restarted_server() as holder:
            wait_for(lambda: self.connects() and not standing(holder), WAIT_S, "the fault has left the list")

    def test_single_clients_leave_the_fault_of_a_port(self):
        """A server that refuses most clients also serves a few."""
        with self.restarted_server() as holder:
            for _ in range(4):
                wait_for(self.connects, WAIT_S, "a client is served")
                time.sleep(1.2)  # over a pass of the daemon's watch
                self.assertTrue(standing(holder))

    def test_clients_of_a_range_leave_the_fault_of_a_port(self):
        holder = self.serve_from_one(ports=[{"published": 443}, {"published": f"{self.port}-{self.port + 99}"}], check=UNCHECKED)
        wait_for(lambda: body_of(self.client, self.address, 443, timeout=1) is None and standing(holder), WAIT_S, "a fault is listed")
        until = time.monotonic() + PASSES_S
        while time.monotonic() < until:
            self.assertTrue(self.connects())
            self.assertTrue(standing(holder))

    def test_server_drops_the_source_after_serving(self):
        holder = self.serve_from_one()
        self.wait_served(self.address, port=self.port, within=WAIT_S)
        with self.filtered(self.one, f"{'ip6' if ':' in self.address else 'ip'} saddr {self.address} meta l4proto tcp drop"):
            self.assertIn("replies", [found["check"] for found in findings(holder, "fault", "warning")])

    def test_server_drops_the_source(self):
        """A new name, because the doctor only warns of a server that has served clients, as those of the other tests."""
        holder = self.serve_from_one(name="unused")
        source = f"{'ip6' if ':' in self.address else 'ip'} saddr {self.address}"
        with self.filtered(self.one, f"{source} meta l4proto tcp drop"):
            self.only_fault(holder, "replies", f"but not the source {self.address}")
        with self.filtered(self.one, f"{source} meta l4proto tcp drop; {source} {self.pings()} drop"):
            self.wait_standing(holder, "replies", f"but not the source {self.address}")


class SiteTest(Cluster, unittest.TestCase):
    def test_router_dies(self):
        holder = self.serving_node()
        self.assert_stays_sound()
        self.lab.switch.link_set(self.lab.router.name, False)
        self.addCleanup(self.lab.switch.link_set, self.lab.router.name, True)
        row = self.wait_standing(holder, "router", f"default router {self.lab.router.ip} does not answer")
        self.assertIsNone(row["service"])
        self.assertIn(row["text"], holder.engine.log(0))
        self.only_fault(holder, "router", re.escape(row["text"]))

    def test_default_route_goes(self):
        self.assert_stays_sound()
        for host in self.lab.hosts:
            self.change(host, "ip route delete default", f"ip route replace default via {self.lab.router.ip}")
        for host in self.lab.hosts:
            self.wait_standing(host, "router", "default route for IPv4 has gone")
            host.run(self.only_fault(host, "router", "has gone")["cure"])
        self.wait_sound()

    def test_hole_at_the_nodes_own_port(self):
        host = self.serving_node()
        self.change(self.lab.switch, f"ip link set {host.name} mtu 1300", f"ip link set {host.name} mtu 1500")
        found = [found for found in findings(host, "fault") if found["check"].endswith("-mtu")]
        self.assertEqual([each["check"] for each in found], ["path-mtu"])
        self.assertRegex(found[0]["message"], "carries only 1300 bytes.* its own link")

    def test_addresses_that_may_not_work(self):
        self.add(self.one, "address", "10.99.0.77/24 dev eth0")
        cases = (("10.99.0.222", None, "no node has or announces it", True), ("10.99.0.77", None, "no node has or announces it", False),
                 ("10.99.0.77", "route", "another machine may have it", True), (self.lab.host(2).ip, "route", "a node's own", True))
        for address, announce, words, is_warned in cases:
            with self.subTest(address=address, announce=announce):
                odd = self.web(name="odd", addresses=[address], announce=announce, sources=None, ports=[{"published": 8080, "target": HTTP}])
                self.assertRegex(self.apply({"services": [self.web(), odd]}), f"warning: .*{address} is .*{words}")
                wait_for(lambda: re.search(f"{address} is .*{words}", self.node.run("cat /run/fairlead/doubts", check=False).stdout),
                         WAIT_S, "the daemon has the doubt")
                found = [found["level"] for found in findings(self.node, "fault", "warning") if found["check"] == "address"]
                self.assertEqual(found, ["warning"] if is_warned else [])


class NamingIpv6Test(NamingTest):
    family = staticmethod(twin)


class StaticTest(Faults, Example, unittest.TestCase):
    """README.md's first example, with a server behind a router too."""
    servers = ("one", "two", "far")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.make_large_file()
        cls.mesh = cls.example(0)
        cls.mesh["services"][0] |= {"check": UNCHECKED, "backends": [{"address": cls.family(server.ip)} for server in cls.farm.servers]}
        cls.node.start_daemon(cls.mesh, timeout=START_S)

    def setUp(self):
        self.faults = []
        self.addCleanup(self.wait_sound)

    @contextlib.contextmanager
    def small_mtu(self, server):
        server.run("ip link set eth0 mtu 1400")
        try:
            yield
        finally:
            server.run("ip link set eth0 mtu 1500")

    def test_sound_servers_get_no_syn(self):
        with self.filtered(self.one, "tcp flags syn counter"), self.filtered(self.two, f"{self.pings()} drop; tcp flags syn counter"):
            self.assert_stays_sound()
            for server in (self.one, self.two):
                self.assertIn("packets 0 ", server.output("nft list table inet test"))
            self.assertEqual(findings(self.node, "fault"), [])

    def test_narrow_paths_that_work_are_no_fault(self):
        self.addCleanup(self.node.run, "ip -6 route flush cache")  # the node would keep to the narrow path's MTU for ten minutes
        self.change(self.farm.gateway, "ip link set eth1 mtu 1400", "ip link set eth1 mtu 1500")
        with self.small_mtu(self.one), self.filtered(self.two, f"{self.pings()} meta length > 1400 drop"):
            self.assert_stays_sound()
            self.assertEqual(findings(self.node, "fault"), [])

    def test_random_loss_is_no_fault(self):
        with switch.dropping(self.lab, switch.between(self.node.name, None, switch.EVERYTHING), percent=15):
            self.assert_stays_sound()

    def test_holes(self):
        """Only a ping shows a hole on the way back, and a filter for large pings looks the same."""
        one = self.family(self.one.ip)
        with switch.dropping(self.lab, switch.between(None, self.one.name, switch.LARGE)):
            with self.filtered(self.one, f"{self.pings()} drop"):
                self.wait_standing(self.node, "server-mtu", f"server {one} carries 14.. bytes")
                self.only_fault(self.node, "server-mtu", "carries 14.. bytes")
        self.wait_sound()
        with switch.dropping(self.lab, switch.between(self.one.name, None, switch.LARGE)):
            found, = (found for found in findings(self.node, "fault", "warning") if found["check"] == "server-mtu")
            self.assertEqual((found["level"], found["cure"]), ("warning", None))
            self.assertRegex(found["message"], f"server {one} .* does not answer pings of that size")

    def restart(self, *arguments):
        self.node.kill_daemon(signal.SIGTERM)
        self.node.start_daemon(self.mesh, arguments, START_S)

    def test_sound_without_a_default_route(self):
        self.change(self.node, "ip route delete default", f"ip route replace default via {self.lab.router.ip}")
        self.restart()
        self.assert_stays_sound()
        self.assertEqual([found["level"] for found in findings(self.node, "ok", "warning", "fault") if found["check"] == "router"], ["ok"])

    def test_server_is_not_probed_on_request(self):
        self.addCleanup(self.restart)
        self.restart("--no-probes")
        with self.narrowed(self.one), self.filtered(self.one, "meta l4proto tcp counter; " + self.pings() + " counter"):
            self.assert_stays_sound()
            self.assertEqual(counters(self.one), [0, 0])
            self.only_fault(self.node, "server-mtu", "carries 1400 bytes")

    def test_server_that_routes_only_its_clients_back(self):
        client, node = self.family(self.client.ip), self.family(self.node.ip)
        self.add(self.one, "route", f"{client} via {node}")
        with self.changed(forward="nat", backends=[{"address": self.family(self.one.ip)}]):
            self.wait_served(self.address, port=self.port, within=WAIT_S)
            self.assert_stays_sound()
            self.assertEqual([found for found in findings(self.node, "fault", "warning") if found["check"] == "replies"], [])

    def test_server_that_lost_its_address_while_the_daemon_was_down(self):
        """The new daemon takes over the counters, and with them the handshakes from before the fault."""
        keys = {"forward": "dr", "addresses": [self.family(VIP)], "ports": [{"published": HTTP}]}
        with self.changed(backends=[{"address": self.family(self.one.ip)}], **keys):
            self.addCleanup(self.one.reset)
            self.prepare("dr", self.one)
            self.wait_served(self.family(VIP), port=HTTP, within=WAIT_S)
            mesh = json.loads(self.node.daemon.mesh_path.read_text())
            self.node.kill_daemon(signal.SIGTERM)
            self.one.reset()
            self.node.start_daemon(mesh, timeout=START_S)
            self.wait_standing(self.node, "replies", f"not at {self.family(VIP)} by dr")

    def test_server_that_lost_its_address_before_its_first_ping(self):
        """Services share a server's allowance of pings, so a new one can serve clients for seconds before its turn."""
        vip = self.family(VIP)
        keys = {"forward": "dr", "addresses": [vip], "ports": [{"published": HTTP}], "backends": [{"address": self.family(self.one.ip)}]}
        self.addCleanup(self.one.reset)
        self.prepare("dr", self.one)

        def count_pings():
            return self.one.output("nstat -asz IcmpInEchos Icmp6InEchos | grep Echos")
        with self.changed(name="first", **keys):
            before = count_pings()
            wait_for(lambda: count_pings() != before, WAIT_S, "the server has had a ping")
            with self.changed(name="second", **keys):
                with Arrivals(self.client, vip, HTTP, 20, count=30):
                    pass
                self.one.reset()
                self.wait_standing(self.node, "replies", f"not at {vip} by dr")

    def test_tunnel_that_the_server_lacks(self):
        for forward in ("ipip", "gue"):
            keys = {"forward": forward, "addresses": [self.family(VIP)], "ports": [{"published": HTTP}]}
            with self.subTest(forward), self.changed(backends=[{"address": self.family(self.one.ip)}], **keys):
                self.prepare("dr", self.one)
                self.addCleanup(self.one.reset)
                self.wait_standing(self.node, "replies", f"not at {self.family(VIP)} by {forward}; give it that address and the tunnel")
                self.one.unwrap()
                try:
                    self.wait_sound()
                    self.assertEqual(findings(self.node, "fault"), [])
                finally:
                    self.one.run("tc qdisc delete dev eth0 clsact")

    def test_seeded_history(self):
        self.play_history(int(os.environ.get("FL_SEED") or random.getrandbits(32)))

    def test_seeded_hole_that_returns_right_after_its_repair(self):
        self.play_history(1114048918)

    def play_history(self, seed):
        """
        Each step changes one condition of a server. The model lists the servers behind a hole that their MSS does not avoid.
        The daemon may take minutes where pings do not tell, so it is held to the model only for the last server.
        """
        print(f"FL_SEED={seed}")
        chance, active, watched = random.Random(seed), {}, self.farm.servers[-1]
        conditions = {"hole": lambda server: switch.dropping(self.lab, switch.between(None, server.name, switch.LARGE)),
                      "no pings": lambda server: self.filtered(server, f"{self.pings()} drop"),
                      "small mtu": self.small_mtu}
        with self.changed(check={"type": "tcp"}), contextlib.ExitStack() as all_conditions:
            for _ in range(16):
                server = chance.choice([self.one, watched])
                key = (server, "hole" if server is watched else chance.choice(["hole", *conditions]))
                if key in active:
                    active.pop(key).close()
                else:
                    active[key] = all_conditions.enter_context(contextlib.ExitStack())
                    active[key].enter_context(conditions[key[1]](key[0]))
                expected = {self.family(server.ip) for server, what in active if what == "hole" and (server, "small mtu") not in active}
                address = self.family(watched.ip)
                wait_for(lambda: any(row["server"] == address for row in standing(self.node)) == (address in expected), 2 * WAIT_S,
                         f"the faults are {expected}")
                self.assertEqual({re.search(r"server (\S+)", found["message"])[1] for found in findings(self.node, "fault")}, expected)

    def test_check_warns_of_addresses(self):
        path = self.node.folder / "checked.json"
        cases = (({"addresses": [self.family(self.lab.router.ip)], "announce": "arp"}, "addresses: .* is the default gateway's"),
                 ({"addresses": [self.family(self.node.ip)], "announce": "arp"}, "addresses: .* is a node's own"),
                 ({"addresses": [self.family(FLOATING)]}, "no node has or announces it"),
                 ({"addresses": [self.family(FLOATING)], "announce": "arp"}, "^(?!.*warning)"),
                 ({"addresses": [self.family(self.node.ip), self.family(VIP)]}, "^(?!.*warning)"))
        for keys, words in cases:
            with self.subTest(keys):
                path.write_text(json.dumps({"services": [self.web(**keys)]}))
                self.assertRegex(self.node.run([program(BUILD, "fairleadd"), "--static", path, "--check"]).stderr, f"(?s){words}")


class StaticIpv6Test(StaticTest):
    family = staticmethod(twin)


if __name__ == "__main__":
    unittest.main()
