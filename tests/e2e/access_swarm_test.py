#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Who may reach a cluster's published ports: by a service's label, the same on all nodes, and by a node's own rules.

    client1 (inside) 10.99.0.101    client2 (outside) 10.99.0.102    host1 (manager) 10.99.0.1    host2 10.99.0.2
"""
import json
import signal
import unittest

from knocking import Knocking
from swarm_support import Swarm, wait_for
from lab.tools import BUILD, program

ALLOW = "fairlead.allow"
WAIT_S = "1"  # what is let in answers in milliseconds; tried again by curl


class AccessSwarmTest(Swarm):
    hosts, clients = 2, 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.guest, cls.stranger = cls.lab.clients
        cls.addresses = [host.ip for host in cls.lab.hosts]

    def gets_in(self, client, host, port=8000):
        return client.run(["curl", "-sf", "--connect-timeout", WAIT_S, "--retry", "2", "--retry-delay", "0",
                           "-m", "20", f"http://{host.ip}:{port}/"], check=False).returncode == 0

    def wait_until(self, client, gets_in):
        for host in self.lab.hosts:
            wait_for(lambda host=host: self.gets_in(client, host) == gets_in, 60,
                     f"{client.name} {'gets in' if gets_in else 'is kept out'} by {host.name}")

    def test_label(self):
        """From the first moment, while the service changes, and no longer than the label is there."""
        with Knocking(self.stranger, self.addresses, 8000) as knocking:
            self.docker("service", "create", "--detach", "--name", "web", "--mode", "global",
                        "--label", f"{ALLOW}={self.guest.ip},192.0.2.0/24", "-p", "8000:80", "nginx")
            self.running("web", 2)
            self.wait_until(self.guest, True)
            for host in self.lab.hosts:
                host.engine.kill()
                self.assertTrue(self.gets_in(self.guest, host))
                host.engine.start()
            self.docker("service", "update", "--detach=false", "--image", "nginx:1.22.0", "web", timeout=120)
            self.docker("service", "update", "--detach", "--label-add", f"{ALLOW}={self.guest.ip}", "web")
            self.wait_until(self.guest, True)
        self.assertEqual(knocking.came_in, [])
        self.docker("service", "update", "--detach", "--label-rm", ALLOW, "web")
        self.wait_until(self.stranger, True)
        self.docker("service", "update", "--detach", "--label-add", f"{ALLOW}={self.stranger.ip}", "web")
        self.wait_until(self.guest, False)
        self.wait_until(self.stranger, True)

    def test_deny(self):
        """The command replaces no task, and a rollback of the containers keeps the block."""
        self.docker("service", "create", "--detach", "--name", "web", "--label", "fairlead.deny=192.0.2.7", "-p", "8000:80", "nginx")
        self.docker("service", "create", "--detach", "--name", "direct", "--replicas", "0", "-p", "mode=host,published=8080,target=80", "nginx")
        self.docker("service", "update", "--detach", "--label-add", "zone=a", "web")
        self.running("web", 1)
        self.wait_until(self.stranger, True)
        tasks = self.docker("service", "ps", "-q", "web")
        done = self.manager.run([program(BUILD, "fairlead"), "deny", self.stranger.ip])
        self.assertEqual(done.stdout, f"+ web: deny {self.stranger.ip}\n")
        self.assertIn("service direct stays open, because it has a port with mode=host", done.stderr)
        self.docker("service", "rollback", "--detach", "web")
        self.assertEqual(self.manager.engine.get("/services/web")["Spec"]["Labels"], {"fairlead.deny": f"192.0.2.7,{self.stranger.ip}"})
        for host in self.lab.hosts:
            self.assertTrue(self.gets_in(self.guest, host))
            self.assertEqual([row["blocked"] for row in json.loads(host.fairlead("services", "web", "--json"))], [[self.stranger.ip, "192.0.2.7"]])
        self.assertFalse(self.gets_in(self.stranger, self.manager))
        self.manager.fairlead("deny", "--remove", "web", f"192.0.2.7,{self.stranger.ip}")
        self.assertTrue(self.gets_in(self.stranger, self.manager))
        self.assertEqual((self.manager.engine.get("/services/web")["Spec"]["Labels"], self.docker("service", "ps", "-q", "web")), ({}, tasks))

    def test_bad_labels(self):
        """They are refused where they are typed, and change nothing."""
        def create(*words):
            return self.docker("service", "create", "--detach", "--name", "web", *words, "nginx", check=False)
        self.assertIn('"10.0.0" is not an IPv4 address', create("--label", f"{ALLOW}=192.0.2.7,10.0.0/8", "-p", "8000:80"))
        self.assertIn("use --label", create("--container-label", f"{ALLOW}=10.0.0.0/8", "-p", "8000:80"))
        self.assertIn("mode=host", create("--label", f"{ALLOW}=10.0.0.0/8", "-p", "mode=host,published=8080,target=80"))
        self.assertEqual(self.manager.engine.get("/services"), [])
        create("--label", f"{ALLOW}={self.guest.ip}", "-p", "8000:80")
        self.running("web", 1)
        self.wait_until(self.guest, True)
        said = self.docker("service", "update", "--detach", "--label-add", f"{ALLOW}=all", "web", check=False)
        self.assertIn('"all" is not an IPv4', said)
        self.wait_until(self.stranger, False)

    def test_inside(self):
        """The nodes' programs and tasks are asked for no address, wherever they ask."""
        self.docker("service", "create", "--detach", "--name", "web", "--mode", "global",
                    "--label", f"{ALLOW}=192.0.2.7", "-p", "8000:80", "nginx")
        self.running("web", 2)
        for host in self.lab.hosts:
            wait_for(lambda host=host: len(host.backends("web")) == 2, 30, "the node knows both")
            task = host.docker("ps", "-q").split()[0]
            host.run("curl -sSf -m 20 http://localhost:8000/")
            for address in self.addresses:
                with self.subTest(host=host.name, address=address):
                    host.run(["curl", "-sSf", "-m", "20", f"http://{address}:8000/"])
                    host.docker("exec", task, "busybox", "wget", "-qO-", f"http://{address}:8000/")
        self.wait_until(self.guest, False)

    def test_rules_of_a_node(self):
        """Also for ports that it publishes alone; read at its start, and again when it is told to."""
        host, other = self.lab.hosts
        rules = host.folder / "access.rules"
        rules.write_text(f"drop from {self.stranger.ip}\n")
        host.engine.stop()
        host.engine.start("--access-rules", rules)
        self.docker("service", "create", "--detach", "--name", "web", "--mode", "global", "-p", "8000:80",
                    "-p", "mode=host,published=8080,target=80", "nginx")
        self.running("web", 2)
        self.wait_until(self.guest, True)
        for port in (8000, 8080):
            wait_for(lambda port=port: self.gets_in(self.stranger, other, port), 30, "the other node has no rules")
            self.assertTrue(self.gets_in(self.guest, host, port))
            self.assertFalse(self.gets_in(self.stranger, host, port))
        since = len(host.engine.log())
        rules.write_text("dorp\n")
        host.engine.process.send_signal(signal.SIGHUP)
        wait_for(lambda: 'line 1: "dorp"' in host.engine.log(since), 30, "the daemon refuses it")
        self.assertFalse(self.gets_in(self.stranger, host))
        rules.write_text("")
        host.engine.process.send_signal(signal.SIGHUP)
        self.wait_until(self.stranger, True)


if __name__ == "__main__":
    unittest.main()
