# SPDX-License-Identifier: BSD-2-Clause
"""
The director's scenes in which the client, the server or both use IPv6. real_servers6_test.py and tests/nightly play them.

    client1 -- router --+-- switch --+-------+-- gateway -- far
                        |            |
                      host1        near
"""
import contextlib
import json
import socket
import unittest
import zlib

from support import Lab, any_address, checksum_errors, connect, file_digest, make_socket, wait_for
from lab.machine import CommandError, endpoint
from lab.servers import ECHO, HTTP, VIP, VIP6, Farm, service

ONE_WAY = ("dr", "ipip", "gue")
CLOSED = 7009  # no program listens there
WAIT_S = 60


class Stage:
    """The lab of the picture, which all classes of one mode share."""
    current = None

    def __init__(self, mode):
        self.mode, self.lab = mode, Lab(hosts=1, routed=True, ipv6=True)
        self.lab.uplink_arguments = ("--uplink-mode", mode)
        self.node, self.farm = self.lab.host(1), Farm(self.lab)
        self.near, self.far = (self.farm.add(name, place).start(lines=()) for name, place in (("near", "link"), ("far", "routed")))
        self.farm.route([self.node])
        self.digests = {}

    @classmethod
    def of(cls, mode):
        if cls.current and cls.current.mode != mode:
            cls.close()
        if not cls.current:
            cls.current = cls(mode)
            unittest.addModuleCleanup(cls.close)
        return cls.current

    @classmethod
    def close(cls):
        stage, cls.current = cls.current, None
        if stage:
            stage.lab.close()

    def apply(self, mesh):
        if self.node.daemon.running:
            self.node.reload(mesh, WAIT_S)
        else:
            self.node.start_daemon(mesh, timeout=WAIT_S)


class Scene:
    forward, mode = "fullnat", "xdp"
    clients, servers = 6, 6  # the IP versions

    @classmethod
    def setUpClass(cls):
        cls.stage = stage = Stage.of(cls.mode)
        cls.lab, cls.node, cls.client, cls.near, cls.far = stage.lab, stage.node, stage.lab.client, stage.near, stage.far
        for server in cls.near, cls.far:
            server.reset().prepare_families(cls.forward, cls.clients, cls.servers)
        cls.vip = VIP6 if cls.clients == 6 else VIP
        offset = 0 if cls.forward in ONE_WAY else 1000
        cls.http, cls.echo, cls.closed = (port + offset for port in (HTTP, ECHO, CLOSED))
        cls.url = f"http://{endpoint(cls.vip, cls.http)}"

    @staticmethod
    def address(machine, version):
        return machine.ip6 if version == 6 else machine.ip

    def serve(self, *backends, **keys):
        """backends: servers, or their entries in the file. Each test has its own service, and so inherits no state."""
        self.name = f"web-{zlib.crc32(self.id().encode()):x}"
        entries = [each if isinstance(each, dict) else {"address": self.address(each, self.servers)} for each in backends]
        made = service(self.name, self.http, HTTP, entries, **{"forward": self.forward, "addresses": [self.vip], **keys})
        made["ports"] += [{"published": self.echo, "target": ECHO, "protocol": "udp"}, {"published": self.closed, "target": CLOSED},
                          {"published": self.closed, "target": CLOSED, "protocol": "udp"}]
        self.stage.apply({"services": [made]})

    def assert_refused(self, message, address, **keys):
        self.node.daemon.write_mesh({"services": [service("web", HTTP, HTTP, [{"address": address}], families=["ipv6"], **keys)]})
        self.assertRaisesRegex(CommandError, message, self.node.fairlead, "reload")

    def whoami(self):
        """(the server, the client's address as it sees it, its own address)"""
        name, peer, own = self.client.curl(f"{self.url}/whoami", "-f").split()
        return name, peer.rsplit(":", 1)[0], own.rsplit(":", 1)[0]

    def udp(self, port):
        made = self.enterContext(make_socket(self.client, socket.SOCK_DGRAM, address=any_address(self.vip)))
        made.connect((self.vip, port))
        return made

    def rows(self, command):
        return json.loads(self.node.fairlead(command, "--json", "--service", self.name))


class Forwarding(Scene):
    """Packets of every kind reach a server, and its replies reach the client."""
    bulk_mib = 2

    def seen_as(self):
        return self.address(self.node, self.servers) if self.forward == "fullnat" else self.address(self.client, self.clients)

    def check_request(self, server):
        own = self.vip if self.forward in ONE_WAY else self.address(server, self.servers)
        self.assertEqual(self.whoami(), (server.name, self.seen_as(), own))

    def check_bulk(self, server):
        name, copy = f"blob{self.bulk_mib}", self.lab.dir / "copy"
        if name not in self.stage.digests:
            self.stage.digests[name] = self.lab.blob(name, self.bulk_mib)
        self.client.curl(f"{self.url}/{name}", "-f", "-o", copy, timeout=10 * WAIT_S)
        self.client.curl(f"{self.url}/upload/{name}", "-f", "-T", copy, timeout=10 * WAIT_S)
        uploaded = server.programs.uploads / name
        self.assertEqual([file_digest(copy), file_digest(uploaded)], [self.stage.digests[name]] * 2)
        uploaded.unlink()

    def check_datagrams(self, server, sizes=(1, 1200, 1400, 5000)):
        """A sender loses a datagram to each narrower hop, before it knows the path's MTU."""
        asking = self.udp(self.echo)
        asking.settimeout(0.2)
        for size in sizes:
            payload = "".join(f"{i:x}" for i in range(size))[:size]

            def answer(payload=payload):
                with contextlib.suppress(OSError):
                    asking.send(payload.encode())
                    words = asking.recv(65535).decode().split(" ")
                    return words if words[2] == payload else None
            name, peer, _ = wait_for(answer, WAIT_S, f"the echo of {size} bytes")
            self.assertEqual((name, peer.rsplit(":", 1)[0]), (server.name, self.seen_as()))

    def check_all(self, server):
        self.serve(server)
        self.check_request(server)
        self.check_bulk(server)
        self.check_datagrams(server)

    def test_server_on_the_link(self):
        self.check_all(self.near)
        self.assertEqual(checksum_errors(self.lab), {})

    def test_closed_port_refuses(self):
        self.serve(self.near)
        self.near.run("cd /proc/sys/net; echo 0 | tee ipv4/icmp_ratelimit ipv6/icmp/ratelimit")
        self.assertRaises(ConnectionRefusedError, connect, self.client, self.vip, self.closed)
        asking = self.udp(self.closed)
        asking.send(b"anybody?")
        self.assertRaises(ConnectionRefusedError, asking.recv, 100)

    def test_mtu_of_1280_towards_the_client(self):
        """Neither end knows it. The server is behind a router if its way of forwarding allows that."""
        server = self.near if self.forward in ("nat", "dr") else self.far
        self.addCleanup(self.forget_mtus)
        self.lab.router.run("ip link set clients mtu 1280")
        self.addCleanup(self.lab.router.run, "ip link set clients mtu 1500")
        self.check_all(server)
        sent_by = self.clients if self.forward in ONE_WAY else self.servers
        mtu = 1280 + 20 * ((sent_by == 6) - (self.clients == 6))
        self.assertIn(f" mtu {mtu}", server.output(f"ip -{sent_by} route show cache"))

    def forget_mtus(self):
        for machine in self.client, self.near, self.far:
            machine.run("ip route flush cache; ip -6 route flush cache")
