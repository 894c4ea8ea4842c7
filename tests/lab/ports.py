# SPDX-License-Identifier: BSD-2-Clause
"""
A machine's ports belong either to its kernel, which gives them to sockets that name none, or to the tests, which bind them.

A test that binds one of the kernel's ports fails only when another socket happens to have got it, so the lab refuses to.
"""
import pathlib

from .namespace import inside

LOCAL_RANGE = pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range")
UPPER_HALF = 32768, 65535


def give_to_kernel(machine, ports=UPPER_HALF):
    """ports: (first, last). The others are the tests'."""
    inside(machine.network, lambda: LOCAL_RANGE.write_text("{} {}".format(*ports)))


def check_bindable(machine, first, last):
    lowest, highest = map(int, inside(machine.network, LOCAL_RANGE.read_text).split())
    if first <= highest and lowest <= last:
        raise ValueError(f"ports {first} to {last} overlap the kernel's, {lowest} to {highest}: "
                         "bind others, or narrow the kernel's with give_to_kernel()")
