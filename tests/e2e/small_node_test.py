#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""fairlead-balancer: it forwards, it is small, and it loads more only when its file needs more."""
import socket
import unittest

from support import WEB, Http, start_lab

from lab.servers import service
from small_node import START_S, SmallNode

# The goal is 5 MB, which tests/nightly/footprint checks. The page cache's state moves the figure by half a megabyte.
RSS_BYTES_MAX = 6_000_000
METRICS = "127.0.0.1:9323"
LIBRARIES = {"bpf", "c", "elf", "jansson", "m", "mnl", "pcre2", "xdp", "z", "zstd"}  # Debian 13's libelf needs the last


class SmallNodeTest(unittest.TestCase):
    def test_life(self):
        node = SmallNode(start_lab(type(self), hosts=1))
        host, client = node.host, node.lab.client
        systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        systemd.bind(str(host.folder / "notify"))
        systemd.settimeout(START_S)
        node.launch("--metrics-addr", METRICS, before=("env", f"NOTIFY_SOCKET={systemd.getsockname()}"))
        node.first_connection()
        self.assertEqual(systemd.recv(100), b"READY=1")
        http = self.enterContext(Http(client, host.ip))
        server = http.get("/whoami").split()[0]
        self.assertIn("state drain", node.command("drain", "web1", node.servers[0].ip))
        self.assertRegex(node.command("backends", "--service", "web1"), r"\bdrain\b")
        self.assertIn('service="web9"', host.curl(f"http://{METRICS}/metrics"))
        if not node.libraries() & {"asan", "tsan"}:
            self.assertLessEqual(node.libraries(), LIBRARIES)
            self.assertLessEqual(node.rss_bytes(), RSS_BYTES_MAX)

        self.assertEqual(node.mesh_stage(), "fl_pass_skb")
        host.kill_daemon()
        node.launch()
        self.assertEqual(http.get("/whoami").split()[0], server)
        node.wait_ready()
        self.assertEqual(node.mesh_stage(), "fl_pass_skb")

        # The mesh's decision refuses for a service without servers. Without it, the node's kernel would reset.
        mesh = node.mesh(check="http")
        mesh["services"].append(service("empty", WEB - 1, 80, []))
        host.reload(mesh, START_S)
        self.assertEqual(node.mesh_stage(), "fl_mesh_skb")
        self.assertIn("curl", node.libraries())
        client.curl(f"http://{host.ip}:{WEB - 1}/", check=False)
        self.assertRegex(node.command("counters"), r"icmp_unreachable +[1-9]")
        self.assertEqual(http.get("/whoami").split()[0], server)

        host.kill_daemon()
        node.command("detach")
        self.assertRaises(ConnectionRefusedError, Http, client, host.ip)


if __name__ == "__main__":
    unittest.main()
