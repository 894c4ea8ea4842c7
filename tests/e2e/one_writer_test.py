#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Real PostgreSQL with on_down: reset, behind firewalls that drop what conntrack finds invalid; and what a drain waits for."""
import os
import shutil
import socket
import subprocess
import tempfile
import time
import unittest

from balancers import Cluster
from premises import QUICK_CHECK, WAIT_S, Premises
from support import connect, inside, make_socket, wait_for
from lab import debian
from lab.servers import VIP, service
from lab.tools import BUILD, program

DATABASE, HEALTH = 5432, 8008
CLIENTS, SWITCH_S = 20, 2
FIREWALL = """table inet wall {
    chain input { type filter hook input priority 0; meta l4proto tcp ct state invalid drop; }
    chain forward { type filter hook forward priority 0; meta l4proto tcp ct state invalid drop; }
}"""
MASQUERADE = f"""table ip hide {{
    chain out {{ type nat hook postrouting priority srcnat; ip daddr {VIP} masquerade; }}
}}"""
AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]


class OneWriterTest(Premises, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for machine in (cls.router, *cls.farm.servers):
            machine.run(["nft", "-f", "-"], input=FIREWALL)
        cls.router.run(["nft", "-f", "-"], input=MASQUERADE)
        folder = tempfile.mkdtemp()
        cls.addClassCleanup(shutil.rmtree, folder, ignore_errors=True)
        shutil.chown(folder, "postgres")
        subprocess.run([*AS_POSTGRES, debian.POSTGRES / "bin/initdb", "--no-sync", "-A", "trust", f"{folder}/one"], cwd=folder,
                       check=True, capture_output=True)
        with open(f"{folder}/one/pg_hba.conf", "a") as rules:
            rules.write("host all all all trust\n")
        subprocess.run(["cp", "-a", "one", "two"], cwd=folder, check=True)
        for server in cls.farm.servers:
            command = [debian.POSTGRES / "bin/postgres", "-D", f"{folder}/{server.name}", "-h", "*", "-k", "", "-F"]
            process = inside(server, lambda command=command: subprocess.Popen([*AS_POSTGRES, *command], cwd=folder, stderr=subprocess.DEVNULL))
            cls.addClassCleanup(process.wait)
            cls.addClassCleanup(process.send_signal, 3)  # its immediate shutdown
            wait_for(lambda server=server: cls.sessions(server) == 0, WAIT_S, f"PostgreSQL runs on {server.name}")

    @staticmethod
    def psql(address):
        return [debian.POSTGRES / "bin/psql", "-XAtq", f"host={address} user=postgres sslmode=disable keepalives=0"]

    @classmethod
    def sessions(cls, server):
        """Those through the node, as the database counts them. None: it does not run."""
        done = server.run([*cls.psql("127.0.0.1"), "-c", "SELECT count(*) FROM pg_stat_activity WHERE client_addr <> '127.0.0.1'"],
                          check=False)
        return None if done.returncode else int(done.stdout)

    def open_clients(self, server):
        """They send nothing after their first query."""
        for _ in range(CLIENTS):
            client = self.enterContext(self.client.popen(self.psql(VIP), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
            print("SELECT host(inet_server_addr());", file=client.stdin, flush=True)
            self.assertEqual(client.stdout.readline().strip(), server.ip)
        self.assertEqual((self.open_sockets(), self.sessions(server)), (CLIENTS, CLIENTS))

    def open_sockets(self):
        return len(self.client.output(f"ss -Htn state established dport = :{DATABASE}").splitlines())

    def check_switch(self, old, new, switch):
        self.open_clients(old)
        switch()
        wait_for(lambda: self.rows().get(new.ip, {}).get("state") == "active", WAIT_S, "the node has learnt of the switch", every=0.02)
        learnt = time.monotonic()
        wait_for(lambda: not self.open_sockets() and self.sessions(old) == 0, WAIT_S, "no client is on the former primary")
        print(f"{self.id()}: {old.name} has no client after {time.monotonic() - learnt:.2f} s")
        if os.environ.get("FL_LONG"):
            self.assertLess(time.monotonic() - learnt, SWITCH_S)

    def serve_database(self, backends, **keys):
        self.serve([service(self.id().rpartition(".")[2].replace("_", "-"), DATABASE, DATABASE, backends, addresses=[VIP], on_down="reset",
                            **keys)])

    def check_roles(self, backends, **keys):
        health = [self.listen(server, HEALTH) for server in self.farm.servers]
        self.serve_database(backends, check={"type": "tcp", "port": HEALTH, **QUICK_CHECK}, **keys)
        self.wait_health("up", self.one.ip, self.two.ip)
        self.check_switch(self.one, self.two, health[0].close)
        self.check_switch(self.two, self.one, lambda: self.listen(self.one, HEALTH))

    def test_backup(self):
        self.check_roles([self.one, self.two.backend(backup=True)])

    def test_heaviest_server(self):
        self.check_roles([self.one.backend(weight=2), self.two], scheduler="fo")

    def test_name(self):
        def move(server):
            self.node.run(f"echo '{server.ip} db.test' > /etc/hosts")
        move(self.one)
        self.serve_database([{"address": "db.test"}])
        self.check_switch(self.one, self.two, lambda: move(self.two))
        self.check_switch(self.two, self.one, lambda: move(self.one))


class Drains:
    """Each case holds the first server in one way, and then lets go."""
    port = 8100

    def begin(self, **keys):
        self.listener = self.listen(self.one, self.port)
        self.name = self.id().rpartition(".")[2].replace("_", "-")
        self.publish(service(self.name, self.port, self.port, [self.one], **keys))

    def check_drain(self, let_go):
        words = [program(BUILD, "fairlead"), "drain", self.name, self.one.ip, "--wait", "--timeout"]
        done = self.node.run([*words, "1s"], check=False)
        self.assertIn("it still has 1 open connections or clients with affinity", done.stderr)
        let_go()
        self.node.run([*words, f"{WAIT_S}s"])

    def test_half_closed_download(self):
        self.begin()
        with connect(self.client, self.node.ip, self.port) as client, self.listener.accept()[0] as server:
            client.shutdown(socket.SHUT_WR)
            self.assertEqual(server.recv(1), b"")
            self.check_drain(server.close)

    def test_handshake(self):
        self.begin()
        self.change(self.client, f"nft 'table inet deaf {{ chain in {{ type filter hook input priority 0; tcp sport {self.port} drop; }}; }}'",
                    "nft delete table inet deaf")
        with make_socket(self.client) as client:
            client.setblocking(False)
            client.connect_ex((self.node.ip, self.port))

            def give_up():
                client.close()
                self.listener.close()
            self.check_drain(give_up)

    def test_client_with_affinity(self):
        self.begin(affinity="4s")
        with connect(self.client, self.node.ip, self.port):
            self.listener.accept()[0].close()
        self.check_drain(lambda: None)


class StaticDrainTest(Drains, Premises, unittest.TestCase):
    def publish(self, entry):
        self.serve([entry])


class ClusterDrainTest(Drains, Cluster, unittest.TestCase):
    def publish(self, entry):
        self.apply([entry])


if __name__ == "__main__":
    unittest.main()
