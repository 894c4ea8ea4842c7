#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The hosts' IPsec policies: protect or discard (RFC 4301 section 5).

       client1       host1          host3           host2
          |            | XDP          | DPDK          | web2, echo2
     -----+------------+--------------+---------------+---- switch: captures of what it sends to a machine

These tests need no ESP. Without an SA, the kernel discards what a policy requires to be protected, and sends in the
clear what a policy of "level use" covers. tests/nightly/ipsec has real ESP.
"""
import contextlib
import hashlib
import json
import os
import socket
import unittest

from dpdk_test import DPDK
from overlay_test import RED, ask, server
from overlays import Member, Plane
from support import BUILD, ECHO, TCP_REPAIR, WEB, Http, make_socket, reasons, start_lab, wait_for

MARKER = b"only-ever-encrypted"
DIRECT, EMPTY = 7008, 7009  # published ports: with direct server return, and without a backend
ESP = "tmpl proto esp mode transport"
OPTIONAL = f"{ESP} level use"
WRAPPED = "udp port 4789 and udp[16:2] = 0x0a30"
WAIT_S = 10


def between(host, other, action):
    """The policies of a host for its tunnel with another one."""
    return [f"src {source.ip} dst {target.ip} proto udp dport 4789 dir {direction} {action}"
            for source, target, direction in ((host, other, "out"), (other, host, "in"))]


def set_policies(host, policies, default="accept"):
    host.ip_batch("xfrm policy flush", f"xfrm policy setdefault in {default} out {default}",
                  *(f"xfrm policy add {policy}" for policy in policies))


def device(host):
    return json.loads(host.output("ip -json -statistics link show flvxlan"))[0]


class IpsecTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        has_dpdk = (BUILD / "dataplane/dpdk/fairlead-dpdk").exists()
        cls.lab = start_lab(cls, hosts=3 if has_dpdk else 2)
        cls.client, cls.entry, cls.backend = cls.lab.client, cls.lab.host(1), cls.lab.host(2)
        cls.entries = [cls.entry, *cls.lab.hosts[2:]]
        cls.web = cls.backend.task("web2")
        cls.echo = cls.backend.task("echo2", ["sleep", "1000"])
        cls.digest = cls.lab.blob("file", 1)
        cls.mesh = cls.mesh_of([cls.web])
        for host in cls.lab.hosts:
            host.start_daemon(cls.mesh, DPDK if host.number == 3 else (), timeout=30)

    @classmethod
    def mesh_of(cls, webs):
        return cls.lab.mesh([
            cls.lab.service("web", WEB, 80, webs),
            cls.lab.service("echo", ECHO, ECHO, [cls.echo], protocol="udp"),
            cls.lab.service("direct", DIRECT, DIRECT, [cls.echo], protocol="udp", **{"return": "dsr"}),
            cls.lab.service("empty", EMPTY, EMPTY, [], protocol="udp")])

    def setUp(self):
        self.servers = {port: self.enterContext(make_socket(self.echo, socket.SOCK_DGRAM, port))
                        for port in (ECHO, DIRECT)}
        self.asking = self.enterContext(make_socket(self.client, socket.SOCK_DGRAM))

    def reload(self, hosts, mesh):
        for host in hosts:
            host.reload(mesh)

    @contextlib.contextmanager
    def policies(self, host, policies, default="accept"):
        """In force inside the block, because a reload reads them."""
        set_policies(host, policies, default)
        try:
            self.reload([host], self.mesh)
            yield
        finally:
            set_policies(host, ())
            self.reload([host], self.mesh)

    def request(self, entry, port=ECHO):
        """The next datagram that the task gets is this one. Returns its sender."""
        payload = os.urandom(8)
        self.asking.sendto(payload, (entry.ip, port))
        data, sender = self.servers[port].recvfrom(2000)
        self.assertEqual(data, payload)
        return sender

    def exchange(self, entry, port=ECHO):
        self.servers[port].sendto(b"reply", self.request(entry, port))
        self.assertEqual(self.asking.recv(2000), b"reply")

    @contextlib.contextmanager
    def counted(self, host, *names):
        """Waits after the block until one of these counters has risen."""
        def total():
            return sum(count for name, count in reasons(host).items() if name in names)
        before = total()
        yield
        wait_for(lambda: total() > before, WAIT_S, f"{host.name} counts {names}")

    @contextlib.contextmanager
    def no_marker_for(self, machine):
        with self.lab.capture(self.lab.switch, "ip", machine.name) as capture:
            yield
        self.assertNotIn(MARKER, capture.path.read_bytes())

    def send_marker(self, entry):
        with self.counted(entry, "entry_remote", "drop_ipsec"):
            self.asking.sendto(MARKER, (entry.ip, ECHO))

    def test_request_is_not_tunnelled_in_the_clear(self):
        for entry in self.entries:
            with self.subTest(entry=entry.name):
                self.exchange(entry)
                with self.policies(entry, between(entry, self.backend, ESP)), self.no_marker_for(self.backend):
                    self.send_marker(entry)
                self.exchange(entry)

    def test_reply_does_not_leave_in_the_clear(self):
        """The policy comes between the request and its reply."""
        to_client = [f"dst {self.client.ip} proto udp dport {self.asking.getsockname()[1]} dir out {ESP}"]
        for port, entry, host, policies, receiver, counter in (
                (ECHO, self.entry, self.backend, between(self.backend, self.entry, ESP), self.entry, "reply_tunnel"),
                (DIRECT, self.entry, self.backend, to_client, self.client, "reply_direct"),
                *((ECHO, entry, entry, to_client, self.client, "tunnel_return") for entry in self.entries)):
            with self.subTest(host=host.name, counter=counter):
                sender = self.request(entry, port)
                with self.policies(host, policies), self.no_marker_for(receiver), self.counted(host, counter):
                    self.servers[port].sendto(MARKER, sender)
                self.exchange(entry, port)

    def test_tunnel_is_not_heard_in_the_clear(self):
        self.exchange(self.entry)
        only_tunnel = f"src {self.entry.ip} proto udp dport 4789 dir in {ESP}"
        with self.policies(self.backend, [only_tunnel]):
            self.send_marker(self.entry)
        self.exchange(self.entry)

    def test_covered_clients_are_refused(self):
        client = f"src {self.client.ip} dir in"
        for policies, default in (
                ([f"{client} {ESP}"], "accept"),
                ([f"dst {self.client.ip}/28 dir out action block"], "accept"),
                ([f"src {self.client.ip} proto udp dport {ECHO} dir in {ESP}"], "accept"),
                ([f"dir in priority 1 {ESP}", f"{client} priority 2"], "accept"),
                ([], "block")):
            with self.subTest(policies=policies, default=default):
                with self.policies(self.entry, policies, default), self.counted(self.entry, "drop_ipsec"):
                    self.asking.sendto(MARKER, (self.entry.ip, ECHO))
                self.exchange(self.entry)
        self.assertIn(f"covered clients in {self.client.ip}/32 are refused: exempt", self.entry.daemon.log())

    def test_too_many_policies_refuse_every_client(self):
        many = [f"src {self.entry.ip} dst 198.18.{number >> 8}.{number & 255} dir out {ESP}" for number in range(4097)]
        with self.policies(self.entry, many), self.counted(self.entry, "drop_ipsec"):
            self.assertIn("more than 4096 IPsec policies", self.shown(self.entry))
            self.asking.sendto(MARKER, (self.entry.ip, ECHO))
        self.exchange(self.entry)

    def test_other_clients_are_served(self):
        """The bypass wins over the first policy, and the others match other packets."""
        client = f"src {self.client.ip} dir in"
        with self.policies(self.entry, [
                f"src {self.client.ip}/28 dir in priority 9 {ESP}", f"{client} priority 8",
                f"src {self.client.ip} proto tcp dir in {ESP}", f"src {self.client.ip} proto udp dport 53 dir in {ESP}",
                f"src {self.client.ip} dst 192.0.2.0/24 dir in {ESP}", f"dir out mark 7 {ESP}", f"dir in if_id 7 {ESP}",
                "dir fwd action block"]):
            self.exchange(self.entry)

    def test_bypass_for_single_ports(self):
        """All else is blocked, also the same addresses without ports."""
        bypass = [f"proto udp dport {ECHO} dir in", f"proto udp sport {ECHO} dir out",
                  "proto udp dport 4789 dir in", "proto udp dport 4789 dir out"]
        with self.policies(self.entry, bypass, "block"):
            self.exchange(self.entry)

    def test_foreign_policies_leave_the_fast_path_alone(self):
        with self.policies(self.entry, [f"dir out mark 7 {ESP}", f"dir out if_id 7 {ESP}", f"proto gre dir out {ESP}",
                                        f"proto tcp dport 22 dir in {ESP}", f"src 192.0.2.0/24 dir out {ESP}",
                                        f"src ::/0 dst ::/0 dir out {ESP}"]):
            self.assertIsNone(self.shown(self.entry))
            self.assertIn("eth0, xdp,", self.entry.fairlead("dataplane", "show"))

    def test_icmp_error_is_withheld(self):
        self.asking.connect((self.entry.ip, EMPTY))
        with self.policies(self.entry, [f"proto icmp type 3 dir out {ESP}"]), self.counted(self.entry, "drop_ipsec"):
            self.asking.send(b"x")
        self.assertEqual(self.asking.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR), 0)
        with self.policies(self.entry, [f"proto icmp type 8 dir out {ESP}"]), self.assertRaises(ConnectionRefusedError):
            self.asking.send(b"x")
            self.asking.recv(1)

    @staticmethod
    def shown(host):
        return json.loads(host.fairlead("dataplane", "show", "--json"))["ipsec"]

    def test_changes_are_followed_under_traffic(self):
        """No reload here. A TCP connection waits while the policy holds, and then goes on."""
        self.addCleanup(set_policies, self.entry, ())
        with Http(self.client, self.entry.ip) as http:
            http.whoami()
            set_policies(self.entry, between(self.entry, self.backend, ESP))
            wait_for(lambda: self.shown(self.entry), WAIT_S, "the daemon follows the new policies")
            with self.no_marker_for(self.backend), self.counted(self.entry, "entry_remote"):
                http.socket.sendall(b"GET /whoami HTTP/1.1\r\nHost: " + MARKER + b"\r\n\r\n")
            set_policies(self.entry, ())
            self.assertIn(b" 200 ", http.socket.recv(2000))
        wait_for(lambda: not self.shown(self.entry), WAIT_S, "the fast path is back")

    def test_peer_is_refused_without_the_device(self):
        """The policies come while no daemon runs, and hold from the next one's start until after its death."""
        self.entry.kill_daemon()
        self.addCleanup(self.entry.start_daemon, self.mesh)
        self.addCleanup(set_policies, self.entry, ())
        self.entry.run("ip link delete flvxlan", check=False)
        set_policies(self.entry, between(self.entry, self.backend, ESP))
        with make_socket(self.entry, socket.SOCK_DGRAM, 4789):
            self.entry.start_daemon(self.mesh)
            self.entry.kill_daemon()
        with self.no_marker_for(self.backend):
            self.send_marker(self.entry)
        for text in (self.entry.daemon.log(), self.entry.fairlead("dataplane", "show")):
            self.assertRegex(text, f"the tunnel to {self.backend.ip} is refused, .*: free the tunnel's UDP port")

    def carry_by_kernel(self):
        for host in self.lab.hosts:
            self.enterContext(self.policies(host, [policy for other in self.lab.hosts if other is not host
                                                   for policy in between(host, other, OPTIONAL)]))

    def test_deleted_device_comes_back(self):
        self.carry_by_kernel()
        self.entry.run("ip link delete flvxlan")
        wait_for(lambda: "flvxlan" in self.entry.output("ip -brief link"), WAIT_S, "the device is back")
        self.reload([self.entry], self.mesh)  # ends after the apply that created it
        self.exchange(self.entry)

    def test_unknown_connection_is_reset(self):
        """The entry node's kernel does that, after a search that returns through the device."""
        self.carry_by_kernel()
        self.entry.run("echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter")
        self.addCleanup(self.entry.run, "echo 0 > /proc/sys/net/ipv4/conf/all/rp_filter")
        with make_socket(self.client, options=[(socket.IPPROTO_TCP, TCP_REPAIR, 1)]) as stray:
            stray.connect((self.entry.ip, WEB))  # without a handshake
            self.reload(self.lab.hosts, self.mesh_of([]))
            stray.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 0)
            with self.assertRaises((ConnectionResetError, BrokenPipeError)):
                stray.send(b"x")
                stray.recv(1)

    def test_kernel_carries_covered_peers(self):
        """Bulk both ways, a restart of the daemon, and the search for a connection whose slot has moved."""
        self.carry_by_kernel()
        self.addCleanup(self.lab.client.run, "ip route flush cache")
        before = device(self.entry)
        with Http(self.client, self.entry.ip) as http:
            self.assertEqual(http.digest("/file"), self.digest)
            http.put("/upload/file", self.lab.static / "file")
            self.entry.kill_daemon()
            http.whoami()
            self.entry.start_daemon(self.mesh)
            moved = self.mesh_of([self.entry.task("web1"), self.web.backend(state="drain")])
            self.reload(self.lab.hosts, moved)
            with self.lab.capture(self.lab.switch, WRAPPED, self.backend.name) as capture:
                self.assertEqual(http.whoami(), ["web2", http.own])
            self.assertGreater(capture.count(), 0)
            http.put("/upload/file", self.lab.static / "file")
        after = device(self.entry)
        self.assertEqual(after["ifindex"], before["ifindex"])
        for way in ("rx", "tx"):
            self.assertGreater(after["stats64"][way]["bytes"] - before["stats64"][way]["bytes"], 1 << 20)


