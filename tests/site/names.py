# SPDX-License-Identifier: BSD-2-Clause
"""The site's servers by a name, which dnsmasq serves on the router."""
import signal
from contextlib import contextmanager

from lab import wait_for
from lab.dnsmasq import start_dnsmasq

from .layouts import SETTLE_S

NAME = "web.test"


@contextmanager
def name_server(site):
    """Yields its process. A node forgets this name server when it boots."""
    router = site.lab.router
    records = [f"--host-record={NAME},{address}" for address in site.server_addresses]
    process = start_dnsmasq(router, *records)
    try:
        for node in site.nodes:
            node.host.run(f"echo nameserver {router.ip} > /etc/resolv.conf")
        yield process
    finally:
        process.kill()
        process.wait()


def replace_addresses(site):
    site.service["backends"] = [{"address": NAME}]
    wait_for(lambda: site.apply(site.holder), SETTLE_S, "the file with the name is applied", every=1)


@contextmanager
def silence(site, process):
    process.send_signal(signal.SIGSTOP)
    yield site.note("  the name server hangs")
    process.send_signal(signal.SIGCONT)
    site.note("  the name server answers")
