#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Servers by name: the rules of docs/servers.md, one at a time. Each run() lasts the 7 s that the manual promises."""
import socket
import unittest

from world import ADDRESSES, World, bound, main
from lab.name_server import A, ALL, FAILURES, QUIRKS, STRANGER, Alias, NameServer, Srv

ONE, TWO, THREE, SIX = "10.0.0.1", "10.0.0.2", "10.0.0.3", "fd00::6"
WEB = "_web._tcp.test"


class Case(unittest.TestCase):
    def setUp(self):
        self.world = self.enterContext(World())
        self.zone = self.world.zone
        self.world.on_pool = lambda _, pool: self.assertFalse([server for server in pool if STRANGER in server])
        self.generation = 0

    def has(self, *servers, service="web"):
        self.assertEqual(set(self.world.pools[service]), set(servers), self.world.log[-3:])

    def gets(self, *servers):
        self.world.run()
        self.has(*servers)

    def keeps(self, *servers):
        for step in self.world.run, self.world.restart, self.world.run, self.world.boot, self.world.run:
            step()
            self.has(*servers)

    def new_targets(self, count):
        self.generation += 1
        hosts = {f"t{i}.g{self.generation}.test": [f"10.1.{self.generation}.{i + 1}"] for i in range(count)}
        self.zone.update({**hosts, WEB: [Srv(host, 80) for host in hosts]})
        return [f"{address}:80" for address, in hosts.values()]

    def after_a_round(self):
        """The worst moment for a change."""
        self.world.restart()
        self.world.run(0.011)


class NameServersTest(Case):
    def test_whole_answer_from_a_server_with_a_quirk(self):
        for quirk in "", *QUIRKS:
            for count in 12, 100:
                with self.subTest(quirk=quirk, count=count):
                    self.world.fail(ALL, quirk)
                    self.world.serve(web=WEB)
                    self.after_a_round()
                    self.gets(*self.new_targets(count))

    def test_server_with_neither_edns_nor_tcp(self):
        self.world.serve(web=WEB)
        for edns in "ignores_edns", "refuses_edns", "drops_edns":
            for tcp in "tcp_hangs", "tcp_closes":
                with self.subTest(edns=edns, tcp=tcp):
                    self.world.fail(ALL, f"{edns}+{tcp}")
                    self.after_a_round()
                    self.gets(*self.new_targets(4))

    def test_first_of_two_fails(self):
        self.world.configure(servers=ADDRESSES[:2])
        self.world.serve(web=WEB)
        for fault in *FAILURES, "slower", "consul+ignores_edns+tcp_hangs":
            with self.subTest(fault=fault):
                self.after_a_round()
                self.world.servers[0].faults[ALL] = fault
                self.gets(*self.new_targets(100))

    def test_closed_port_and_no_route(self):
        self.world.configure(servers=("127.0.0.9", "10.0.0.53", ADDRESSES[2]))
        servers = self.new_targets(3)
        self.world.serve(web=WEB)
        self.has(*servers)

    def test_server_with_only_tcp(self):
        address = "127.0.0.9"
        self.world.servers.append(NameServer(bound(address, socket.SOCK_DGRAM, 54), bound(address, socket.SOCK_STREAM), self.zone))
        self.world.configure(servers=[address])
        self.world.serve(web=WEB)
        self.gets(*self.new_targets(3))

    def test_slow_answers_count(self):
        self.world.configure(servers=ADDRESSES)
        self.world.fail(ALL, "slower")
        self.zone["db.test"] = [ONE]
        self.world.serve(web="db.test")
        self.gets(ONE)

    def test_part_of_an_answer_does_not_replace_the_whole(self):
        servers = self.new_targets(100)
        self.world.serve(web=WEB)
        self.world.fail(ALL, "consul+tcp_hangs")
        self.keeps(*servers)

    def test_lost_datagram_and_a_second_server_that_lacks_the_zone(self):
        self.world.configure(servers=ADDRESSES[:2])
        first, second, _ = self.world.servers
        second.faults[ALL] = "nxdomain"
        self.zone["db.test"] = [ONE]
        self.world.serve(web="db.test")
        self.world.on_pool = lambda *_: self.has(ONE)
        first.faults[ALL] = "silent"
        self.world.run(until=lambda: second.asked)
        first.faults.clear()
        self.world.run(20)


