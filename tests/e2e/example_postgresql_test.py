#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""examples/postgresql with a real primary and its streaming standby: the writes follow each promotion, and old sessions are reset."""
import contextlib
import secrets
import subprocess
import unittest

from support import wait_for
from lab import debian
from lab.examples import Example
from lab.reader import PATIENCE_S

ADDRESS, FIRST, SECOND = "10.99.0.200", "10.99.0.11", "10.99.0.12"
VERSION = debian.POSTGRES.name
# As the package leaves a new machine, whatever this machine's own database holds.
INSTALL = f"""set -e
for place in /etc/postgresql /var/lib/postgresql; do mount -t tmpfs -o mode=755,uid=postgres tmpfs $place; done
pg_createcluster --locale C.UTF-8 {VERSION} main"""
PSQL = ["psql", "-XAtq", f"host={ADDRESS} user=app keepalives=0 connect_timeout=3"]
WHERE = "SELECT host(inet_server_addr());"


class PostgresTest(unittest.TestCase):
    @contextlib.contextmanager
    def begin(self, hosts):
        with Example("postgresql", hosts, servers=2, routed=True) as self.example, contextlib.ExitStack() as self.stack:
            self.example.variables = {name: secrets.token_hex(16) for name in ("APP_PASSWORD", "REPLICATION_PASSWORD")}
            self.environment = {"PATH": "/usr/bin", "PGPASSWORD": self.example.variables["APP_PASSWORD"]}
            self.client = self.example.lab.client
            self.first, self.second = self.example.farm.servers
            for server in self.example.farm.servers:
                server.run(INSTALL)
                # A killed PostgreSQL would leave its System V memory on the real machine.
                self.stack.callback(server.run, f"pg_ctlcluster -m immediate {VERSION} main stop", check=False)
            yield

    @staticmethod
    def as_postgres(server, query):
        return server.output(["runuser", "-u", "postgres", "--", "psql", "-XAtq", "app", "-c", query])

    def reached(self):
        """The server of a new session, or nothing."""
        return self.client.output([*PSQL, "-c", WHERE], env=self.environment, check=False)

    def wait_reached(self, address):
        wait_for(lambda: self.reached() == address, PATIENCE_S, f"a session reaches {address}")

    def open_session(self, address):
        """It sends nothing between the test's queries."""
        session = self.stack.enter_context(
            self.client.popen(PSQL, env=self.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.assertEqual(self.ask(session, WHERE), address)
        self.assertTrue(self.open_sockets())
        return session

    @staticmethod
    def ask(session, query):
        print(query, file=session.stdin, flush=True)
        return session.stdout.readline().strip()

    def open_sockets(self):
        return self.client.output("ss -Htn state established dport = :5432")

    def wait_reset(self):
        wait_for(lambda: not self.open_sockets(), PATIENCE_S, "the idle session is reset")

    def wait_replicated(self, standby, rows):
        wait_for(lambda: self.as_postgres(standby, "SELECT count(*) FROM pg_tables WHERE tablename = 'orders'") == "1"
                 and self.as_postgres(standby, "SELECT count(*) FROM orders") == str(rows), PATIENCE_S, f"{standby.name} has {rows} rows")

    def follow(self):
        self.example.run("Set up the servers", 3)
        self.example.run("Start the service")
        self.example.wait_states("db", ["active", "failed"])
        self.wait_reached(FIRST)
        self.example.run("Start the service")
        self.assertIn(f"1 | {FIRST}", self.example.run("Write through the address"))
        self.wait_replicated(self.second, 1)
        self.check_dead_primary()
        self.check_former_primary()
        self.check_promotion_beside_a_live_primary()

    def check_dead_primary(self):
        heading = "When the primary fails"
        self.open_session(FIRST)
        self.first.link(up=False)
        self.wait_reset()
        self.example.wait_states("db", ["failed", "failed"])
        self.example.run(heading)
        self.assertIn("Connection refused", self.client.run(PSQL, env=self.environment, input="", check=False).stderr)
        self.example.run(heading)
        self.example.wait_states("db", ["failed", "active"])
        self.assertRegex(self.example.run(heading), rf"1 \| {FIRST}\n +2 \| {SECOND}\n")

    def check_former_primary(self):
        heading = "When the former primary returns"
        session = self.open_session(SECOND)
        self.first.link()
        self.example.wait_states("db", ["standby", "active"])
        self.example.run(heading)
        self.assertEqual({self.reached() for _ in range(10)}, {SECOND})
        self.example.run(heading)
        self.example.wait_states("db", ["failed", "active"])
        self.example.run(heading)
        self.assertEqual(self.ask(session, "INSERT INTO orders VALUES (3) RETURNING written_on;"), SECOND)
        self.wait_replicated(self.first, 3)

    def check_promotion_beside_a_live_primary(self):
        self.assertTrue(self.open_sockets())
        self.as_postgres(self.first, "SELECT pg_promote()")
        self.wait_reset()
        wait_for(lambda: self.as_postgres(self.second, "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'") == "0", PATIENCE_S,
                 "the former primary has no session")
        self.example.wait_states("db", ["active", "standby"])
        self.assertEqual({self.reached() for _ in range(10)}, {FIRST})

    def test_cluster(self):
        with self.begin(hosts=3):
            self.example.form_cluster()
            self.follow()
            session = self.open_session(FIRST)
            self.assertEqual(self.ask(session, "BEGIN; INSERT INTO orders VALUES (4) RETURNING id;"), "4")
            self.example.wait_copied(self.open_sockets().split()[2])
            self.example.lab.power_off(self.example.holder())
            self.assertEqual(self.ask(session, "COMMIT; SELECT max(id) FROM orders;"), "4")

    def test_static_mode(self):
        with self.begin(hosts=1):
            self.example.use_static_mode()
            self.follow()


if __name__ == "__main__":
    unittest.main()
