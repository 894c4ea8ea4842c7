#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What a takeover leaves behind on README.md's three nodes, if the holder's copies were held back. tests/site/scenes.py has the rush of
new connections, and tests/unit/lbtables/director/proof_history_test.c the random histories.
"""
import contextlib
import itertools
import json
import socket
import struct
import time
import unittest

from dpdk_test import needs_dpdk
from failover import VIP, Balancers, Ecmp
from premises import WAIT_S
from readme_examples import ClusterExample
from support import CommandError, connect, reasons, vanish, wait_for
from lab import switch
from lab.announced import announced
from lab.machine import twin
from lab.members import START_S

EACH = 10
CLEAN_S = 30
RETURN_S = 3.5  # a client that uses its port again any sooner gets its former source port, which fits the copy
DEFERRED_S = 120
PROVING_ROUNDS, PAUSE_S_MIN = 3, 0.25
TICKLE_PASSES = 3
CHECK_PORT = 8081
OWN_ADDRESSES = ("10.99.0.210", "10.99.0.211", "10.99.0.212")
DIRECT, GATEWAY = "10.99.0.205", "10.99.0.201"
SEGMENTS_OUT = struct.Struct("136xI")  # tcpi_segs_out
UNACKED = struct.Struct("24xI")  # tcpi_unacked
FULL_SEGMENT = b"x" * 1428
FIREWALL = """table inet firewall {{
    chain input {{ type filter hook input priority 0; meta l4proto tcp ct state invalid {verdict}; }}
}}
"""
DROP, REJECT = "drop", "reject with tcp reset"


def segments_sent(end):
    return SEGMENTS_OUT.unpack(end.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, SEGMENTS_OUT.size))[0]


def is_acknowledged(end):
    return not UNACKED.unpack(end.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, UNACKED.size))[0]


def abort(end):
    end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    end.close()


class Takeover(ClusterExample):
    keys = {"check": {"type": "none"}}
    firewall = None  # the server's verdict on invalid segments, such as the probes that are ACKs

    def setUp(self):
        self.faults = []
        self.two.programs.stop()
        self.one.programs.stop()
        if self.firewall:
            self.one.run(["nft", "-f", "-"], input=FIREWALL.format(verdict=self.firewall))

    def serve_by_one_listener(self):
        place = (self.listen(self.one, 80), self.address, self.port)
        self.node.reload({"services": [self.mesh["services"][0] | {"backends": self.mesh["services"][0]["backends"][:1]}]}, WAIT_S)
        return place

    def open(self, listener, address, port, client_port=None):
        """Returns the client's socket and the server's."""
        client = self.enterContext(connect(self.client, address, port, client_port))
        server = self.enterContext(listener.accept()[0])
        for end in (client, server):
            end.settimeout(WAIT_S)
        return client, server

    def open_unaccepted(self, address, port):
        client = self.enterContext(connect(self.client, address, port))
        client.settimeout(WAIT_S)
        return client

    def accept_all(self, listener, clients):
        """Each client has sent its own port. Returns the pairs."""
        by_port = {client.getsockname()[1]: client for client in clients}
        servers = [self.enterContext(listener.accept()[0]) for _ in clients]
        for server in servers:
            server.settimeout(WAIT_S)
        return [(by_port[int(server.recv(100))], server) for server in servers]

    @staticmethod
    def send_ports(clients):
        for client in clients:
            client.sendall(b"%d" % client.getsockname()[1])

    def close(self, pairs):
        for first, second in pairs:
            first.close()
            self.assertEqual(second.recv(1), b"")
            second.close()

    def active(self, host):
        return sum(row["active"] for row in json.loads(host.fairlead("backends", "--json")))

    def ready_holder(self):
        holder = self.serving_node()
        wait_for(lambda: Balancers.metric(holder, "failover_ready"), START_S, "a successor is ready")
        return holder

    def wait_copied(self, pairs):
        wait_for(lambda: all(self.active(host) == len(pairs) for host in self.lab.hosts), WAIT_S, "all nodes have just these connections")

    @contextlib.contextmanager
    def power_cut(self, holder, copied):
        """At the end of the block. The peers have the copied connections, and learn nothing of what the block does."""
        self.wait_copied(copied)
        with switch.dropping(self.lab, switch.between(holder.name, None, switch.port("tcp", 4789))):
            yield
            Balancers.cut_power(holder)
            self.struck = time.monotonic()

    def wait_until_only_these_live(self, living):
        successor = self.serving_node()
        wait_for(lambda: self.active(successor) == len(living), self.struck + CLEAN_S - time.monotonic(), "the closed connections are gone")
        print(f"{self.id()}: the closed connections were gone {time.monotonic() - self.struck:.1f} s after the power")

    def assert_talking(self, pairs):
        for client, server in pairs:
            client.sendall(b"ping")
            self.assertEqual(server.recv(100), b"ping")
            server.sendall(b"pong")
            self.assertEqual(client.recv(100), b"pong")


class TakeoverTest(Takeover, unittest.TestCase):
    @contextlib.contextmanager
    def expecting_resets(self, ends):
        """The ends send before the block."""
        waiting = []
        for end in ends:
            with contextlib.suppress(ConnectionResetError):  # it has answered a probe already
                end.sendall(b"anybody?")
                waiting.append(end)
        yield
        for end in waiting:
            end.settimeout(CLEAN_S)
            self.assertRaises(ConnectionResetError, end.recv, 100)

    def test_takeover_keeps_the_living_and_ends_the_rest(self):
        place = self.serve_by_one_listener()
        holder = self.ready_holder()
        living, closed, former = ([self.open(*place) for _ in range(count)] for count in (2 * EACH, EACH, 3 * EACH))
        used_ports = [client.getsockname()[1] for client, _ in former]
        server_first = [(server, client) for client, server in former]
        self.wait_copied(living + closed + former)
        self.close(server_first[:EACH])
        with self.power_cut(holder, living + closed + former[EACH:]):
            self.close(closed + server_first[EACH:])
            time.sleep(RETURN_S)
            lost = [self.open(*place, client_port) for client_port in [None] * EACH + used_ports]
        self.serving_node()

        for client, server in living[:EACH]:
            server.sendall(b"news")
        for client, server in living[:EACH]:
            self.assertEqual(client.recv(100), b"news")
        with self.expecting_resets([end for pair in lost for end in pair]):
            self.wait_until_only_these_live(living)
            self.assert_talking(living)


class UnfinishedTest(Takeover, unittest.TestCase):
    def test_takeover_keeps_the_unaccepted_and_ends_those_that_lacked_their_last_ack(self):
        """The server resets a probe's ACK on a connection that it has not accepted. One in LAST-ACK answers as if it lived."""
        listener, *frontend = place = self.serve_by_one_listener()
        holder = self.ready_holder()
        closing = [self.open(*place) for _ in range(EACH)]
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, DEFERRED_S)
        deferred = [self.open_unaccepted(*frontend) for _ in range(EACH)]
        with contextlib.ExitStack() as until_the_cut, self.power_cut(holder, closing + deferred):
            for client, server in closing:
                client.shutdown(socket.SHUT_WR)
                self.assertEqual(server.recv(1), b"")
            until_the_cut.enter_context(switch.dropping(self.lab, switch.between(holder.name, self.one.name, switch.port("tcp", 80))))
            for client, server in closing:
                server.close()
                self.assertEqual(client.recv(1), b"")
            wait_for(lambda: "backoff:2" in self.one.output("ss -Htni state last-ack"), WAIT_S, "the server's next FIN is after the probes")
        self.wait_until_only_these_live(deferred)
        self.send_ports(deferred)
        self.assert_talking(self.accept_all(listener, deferred))
        self.assertEqual(self.active(self.serving_node()), len(deferred))


