#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
README.md's two examples, while real nginx is killed, restarted and silenced. HAProxy is the control. With FL_ALONE=1 there are
1,000 clients a second, and their waits are held to the manual's bounds. tests/unit/lbtables/director/retry_test.c has the rare cases.
"""
import contextlib
import os
import select
import time
import unittest
import unittest.mock

from arrivals import Arrivals
from dpdk_test import needs_dpdk
from failover import METRICS, Balancers
from premises import WAIT_S
from readme_examples import LONGEST_WAIT_S, RATE, ClusterExample, Example
from support import IS_ALONE, any_address, connect, make_socket, wait_for
from watchdog_test import frozen
from lab.machine import twin
from lab.members import START_S
from lab.servers import HTTP

IS_LONG = bool(os.environ.get("FL_LONG"))
TAKEOVER_S = 1.5
PROBE_PORTS = 32
HAPROXY_PORT = 8080
HAPROXY_CONF = """global
    nbthread 1
defaults
    mode tcp
    option redispatch 1
    timeout connect 1s
    timeout client 30s
    timeout server 30s
listen web
    bind :{port}
    server one {one}:80 check inter 2s
    server two {two}:80 check inter 2s
"""


class FailingServers(Example):
    def retries_after(self, server):
        """One series alone: those of the servers that other tests have removed end with their last flows."""
        return Balancers.metric(self.serving_node(), f'server_retries_total{{service="web",task="{self.family(server.ip)}"')

    def test_server_is_killed(self):
        retries = self.retries_after(self.one)
        with self.clients() as arrivals:
            self.kill(self.one)
            self.wait_out("ejected", "failed")
            if IS_LONG:
                self.wait_out("failed")
            self.start(self.one)
        self.judge(arrivals, refuses=True)
        self.assertGreater(self.retries_after(self.one), retries)

    def test_server_is_silenced(self):
        with self.clients() as arrivals, self.filtered(self.one, "meta l4proto tcp drop"):
            self.wait_out("ejected", "failed")
            if IS_LONG:
                self.wait_out("failed")
        self.judge(arrivals)

    def test_all_restart_in_turn(self):
        with self.clients() as arrivals:
            self.restart_all()
        self.judge(arrivals, refuses=True)

    def test_first_restart_outlasts_the_check(self):
        with self.clients() as arrivals:
            self.restart_slowly()
        self.judge(arrivals, refuses=True)


class SeveralFailingServers(FailingServers):
    """Those that the control lacks."""

    def test_first_client_finds_the_one_server_that_is_left(self):
        first, second = self.mesh["services"][0]["backends"]
        cases = (("reject with tcp reset", True), ("drop", True), ("reject with tcp reset", False))
        for number, (verdict, is_backup) in enumerate(cases):
            backends = [*(first | {"port": 100 + 10 * number + i} for i in range(5)), second | {"backup": is_backup, "weight": 1}]
            with self.subTest(verdict=verdict, is_backup=is_backup), self.changed(backends=backends, check={"type": "none"}):
                self.wait_states(active=6 - is_backup, standby=is_backup)
                with self.filtered(self.one, f"tcp dport 100-199 {verdict}"):
                    with Arrivals(self.client, self.address, self.port, RATE, count=1) as arrivals:
                        pass
                self.judge(arrivals)
                self.assertEqual(arrivals.all[0].result, "two")

    def assert_lone_client_leaves_its_stopped_server(self):
        bound, = self.names(self.address, 1, port=self.port)
        getattr(self, bound).programs.kill()
        try:
            with Arrivals(self.client, self.address, self.port, RATE, count=1) as arrivals:
                pass
        finally:
            self.start(getattr(self, bound))
        self.assertEqual([each.result for each in arrivals.all], list({"one", "two"} - {bound}))

    def test_lone_client_with_affinity_does_not_wait_for_the_count_of_eject(self):
        """No check comes to its rescue."""
        for eject in "2,1s", "100,1s":
            with self.subTest(eject), self.changed(affinity="10m", eject=eject, check={"type": "none"}):
                self.wait_served(self.address, port=self.port, within=START_S)
                self.wait_states(active=2)
                self.assert_lone_client_leaves_its_stopped_server()

    def test_ejected_server_that_is_back_makes_room_for_the_next(self):
        """Only one of two may be ejected, and a bound client leaves only an ejected server."""
        with self.changed(affinity="10m", eject="3,10m", check={"type": "none"}):
            self.wait_served(self.address, port=self.port, within=START_S)
            self.wait_states(active=2)
            for _ in self.farm.servers:
                self.assert_lone_client_leaves_its_stopped_server()

    def leave_only(self, server):
        """Stops the other one, and asks until the node knows."""
        other, states = (self.two, ["active", "ejected"]) if server is self.one else (self.one, ["ejected", "active"])
        other.programs.kill()
        with Arrivals(self.client, self.address, self.port, RATE):
            wait_for(lambda: self.states() == states, WAIT_S, f"the servers are {states}")

    def test_retry_returns_to_a_server_that_is_back(self):
        """Both servers restart between a client's two SYNs. It has one retry, so that must go to the one that runs."""
        with self.changed(retries=1, check={"type": "none"}):
            self.wait_served(self.address, port=self.port, within=START_S)
            self.leave_only(self.one)
            self.one.programs.kill()
            asking = self.enterContext(make_socket(self.client, address=any_address(self.address)))
            with self.only_first_syn(asking.getsockname()[1]):
                asking.setblocking(False)
                asking.connect_ex((self.address, self.port))
                self.start(self.two)  # any earlier, a probe could bring it back in time for the first SYN
                wait_for(lambda: self.states() == ["ejected", "active"], WAIT_S, "the first server has refused the client")
                self.start(self.one)
                self.leave_only(self.one)
            select.select([], [asking], [], WAIT_S)
            self.assertEqual(asking.getpeername()[:2], (self.address, self.port))

    @contextlib.contextmanager
    def only_first_syn(self, port):
        self.client.run(f"""nft 'table inet gate {{ chain output {{ type filter hook output priority 0;
                                 tcp sport {port} limit rate 1/hour burst 1 packets accept; tcp sport {port} drop; }}; }}'""")
        try:
            yield
        finally:
            self.client.run("nft delete table inet gate")

    def test_probes_pass_a_filter_for_the_traffics_ports(self):
        for server in self.farm.servers:
            server.run("nft 'table inet acl { chain input { type filter hook input priority 0; tcp sport < 1024 drop; }; }'")
            self.addCleanup(server.run, "nft delete table inet acl")
        with self.changed(check={"type": "none"}), self.clients() as arrivals:
            self.kill(self.one)
            self.wait_out("ejected")
            self.start(self.one)
        self.judge(arrivals)

    def test_ejected_servers_get_the_clients_that_find_no_room(self):
        first, second = self.mesh["services"][0]["backends"]
        backends = [first, first | {"port": 81}, second | {"max_connections": 1}]
        self.one.programs.stop()
        self.one.start(http=(HTTP, 81), echo=(), lines=(), listen=self.listen_options())
        with self.changed(backends=backends, check={"type": "none"}), contextlib.ExitStack() as stall:
            stall.enter_context(self.filtered(self.one, "meta l4proto tcp drop"))
            self.enterContext(connect(self.client, self.address, self.port))
            with Arrivals(self.client, self.address, self.port, 100) as arrivals:
                self.wait_ejected(2, of=3)
                count = len(arrivals.all)
                wait_for(lambda: len(arrivals.all) > count + 20, WAIT_S, "more clients come")
                stall.close()
        self.assertEqual({each.result for each in arrivals.all}, {"one"})


