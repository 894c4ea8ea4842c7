#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Overlay networks in the data plane alone. Both have the subnet 10.0.1.0/24:

    host1                  host2                  host3        client1
      red1  .1  blue1 .1     red2  .2  blue2 .2     red3 .3      knows their numbers
      red4  .4
"""
import contextlib
import hashlib
import json
import os
import socket
import subprocess
import threading
import unittest

from overlays import PORT, Member, Plane, vxlan
from support import OWN_PORTS, inside, reasons, start_lab, wait_for

RED, BLUE = 4097, 4098
BYTES, WAIT_S = 8 << 20, 20
UDP_SEGMENT = 103  # of udp(7)


def address(last):
    return f"10.0.1.{last}"


@contextlib.contextmanager
def server(member, kind=socket.SOCK_STREAM):
    """Says its name, and the digest of what it was sent."""
    def listen():
        made = socket.socket(socket.AF_INET, kind)
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        made.bind((member.address, PORT))
        made.settimeout(0.2)
        if kind == socket.SOCK_STREAM:
            made.listen()
        return made

    def serve_stream(listening):
        connection, _ = listening.accept()
        with connection:
            connection.settimeout(WAIT_S)
            digest = hashlib.sha256()
            while data := connection.recv(1 << 18):
                digest.update(data)
            connection.sendall(f"{member.name} {digest.hexdigest()}".encode())

    def serve_datagram(bound):
        data, sender = bound.recvfrom(65535)
        bound.sendto(f"{member.name} {hashlib.sha256(data).hexdigest()}".encode(), sender)

    def run():
        while not done.is_set():
            with contextlib.suppress(TimeoutError, ConnectionError):
                (serve_stream if kind == socket.SOCK_STREAM else serve_datagram)(made)
    done, made = threading.Event(), inside(member.network, listen)
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
        made.close()


def make_socket(member, kind=socket.SOCK_STREAM):
    made = inside(member.network, lambda: socket.socket(socket.AF_INET, kind))
    made.settimeout(WAIT_S)
    return made


def ask(member, where, data, kind=socket.SOCK_STREAM):
    """(who answered, the digest of what it got)"""
    with make_socket(member, kind) as asking:
        asking.connect((where, PORT))
        if kind == socket.SOCK_STREAM:
            asking.sendall(data)
            asking.shutdown(socket.SHUT_WR)
            return asking.recv(200).decode().split()
        asking.settimeout(2)
        for _ in range(5):
            with contextlib.suppress(TimeoutError):
                asking.send(data)
                return asking.recv(200).decode().split()
        raise TimeoutError(f"{member.name}: no answer from {where}")


# What a program of a task sees that asks a virtual IP once for each of {ports}, by IPv4 or by a mapped address: who answered, and
# whom it thinks that it asked. A socket that has no peer asks twice.
ASK_VIP = """
import json, socket
family = socket.{family}
where = ("::ffff:{address}" if family == socket.AF_INET6 else "{address}", {port})
answers = []
for port in {ports}:
    with socket.socket(family, socket.{kind}) as made:
        if not {connected}:
            made.bind(("", port))  # with the port of an earlier socket it would continue that one's flow
        made.settimeout({wait})
        try:
            if {connected}:
                made.connect(where)
                peers = [made.getpeername()[0]]
                made.sendall(b"x")
                if socket.{kind} == socket.SOCK_STREAM:
                    made.shutdown(socket.SHUT_WR)
                names = [made.recv(200)]
            else:
                names, peers = [], []
                for _ in range(2):
                    made.sendto(b"x", where)
                    name, sender = made.recvfrom(200)
                    names.append(name)
                    peers.append(sender[0])
            answers.append([[name.decode().split()[0] for name in names], peers])
        except OSError as error:
            answers.append(type(error).__name__)
print(json.dumps(answers))
"""

# One socket, without a peer, that asks for each line.
FOLLOW = """
import socket, sys
with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as made:
    made.settimeout({wait})
    for _ in sys.stdin:
        made.sendto(b"x", ("{address}", {port}))
        print(made.recv(200).decode().split()[0])
