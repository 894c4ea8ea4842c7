#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Programs of the node talk to a server from the address that fullnat uses too. Neither they nor a client get the other's data."""
import contextlib
import itertools
import resource
import socket
import sys
import unittest

from dpdk_test import needs_dpdk
from premises import FAMILIES, WAIT_S, Premises
from support import any_address, inside, wait_for
from lab.servers import HTTP, VIP

TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM
LOCAL_RANGE = "/proc/sys/net/ipv4/ip_local_port_range"
PORTS = itertools.count(7200)
CROWD = 700
# The socket hooks see only the node's own processes, and not the sockets that the test makes there.
PROGRAM = """
import errno, socket
for kind, call, own, peer in {}:
    with socket.socket(socket.AF_INET6 if ":" in own[0] else socket.AF_INET, kind) as made:
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # else its TIME-WAIT would keep the port from other tests
        made.settimeout(5)
        made.bind(own)
        try:
            made.connect(peer) if call == "connect" else made.sendto(b"?", peer)
            print("done")
        except OSError as error:
            print(errno.errorcode.get(error.errno))
"""


class Scene:
    """One family's service, whose server is a socket of the test."""

    def __init__(self, test, family, kind):
        self.test, self.kind, self.port = test, kind, next(PORTS)
        self.front, self.target = (family(VIP), self.port), (family(test.one.ip), self.port)
        self.source = family(test.node.ip)
        self.sockets = test.enterContext(contextlib.ExitStack())
        self.server = test.listen(test.one, self.port, kind)
        self.server.settimeout(WAIT_S)
        test.serve(test.both([test.one], self.port, protocols=("tcp", "udp"))[:len(test.families)])

    def crowd(self, machine, ports):
        """Bound sockets."""
        def make(port):
            made = self.sockets.enter_context(socket.socket(socket.AF_INET6 if ":" in self.source else socket.AF_INET, self.kind))
            made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, port != 0)
            made.settimeout(WAIT_S)
            made.bind(("", port))
            return made
        return inside(machine, lambda: list(map(make, ports)))

    def socket(self, machine, port=0):
        return self.crowd(machine, [port])[0]

    def open(self, own, peer):
        """Returns (the source port that the server sees, a function by which it sends there)."""
        own.connect(peer)
        if self.kind == TCP:
            accepted, source = self.server.accept()
            self.accepted = self.sockets.enter_context(accepted)
            return source[1], accepted.send
        own.send(b"?")
        _, source = self.server.recvfrom(100)
        return source[1], lambda text: self.server.sendto(text, source)

    def client(self):
        made = self.socket(self.test.client)
        return made, *self.open(made, self.front)


