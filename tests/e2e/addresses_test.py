#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Nodes that have more addresses than one, addresses that move, and one that only others know.

    host1 (manager)    host2                client1
      10.99.0.1          10.99.0.2            10.99.0.101
      10.99.0.50  ---->  10.99.0.50           open connections, and new ones
"""
import concurrent.futures
import signal
import socket
import struct
import sys
import time
import unittest

from keepalive import KeepAlive
from support import Http, connect, inside, reasons
from swarm_support import Lab, Swarm, load_images, wait_for

from lab.lab import WIRE

FLOATING = "10.99.0.50"


def announce(host, address):
    """A gratuitous ARP request, as keepalived sends it when an address has come to a machine."""
    mac = bytes.fromhex(host.output("cat /sys/class/net/eth0/address").replace(":", ""))
    own = socket.inet_aton(address)
    packet = b"\xff" * 6 + mac + struct.pack("!HHHBBH", 0x0806, 1, 0x0800, 6, 4, 1) + mac + own + bytes(6) + own

    def send():
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as wire:
            wire.bind(("eth0", 0))
            wire.send(packet)
    inside(host, send)


class OwnAddressesTest(Swarm):
    hosts = 2

    def answer(self, address, port=8000):
        """The task's host name, or nothing."""
        return self.lab.client.curl(f"http://{address}:{port}/", check=False, timeout=2).split()[:1]

    def test_another_address_of_the_uplink(self):
        """The task runs on the other node, which has to know the way in."""
        manager, worker = self.lab.hosts
        self.docker("service", "create", "--name=web", f"--constraint=node.hostname=={worker.name}", "-p", "8000:80", "nginx")
        manager.run("ip address add 10.99.0.51/24 dev eth0")
        try:
            wait_for(lambda: self.answer("10.99.0.51"), 20, "the new address answers")
            self.assertIn("169.254.255.42", worker.output("ip -4 address"), "a task's link has it")
            self.assertNotIn("2afffea9", worker.output("grep ^node /run/fairlead/names"), "and it is none of the node's")
            self.assertIn("10.99.0.51", self.lab.hosts[0].fairlead("trace", "--src=10.99.0.101:1", "--dst=10.99.0.51:8000"))
        finally:
            manager.run("ip address del 10.99.0.51/24 dev eth0")

    def join_networks(self, node, client, number, bridge=False):
        """Another network between a node and a client: 10.50.NUMBER.1 and .2, on a card of its own or behind a bridge, as
        guests and containers are."""
        name, node_end = f"net{number}", f"net{number}" if not bridge else f"port{number}"
        node.run(f"""set -e
            ip link add {node_end} type veth peer name {name} netns /proc/{client.spaces.pid}/ns/net
            ethtool -K {node_end} {WIRE}; ip link set {node_end} up""", only_net=True)
        if bridge:
            node.run(f"ip link add {name} type bridge; ip link set {node_end} master {name} up")
        node.run(f"ip link set {name} up; ip address add 10.50.{number}.1/24 dev {name}")
        client.run(f"set -e; ethtool -K {name} {WIRE}; ip link set {name} up; ip address add 10.50.{number}.2/24 dev {name}")
        self.addCleanup(node.run, f"ip link del {node_end}; ip link del {name}", check=False)
        return f"10.50.{number}.1"

    def test_other_networks_of_a_node(self):
        self.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        client = self.lab.client
        for bridge in (False, True):
            for node in self.lab.hosts:
                with self.subTest(node=node.name, bridge=bridge):
                    address = self.join_networks(node, client, node.number + 2 * bridge, bridge)
                    wait_for(lambda address=address: self.answer(address), 20, "it answers there")
                    answers = [client.curl(f"http://{address}:8000/").split() for _ in range(20)]
                    self.assertEqual(len({answer[0] for answer in answers}), 2, "tasks of both nodes")
                    self.assertEqual({answer[1] for answer in answers}, {address[:-1] + "2"}, "the client's own address")

    def test_many_addresses(self):
        self.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        addresses = [f"10.99.0.{number}" for number in range(150, 180)]
        self.manager.ip_batch(*(f"address add {address}/24 dev eth0" for address in addresses))
        try:
            for address in addresses:
                wait_for(lambda address=address: self.answer(address), 20, f"{address} answers")
                first = self.answer(address)[0]
                self.assertTrue(any(self.answer(address)[0] != first for _ in range(40)), f"both tasks at {address}")
        finally:
            self.manager.ip_batch(*(f"address del {address}/24 dev eth0" for address in addresses))

    def stored_nodes(self):
        return sorted(self.manager.engine.get("/nodes"), key=lambda node: node["ID"])

    def test_an_address_moves_to_another_node(self):
        """The entry node keeps no state: what is open goes on through the other one."""
        self.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        first, second = self.lab.hosts
        before = self.stored_nodes()
        first.run(f"ip address add {FLOATING}/32 dev eth0")
        announce(first, FLOATING)  # the client may still know it as another node's
        try:
            wait_for(lambda: self.answer(FLOATING), 20, "it answers on the first node")
            with KeepAlive(self.lab.client, [FLOATING], 20, port=8000) as clients:
                for old, new in ((first, second), (second, first)):
                    clients.wait_answered()
                    old.run(f"ip address del {FLOATING}/32 dev eth0")
                    new.run(f"ip address add {FLOATING}/32 dev eth0")
                    announce(new, FLOATING)
                    begun = time.monotonic()
                    wait_for(lambda: self.answer(FLOATING), 20, "it answers on the other node")
                    print(f"a new connection was answered {1000 * (time.monotonic() - begun):.0f} ms after the address "
                          f"had moved to {new.name}", file=sys.stderr)
                    clients.wait_answered()
                self.assertEqual(clients.broken(), [])
        finally:
            first.run(f"ip address del {FLOATING}/32 dev eth0", check=False)
        for node, now in zip(before, self.stored_nodes(), strict=True):
            self.assertNotIn(FLOATING, str(now))
            if now["Version"] != node["Version"]:  # on a busy machine a node may have been missed meanwhile
                told = [{**each, "Version": 0, "UpdatedAt": 0} for each in (node, now)]
                self.assertNotEqual(*told, "the log heard of it")

    def test_an_address_comes_before_the_daemon_looks(self):
        """Who asks meanwhile, on an open connection or a new one, is not reset, but answered when the daemon goes on."""
        self.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        first, second = self.lab.hosts
        client = self.lab.client
        dropped = lambda: reasons(second)["drop_new_address"]  # noqa: E731
        first.run(f"ip address add {FLOATING}/32 dev eth0")
        announce(first, FLOATING)
        try:
            wait_for(lambda: self.answer(FLOATING), 20, "it answers on the first node")
            opened = Http(client, FLOATING, 8000)
            task = opened.whoami()
            second.engine.process.send_signal(signal.SIGSTOP)
            try:
                first.run(f"ip address del {FLOATING}/32 dev eth0")
                second.run(f"ip address add {FLOATING}/32 dev eth0")
                announce(second, FLOATING)
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    before = dropped()
                    again = pool.submit(opened.whoami)
                    wait_for(lambda: dropped() > before, 10, "a packet of the open connection is dropped")
                    anew = pool.submit(lambda: Http(client, FLOATING, 8000).whoami())
                    second.engine.process.send_signal(signal.SIGCONT)
                    self.assertEqual(again.result(), task)
                    self.assertTrue(anew.result())
            finally:
                second.engine.process.send_signal(signal.SIGCONT)
            # What the node itself serves at such an address, or does not, is its own affair.
            with self.assertRaises(ConnectionRefusedError):
                Http(client, FLOATING, 8001)
        finally:
            for host in (first, second):
                host.run(f"ip address del {FLOATING}/32 dev eth0", check=False)

    def test_a_program_of_the_node_keeps_a_new_address(self):
        """Until the mesh knows the address, and where a program listens there, the kernel has the say."""
        self.docker("service", "create", "--name=web", "-p", "8000:80", "nginx")
        host = self.lab.hosts[1]
        wait_for(lambda: self.answer(host.ip), 20, "the port is published there")
        host.engine.process.send_signal(signal.SIGSTOP)
        try:
            host.run(f"ip address add {FLOATING}/32 dev eth0")
            announce(host, FLOATING)
            with inside(host, lambda: socket.create_server((FLOATING, 8000))) as listening:
                listening.settimeout(20)
                with connect(self.lab.client, FLOATING, 8000), listening.accept()[0]:
                    pass
        finally:
            host.engine.process.send_signal(signal.SIGCONT)
            host.run(f"ip address del {FLOATING}/32 dev eth0", check=False)