class CookieTest(Takeover, unittest.TestCase):
    firewall = DROP

    def test_takeover_keeps_a_connection_of_which_the_server_has_no_state_yet(self):
        """As when the accept queue is full. Only the client's first segment has the numbers that fit the SYN cookie."""
        listener, *frontend = self.serve_by_one_listener()
        self.one.run("sysctl -qw net.ipv4.tcp_syncookies=2")
        holder = self.ready_holder()
        with self.filtered(self.one, "tcp dport 80 tcp flags & syn == 0 drop"):
            clients = [self.open_unaccepted(*frontend) for _ in range(EACH)]
            self.send_ports(clients)
            with self.power_cut(holder, clients):
                pass
        self.assert_talking(self.accept_all(listener, clients))
        self.assertEqual(self.active(self.serving_node()), len(clients))


class ListeningTest(Takeover, unittest.TestCase):
    def test_client_that_only_listens_learns_that_its_server_has_reset_it_in_the_outage(self):
        place = self.serve_by_one_listener()
        holder = self.ready_holder()
        pairs = [self.open(*place) for _ in range(EACH)]
        with self.power_cut(holder, pairs):
            holder.link(False)
            for _, server in pairs:
                abort(server)
        for client, _ in pairs:
            client.settimeout(CLEAN_S)
            self.assertRaises(ConnectionResetError, client.recv, 100)


