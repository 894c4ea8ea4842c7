# SPDX-License-Identifier: BSD-2-Clause
"""Announced addresses, as the nodes and the lab's router see them."""
import contextlib
import json

from .machine import CommandError
from .waiting import wait_for

WAIT_S = 30


def filter_macs(hosts):
    """A NIC drops frames for other MACs, and a veth does not: the switch would flood a dead node's traffic to the live ones."""
    for host in hosts:
        host.lab.switch.run(f"bridge link set dev {host.name} flood off")


def announced(host):
    """{address: its row of `fairlead addresses`}; empty while the host has no data plane."""
    try:
        return {row["address"]: row for row in json.loads(host.fairlead("addresses", "--json"))}
    except CommandError:
        return {}


def wait_holder(hosts, address, among=None):
    """Waits until the hosts agree on one holder, out of among if given, and returns it."""
    def agreed():
        names = {announced(host).get(address, {}).get("holder") for host in hosts}
        return next((host for host in among or hosts if names == {host.name}), None)
    return wait_for(agreed, WAIT_S, f"the nodes agree on the holder of {address}")


def wait_router_sends_to(host, address):
    """Waits for the router's neighbour cache. Looking at it causes no request."""
    mac = host.output(f"cat /sys/class/net/{host.uplink}/address")
    wait_for(lambda: mac in host.lab.router.output(f"ip neighbour show {address}"), WAIT_S,
             f"the router sends {address} to {host.name}")


def routes(host, address):
    """The tables in which Fairlead has a route to the address."""
    found = json.loads(host.output(f"ip -json -{6 if ':' in address else 4} route show table all protocol 241") or "[]")
    return {route.get("table", "main") for route in found if route["dst"] == address}


@contextlib.contextmanager
def pinned(machine, address, host):
    """The machine sends the address's packets to that host, whatever it hears."""
    mac = host.output(f"cat /sys/class/net/{host.uplink}/address")
    link = json.loads(machine.output(f"ip -json route get {address}"))[0]["dev"]
    machine.run(f"ip neighbour replace {address} dev {link} lladdr {mac} nud permanent")
    try:
        yield
    finally:
        machine.run(f"ip neighbour delete {address} dev {link}")