class Cloud(unittest.TestCase):
    """
    Cloud machines: others reach them by addresses that the network translates, and that no machine has.

        client1 198.51.100.1        router: 198.51.100.201 <-> 10.99.0.1, 198.51.100.202 <-> 10.99.0.2
             |                        |     and port 12377 of the first leads to 2377
        -----+------------------------+-----+------------+----
                                          host1        host2
    """

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=2, clients=1, routed=True))
        cls.public = {host: f"198.51.100.20{host.number}" for host in cls.lab.hosts}
        rules = ["ip daddr 198.51.100.201 tcp dport 12377 dnat to 10.99.0.1:2377"]
        rules += [f"ip daddr {public} dnat to {host.ip}" for host, public in cls.public.items()]
        sources = [f"ip saddr {host.ip} {way} snat to {public}" for host, public in cls.public.items()
                   for way in ("oifname clients", "ct status dnat")]
        cls.lab.router.run(["nft", "-f", "-"], input="table ip cloud {\n"
                           "chain in { type nat hook prerouting priority dstnat;\n" + "\n".join(rules) + "\n}\n"
                           "chain out { type nat hook postrouting priority srcnat;\n" + "\n".join(sources) + "\n}\n}\n")
        for host, public in cls.public.items():
            cls.lab.router.run(f"ip address add {public}/32 dev clients")
            host.engine.start()
        load_images(cls.lab)
        cls.manager, cls.worker = cls.lab.hosts

    def ready(self, count):
        return [node["Status"]["State"] for node in self.manager.engine.get("/nodes")] == ["ready"] * count

    def join(self, *flags):
        token = self.manager.engine.get("/swarm")["JoinTokens"]["Worker"]
        self.worker.docker("swarm", "join", "--advertise-addr", self.public[self.worker], *flags, "--token", token,
                           f"{self.public[self.manager]}:12377")

    def check_answers(self):
        """Of a few connections to each public address: both tasks answer, and see the client."""
        for public in self.public.values():
            answers = [self.lab.client.curl(f"http://{public}:8000/", timeout=20).split() for _ in range(20)]
            self.assertEqual(len({answer[0] for answer in answers}), 2)
            self.assertEqual({answer[1] for answer in answers}, {self.lab.client.ip})


