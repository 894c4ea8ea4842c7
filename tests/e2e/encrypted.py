# SPDX-License-Identifier: BSD-2-Clause
"""
A cluster with encrypted networks, for encrypted_test.py and tests/nightly/encrypted.

    client        host1 (manager)        host2              host3 (joins later)
      |             asker                  echo
    --+---------------+----------------------+------------------+-- switch: captures what passes host2's port

Both tasks are on the networks "safe" and "plain", and echo is published.
"""
import contextlib
import json
import socket
import sys
import threading
import unittest

from overlays import PORT, forged, vxlan
from support import connect, make_socket, reasons, wait_for

from lab import Lab, image
from lab.wireguard import StandIn

MARKER = b"only-ever-encrypted"
PUBLISHED = 7000
WAIT_S = 90
SERVER = ("--entrypoint", "sh", "--stop-grace-period", "0s", "nginx:latest", "-c", f"exec nc -ll -p {PORT} -e cat")
# The socket hooks know a host's programs by their cgroup, so the test's own process cannot dial for a host.
DIAL = """
import socket, sys
address, marker = (sys.argv[1], int(sys.argv[2])), sys.argv[3].encode()
stream, datagrams = socket.create_connection(address), socket.socket(type=socket.SOCK_DGRAM)
stream.sendall(marker * 3000)
assert stream.makefile("rb").read(len(marker) * 3000) == marker * 3000
datagrams.sendto(marker, address)
"""


class Talk:
    """Sends markers over one TCP connection and as datagrams, each there and back, until the block ends."""

    def __init__(self, source, address, port, server):
        self.rounds = self.lost = 0
        self._server, self._error, self._stop = server, None, threading.Event()
        self._stream = connect(source, address, port)
        self._stream.settimeout(WAIT_S)
        self._asking = make_socket(source, socket.SOCK_DGRAM)
        self._asking.connect((address, port))
        self._thread = threading.Thread(target=self._run)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *exception):
        self._stop.set()
        self._thread.join()
        self._stream.close()
        self._asking.close()
        if self._error and not exception[0]:
            raise self._error

    def _round(self):
        text = b"%s %d\n" % (MARKER, self.rounds)
        self._stream.sendall(text)
        assert self._stream.recv(100) == text
        self._asking.send(text)
        try:
            self._server.sendto(*self._server.recvfrom(100))
            self._asking.recv(100)
        except TimeoutError:
            self.lost += 1
        self.rounds += 1

    def _run(self):
        try:
            self._round()
            while not self._stop.wait(0.005):
                self._round()
        except (OSError, AssertionError) as error:
            self._error = error


