# SPDX-License-Identifier: BSD-2-Clause
"""
A site with two links and both families, for the tests of networks as people have them.

    client1 -- router --+-- switch --+-----+-----+-- gateway -- far
                 |      |            |     |
                 |    host1 ...     one   two
                 |      | eth1
                 +------+-- inner
"""
import contextlib
import json
import socket
import threading
import zlib

from support import Http, any_address, make_socket, start_lab, wait_for
from dpdk_test import DPDK
from lab.announced import filter_macs
from lab.lab import KEY
from lab.machine import twin
from lab.members import make_members
from lab.servers import HTTP, VIP, VIP6, Farm, service
from lab.tools import BUILD, program

WAIT_S = 20
PLACES = {"one": "link", "two": "link", "far": "routed", "inner": "inner"}
QUICK_CHECK = {"interval": "400ms", "timeout": "400ms", "rise": 1, "fall": 2}
FAMILIES = (lambda address: address, twin)  # each turns an IPv4 address of the lab into its own


def body_of(machine, address, port=HTTP, path="/whoami", timeout=0.7, padding=0, options=()):
    """The body of one HTTP response, or None after any failure."""
    try:
        with make_socket(machine, address=any_address(address), options=options) as asking:
            asking.settimeout(timeout)
            asking.connect((address, port))
            asking.sendall(f"GET {path} HTTP/1.0\r\nPadding: {'x' * padding}\r\n\r\n".encode())
            return b"".join(iter(lambda: asking.recv(65536), b"")).partition(b"\r\n\r\n")[2].decode() or None
    except OSError:
        return None


def is_in_force(row, health):
    """A cluster's node writes a verdict into its tables a moment after it shows it."""
    if not row or (row["health"] or {}).get("state") != health:
        return False
    return row["state"] != {"up": "failed", "down": "active"}.get(health)


class Premises:
    hosts, servers, mode = 1, ("one", "two"), "xdp"
    watch_loops = True
    managers = 0  # of a cluster of balancers; 0: static mode

    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=cls.hosts, routed=True, ipv6=True, watch_loops=cls.watch_loops)
        lab.uplink_arguments = (*lab.uplink_arguments, *DPDK) if cls.mode == "dpdk" else ("--uplink-mode", cls.mode)
        if cls.managers:
            make_members(lab, cls.managers)
        cls.node, cls.client, cls.router, cls.farm = lab.host(1), lab.client, lab.router, Farm(lab)
        for name in cls.servers:
            setattr(cls, name, cls.farm.add(name, PLACES[name]).start())
        if cls.hosts > 1:
            filter_macs(lab.hosts)
        cls.farm.route([cls.node])

    def setUp(self):
        for server in self.farm.servers:
            self.addCleanup(server.reset)

    def both(self, servers, port=HTTP, target=None, address=VIP, **keys):
        """A service for each family. Each test has its own names, so that it inherits no server's state."""
        return [service(f"{zlib.crc32(self.id().encode()):x}-{port}-{address}-{number}", port, target or port,
                        [{"address": family(server.ip)} for server in servers], addresses=[family(address)], **keys)
                for number, family in zip((4, 6), FAMILIES)]

    def serve(self, services, hosts=None, **keys):
        for host in hosts or self.lab.hosts:
            (host.reload if host.daemon.running else host.start_daemon)({"key": KEY, "services": services, **keys}, timeout=WAIT_S)

    def check_file(self, mesh):
        """What `fairleadd --check` says; "" if it accepts the file."""
        path = self.node.folder / "checked.json"
        path.write_text(json.dumps(mesh))
        done = self.node.run([program(BUILD, "fairleadd"), "--static", path, "--node", self.node.name, "--uplink", "eth0", "--check"],
                             check=False)
        return done.stderr if done.returncode else ""

    def change(self, machine, command, undo):
        machine.run(f"set -e; {command}")
        self.addCleanup(machine.run, undo)

    def add(self, machine, kind, what):
        """An address, a route or a rule, until the test ends."""
        self.change(machine, f"ip {kind} add {what}", f"ip {kind} delete {what}")

    def prepare(self, forward, *servers):
        for server in servers:
            server.prepare(forward).prepare_families(forward, 6, 6)

    def rows(self, host=None):
        """{address: its row of `fairlead backends`}"""
        return {row["address"]: row for row in json.loads((host or self.node).fairlead("backends", "--json")) if row["state"] != "removed"}

    def wait_health(self, state, *addresses):
        """Returns the reasons."""
        with contextlib.suppress(TimeoutError):
            wait_for(lambda: all(is_in_force(self.rows().get(at), state) for at in addresses), WAIT_S, state)
        found = [self.rows()[address]["health"] for address in addresses]
        self.assertEqual({health["state"] for health in found}, {state}, found)
        return [health["reason"] for health in found]

    def wait_served(self, *addresses, by=None, port=HTTP, within=5, **options):
        """Returns the answers."""
        return [wait_for(lambda: body_of(by or self.client, address, port, **options), within, f"{address}, port {port}, answers")
                for address in addresses or (VIP, VIP6)]

    def names(self, address, count=8, port=HTTP, by=None):
        """Who answers so many connections, none of which may fail."""
        found = []
        for _ in range(count):
            with Http(by or self.client, address, port) as http:
                found.append(http.whoami()[0])
        return found

    def udp(self, address, port):
        made = self.enterContext(make_socket(self.client, socket.SOCK_DGRAM, address=any_address(address)))
        made.connect((address, port))
        return made

    def listen(self, machine, port, kind=socket.SOCK_STREAM):
        made = self.enterContext(make_socket(machine, kind, port, "::"))
        if kind == socket.SOCK_STREAM:
            made.listen(100)
        return made

    def repeat(self, action, every):
        """Until the test ends. The action may fail."""
        over = threading.Event()

        def run():
            while not over.wait(every):
                with contextlib.suppress(OSError):
                    action()
        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(over.set)
