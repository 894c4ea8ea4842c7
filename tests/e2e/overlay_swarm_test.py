#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Services that find and reach each other on overlay networks, wherever they run.

    host1 (manager)                    host2
      asker     "one"                    web      "one"
      stranger  "two"                    twin     "two"
                                         numbered "one", with a host name out of a template
"""
import contextlib
import json
import socket
import unittest

from overlays import PORT, forged, vxlan
from support import inside
from swarm_support import Swarm, wait_for

from lab import debian

SERVICES = {"asker": (1, "one"), "stranger": (1, "two"), "web": (2, "one"), "twin": (2, "two"),
            "numbered": (2, "one")}
# What another engine's containers have: a bridge's subnet that the machine masquerades.
OTHER_ENGINE = """set -e
ip netns add other
ip link add other0 type veth peer name eth0 netns other
ip address add 172.30.0.1/24 dev other0
ip link set other0 up
ip -n other address add 172.30.0.2/24 dev eth0
ip -n other link set eth0 up
ip -n other route add default via 172.30.0.1
echo 1 > /proc/sys/net/ipv4/ip_forward
nft 'add table ip other; add chain ip other post { type nat hook postrouting priority 100; };
     add rule ip other post ip saddr 172.30.0.0/24 masquerade'
"""
HOSTNAMES = {"numbered": "number-{{.Task.Slot}}"}


class Overlay(Swarm):
    hosts = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for host in cls.lab.hosts:
            host.docker("load", "-i", debian.web(cls.lab.dir / "web.tar"))
        for network in ("one", "two"):
            cls.docker("network", "create", "-d", "overlay", network)
        for name, (number, network) in SERVICES.items():
            cls.docker("service", "create", "-d", "--name", name, "--hostname", HOSTNAMES.get(name, name),
                       "--network", network, "--constraint", f"node.hostname==host{number}", "web:1")
        cls.tasks = {name: cls.serving(name) for name in SERVICES}
        for host in cls.lab.hosts:
            wait_for(lambda host=host: all(f"tasks.{name}" in host.fairlead("names") for name in SERVICES), 30,
                     f"{host.name} has heard of all")

    def tearDown(self):
        """The services stay for the next test."""

    def address(self, service):
        return self.tasks[service]["NetworksAttachments"][0]["Addresses"][0].split("/")[0]

    def do(self, service, *words):
        """What a command says in the service's container; "" if it fails."""
        host = self.lab.hosts[SERVICES[service][0] - 1]
        container = self.tasks[service]["Status"]["ContainerStatus"]["ContainerID"]
        return host.run(["docker", "exec", container, *words], check=False, timeout=30).stdout.strip()

    def fairlead(self, *words):
        """What `fairlead` shows on the first host."""
        return self.manager.fairlead(*words)

    def network(self, service):
        """The network namespace of a service's task, as this process sees it."""
        host = self.lab.hosts[SERVICES[service][0] - 1]
        return f"/proc/{host.spaces.pid}/root/run/fairlead/netns/{self.tasks[service]['ID']}"

    def ask(self, service, to):
        """Who answers: the host name of a task."""
        return self.do(service, "curl", "-s", "-m", "10", f"http://{to}/").partition(" ")[0]