class Ipv6ClientsTest(unittest.TestCase):
    reload, policies, counted = IpsecTest.reload, IpsecTest.policies, IpsecTest.counted
    shown = staticmethod(IpsecTest.shown)

    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=2, ipv6=True)
        cls.client, cls.entry, cls.backend = cls.lab.client, cls.lab.host(1), cls.lab.host(2)
        cls.web, cls.echo = cls.backend.task("web2"), cls.backend.task("echo2", ["sleep", "1000"])
        cls.mesh = cls.mesh_of([cls.web])
        cls.lab.start_daemons(cls.mesh)

    @classmethod
    def mesh_of(cls, webs):
        return cls.lab.mesh([cls.lab.service("web", WEB, 80, webs), cls.lab.service("echo", ECHO, ECHO, [cls.echo], "udp"),
                             cls.lab.service("empty", EMPTY, EMPTY, [], "udp")], families=["ipv4", "ipv6"])

    def setUp(self):
        self.server = self.enterContext(make_socket(self.echo, socket.SOCK_DGRAM, ECHO, "::"))
        self.asking = self.enterContext(make_socket(self.client, socket.SOCK_DGRAM, address="::"))

    def request(self):
        self.asking.sendto(b"request", (self.entry.ip6, ECHO))
        data, sender = self.server.recvfrom(2000)
        self.assertEqual(data, b"request")
        return sender

    def exchange(self):
        self.server.sendto(b"reply", self.request())
        self.assertEqual(self.asking.recv(2000), b"reply")

    def test_covered_packets_are_discarded(self):
        client, node = self.client.ip6, self.entry.ip6
        sender = self.request()
        for policy, sending, target in (
                (f"src {client} dst {node} proto udp dport {ECHO} dir in {ESP}", self.asking, (node, ECHO)),
                (f"src {node}/64 dst {client}/125 proto udp dir out action block", self.asking, (node, ECHO)),
                (f"dst {client} proto udp dir out {ESP}", self.server, sender),
                (f"dst {client} proto ipv6-icmp type 1 dir out {ESP}", self.asking, (node, EMPTY))):
            with self.subTest(policy), self.policies(self.entry, [policy]), self.counted(self.entry, "drop_ipsec"):
                sending.sendto(MARKER, target)
        self.exchange()
        self.assertIn("covered IPv6 clients are refused: exempt", self.entry.daemon.log())

    def test_other_packets_are_served(self):
        client, node = self.client.ip6, self.entry.ip6
        with self.policies(self.entry, [
                f"src {client}/64 proto udp dir in priority 9 {ESP}", f"src {client} dst {node} dir in priority 8",
                f"src {client} dst {self.backend.ip6} dir in {ESP}", f"dst {client} proto tcp dir out {ESP}"]):
            self.assertIn("tc forwards all packets", self.shown(self.entry))
            self.exchange()

    def test_kernel_carries_them_to_covered_peers(self):
        for host, other in (self.lab.hosts, self.lab.hosts[::-1]):
            self.enterContext(self.policies(host, between(host, other, OPTIONAL)))
        digest = self.lab.blob("file", 1)
        with Http(self.client, self.entry.ip6) as http:
            self.assertEqual(http.digest("/file"), digest)
            http.put("/upload/file", self.lab.static / "file")
            self.reload(self.lab.hosts, self.mesh_of([self.entry.task("web1"), self.web.backend(state="drain")]))
            with self.lab.capture(self.lab.switch, WRAPPED, self.backend.name) as capture:
                self.assertEqual(http.whoami()[0], "web2")
            self.assertGreater(capture.count(), 0)
        self.assertGreater(device(self.entry)["stats64"]["tx"]["bytes"], 1 << 20)