class Encrypted(unittest.TestCase):
    """stand_in: wireguard-go serves as the kernel's WireGuard. ingress: the ingress network is encrypted too."""
    stand_in, ingress, options = True, True, {}

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=3, **cls.options))
        cls.manager, cls.backend, cls.late = cls.lab.hosts
        cls.docker = cls.manager.docker
        cls.kernels = {host.name: cls.enterClassContext(StandIn(host)) for host in cls.lab.hosts if cls.stand_in}
        archive = image.nginx(cls.lab.dir / "latest.tar", cls.lab.tools / "rootfs")
        for host in cls.lab.hosts:
            host.engine.start(timeout=WAIT_S)
            host.docker("load", "-i", archive)
        cls.docker("swarm", "init")
        cls.join(cls.backend)
        if cls.ingress:
            cls.docker("network", "rm", "ingress", input="y\n")
            wait_for(lambda: "ingress" not in cls.docker("network", "ls"), WAIT_S, "the ingress network is gone")
            cls.docker("network", "create", "-d", "overlay", "--ingress", "--opt", "encrypted", "ingress")
        cls.docker("network", "create", "-d", "overlay", "--opt", "encrypted", "safe")
        cls.docker("network", "create", "-d", "overlay", "plain")
        cls.create("asker", cls.manager, "--network", "safe", "--network", "plain")
        cls.create("echo", cls.backend, "--network", "safe", "--network", "plain",
                   "-p", f"{PUBLISHED}:{PORT}", "-p", f"{PUBLISHED}:{PORT}/udp")
        cls.asker, cls.echo = cls.started("asker", cls.manager), cls.started("echo", cls.backend)
        cls.await_keys(cls.manager, cls.backend)

    @classmethod
    def join(cls, host):
        host.docker("swarm", "join", "--token", cls.manager.engine.get("/swarm")["JoinTokens"]["Worker"],
                    f"{cls.manager.ip}:2377")

    @classmethod
    def create(cls, name, host, *words):
        cls.docker("service", "create", "-d", "--name", name, "--constraint", f"node.hostname=={host.name}", *words, *SERVER)

    @classmethod
    def started(cls, name, host):
        """The network namespace of the service's task, once it listens."""
        task = wait_for(lambda: cls.manager.engine.tasks(name), WAIT_S, f"{name} runs")[0]
        path = f"/run/fairlead/netns/{task['ID']}"
        wait_for(lambda: host.output(f"ss -Hltn sport = :{PORT}", net=path), WAIT_S, f"{name} listens")
        return f"/proc/{host.spaces.pid}/root{path}"

    @staticmethod
    def status(host):
        """Empty while the host has no data plane, or no encrypted network."""
        return json.loads(host.fairlead("dataplane", "show", "--json", check=False) or "{}").get("encryption") or {}

    @classmethod
    def await_keys(cls, *hosts, epoch=None):
        """Until the hosts have each other's newest keys, and no others."""
        def have_them():
            found = [cls.status(host) for host in hosts]
            return all(one.get("peers") == len(hosts) - 1 and one["keys"] == [epoch or found[0]["keys"][-1]] for one in found)
        wait_for(have_them, WAIT_S, "the nodes have each other's keys", every=0.2)

    def address(self, service, network):
        return next(one["Addresses"][0].split("/")[0] for one in self.manager.engine.tasks(service)[0]["NetworksAttachments"]
                    if one["Network"]["Spec"]["Name"] == network)

    def vni(self, network):
        return int(self.manager.engine.get(f"/networks/{network}")["Options"]["com.docker.network.driver.overlay.vxlanid_list"])

    def server(self, network):
        return make_socket(self.echo, socket.SOCK_DGRAM, PORT, self.address("echo", network))

    @contextlib.contextmanager
    def talk(self, network):
        """To echo: from asker, or for "ingress" from the client by way of host1."""
        way = (self.lab.client, self.manager.ip, PUBLISHED) if network == "ingress" else (
            self.asker, self.address("echo", network), PORT)
        with self.server(network) as server, Talk(*way, server) as talk:
            yield talk

    def capture(self):
        return self.lab.capture(self.lab.switch, "ip", self.backend.name)

    def assert_only_encrypted(self, capture):
        self.assertEqual(capture.stop().read_bytes().count(MARKER), 0)
        self.assertGreater(capture.count("udp portrange 4792-4793"), 0)
        self.assertEqual(capture.count("ip[6:2] & 0x3fff != 0"), 0, "fragments")

    def dial_own_node(self):
        """host1 and its task reach echo, which runs on host2, at host1's published port."""
        with self.server("ingress") as server:
            for address, net in (("127.0.0.1", None), (self.manager.ip, None), (self.manager.ip, self.asker.split("/root")[1])):
                self.manager.run([sys.executable, "-Sc", DIAL, address, PUBLISHED, MARKER.decode()], net=net)
                self.assertEqual(server.recv(100), MARKER)

    def rotate(self, *hosts):
        epoch = self.status(self.manager)["keys"][-1]
        self.docker("swarm", "ca", "--rotate", "--detach")
        self.await_keys(*hosts, epoch=epoch + 1)

    def forge(self, network):
        """
        Sends echo a datagram of that network in plain VXLAN, from host1's address. Returns whether it arrives. The frame
        for the ingress network is one that host1 could have made for a client.
        """
        source = self.lab.client.ip if network == "ingress" else self.address("asker", network)
        frame = vxlan(self.vni(network), source, self.address("echo", network))
        if network == "ingress":
            frame = self.entry_frame(frame[:8])
        refused = reasons(self.backend).get("drop_unencrypted", 0)
        with self.server(network) as server, make_socket(self.manager, socket.SOCK_DGRAM) as sender:
            server.setblocking(False)
            sender.sendto(frame, (self.backend.ip, 4789))

            def outcome():
                with contextlib.suppress(BlockingIOError):
                    return [server.recv(100) == b"forged"]
                return reasons(self.backend).get("drop_unencrypted", 0) > refused and [False]
            return wait_for(outcome, WAIT_S, "the datagram arrives or is refused")[0]

    def entry_frame(self, header):
        task = bytes([2, 0x42]) + socket.inet_aton(self.address("echo", "ingress"))
        entry = bytes([0x0a, 0x10]) + socket.inet_aton(self.manager.ip)
        return header + task + entry + b"\x08\x00" + forged(self.lab.client.ip, self.manager.ip, PUBLISHED, b"forged")