class HalfClosedTest(Takeover, unittest.TestCase):
    firewall = REJECT

    def open_half_closed(self, place, remembered_s):
        self.one.run(f"sysctl -qw net.netfilter.nf_conntrack_tcp_timeout_close_wait={remembered_s}")
        pairs = [self.open(*place) for _ in range(EACH)]
        for client, server in pairs:
            client.shutdown(socket.SHUT_WR)
            self.assertEqual(server.recv(1), b"")
        wait_for(lambda: all(is_acknowledged(client) for client, _ in pairs), WAIT_S, "the server has acknowledged the FINs")
        return pairs

    def test_half_closed_connection_outlives_the_probes_behind_a_firewall_that_resets(self):
        """The server's conntrack has forgotten half of them, and picks them up again by their next segments."""
        place = self.serve_by_one_listener()
        holder = self.ready_holder()
        half_closed = self.open_half_closed(place, remembered_s=1) + self.open_half_closed(place, remembered_s=60)
        wait_for(lambda: self.one.output("cat /proc/net/nf_conntrack").count("CLOSE_WAIT") == EACH, WAIT_S, "it has forgotten them")
        closed = [self.open(*place) for _ in range(EACH)]
        with self.power_cut(holder, closed):  # the others are no longer active
            self.close(closed)
        self.wait_until_only_these_live([])
        for client, server in half_closed:
            for part in (b"an", b"swer"):
                server.sendall(part)
                self.assertEqual(client.recv(100), part)
                wait_for(lambda: is_acknowledged(server), WAIT_S, "the client's ACK passes the firewall")


class DownloadTest(Takeover, unittest.TestCase):
    def test_download_goes_on_with_its_first_retransmission_after_a_takeover(self):
        """The server's numbers are ahead of the client's, so the client takes a keep-alive with them for an ordinary ACK."""
        place = self.serve_by_one_listener()
        holder = self.ready_holder()
        pairs = [self.open(*place) for _ in range(EACH)]
        with switch.dropping(self.lab, switch.between(self.one.name, None, switch.LARGE)):
            with self.power_cut(holder, pairs):
                before = {client: segments_sent(client) for client, _ in pairs}
                for _, server in pairs:
                    server.sendall(FULL_SEGMENT)
            successor = self.serving_node()
            wait_for(lambda: all(segments_sent(client) > sent for client, sent in before.items()), WAIT_S, "each client has shown its numbers")
        for client, _ in pairs:
            self.assertEqual(client.recv(len(FULL_SEGMENT), socket.MSG_WAITALL), FULL_SEGMENT)
        self.assertEqual(reasons(successor).get("payload_withheld", 0), 0)


class FirewallTest(Takeover, unittest.TestCase):
    firewall = DROP

    def test_server_behind_a_firewall_learns_that_its_clients_have_gone(self):
        """A client's answer to a probe ends the flow, but the server accepts only a reset with its own numbers."""
        place = self.serve_by_one_listener()
        holder = self.ready_holder()
        pairs = [self.open(*place) for _ in range(2 * EACH)]
        with self.power_cut(holder, pairs):
            pass
        for client, _ in pairs:
            abort(client)
        for _, server in pairs:
            server.settimeout(CLEAN_S)
            self.assertRaises(ConnectionResetError, server.recv, 100)


class LostResetTest(Takeover, unittest.TestCase):
    def test_server_learns_that_its_clients_have_gone_although_their_first_resets_are_lost(self):
        """A handover drops them too. The clients' resets of the probes still come, but have the number 0."""
        place = self.serve_by_one_listener()
        holder = self.ready_holder()
        pairs = [self.open(*place) for _ in range(EACH)]
        with switch.dropping(self.lab, [f"tcp dport {self.port} tcp flags & rst != 0 tcp sequence != 0"]):
            with self.power_cut(holder, pairs):
                for client, _ in pairs:
                    vanish(client)
            self.wait_until_only_these_live([])
        for _, server in pairs:
            server.settimeout(CLEAN_S)
            self.assertRaises(ConnectionResetError, server.recv, 100)