class StaticTest(SeveralFailingServers, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.mesh = cls.example(0)
        cls.node.start_daemon(cls.mesh, ("--metrics-addr", METRICS), START_S)

    def test_probes_from_a_source_of_the_node_pass_that_filter_too(self):
        source = self.family("10.99.0.77")
        self.add(self.node, "address", f"{source}/64 dev eth0 nodad" if ":" in source else f"{source}/24 dev eth0")
        with unittest.mock.patch.object(self, "mesh", {"services": [self.mesh["services"][0] | {"sources": [source]}]}):
            self.test_probes_pass_a_filter_for_the_traffics_ports()
        self.node.reload(self.mesh, WAIT_S)

    def test_server_is_killed_just_after_two_verdicts(self):
        second = self.mesh["services"][0]["backends"][1]
        for _ in range(2):
            with self.changed(backends=[second]):
                pass
            self.wait_states(active=2)
            time.sleep(0.15)  # a look of the watcher
        with self.clients() as arrivals:
            self.kill_and_restart(self.one, 1)
        self.judge(arrivals, refuses=True)

    def test_firewall_rejects(self):
        with self.clients() as arrivals, self.filtered(self.one, f"tcp dport {HTTP} tcp flags syn reject"):
            self.wait_out("ejected", "failed")
        self.judge(arrivals)

    def test_all_refuse(self):
        self.wait_served(self.address, port=self.port, within=START_S)
        for server in self.farm.servers:
            server.programs.kill()
        began = time.monotonic()
        for _ in range(20):
            self.assertRaises(ConnectionRefusedError, connect, self.client, self.address, self.port)
        if IS_ALONE:
            self.assertLess(time.monotonic() - began, 1)

    def test_all_refuse_behind_a_router_that_draws_ports(self):
        rule = f"{'ip6' if ':' in self.address else 'ip'} daddr {self.address} masquerade fully-random"
        with self.changed(check={"type": "none"}):
            self.wait_served(self.address, port=self.port, within=START_S)
            self.lab.router.run(f"nft 'table inet test {{ chain out {{ type nat hook postrouting priority srcnat; {rule}; }}; }}'")
            self.addCleanup(self.lab.router.run, "nft delete table inet test")
            for server in self.farm.servers:
                server.programs.kill()
            self.assertRaises(ConnectionRefusedError, connect, self.client, self.address, self.port)

    def test_backup_and_its_primary_restart_in_turn(self):
        primary, backup = self.mesh["services"][0]["backends"]
        with self.changed(backends=[primary, backup | {"backup": True}]):
            wait_for(lambda: self.states() == ["active", "standby"], START_S, "the backup stands by")
            with Arrivals(self.client, self.address, self.port, RATE) as arrivals:
                self.restart_all()
        self.judge(arrivals)

    def test_backup_serves_while_both_primaries_are_silent(self):
        primary, backup = self.mesh["services"][0]["backends"]
        backends = [primary, primary | {"port": 81}, backup | {"backup": True}]
        for keys in ({"eject": "off"}, {}, {"affinity": "10m"}):
            with self.subTest(keys), self.changed(backends=backends, check={"type": "none"}, **keys):
                arrivals = Arrivals(self.client, self.address, self.port, RATE, count=3 * RATE)
                with self.filtered(self.one, "meta l4proto tcp drop"), arrivals:
                    if "eject" not in keys:
                        self.wait_ejected(2, of=3)
                self.judge(arrivals)
                self.assertEqual({each.result for each in arrivals.all}, {"two"})

    def test_half_stay_if_all_servers_are_silent(self):
        backends = self.mesh["services"][0]["backends"]
        closed = [backends[0] | {"port": port} for port in (81, 82)]
        with self.changed(backends=[*backends, *closed], check={"type": "none"}), self.filtered(self.one, "meta l4proto tcp drop"):
            with Arrivals(self.client, self.address, self.port, 100):
                self.wait_ejected(3, of=4)
                with self.filtered(self.two, "meta l4proto tcp drop"):
                    self.wait_ejected(2, of=4)
                self.wait_ejected(3, of=4)

    def test_servers_that_refuse_are_ejected_down_to_the_last(self):
        backends = self.mesh["services"][0]["backends"]
        closed = [backends[0] | {"port": port} for port in (81, 82)]
        with self.changed(backends=[*backends, *closed], check={"type": "none"}), Arrivals(self.client, self.address, self.port, RATE):
            for server in self.farm.servers:
                server.programs.kill()
            self.wait_ejected(3, of=4)

    def test_no_retry_goes_to_a_server_that_fails_a_stricter_check(self):
        first, second = self.mesh["services"][0]["backends"]
        for check in ({"type": "tcp", "port": 81}, {"type": "http", "path": "/static/missing"}):
            with self.subTest(check), self.changed(backends=[first | {"check": check}, second | {"port": 81}], check={"type": "none"}):
                self.wait_out("failed")
                self.assertRaises(ConnectionRefusedError, connect, self.client, self.address, self.port)

    def test_server_stands_in_until_another_is_back(self):
        with self.changed(check={"type": "tcp", "interval": "500ms", "fall": 6, "rise": 100}):
            self.wait_served(self.address, port=self.port, within=START_S)
            with Arrivals(self.client, self.address, self.port, RATE) as arrivals:
                self.wait_both_serve(arrivals)
                self.kill(self.one)
                self.wait_out("failed")
                self.start(self.one)
                self.kill(self.two)
                wait_for(lambda: self.states() == ["active", "ejected"], WAIT_S, "the first server stands in")
                self.start(self.two)
                wait_for(lambda: self.states() == ["failed", "active"], WAIT_S, "the check decides again")
                self.kill(self.two)
                wait_for(lambda: self.states() == ["active", "failed"], WAIT_S, "it stands in for a failed server too")
            self.judge(arrivals)
            time.sleep(4)  # without clients, for longer than a probe counts
            self.assertEqual(self.states(), ["active", "failed"])
            self.one.programs.kill()
            self.wait_out("failed")

    def test_slow_restart_with_affinity_or_a_stopped_spare(self):
        backends = self.mesh["services"][0]["backends"]
        spare = {"address": self.family(self.lab.router.ip), "port": 81}
        for keys in ({"affinity": "10m"}, {"backends": [*backends, spare]}):
            with self.subTest(keys), self.changed(**keys):
                wait_for(lambda: self.states().count("active") == 2, START_S, "both servers are in")
                with Arrivals(self.client, self.address, self.port, RATE) as arrivals:
                    self.restart_slowly(3)
                self.judge(arrivals)

    def test_control_without_retries_fails(self):
        with self.changed(retries=0, eject="off"), self.clients() as arrivals:
            self.kill(self.one)
            wait_for(lambda: sum(each.result == "Connection refused" for each in arrivals.all) > 10, WAIT_S, "clients are refused")
            self.assertNotIn("ejected", self.states())
            self.start(self.one)

    def test_retries_need_no_ejection(self):
        with self.changed(eject="off"), self.clients() as arrivals:
            self.restart_all()
        self.judge(arrivals)

    def test_client_with_affinity_moves_only_after_an_ejection(self):
        with self.changed(affinity="10m"):
            self.wait_served(self.address, port=self.port, within=START_S)
            wait_for(lambda: self.states() == ["active"] * 2, START_S, "both servers are in")
            bound, = set(self.names(self.address, port=self.port))
            getattr(self, bound).programs.kill()
            other, = set(self.names(self.address, port=self.port))
            self.assertNotEqual(other, bound)
            self.start(getattr(self, bound))
            wait_for(lambda: self.states() == ["active"] * 2, START_S, "both servers are in")
            self.assertEqual(set(self.names(self.address, port=self.port)), {other})


class GrowingTest(Example, unittest.TestCase):
    """The first example's flow table grows within seconds, and the daemon then loads its programs again."""

    def is_growing(self):
        return os.path.exists(f"/proc/{self.node.daemon.process.pid}/root/sys/fs/bpf/fairlead/other")

    def test_ejections_do_not_wait_for_the_growth(self):
        self.node.start_daemon(self.example(0), timeout=START_S)
        with self.clients(rate=1000) as arrivals:
            wait_for(self.is_growing, START_S, "the table begins to grow", every=0.005)
            with frozen(self.node.daemon.process.pid):
                self.kill(self.one)
                self.wait_out("ejected")
                self.start(self.one)
                self.kill(self.two)
                wait_for(lambda: self.states() == ["active", "ejected"], WAIT_S, "the servers change places")
                self.assertTrue(self.is_growing())
            self.start(self.two)
            while self.is_growing():
                self.restart_all()
        self.judge(arrivals, refuses=True)
        self.assertIn(f"{self.two.ip} refuses new connections; ejected", self.node.daemon.log())


class StaticTcTest(StaticTest):
    mode = "tc"


@needs_dpdk
class StaticDpdkTest(StaticTest):
    mode = "dpdk"


class StaticIpv6ProxyTest(StaticTest):
    family, keys = staticmethod(twin), {"proxy_protocol": True}


class ClusterTest(ClusterExample, SeveralFailingServers, unittest.TestCase):
    def test_server_admits_the_nodes_but_not_the_source(self):
        match = f"{'ip6' if ':' in self.address else 'ip'} saddr {self.address}"
        # The probes leave from ports 65504 to 65535. Only the last one is free at the source.
        ranges = [{"name": name, "addresses": [address], "announce": "arp", "ports": [{"published": ports}], "check": {"type": "none"},
                   "backends": [{"address": self.family(self.two.ip)}]}
                  for name, address, ports in (("here", self.address, "65400-65534"), ("there", self.family("10.99.0.209"), "65300-65535"))]
        self.addCleanup(self.node.reload, self.example(1))
        self.node.reload({"services": [*self.example(1)["services"], *ranges]})
        with self.clients() as arrivals, self.filtered(self.one, f"{match} meta l4proto tcp drop"):
            self.wait_out("ejected")
            ejected = time.monotonic()
            time.sleep(3)  # several probes, and checks that pass
            self.assertEqual(self.states()[0], "ejected")
            self.assertIn("is ejected", self.serving_node().fairlead("doctor", check=False))
            self.assertEqual([each for each in arrivals.all if each.began > ejected and each.repeated_syn], [])
        self.judge(arrivals)

    def test_probes_whose_answers_are_lost_leave_no_handshake_in_the_way(self):
        """The server keeps each such handshake for a minute, and would not accept another sequence number at that port."""
        web = self.mesh["services"][0] | {"check": {"type": "none"}}
        services = [web | {"name": f"web{port}", "ports": [{"published": port, "target": HTTP}]} for port in range(2000, 2010)]
        neighbour = f"{self.address} dev eth0"
        self.addCleanup(self.node.reload, self.mesh)
        self.node.reload({"services": services})
        self.wait_states(active=20)
        with contextlib.ExitStack() as clients:
            for service in services:
                clients.enter_context(Arrivals(self.client, self.address, service["ports"][0]["published"], 10))
            self.one.run(f"ip neigh replace {neighbour} lladdr 02:00:00:00:00:99 nud permanent")
            try:
                wait_for(lambda: len(self.one.output("ss -Htn state syn-recv 'dport >= :65504'").splitlines()) == PROBE_PORTS,
                         WAIT_S, "the server has a handshake at each of the probes' ports")
            finally:
                self.one.run(f"ip neigh del {neighbour}")
            self.wait_states(active=20)

    def test_server_returns_although_no_probe_can_use_the_source(self):
        web = self.mesh["services"][0] | {"check": {"type": "none"}}
        covering = web | {"name": "covering", "ports": [{"published": "65400-65535"}], "backends": web["backends"][1:]}
        self.addCleanup(self.node.reload, self.mesh)
        self.node.reload({"services": [web, covering]})
        self.wait_states(active=3)
        with self.filtered(self.one, f"tcp dport {HTTP} {'ip6' if ':' in self.address else 'ip'} saddr != {self.address} drop"):
            with Arrivals(self.client, self.address, self.port, RATE) as arrivals:
                self.kill(self.one)
                self.wait_ejected(1, of=3)
                self.start(self.one)
                self.wait_states(active=3)
        self.judge(arrivals)

    def test_z_servers_restart_during_a_failover(self):
        """It runs last, because its holder does not return."""
        with self.clients() as arrivals:
            holder = self.serving_node()
            wait_for(lambda: Balancers.metric(holder, "failover_ready"), START_S, "a successor is ready")
            self.kill(self.one)
            with self.fault():
                Balancers.cut_power(holder)
            self.serving_node()
            self.start(self.one)
            self.restart_all()
        self.judge(arrivals, longest_s=LONGEST_WAIT_S + TAKEOVER_S)


class ClusterTcProxyTest(ClusterTest):
    mode, keys = "tc", {"proxy_protocol": True}


class ClusterIpv6Test(ClusterTest):
    family = staticmethod(twin)


@needs_dpdk
class ClusterDpdkTest(ClusterTest):
    mode = "dpdk"


class HaproxyTest(FailingServers, unittest.TestCase):
    """The control. It accepts each client itself, so only the failures compare."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.address, cls.port = cls.node.ip, HAPROXY_PORT
        config = cls.node.folder / "haproxy.cfg"
        config.write_text(HAPROXY_CONF.format(port=HAPROXY_PORT, one=cls.one.ip, two=cls.two.ip))
        cls.node.popen(["haproxy", "-db", "-f", config])

    def wait_both_serve(self, arrivals):
        now = time.monotonic()
        wait_for(lambda: arrivals.served_since(now) == {"one", "two"}, WAIT_S, "both servers answer")

    def wait_out(self, *states):
        time.sleep(3.5)

    def judge(self, arrivals, **_):
        failed = [each for each in arrivals.all if not each.is_served]
        late = [each.ended - each.began for each in arrivals.all if each.is_served and each.ended - each.began > 0.5]
        print(f"{self.id()}: {len(arrivals.all)} clients, {len(failed)} failed, {len(late)} waited over 0.5 s, "
              f"the longest {max(late, default=0):.3f} s")
        self.assertLess(len(failed), len(arrivals.all) / 100, "the lab itself loses clients")

    def test_server_is_killed(self):
        with self.clients() as arrivals:
            self.kill_and_restart(self.one, 7)
        self.judge(arrivals)


if __name__ == "__main__":
    unittest.main()
