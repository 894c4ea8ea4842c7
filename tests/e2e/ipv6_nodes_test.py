#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Nodes that have only IPv6 between them, as a static pair and as a cluster.

    client1 ---+--- host1: gets an IPv4 address for clients, which no other node can reach
               +--- host2
               `--- host3 (cluster only)
"""
import socket
import unittest

from support import ECHO, WEB, Http, ask_udp, checksum_errors, make_socket, reasons, start_lab, wait_for, wait_peers_answer
from lab import image
from lab.machine import CommandError

FRONT = "192.0.2.10"
SAME_ALIAS = "2001:db8::3e:cdc0"  # as host2's address
DIRECT = 7008
MIB = 100


def remove_ipv4(lab):
    for host in lab.hosts:
        host.run(f"ip -4 address flush dev {host.uplink}")


def add_front(lab):
    entry = lab.host(1)
    entry.run(f"ip address add {FRONT}/32 dev {entry.uplink}; ip route add {lab.client.ip} dev {entry.uplink}")
    lab.client.run(f"ip route add {FRONT} dev eth0")


class StaticPairTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=2, ipv6=True)
        cls.client, cls.entry, cls.backend = lab.client, lab.host(1), lab.host(2)
        cls.web, cls.echo = cls.backend.task("web2"), cls.backend.task("echo2", "udpecho")
        cls.digest = lab.blob("file", 2)
        remove_ipv4(lab)
        add_front(lab)
        cls.mesh = cls.mesh_of([cls.web])
        lab.start_daemons(cls.mesh)
        wait_peers_answer(lab)

    @classmethod
    def mesh_of(cls, webs):
        lab = cls.lab
        mesh = lab.mesh([lab.service("web", WEB, 80, webs), lab.service("echo", ECHO, 80, [cls.echo], "udp"),
                         lab.service("direct", DIRECT, 80, [cls.web], **{"return": "dsr"})], families=["ipv4", "ipv6"])
        mesh["nodes"] = [{"name": cls.entry.name, "vtep": cls.entry.ip6, "addresses": [cls.entry.ip6, FRONT]},
                         {"name": cls.backend.name, "vtep": cls.backend.ip6}]
        return mesh

    def test_clients_of_both_families(self):
        for address, client in ((FRONT, self.client.ip), (self.entry.ip6, self.client.ip6)):
            with self.subTest(address), Http(self.client, address) as http:
                self.assertEqual(http.whoami()[1].rsplit(":", 1)[0], client)
                self.assertEqual(http.digest("/file"), self.digest)
                http.put("/upload/file", self.lab.static / "file")
                self.assertEqual(ask_udp(self.client, address, "x" * 1000)[0][2], "x" * 1000)
        self.assertFalse(checksum_errors(self.lab))

    def test_the_nodes_own_sockets(self):
        for port in (WEB, DIRECT):
            self.assertIn("web2", self.entry.curl(f"http://127.0.0.1:{port}/whoami"))
        self.assertEqual(ask_udp(self.entry, "127.0.0.1")[0][0], "echo2")

    def test_a_search_finds_a_moved_connection(self):
        """With full-size segments, and across a restart of the daemon."""
        self.addCleanup(self.lab.reload, self.mesh)
        with Http(self.client, FRONT) as http4, Http(self.client, self.entry.ip6) as http6:
            self.assertEqual([http.whoami()[0] for http in (http4, http6)], ["web2", "web2"])
            self.entry.kill_daemon()
            http4.whoami()
            self.entry.start_daemon(self.mesh)
            self.lab.reload(self.mesh_of([self.entry.task("web1"), self.web.backend(state="drain")]))
            for http in (http4, http6):
                with self.lab.capture(self.lab.switch, "ip6 and udp port 4789 and ip6[62] & 1 = 1", self.backend.name) as searches:
                    http.put("/upload/file", self.lab.static / "file")
                    self.assertEqual(http.whoami()[0], "web2")
                self.assertGreater(searches.count(), 0)

    def test_strangers_are_not_heard(self):
        frame = bytes.fromhex("08000000 00100000 020000000001 020000000002 0800 4500001400000000 40fd0000") + bytes(8)
        before = reasons(self.backend).get("drop_unknown_node", 0)
        with make_socket(self.client, socket.SOCK_DGRAM, address="::") as stranger:
            stranger.sendto(frame, (self.backend.ip6, 4789))
        wait_for(lambda: reasons(self.backend).get("drop_unknown_node", 0) > before, 10, "the frame is dropped")

    def test_a_narrow_route_lowers_the_path_mtu(self):
        route = f"{self.backend.ip6} dev {self.entry.uplink}"
        self.entry.run(f"ip route add {route} mtu 1400")
        self.addCleanup(self.entry.run, f"ip route delete {route}")
        self.addCleanup(self.client.run, "ip -6 route flush cache")
        with make_socket(self.client, socket.SOCK_DGRAM, address="::") as asking:
            def is_told():
                asking.sendto(bytes(1350), (self.entry.ip6, ECHO))
                return "mtu 1330" in self.client.output(f"ip route get {self.entry.ip6}")
            wait_for(is_told, 10, "the client learns the path's MTU")
        with Http(self.client, self.entry.ip6) as http:
            http.put("/upload/file", self.lab.static / "file")


class ClusterTest(unittest.TestCase):
    def test_three_managers(self):
        lab = start_lab(type(self), hosts=3, ipv6=True)
        first, second, third = lab.hosts
        remove_ipv4(lab)
        archive = image.nginx(lab.dir / "nginx.tar", lab.tools / "rootfs")
        for host in lab.hosts:
            host.engine.start()
            host.docker("load", "-i", archive)
        self.assertIn(f" [{second.ip6}]:2377", second.docker("swarm", "init"))
        token = second.engine.get("/swarm")["JoinTokens"]["Manager"]
        third.docker("swarm", "join", "--token", token, f"[{second.ip6}]:2377")
        add_front(lab)
        first.run(f"ip address add {SAME_ALIAS} dev {first.uplink} nodad preferred_lft 0")
        for address, refusal in ((FRONT, "the swarm's data path is IPv6; join with"), (SAME_ALIAS, "has the same 32-bit alias")):
            with self.assertRaisesRegex(CommandError, refusal):
                first.docker("swarm", "join", "--token", token, "--data-path-addr", address, f"[{second.ip6}]:2377")
        first.docker("swarm", "join", "--token", token, "--advertise-addr", first.ip6, f"[{second.ip6}]")
        self.assertEqual({node["Status"]["Addr"] for node in first.engine.get("/nodes")}, {host.ip6 for host in lab.hosts})
        with self.assertRaisesRegex(CommandError, "needs an IPv4 data path"):
            first.docker("network", "create", "-d", "overlay", "--opt", "encrypted", "secret")

        digest = lab.blob("large", MIB)
        first.docker("network", "create", "-d", "overlay", "inner")
        for name, host, flags in (("web", third, ["-p", f"{WEB}:80", "--label", "fairlead.lb.families=ipv4,ipv6"]), ("asker", first, [])):
            first.docker("service", "create", "-d", "--name", name, "--hostname", name, "--network", "inner", *flags,
                         "--mount", f"type=bind,source={lab.static}/large,target=/data/file,readonly",
                         "--constraint", f"node.hostname=={host.name}", "nginx")
        asker = wait_for(lambda: first.engine.tasks("asker"), 60, "the asker runs")[0]
        web = wait_for(lambda: first.engine.tasks("web"), 60, "the server runs")[0]
        inside = f"/run/fairlead/netns/{asker['ID']}"
        address = next(link["Addresses"][0].split("/")[0] for link in web["NetworksAttachments"]
                       if link["Network"]["Spec"]["Name"] == "inner")
        self.assertIn("mtu 1430", first.output("ip link show eth0", net=inside))
        for where, net, target in ((lab.client, None, f"{FRONT}:{WEB}"), (lab.client, None, f"[{first.ip6}]:{WEB}"),
                                   (second, None, f"127.0.0.1:{WEB}"), (first, inside, f"{FRONT}:{WEB}"), (first, inside, address)):
            wait_for(lambda: "web" in where.run(["curl", "-sm1", f"http://{target}/"], check=False, net=net).stdout,
                     30, f"{where.name} reaches {target}")

        lab.power_off(second)
        with Http(lab.client, first.ip6) as http:
            self.assertEqual(http.digest("/file"), digest)

        def states():
            status, nodes = first.engine.ask("GET", "/nodes")
            return status == 200 and {node["Description"]["Hostname"]: node["ManagerStatus"].get("Leader") for node in nodes}
        wait_for(lambda: (leads := states()) and (leads[first.name] or leads[third.name]), 30, "another manager leads")
        first.docker("service", "update", "-d", "--publish-add", f"{DIRECT}:80", "web")
        wait_for(lambda: "web" in lab.client.curl(f"http://{FRONT}:{DIRECT}/", check=False), 60, "the new leader's port answers")


if __name__ == "__main__":
    unittest.main()
