#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Overlay networks with --ipv6.

    host1 (manager)                       host2                  client1
      asker   "app"                         web   "app"            the outside, and the advertised router
      inmate  "inner", which is internal
      other   "apart"
"""
import hashlib
import ipaddress
import json
import os
import socket
import struct
import threading
import unittest

from support import inside, reasons
from swarm_support import Swarm, wait_for

from lab import debian, slots

INNER, WAIT_S = "2001:db8:77::/96", 20
SERVICES = {"asker": (1, "app"), "web": (2, "app"), "inmate": (1, "inner"), "other": (1, "apart")}
NGINX = ("sed 's/listen 80 /listen [::]:80; listen 80 /' /etc/nginx/nginx.conf > /tmp/nginx.conf; "
         "exec nginx -c /tmp/nginx.conf")
ROUTER_ADVERTISEMENT = struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, 1800, 0, 0)  # RFC 4861 section 4.2


class OverlayIpv6(Swarm):
    hosts, options = 2, {"ipv6": True}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        archive = debian.web(cls.lab.dir / "web.tar")
        for host in cls.lab.hosts:
            host.docker("load", "-i", archive)
        cls.lab.client.run("echo 1 > /proc/sys/net/ipv6/conf/eth0/forwarding")  # else its neighbour advertisements deny it
        wait_for(cls.advertise, WAIT_S, "host1 has a default route")
        for words in (("--ipv6", "app"), ("-o", "com.docker.network.enable_ipv6=true", "apart"),
                      ("--ipv6", "--internal", "--subnet", INNER, "inner")):
            cls.docker("network", "create", "-d", "overlay", *words)
        for name, (number, network) in SERVICES.items():
            cls.docker("service", "create", "-d", "--name", name, "--hostname", name, "--network", network,
                       "--constraint", f"node.hostname==host{number}", "web:1", "sh", "-c", NGINX)
        cls.tasks = {name: cls.serving(name) for name in SERVICES}
        for host, name in zip(cls.lab.hosts, ("web", "asker")):
            wait_for(lambda host=host, name=name: f"{name}.1." in host.fairlead("names"), 30, f"{host.name} has heard of {name}")

    @classmethod
    def advertise(cls):
        def send():
            with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as made:
                made.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
                made.sendto(ROUTER_ADVERTISEMENT, ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))
        inside(cls.lab.client, send)
        return cls.manager.output("ip -6 route show default")

    def tearDown(self):
        """The services stay for the next test."""

    def host(self, service):
        return self.lab.hosts[SERVICES[service][0] - 1]

    def container(self, service):
        return self.tasks[service]["Status"]["ContainerStatus"]["ContainerID"]

    def do(self, service, *words):
        return self.host(service).run(["docker", "exec", self.container(service), *words], check=False, timeout=60).stdout.strip()

    def subnet(self, network):
        return ipaddress.ip_network(self.manager.engine.get(f"/networks/{network}")["IPAM"]["Config"][-1]["Subnet"])

    def within(self, service, ipv4):
        return str(self.subnet(SERVICES[service][1])[int(ipaddress.ip_interface(ipv4).ip)])

    def address(self, service):
        return self.within(service, self.tasks[service]["NetworksAttachments"][0]["Addresses"][0])

    def vip(self, service):
        return self.within(service, self.manager.engine.get(f"/services/{service}")["Endpoint"]["VirtualIPs"][0]["Addr"])

    def open(self, where, kind=socket.SOCK_DGRAM, port=None):
        """A socket of a machine, or in a service's task. The socket hooks do not see this process."""
        if isinstance(where, str):
            where = f"/proc/{self.host(where).spaces.pid}/root/run/fairlead/netns/{self.tasks[where]['ID']}"
        made = self.enterContext(inside(where, lambda: socket.socket(socket.AF_INET6, kind)))
        made.settimeout(WAIT_S)
        if port:
            made.bind(("::", port))
        return made

    def test_inspect(self):
        shown, = json.loads(self.docker("network", "inspect", "app"))
        subnet, address = self.subnet("app"), self.address("asker")
        self.assertTrue(shown["EnableIPv6"])
        self.assertTrue(subnet.subnet_of(ipaddress.ip_network("fd00::/8")) and subnet.prefixlen == 64, subnet)
        self.assertEqual(shown["IPAM"]["Config"][1]["Gateway"], str(subnet[1]))
        self.assertEqual(shown["Containers"][self.container("asker")]["IPv6Address"], f"{address}/64")
        self.assertEqual(str(self.subnet("inner")), INNER)
        link = json.loads(self.docker("inspect", self.container("asker")))[0]["NetworkSettings"]["Networks"]["app"]
        self.assertEqual([link[key] for key in ("GlobalIPv6Address", "GlobalIPv6PrefixLen", "IPv6Gateway")],
                         [address, 64, str(subnet[1])])
        self.assertIn(f"{address}\tasker", self.do("asker", "cat", "/etc/hosts"))

    def test_refusals(self):
        for words, cure in ((("--subnet", "fd00:1::/64"), "needs --ipv6"),
                            (("--ipv6", "--subnet", "fd00:1::/112"), "use a /96"),
                            (("--ipv6", "--subnet", "fe80::/64"), "neither global nor unique local"),
                            (("--ipv6", "--subnet", "2001:db8:77::/48"), "overlaps"),
                            (("--ipv6", "--subnet", "fd00:1::/64", "--subnet", "fd00:2::/64"), "one IPv6 subnet"),
                            (("--ipv6", "--subnet", "fd00:1::/64", "--gateway", "fd00:1::9"), "always fd00:1::1"),
                            (("--ipv6", "--subnet", "fd00:1::/64", "--ip-range", "fd00:1::/80"), "give an IPv4 range"),
                            (("--ipv6", "-o", "com.docker.network.driver.mtu=1329"), "at least 1330")):
            said = self.manager.run(["docker", "network", "create", "-d", "overlay", *words, "bad"], check=False)
            self.assertIn(cure, said.stderr, words)

    def test_names(self):
        for transport in ("+notcp", "+tcp"):  # answered by BPF, and by the agent
            self.assertEqual(self.do("asker", "dig", "+short", transport, "web", "AAAA", "tasks.web", "AAAA").split(),
                             [self.vip("web"), self.address("web")])
        self.assertEqual(self.do("asker", "dig", "+short", "-x", self.address("web")), f"web.1.{self.tasks['web']['ID']}.")
        self.assertNotIn(":", self.do("asker", "getent", "ahosts", "web").split()[0], "IPv4 comes first")

    def test_empty_slots_drop_and_count(self):
        """As empty_slots_test.py. The stage of tunnelled IPv4, and the programs of IPv6 from a task and from the tunnel."""
        host, web = self.host("web"), self.tasks["web"]["NetworksAttachments"][0]["Addresses"][0].split("/")[0]
        for place, address in ((("stages", 2), f"::ffff:{web}"), (("fl_ipv6_tc", 8), self.address("web")),
                               (("fl_ipv6_tc", 9), self.address("web"))):
            asking = self.open("asker", socket.SOCK_STREAM)
            asking.connect((address, 80))
            before = reasons(host)["drop_internal"]
            with slots.emptied(host, place):
                asking.sendall(b"GET / HTTP/1.0\r\n\r\n")
                wait_for(lambda: reasons(host)["drop_internal"] > before, WAIT_S, f"{place} drops")
            self.assertEqual(asking.recv(12), b"HTTP/1.1 200")

    def test_tcp(self):
        led = reasons(self.manager).get("vip_led", 0)
        for name, address in (("tasks.web", self.address("web")), ("web", self.vip("web")), ("asker.app", self.vip("asker"))):
            said = self.do("asker", "curl", "-6sm20", "-w", "%{remote_ip}", f"http://{name}/").split()
            self.assertEqual([said[0], said[1], said[-1]], ["asker" if "asker" in name else "web", self.address("asker"), address])
        self.assertEqual(reasons(self.manager)["vip_led"], led + 2)
        self.assertIn("1 packets received", self.do("asker", "ping", "-c1", "-W20", self.vip("web")))

    def test_bulk_by_packet(self):
        listener, data = self.open("web", socket.SOCK_STREAM, 81), os.urandom(4 << 20)
        listener.listen()
        client = self.open("asker", socket.SOCK_STREAM)
        client.connect((self.vip("web"), 81))
        server = self.enterContext(listener.accept()[0])
        server.settimeout(WAIT_S)
        for sender, receiver in ((client, server), (server, client)):
            thread = threading.Thread(target=sender.sendall, args=(data,))
            thread.start()
            with receiver.makefile("rb") as stream:
                self.assertEqual(hashlib.sha256(stream.read(len(data))).digest(), hashlib.sha256(data).digest())
            thread.join()

    def test_udp_to_a_virtual_ip(self):
        for service in ("web", "asker"):
            server, client = self.open(service, port=82), self.open("asker")
            client.connect((self.vip(service), 82))
            for data in (b"small", os.urandom(4000)):
                client.send(data)
                got, sender = server.recvfrom(5000)
                server.sendto(got, sender)
                self.assertEqual(client.recv(5000), data)
            server.close()
            client.send(b"nobody")
            self.assertRaises(ConnectionRefusedError, client.recv, 100)

    def test_way_out(self):
        outside, task = self.open(self.lab.client, port=83), self.open("asker")
        task.sendto(b"out", (self.lab.client.ip6, 83))
        _, sender = outside.recvfrom(100)
        self.assertEqual(sender[0], self.manager.ip6)
        outside.sendto(b"back", sender)
        self.assertEqual(task.recv(100), b"back")
        self.assertRaisesRegex(OSError, "unreachable", self.open("inmate").sendto, b"out", (self.lab.client.ip6, 83))

    def test_isolation(self):
        self.assertRaises(PermissionError, self.open("asker", socket.SOCK_STREAM).connect, (self.address("other"), 80))
        tunnel, task = self.open(self.lab.client, port=4789), self.open("asker")
        task.sendto(b"a task's", (self.lab.client.ip6, 4789))
        self.open(self.manager).sendto(b"the node's", (self.lab.client.ip6, 4789))
        self.assertEqual(tunnel.recv(100), b"the node's")

    def test_the_subnet_has_no_way_out(self):
        """Not even without the data plane's program, as when a task has ended and its sockets still send."""
        outside, task = self.open(self.lab.client, port=85), self.open("other")
        unknown, beyond = str(self.subnet("apart")[77]), "2001:db8:78::1"  # both by the default route
        self.lab.client.run(f"ip address add {unknown} dev eth0 nodad; ip address add {beyond} dev eth0 nodad")
        self.addCleanup(self.lab.client.run, f"ip address delete {unknown}/128 dev eth0; ip address delete {beyond}/128 dev eth0")
        link = f"fl{self.tasks['other']['ID'][:12]}0"
        self.manager.run(f"tc filter delete dev {link} ingress")
        task.sendto(b"leaked", (unknown, 85))
        task.sendto(b"out", (beyond, 85))
        self.assertEqual(outside.recv(100), b"out")

    def test_the_node_stays_a_host(self):
        self.assertIn("proto ra", self.manager.output("ip -6 route show default"))
        self.manager.run("ip -6 route flush default")
        wait_for(self.advertise, WAIT_S, "host1 takes the next advertisement")
        beyond, client = self.lab.hosts[1], self.open(self.lab.client)
        receiver = self.open(beyond, port=84)
        self.lab.client.run(f"ping -c1 -W20 {self.manager.ip6}; ip route add {beyond.ip6} via {self.manager.ip6}")
        self.manager.run(f"ping -c1 -W20 {beyond.ip6}")
        client.sendto(b"routed", (beyond.ip6, 84))
        self.open(self.manager).sendto(b"direct", (beyond.ip6, 84))
        self.assertEqual(receiver.recv(100), b"direct")

    def test_flushed_rules_come_back(self):
        self.manager.run("nft delete table ip6 fairlead")
        wait_for(lambda: "strangers" in self.manager.output("nft list ruleset ip6"), WAIT_S, "the table is back")

    def test_without_the_rules_the_node_does_not_forward(self):
        """It comes last, because it detaches the data plane."""
        forwarding = "cat /proc/sys/net/ipv6/conf/all/forwarding"
        wait_for(lambda: self.manager.output(forwarding) == "1", WAIT_S, "tasks have a way out")
        self.manager.engine.stop()
        self.addCleanup(self.manager.engine.start)
        self.manager.fairlead("detach")
        self.assertEqual(self.manager.output(forwarding), "0")
        self.assertIn("proto ra", self.manager.output("ip -6 route show default"))


if __name__ == "__main__":
    unittest.main()
