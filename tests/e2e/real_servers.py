# SPDX-License-Identifier: BSD-2-Clause
"""
The director's scenes, for each `forward` and by XDP or tc. real_servers*_test.py and tests/nightly/servers play them.

    client1 -- router --+-- switch --+-------+-------+-- gateway -- far
                        |            |       |
                      host1        near    spare
                        | eth1
                      inner
"""
import pathlib
import signal
import socket
import unittest
import zlib

from support import (OWN_PORTS, Http, Lab, checksum_errors, connect, file_digest, make_socket,
                     send_until_answered, start_lab, wait_for)
from lab.announced import filter_macs, wait_router_sends_to
from lab.connections import Connections
from lab.lab import KEY
from lab.members import make_members
from lab.ports import give_to_kernel
from lab.servers import ECHO, GATEWAY_INSIDE, HTTP, LINES, VIP, Farm, Programs, service

ONE_WAY = ("dr", "ipip", "gue")
TUNNEL_BYTES = {"ipip": 20, "gue": 32}
CLOSED = 7009  # no program listens there
NARROW = 1200
FRAGMENTED = (5000, 60000)  # bytes. Fragments have no DF, so they teach their sender no MTU
WAIT_S = 60
FLOATING, FLOATING_GATEWAY = "10.99.0.200", "10.99.0.201"  # move between two nodes
RESET = "Connection reset by peer"


class Stage:
    """The lab of the picture. Classes of one mode share it, because loading the programs takes longer than their scenes."""
    current = None

    def __init__(self, mode, offloads, in_cluster):
        self.kind, self.lab = (mode, offloads, in_cluster), Lab(hosts=1, routed=True, offloads=offloads)
        if in_cluster:
            make_members(self.lab)
        self.lab.uplink_arguments = ("--uplink-mode", mode)
        self.node, self.client, self.farm = self.lab.host(1), self.lab.client, Farm(self.lab)
        give_to_kernel(self.client)
        self.node.run("cd /proc/sys/net/ipv4; echo 0 > ip_forward; echo 1 > conf/all/rp_filter")  # as distributions ship
        self.near, self.spare, self.far, self.inner = (self.farm.add(name, place).start() for name, place in (
            ("near", "link"), ("spare", "link"), ("far", "routed"), ("inner", "inner")))
        self.local = Programs(self.node, address="127.0.0.1").start()
        self.farm.route([self.node])
        self.digests, self.mesh = {}, None

    @classmethod
    def of(cls, mode, offloads, in_cluster=False):
        if cls.current and cls.current.kind != (mode, offloads, in_cluster):
            cls.close()
        if not cls.current:
            cls.current = cls(mode, offloads, in_cluster)
            unittest.addModuleCleanup(cls.close)
        return cls.current

    @classmethod
    def close(cls):
        stage, cls.current = cls.current, None
        if stage:
            stage.lab.close()

    def apply(self, mesh):
        self.mesh = mesh
        if self.node.daemon.running:
            self.node.reload(mesh, WAIT_S)
        else:
            self.node.start_daemon(mesh, timeout=WAIT_S)

    def blob(self, mib):
        """(path in a URL, digest)"""
        if mib not in self.digests:
            self.digests[mib] = self.lab.blob(f"blob{mib}", mib)
        return f"/blob{mib}", self.digests[mib]


def not_for(*forwards):
    def mark(test):
        test.not_for = forwards
        return test
    return mark


class Scene:
    """forward may be "local". Each test names its service differently, so that it inherits no server's state."""
    forward, mode, in_cluster = "fullnat", "xdp", False
    offloads = False  # frames cross the links merged and with unfinished checksums, as between virtual machines

    def __init_subclass__(cls):
        super().__init_subclass__()
        for name in dir(cls):
            if cls.forward in getattr(getattr(cls, name, None), "not_for", ()):
                setattr(cls, name, None)

    @classmethod
    def setUpClass(cls):
        cls.stage = stage = Stage.of(cls.mode, cls.offloads, cls.in_cluster)
        cls.lab, cls.node, cls.client = stage.lab, stage.node, stage.client
        cls.remote_forward = "fullnat" if cls.forward == "local" else cls.forward
        for server in stage.farm.servers:
            server.reset().prepare(cls.remote_forward)
        cls.server = stage.local if cls.forward == "local" else stage.near.programs
        offset = 0 if cls.forward in ONE_WAY else 1000
        cls.http, cls.echo, cls.lines, cls.closed = (port + offset for port in (HTTP, ECHO, LINES, CLOSED))

    def services(self, backends, **keys):
        made = service(f"web-{zlib.crc32(self.id().encode()):x}", self.http, HTTP, backends, **{"forward": self.remote_forward, **keys})
        made["ports"] += [{"published": self.lines, "target": LINES},
                          {"published": self.echo, "target": ECHO, "protocol": "udp"},
                          {"published": self.closed, "target": CLOSED},
                          {"published": self.closed, "target": CLOSED, "protocol": "udp"}]
        return [made]

    def serve(self, *backends, **keys):
        self.stage.apply({"vips": [VIP], "services": self.services(backends or [self.server], **keys)})

    def udp(self, port=None):
        made = self.enterContext(make_socket(self.client, socket.SOCK_DGRAM))
        made.connect((VIP, port or self.echo))
        return made

    def names(self, count):
        """The servers that answer so many new connections."""
        flows = self.client.flows(f"{VIP}:{self.http}", count, timeout=WAIT_S, wait_ms=WAIT_S * 1000)
        self.assertEqual(flows.errors, {})
        return set(flows.answers)


