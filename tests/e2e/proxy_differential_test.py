#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
With the PROXY header, a connection lives through all that a plain one does. Each seeded case is played to a service with the header
and to one without, between Linux's sockets, while mangler.py loses, delays, repeats and adds the same segments of both.

    client1 (timestamps) --+                      +-- mangler -- host1: a server too, which always sends SYN cookies
                           +-- router -- switch --+-- web
    client2 (none) --------+                      +-- cookies: always sends them

Each server drops what conntrack finds invalid. FL_SEED chooses the cases, FL_CASES=3,17 plays only these, and FL_LONG=1 plays more.
"""
import asyncio
import collections
import itertools
import os
import random
import resource
import time
import unittest

from dpdk_test import DPDK, needs_dpdk
from mangler import Mangler
from proxy_cases import Connection, Way, draw_case
from support import start_lab
from lab.servers import VIP, VIP6, Farm

CASES, SEED = (1000, random.randrange(1 << 32)) if os.environ.get("FL_LONG") else (300, 1)
FIRST_PORT, RATE = 33000, 150  # above the clients' ports and the node's source ports; cases a second
PLAIN_S, PATIENCE_S, LATE_S = 6, 40, 0.5  # a plain connection that takes longer is no witness
WAYS = [Way(forward, server, family) for family in (4, 6)
        for forward, server in (*itertools.product(("fullnat", "nat"), ("web", "cookies")), ("local", "host1"))]
STRICT = "nft 'table inet strict { chain input { type filter hook input priority 0; meta l4proto tcp ct state invalid drop; }; }'"
FORCE_COOKIES = "sysctl -qw net.ipv4.tcp_syncookies=2"


def first_port(way, has_header):
    return FIRST_PORT + (WAYS.index(way) * 2 + has_header) * CASES


class Differential:
    arguments = ()

    @classmethod
    def setUpClass(cls):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        cls.lab = lab = start_lab(cls, hosts=1, clients=2, routed=True, ipv6=True)
        cls.node, farm = lab.host(1), Farm(lab)
        cls.servers = {name: farm.add(name).prepare("nat").prepare_families("nat", 6, 6) for name in ("web", "cookies")}
        cls.servers[cls.node.name] = cls.node
        farm.route([cls.node])
        lab.clients[1].run("sysctl -qw net.ipv4.tcp_timestamps=0")
        for name, server in cls.servers.items():
            server.run(STRICT if name == "web" else f"{STRICT} && {FORCE_COOKIES}")
        lab.uplink_arguments = ()
        services = [cls.service(way, has_header) for way in WAYS for has_header in (False, True)]
        cls.node.start_daemon({"vips": [VIP, VIP6], "services": services}, cls.arguments, timeout=60)

    @classmethod
    def service(cls, way, has_header):
        server, first = cls.servers[way.server], first_port(way, has_header)
        addresses = [VIP, VIP6] if way.forward == "fullnat" else [VIP6 if way.family == 6 else VIP]
        return {"name": f"from-{first}", "addresses": addresses, "proxy_protocol": has_header,
                "forward": "nat" if way.forward == "nat" else "fullnat", "ports": [{"published": f"{first}-{first + CASES - 1}"}],
                "backends": [{"address": server.ip6 if way.family == 6 else server.ip}]}

    def connection(self, number, case, has_header):
        client = self.lab.clients[0 if case.has_timestamps else 1]
        return Connection(case, client, self.servers[case.way.server], first_port(case.way, has_header) + number, has_header)

    @staticmethod
    async def play_pair(plain, proxied):
        began = time.monotonic()
        plain.start()
        proxied.start()
        while not (plain.is_over and proxied.is_over) and time.monotonic() < began + (PATIENCE_S if plain.is_delivered else PLAIN_S):
            await asyncio.sleep(0.1)
        is_witness = plain.is_delivered
        await asyncio.sleep(LATE_S)  # a late copy could open the connection again
        # A SYN after a FIN or a reset ends most plain connections too, so one that had only delivered before it shows nothing.
        if proxied.path.reopenings and not proxied.is_delivered:
            is_witness = is_witness and plain.is_closed and proxied.path.reopenings <= plain.path.outlived
        await plain.close()
        await proxied.close()
        return is_witness

    async def play(self, cases):
        """Returns {number: (whether the plain connection delivered in time, that one, the one with the header)}."""
        pairs = [[self.connection(number, case, has_header) for has_header in (False, True)] for number, case in cases.items()]
        mangler = Mangler(self.node)
        mangler.paths = {each.port: each.path for pair in pairs for each in pair}
        with mangler.splice():
            plays = []
            for pair in pairs:
                plays.append(asyncio.create_task(self.play_pair(*pair)))
                await asyncio.sleep(1 / RATE)  # and longer on a busy machine, whose mangler would fall seconds behind
            witnesses = await asyncio.gather(*plays)
        return {number: (is_witness, *pair) for number, is_witness, pair in zip(cases, witnesses, pairs)}

    def test_header_costs_no_connection(self):
        seed = int(os.environ.get("FL_SEED", SEED))
        numbers = map(int, os.environ["FL_CASES"].split(",")) if "FL_CASES" in os.environ else range(CASES)
        print(f"FL_SEED={seed}", flush=True)
        results = asyncio.run(self.play({number: draw_case(seed, number, WAYS) for number in numbers}))
        outcomes = collections.Counter((is_witness, proxied.is_delivered) for is_witness, _, proxied in results.values())
        print(f"{len(results)} cases, {sum(proxied.path.struck for *_, proxied in results.values())} faults: both delivered "
              f"{outcomes[True, True]}, only the plain one {outcomes[True, False]}, only the other {outcomes[False, True]}, "
              f"neither {outcomes[False, False]}")
        failed = {number: f"case {number}: {plain.case}\nwith the header, {proxied}\nwithout, {plain}"
                  for number, (is_witness, plain, proxied) in results.items()
                  if proxied.has_wrong_bytes or (is_witness and not proxied.is_delivered)}
        if failed:
            self.fail("\n\n".join([f"FL_SEED={seed} FL_CASES={','.join(map(str, failed))}", *list(failed.values())[:20]]))
        if "FL_CASES" not in os.environ:
            self.assertGreater(outcomes[True, True], CASES * 0.7, "the faults leave too few witnesses")
            for server in self.servers.values():
                self.assertGreater(server.snmp("TcpExtListenOverflows"), 0, server.name)
            self.assertGreater(self.servers["cookies"].snmp("TcpExtSyncookiesRecv"), 0)


class XdpTest(Differential, unittest.TestCase):
    arguments = ("--uplink-mode", "xdp")


class TcTest(Differential, unittest.TestCase):
    arguments = ("--uplink-mode", "tc")


@needs_dpdk
class DpdkTest(Differential, unittest.TestCase):
    arguments = DPDK


if __name__ == "__main__":
    unittest.main()
