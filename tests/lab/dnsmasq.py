# SPDX-License-Identifier: BSD-2-Clause
"""A real name server for the domain `test`."""
import subprocess

from . import wait_for


def start_dnsmasq(machine, *options):
    """Returns its process once it listens."""
    process = machine.popen(["dnsmasq", "-d", "-C", "/dev/null", "--no-resolv", "--no-hosts", "--local=/test/", *options],
                            stderr=subprocess.DEVNULL)
    wait_for(lambda: machine.output("ss -Hlun sport = :53"), 30, "dnsmasq listens")
    return process
