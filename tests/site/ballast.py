# SPDX-License-Identifier: BSD-2-Clause
"""Fills the nodes' flow tables with idle connections of a second service, whose clients and server never answer."""
import json

from lab import wait_for
from lab.flood import FORGED
from lab.forger import ACK, SYN, Forger

NAME, ADDRESS, PORT = "ballast", "10.99.0.210", 81
PER_CLIENT = 25000
COPY_S = 120


def count(node):
    rows = json.loads(node.command("backends", "--json").stdout or "[]")
    return sum(row["active"] for row in rows if row["service"] == NAME)


def wait_until_copied(site, flows):
    wait_for(lambda: all(count(node) >= flows for node in site.nodes), COPY_S, f"each node has {flows} idle flows", every=0.5)


def open_flows(forger, holder, client, flows, total):
    """A table that has yet to grow refuses a part of such a burst."""
    ports = [(1024 + n, PORT) for n in range(flows)]

    def are_open():
        for flags in (SYN, ACK):
            forger.send(f"198.18.0.{client}", ADDRESS, ports, flags)
        return count(holder) >= total
    wait_for(are_open, COPY_S, f"the holder has {total} idle flows", every=0.5)


def load(site, flows):
    sink = site.farm.add("sink")
    site.lab.router.run(f"ip route add blackhole {FORGED}")
    site.mesh["services"].append({"name": NAME, "addresses": [ADDRESS], "announce": "arp", "forward": "dr", "scheduler": "wlc",
                                  "ports": [{"published": PORT}], "backends": [{"address": sink.ip}]})
    wait_for(lambda: site.apply(site.holder), COPY_S, "the file is applied", every=1)
    site.settle()
    with Forger(sink, site.holder.host) as forger:
        for client, first in enumerate(range(0, flows, PER_CLIENT), 1):
            batch = min(PER_CLIENT, flows - first)
            open_flows(forger, site.holder, client, batch, first + batch)
    wait_until_copied(site, flows)
    site.note(f"  each node has {flows} idle flows")
