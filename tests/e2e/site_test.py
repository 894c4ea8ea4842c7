#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A cluster whose subnets are the site's too. The client takes the very addresses of tasks, and all nodes filter by reverse path.

    client1 ---- router ---- host1   web   "app" 10.0.1.0/24, -p 8000:80 -p 8001:81 -p 8053:53/udp
                        |            peer  "app"
                        |            safe  "vault", internal
                        `--- host2
"""
import socket
import unittest

from support import make_socket
from swarm_support import Swarm, wait_for

UDP = socket.SOCK_DGRAM
ON_HOST1 = ("--constraint", "node.hostname==host1")
SERVICES = {"web": ("--network", "app", "-p", "8000:80", "-p", "8001:81", "-p", "8053:53/udp", "--health-cmd", "true",
                    "--health-interval", "100ms"),
            "peer": ("--network", "app"), "safe": ("--network", "vault")}
NEIGHBOUR = "10.0.1.77"  # in the overlay network's subnet, and no task's
ASK = """import socket, sys
asker, to = socket.socket(type=socket.SOCK_DGRAM), (sys.argv[1], 8053)
asker.sendto(b"question", to)
asker.settimeout(20)
assert asker.recvfrom(100) == (b"answer", to)"""


class SiteTest(Swarm):
    hosts, options = 2, {"routed": True}

    @classmethod
    def prepare(cls):
        for host in cls.lab.hosts:
            host.run("echo 1 | tee /proc/sys/net/ipv4/conf/all/rp_filter /proc/sys/net/ipv4/conf/default/rp_filter")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.host, cls.client = cls.manager, cls.lab.client
        cls.docker("network", "create", "-d", "overlay", "--subnet", "10.0.1.0/24", "app")
        cls.docker("network", "create", "-d", "overlay", "--internal", "vault")
        for name, words in SERVICES.items():
            cls.docker("service", "create", "-d", "--name", name, *ON_HOST1, *words, "nginx")
        cls.tasks = {name: cls.serving(name) for name in SERVICES}
        cls.ingress, cls.own = cls.addresses("web")
        cls.shared = (NEIGHBOUR, cls.ingress, cls.own, *cls.addresses("peer"))
        cls.host.run("echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter", net=cls.path("web"))
        cls.client.ip_batch(*(f"address add {address}/32 dev lo" for address in cls.shared))
        cls.lab.router.ip_batch(*(f"route add {address} via {cls.client.ip}" for address in cls.shared))
        for host in cls.lab.hosts:
            wait_for(lambda host=host: cls.client.run(f"curl -sm1 {host.ip}:8000", check=False).stdout, 30, "it answers")

    def tearDown(self):
        """The services stay for the next test."""

    @classmethod
    def addresses(cls, service):
        return [one["Addresses"][0].split("/")[0] for one in cls.tasks[service]["NetworksAttachments"]]

    @classmethod
    def path(cls, service):
        return f"/run/fairlead/netns/{cls.tasks[service]['ID']}"

    def network(self, service):
        return f"/proc/{self.host.spaces.pid}/root{self.path(service)}"

    def socket(self, where, kind=socket.SOCK_STREAM, **words):
        made = self.enterContext(make_socket(where, kind, **words))
        made.settimeout(5)
        return made

    def listener(self, where, **words):
        made = self.socket(where, **words)
        made.listen(512)
        return made

    def talk(self, one, other):
        for sender, receiver in ((one, other), (other, one)):
            sender.send(b"hello")
            self.assertEqual(receiver.recv(10), b"hello")

    def pair(self, listener, asker, to):
        """Both ends of a connection that works."""
        asker.connect(to)
        accepted = self.enterContext(listener.accept()[0])
        accepted.settimeout(5)
        self.talk(asker, accepted)
        return asker, accepted

    def reach(self, where, machine, address):
        listener = self.listener(machine)
        return self.pair(listener, self.socket(where), (address, listener.getsockname()[1]))

    def test_clients_in_the_clusters_subnets(self):
        for address in self.shared:
            for host in self.lab.hosts:
                with self.subTest(client=address, node=host.name):
                    self.assertIn(address, self.client.output(f"curl -sm5 --interface {address} {host.ip}:8000").split())

    def test_udp_clients_in_the_clusters_subnets(self):
        """The server lets the route choose its source."""
        server = self.socket(self.network("web"), UDP, port=53)
        for address in (NEIGHBOUR, self.ingress):
            for host in self.lab.hosts:
                with self.subTest(client=address, node=host.name):
                    asker = self.socket(self.client, UDP, address=address)
                    asker.connect((host.ip, 8053))
                    asker.send(b"question")
                    server.sendto(b"answer", server.recvfrom(100)[1])
                    self.assertEqual(asker.recv(100), b"answer")

    def test_packets_without_a_redirected_socket_reach_the_own_nodes_ports(self):
        """The hooks leave this process's sockets alone, so their packets are like those that a task forwards."""
        self.docker("service", "create", "-d", "--name", "far", "--constraint", "node.hostname==host2", "-p", "8002:80", "nginx")
        self.addCleanup(self.docker, "service", "rm", "far")
        wait_for(lambda: self.client.run(f"curl -sm1 {self.host.ip}:8002", check=False).stdout, 30, "far answers")
        server = self.socket(self.network("web"), UDP, port=53)
        for service in ("peer", "web"):
            for port in (8000, 8002):
                stream = self.socket(self.network(service))
                stream.connect((self.host.ip, port))
                stream.sendall(b"GET / HTTP/1.0\r\nFiller: " + b"x" * 4000 + b"\r\n\r\n")
                self.assertIn(b" 200 ", stream.recv(100))
            asker = self.socket(self.network(service), UDP)
            asker.connect((self.host.ip, 8053))
            asker.send(b"x" * 3000)
            server.sendto(*server.recvfrom(4000))
            self.assertEqual(asker.recv(4000), b"x" * 3000)
            self.assertRaises(ConnectionRefusedError, self.socket(self.network(service)).connect, (self.host.ip, 8053))
            asker.connect((self.host.ip, 8000))
            asker.send(b"to a closed port")
            self.assertRaises(ConnectionRefusedError, asker.recv, 100)
        self.assertRaises(OSError, self.socket(self.network("safe")).connect, (self.host.ip, 8000))

    def test_node_reaches_the_site(self):
        for address in self.shared:
            with self.subTest(address):
                self.reach(self.host, self.client, address)

    def test_task_with_its_nodes_address(self):
        self.host.run(f"ip address add {self.ingress}/32 dev lo")
        self.addCleanup(self.host.run, f"ip address del {self.ingress}/32 dev lo")
        self.assertTrue(self.host.output("curl -sm5 localhost:8000"))
        self.reach(self.network("web"), self.client, self.client.ip)

    def test_task_reaches_itself(self):
        for address in (self.ingress, self.own):
            self.reach(self.network("web"), self.network("web"), address)
        for service in ("web", "peer"):
            self.assertTrue(self.host.output(f"curl -sm5 {self.host.ip}:8000", net=self.path(service)))

    def test_fragments_and_errors_on_the_way_out(self):
        server, asker = self.socket(self.client, UDP), self.socket(self.network("peer"), UDP)
        asker.connect((self.client.ip, server.getsockname()[1]))
        asker.send(b"x" * 4000)
        server.sendto(*server.recvfrom(5000))
        self.assertEqual(asker.recv(5000), b"x" * 4000)
        server.close()
        asker.send(b"anybody?")
        self.assertRaises(ConnectionRefusedError, asker.recv, 100)

    def gateway(self, **where):
        return self.host.output("ip route show default", **where).split()[2]

    def test_gateway_is_the_node(self):
        for service in ("web", "peer"):
            with self.subTest(service):
                gateway = self.gateway(net=self.path(service))
                self.reach(self.network(service), self.host, gateway)
                server, asker = self.socket(self.host, UDP), self.socket(self.network(service), UDP)
                asker.connect((gateway, server.getsockname()[1]))
                asker.send(b"question")
                server.sendto(b"answer", server.recvfrom(100)[1])
                self.assertEqual(asker.recv(100), b"answer")
                wait_for(lambda: self.host.run(f"curl -sm5 {gateway}:8000", net=self.path(service), check=False).stdout, 10,
                         "published ports answer there")
        with self.assertRaises(OSError):
            self.reach(self.network("safe"), self.host, self.gateway(net=self.path("safe")))

    def test_published_udp_port_at_the_gateway(self):
        """The asker shares an overlay network with the server, and its socket is not connected."""
        server, gateway = self.socket(self.network("web"), UDP, port=53), self.gateway(net=self.path("peer"))
        wait_for(lambda: self.host.run(f"curl -sm5 {gateway}:8000", net=self.path("peer"), check=False).stdout, 10, "it is known")
        asker = self.host.popen(["python3", "-Sc", ASK, gateway], net=self.path("peer"))
        server.settimeout(20)
        server.sendto(b"answer", server.recvfrom(100)[1])
        self.assertEqual(asker.wait(20), 0)

    def test_docker_run(self):
        self.docker("run", "-d", "--name", "solo", "nginx")
        self.addCleanup(self.docker, "rm", "-f", "solo")
        pid, address = self.docker("inspect", "-f", "{{.State.Pid}} {{.NetworkSettings.IPAddress}}", "solo").split()
        path = f"/proc/{pid}/ns/net"
        self.assertEqual([line.strip() for line in self.host.output("ip route", net=path).splitlines()],
                         ["default via 172.17.0.1 dev eth0", f"172.17.0.0/16 dev eth0 proto kernel scope link src {address}"])
        self.assertIn(f"inet {address}/16 brd 172.17.255.255 scope global eth0", self.host.output("ip address", net=path))
        self.host.run("ping -c1 -W5 172.17.0.1", net=path)
        self.host.run(f"ping -c1 -W5 {address}")

    def test_link_of_version_0_1_0(self):
        """It had no programs, and the node had a route to the task's own address."""
        link, (address,) = f"fl{self.tasks['safe']['ID'][:12]}0", self.addresses("safe")
        local = self.host.output(f"ip route show dev {link}").split()[0]
        self.host.engine.kill()
        self.host.run(f"set -e; tc filter del dev {link} ingress pref 250; tc filter del dev {link} egress pref 250\n"
                      f"ip route del {local}; ip route add {address} dev {link}")
        self.host.engine.start()
        wait_for(lambda: self.host.run(f"curl -sm1 {local}", check=False).stdout, 30, "the link translates")
        self.assertEqual(self.host.output(f"ip route show {address}"), "")

    def test_server_at_its_host_name(self):
        listener = self.listener(self.network("web"), address=self.own, port=81)
        for host in self.lab.hosts:
            self.pair(listener, self.socket(self.client), (host.ip, 8001))
        self.host.run("python3 -Sc 'import socket; socket.create_connection((\"127.0.0.1\", 8001), 5)'")

    def test_source_ports_that_are_published(self):
        """By connections of a task and of the node that were open before, and by a task's new ones."""
        listener, server = self.listener(self.client), self.socket(self.client, UDP)
        to, peer = (self.client.ip, listener.getsockname()[1]), self.network("peer")
        before = [self.pair(listener, self.socket(where, port=port), to) for where, port in ((peer, 50001), (self.host, 50002))]
        asker = self.socket(peer, UDP, port=50003)
        asker.connect((self.client.ip, server.getsockname()[1]))
        asker.send(b"first")
        server.connect(server.recvfrom(100)[1])
        self.assertEqual([end.getpeername()[1] for end in (before[0][1], before[1][1], server)], [50001, 50002, 50003])

        self.docker("service", "create", "-d", "--name", "media", "-p", "50000-50009:80-89", "-p", "50003:53/udp", "-p", "2100:90",
                    "--health-cmd", "true", "--health-interval", "100ms", *ON_HOST1, "nginx")
        self.addCleanup(self.docker, "service", "rm", "media")
        wait_for(lambda: "50000-50009" in self.host.output("cat /proc/sys/net/ipv4/ip_local_reserved_ports") and
                 "2100" in self.host.output("nft list table ip fairlead"), 30, "the ports are published")
        for ends in (*before, (asker, server)):
            self.talk(*ends)
        for port in (50004, 2100):
            self.pair(listener, self.socket(peer, port=port), to)


if __name__ == "__main__":
    unittest.main()
