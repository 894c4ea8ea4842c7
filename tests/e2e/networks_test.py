#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Who reaches whom on a node: what is not published is open to a task's own networks alone.

    client1 10.99.0.101 ---- host1 10.99.0.1
      serves "outside"         app             shop  till  both
                               other           stranger
                               vault, internal       safe  front (-p 8001)  both
                               none            web (-p 8000)
"""
import re
import socket
import struct
import unittest

from support import inside, ip_checksum
from swarm_support import Swarm, wait_for

PORT = 8080  # of programs that are no tasks
NETWORKS = {"app": (), "other": (), "vault": ("--internal",)}
SERVICES = {"shop": ("--network", "app"), "till": ("--network", "app"), "stranger": ("--network", "other"),
            "safe": ("--network", "vault"), "front": ("--network", "vault", "-p", "8001:80"),
            "both": ("--network", "vault", "--network", "app"), "web": ("-p", "8000:80")}
SERVER = "mkdir -p /run/www; echo {name} > /run/www/index.html; cd /run/www; exec python3 -m http.server {port}"
# Debian's /etc/nftables.conf begins so.
RELOAD = "flush ruleset; table inet filter { chain input { type filter hook input priority filter; }; }"


class Networks(Swarm):
    hosts = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.host, cls.client, cls.tasks = cls.manager, cls.lab.client, {}
        for machine in (cls.host, cls.client):
            machine.popen(SERVER.format(name=machine.name, port=PORT), stdout=-3, stderr=-3)
            wait_for(lambda machine=machine: cls.answer(machine, f"127.0.0.1:{PORT}"), 30, "its server answers")

    def tearDown(self):
        """The services stay for the next test."""

    @classmethod
    def serve(cls, name, *words):
        cls.docker("service", "create", "-d", "--name", name, *words, "nginx")

    @classmethod
    def task(cls, service):
        """The first that runs, as it was then."""
        if service not in cls.tasks:
            cls.tasks[service] = cls.serving(service)
        return cls.tasks[service]

    @classmethod
    def inside(cls, service):
        """The network of a service's task, as its programs have it."""
        return {"net": f"/run/fairlead/netns/{cls.task(service)['ID']}"}

    @classmethod
    def address(cls, service, network):
        for attachment in cls.task(service)["NetworksAttachments"]:
            if attachment["Network"]["Spec"]["Name"] == network:
                return attachment["Addresses"][0].split("/")[0]
        raise KeyError(f"{service} is not on {network}")

    @classmethod
    def node_address(cls, service):
        """Of its first link."""
        return cls.host.output(f"ip route show dev fl{cls.task(service)['ID'][:12]}0").split()[0]

    @staticmethod
    def answer(machine, to, **where):
        """What a web server says; "" if it cannot be reached."""
        return machine.run(["curl", "-s", "--noproxy", "*", "--connect-timeout", 2, "-m", 20, f"http://{to}/"],
                           check=False, **where).stdout.strip()

    def ask(self, service, to):
        return self.answer(self.host, to, **self.inside(service))


