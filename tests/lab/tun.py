# SPDX-License-Identifier: BSD-2-Clause
"""A link without Ethernet between two machines: a tun device in each, and a thread that copies their packets."""
import contextlib
import fcntl
import os
import select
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


class TunPair:
    """The devices are down and have no address. They go at the end of the with statement."""

    def __init__(self, one, other, name):
        self._ends = _open(one, name), _open(other, name)
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._copy)

    def _copy(self):
        while not self._stop.is_set():
            for end in select.select(self._ends, [], [], 0.05)[0]:
                with contextlib.suppress(OSError):  # the other end is down
                    os.write(sum(self._ends) - end, os.read(end, 65536))

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *exception):
        self._stop.set()
        self._thread.join()
        for end in self._ends:
            os.close(end)