class Sockets(Premises):
    servers, families = ("one",), FAMILIES

    def scenes(self, kind):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        for family in self.families:
            scene = Scene(self, family, kind)
            with scene.sockets:
                yield scene

    def assert_next(self, own, send, text):
        """Nothing else has come before. The text is long enough for the fast paths."""
        for _ in range(3):
            send(text * 10)
            self.assertEqual(own.recv(1000), text * 10)

    def programs(self, scene):
        """[(socket, how the server sends to it)], on so many of fullnat's ports that about 15 of CROWD clients draw one."""
        made = scene.crowd(self.node, range(10000, 10000 + CROWD))
        return [(program, scene.open(program, scene.target)[1]) for program in made]

    def test_udp_sockets_before_flows(self):
        for scene in self.scenes(UDP):
            programs = self.programs(scene)
            clients = scene.crowd(self.client, [0] * CROWD)
            for client in clients:
                scene.open(client, scene.front)
            for program, to_program in programs:
                to_program(b"secret" * 10)
                if self.mode == "dpdk":  # it cannot see the socket, so the first datagram may end a flow
                    to_program(b"secret" * 10)
                self.assertEqual(program.recv(100), b"secret" * 10)
            for client in clients:
                self.assert_next(client, scene.open(client, scene.front)[1], b"client")

    def test_tcp_sockets_before_flows(self):
        for scene in self.scenes(TCP):
            programs = self.programs(scene)
            scene.server.listen(CROWD)
            clients = scene.crowd(self.client, [0] * CROWD)
            for client in clients:
                client.setblocking(False)
                client.connect_ex(scene.front)
                client.settimeout(WAIT_S)
            for _ in clients:
                scene.sockets.enter_context(scene.server.accept()[0]).send(b"client")
            for program, to_program in programs:
                to_program(b"secret")
                self.assertEqual(program.recv(100), b"secret")
            self.assertEqual({client.recv(100) for client in clients}, {b"client"})

    def test_tcp_socket_after_closed_flow(self):
        for scene in self.scenes(TCP):
            client, port, _ = scene.client()
            client.shutdown(socket.SHUT_WR)
            scene.accepted.recv(1)
            scene.accepted.close()
            client.recv(1)
            program = scene.socket(self.node, port)
            self.assert_next(program, scene.open(program, scene.target)[1], b"program")

    def test_udp_socket_after_flow(self):
        for scene in self.scenes(UDP):
            client, port, to_client = scene.client()
            self.assert_next(client, to_client, b"client")
            program = scene.socket(self.node, port)
            _, to_program = scene.open(program, scene.target)
            to_program(b"secret" * 10)
            wait_for(lambda: scene.open(client, scene.front)[0] != port, WAIT_S, "the flow takes another port")
            self.assert_next(client, scene.open(client, scene.front)[1], b"client")
            self.assert_next(program, to_program, b"program")

    def test_program_is_refused_a_flows_port(self):
        """It closes its socket before an answer could come."""
        for scene in itertools.chain(self.scenes(UDP), self.scenes(TCP)):
            client, port, to_client = scene.client()
            server = scene.target[0]
            ends = [(any_address(server), server), (scene.source, server)]
            if ":" not in server:
                ends += [("::", f"::ffff:{server}"), (f"::ffff:{scene.source}", f"::ffff:{server}")]
            calls = ("connect", "sendto") if scene.kind == UDP else ("connect",)
            tries = [(int(scene.kind), call, (own, port), (peer, scene.port)) for call in calls for own, peer in ends]
            harmless = [(int(scene.kind), "connect", (scene.source, port ^ 1), scene.target),
                        (int(scene.kind), "connect", (scene.source, port), (server, HTTP))]
            said = self.node.output([sys.executable, "-c", PROGRAM.format(tries + harmless)])
            self.assertEqual(said.split(), ["EADDRINUSE"] * len(tries) + ["done"] * len(harmless))
            self.assert_next(client, to_client, b"client")

    def detach(self):
        if self.node.daemon.running:
            self.node.kill_daemon()
            self.node.fairlead("detach")

    def reserved(self):
        runs = [run.split("-") for run in self.node.output("cat /proc/sys/net/ipv4/ip_local_reserved_ports").split(",") if run]
        return {port for run in runs for port in range(int(run[0]), int(run[-1]) + 1)}

    def test_widened_local_range(self):
        def kernels_choice():
            with socket.socket() as program:
                program.bind(("", 0))
                return program.getsockname()[1]
        self.detach()  # other tests' flows hold ports too
        scene = Scene(self, FAMILIES[0], TCP)
        held = {scene.open(client, scene.front)[0] for client in scene.crowd(self.client, [0] * 300)}
        self.change(self.node, f"echo 20000 65535 > {LOCAL_RANGE}", f"echo 32768 60999 > {LOCAL_RANGE}")
        wait_for(lambda: 50 < len(self.reserved()) < 1000, WAIT_S, "only the flows' ports are reserved")
        self.assertFalse(held & inside(self.node, lambda: {kernels_choice() for _ in range(5000)}))
        self.detach()
        self.assertFalse(self.reserved())


class SocketsTest(Sockets, unittest.TestCase):
    pass


class SocketsTcTest(Sockets, unittest.TestCase):
    mode = "tc"


@needs_dpdk
class SocketsDpdkTest(Sockets, unittest.TestCase):
    mode, families = "dpdk", FAMILIES[:1]  # with IPv6 servers the kernel would open all flows


if __name__ == "__main__":
    unittest.main()