class StaleHolderTest(Takeover, unittest.TestCase):
    keys = Takeover.keys | {"on_down": "reset"}

    def test_successor_resets_the_idle_connections_of_a_server_that_has_left_earlier(self):
        """The holder has missed the change. Until it gives the address up, its view counts."""
        place = self.serve_by_one_listener()
        holder = self.ready_holder()
        standby = next(host for host in self.lab.hosts if host is not holder)
        pair = self.open(*place)
        self.wait_copied([pair])
        web = self.mesh["services"][0]
        without_it = json.dumps({"services": [web | {"backends": web["backends"][1:]}]})
        tickles = self.client.capture("tcp[tcpflags] == tcp-syn|tcp-ack")
        self.enterContext(self.filtered(self.client, "tcp flags == syn|ack drop"))  # so the successor's probes cannot help
        with switch.dropping(self.lab, switch.between(holder.name, None, switch.port("tcp", 2377) + switch.port("tcp", 7946))):
            with switch.dropping(self.lab, switch.between(holder.name, None, switch.port("tcp", 4789))):
                with self.assertRaisesRegex(CommandError, f"node {holder.name} has not applied"):
                    standby.fairlead("apply", "-f", "-", input=without_it, timeout=START_S)
                self.assertIs(self.serving_node(), holder)
                self.assertEqual(tickles.lines(), [], "a standby has tickled")
            for end in pair:
                self.assertRaises(ConnectionResetError, end.recv, 100)


class BlindStandbyTest(Takeover, unittest.TestCase):
    keys = {"on_down": "reset", "check": {"type": "tcp", "port": CHECK_PORT, "interval": "500ms", "timeout": "400ms", "fall": 2}}
    firewall = REJECT

    def service_of(self, host):
        """Only that node can hold its address."""
        own = [OWN_ADDRESSES[self.lab.hosts.index(host)]]
        return self.mesh["services"][0] | {"name": host.name, "addresses": own, "sources": own,
                                           "constraints": [f"node.hostname=={host.name}"]}

    def test_standby_that_holds_another_address_tickles_only_the_connections_of_that(self):
        checked = self.listen(self.one, CHECK_PORT)
        checked.listen(1000)
        listener = self.listen(self.one, 80)
        services = [self.mesh["services"][0], *map(self.service_of, self.lab.hosts)]
        self.node.reload({"services": [each | {"backends": each["backends"][:1]} for each in services]}, START_S)
        wait_for(lambda: all(row["state"] == "active" for host in self.lab.hosts for row in json.loads(host.fairlead("backends", "--json"))),
                 START_S, "the server has passed all checks")
        wait_for(lambda: all(announced(host)[own]["state"] == "holder" for host, own in zip(self.lab.hosts, OWN_ADDRESSES)),
                 START_S, "each node holds its own address")
        holder = self.serving_node()
        blind = next(host for host in self.lab.hosts if host is not holder)
        shared = self.open(listener, self.address, self.port)
        own = self.open(listener, self.service_of(blind)["addresses"][0], self.port)
        wait_for(lambda: self.active(blind) == 2, WAIT_S, "the standby has the holder's connection too")

        tickles = self.client.capture("tcp[tcpflags] == tcp-syn|tcp-ack")
        with self.filtered(self.one, f"ip saddr {blind.ip} tcp dport {CHECK_PORT} drop"):
            self.assertRaises(ConnectionResetError, own[0].recv, 100)
            wait_for(lambda: tickles.count_so_far() >= TICKLE_PASSES, WAIT_S, "the standby has made its passes")
        self.assertEqual([line for line in tickles.lines() if f" {self.address}." in line], [])
        self.assert_talking([shared])


class OtherForwarding(Takeover):
    """These flows have no source that moves, so the successor probes them only because their node is lost."""
    firewall = REJECT

    def serve_by_nat_and_dr(self):
        """Returns the listener of each frontend, that of nat first."""
        web = self.mesh["services"][0] | {"backends": self.mesh["services"][0]["backends"][:1]}
        plain = {key: value for key, value in web.items() if key != "sources"}
        places = {"nat": (self.address, 9001), "dr": (self.family(DIRECT), 9002)}
        services = [plain | {"name": forward, "forward": forward, "addresses": [address], "ports": [{"published": port}]}
                    for forward, (address, port) in places.items()]
        self.one.prepare("dr", vip=DIRECT).prepare("nat", via=GATEWAY)
        self.node.reload({"services": [web, *services], "floating": [GATEWAY]}, WAIT_S)
        return {place: self.listen(self.one, place[1]) for place in places.values()}