class RecordsTest(Case):
    def test_failure_changes_nothing(self):
        self.world.configure("search test lan")
        self.zone.update({"db.test": [ONE], "*.lan": [STRANGER]})
        self.world.serve(web="db")
        for fault in FAILURES:
            with self.subTest(fault=fault):
                self.world.fail("db.test", fault)
                self.keeps(ONE)
                self.assertIn("name db ipv4 fails", (self.world.folder / "run/resolved").read_text())
        self.assertIn("warning: cannot resolve db: no name server answers for db.test; its 1 servers stay", self.world.log)

    def test_target_fails_alone(self):
        for fault in "servfail", "silent":
            self.zone.update({WEB: [Srv(f"{host}.test", 80) for host in "abc"], "a.test": [ONE], "b.test": [TWO]})
            self.world.fail("a.test", "")
            self.world.fail("c.test", fault)
            self.world.serve(web=WEB)
            self.has(f"{ONE}:80", f"{TWO}:80")
            self.world.fail("a.test", fault)
            self.zone["b.test"] = [THREE]
            self.keeps(f"{ONE}:80", f"{THREE}:80")
            del self.zone[WEB][0]
            self.gets(f"{THREE}:80")
            self.world.serve()

    def test_targets_are_followed_while_their_srv_name_fails(self):
        self.zone.update({WEB: [Srv("a.test", 80), Srv("b.test", 80)], "a.test": [ONE]})
        self.world.serve(web=WEB)
        self.world.fail(WEB, "silent")
        self.world.boot()
        self.zone.update({"a.test": [TWO], "b.test": [THREE]})
        self.gets(f"{TWO}:80", f"{THREE}:80")

    def test_new_targets_come_in_one_step(self):
        self.new_targets(100)
        self.world.on_pool = lambda _, pool: self.assertEqual(len(pool), 100)
        self.world.serve(web=WEB)
        self.gets(*self.new_targets(100))
        self.world.run(20)
        self.assertEqual(self.world.log, [f"{WEB} stands for 100 servers"] * 2)
        self.assertLessEqual(self.world.servers[0].asked["t0.g1.test"], 2)

    def test_target_dot_ends_the_search(self):
        self.world.configure("search lan")
        self.zone.update({WEB: [Srv(".", 80)], "*.lan": [Srv("a.lan", 80), STRANGER], "": [STRANGER]})
        self.world.serve(web=WEB)
        self.gets()

    def test_aliases(self):
        for quirk in "", "no_chase", "capitals":
            self.world.fail(ALL, quirk)
            self.zone.update({"db.test": Alias("a.test"), "a.test": Alias("b.test"), "b.test": [ONE]})
            self.world.serve(web="db.test")
            self.gets(ONE)
            self.zone["b.test"] = Alias("a.test")
            self.gets(ONE)
            self.zone["b.test"] = [SIX]
            self.gets(SIX)
            del self.zone["b.test"]
            self.gets()

    def test_families(self):
        backends = [{"address": "db.test"}]
        self.zone["db.test"] = [ONE, SIX]
        self.world.serve(web={"backends": backends, "forward": "dr"}, any="db.test", six={"backends": backends, "families": ["ipv6"]})
        self.has(SIX, service="six")
        self.world.fail(("db.test", A), "servfail")
        self.keeps(ONE)
        self.has(ONE, service="any")
        self.world.fail(("db.test", A), "")
        self.zone["db.test"] = [SIX]
        self.keeps(ONE)
        self.has(SIX, service="any")
        self.zone["db.test"] = [TWO]
        self.gets(TWO)
        self.has(TWO, service="six")
        self.zone["db.test"] = []
        self.gets()

    def test_priorities_come_before_the_backups_of_the_file(self):
        self.zone.update({WEB: [Srv("a.test", 1, 65535), Srv("a.test", 2, 7, 5), Srv("a.test", 3, 1, 0), Srv("a.test", 3, 9)],
                          "_spare.test": [Srv("a.test", 4, 0), Srv("a.test", 5, 3)], "a.test": [ONE]})
        self.world.serve(web={"backends": [{"address": "_spare.test", "backup": True}, {"address": TWO, "backup": True},
                                           {"address": WEB, "weight": 2}]})
        pool = self.world.pools["web"]
        tiers = sorted({tier for _, tier in pool.values()})
        in_turn = [{server: weight for server, (weight, own) in pool.items() if own == tier} for tier in tiers]
        # The lowest priority goes first (RFC 2782). The name's weight multiplies, and the backups come last (docs/servers.md).
        self.assertEqual(in_turn, [{f"{ONE}:3": 2}, {f"{ONE}:2": 10}, {f"{ONE}:1": 2}, {TWO: 1, f"{ONE}:4": 1}, {f"{ONE}:5": 1}])
        self.assertEqual(tiers[0], 0, "the first are primaries")
        del self.zone[WEB]
        self.world.run()
        self.assertEqual(self.world.pools["web"], {TWO: (1, 1), f"{ONE}:4": (1, 1), f"{ONE}:5": (1, 2)})