class ReachTest(Overlay):
    def test_by_address(self):
        self.assertEqual(self.ask("asker", self.address("web")), "web")
        self.assertEqual(self.ask("web", self.address("asker")), "asker")
        self.assertEqual(self.ask("stranger", self.address("twin")), "twin")

    def test_virtual_ip(self):
        for service, network in (("web", "one"), ("twin", "two")):
            vip = self.manager.engine.get(f"/services/{service}")["Endpoint"]["VirtualIPs"][0]["Addr"].split("/")[0]
            self.assertEqual(self.ask("asker" if network == "one" else "stranger", vip), service)
            self.assertEqual(self.ask(service, vip), service, "its own")
            self.assertIn("1 packets received", self.do(service, "ping", "-c1", "-W5", vip))

    def test_by_name(self):
        for name in ("web", "WEB", "tasks.web", f"web.1.{self.tasks['web']['ID']}", "web.one", "Web.ONE",
                     "tasks.web.one"):
            self.assertEqual(self.ask("asker", name), "web", name)
        self.assertEqual(self.ask("asker", "number-1"), "number-1", "as its node made it of the template")
        self.assertEqual(self.ask("stranger", "twin"), "twin")
        for name in ("web", "web.one", "web.two", "number-1"):
            self.assertEqual(self.ask("stranger", name), "", name)

    def test_subnet_of_tasks_without_network(self):
        """These have addresses of 172.17.0.0/16, too; the node reaches them there, and an overlay network's task is not in its way."""
        self.docker("network", "create", "-d", "overlay", "--subnet", "172.17.0.0/16", "same")
        for name, words in (("alone", ()), ("same", ("--network", "same", "--endpoint-mode", "dnsrr"))):
            self.docker("service", "create", "-d", "--name", name, "--hostname", name, *words,
                        "--constraint", "node.hostname==host1", "web:1")
            self.addCleanup(self.docker, "service", "rm", name)
        addresses = {}
        for name in ("alone", "same"):
            task = wait_for(lambda name=name: self.manager.engine.tasks(name), 60, f"{name} runs")[0]
            said = self.manager.run("ip -4 -o address show dev eth0", net=f"/run/fairlead/netns/{task['ID']}").stdout
            addresses[name] = said.split()[3].split("/")[0]
            self.assertTrue(addresses[name].startswith("172.17."), said)
        said = self.manager.run(["curl", "-s", "-m10", "--retry", "5", "--retry-connrefused", f"http://{addresses['alone']}/"])
        self.assertEqual(said.stdout.partition(" ")[0], "alone")
        self.assertEqual(self.manager.output(f"ip route show {addresses['same']}"), "")

    def test_names_shown(self):
        """`fairlead names` lists what the name server answers."""
        said = {one["name"]: one for one in json.loads(self.fairlead("names", "asker", "--json"))}
        self.assertEqual({one["network"] for one in said.values()}, {"one"})
        self.assertTrue(said["web"]["virtual_ip"])
        self.assertEqual(said["tasks.web"]["addresses"], [self.address("web")])
        self.assertIn("number-1", said)
        for name, one in said.items():
            self.assertEqual(self.do("asker", "dig", "+short", name).split(), one["addresses"], name)
        every = {one["name"] for one in json.loads(self.fairlead("names", "--json"))}
        self.assertLessEqual({*said, "twin", "stranger"}, every)
        self.assertIn("(virtual IP)", self.fairlead("names", self.tasks["asker"]["ID"][:8]))

    def trace(self, service, to, *words):
        return json.loads(self.fairlead("trace", "--from", service, "--dst", to, "--json", *words))

    def test_trace(self):
        """`fairlead trace` says of a task's connection what becomes of it."""
        host2 = self.lab.hosts[1]
        for name in ("web", "web.one"):
            said = self.trace("asker", f"{name}:80")
            self.assertEqual(said["name"], {"name": name, "overlay": True,
                                            "addresses": [said["virtual_ip"]["address"]]})
            self.assertEqual((said["virtual_ip"]["network"], said["virtual_ip"]["tasks"]), ("one", 1))
            self.assertEqual(said["peer"], {"address": self.address("web"), "port": 80,
                                            "task": f"web.1.{self.tasks['web']['ID'].lower()}"})
            self.assertEqual((said["reason"], said["tunnel"]["vtep"], said["tunnel"]["node"]),
                             ("overlay_remote", host2.ip, host2.name))
        self.assertEqual(self.trace("asker", "asker:80")["reason"], "overlay_local")
        self.assertEqual(self.trace("stranger", "web:80")["verdict"], "unresolved")
        nobody = self.trace("stranger", f"{self.address('web')}:80")
        self.assertEqual((nobody["reason"], nobody["tunnel"]), ("overlay_out", None))
        self.assertIn("host2", self.fairlead("trace", "--from", "asker", "--dst", "tasks.web:80", "--udp"))