class OverlayTest(unittest.TestCase):
    def test_overlay_follows_the_policies(self):
        lab = start_lab(type(self), hosts=2, clients=0)
        members = one, other = [Member(host, f"red{host.number}", RED, f"10.0.1.{host.number}") for host in lab.hosts]
        planes = [Plane(host, [peer.ip]) for host, peer in (lab.hosts, lab.hosts[::-1])]
        for plane in planes:
            self.addCleanup(plane.kill)

        def apply(action):
            for plane, peer in zip(planes, lab.hosts[::-1]):
                set_policies(plane.host, between(plane.host, peer, action))
                plane.apply(members)
        apply(OPTIONAL)
        data = os.urandom(1 << 20)
        with server(other):
            self.assertEqual(ask(one, other.address, data), [other.name, hashlib.sha256(data).hexdigest()])
        apply(ESP)
        before = reasons(one.host)["overlay_remote"]
        with lab.capture(lab.switch, "ip", other.host.name) as capture, \
                make_socket(one.network, socket.SOCK_DGRAM) as sending:
            sending.sendto(MARKER, (other.address, ECHO))
            wait_for(lambda: reasons(one.host)["overlay_remote"] > before, WAIT_S, "the datagram is handled")
        self.assertNotIn(MARKER, capture.path.read_bytes())
        self.assertGreater(device(other.host)["stats64"]["rx"]["bytes"], len(data))


if __name__ == "__main__":
    unittest.main()