class SearchTest(Case):
    def test_name_vanishes_before_a_wildcard(self):
        self.world.configure("search test lan")
        for name in "db", "db.test":
            self.zone.update({"db.test": [ONE], "*.lan": [STRANGER]})
            self.world.serve(web=name)
            del self.zone["db.test"]
            self.keeps()
            self.zone["db.test"] = [SIX]
            self.gets(SIX)

    def test_new_name_fails_before_a_wildcard(self):
        self.world.configure("search lan")
        self.zone["*.lan"] = [STRANGER]
        self.world.fail("db.test", "servfail")
        self.world.serve(web="db.test")
        self.keeps()

    def test_earlier_domain_fails_and_then_gains_the_name(self):
        self.world.configure("search lan test")
        self.zone["db.test"] = [ONE]
        self.world.serve(web="db")
        self.world.fail("db.lan", "silent")
        self.world.restart()
        self.zone.update({"db.test": [TWO], "db.lan": [THREE]})
        self.gets(TWO)
        self.world.fail("db.lan", "")
        self.gets(THREE)

    def test_resolv_conf_changes(self):
        self.zone.update({"db.a": [ONE], "db.a.lan": [TWO], "db.a.test": [THREE]})
        self.world.configure("search LAN.")
        self.world.serve(web="db.a", absolute="db.a.")
        self.has(ONE)
        self.world.configure(f"search {'.'.join(['x' * 62] * 4)} LAN.\noptions ndots:2")
        self.gets(TWO)
        self.has(ONE, service="absolute")
        socket.sethostname("node.test")
        self.world.configure("options ndots:2", servers=())
        self.gets(THREE)
        self.world.servers[2].zone = {"db.a.test": [SIX]}
        self.world.configure(servers=ADDRESSES[2:])
        self.gets(SIX)

    def test_hosts(self):
        self.zone["db"] = [THREE]
        self.world.hosts(f"{ONE} first DB\n{STRANGER} other # db\nnonsense db\n{SIX} db\n\t{TWO}\tdb")
        self.world.serve(web="db")
        self.gets(ONE, TWO)
        self.assertFalse(self.world.servers[0].asked)
        self.world.hosts(f"{SIX} db\n")
        self.gets(THREE)
        del self.zone["db"]
        self.gets(SIX)


class NodeTest(Case):
    def test_file_of_an_earlier_release(self):
        file = self.world.folder / "run/resolved"
        file.parent.mkdir()
        file.write_text(f"name {WEB} ipv4 resolves\n{ONE} 80 3 5\n{TWO} 80 1 6\nname db ipv4 fails\n{THREE} 0 0 0\n")
        self.world.fail(ALL, "servfail")
        self.world.serve(web=WEB, db="db")
        self.keeps(f"{ONE}:80", f"{TWO}:80")
        self.has(THREE, service="db")
        self.world.fail(ALL, "")
        self.gets(*self.new_targets(2))
        self.assertEqual({len(line.split()) for line in file.read_text().splitlines()}, {4}, "that release reads four words at a time")

    def test_hundreds_of_names_of_which_half_are_silent(self):
        names = {f"s{i}": f"n{i}.test" for i in range(400)}
        self.zone["*.test"] = [ONE]
        self.world.files_max = 1024
        self.world.serve(**names)
        for name in list(names.values())[::2]:
            self.world.fail(name, "silent")
        self.zone["*.test"] = [TWO]
        self.world.run(until=lambda: self.assertLess(self.world.descriptors(), 512))
        self.assertEqual([list(self.world.pools[service]) for service in names], [[ONE], [TWO]] * 200)

    def test_no_names_cost_nothing(self):
        self.world.serve(web=ONE)
        self.assertEqual((self.world.due_ms, self.world.descriptors()), (0, 2))
        self.world.fail(ALL, "silent")
        self.world.serve(web="db")
        self.world.serve(web=ONE)
        self.world.run()
        self.assertEqual((self.world.due_ms, self.world.descriptors()), (0, 2))


if __name__ == "__main__":
    main()
