# SPDX-License-Identifier: BSD-2-Clause
"""
The same rules in IPVS and in Fairlead. Each connection is made through both, and the servers that get it are compared.

    client1 --> host1: IPVS -------------------------------+
    100.64/16     | ipvsadm -S -n | fairlead import        +--> host3, host4, host5: servers 1, 2, 3
                  v                                        |    (direct routing)
    client2 --> host2: Fairlead ---------------------------+
    100.65/16
"""
import collections
import contextlib
import itertools
import json
import random
import select
import socket
import time
import unittest

from lab import Lab, wait_for
from lab.namespace import inside

VIP = "192.0.2.10"
WAIT_S = 20
START_S = 600  # the verifier is slow on an interpreted CPU
REFUSED = "-"


class Both(unittest.TestCase):
    ports = itertools.count(8000)

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=5, clients=2, watch_loops=False))
        cls.ipvs, cls.fairlead, *cls.servers = cls.lab.hosts
        cls.ipvs.run(f"ip address add {VIP}/32 dev lo")
        routes = ""
        for n, (client, director) in enumerate(zip(cls.lab.clients, cls.lab.hosts)):
            client.run(f"ip route add local 100.{64 + n}.0.0/16 dev lo; ip route add {VIP} via {director.ip}")
            routes += f"ip route add 100.{64 + n}.0.0/16 via {client.ip}\n"
        for host in cls.lab.hosts:
            host.run(routes + "echo 0 > /proc/sys/net/ipv4/icmp_ratelimit")
        for server in cls.servers:
            server.run(f"ip address add {VIP}/32 dev lo; echo 2 > /proc/sys/net/ipv4/conf/all/arp_announce")

    def service(self, options, weights, server_options="", udp=False):
        """A new service on a port of its own, so that no state is left from another."""
        self.port, self.kind = next(self.ports), socket.SOCK_DGRAM if udp else socket.SOCK_STREAM
        self.frontend = f"{'-u' if udp else '-t'} {VIP}:{self.port}"
        self.listeners = [self.socket(server, (VIP, self.port)) for server in self.servers]
        for listener in () if udp else self.listeners:
            listener.listen()
        self.open, self.chosen = [], ["", ""]
        self.rules("-C", f"-A {self.frontend} {options}",
                   *(self.server("-a", n, f"-w {weight} {server_options}") for n, weight in enumerate(weights, 1)))

    def server(self, command, number, options=""):
        return f"{command} {self.frontend} -r {self.servers[number - 1].ip} {options}"

    def rules(self, *lines, saved=True):
        """saved: Fairlead gets what IPVS saves. Otherwise it gets the lines, because `ipvsadm -S` omits -x."""
        text = "\n".join(lines) + "\n"
        self.ipvs.run(["ipvsadm", "-R"], input=text)
        text = self.ipvs.run(["ipvsadm", "-S", "-n"]).stdout if saved else text
        mesh = json.loads(self.fairlead.fairlead("import", "ipvsadm", "-", input=text))
        if self.fairlead.daemon.running:
            self.fairlead.reload(mesh, START_S)
        else:
            self.fairlead.start_daemon(mesh, timeout=START_S)

    def socket(self, machine, address):
        made = self.enterContext(inside(machine.network, lambda: socket.socket(type=self.kind)))
        made.settimeout(WAIT_S)
        made.bind(address)
        return made

    def reach(self, side, source):
        """The number of the server that gets a new connection, and its two ends."""
        client = self.socket(self.lab.clients[side], (f"100.{64 + side}.{source}", 0))
        try:
            client.connect((VIP, self.port))
        except ConnectionRefusedError:
            return REFUSED, ()
        client.send(b"x")
        ready, _, _ = select.select(self.listeners, [], [], WAIT_S)
        self.assertEqual(len(ready), 1, f"servers that {self.lab.hosts[side].name} has reached")
        server = ready[0].accept()[0] if self.kind == socket.SOCK_STREAM else ready[0].dup()
        self.enterContext(server).settimeout(WAIT_S)
        self.assertEqual(server.recv(1), b"x")
        return str(self.listeners.index(ready[0]) + 1), (client, server)

    def connect(self, count=1, source="0.1", hold=False):
        """Connects through both directors; returns the two orders of servers, such as "321"."""
        for _ in range(count):
            pair = [self.reach(side, source) for side in (0, 1)]
            self.chosen = [before + number for before, (number, _) in zip(self.chosen, pair)]
            self.open.append(pair)
            if not hold:
                self.close(-1)
        return [order[-count:] for order in self.chosen]

    def close(self, index):
        """The client closes first, and its FIN has passed the director on return."""
        for _, ends in self.open.pop(index):
            if ends and self.kind == socket.SOCK_STREAM:
                ends[0].shutdown(socket.SHUT_WR)
                self.assertEqual(ends[1].recv(1), b"")
                ends[1].close()
                self.assertEqual(ends[0].recv(1), b"")
                ends[0].close()

    @contextlib.contextmanager
    def case(self, options, weights, **more):
        with self.subTest(options=options, weights=weights):
            self.service(options, weights, **more)
            yield
        self.doCleanups()

    def assert_same_order(self, what):
        print(f"\n  {what}:\n    IPVS     {self.chosen[0]}\n    Fairlead {self.chosen[1]}", end=" ")
        self.assertEqual(self.chosen[1], self.chosen[0])

    def assert_shares(self, what, weights):
        """Both spread by weight, within four standard deviations."""
        count = len(self.chosen[0])
        spreads = [[order.count(number) for number in "123"] for order in self.chosen]
        print(f"\n  {what}: IPVS {spreads[0]}, Fairlead {spreads[1]}", end=" ")
        for spread in spreads:
            for got, weight in zip(spread, weights):
                share = weight / sum(weights)
                self.assertAlmostEqual(got, count * share, delta=4 * (count * share * (1 - share)) ** 0.5)


