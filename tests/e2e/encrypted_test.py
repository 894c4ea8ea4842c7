#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""--opt encrypted, with wireguard-go as the kernel's WireGuard. tests/nightly/encrypted has the real one, and more."""
import socket
import unittest

from encrypted import MARKER, PUBLISHED, WAIT_S, Encrypted
from overlays import PORT
from support import connect, make_socket, reasons, wait_for


class EncryptedTest(Encrypted):
    def test_no_marker_while_keys_change(self):
        with self.capture() as capture, self.talk("safe") as overlay, self.talk("ingress") as ingress:
            self.rotate(self.manager, self.backend)
        self.assert_only_encrypted(capture)
        self.assertEqual((overlay.lost, ingress.lost), (0, 0))

    def test_plain_network_beside_it(self):
        with self.capture() as capture, self.talk("plain"):
            pass
        self.assertIn(MARKER, capture.path.read_bytes())

    def test_plain_packets_do_not_arrive(self):
        self.assertEqual({name: self.forge(name) for name in ("plain", "safe", "ingress")},
                         {"plain": True, "safe": False, "ingress": False})

    def test_full_segments_fit(self):
        data = MARKER * 3000
        with self.capture() as capture:
            for way in ((self.asker, self.address("echo", "safe"), PORT), (self.lab.client, self.manager.ip, PUBLISHED)):
                with connect(*way) as stream, stream.makefile("rb") as answer:
                    stream.sendall(data)
                    self.assertEqual(answer.read(len(data)), data)
        self.assert_only_encrypted(capture)

    def test_the_nodes_own_sockets(self):
        with self.capture() as capture:
            self.dial_own_node()
        self.assert_only_encrypted(capture)

    def test_unknown_address_stays_on_the_node(self):
        dropped = reasons(self.manager).get("drop_no_key", 0)
        with make_socket(self.asker, socket.SOCK_DGRAM) as asking:
            asking.sendto(MARKER, (self.address("echo", "safe").rsplit(".", 1)[0] + ".200", PORT))
        wait_for(lambda: reasons(self.manager).get("drop_no_key", 0) > dropped, WAIT_S, "the datagram is dropped")

    def test_the_gateway_still_leads_to_the_node(self):
        self.create("alone", self.manager, "--network", "safe")
        task = self.started("alone", self.manager)
        gateway = self.address("alone", "safe").rsplit(".", 1)[0] + ".1"
        with make_socket(self.manager, socket.SOCK_DGRAM, PORT) as server, make_socket(task, socket.SOCK_DGRAM) as asking:
            asking.sendto(b"node", (gateway, PORT))
            self.assertEqual(server.recv(100), b"node")

    def test_without_the_module(self):
        self.kernels[self.late.name].present = False
        self.join(self.late)
        self.create("refused", self.late, "--network", "safe", "--restart-condition", "none")
        task = wait_for(lambda: [task for task in self.manager.engine.get("/tasks") if task["Status"]["State"] == "rejected"],
                        WAIT_S, "the task is rejected")[0]
        self.assertIn("cannot join the encrypted network safe: this node's kernel has no WireGuard", task["Status"]["Err"])
        wait_for(lambda: "no WireGuard" in str(self.late.engine.get("/info")["Warnings"]), WAIT_S, "docker info warns")
        with self.capture() as capture, make_socket(self.lab.client, socket.SOCK_DGRAM) as asking:
            def is_dropped():
                asking.sendto(MARKER, (self.late.ip, PUBLISHED))
                return reasons(self.late).get("drop_no_key")
            wait_for(is_dropped, WAIT_S, "the entry node drops a client's datagram")
        self.assertNotIn(MARKER, capture.path.read_bytes())


if __name__ == "__main__":
    unittest.main()
