#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""`--check` accepts exactly what a reload accepts, and the figures of docs/limits.md hold with the defaults."""
import json
import os
import random
import socket
import time
import unittest

from balancers import Cluster
from dpdk_test import needs_dpdk
from premises import Premises
from support import CommandError, connect, send_until_answered
from lab.servers import ECHO, HTTP, VIP, VIP6, service

SERVICES_MAX, SERVERS_MAX, ADDRESSES6_MAX = 2047, 16383, 8191
NOWHERE = "10.64.0.0/12"  # of servers that no packet goes to


def many(count, servers, name="s", first=0, **keys):
    """Services that share out so many servers."""
    return [service(f"{name}{i}", 2000 + i, HTTP, [{"address": f"10.{64 + first}.{n // 250}.{n % 250 + 1}"} for n in range(i, servers, count)], **keys)
            for i in range(count)]


def at_addresses(count, ports, name="a", prefix="10.65"):
    """Services with eight addresses each, or the rest."""
    addresses = [f"2001:db8:7::{n + 1:x}" if prefix == "ipv6" else f"{prefix}.{n // 250}.{n % 250 + 1}" for n in range(count)]
    return [service(f"{name}{i}", 3000 + i // 8 % ports, HTTP, [{"address": "10.64.0.1"}], addresses=addresses[i:i + 8], scheduler="rr")
            for i in range(0, count, 8)]


def with_ports(made, *ports, protocol="udp"):
    return {**made, "ports": [{"published": port, "protocol": protocol} for port in ports]}


class Files(Premises):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node.run(f"ip route add {NOWHERE} via {cls.two.ip}")
        cls.real = service("real", HTTP, HTTP, [cls.one], addresses=[VIP])

    def load(self, services):
        """Checks and reloads a file, which must agree. Returns the refusal, or ""."""
        mesh = {"services": [self.real, *services]}
        if not self.node.daemon.running:
            self.serve([self.real])
        refusal = self.check_file(mesh)
        before = refusal and self.digest()
        self.node.daemon.mesh_path.write_text(json.dumps(mesh))
        try:
            self.node.fairlead("reload")
            self.assertEqual(refusal, "")
        except CommandError as error:
            self.assertTrue(refusal, error)
            self.assertEqual(self.digest(), before)
        self.assertEqual(self.names(VIP, 1), ["one"])
        return refusal

    def digest(self):
        """What is published, and which maps hold it: a growth would replace them."""
        return self.node.fairlead("services"), self.node.output("ls -i /sys/fs/bpf/fairlead/maps")


class LimitsTest(Files, unittest.TestCase):
    def test_all_services_and_servers_start(self):
        self.node.kill_daemon()
        self.node.fairlead("detach")
        began = time.monotonic()
        self.serve([*many(SERVICES_MAX - 1, SERVERS_MAX - 1), self.real])
        print(f"{SERVICES_MAX} services with {SERVERS_MAX} servers started in {time.monotonic() - began:.1f} s")
        self.assertEqual(self.names(VIP, 1), ["one"])
        with connect(self.client, VIP, HTTP) as kept:
            self.assertEqual(self.load(many(SERVICES_MAX - 1, SERVERS_MAX - 1, "renamed", 1)), "")
            kept.send(b"GET / HTTP/1.0\r\n\r\n")
            self.assertIn(b"200 OK", kept.recv(100))

    def test_one_too_many_is_refused_by_both(self):
        for services, words in ((many(SERVICES_MAX, SERVICES_MAX), "2047 services"), (many(16, SERVERS_MAX), "16383 servers"),
                                (many(13, 13, ring_size=655373), "lower its ring_size"), (at_addresses(1025, 1), "addresses do not fit"),
                                ([with_ports(many(1, 1)[0], "1024-65535")], "ip_local_port_range")):
            self.assertIn(words, self.load(services))

    def test_service_of_all_addresses_narrows_at_a_full_port(self):
        services = at_addresses(1024, 1)
        for narrowing in services[0], services[-1]:
            self.assertEqual(self.load([{key: value for key, value in narrowing.items() if key != "addresses"}]), "")
            self.assertEqual(self.load(services), "")

    def test_all_ipv6_addresses_fit(self):
        self.assertEqual(self.load(at_addresses(ADDRESSES6_MAX - 1, 16, prefix="ipv6")), "")
        self.assertIn("IPv6 addresses", self.load(at_addresses(ADDRESSES6_MAX, 16, prefix="ipv6")))


class ClusterLimitsTest(Cluster, unittest.TestCase):
    hosts = managers = 1
    watch_loops = False  # the check of the whole file holds a loop for longer than the lab allows

    def test_a_full_port_changes_all_its_addresses(self):
        self.node.run(f"ip route add {NOWHERE} via {self.two.ip}")
        for name, prefix in ("a", "10.65"), ("b", "10.66"):
            self.apply(at_addresses(1024, 1, name, prefix), "--prune")
            self.assertEqual(self.node.fairlead("services").count(f" {prefix}."), 1024)


class RangesTest(Files, unittest.TestCase):
    def check_reaches(self, address, port, server):
        with self.listen(server, port, socket.SOCK_DGRAM) as program:
            asking = self.udp(address, port)
            asking.send(b"?")
            program.sendto(b"!", program.recvfrom(1)[1])
            self.assertEqual(asking.recv(1), b"!")

    def test_range_keeps_each_port(self):
        ranges = [with_ports(made, "10000-20000") for made in self.both([self.one])]
        other = with_ports(service("other", 0, 0, [self.two]), "15000-25000")
        for services in ranges, [other, *ranges], [*ranges, other]:
            self.assertEqual(self.load(services), "")
            for port in 10000, 15000, 20000:
                self.check_reaches(VIP, port, self.one)
                self.check_reaches(VIP6, port, self.one)
        self.node.kill_daemon()
        self.serve([self.real, *ranges, other])
        self.assertIn(f"{VIP}:10000-20000/udp", self.node.fairlead("services"))
        self.assertEqual(len(self.node.fairlead("services").splitlines()), 5)
        self.check_reaches(VIP, 20001, self.two)
        self.assertEqual(self.load([other]), "")
        self.check_reaches(VIP, 15000, self.two)

    def test_range_leads_to_one_port_of_a_server(self):
        self.assertEqual(self.load([with_ports(service("one", 0, 0, [self.one.backend(port=ECHO)]), "100-200")]), "")
        self.assertIn("one ", send_until_answered(self.udp(VIP, 150), "x"))

    def test_as_many_single_ports_fit_too(self):
        self.assertEqual(self.load([with_ports(self.both([self.one])[0], *range(10000, 20001))]), "")
        self.check_reaches(VIP, 12345, self.one)

    def test_bad_ranges_are_refused(self):
        for ports, words in ((["20-10"], "not a range"), (["0-10"], "not a range"), (["1-65536"], "not a range"), (["10:20"], "not a range"),
                             (["10-20", 15], "15/udp is already used"), (["10-20", "20-30"], "20/udp is already used")):
            self.assertIn(words, self.check_file({"services": [with_ports(self.real, *ports)]}))
        self.assertIn("its own target", self.check_file({"services": [service("web", "10-20", 80, [self.one])]}))


@needs_dpdk
class RangesDpdkTest(RangesTest):
    mode = "dpdk"


class AgreementTest(Files, unittest.TestCase):
    steps = int(os.environ.get("FL_STEPS", 40 if os.environ.get("FL_LONG") else 8))

    @staticmethod
    def near_a_limit(generator):
        """(what, whether the limits allow it or None if they do not say, services)"""
        off, name, first = generator.choice((-1, 0, 0, 1, 1)), generator.choice("ab"), generator.randrange(2)
        count = generator.choice((16, 127, 600))
        lists = [{**many(1, 1, name)[0], "name": f"{name}{i}", "addresses": [VIP],
                  "ports": [{"published": 4000 + 5000 * first + n, "target": 1} for n in range(i, 4094 + off, 8)]} for i in range(8)]
        kinds = {
            "services": lambda: (off <= 0, many(SERVICES_MAX - 1 + off, SERVICES_MAX + 9, name, first)),
            "servers": lambda: (off <= 0, many(count, SERVERS_MAX - 1 + off, name, first)),
            "servers of one": lambda: (off <= 0, many(1, 1024 + off, name, first)),
            "usual rings": lambda: (True, many(508 + off, 1200, name, first)),
            "large rings": lambda: (off <= 0, many(12 + off, 30, name, first, ring_size=655373)),
            "addresses of a port": lambda: (off <= 0, at_addresses(1024 + off, 1, name, f"10.{65 + first}")),
            "ports at addresses": lambda: (None, lists),
            "allowed clients": lambda: (None, [{**made, "allow": [f"11.{i + first}.{n // 100}.{n % 100 * 2}" for n in range(4096)]}
                                               for i, made in enumerate(many(15 + off, 20, name))]),
            "services without backends": lambda: (None, many(4605 + 3 * off, 0, name)),
        }
        kind = generator.choice(sorted(kinds))
        return f"{kind} {off:+} {name}{first}", *kinds[kind]()

    def test_check_and_reload_agree(self):
        seed = int(os.environ.get("FL_SEED", 1))
        generator, history = random.Random(seed), []
        for _ in range(self.steps):
            what, fits, services = self.near_a_limit(generator)
            with self.subTest(FL_SEED=seed, file=what, before=history[-3:]):
                refusal = self.load(services)
                history.append(f"{what}: {'refused' if refusal else 'applied'}")
                self.assertIn(fits, (None, not refusal), refusal)
        print(f"FL_SEED={seed}: {len(history)} files, {sum('refused' in line for line in history)} refused")


if __name__ == "__main__":
    unittest.main()