class Forwarding(Scene):
    """Packets of every kind reach a server, and its replies reach the client."""
    bulk_mib = 2

    def seen_as(self, server):
        """The client's address, as this server must see it."""
        if self.forward != "fullnat":
            return self.client.ip
        return self.stage.farm.address_of(self.node, server.machine.place)

    def check_request(self, server):
        with Http(self.client, VIP, self.http) as http:
            name, peer, own = http.get("/whoami").decode().split()
        address = VIP if self.forward in ONE_WAY else server.machine.ip
        self.assertEqual((name, peer.split(":")[0], own), (server.name, self.seen_as(server), f"{address}:{HTTP}"))

    def check_bulk(self, server, mib=1):
        path, digest = self.stage.blob(mib)
        with Http(self.client, VIP, self.http) as http:
            self.assertEqual(http.digest(path), digest)
            http.put(f"/upload{path}", self.lab.static / path[1:])
        uploaded = server.uploads / path[1:]
        self.assertEqual(file_digest(uploaded), digest)
        uploaded.unlink()

    def check_datagrams(self, server, sizes=(*FRAGMENTED, 1, 1400)):
        asking = self.udp()
        for size in sizes:
            payload = "".join(f"{i:x}" for i in range(size))[:size]
            name, peer, echoed = send_until_answered(asking, payload).split(" ")
            self.assertEqual((name, peer.split(":")[0], echoed), (server.name, self.seen_as(server), payload))

    def check_all(self, server):
        self.check_request(server)
        self.check_bulk(server)
        self.check_datagrams(server)

    def narrow(self, machine, route):
        """Adds a route with a small MTU, until the test ends."""
        self.addCleanup(self.forget_mtus)
        machine.run(f"ip route add {route} mtu lock {NARROW}")  # bpf_fib_lookup ignores one without lock
        self.addCleanup(machine.run, f"ip route delete {route}")

    def forget_mtus(self):
        for machine in self.client, self.node, self.stage.near, self.stage.far:
            machine.run("ip route flush cache")
        # bpf_fib_lookup still sees what a flush has made stale.
        self.node.ip_batch("route delete default", f"route add default via {self.lab.router.ip}")

    def assert_mtu(self, machine, route, mtu):
        self.assertIn(f" mtu {mtu}", machine.output(f"ip route get {route}"))

    def assert_server_has_mtu(self):
        route = f"{self.seen_as(self.server)} from {VIP if self.forward in ONE_WAY else self.server.machine.ip}"
        self.assert_mtu(self.server.machine, route, NARROW)

    def test_request_bulk_and_datagrams(self):
        self.serve()
        self.check_request(self.server)
        self.check_bulk(self.server, self.bulk_mib)
        self.check_datagrams(self.server)
        self.assertEqual(checksum_errors(self.lab), {})
        self.assertEqual([name for name, count in self.server.machine.snmp().items() if "Csum" in name and count], [])

    def test_closed_port_refuses(self):
        self.serve()
        self.server.machine.run("echo 0 > /proc/sys/net/ipv4/icmp_ratelimit")
        self.assertRaises(ConnectionRefusedError, connect, self.client, VIP, self.closed)
        asking = self.udp(self.closed)
        asking.send(b"anybody?")
        self.assertRaises(ConnectionRefusedError, asking.recv, 100)

    def test_client_on_a_second_interface(self):
        self.client = self.stage.inner
        address = self.stage.farm.address_of(self.node, "inner")
        self.client.reset().run(f"ip route add {VIP} via {address}")
        self.addCleanup(self.client.prepare, self.remote_forward)
        self.addCleanup(self.client.run, f"ip route delete {VIP}")
        self.serve()
        self.check_all(self.server)

    def test_client_returns_from_the_same_port(self):
        """The server closes first, so each SYN meets its TIME-WAIT."""
        self.serve()
        before, port = self.client.snmp("TcpExtTCPSynRetrans"), next(OWN_PORTS)
        for _ in range(20):
            with connect(self.client, VIP, self.http, port) as asking:
                asking.send(b"GET / HTTP/1.0\r\n\r\n")
                self.assertIn(self.server.name.encode(), b"".join(iter(lambda: asking.recv(1000), b"")))
            wait_for(lambda: f":{port:04X} " not in pathlib.Path(f"/proc/{self.client.spaces.pid}/net/tcp").read_text(), WAIT_S,
                     "the connection has closed")
        self.assertEqual(self.client.snmp("TcpExtTCPSynRetrans"), before)

    @not_for(*ONE_WAY)
    def test_one_client_port_reaches_two_published_ports(self):
        """Both connections go to one port of the server, so one needs another source port."""
        services = self.services([self.server])
        services[0]["ports"].append({"published": self.http + 1, "target": HTTP})
        self.stage.apply({"vips": [VIP], "services": services})
        port = next(OWN_PORTS)
        with Http(self.client, VIP, self.http, port) as first, Http(self.client, VIP, self.http + 1, port) as second:
            self.assertNotEqual(first.whoami(), second.whoami())

    def test_small_mtu_behind_the_clients_router(self):
        self.narrow(self.lab.router, f"{self.client.ip} dev clients")
        self.serve()
        self.check_all(self.server)
        self.assert_server_has_mtu()

    @not_for("local", *ONE_WAY)
    def test_small_mtu_on_the_nodes_route_to_the_client(self):
        self.narrow(self.node, f"{self.client.ip} via {self.lab.router.ip}")
        self.serve()
        self.check_datagrams(self.server, FRAGMENTED)
        self.check_bulk(self.server)
        self.assert_server_has_mtu()

    @not_for("local")
    def test_small_mtu_on_the_nodes_route_to_the_server(self):
        self.narrow(self.node, f"{self.stage.near.ip} dev eth0")
        self.serve()
        self.check_datagrams(self.server)
        self.check_bulk(self.server)
        self.assert_mtu(self.client, VIP, NARROW - TUNNEL_BYTES.get(self.forward, 0))

    @not_for("local", "dr")
    def test_server_behind_a_router_with_a_small_mtu(self):
        far = self.stage.far
        self.serve(far)
        self.check_all(far.programs)
        self.narrow(self.stage.farm.gateway, f"{far.ip} dev eth1 src {GATEWAY_INSIDE}")
        self.check_all(far.programs)
        self.assert_mtu(self.client, VIP, NARROW - TUNNEL_BYTES.get(self.forward, 0))

    @not_for("local")
    def test_server_on_a_second_interface(self):
        inner = self.stage.inner
        self.serve(inner)
        self.check_all(inner.programs)