class IsolationTest(Overlay):
    """Nobody gets from one network to another, nor from outside to any."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.manager.run(OTHER_ENGINE)
        cls.other = f"/proc/{cls.manager.spaces.pid}/root/run/netns/other"
        cls.vni = json.loads(cls.manager.fairlead("names", "asker", "--json"))[0]["vni"]

    def test_by_address(self):
        for service, other in (("stranger", "web"), ("stranger", "asker"), ("twin", "web"), ("asker", "twin")):
            self.assertEqual(self.ask(service, self.address(other)), "", f"{service} -> {other}")
            vip = self.manager.engine.get(f"/services/{other}")["Endpoint"]["VirtualIPs"][0]["Addr"].split("/")[0]
            self.assertEqual(self.ask(service, vip), "", f"{service} -> {other}'s virtual IP")

    def test_by_name(self):
        for service, other in (("stranger", "web"), ("twin", "asker"), ("asker", "twin")):
            for name in (other, f"tasks.{other}", f"{other}.{SERVICES[other][1]}",
                         f"{other}.1.{self.tasks[other]['ID']}"):
                self.assertEqual(self.do(service, "getent", "hosts", name), "", f"{service} asks for {name}")

    def test_from_outside(self):
        """By a route to the network through a node."""
        for machine in (self.lab.client, self.manager):
            for service in ("web", "asker"):
                host = self.lab.hosts[SERVICES[service][0] - 1]
                if machine is not host:
                    machine.run(["ip", "route", "replace", self.address(service), "via", host.ip])
                    self.addCleanup(machine.run, ["ip", "route", "delete", self.address(service)])
                    said = machine.run(["curl", "-s", "-m3", f"http://{self.address(service)}/"], check=False)
                    self.assertEqual(said.stdout, "", f"{machine.name} -> {service}")

    @contextlib.contextmanager
    def nothing_but_truth(self, service):
        """What others send to the task meanwhile does not arrive: a datagram of its network's would come after it."""
        with inside(self.network(service), lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as hears, \
                inside(self.network("asker"), lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as speaks:
            hears.bind((self.address(service), PORT))
            hears.settimeout(10)
            yield
            speaks.sendto(b"true", hears.getsockname())
            self.assertEqual(hears.recv(100), b"true")

    def test_forged_tunnel(self):
        """VXLAN with the network's own VNI: from a task of another network, from a machine outside, and from a
        container of another engine, whose packets leave with its node's address."""
        node = self.lab.hosts[1]
        packet = vxlan(self.vni, self.address("asker"), self.address("web"))
        for name, where in (("task", self.network("stranger")), ("client", self.lab.client), ("container", self.other)):
            with self.subTest(name), self.nothing_but_truth("web"), \
                    inside(where, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as speaks:
                for _ in range(3):
                    speaks.sendto(packet, (node.ip, 4789))

    def test_forged_source(self):
        """The same from a container that says it is a node, to its own machine and to another."""
        node = self.lab.hosts[1]
        for to, asker, asked in ((self.manager, "web", "asker"), (node, "asker", "web")):
            packet = vxlan(self.vni, self.address(asker), self.address(asked))
            with self.subTest(to.name), self.nothing_but_truth(asked), \
                    inside(self.other, lambda: socket.socket(socket.AF_INET, socket.SOCK_RAW,
                                                             socket.IPPROTO_RAW)) as raw:
                raw.sendto(forged(node.ip, to.ip, 4789, packet), (to.ip, 0))

    def test_others_tunnels_pass(self):
        """Another engine's containers speak VXLAN to machines that are no nodes."""
        with inside(self.lab.client, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as hears, \
                inside(self.other, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as speaks:
            hears.bind((self.lab.client.ip, 4789))
            hears.settimeout(10)
            speaks.sendto(b"VXLAN", hears.getsockname())
            data, sender = hears.recvfrom(100)
            self.assertEqual((data, sender[0]), (b"VXLAN", self.manager.ip))


if __name__ == "__main__":
    unittest.main()
