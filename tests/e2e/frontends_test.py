#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Three services on one port: two at addresses of their own, and one at all others. The lab's last host is the entry
node for both virtual IPs, with DPDK where the build has it.

       client1
          |
    ------+------+---------------+---------------+---
               host1           host2           host3             8000/tcp
               shop1           shop2                             at host1, host2 and SHOP
                               blog2                             at BLOG
               rest1                                             elsewhere
"""
import json
import unittest

from keepalive import KeepAlive
from support import BUILD, WEB, Http, connect, start_lab

SHOP, BLOG = "10.99.0.50", "10.99.0.51"
DPDK = ["--dataplane", "dpdk", "--dpdk", "--idle 20 --memory 256"]
CONNECTIONS = 40


class FrontendsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=3)
        cls.client = cls.lab.client
        cls.one, cls.two, cls.three = cls.lab.hosts
        cls.shops = [cls.one.task("shop1"), cls.two.task("shop2")]
        cls.blog, cls.rest = cls.two.task("blog2"), cls.one.task("rest1")
        for address in (SHOP, BLOG):
            cls.client.run(["ip", "route", "add", address, "via", cls.three.ip])
        for host in cls.lab.hosts:
            has_dpdk = host is cls.three and (BUILD / "dataplane/dpdk/fairlead-dpdk").exists()
            host.start_daemon(cls.mesh(), DPDK if has_dpdk else ())

    @classmethod
    def mesh(cls, shop=None, alone=False):
        shop = [SHOP, cls.one.ip, cls.two.ip] if shop is None else shop
        services = [cls.lab.service("shop", WEB, 80, cls.shops, **({"addresses": shop} if shop else {})),
                    cls.lab.service("blog", WEB, 80, [cls.blog], addresses=[BLOG]),
                    cls.lab.service("rest", WEB, 80, [cls.rest])]
        return cls.lab.mesh(services[:1] if alone else services, vips=[SHOP, BLOG])

    def setUp(self):
        self.lab.reload(self.mesh())

    def answers(self, where, address):
        found = set()
        for _ in range(CONNECTIONS):
            with Http(where, address) as http:
                found.add(http.whoami()[0])
        return found

    def test_each_address_has_its_service(self):
        shops = {"shop1", "shop2"}
        expected = {SHOP: shops, self.one.ip: shops, self.two.ip: shops, BLOG: {"blog2"}, self.three.ip: {"rest1"}}
        self.assertEqual({address: self.answers(self.client, address) for address in expected}, expected)

    def test_views_name_the_frontends(self):
        rows = json.loads(self.one.fairlead("services", "--json"))
        self.assertEqual({row["address"]: row["name"] for row in rows},
                         {SHOP: "shop", self.one.ip: "shop", self.two.ip: "shop", BLOG: "blog", None: "rest"})
        self.assertRegex(self.one.fairlead("services"), rf"\nblog +{BLOG}:{WEB}/tcp +80 ")
        self.assertIn("blog", {row["service"] for row in json.loads(self.one.fairlead("backends", "--json"))})
        said = self.one.fairlead("trace", "--src", f"{self.client.ip}:40000", "--dst", f"{BLOG}:{WEB}")
        self.assertIn(f"service blog, target port 80, return symmetric\n  options: address={BLOG}\n", said)

    def test_other_addresses_are_the_kernels(self):
        self.lab.reload(self.mesh([SHOP], alone=True))
        for host in self.lab.hosts:
            with self.assertRaises(ConnectionRefusedError):
                connect(self.client, host.ip)

    def test_connections_at_an_address_that_stays_go_on(self):
        with KeepAlive(self.client, [SHOP, self.one.ip], CONNECTIONS) as clients:
            for mesh in (self.mesh([SHOP, self.one.ip]), self.mesh([], alone=True), self.mesh()):
                self.lab.reload(mesh)
                clients.wait_answered()
            self.two.daemon.kill()
            self.two.start_daemon(self.mesh())
            clients.wait_answered()
            self.assertEqual(clients.broken(), [])


if __name__ == "__main__":
    unittest.main()
