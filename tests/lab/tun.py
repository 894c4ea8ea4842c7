# SPDX-License-Identifier: BSD-2-Clause
"""A link without Ethernet between machines: a tun device in each, and a thread that copies their packets."""
import contextlib
import fcntl
import os
import select
import socket
import struct
import threading

from . import namespace

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454ca, 0x0001, 0x1000


def _open(machine, name):
    def make():
        fd = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
        return fd
    return namespace.inside(machine.network, make)


class TunLink:
    """
    The devices are down and have no address. They go at the end of the with statement. addresses: one for each machine; then
    only IPv4 packets pass, each to its destination. Without them there are two machines.
    """

    def __init__(self, machines, name, addresses=()):
        self._ends = [_open(machine, name) for machine in machines]
        self._by_address = dict(zip(map(socket.inet_aton, addresses), self._ends))
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._copy)

    def _copy(self):
        while not self._stop.is_set():
            for end in select.select(self._ends, [], [], 0.05)[0]:
                with contextlib.suppress(OSError, KeyError):  # the other end is down, or there is none
                    packet = os.read(end, 65536)
                    os.write(self._by_address[packet[16:20]] if self._by_address else sum(self._ends) - end, packet)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *exception):
        self._stop.set()
        self._thread.join()
        for end in self._ends:
            os.close(end)
