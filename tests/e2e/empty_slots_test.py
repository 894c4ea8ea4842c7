#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A tail call to an empty slot returns. Its packets must be forwarded all the same, or dropped and counted; the node's kernel
would reset them. upgrades.py draws the lab, and overlay_ipv6_test.py has the slots of overlay networks.
"""
import unittest

from support import BUILD, Http, reasons, wait_for
from lab import slots
from lab.connections import Connections
from lab.meshes import SETTLE_S
from lab.servers import HTTP, Programs, service
import upgrades

LOCAL = upgrades.EMPTY + 1  # a published port whose server is a program of the node
DIRECTOR, MESH, OVERLAY = (("stages", slot) for slot in range(3))
UPLINK6, TASK6, DIRECTOR6, LOCAL6 = (("fl_ipv6_tc", slot) for slot in (0, 1, 10, 11))
XDP = {("fl_ipv6_xdp", 0), ("fl_ipv6_xdp", 10)}


class EmptySlots(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(upgrades.lab_of(BUILD, hosts=2, ipv6=True))
        cls.nodes = upgrades.Directors(cls.lab, has_tasks=True)
        # Linux picks a new ECMP path when it retransmits, and the other node lacks the fullnat flow.
        cls.nodes.farm.route(cls.lab.hosts[1:])
        cls.nodes.file["services"].append(service("local", LOCAL, LOCAL + 1, [{"address": "::1"}], families=["ipv6"]))
        cls.nodes.addresses[LOCAL] = [host.ip6 for host in cls.lab.hosts]
        for host in cls.lab.hosts:
            cls.addClassCleanup(Programs(host).start(echo=(), lines=(LOCAL + 1,)).stop)
            host.reload(cls.nodes.file, SETTLE_S)

    def setUp(self):
        self.groups = []
        for port, addresses in self.nodes.addresses.items():
            self.groups.append(self.enterContext(Connections(self.lab.client, port)))
            self.groups[-1].open(addresses, 4 * len(addresses), kinds=("talking",))

    def drops(self, host, before):
        """Waits until each connection has been answered twice more, or the node has counted a drop. True: it has."""
        wanted = {each: each.answered + 2 for group in self.groups for each in group.all()}
        wait_for(lambda: reasons(host)["drop_internal"] > before or all(each.answered >= count for each, count in wanted.items()),
                 SETTLE_S, f"{host.name} forwards, or drops and counts")
        if reasons(host)["drop_internal"] == before:
            return False
        wait_for(lambda: all(each.failure or each.answered >= count or each.retransmissions > 1 for each, count in wanted.items()),
                 SETTLE_S, "each connection is answered or repeats its question")
        return True

    def assert_none_broken(self):
        self.assertEqual([str(each) for group in self.groups for each in group.verdict().broken], [])

    def test_each_slot(self):
        dropping = {}
        for host in self.lab.hosts:
            for place in slots.filled(host):
                before = reasons(host)["drop_internal"]
                with slots.emptied(host, place):
                    dropping[self.nodes.modes[host], place] = self.drops(host, before)
                self.assert_none_broken()
        at_tc = {DIRECTOR, MESH, UPLINK6, TASK6, DIRECTOR6, LOCAL6}
        self.assertEqual(dropping.keys(), {(mode, place) for mode in ("xdp", "tc") for place in (*at_tc, OVERLAY)} |
                         {("xdp", place) for place in XDP})
        self.assertEqual({place for (mode, place), drops in dropping.items() if drops and mode == "tc"}, at_tc)
        self.assertEqual([place for place in XDP if dropping["xdp", place]], [], "tc forwards in their place")

    def test_arrays_that_have_lost_their_pins(self):
        host = self.lab.hosts[1]
        before = reasons(host)["drop_internal"]
        host.kill_daemon()
        host.run(f"rm {slots.PINS}/stages/* {slots.PINS}/maps/fl_ipv6_tc")
        wait_for(lambda: self.drops(host, before), SETTLE_S, "the kernel has emptied them")
        for address in (host.ip, host.ip6):
            with Http(self.lab.client, address, HTTP) as http:
                self.assertEqual(http.whoami()[0], host.name, "the node's own programs stay reachable")
        self.nodes.start(host)
        self.assert_none_broken()


if __name__ == "__main__":
    unittest.main()
