#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Ordinary servers behind a node with fairlead-dpdk. tests/unit/dataplane/dpdk/director_test.c has ipip and gue, which
the servers' kernel may lack.

    client1 --+-- switch --+-- near
              | eth0
            host1 (DPDK) -- eth1 -- inner
"""
import json
import os
import unittest

from dpdk_test import DPDK, IDLE, forwarder, needs_dpdk, wait_replaced
from support import Http, ask_udp, checksum_errors, file_digest, reasons, start_lab, wait_for
from lab.servers import ECHO, HTTP, VIP, Farm, Programs, service

PORTS = {"dr": HTTP, "fullnat": 8000, "nat": 8001}
INNER, LOCAL = 8002, 8003
WAIT_S = 60


class Servers:
    """A class supplies start(), which leaves the daemon running with mesh()."""

    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=1)
        cls.client, cls.node, cls.farm = cls.lab.client, cls.lab.host(1), Farm(cls.lab)
        cls.near = cls.farm.add("near").start(lines=()).prepare("nat").prepare("dr")
        cls.inner = cls.farm.add("inner", "inner").start(echo=(), lines=())
        cls.local = Programs(cls.node, address="127.0.0.1").start(http=(8081,), echo=(), lines=())
        cls.farm.route([cls.node])
        cls.digest = cls.lab.blob("file", 1)
        cls.start()
        wait_for(lambda: cls.client.ping(cls.node.ip) and cls.near.ping(cls.node.ip), WAIT_S, "the node answers")

    @classmethod
    def mesh(cls, *more):
        services = [service(forward, port, HTTP, [cls.near], forward=forward, **({"hairpin": False} if forward == "nat" else {}))
                    for forward, port in PORTS.items()]
        return {"vips": [VIP], "services": [*services, service("echo", ECHO, ECHO, [cls.near], ("udp",)), *more]}

    def by_forwarder(self):
        """(requests, replies): all that were counted, less the kernel's."""
        kernel = json.loads(self.node.output("bpftool -j map lookup pinned /sys/fs/bpf/fairlead/maps/fl_counters key 0 0 0 0"))
        counts = reasons(self.node)
        return tuple(counts[name] - sum(cpu["value"]["ipv4"]["packets"][list(counts).index(name)] for cpu in kernel["formatted"]["values"])
                     for name in ("server_request", "server_reply"))

    def forwarder_takes(self, forward):
        before = self.by_forwarder()
        with Http(self.client, VIP, PORTS[forward]) as http:
            http.whoami()
        requests, replies = self.by_forwarder()
        return requests > before[0] and (replies > before[1] or forward == "dr")

    def check_bulk(self, forward):
        """1 MiB is more than 700 packets."""
        wait_for(lambda: self.forwarder_takes(forward), WAIT_S, "the next hops are resolved")
        before = self.by_forwarder()
        with Http(self.client, VIP, PORTS[forward]) as http:
            self.assertEqual(http.whoami()[1].split(":")[0], self.node.ip if forward == "fullnat" else self.client.ip)
            self.assertEqual(http.digest("/file"), self.digest)
            http.put("/upload/file", self.lab.static / "file")
        self.assertEqual(file_digest(self.near.programs.uploads / "file"), self.digest)
        (self.near.programs.uploads / "file").unlink()
        requests, replies = (now - then for now, then in zip(self.by_forwarder(), before))
        self.assertGreater(requests, 350)
        self.assertEqual(replies > 350, forward != "dr")

    def test_each_forward(self):
        for forward in PORTS:
            with self.subTest(forward):
                self.check_bulk(forward)
        for text in ("short", "fragment" * 500):
            self.assertEqual(ask_udp(self.client, VIP, text, ECHO)[0][2], text)
        self.assertEqual(checksum_errors(self.lab), {})
        with Http(self.node, self.near.ip, HTTP) as own:  # as a health check
            self.assertEqual(own.whoami()[0], "near")

    def test_killed(self):
        connections = [self.enterContext(Http(self.client, VIP, port)) for port in PORTS.values()]
        seen = [http.whoami() for http in connections]
        before, pid = self.by_forwarder(), forwarder(self.node)["pid"]
        self.node.run(f"kill -9 {pid}")
        self.assertEqual([http.whoami() for http in connections], seen)
        wait_replaced(self.node, pid)
        self.assertEqual([http.whoami() for http in connections], seen)
        self.assertGreater(self.by_forwarder()[0], before[0])
        wait_for(lambda: sum(server["packets"] for server in json.loads(self.node.fairlead("backends", "--json")))
                 == reasons(self.node)["server_request"], WAIT_S, "each request is counted for its server")

    def test_the_kernel_serves_the_other_servers(self):
        self.node.reload(self.mesh(service("inner", INNER, HTTP, [self.inner]), service("local", LOCAL, 8081, [self.local])), WAIT_S)
        for port, name in ((INNER, "inner"), (LOCAL, self.local.name)):
            with Http(self.client, VIP, port) as http:
                self.assertEqual((http.whoami()[0], http.digest("/file")), (name, self.digest))
        self.check_bulk("fullnat")


@needs_dpdk
class DpdkServersTest(Servers, unittest.TestCase):
    @classmethod
    def start(cls):
        """Without servers, so the first ones need another forwarder."""
        cls.node.start_daemon({"vips": [VIP], "services": []}, DPDK, timeout=WAIT_S)
        first = forwarder(cls.node)["pid"]
        cls.node.reload(cls.mesh(), WAIT_S)
        wait_replaced(cls.node, first)


@needs_dpdk
@unittest.skipUnless(os.path.exists("/dev/net/tun"), "no tap devices here")
class OwnDeviceServersTest(Servers, unittest.TestCase):
    """As in dpdk_test.OwnDeviceTest."""
    test_killed = None  # the kernel cannot take over

    @classmethod
    def start(cls):
        cls.node.run(f"ip tuntap add dev fl0 mode tap multi_queue && ip link set fl0 up && "
                     f"ip address del {cls.node.ip}/24 dev eth0 && ip address add {cls.node.ip}/24 dev fl0")
        cls.node.start_daemon(cls.mesh(), ["--uplink", "fl0", "--dataplane", "dpdk", "--dpdk",
                                           f"--device net_af_xdp0,iface=eth0 --kernel net_tap0 {IDLE}"], timeout=WAIT_S)


if __name__ == "__main__":
    unittest.main()