class OtherForwardingTest(OtherForwarding, unittest.TestCase):
    def test_takeover_ends_the_flows_of_nat_and_dr_that_neither_end_has(self):
        listeners = self.serve_by_nat_and_dr()
        holder = self.ready_holder()
        living, closed = ([self.open(listener, *place) for place, listener in listeners.items() for _ in range(EACH)] for _ in range(2))
        for listener in listeners.values():
            listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, DEFERRED_S)
        deferred = {place: self.open_unaccepted(*place) for place in listeners}
        with self.power_cut(holder, [*living, *closed, *deferred]):
            self.close(closed)
        self.wait_until_only_these_live([*living, *deferred])
        self.send_ports(deferred.values())
        self.assert_talking(living + [pair for place, client in deferred.items() for pair in self.accept_all(listeners[place], [client])])


class VanishedClientTest(OtherForwarding, unittest.TestCase):
    def test_takeover_ends_a_closed_flow_of_nat_by_its_servers_word_and_keeps_a_living_one(self):
        (place, listener), _ = self.serve_by_nat_and_dr().items()
        holder = self.ready_holder()
        living, closed, half_copied = ([self.open(listener, *place) for _ in range(EACH)] for _ in range(3))
        for client, _ in half_copied:
            client.shutdown(socket.SHUT_WR)
        with self.power_cut(holder, living + closed):
            self.close(closed + half_copied)
        with self.filtered(self.client, "meta l4proto tcp drop"):
            self.wait_until_only_these_live(living)
            successor = self.serving_node()
            wait_for(lambda: " closing " not in successor.fairlead("flows"), self.struck + CLEAN_S - time.monotonic(),
                     "the connections whose second FIN had no copy are gone")
        for client, server in living:
            server.sendall(b"news")
        for client, server in living:
            self.assertEqual(client.recv(100), b"news")
        self.assert_talking(living)


class SilentClientTest(OtherForwarding, unittest.TestCase):
    firewall = None

    def test_proving_rounds_keep_their_distance_although_the_loss_is_noticed_late(self):
        """Linux answers only one probe in 500 ms."""
        (place, listener), _ = self.serve_by_nat_and_dr().items()
        holder = self.ready_holder()
        pairs = [self.open(listener, *place)]
        capture = self.client.capture("tcp[tcpflags] == tcp-syn|tcp-ack")
        with self.filtered(self.client, "meta l4proto tcp drop"):
            with self.power_cut(holder, pairs):
                pass
            wait_for(lambda: capture.count_so_far() >= PROVING_ROUNDS, CLEAN_S, "the client is asked three times")
        times = [float(line.split()[0]) for line in capture.lines("-tt")[:PROVING_ROUNDS]]
        for earlier, later in itertools.pairwise(times):
            self.assertGreater(later - earlier, PAUSE_S_MIN)
        self.assert_talking(pairs)


class EcmpTest(Balancers, unittest.TestCase):
    """The lost node's source moves to one node, and the router sends its clients to both others."""
    mode, hosts, address, forwards = "xdp", 3, VIP, ("fullnat", "dr")

    def test_takeover_ends_the_flows_that_neither_end_has(self):
        lost, *others = self.lab.hosts
        Ecmp.route_to_all(self)
        self.farm.route([lost])
        living, closed = self.open(), self.open()
        self.wait_copied()
        with switch.dropping(self.lab, switch.between(lost.name, None, switch.port("tcp", 4789))):
            for connections in closed.values():
                connections.close(connections.all())
            count = sum(connections.opened for connections in living.values())
            wait_for(lambda: self.active(lost) == count, WAIT_S, "the closes have passed")
            self.assertEqual([self.active(host) for host in others], [2 * count] * 2)
            self.cut_power(lost)
            struck = time.monotonic()
        self.farm.route(others)
        wait_for(lambda: all(self.active(host) == count for host in others), CLEAN_S, "the closed connections are gone")
        print(f"{self.id()}: the closed connections were gone {time.monotonic() - struck:.1f} s after the power")
        self.judge(living)


class TakeoverTcIpv6Test(TakeoverTest):
    mode, family = "tc", staticmethod(twin)


class DownloadTcIpv6Test(DownloadTest):
    mode, family = "tc", staticmethod(twin)


@needs_dpdk
class TakeoverDpdkTest(TakeoverTest):
    mode = "dpdk"


if __name__ == "__main__":
    unittest.main()
