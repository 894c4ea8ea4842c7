# SPDX-License-Identifier: BSD-2-Clause
"""What encrypted networks promise, in the cluster of tests/e2e/encrypted.py. LAB_STAND_IN=1: with wireguard-go."""
import contextlib
import os
import socket

import encrypted
from encrypted import MARKER, PUBLISHED, WAIT_S
from overlays import PORT
from support import connect, make_socket, wait_for

STAND_IN = os.environ.get("LAB_STAND_IN") == "1"


def say(*words):
    print("\n  ", *words, end=" ", flush=True)


class Control(encrypted.Encrypted):
    """The same checks find the marker, and the forged packet, on networks that are plain."""
    stand_in, ingress, options = STAND_IN, False, {"watch_loops": False}

    def test_plain_and_encrypted_side_by_side(self):
        for network in ("plain", "ingress", "safe"):
            with self.capture() as capture, self.talk(network):
                pass
            markers, arrives = capture.path.read_bytes().count(MARKER), self.forge(network)
            say(f"{network}: {markers} markers; a forged packet arrives: {arrives}")
            self.assertEqual((markers > 0, arrives), (network != "safe",) * 2)

    def test_no_device_without_an_encrypted_network(self):
        self.join(self.late)
        self.create("other", self.late, "--network", "plain")
        self.started("other", self.late)
        self.assertNotIn("wgfl", self.late.output("ip link"))


class Changes(encrypted.Encrypted):
    stand_in, options = STAND_IN, {"watch_loops": False}

    @contextlib.contextmanager
    def step(self, talks, what):
        """Both conversations go on through it, and lose nothing."""
        yield
        rounds = [talk.rounds for talk in talks]
        wait_for(lambda: all(talk.rounds > before + 5 for talk, before in zip(talks, rounds)), WAIT_S, f"answers after: {what}")
        say(f"{what}: rounds {[talk.rounds for talk in talks]}, datagrams lost {[talk.lost for talk in talks]}")
        self.assertEqual([talk.lost for talk in talks], [0, 0])

    def test_1_no_marker(self):
        hosts = self.manager, self.backend
        with self.capture() as capture, self.talk("safe") as overlay, self.talk("ingress") as ingress:
            talks = overlay, ingress
            for _ in range(2):
                with self.step(talks, "keys change"):
                    self.rotate(*hosts)
            with self.step(talks, "a node joins"):
                self.join(self.late)
                self.await_keys(*hosts, self.late)
                with connect(self.lab.client, self.late.ip, PUBLISHED) as stream:
                    stream.sendall(MARKER)
                    self.assertEqual(stream.recv(100), MARKER)
            for host in hosts:
                with self.step(talks, f"{host.name}'s daemon is killed"):
                    host.engine.kill()
                with self.step(talks, "it starts again"):
                    self.start_again(host)
            with self.step(talks, "a daemon is killed while keys change"):
                epoch = self.status(self.manager)["keys"][-1] + 1
                self.docker("swarm", "ca", "--rotate", "--detach")
                wait_for(lambda: epoch in self.status(self.backend)["keys"], WAIT_S, "it has a new key")
                self.backend.engine.kill()
                self.start_again(self.backend)
                self.await_keys(*hosts, self.late, epoch=epoch)
        say(f"captured {capture.count('udp portrange 4792-4793')} packets of WireGuard, {capture.count('udp port 4789')} of "
            f"VXLAN, {capture.path.read_bytes().count(MARKER)} markers")
        self.assert_only_encrypted(capture)

    def start_again(self, host):
        since = host.engine.log_path.stat().st_size
        host.engine.start(timeout=WAIT_S)
        wait_for(lambda: "WireGuard on UDP" in host.engine.log(since), WAIT_S, "it has taken over the data plane")

    def test_2_plain_packets_do_not_arrive(self):
        arrives = {name: self.forge(name) for name in ("plain", "safe", "ingress")}
        say("forged packets arrive:", arrives)
        self.assertEqual(arrives, {"plain": True, "safe": False, "ingress": False})

    def test_3_bulk_and_own_sockets(self):
        data = MARKER * 3000
        with self.capture() as capture:
            for way in ((self.asker, self.address("echo", "safe"), PORT), (self.lab.client, self.manager.ip, PUBLISHED)):
                with connect(*way) as stream, stream.makefile("rb") as answer:
                    stream.sendall(data)
                    self.assertEqual(answer.read(len(data)), data)
            self.dial_own_node()
        self.assert_only_encrypted(capture)

    def test_4_a_removed_node_loses_access(self):
        """Its daemon is dead, so it keeps its device and its peers."""
        self.late.engine.kill()
        with self.server("ingress") as server, make_socket(self.lab.client, socket.SOCK_DGRAM) as asking:
            asking.sendto(b"member", (self.late.ip, PUBLISHED))
            self.assertEqual(server.recv(100), b"member")
            self.docker("node", "rm", "--force", self.late.name)
            self.await_keys(self.manager, self.backend)
            asking.sendto(b"removed", (self.late.ip, PUBLISHED))
            asking.sendto(b"member", (self.manager.ip, PUBLISHED))
            self.assertEqual(server.recv(100), b"member")
        self.assertNotIn(self.late.ip, self.backend.output("wg show all allowed-ips"))

    def test_5_a_deleted_device(self):
        address = self.address("echo", "safe")
        with self.capture() as capture, self.server("safe") as server, make_socket(self.asker, socket.SOCK_DGRAM) as asking:
            device = f"wgfl{self.status(self.manager)['keys'][-1] % 2}"
            self.manager.engine.kill()
            self.manager.run(f"ip link delete {device}")
            asking.sendto(MARKER + b" without a device", (address, PORT))
            self.start_again(self.manager)
            server.settimeout(0.2)

            def arrives():
                asking.sendto(MARKER, (address, PORT))
                with contextlib.suppress(TimeoutError):
                    return server.recv(100)
            self.assertEqual(wait_for(arrives, WAIT_S, "the new device carries a datagram"), MARKER)
        self.assert_only_encrypted(capture)