class TranslatedTest(Cloud):
    def test_advertised_addresses_that_no_machine_has(self):
        manager = self.manager
        manager.docker("swarm", "init", "--advertise-addr", f"{self.public[manager]}:12377")
        manager.docker("service", "create", "--name=web", "-p", "8000:80", "nginx")  # waits until its task runs
        self.assertTrue(self.ready(1))
        self.join()
        manager.docker("service", "scale", "web=2")
        self.assertIn(f"let it join with --data-path-addr {self.public[self.worker]}", manager.engine.log())
        self.assertTrue(self.ready(2))
        self.check_answers()
        self.assertEqual(manager.docker("node", "inspect", "-f", "{{.Status.Addr}} {{.ManagerStatus.Addr}}", "self"),
                         f"{self.public[manager]} {self.public[manager]}:12377")
        # Another leader names the first manager by the address that it cannot use itself.
        manager.docker("node", "promote", self.worker.name)
        wait_for(lambda: "Reachable" in manager.docker("node", "ls"), 30, "the second manager is one")
        manager.engine.kill()
        manager.engine.start()
        manager.docker("service", "update", "--force", "web")
        self.assertEqual(len({task["NodeID"] for task in manager.engine.tasks("web")}), 2, "one on each")


class ApartTest(Cloud):
    def test_nodes_that_reach_each_other_by_these_alone(self):
        """As in two clouds: tunnels, too, go by what is translated."""
        for host, other in (self.lab.hosts, self.lab.hosts[::-1]):
            host.run(f"ip route add unreachable {other.ip}/32")
        public = self.public[self.manager]
        self.manager.docker("swarm", "init", "--advertise-addr", f"{public}:12377", "--data-path-addr", public)
        self.join("--data-path-addr", self.public[self.worker])
        self.manager.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        self.check_answers()
        self.worker.engine.stop()  # what it remembers is right, too
        self.worker.engine.start()
        wait_for(lambda: self.ready(2), 20, "both are there")
        self.manager.docker("service", "update", "--force", "web")
        self.check_answers()


class HalfTranslatedTest(Cloud):
    def test_one_node_known_by_its_public_address(self):
        """Between the two the network translates what goes one way, and leaves alone what goes the other."""
        public = self.public[self.manager]
        self.manager.docker("swarm", "init", "--advertise-addr", f"{public}:12377", "--data-path-addr", public)
        self.join()
        self.manager.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        self.check_answers()


if __name__ == "__main__":
    unittest.main()