class Changes(Scene):
    """What open connections see when the file changes, or the daemon dies."""

    def setUp(self):
        self.spare = self.stage.spare
        self.connections = self.enterContext(Connections(self.client, self.lines))

    def assert_all_fine(self):
        self.assertEqual([str(connection) for connection in self.connections.verdict().broken], [])

    def udp_server(self, asking):
        return send_until_answered(asking, "hello").split()[0]

    def test_only_down_resets_connections(self):
        self.serve()
        opened, asking = self.connections.open([VIP], 6), self.udp()
        self.assertEqual(self.udp_server(asking), self.server.name)
        for backends, udp_server in (([self.server.backend(state="drain")], self.server),
                                     ([self.server.backend(weight=0)], self.server),
                                     ([self.server.backend(backup=True)], self.spare), ([], self.spare)):
            with self.subTest(backends=backends):
                self.serve(self.spare, *backends)
                self.assertEqual(self.names(8), {"spare"})
                self.assertEqual(self.udp_server(asking), udp_server.name)
                self.assert_all_fine()
        self.serve(self.server.backend(state="down"), self.spare.backend(backup=True))
        self.assertEqual(self.names(8), {"spare"})
        self.assertEqual(self.connections.failures(opened), {RESET: len(opened)})
        self.serve(self.server.backend(state="down"))
        refused = self.udp()
        refused.send(b"anybody?")
        self.assertRaises(ConnectionRefusedError, refused.recv, 100)


class Restarts(Changes):
    def test_daemon_is_killed_under_load(self):
        self.serve(self.server, self.spare, scheduler="rr")
        self.connections.open([VIP], 20)
        self.connections.stream()
        self.node.kill_daemon(signal.SIGKILL)
        self.assertEqual(self.names(20), {self.server.name, "spare"})
        self.assert_all_fine()
        self.serve(self.spare)
        self.assertEqual(self.names(20), {"spare"})
        self.assert_all_fine()


