# SPDX-License-Identifier: BSD-2-Clause
"""One TCP connection between tasks on two nodes, by the plain network and the encrypted one in turn."""
import socket
import statistics
import threading
import time

import encrypted
from support import connect, make_socket

from .scenes import STAND_IN, say

ROUNDS, TRIPS, MIB = 5, 200, 8
PORT = 5001


def round_trip_us(near, far):
    begin = time.perf_counter()
    for _ in range(TRIPS):
        for sender, receiver in ((near, far), (far, near)):
            sender.send(b"x")
            receiver.recv(1)
    return (time.perf_counter() - begin) / TRIPS * 1e6


def throughput_mbit(near, far):
    data, room = bytes(MIB << 20), bytearray(1 << 20)
    sender, left = threading.Thread(target=near.sendall, args=(data,)), len(data)
    begin = time.perf_counter()
    sender.start()
    while left:
        left -= far.recv_into(room)
    sender.join()
    return len(data) * 8 / (time.perf_counter() - begin) / 1e6


class Cost(encrypted.Encrypted):
    stand_in, ingress, options = STAND_IN, False, {"watch_loops": False, "offloads": True}

    def test_cost(self):
        listener = self.enterContext(make_socket(self.echo, port=PORT))
        listener.listen()
        pairs = {}
        for network in ("plain", "safe"):
            near = self.enterContext(connect(self.asker, self.address("echo", network), PORT))
            pairs[network] = near, self.enterContext(listener.accept()[0])
            for end in pairs[network]:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                end.settimeout(encrypted.WAIT_S)
        for measure in (round_trip_us, throughput_mbit):
            rounds = [[measure(*pair) for pair in pairs.values()] for _ in range(ROUNDS)]
            for name, figures in zip(("plain", "encrypted"), zip(*rounds)):
                say(f"{measure.__name__}, {name}: {statistics.median(figures):.0f} ({min(figures):.0f} to {max(figures):.0f})")