"""


class Overlay(unittest.TestCase):
    environment = ()

    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=3)
        host1, host2, host3 = cls.lab.hosts
        cls.members = {name: Member(host, name, vni, address(last)) for name, host, vni, last in (
            ("red1", host1, RED, 1), ("red2", host2, RED, 2), ("red3", host3, RED, 3), ("red4", host1, RED, 4),
            ("blue1", host1, BLUE, 1), ("blue2", host2, BLUE, 2))}
        cls.planes = [Plane(host, [other.ip for other in cls.lab.hosts if other is not host], cls.environment)
                      for host in cls.lab.hosts]
        for plane in cls.planes:
            cls.addClassCleanup(plane.kill)

    def setUp(self):
        self.apply(self.members.values())

    def apply(self, members, **options):
        for plane in self.planes:
            plane.apply(members, **options)

    def test_tasks_reach_each_other(self):
        """On one host and on two, whole: streams, datagrams of one piece and of several."""
        for one, other in (("red1", "red4"), ("red1", "red2"), ("red3", "red1"), ("blue2", "blue1")):
            one, other = self.members[one], self.members[other]
            for kind, size in ((socket.SOCK_STREAM, BYTES), (socket.SOCK_DGRAM, 100), (socket.SOCK_DGRAM, 1422),
                               (socket.SOCK_DGRAM, 5000)):
                data = os.urandom(size)
                with self.subTest(one=one.name, other=other.name, kind=kind, size=size), server(other, kind):
                    self.assertEqual(ask(one, other.address, data, kind),
                                     [other.name, hashlib.sha256(data).hexdigest()])
        counted = reasons(self.lab.host(1))
        for reason in ("overlay_local", "overlay_remote", "overlay_deliver"):
            self.assertGreater(counted[reason], 0, reason)

    def test_big_frames_survive(self):
        """What TCP sends in bulk comes to a task on another host in more than a wire's frames."""
        one, other = self.members["red1"], self.members["red2"]

        def count():
            line = other.run("grep eth0: /proc/net/dev").stdout
            return [int(word) for word in line.split()[1:3]]
        with server(other):
            before = count()
            ask(one, other.address, bytes(4 * BYTES))
            size, packets = (now - then for now, then in zip(count(), before))
        self.assertGreater(size / packets, 2 * 1500)

    def test_networks_are_apart(self):
        """The same address is another task, or nobody."""
        with server(self.members["red2"]), server(self.members["blue2"]), server(self.members["red3"]):
            self.assertEqual(ask(self.members["red1"], address(2), b"")[0], "red2")
            self.assertEqual(ask(self.members["blue1"], address(2), b"")[0], "blue2")
            with make_socket(self.members["blue1"]) as asking, self.assertRaises(OSError):
                asking.settimeout(2)
                asking.connect((address(3), PORT))

    def test_forged_source(self):
        """A task speaks from its own address alone."""
        one, other = self.members["red1"], self.members["red2"]
        one.run(f"ip address add {address(77)}/32 dev eth0")
        self.addCleanup(one.run, f"ip address delete {address(77)}/32 dev eth0")
        with make_socket(other, socket.SOCK_DGRAM) as hears, make_socket(one, socket.SOCK_DGRAM) as speaks:
            hears.bind((other.address, PORT))
            speaks.bind((address(77), 0))
            before = reasons(one.host)["overlay_forged"]
            speaks.sendto(b"forged", (other.address, PORT))
            wait_for(lambda: reasons(one.host)["overlay_forged"] > before, WAIT_S, "it is left to the kernel")
            self.assert_hears_only(hears, one)

    def assert_hears_only(self, hears, member):
        """What was sent before would be here first."""
        with make_socket(member, socket.SOCK_DGRAM) as speaks:
            hears.settimeout(WAIT_S)
            speaks.sendto(b"true", hears.getsockname())
            self.assertEqual(hears.recv(100), b"true")

    def test_forged_tunnel(self):
        """From a machine that is no node, and from a task by way of its node."""
        other, client = self.members["red2"], self.lab.client
        with make_socket(other, socket.SOCK_DGRAM) as hears:
            hears.bind((other.address, PORT))
            before = reasons(other.host)["overlay_stranger"]
            with inside(client, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as speaks:
                speaks.sendto(vxlan(RED, address(1), address(2)), (other.host.ip, 4789))
            wait_for(lambda: reasons(other.host)["overlay_stranger"] > before, WAIT_S, "it is nobody's")
            blue = self.members["blue1"]
            before = reasons(blue.host)["drop_forged_tunnel"]
            with make_socket(blue, socket.SOCK_DGRAM) as speaks:
                speaks.sendto(vxlan(RED, address(1), address(2)), (other.host.ip, 4789))
            wait_for(lambda: reasons(blue.host)["drop_forged_tunnel"] > before, WAIT_S, "it does not leave")
            self.assert_hears_only(hears, self.members["red1"])

    def test_task_that_is_gone(self):
        """Its peers hear of it at once, here and on other hosts, also those that have been silent."""
        one, other = self.members["red1"], self.members["red2"]
        for gone in (other, self.members["red4"]):
            with make_socket(gone) as listening, make_socket(one) as asking, \
                    make_socket(one, socket.SOCK_DGRAM) as datagrams:
                listening.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # an earlier test's connection may linger
                listening.bind((gone.address, PORT))
                listening.listen()
                asking.connect((gone.address, PORT))
                datagrams.connect((gone.address, PORT))
                self.apply([member for member in self.members.values() if member is not gone])
                asking.send(b"hello")
                with self.assertRaises(ConnectionResetError):
                    asking.recv(1)
                datagrams.send(b"hello")
                with self.assertRaises(ConnectionRefusedError):
                    datagrams.recv(1)
                with make_socket(one) as late, self.assertRaises(ConnectionRefusedError):
                    late.connect((gone.address, PORT))
            self.apply(self.members.values())

    def test_virtual_ip_answers_ping(self):
        self.apply(self.members.values(), vips=[(RED, address(200), [address(2)])])
        for size in (56, 4000):
            self.members["red1"].run(f"ping -n -q -c 1 -W {WAIT_S} -s {size} {address(200)}")

    def ask_vip(self, member, last, count=4, family="AF_INET", kind="SOCK_STREAM", connected=True):
        script = ASK_VIP.format(family=family, address=address(last), port=PORT, kind=kind,
                                ports=[next(OWN_PORTS) for _ in range(count)], connected=connected, wait=WAIT_S)
        return json.loads(member.run(["python3", "-c", script]).stdout)

    def test_virtual_ip_leads_to_members(self):
        """Each in turn, also the one that asks; its program hears of nobody but the virtual IP."""
        names = ("red1", "red2", "red3")
        blue = self.members["blue2"]
        self.apply(self.members.values(), vips=[(RED, address(200), [self.members[name].address for name in names]),
                                                (BLUE, address(200), [blue.address])])
        for family, seen in (("AF_INET", address(200)), ("AF_INET6", f"::ffff:{address(200)}")):
            for kind, connected in (("SOCK_STREAM", True), ("SOCK_DGRAM", True), ("SOCK_DGRAM", False)):
                with self.subTest(family=family, kind=kind, connected=connected), contextlib.ExitStack() as servers:
                    for name in (*names, "blue2"):
                        servers.enter_context(server(self.members[name], getattr(socket, kind)))
                    options = {"family": family, "kind": kind, "connected": connected}
                    answers = self.ask_vip(self.members["red1"], 200, count=6, **options)
                    times = 1 if connected else 2
                    self.assertEqual(sorted(answers), sorted([[name] * times, [seen] * times] for name in names * 2))
                    self.assertEqual(self.ask_vip(self.members["blue1"], 200, count=1, **options),
                                     [[["blue2"] * times, [seen] * times]])

    def test_virtual_ip_without_members(self):
        self.apply(self.members.values(), vips=[(RED, address(200), [])])
        for kind, connected in (("SOCK_STREAM", True), ("SOCK_DGRAM", True)):
            self.assertEqual(self.ask_vip(self.members["red1"], 200, 1, kind=kind, connected=connected),
                             ["ConnectionRefusedError"])
        # For UDP the error comes after a datagram.
        self.members["red1"].run(["python3", "-c", f"""from socket import *
socket(AF_INET, SOCK_DGRAM).connect(("{address(200)}", {PORT}))
socket(AF_INET, SOCK_DGRAM).sendto(b"x", ("{address(200)}", {PORT}))
socket(AF_INET6, SOCK_DGRAM).connect(("::ffff:{address(200)}", {PORT}))"""])

    def test_datagrams_follow(self):
        """An unconnected socket stays with its task, and goes to another when that is gone."""
        one, members = self.members["red1"], [self.members["red2"], self.members["red3"]]
        vips = [(RED, address(200), [member.address for member in members])]
        self.apply(self.members.values(), vips=vips)
        with contextlib.ExitStack() as servers:
            for member in members:
                servers.enter_context(server(member, socket.SOCK_DGRAM))
            asking = one.popen(["python3", "-uc", FOLLOW.format(address=address(200), port=PORT, wait=WAIT_S)],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

            def ask_again():
                print(file=asking.stdin, flush=True)
                return asking.stdout.readline().strip()
            first = ask_again()
            self.assertEqual([ask_again() for _ in range(4)], [first] * 4)
            left = [member for member in members if member.name != first]
            self.assertEqual(len(left), 1)
            self.apply([member for member in self.members.values() if member.name != first],
                       vips=[(RED, address(200), [left[0].address])])
            self.assertEqual(ask_again(), left[0].name)
            asking.communicate()

    def test_new_task_reaches_virtual_ip(self):
        """As soon as the data plane has heard of it."""
        with server(self.members["red2"]):
            for number in range(5):
                new = Member(self.lab.host(1), f"new{number}", RED, address(100 + number))
                self.addCleanup(new.remove)
                self.apply([*self.members.values(), new], vips=[(RED, address(200), [address(2)])])
                self.assertEqual(self.ask_vip(new, 200, 1), [[["red2"], [address(200)]]])

    def test_changes_lose_nothing(self):
        """Others come and go, and so does the daemon, under a stream."""
        one, other = self.members["red1"], self.members["red2"]
        some = [member for member in self.members.values() if member.name not in ("red3", "blue1")]
        with server(other), make_socket(one) as asking:
            asking.connect((other.address, PORT))
            digest = hashlib.sha256()
            for round_ in range(20):
                data = os.urandom(1 << 18)
                digest.update(data)
                asking.sendall(data)
                if round_ == 10:
                    self.planes[0].kill()
                    self.planes[0] = Plane(one.host, [host.ip for host in self.lab.hosts[1:]], self.environment)
                    self.addClassCleanup(self.planes[0].kill)
                self.apply(self.members.values() if round_ % 2 else some)
            asking.shutdown(socket.SHUT_WR)
            self.assertEqual(asking.recv(200).decode().split(), ["red2", digest.hexdigest()])

    def test_none(self):
        """Without networks nothing is left of them."""
        self.apply([], last="none")
        for table in ("fl_endpoints", "fl_links", "fl_members", "fl_subnets"):
            dump = self.lab.host(1).output(f"bpftool map dump pinned /sys/fs/bpf/fairlead/maps/{table}")
            self.assertNotIn("key", dump)
        # XDP keeps flvxlan for GRO, as a device that shares its port.
        self.assertNotIn("external", self.lab.host(1).output("ip -details link show type vxlan"))
        with make_socket(self.members["red1"], socket.SOCK_DGRAM) as speaks:
            speaks.settimeout(1)
            speaks.connect((address(2), PORT))
            with self.assertRaises(OSError), server(self.members["red2"], socket.SOCK_DGRAM):
                speaks.send(b"hello")
                speaks.recv(10)


class OverlayByTc(Overlay):
    """On uplinks where tc decides alone, behind GRO."""
    environment = ("OVERLAY_TC=1",)


class VirtualWires(unittest.TestCase):
    """Uplinks that hand on what the other end sends in one piece, as veths do by themselves."""

    def test_segmented_datagrams(self):
        """QUIC's way to send (UDP_SEGMENT): many datagrams by one call."""
        lab = start_lab(type(self), hosts=2, clients=0, offloads=True)
        one, other = members = [Member(host, f"red{number}", RED, address(number))
                                for number, host in enumerate(lab.hosts, 1)]
        for host in lab.hosts:
            plane = Plane(host, [peer.ip for peer in lab.hosts if peer is not host], ("OVERLAY_TC=1",))
            self.addCleanup(plane.kill)
            plane.apply(members)
        with make_socket(other, socket.SOCK_DGRAM) as hears, make_socket(one, socket.SOCK_DGRAM) as speaks:
            hears.bind((other.address, PORT))
            speaks.setsockopt(socket.IPPROTO_UDP, UDP_SEGMENT, 1000)
            speaks.sendto(bytes(10000), (other.address, PORT))
            self.assertEqual([len(hears.recv(65535)) for _ in range(10)], [1000] * 10)


if __name__ == "__main__":
    unittest.main()