class NetworksTest(Networks):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name, words in NETWORKS.items():
            cls.docker("network", "create", "-d", "overlay", *words, name)
        for name, words in SERVICES.items():
            cls.serve(name, *words)
        for name in SERVICES:
            cls.task(name)

    def check(self, services, to, reached=True):
        for service in services:
            with self.subTest(service=service, to=to):
                (self.assertTrue if reached else self.assertFalse)(self.ask(service, to))

    def test_own_networks(self):
        self.check(("till", "both"), self.address("shop", "app"))
        self.check(("front", "both"), self.address("safe", "vault"))
        self.check(("safe",), self.address("both", "vault"))

    def test_network_of_two_subnets(self):
        """Each has room for one task: docker sends them in any order."""
        self.docker("network", "create", "-d", "overlay", "--subnet", "10.50.0.0/30", "--subnet", "10.51.0.0/30", "wide")
        for name in ("early", "late"):
            self.serve(name, "--network", "app", "--network", "wide", "--endpoint-mode", "dnsrr")
            self.task(name)
        early, late = self.address("early", "wide"), self.address("late", "wide")
        self.assertEqual({early.split(".")[1], late.split(".")[1]}, {"50", "51"})
        self.check(("early",), late)
        self.check(("late",), early)
        self.check(("shop", "safe"), early, False)

    def test_other_networks(self):
        self.check(("stranger", "web", "safe", "front"), self.address("shop", "app"), False)
        self.check(("shop", "stranger", "web"), self.address("safe", "vault"), False)
        self.check(("shop", "web"), self.address("stranger", "other"), False)
        self.check(("safe",), self.address("both", "app"), False)

    def test_only_ports_that_are_published(self):
        """By the task's node-local address, which is where its node leads connections to it."""
        address = self.node_address("web")
        server = self.host.popen(SERVER.format(name="web", port=PORT), stdout=-3, stderr=-3, **self.inside("web"))
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        wait_for(lambda: self.answer(self.host, f"{address}:{PORT}"), 30, "it serves another port, too")
        self.check(("stranger", "shop"), f"{address}:80")
        self.check(("stranger", "shop", "front"), f"{address}:{PORT}", False)

    def test_published_ports(self):
        for port in (8000, 8001):
            self.assertTrue(self.answer(self.client, f"{self.host.ip}:{port}"), "clients reach it")
            self.assertTrue(self.answer(self.host, f"localhost:{port}"), "so does the node")
            self.check(("shop", "stranger", "both", "web"), f"{self.host.ip}:{port}")

    def test_outside(self):
        """An internal network leads nowhere, whatever the mesh leads to its tasks."""
        for machine in (self.client, self.host):
            self.check(("shop", "stranger", "both", "web"), f"{machine.ip}:{PORT}")
            self.check(("safe", "front"), f"{machine.ip}:{PORT}", False)
        self.check(("safe", "front"), f"{self.host.ip}:8000", False)

    def test_neighbour_with_a_route(self):
        for service, network in (("shop", "app"), ("safe", "vault"), ("web", "ingress")):
            for address in (self.address(service, network), self.node_address(service)):
                self.client.run(["ip", "route", "replace", address, "via", self.host.ip])
                self.assertFalse(self.answer(self.client, address), service)
            self.assertTrue(self.answer(self.host, self.node_address(service)), "the node itself may")

    def echoes(self, service):
        """How many pings have come to its task."""
        lines = self.host.output("grep ^Icmp: /proc/net/snmp", **self.inside(service)).split("\n")
        return int(dict(zip(*(line.split() for line in lines)))["InEchos"])

    def test_forged_source(self):
        shop, till = self.address("shop", "app"), self.address("till", "app")
        ping = ["ping", "-n", "-q", "-c", 1, "-W", 1, "-I", till, shop]
        before = self.echoes("shop")
        self.host.run(ping, **self.inside("till"))
        self.assertEqual(self.echoes("shop"), before + 1)
        self.host.run(["ip", "address", "add", f"{till}/32", "dev", "eth0"], **self.inside("stranger"))
        self.host.run(ping, check=False, **self.inside("stranger"))
        self.host.run(["ip", "address", "delete", f"{till}/32", "dev", "eth0"], **self.inside("stranger"))
        self.assertEqual(self.echoes("shop"), before + 1, "another's address does not help")

    def test_replies_without_a_flow(self):
        """They would leave masqueraded, and the client's reset would end the task's socket."""
        task = f"/proc/{self.host.spaces.pid}/root{self.inside('web')['net']}"
        source, client = self.address("web", "ingress"), self.client.ip
        syn, ack, peer_port = 0x02, 0x10, 4444
        # Source port, flags, whether it gets out. The last one does, so all others have had their turn by then.
        cases = [(80, ack, False), (80, syn | ack, False), (81, ack, True), (80, syn, True)]

        def raw():
            return socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)

        def segment(port, number, flags, check=0):
            return struct.pack("!HHIIBBHHH", port, peer_port, number, 1, 5 << 4, flags, 1000, check, 0)

        with inside(task, raw) as sender, inside(self.client, raw) as receiver:
            sender.bind((source, 0))
            receiver.settimeout(30)
            pseudo = socket.inet_aton(source) + socket.inet_aton(client) + struct.pack("!HH", socket.IPPROTO_TCP, 20)
            for number, (port, flags, _) in enumerate(cases):
                check = ip_checksum(pseudo + segment(port, number, flags))
                sender.sendto(segment(port, number, flags, check), (client, 0))
            arrived = []
            while len(cases) - 1 not in arrived:
                port, number = struct.unpack_from("!HI", receiver.recv(2000), 22)
                arrived += [number] if port == peer_port else []
        self.assertEqual(arrived, [number for number, case in enumerate(cases) if case[2]])

    def test_no_way_by_ipv6(self):
        """Each link would have an address of its own there, behind which is all that listens on the node."""
        own = self.host.output("ip -6 -o address show eth0", **self.inside("safe")).split()[3].split("/")[0]
        heard = self.host.run(["ping", "-6", "-n", "-c", 3, "-i", 0.2, "-W", 1, "ff02::1%eth0"], check=False,
                              **self.inside("safe")).stdout
        self.assertEqual(set(re.findall("from ([0-9a-f:]+)", heard)), {own}, "nobody else is on its link")

    def test_what_happens_to_the_rules(self):
        shop, client = self.address("shop", "app"), f"{self.client.ip}:{PORT}"

        def stands():
            return self.ask("till", shop) and self.ask("till", client) and not self.ask("stranger", shop)
        self.assertTrue(stands())
        self.host.run(["nft", RELOAD])
        wait_for(stands, 30, "they are back after `systemctl restart nftables`")
        self.host.engine.kill()
        self.assertTrue(stands(), "they do not need the daemon")
        self.host.run("nft delete table ip fairlead")
        self.host.engine.start()
        wait_for(stands, 30, "a daemon that adopts tasks makes them")
        self.serve("guest", "--network", "app")
        wait_for(lambda: self.ask("till", self.address("guest", "app")), 30, "the new daemon's data plane has it")
        guest = self.node_address("guest")
        self.assertIn(guest, self.host.output("nft list table ip fairlead"))
        self.docker("service", "rm", "guest")
        wait_for(lambda: guest not in self.host.output("nft list table ip fairlead"), 30, "none is left of a task")


