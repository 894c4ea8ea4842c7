#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""examples/web-proxy-protocol with real nginx: the client's address in the log, a drain, a broken site and a dead node."""
import concurrent.futures
import unittest

from support import TRIES_MAX, Http, connect, wait_for
from lab.examples import Example
from lab.reader import PATIENCE_S

ADDRESS = "10.99.0.200"
BOTH = {"server1", "server2"}


class WebTest(unittest.TestCase):
    def begin(self, hosts):
        self.example = self.enterContext(Example("web-proxy-protocol", hosts, servers=2, routed=True))
        self.client = self.example.lab.client

    def answers(self, scheme="http"):
        """Of 40 connections, which miss one of two servers once in 10^12 runs. None if one fails."""
        done = self.client.run(["curl", "-sfk", "--noproxy", "*", "--fail-early", "--connect-timeout", "3", "-H", "Connection: close",
                                f"{scheme}://{ADDRESS}/?[1-40]"], check=False)
        return None if done.returncode else set(done.stdout.split())

    def wait_answers(self, servers):
        wait_for(lambda: self.answers() == servers, PATIENCE_S, f"only {servers} answer")

    def logged(self, server):
        """The client of each request."""
        return [line.split()[0] for line in self.example.machines[server].output("cat /var/log/nginx/farm.log").splitlines()]

    def connection_to(self, server):
        for _ in range(TRIES_MAX):
            connection = Http(self.client, ADDRESS, 80)
            if connection.get("/").decode().strip() == server:
                return connection
            connection.socket.close()
        raise AssertionError(f"no connection reaches {server}")

    def follow(self):
        self.example.run("Set up the servers")
        self.example.run("Start the service")
        self.wait_answers(BOTH)
        self.assertEqual(self.example.run("Start the service").count("status 200"), 2)
        self.check_addresses()
        self.check_drain()
        self.check_broken_site()

    def check_addresses(self):
        self.assertEqual(self.answers("https"), BOTH)
        self.assertRegex(self.example.run("See the client's address"), r"^(server[12]\n){4}$")
        self.assertEqual(self.example.run("See the client's address").count(f"{self.client.ip} - - "), 2)
        with connect(self.client, "10.99.0.11", 8080) as direct:  # nginx believes no header from elsewhere
            direct.sendall(b"PROXY TCP4 192.0.2.7 10.99.0.11 1 8080\r\nGET / HTTP/1.0\r\n\r\n")
            self.assertIn(b"server1", direct.makefile("rb").read())
        self.assertEqual({*self.logged("server1"), *self.logged("server2")}, {self.client.ip})

    def check_drain(self):
        heading = "Take a server out for maintenance"
        with concurrent.futures.ThreadPoolExecutor() as pool, self.connection_to("server1") as connection:
            drain = pool.submit(self.example.run, heading)
            self.wait_answers({"server2"})
            self.assertEqual(connection.get("/"), b"server1\n")
            self.assertFalse(drain.done())
        drain.result()
        self.example.run(heading, 2)
        self.wait_answers(BOTH)

    def check_broken_site(self):
        self.example.run("When a server fails")
        self.example.wait_states("web", ["active", "failed"])
        self.assertEqual(self.answers(), {"server1"})
        self.assertRegex(self.example.run("When a server fails"), r"10\.99\.0\.12.* down .*503")
        self.example.run("When a server fails")
        self.wait_answers(BOTH)

    def test_cluster(self):
        self.begin(hosts=3)
        self.example.form_cluster()
        self.follow()
        holder = self.example.holder()
        with self.connection_to("server1") as connection:
            self.example.wait_copied(connection.own)
            self.example.lab.power_off(holder)
            self.assertEqual(connection.get("/"), b"server1\n")
        self.wait_answers(BOTH)
        self.assertEqual(set(self.logged("server1")), {self.client.ip})

    def test_static_mode(self):
        self.begin(hosts=1)
        self.example.use_static_mode()
        self.follow()


if __name__ == "__main__":
    unittest.main()
