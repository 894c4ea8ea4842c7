#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""examples/quic with ngtcp2's client and server: `sh` keeps the connections whose port changes, and the default scheduler does not."""
import re
import subprocess
import unittest

from support import wait_for
from lab.examples import Example
from lab.reader import PATIENCE_S

ADDRESS = "10.99.0.200"
CONNECTIONS = 24  # of the script. The default scheduler keeps all once in 2^24 runs
SERVERS = {"server1", "server2"}


def counts(output):
    """Of `uniq -c`."""
    return {answer: int(count) for count, answer in re.findall(r"(\d+) (\w+)\n", output)}


class QuicTest(unittest.TestCase):
    def by_tcp(self, *options):
        return self.client.curl(f"https://{ADDRESS}/", "-k", *options, check=False, timeout=3).strip()

    def fetch(self):
        return counts(self.client.run(f"sh fetch {ADDRESS} | sort | uniq -c", cwd=self.client.folder).stdout)

    def follow(self, example):
        self.client = example.lab.client
        example.run("Set up the servers")
        example.run("Start the service")
        example.wait_states("site", ["active", "active"])
        own = wait_for(self.by_tcp, PATIENCE_S, "the address answers")
        self.assertIn('h3=":443"', example.run("Start the service"))
        self.assertEqual(counts(example.run("Change the client's port")), {own: CONNECTIONS})
        self.check_spread()

        heading = "Compare with the default scheduler"
        example.run(heading)
        control = counts(example.run(heading))
        self.assertIn("broken", control)
        self.assertTrue(SERVERS & control.keys(), control)
        example.run(heading)
        self.assertEqual(self.fetch(), {own: CONNECTIONS})

        heading = "When a server fails"
        example.run(heading)
        example.wait_states("site", ["failed", "active"])
        example.run(heading)
        self.assertEqual(self.fetch(), {"server2": CONNECTIONS})
        example.run(heading)
        example.wait_states("site", ["active", "active"])

    def check_spread(self):
        """Other addresses reach both servers."""
        others = [f"198.51.100.{number}" for number in range(10, 50)]
        self.client.ip_batch(*(f"address add {address}/24 dev eth0" for address in others))
        self.assertEqual({self.by_tcp("--interface", address) for address in others}, SERVERS)

    def check_dead_node(self, example):
        """The request leaves 5 s after the handshake, and the holder dies between them."""
        holder, answer = example.holder(), self.client.folder / "late/index.html"
        answer.parent.mkdir()
        with self.client.popen(["gtlsclient", "--quiet", "--delay-stream=5s", "--exit-on-all-streams-close", "--download", answer.parent,
                                ADDRESS, 443, "https://www.example.com/index.html"], stderr=subprocess.DEVNULL) as late:
            port, = wait_for(lambda: re.findall(r":(\d+) ", self.client.output("ss -Huan"))[:1], PATIENCE_S, "the client has a socket")
            example.wait_copied(f"{self.client.ip}:{port}")
            example.lab.power_off(holder)
            self.assertIsNone(late.poll(), "the request came before the node's death")
        self.assertIn(answer.read_text().strip(), SERVERS)

    def test_cluster(self):
        with Example("quic", hosts=3, servers=2, routed=True) as example:
            example.form_cluster()
            self.follow(example)
            self.check_dead_node(example)

    def test_static_mode(self):
        with Example("quic", hosts=1, servers=2, routed=True) as example:
            example.use_static_mode()
            self.follow(example)


if __name__ == "__main__":
    unittest.main()