class StrangersTest(Networks):
    """A node with two cards forwards for its tasks' sake, unless it is a router on purpose.

        client1 ---- host1 ---- behind 172.31.0.2
    """
    init = ("--advertise-addr", "eth0")
    BEHIND = """set -e
        ip netns add behind
        ip link add eth1 type veth peer name eth0 netns behind
        ip address add 172.31.0.1/24 dev eth1; ip link set eth1 up
        ip -n behind address add 172.31.0.2/24 dev eth0; ip -n behind link set eth0 up
        ip -n behind route add default via 172.31.0.1
        echo 0 > /proc/sys/net/ipv4/ip_forward"""

    @classmethod
    def prepare(cls):
        cls.lab.host(1).run(cls.BEHIND)

    def passes(self):
        """Whether a ping from one side comes to the other; answers have a way of their own."""
        def echoes():
            lines = self.host.output("grep ^Icmp: /proc/net/snmp", net="/run/netns/behind").split("\n")
            return int(dict(zip(*(line.split() for line in lines)))["InEchos"])
        before = echoes()
        self.client.ping("172.31.0.2", timeout=1)
        return echoes() > before

    def test_router(self):
        host, forwards = self.host, "cat /proc/sys/net/ipv4/conf/eth0/forwarding"
        self.client.run(["ip", "route", "add", "172.31.0.0/24", "via", host.ip])
        self.serve("web", "-p", "8000:80")
        self.task("web")
        self.assertEqual(host.output(forwards), "1", "tasks need it")
        self.assertFalse(self.passes())
        self.assertTrue(self.ask("web", f"{self.client.ip}:{PORT}"))
        self.assertTrue(self.ask("web", f"172.31.0.1:{PORT}"))
        host.run("echo 1 > /proc/sys/net/ipv4/ip_forward")
        wait_for(self.passes, 30, "somebody wants a router")
        host.run(["nft", RELOAD])
        wait_for(lambda: self.ask("web", f"{self.client.ip}:{PORT}"), 30, "tasks' rules are back")
        self.assertTrue(self.passes(), "others' are left alone")
        host.run("echo 0 > /proc/sys/net/ipv4/ip_forward")
        wait_for(lambda: self.ask("web", f"{self.client.ip}:{PORT}"), 30, "tasks need it all the same")
        wait_for(lambda: not self.passes(), 30, "nobody else has it")
        self.docker("swarm", "leave", "--force")
        wait_for(lambda: "fairlead" not in host.output("nft list ruleset"), 30, "no rule is left")
        self.assertEqual(host.output(forwards), "0", "it is as it was")


if __name__ == "__main__":
    unittest.main()