class Failover:
    """
    Two nodes with the same file, before two servers. Each pair of a `forward` and a scheduler is a service with its own port.
    host1 is lost. Its connections continue on host2 only if the server sees the client's address and a hash picked it.
    """
    forwards, mode = ("fullnat", "nat", "dr", "local"), "xdp"
    count = 24  # connections of each service

    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=2, routed=True)
        lab.uplink_arguments = ("--uplink-mode", cls.mode)
        filter_macs(lab.hosts)
        cls.farm, (cls.lost, cls.left) = Farm(lab), lab.hosts
        pairs = [(forward, scheduler) for forward in cls.forwards for scheduler in ("mh", "rr")]
        cls.ports = {pair: LINES + i for i, pair in enumerate(pairs, 1)}
        cls.servers = [cls.farm.add(name).start(http=(), echo=(), lines=[*cls.ports.values()]) for name in ("one", "two")]
        local = [Programs(host, address="127.0.0.1").start(http=(), echo=()) for host in lab.hosts]
        services = [service(f"{forward}-{scheduler}", port, LINES, local[:1], scheduler=scheduler) if forward == "local" else
                    service(f"{forward}-{scheduler}", port, port, cls.servers, scheduler=scheduler, forward=forward)
                    for (forward, scheduler), port in cls.ports.items()]
        for server in cls.servers:
            for forward in set(cls.forwards) - {"local"}:
                server.prepare(forward, FLOATING_GATEWAY, VIP).prepare(forward, FLOATING_GATEWAY, FLOATING)
        for host in lab.hosts:
            host.start_daemon({"key": KEY, "vips": [VIP, FLOATING], "services": services}, timeout=WAIT_S)

    def open(self, address, pairs):
        """{pair: Connections}. All is acknowledged, so that the clients speak first after the loss."""
        made = {pair: self.enterContext(Connections(self.lab.client, self.ports[pair])) for pair in pairs}
        for connections in made.values():
            connections.open([address], self.count, kinds=("idle",), source_ports=range(3000, 3000 + self.count))
        wait_for(lambda: all(line.split()[1] == "0" for server in self.servers
                             for line in server.output("ss -Htn state established").splitlines()), WAIT_S, "all is acknowledged")
        return made

    def lose_node(self):
        self.lost.link(False)
        self.addCleanup(self.lost.link)

    def judge(self, made, address, through_lost):
        """through_lost: {pair: the ports of the clients that host1 has directed}."""
        for pair, connections in made.items():
            with self.subTest(forward=pair[0], scheduler=pair[1]):
                continues = pair[0] not in ("fullnat", "local") and pair[1] == "mh"
                broken = {connection.port: connection.failure for connection in connections.verdict().broken}
                self.assertEqual(broken, {} if continues else dict.fromkeys(through_lost[pair], RESET))
                connections.open([address], 4)

    def routed_to_lost(self, pair, connections):
        ports = [connection.port for connection in connections.all()]
        routes = self.lab.router.output(["ip", "-oneline", "-batch", "-"], input="".join(
            f"route get {VIP} from {self.lab.client.ip} iif clients ipproto tcp sport {port} dport {self.ports[pair]}\n"
            for port in ports))
        found = [port for port, route in zip(ports, routes.splitlines()) if f"via {self.lost.ip} " in route]
        self.assertTrue(0 < len(found) < len(ports), routes)
        return found

    def test_behind_ecmp(self):
        """Without nat: a server would have to send each reply to the node that the router chose for the request."""
        self.farm.route(self.lab.hosts)
        made = self.open(VIP, [pair for pair in self.ports if pair[0] != "nat"])
        through_lost = {pair: self.routed_to_lost(pair, connections) for pair, connections in made.items()}
        self.lose_node()
        self.farm.route([self.left])
        self.judge(made, VIP, through_lost)

    def take_addresses(self, host):
        for address in FLOATING, FLOATING_GATEWAY:
            host.run(f"ip address add {address}/32 dev eth0; busybox arping -q -U -c 1 -w 0 -I eth0 -s {address} {address} &")
            self.addCleanup(host.run, f"ip address delete {address}/32 dev eth0")

    def test_behind_a_moved_address(self):
        self.take_addresses(self.lost)
        made = self.open(FLOATING, self.ports)
        through_lost = {pair: [connection.port for connection in connections.all()] for pair, connections in made.items()}
        self.lose_node()
        self.take_addresses(self.left)
        wait_router_sends_to(self.left, FLOATING)
        mac = self.left.output("cat /sys/class/net/eth0/address")
        wait_for(lambda: "nat" not in self.forwards or all(mac in server.output(f"ip neighbour show {FLOATING_GATEWAY}")
                                                           for server in self.servers), WAIT_S, "the servers' gateway has moved")
        self.judge(made, FLOATING, through_lost)
