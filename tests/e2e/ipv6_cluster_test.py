#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
IPv6 clients at a cluster's published ports, with the real docker.

    client1 --- router ---+--- host1: the manager, and containers of `docker run`
                          `--- host2: the services' tasks
"""
import errno
import ipaddress
import sys
import unittest

from support import Http, ask_udp, connect, start_lab, wait_for
from lab import image
from lab.machine import endpoint, twin
from lab.meshes import PSEUDO, found_cluster

WAIT_S = 60
BOTH = "fairlead.lb.families=ipv4,ipv6"
PEER = "import socket, sys; print(*socket.create_connection(sys.argv[1:], 20).getpeername()[:2])"
IMAGES = {"both": ("80", "[::]:80"), "six": ("[::]:80",)}


class Ipv6ClusterTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=2, routed=True, ipv6=True)
        cls.client, (cls.manager, cls.worker) = lab.client, lab.hosts
        found_cluster(lab, managers=1)
        for name, listen in IMAGES.items():
            archive = image.nginx(lab.dir / f"{name}.tar", lab.tools / "rootfs", [f"{name}:latest"], listen=listen)
            for host in lab.hosts:
                host.docker("load", "-i", archive)

    def create(self, name, port, *flags, command=("both",)):
        self.addCleanup(self.manager.docker, "service", "rm", name)
        self.manager.docker("service", "create", "-d", "--name", name, "-p", port, "--stop-grace-period=1s",
                            f"--constraint=node.hostname=={self.worker.name}", *flags, *command)

    def update(self, name, *flags):
        self.manager.docker("service", "update", "-d", *flags, name)

    def run_container(self, name, *flags):
        self.addCleanup(self.manager.docker, "rm", "-f", name)
        self.manager.docker("run", "-d", "--name", name, *flags, "both")

    def ask(self, address, port, where=None):
        """nginx's words: its host name, the client's address and its version. Empty without an answer."""
        return (where or self.client).curl(f"http://{endpoint(address, port)}/", check=False, timeout=2).split()

    def seen_as(self, address, port):
        return wait_for(lambda: self.ask(address, port), WAIT_S, f"{endpoint(address, port)} answers")[1]

    def assert_closed(self, address, port):
        def refused():
            try:
                connect(self.client, address, port).close()
            except OSError as error:
                return error.errno == errno.ECONNREFUSED
            return False
        wait_for(refused, WAIT_S, f"{endpoint(address, port)} refuses")

    def task_network(self, name):
        return f"/run/fairlead/netns/{wait_for(lambda: self.manager.engine.tasks(name), WAIT_S, 'a task runs')[0]['ID']}"

    def test_label_opens_and_closes_a_running_service(self):
        self.create("web", "8001:80")
        self.assertEqual(self.seen_as(self.manager.ip, 8001), self.client.ip)
        self.assert_closed(self.manager.ip6, 8001)
        network = self.task_network("web")
        self.assertEqual(self.worker.output("ip -6 -o address show scope global", net=network), "")
        old = self.enterContext(Http(self.client, self.manager.ip, 8001))
        answer = old.get("/")

        self.update("web", "--label-add", BOTH)
        for host in self.lab.hosts:
            self.assertEqual(self.seen_as(host.ip6, 8001), self.client.ip6)
        self.assertEqual(old.get("/"), answer)
        for host, options in ((self.manager, {}), (self.worker, {}), (self.worker, {"net": network})):
            self.assertEqual(host.output([sys.executable, "-Sc", PEER, host.ip6, 8001], **options), f"{host.ip6} 8001")
        outgoing = self.worker.run(["curl", "-v", "--noproxy", "*", "-m", 5, f"http://[{self.client.ip6}]/"], check=False, net=network)
        self.assertIn("Network is unreachable", outgoing.stderr)

        new = twin("192.0.2.77")
        self.manager.run(f"ip address add {new}/128 dev lo")
        self.lab.router.run(f"ip -6 route add {new} via {self.manager.ip6}")
        self.assertEqual(self.seen_as(new, 8001), self.client.ip6)

        with Http(self.client, self.manager.ip6, 8001) as six:
            before = six.get("/")
            self.worker.engine.stop()
            self.worker.engine.start()
            self.manager.run(f"ip address add {twin('192.0.2.78')}/128 dev lo")
            self.lab.router.run(f"ip -6 route add {twin('192.0.2.78')} via {self.manager.ip6}")
            self.assertEqual(self.seen_as(twin("192.0.2.78"), 8001), self.client.ip6, "the new daemon has applied a mesh")
            self.assertEqual(six.get("/"), before)

        self.update("web", "--label-rm", "fairlead.lb.families")
        self.assert_closed(self.manager.ip6, 8001)
        self.assertEqual(old.get("/"), answer)

    def test_rolling_update_keeps_open_connections(self):
        self.create("rolls", "8002:80", "--label", BOTH, "--update-order=start-first", "--stop-signal=SIGWINCH",
                    "--stop-grace-period=1h", "--label=fairlead.stop-delay=0s")
        self.seen_as(self.manager.ip6, 8002)
        with Http(self.client, self.manager.ip6, 8002) as old:
            name = old.get("/").decode().split()[0]
            self.update("rolls", "--force", "--stop-signal=SIGQUIT", "--stop-grace-period=1s")
            wait_for(lambda: self.ask(self.manager.ip6, 8002)[0] != name, WAIT_S, "the new task answers")
            self.assertEqual(old.get("/").decode().split()[:2], [name, self.client.ip6])
        self.worker.docker("kill", name)

    def test_services_share_a_port_by_family(self):
        self.create("four", "8003:80", "--label=fairlead.lb.families=ipv4")
        self.create("six", "8003:80", "--label=fairlead.lb.families=ipv6", command=["six"])
        self.assertIn("already in use", self.manager.docker("service", "create", "-d", "-p", "8003:80", "both", check=False))
        self.assertEqual([self.seen_as(address, 8003) for address in (self.manager.ip, self.manager.ip6)],
                         [self.client.ip, self.client.ip6])
        self.assertNotEqual(self.ask(self.manager.ip, 8003)[0], self.ask(self.manager.ip6, 8003)[0])

    def test_task_without_ipv6_gets_translated_clients(self):
        self.create("off", "8004:80", "--label", BOTH, "--sysctl=net.ipv6.conf.all.disable_ipv6=1")
        self.assertIn(ipaddress.ip_address(self.seen_as(self.manager.ip6, 8004)), ipaddress.ip_network(PSEUDO))

    def test_udp(self):
        self.create("echo", "8005:80/udp", "--label", BOTH, command=["both", "/bin/udpecho", "echo", "80", "ipv6"])
        self.task_network("echo")
        wait_for(lambda: self.manager.backends("echo"), WAIT_S, "the entry node has the task")
        self.assertIn(self.client.ip6, ask_udp(self.client, self.manager.ip6, port=8005)[0][1])

    def test_setting_of_the_cluster(self):
        self.create("plain", "8006:80")
        self.create("local", "mode=host,published=8007,target=80")
        self.run_container("run", "-p", "8008:80", "-p", "0.0.0.0:8009:80")
        self.seen_as(self.worker.ip, 8007)
        self.assert_closed(self.manager.ip6, 8008)
        self.manager.fairlead("swarm", "update", "--lb-families", "ipv4,ipv6")
        self.addCleanup(self.manager.fairlead, "swarm", "update", "--lb-families", "ipv4")
        self.manager.docker("swarm", "update", "--task-history-limit=4")
        for host, port in ((self.manager, 8006), (self.worker, 8007), (self.manager, 8008)):
            self.assertEqual(self.seen_as(host.ip6, port), self.client.ip6)
        self.assert_closed(self.manager.ip6, 8009)
        self.assertEqual(sorted(self.manager.docker("port", "run", "80").replace("[::]", "::").split()),
                         ["0.0.0.0:8008", "0.0.0.0:8009", ":::8008"])
        self.manager.fairlead("swarm", "update", "--lb-families", "ipv4")
        self.assert_closed(self.manager.ip6, 8006)

    def test_docker_run_at_ipv6_addresses(self):
        other = twin("192.0.2.79")
        self.manager.run(f"ip address add {other}/128 dev lo")
        self.lab.router.run(f"ip -6 route add {other} via {self.manager.ip6}")
        self.run_container("bound", "-p", "[::]:8010:80", "-p", f"[{other}]:8011:80")
        for address, port in ((self.manager.ip6, 8010), (other, 8011)):
            self.assertEqual(self.seen_as(address, port), self.client.ip6)
        for address, port, answers in (("::1", 8010, True), (other, 8011, True), (self.manager.ip6, 8011, False), ("::1", 8011, False)):
            self.assertEqual(bool(self.ask(address, port, self.manager)), answers, f"{address} {port} from the node")
        self.assert_closed(self.manager.ip, 8010)
        self.assert_closed(self.manager.ip6, 8011)
        self.assertIn(f"{other}:8011->80/tcp", self.manager.docker("ps").replace("]", ""))
        self.addCleanup(self.manager.docker, "rm", "-f", "second")
        self.assertIn("Bind for [::]:8010 failed: port is already allocated",
                      self.manager.docker("run", "-d", "--name=second", "-p", "[::]:8010:80", "both", check=False))


if __name__ == "__main__":
    unittest.main()