class SchedulersTest(Both):
    def test_round_robin_has_the_same_order(self):
        for scheduler, weights in [("rr", (1, 1, 1)), ("rr", (5, 0, 1)), ("wrr", (4, 3, 2)), ("wrr", (1, 1, 1)),
                                   ("wrr", (2, 6, 4)), ("wrr", (1, 0, 7)), ("wrr", (10, 1, 3)),
                                   ("wrr", (300000, 100000, 200000))]:
            with self.case(f"-s {scheduler}", weights):
                self.assertEqual(set(self.connect(30)[0]), {str(n) for n, weight in enumerate(weights, 1) if weight})
                self.assert_same_order(f"{scheduler} {weights}")

    def test_round_robin_keeps_its_order_through_changes(self):
        for scheduler in ("rr", "wrr"):
            with self.case(f"-s {scheduler}", (4, 3, 2)):
                self.connect(4)
                for command, number, options in [("-e", 1, "-w 1"), ("-e", 2, "-w 0"), ("-e", 2, "-w 6"),
                                                 ("-e", 3, "-w 4"), ("-d", 3, ""), ("-a", 3, "-w 3")]:
                    self.rules(self.server(command, number, options))
                    self.connect(11)
                self.assert_same_order(f"{scheduler}, a change after 4 connections and then after each 11")

    def test_udp_flows_have_the_same_order(self):
        with self.case("-s wrr", (4, 3, 2), udp=True):
            self.connect(18)
            self.assert_same_order("wrr for UDP")

    def test_least_connections_have_the_same_order(self):
        for scheduler in ("lc", "wlc", "sed", "nq"):
            with self.case(f"-s {scheduler}", (1, 2, 5)):
                chance = random.Random(scheduler)
                self.connect(24, hold=True)
                for _ in range(12):
                    for _ in range(chance.randint(1, 4)):
                        self.close(chance.randrange(len(self.open)))
                    self.connect(3, hold=True)
                self.assert_same_order(f"{scheduler} (1, 2, 5), while connections close")

    def test_failover_follows_the_highest_weight(self):
        with self.case("-s fo", (2, 3, 1)):
            self.connect(3)
            for number, weight in ((2, 0), (3, 2), (2, 9)):
                self.rules(self.server("-e", number, f"-w {weight}"))
                self.connect(3)
            self.assert_same_order("fo")

    def test_hashes_of_the_source_have_the_same_spread(self):
        sources = [f"{n // 250}.{n % 250 + 1}" for n in random.Random(1).sample(range(60000), 300)]
        for scheduler in ("sh", "mh"):
            with self.case(f"-s {scheduler}", (1, 2, 5)):
                first = [self.connect(source=source) for source in sources]
                self.assert_shares(f"{scheduler} (1, 2, 5)", (1, 2, 5))
                self.assertEqual([self.connect(source=source) for source in sources[:30]], first[:30])

    def test_hashes_with_the_port_spread_one_client(self):
        with self.case("-s mh -b mh-port", (1, 2, 5)):
            self.connect(300)
            self.assert_shares("mh-port (1, 2, 5)", (1, 2, 5))

    def test_full_servers_are_passed_over_and_then_refuse(self):
        with self.case("-s rr", (1, 1, 1)):
            self.rules("-C", f"-A {self.frontend} -s rr",
                       *(self.server("-a", n, f"-x {limit}") for n, limit in ((1, 4), (2, 1), (3, 2))), saved=False)
            self.assertEqual(self.connect(9, hold=True)[0].count(REFUSED), 2)
            self.assert_same_order("rr with -x 4, 1, 2")

    def test_persistence_binds_the_same_clients(self):
        for options in ("-s rr -p 600", "-s wrr -p 600 -M 255.255.255.0"):
            with self.case(options, (4, 3, 2)):
                chance, servers = random.Random(options), collections.defaultdict(set)
                for _ in range(40):
                    source = f"{chance.randrange(5)}.{chance.randint(1, 3)}"
                    servers[source].add(self.connect(source=source)[0])
                self.assertEqual({len(found) for found in servers.values()}, {1})
                self.assert_same_order(options)

    def test_persistence_stays_at_weight_0_and_ends_with_the_server(self):
        with self.case("-s rr -p 600", (1, 1, 1)):
            for change in (None, self.server("-e", 3, "-w 0"), self.server("-d", 3)):
                if change:
                    self.rules(change)
                for source in ("0.1", "0.2", "0.3", f"1.{len(self.chosen[0]) + 1}"):
                    self.connect(source=source)
            self.assertEqual(self.chosen[0][0:8:4], "33")
            self.assert_same_order("-p 600: all up, server 3 at weight 0, server 3 deleted")

    def test_persistence_expires(self):
        with self.case("-s rr -p 8", (1, 1, 1)):
            self.ipvs.run("ipvsadm --set 0 1 0")
            self.addCleanup(self.ipvs.run, "ipvsadm --set 0 120 0")
            self.connect(2)
            wait_for(lambda: f"{VIP}:{self.port}" not in self.ipvs.output("ipvsadm -Lnc"), 120, "IPVS forgets", every=2)
            time.sleep(20)  # a connection would renew the binding, so Fairlead cannot be asked
            self.connect(2)
            self.assertEqual(self.chosen[0], "3322")
            self.assert_same_order("-p 8, before and after it expires")
