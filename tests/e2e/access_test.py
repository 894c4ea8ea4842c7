#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Who may reach published ports: by what a service says and by each node's own rules.

    client1 (inside)   client2 (outside)      host1            host2            host3
    10.99.0.101        10.99.0.102            web1 echo1       web2 echo2       (no task)
"""
import json
import os
import shutil
import signal
import unittest
from unittest import mock

from knocking import Knocking
from lab.tools import BUILD
from support import ECHO, WEB, Http, make_socket, reasons, services, start_lab, wait_for

OTHER = 8001      # the same tasks, open to all
SILENCE_S = 0.5   # what is let in answers in milliseconds; tried again below
TRIES = 3


class Access:
    """The tests; what follows says who decides on host3."""
    daemon_arguments = {}  # by number of host

    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=3, clients=2)
        cls.guest, cls.stranger = cls.lab.clients
        cls.webs = [cls.lab.host(n).task(f"web{n}") for n in (1, 2)]
        cls.echoes = [cls.lab.host(n).task(f"echo{n}", "udpecho", port=ECHO) for n in (1, 2)]
        cls.rules = {host: host.folder / "access.rules" for host in cls.lab.hosts}
        cls.open, cls.closed = cls.mesh(), cls.mesh(allow=[f"{cls.guest.ip}/32", "192.0.2.0/24"])
        for host in cls.lab.hosts:
            cls.rules[host].write_text("")
            cls.start(host, cls.open)

    @classmethod
    def mesh(cls, **extra):
        return cls.lab.mesh([cls.lab.service("web", WEB, 80, cls.webs, **extra),
                             cls.lab.service("other", OTHER, 80, cls.webs),
                             cls.lab.service("echo", ECHO, ECHO, cls.echoes, protocol="udp", **extra)])

    @classmethod
    def start(cls, host, mesh):
        host.start_daemon(mesh, ["--access-rules", cls.rules[host], *cls.daemon_arguments.get(host.number, ())],
                          timeout=60)

    def tearDown(self):
        self.set_rules("")
        self.lab.reload(self.open)

    def set_rules(self, text, mesh=None):
        for host in self.lab.hosts:
            self.rules[host].write_text(text)
            host.reload(mesh or self.open)

    def tcp(self, client, host, port=WEB):
        """Does a connection come about? Silence is the answer to those who are kept out."""
        for _ in range(TRIES):
            with make_socket(client) as asking:
                asking.settimeout(SILENCE_S)
                try:
                    asking.connect((host.ip, port))
                    return True
                except TimeoutError:
                    pass
        return False

    def udp(self, client, host):
        for _ in range(TRIES):
            with make_socket(client, 2) as asking:
                asking.settimeout(SILENCE_S)
                asking.sendto(b"hello", (host.ip, ECHO))
                try:
                    return bool(asking.recv(100))
                except TimeoutError:
                    pass
        return False

    def check(self, client, lets_in, port=WEB, udp=True):
        for host in self.lab.hosts:
            with self.subTest(client=client.name, entry=host.name):
                self.assertEqual(self.tcp(client, host, port), lets_in)
                if udp:
                    self.assertEqual(self.udp(client, host), lets_in)

    def test_service(self):
        self.check(self.stranger, True)
        self.lab.reload(self.closed)
        before = {host: reasons(host)["drop_access"] for host in self.lab.hosts}
        self.check(self.guest, True)
        self.check(self.stranger, False)
        self.check(self.stranger, True, OTHER, udp=False)
        for host in self.lab.hosts:
            self.assertGreaterEqual(reasons(host)["drop_access"] - before[host], 2 * TRIES)
            self.assertEqual({name: service["restricted"] for name, service in services(host).items()},
                             {"web": True, "echo": True, "other": False})

    def test_rules(self):
        self.set_rules(f"# the office\nallow from {self.guest.ip}\ndrop port {WEB}/tcp\ndrop port {ECHO}\n")
        self.check(self.guest, True)
        self.check(self.stranger, False)
        self.check(self.stranger, True, OTHER, udp=False)
        self.set_rules(f"drop from not {self.guest.ip} to {self.lab.host(1).ip}\n")
        for host in self.lab.hosts:
            self.assertEqual(self.tcp(self.stranger, host), host.number != 1)
            self.assertTrue(self.tcp(self.guest, host))

    def test_trace(self):
        self.set_rules(f"\ndrop from {self.stranger.ip}\n", self.closed)
        host = self.lab.host(1)

        def trace(source, port=WEB):
            return host.fairlead("trace", "--src", f"{source}:4000", "--dst", f"{host.ip}:{port}")
        self.assertIn("kept out by line 2 of this node's access rules", trace(self.stranger.ip))
        self.assertIn("drop_access", trace(self.stranger.ip))
        self.assertIn("kept out, not being on the service's list of clients", trace("203.0.113.9"))
        self.assertIn("let in, being on the service's list", trace(self.guest.ip))
        self.assertIn("let in, as no rule is about such clients", trace(self.guest.ip, OTHER))
        self.assertIn(f"let in, as {self.lab.host(2).ip} is a node", trace(self.lab.host(2).ip))

    def test_open_connections(self):
        """The entry node keeps nothing of them: rules hold for each packet, and nobody is reset."""
        for host in self.lab.hosts:
            host.reload(self.open)
        with Http(self.stranger, self.lab.host(3).ip) as http, Http(self.guest, self.lab.host(3).ip) as other:
            http.whoami()
            self.lab.reload(self.closed)
            http.socket.settimeout(SILENCE_S)
            with self.assertRaises(TimeoutError):
                http.whoami()
            self.assertTrue(other.whoami())
            http.socket.settimeout(60)
            self.lab.reload(self.open)
            self.assertIn(b" 200 ", http.socket.recv(100))

    def test_no_moment_of_openness(self):
        """While daemons are killed, start anew and are told other things."""
        with Knocking(self.stranger, [self.lab.host(1).ip], WEB) as knocking:
            wait_for(lambda: knocking.came_in, 30, "an open port is found to be open")
        self.lab.reload(self.closed)
        with Knocking(self.stranger, [host.ip for host in self.lab.hosts], WEB) as knocking:
            for host in self.lab.hosts:
                host.kill_daemon(signal.SIGKILL)
                self.assertTrue(self.tcp(self.guest, host))
                self.start(host, self.closed)
                host.kill_daemon(signal.SIGTERM)
                self.start(host, self.closed)
                host.reload(self.mesh(allow=[self.guest.ip]))
                host.reload(self.lab.mesh())  # not published: the kernel refuses it
                host.reload(self.closed)
                self.assertTrue(self.tcp(self.guest, host))
        self.assertEqual(knocking.came_in, [])
        self.assertGreater(knocking.tries, 100)

    def test_nodes_are_inside(self):
        """Their programs, and their tasks, whose address is the node's outside of it."""
        self.set_rules("drop\n")
        for host in self.lab.hosts:
            for entry in self.lab.hosts:
                with self.subTest(host=host.name, entry=entry.name):
                    self.assertIn("web", host.run(["curl", "-sSf", "-m", "20", f"http://{entry.ip}:{WEB}/whoami"]).stdout)

    def test_a_thousand_prefixes(self):
        many = [f"172.{16 + i // 250}.{i % 250}.0/24" for i in range(1000)]
        self.lab.reload(self.mesh(allow=[*many, self.guest.ip]))
        self.check(self.guest, True)
        self.check(self.stranger, False)
        self.set_rules("".join(f"allow from {prefix}\n" for prefix in [*many, self.guest.ip]) + "drop\n")
        self.check(self.guest, True)
        self.check(self.stranger, False)

    def test_bad_rules(self):
        """They change nothing while it runs, and it does not start with them."""
        self.set_rules(f"drop from {self.stranger.ip}\n")
        host = self.lab.host(1)
        self.rules[host].write_text("allow\ndeny from 10.0.0.0/8\n")
        since = len(host.daemon.log())
        host.daemon.process.send_signal(signal.SIGHUP)
        wait_for(lambda: "stays as it is" in host.daemon.log(since), 30, "the daemon refuses it")
        self.assertIn('line 2: "deny": a rule begins with allow or drop', host.daemon.log(since))
        self.assertFalse(self.tcp(self.stranger, host))
        host.kill_daemon()
        with self.assertRaisesRegex(RuntimeError, 'line 2: "deny"'):
            self.start(host, self.open)
        self.assertFalse(self.tcp(self.stranger, host))
        self.rules[host].write_text("")
        self.start(host, self.open)
        self.assertTrue(self.tcp(self.stranger, host))


