#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The rate limit and SYN cookies in a cluster, set by labels. tests/nightly/flood has a longer flood.

    client1 10.99.0.101, and deaf clients 10.99.0.128/25      host1 (entry)      host2 (nginx)
"""
import unittest

from support import WEB, Http, reasons
from swarm_support import Swarm, wait_for

DEAF, DEAF_SOURCES = "10.99.0.128/25", ("10.99.0.128", "10.99.0.227")
BACKLOG, SYNS = 16, 200


class FloodsTest(Swarm):
    hosts = 2

    def knock(self):
        """SYNs of clients that never hear the answer, and give up before they would send one again."""
        self.lab.client.flows(f"{self.manager.ip}:{WEB}", SYNS, sources=DEAF_SOURCES, wait_ms=100)

    def connect_by_cookie(self, backend):
        """Returns the answer, if the connection's handshake was by the node's cookie."""
        self.knock()
        before = reasons(backend).get("syn_cookie_accepted", 0)
        with Http(self.lab.client, self.manager.ip) as http:
            answer = http.get("/").decode()
        return reasons(backend).get("syn_cookie_accepted", 0) > before and answer

    def test_cookies_and_then_a_rate_limit(self):
        client, backend = self.lab.client, self.lab.host(2)
        client.own(DEAF)
        client.run(["nft", f"table ip deaf {{ chain in {{ type filter hook input priority 0; ip daddr {DEAF} drop; }}; }}"])
        self.docker("service", "create", "--detach", "--name=web", f"--publish={WEB}:80", "--label=fairlead.lb.syn-cookies=20",
                    "--constraint=node.hostname==host2", f"--sysctl=net.core.somaxconn={BACKLOG}",
                    "--sysctl=net.ipv4.tcp_timestamps=2", "nginx")
        task = self.serving("web")
        wait_for(lambda: not client.flows(f"{self.manager.ip}:{WEB}", 1, wait_ms=1000).errors, 30, "the service answers")

        wait_for(lambda: self.knock() or reasons(backend).get("syn_cookie_sent", 0) >= SYNS, 30,
                 "the node answers SYNs with timestamps")
        self.assertIn(client.ip, wait_for(lambda: self.connect_by_cookie(backend), 30, "a client connects by cookie"))

        self.docker("service", "update", "--detach", "--label-add=fairlead.lb.rate=2,/25", "web")
        wait_for(lambda: self.knock() or reasons(self.manager).get("drop_rate", 0) >= SYNS, 30, "the entry node drops SYNs")
        self.assertIn(client.ip, self.answers(WEB))
        self.assertEqual(reasons(backend).get("drop_rate", 0), 0)
        self.assertIn("at most 2 new connections a second from 10.99.0.128/25",
                      self.manager.fairlead("trace", "--src=10.99.0.200:5", f"--dst={self.manager.ip}:{WEB}"))
        self.assertEqual([running["ID"] for running in self.running("web", 1)], [task["ID"]])


if __name__ == "__main__":
    unittest.main()