class AccessTest(Access, unittest.TestCase):
    pass


@unittest.skipUnless((BUILD / "dataplane/dpdk/fairlead-dpdk").exists(), "built without DPDK")
class AccessDpdkTest(Access, unittest.TestCase):
    daemon_arguments = {3: ["--dataplane", "dpdk", "--dpdk", "--idle 20 --memory 256"]}

    def test_upgrade(self):
        """A forwarder of the release before knows no rules: it does not outlive the daemon's upgrade."""
        host = self.lab.host(3)
        folder = host.folder / "installed/agent/daemon"

        def install():
            for path in (BUILD / "agent/daemon/fairleadd", BUILD / "dataplane/dpdk/fairlead-dpdk"):
                shutil.copy(path, folder / "new")
                os.replace(folder / "new", folder / path.name)

        def restart():
            """Returns the forwarder's process ID, once it forwards."""
            host.kill_daemon()
            with mock.patch.object(host.daemon, "build", host.folder / "installed"):
                self.start(host, self.open)
            return wait_for(lambda: json.loads(host.fairlead("dataplane", "show", "--json"))["dpdk"], 30,
                            "it forwards")["pid"]
        folder.mkdir(parents=True)
        install()
        host.fairlead("detach")
        old = restart()
        self.assertEqual(restart(), old)
        install()
        self.assertNotEqual(restart(), old)
        self.assertTrue(self.tcp(self.guest, host))


if __name__ == "__main__":
    unittest.main()
